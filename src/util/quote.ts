// Prints values from users in messages: always as text on one line, whatever characters they contain.
import { isUtf8 } from 'node:buffer'

/** Longer texts are cut. The longest topic name that Kafka allows, 249 characters, is not. */
const MOST_CHARACTERS = 250
const MOST_KEYS = 5
/** Characters that would move the cursor, break the line, or change the direction of the text around them. */
const UNPRINTABLE = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]|\p{Cs}/gu

/** Returns one line in which control characters are escaped as in JSON, such as `\n` and `\u001b`. So JSON keeps its meaning. */
export function visible(text: string): string {
  return text.replace(UNPRINTABLE, escaped)
}

/** As `visible`, for text that is already laid out: line ends and tabs stay. */
export function visibleLines(text: string): string {
  return text.replace(UNPRINTABLE, character => (character === '\n' || character === '\t' ? character : escaped(character)))
}

/** As `visible`, for bytes. A byte that is not part of valid UTF-8 is shown as `\x9b`. */
export function visibleBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (isUtf8(buffer)) return visible(buffer.toString())
  let text = ''
  for (let at = 0; at < buffer.length;) {
    const first = buffer[at]!
    const character = buffer.subarray(at, at + (first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4))
    const isValid = isUtf8(character)
    text += isValid ? character.toString() : `\\x${first.toString(16)}`
    at += isValid ? character.length : 1
  }
  return visible(text)
}

/** Returns a word of a command that can be pasted into a POSIX shell. */
export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`
}

/** Escapes control characters and cuts a long text. */
export function plainText(text: string): string {
  const cut = text.length > MOST_CHARACTERS ? `${text.slice(0, MOST_CHARACTERS)}… (${text.length} characters)` : text
  return visible(cut)
}

/** Characters. A longer message loses its middle, because its beginning names the place and its end the reason. */
const MOST_OF_MESSAGE = 2000

/**
 * For error messages that quote names and values from outside: returns one line without control characters,
 * and cuts the middle of a very long message.
 */
export function plainMessage(message: string): string {
  const half = MOST_OF_MESSAGE / 2
  const cut = message.length > MOST_OF_MESSAGE ? `${message.slice(0, half)} … ${message.slice(-half)}` : message
  return visible(cut)
}

/** A short description of any value. Strings are quoted. Objects are shown by their field names only, because the values may be secrets. */
export function shown(value: unknown): string {
  if (typeof value === 'string') return `'${plainText(value)}'`
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object' || value === null) return String(value)
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : `a list of ${value.length}`
  const name = Object.getPrototypeOf(value)?.constructor?.name
  if (typeof name === 'string' && name !== 'Object' && name !== '') return `an object of ${plainText(name)}`
  const keys = Object.keys(value)
  if (keys.length === 0) return 'an empty object'
  const more = keys.length > MOST_KEYS ? ', …' : ''
  return `an object with ${keys.slice(0, MOST_KEYS).map(plainText).join(', ')}${more}`
}

function escaped(character: string): string {
  const known = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }[character]
  return known ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
