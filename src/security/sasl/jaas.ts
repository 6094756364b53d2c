// The lines of JAAS in which Kafka's settings name users: MODULE required name="value" …;
// Facts: org.apache.kafka.common.security.JaasConfig, which reads them with Java's StreamTokenizer: words, quoted texts with escapes, and
// comments. Only Kafka's own modules have a meaning here. Messages about mistakes never quote a value.
import type { Mechanism } from './mechanisms.ts'

export interface JaasEntry {
  /** The mechanisms that the module is for. */
  readonly mechanisms: readonly Mechanism[]
  readonly options: ReadonlyMap<string, string>
}

const PACKAGE = 'org.apache.kafka.common.security.'
const MODULES: Readonly<Record<string, readonly Mechanism[]>> = {
  [`${PACKAGE}plain.PlainLoginModule`]: ['PLAIN'],
  [`${PACKAGE}scram.ScramLoginModule`]: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
  [`${PACKAGE}oauthbearer.OAuthBearerLoginModule`]: ['OAUTHBEARER'],
}
/** Marks a sign, which is the same character as a quoted one. */
const SIGN = '\0'
const EQUALS = `${SIGN}=`
const END = `${SIGN};`
const OPEN = `${SIGN}{`
const CLOSE = `${SIGN}}`
const FLAGS = /^(required|requisite|sufficient|optional)$/i
const TOKEN = /\s+|(?:\/\/|(?<!\S)#)[^\r\n]*|\/\*[\s\S]*?\*\/|([=;{}])|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')|([\w$.\-\u00a0-\uffff]+)/gy
const BAD_TOKEN = 'A quote is not closed, or a value with special characters is not quoted'

/** An entry of any module. */
interface Entry {
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

export interface JaasSection {
  /** The entries of Kafka's own modules, as the setting sasl.jaas.config takes them; '' if there are none. */
  readonly entries: string
  readonly otherModules: readonly string[]
}

/** @returns the entries, or the reason why the text cannot be read */
export function parseJaas(text: string): JaasEntry[] | string {
  const { tokens, readLength } = tokensOf(text)
  if (readLength < text.length) return BAD_TOKEN
  const unknown = `Expected one of the modules ${Object.keys(MODULES).join(', ')}`
  if (tokens.length === 0) return 'It names no login module'
  if (!Object.hasOwn(MODULES, tokens[0]!)) return unknown
  const entries = entriesOf(tokens)
  if (typeof entries === 'string') return entries
  return entries.every(isOfKafka) ? entries.map(({ module, options }) => ({ mechanisms: MODULES[module]!, options })) : unknown
}

/**
 * Reads a file with sections: NAME { entries };
 * @returns the sections by name, or the reason why the text cannot be read
 */
export function parseJaasFile(text: string): Map<string, JaasSection> | string {
  const { tokens, readLength } = tokensOf(text)
  if (readLength < text.length) return `line ${text.slice(0, readLength).split(/\r\n?|\n/).length}: ${BAD_TOKEN}`
  const sections = new Map<string, JaasSection>()
  while (tokens.length > 0) {
    const [name, open] = tokens.splice(0, 2) as [string, string?]
    const end = tokens.indexOf(CLOSE)
    if (open !== OPEN || end === -1) return `section ${sections.size + 1} does not have the form NAME { … };`
    if (sections.has(name)) return `it has the section ${name} twice`
    const entries = entriesOf(tokens.splice(0, end))
    if (typeof entries === 'string') return `section ${name}: ${entries}`
    tokens.splice(0, tokens[1] === END ? 2 : 1)
    const otherModules = entries.filter(entry => !isOfKafka(entry)).map(({ module }) => module)
    sections.set(name, { entries: entries.filter(isOfKafka).map(entryText).join(' '), otherModules })
  }
  return sections
}

function entriesOf(tokens: string[]): Entry[] | string {
  const entries: Entry[] = []
  while (tokens.length > 0) {
    const [module, flag] = tokens.splice(0, 2)
    if (flag === undefined || !FLAGS.test(flag)) return 'Expected the word required after the module'
    const options = new Map<string, string>()
    while (tokens.length > 0 && tokens[0] !== END) {
      const [name, equals, value] = tokens.splice(0, 3)
      if (equals !== EQUALS || value === undefined || value.startsWith(SIGN)) return `The option ${options.size + 1} has no value`
      options.set(name!, value)
    }
    if (tokens.shift() !== END) return 'The entry does not end with a semicolon'
    entries.push({ module: module!, options })
  }
  return entries
}

function isOfKafka({ module }: Entry): boolean {
  return Object.hasOwn(MODULES, module)
}

function entryText({ module, options }: Entry): string {
  const quoted = (text: string) => `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`
  return `${module} required${[...options].map(([name, value]) => ` ${quoted(name)}=${quoted(value)}`).join('')};`
}

/** Stops at the first character with which no token begins. */
function tokensOf(text: string): { tokens: string[]; readLength: number } {
  const tokens: string[] = []
  let readLength = 0
  for (const [whole, sign, quoted, word] of text.matchAll(TOKEN)) {
    const token = (sign && SIGN + sign) ?? word ?? (quoted === undefined ? undefined : unescaped(quoted.slice(1, -1)))
    if (token !== undefined) tokens.push(token)
    readLength += whole.length
  }
  return { tokens, readLength }
}

/** Java's escapes: letters for control characters, and up to three octal digits. */
function unescaped(text: string): string {
  return text.replace(/\\(?:([0-3][0-7]{0,2}|[4-7][0-7]?)|(.))/gs, (_, octal: string | undefined, letter = '') =>
    octal === undefined
      ? ({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }[letter as string] ?? letter)
      : String.fromCharCode(Number.parseInt(octal, 8)),
  )
}
