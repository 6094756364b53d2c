// Reads as much of SQL as aiming needs: its tokens, where a statement ends, and whether it is a step of a simulated program.

const COMMENTS = /--[^\n]*|\/\*.*?\*\//gs
const WORK = /^[\s(]*(select|insert|update|delete|merge|with|call|copy|commit|end)\b/i
/** Drivers and migration tools send these at each start. Faults there would be wasted. */
const HOUSEKEEPING =
  /\b(information_schema|pg_(catalog|class|type|namespace|database|extension|tables|enum)|current_(schema|database)|version\(\))|migration|typeorm_metadata|^\s*select\s+\d\S*(\s+as\s+\w+)?[\s;]*$/i
const TABLE = String.raw`(?:[\w"]+\.)?([\w"]+)`
const WRITE = new RegExp(
  String.raw`\b(insert\s+into|merge\s+into|delete\s+from|update(?=\s+\S+\s+(?:\S+\s+){0,2}set\b)|call|copy)\s+${TABLE}`,
  'i',
)
const READ = new RegExp(String.raw`\bfrom\s+${TABLE}`, 'i')

/** Such as `INSERT INTO orders`. Undefined if the statement is no step. */
export function subjectOf(sql: string): string | undefined {
  const text = sql.replace(COMMENTS, ' ').replace(/^\s*begin\b[^;]*;/i, '')
  const verb = WORK.exec(text)?.[1]?.toUpperCase()
  if (verb === undefined || HOUSEKEEPING.test(text)) return undefined
  const [, action, written] = (verb === 'SELECT' ? undefined : WRITE.exec(text)) ?? []
  const read = READ.exec(text)?.[1]
  const subject = action ? `${action.toUpperCase().replace(/\s+/, ' ')} ${written}` : read ? `SELECT FROM ${read}` : verb
  return subject.replaceAll('"', '')
}

export interface Span {
  /** Without the comments before it, and without its semicolon. */
  readonly sql: string
  readonly start: number
  /** The index at which the search for the next statement begins. */
  readonly next: number
}

/** Source: PostgreSQL's manual, "Lexical Structure". A quote that is doubled reads as two texts in a row, which does no harm. */
const TOKEN =
  /--[^\r\n]*|\/\*|[eE]'[^'\\]*(?:(?:\\.|'')[^'\\]*)*'|'[^']*'|(?:"[^"]*")+|(\$(?:[a-zA-Z_]\w*)?\$).*?\1|[\w\xa1-\ud7ff][\w$\xa1-\ud7ff]*|\\[^\r\n]*|\S/gs

/** Returns the first statement from this index on. A command of psql, which begins with a backslash, ends with its line. */
export function nextStatement(text: string, from: number): Span | undefined {
  const tokens = new RegExp(TOKEN)
  let [start, brackets, blocks, previous] = [-1, 0, 0, '']
  tokens.lastIndex = from
  for (let found = tokens.exec(text); found !== null; found = tokens.exec(text)) {
    const token = found[0].toLowerCase()
    if (token === '/*') tokens.lastIndex = endOfComment(text, tokens.lastIndex)
    if (token === '/*' || token.startsWith('--') || (token === ';' && start === -1)) continue
    if (start === -1) start = found.index
    if (token.startsWith('\\')) return { sql: text.slice(start, tokens.lastIndex), start, next: tokens.lastIndex }
    if (token === ';' && brackets <= 0 && blocks === 0) return { sql: text.slice(start, found.index), start, next: tokens.lastIndex }
    brackets += Number(token === '(') - Number(token === ')')
    if ((previous === 'begin' && token === 'atomic') || (blocks > 0 && token === 'case')) blocks++
    if (blocks > 0 && token === 'end') blocks--
    previous = token
  }
  return start === -1 ? undefined : { sql: text.slice(start), start, next: text.length }
}

export function statementsIn(text: string): Span[] {
  const spans: Span[] = []
  for (let span = nextStatement(text, 0); span !== undefined; span = nextStatement(text, span.next)) spans.push(span)
  return spans
}

/** Without comments. A token without quotes is in lower case. */
export function tokensIn(text: string): string[] {
  const [pattern, tokens] = [new RegExp(TOKEN), [] as string[]]
  for (let found = pattern.exec(text); found !== null; found = pattern.exec(text)) {
    const [token] = found
    if (token === '/*') pattern.lastIndex = endOfComment(text, pattern.lastIndex)
    else if (!token.startsWith('--')) tokens.push(/^["'$]/.test(token) ? token : token.toLowerCase())
  }
  return tokens
}

/** Comments nest. */
function endOfComment(text: string, from: number): number {
  let depth = 1
  for (const { 0: mark, index } of text.slice(from).matchAll(/\/\*|\*\//g)) {
    depth += mark === '/*' ? 1 : -1
    if (depth === 0) return from + index + mark.length
  }
  return text.length
}
