// Says which statements are steps of a program, and gives each a short name for the sentence about a fault.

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
