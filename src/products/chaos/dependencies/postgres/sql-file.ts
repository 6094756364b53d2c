// Reads the SQL files from which the tables are made: dumps of pg_dump, scripts for Docker's image, and migrations. Pure.
// A run has one role and one database, so statements about other roles and databases are left out.
import { plainText } from '../../../../util/quote.ts'
import { nextStatement } from './statements.ts'

/** The message names the line and the reason. */
export class SqlFileError extends Error {
  override readonly name = 'SqlFileError'
}

export interface FileStatement {
  readonly sql: string
  /** From 1. */
  readonly lineNumber: number
  /** The rows of COPY FROM STDIN. */
  readonly data?: string
  /** Most extensions need a superuser. */
  readonly isExtension: boolean
}

const LEFT_OUT: readonly RegExp[] = [
  /^(create|alter|drop)\s+(database|role|user(?!\s+mapping)|group|system)\b/i,
  /^(grant|revoke|reassign|alter\s+default\s+privileges|comment\s+on\s+(extension|database|schema)|drop\s+extension|create\s+publication)\b/i,
  /^alter\b[^']*\bowner\s+to\s+("[^"]*"|\w+)\s*$/i,
  // pg_dump 17 sets the timeout, which older servers lack.
  /^set\s+(role|session\s+authorization|transaction_timeout)\b/i,
  /^\\(c|connect|restrict|unrestrict|echo|timing|encoding|set\s+ON_ERROR_STOP)\b/,
  /^select\s+'create\s+database\b.*\\gexec\b/is,
]
const DEFAULT_SETTING = /^alter\s+(?:database|role|user)\s+(?:"[^"]*"|\w+)\s+(?=set\s+(?:search_path|timezone)\b)/i
/** goose, sql-migrate and dbmate keep the way back in the same file. */
const WAY_BACK = /^--\s*(\+goose\s+down|\+migrate\s+down|migrate:down)\b/im

/** @throws SqlFileError */
export function parseSqlFile(saved: string): FileStatement[] {
  if (saved.includes('\0')) throw new SqlFileError('it is no text. Dump a database with pg_dump --schema-only --format=plain')
  // DOS ends a file with Ctrl-Z.
  const text = saved
    .replace(/\r+\n?/g, '\n')
    .split('\x1a')[0]!
    .split(WAY_BACK)[0]!
  const statements: FileStatement[] = []
  let [lineNumber, counted] = [1, 0]
  for (let span = nextStatement(text, 0); span !== undefined; ) {
    lineNumber += text.slice(counted, span.start).split('\n').length - 1
    counted = span.start
    const rows = /^copy\b.*\bfrom\s+stdin\b/is.test(span.sql)
      ? /^[^\n]*\n(.*?)(?:(?<=\n)\\\.(?=\s|$)|$)/s.exec(text.slice(span.next))
      : null
    const sql = adapted(span.sql)
    if (sql?.startsWith('\\'))
      throw new SqlFileError(
        `line ${lineNumber}: only psql knows ${plainText(sql.split(/\s/)[0]!)}. Run the file with --migrate 'psql -f FILE'`,
      )
    if (sql !== undefined) statements.push({ sql, lineNumber, isExtension: EXTENSION.test(sql), ...(rows && { data: rows[1]! }) })
    span = nextStatement(text, span.next + (rows?.[0].length ?? 0))
  }
  return statements
}

/** Without a semicolon, so that no second statement gets the rights of a superuser. */
const EXTENSION = /^create\s+extension\b[^;]*$/i

/** Undefined if the statement is left out. */
function adapted(sql: string): string | undefined {
  if (DEFAULT_SETTING.test(sql)) return sql.replace(DEFAULT_SETTING, 'ALTER ROLE CURRENT_USER ')
  if (LEFT_OUT.some(pattern => pattern.test(sql))) return undefined
  return sql.replace(/^(create\s+schema\s+(?:if\s+not\s+exists\s+)?(?:"[^"]*"|\w+))\s+authorization\s+(?:"[^"]*"|\w+)/i, '$1')
}

/** Chooses the migrations among the files of a folder, in the order of their versions. Flyway's repeatable ones come last. */
export function migrationsAmong(paths: readonly string[]): string[] {
  const isMigration = (path: string) => /\.sql$/i.test(path) && !/(^|[\\/._-])(down|undo)\.sql$|(^|[\\/])(U\d[\d._]*__|\.)/i.test(path)
  const keyOf = (path: string) =>
    path
      .replace(/(^|[\\/])R__/, '$1~')
      .replace(/(?<=\d)__/, ' ')
      .replace(/(?<=\d)_(?=\d)/g, '.')
      .replace(/\d+/g, digits => digits.padStart(20, '0'))
  return paths.filter(isMigration).sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
}
