// Java's .properties format, as far as server.properties uses it: `key=value`, `key: value` or `key value`, and comments with # or !.
// A backslash at the end of a line joins it with the next one. Keys and values may contain \t \n \r \f \uXXXX and \<any>.
// If a key appears twice, the last one counts. Difference from Java: a file is UTF-8 or UTF-16. Java reads every file as Latin-1;
// here, only a line that is not valid UTF-8 is read so.
import { isUtf8 } from 'node:buffer'
import { isPropertyName } from '../util/input/secrets.ts'
import { toUtf8 } from '../util/saved-text.ts'
import { ConfigError } from './values.ts'

export interface Property {
  readonly value: string
  /** Number of its first line in the file, counted from 1. */
  readonly line: number
  /** True if the property is not valid UTF-8 and was read as Latin-1. */
  readonly isLatin1: boolean
}

/**
 * @param input  the text of the file, or its bytes, whose encoding is detected
 * @throws ConfigError for a damaged \u escape
 */
export function parseProperties(input: string | Uint8Array): Record<string, string> {
  return Object.fromEntries([...readProperties(input)].map(([key, { value }]) => [key, value]))
}

/** Like `parseProperties`, with the line number of each property. */
export function readProperties(input: string | Uint8Array): Map<string, Property> {
  const properties = new Map<string, Property>()
  for (const { text, line, isLatin1 } of logicalLines(naturalLines(input))) {
    const [key, value] = split(text)
    if (MALFORMED.test(text))
      throw new ConfigError(
        key,
        `line ${line}${isPropertyName(key) ? ` (${key})` : ''}: Malformed \\uXXXX encoding. A backslash is written \\\\`,
      )
    properties.set(unescaped(key), { value: unescaped(value), line, isLatin1 })
  }
  return properties
}

interface Line {
  readonly text: string
  readonly line: number
  readonly isLatin1: boolean
}

function naturalLines(input: string | Uint8Array): Line[] {
  const bytes = typeof input === 'string' ? undefined : toUtf8(input)
  const isText = bytes === undefined || isUtf8(bytes)
  const text = isText ? (bytes?.toString('utf8') ?? String(input)) : bytes.toString('latin1')
  return text
    .replace(/^\ufeff/, '')
    .split(/\r\n|\n|\r/)
    .map((natural, i) => {
      const own = isText ? undefined : Buffer.from(natural, 'latin1')
      const isLatin1 = own !== undefined && !isUtf8(own)
      return { text: own === undefined || isLatin1 ? natural : own.toString('utf8'), line: i + 1, isLatin1 }
    })
}

/** Removes comments and blank lines, and joins a line that ends with a backslash with the next one. */
function logicalLines(naturals: readonly Line[]): Line[] {
  const lines: Line[] = []
  let joined: Line | undefined
  for (const natural of naturals) {
    const own = natural.text.replace(/^[ \t\f]+/, '')
    if (joined === undefined && (own === '' || /^[#!]/.test(own))) continue
    const text: string = (joined?.text ?? '') + own
    const { line, isLatin1 } = joined ?? natural
    const whole = { text, line, isLatin1: isLatin1 || natural.isLatin1 }
    const trailing = /\\+$/.exec(text)?.[0].length ?? 0
    if (trailing % 2 === 1) joined = { ...whole, text: text.slice(0, -1) }
    else {
      lines.push(whole)
      joined = undefined
    }
  }
  if (joined !== undefined) lines.push(joined)
  return lines
}

function split(line: string): readonly [string, string] {
  const key = /^(?:\\.|[^\\=: \t\f])*/.exec(line)![0]
  const value = line.slice(key.length).replace(/^[ \t\f]*[=:]?[ \t\f]*/, '')
  return [key, value]
}

/** A \u without four hexadecimal digits, as in C:\users. */
const MALFORMED = /(?<!\\)(?:\\\\)*\\u(?![0-9a-fA-F]{4})/

function unescaped(text: string): string {
  return text.replace(/\\(?:u([0-9a-fA-F]{4})|(.)|$)/gs, (_, hex: string | undefined, letter = '') =>
    hex === undefined
      ? ({ t: '\t', n: '\n', r: '\r', f: '\f' }[letter as string] ?? letter)
      : String.fromCharCode(Number.parseInt(hex, 16)),
  )
}
