// Runs the SQL files in the template. Postgres decides by the rights of the program's role what may run.
import type { Random } from '../../../../env/env.ts'
import { plainText } from '../../../../util/quote.ts'
import { quoted, remedyFor } from './file-rights.ts'
import { SqlFileError, VERSION_TABLE, WAY_OUT } from './migration-tools.ts'
import { inSession, type Login, PostgresError, Session } from './session.ts'
import { type FileStatement, forOwnRole, type SqlFile } from './sql-file.ts'

interface Template {
  readonly owner: Login
  readonly admin: Login
  /** False on the user's disposable server, where the files get no more rights than the program. */
  readonly isOwnServer: boolean
  readonly version: number
}

const DENIED = '42501'
const NO_SUCH_TABLE = '42P01'
const MOST_REMEDIES = 100
/** Such as CREATE INDEX CONCURRENTLY, COMMIT in a block, the use of a new value of an enum, and ALTER TABLE with pending triggers. */
const NEEDS_COMMIT = ['25001', '2D000', '55P04', '55006']
const SHAPES_TABLES =
  /^(create\s+(\w+\s+)?table|alter\s+table\b.*\badd|do\b.*\b(create\s+(\w+\s+)?table|alter\s+table\b[^;]*\b(add|drop|alter|rename)))\b/is

export class SqlLoader {
  readonly #random: Random
  readonly #template: Template
  readonly #onLeftOut: (text: string) => void
  #session!: Session
  /** True while the open transaction is the one around a migration, and not one that the file has begun. */
  #isWrapping = false

  /** @throws SqlFileError */
  static async load(random: Random, template: Template, files: readonly SqlFile[], onLeftOut: (text: string) => void): Promise<void> {
    const loader = new SqlLoader(random, template, onLeftOut)
    try {
      for (const file of files) await loader.#load(file)
    } finally {
      loader.#session?.close()
    }
  }

  private constructor(random: Random, template: Template, onLeftOut: (text: string) => void) {
    this.#random = random
    this.#template = template
    this.#onLeftOut = onLeftOut
  }

  async #load({ path, statements, isTransaction = false, session = 'new' }: SqlFile): Promise<void> {
    if (session === 'new') await this.#connect()
    // A dump as the first migration leaves an empty search path.
    else if (session === 'reset' || (await this.#value('current_schema')) === '') await this.#session.query('RESET search_path')
    this.#isWrapping = isTransaction
    if (isTransaction) await this.#session.query('BEGIN')
    for (const statement of statements) {
      const place = `${path}, line ${statement.lineNumber}`
      const reason = await this.#run(statement).catch(cause => this.#refuse(place, cause))
      if (reason === undefined) continue
      // Later words may be a password.
      const words = statement.sql.split(/['$(]/)[0]!.trim().split(/\s+/, 6).join(' ')
      this.#onLeftOut(`${place}: ${plainText(words)} (${reason})`)
    }
    if (isTransaction) await this.#session.query('COMMIT').catch(cause => this.#refuse(path, cause))
  }

  /** Returns the reason if the statement is left out. */
  async #run({ sql, data, kind }: FileStatement): Promise<string | undefined> {
    const { isOwnServer } = this.#template
    if (kind === 'connect') return void (await this.#connect())
    if (kind === 'beyond') return 'a run has its own database and role'
    if (kind === 'rights' && !isOwnServer) return 'with --disposable-server'
    if (kind === 'transaction') {
      if (/^(begin|start)/i.test(sql)) await this.#endWrapping()
      return void (await this.#session.query(sql))
    }
    const error = await this.#tryWithRemedies(kind === 'default' ? forOwnRole(sql) : sql, data)
    if (error === undefined) return undefined
    if (kind === 'extension' && error.code === DENIED) return void (await this.#createExtension(sql))
    const isDenied = isOwnServer && (error.code === DENIED || error.message.startsWith('role "pg_'))
    const isForTool = error.code === NO_SUCH_TABLE && VERSION_TABLE.test(error.message)
    if (kind === 'rights' || ((isDenied || isForTool) && !SHAPES_TABLES.test(sql))) return error.message.split(' (')[0]
    throw error
  }

  async #tryWithRemedies(sql: string, data: string | undefined): Promise<PostgresError | undefined> {
    for (const seen = new Set<string>(); seen.size < MOST_REMEDIES;) {
      const error = await this.#try(sql, data)
      if (error === undefined || seen.has(error.message) || !(await this.#remedy(error))) return error
      seen.add(error.message)
    }
    return this.#try(sql, data)
  }

  /** Returns true if another try may succeed. */
  async #remedy({ code, message }: PostgresError): Promise<boolean> {
    const { owner, isOwnServer } = this.#template
    if (NEEDS_COMMIT.includes(code)) return this.#endWrapping()
    if (!isOwnServer) return false
    // A block may grant rights on its database by name.
    const database = /^database "(.*)" does not exist$/.exec(message)?.[1]
    if (database !== undefined) await inSession(this.#random, owner, session => session.query(`CREATE DATABASE ${quoted(database)}`))
    const remedy = remedyFor(message, owner.user)
    return database !== undefined || (remedy !== undefined && (await this.#try(remedy)) === undefined)
  }

  /** An error does not abort the open transaction. */
  async #try(sql: string, data?: string): Promise<PostgresError | undefined> {
    const session = this.#session
    const { isInTransaction } = session
    if (isInTransaction) await session.query('SAVEPOINT ottla')
    const error = await session.query(sql, data).then(
      () => undefined,
      cause => (cause instanceof PostgresError ? cause : Promise.reject(cause)),
    )
    if (isInTransaction) await session.query(`${error === undefined ? '' : 'ROLLBACK TO ottla;'} RELEASE ottla`)
    return error
  }

  /** The administrator's session sees the extension's schema only after a commit. */
  async #createExtension(sql: string): Promise<void> {
    const schema = await this.#value('current_schema')
    if (this.#session.isInTransaction) {
      const path = await this.#value(`quote_literal(current_setting('search_path'))`)
      await this.#session.query(`COMMIT AND CHAIN; SELECT set_config('search_path', ${path}, true)`)
    }
    await inSession(this.#random, this.#template.admin, session => session.query(sql), { search_path: quoted(schema || 'public') })
  }

  async #endWrapping(): Promise<boolean> {
    if (!this.#isWrapping) return false
    this.#isWrapping = false
    await this.#session.query('COMMIT')
    return true
  }

  async #connect(): Promise<void> {
    await this.#endWrapping()
    this.#session?.close()
    this.#session = await Session.open(this.#random, this.#template.owner)
  }

  async #value(expression: string): Promise<string> {
    return (await this.#session.query(`SELECT ${expression}`))[0]![0]!
  }

  #refuse(place: string, cause: Error): never {
    const advice = /^extension .* is not available|extension control file|^collation .* does not exist/.test(cause.message)
      ? 'Install the missing extension or collation, or name a server that has it with --disposable-server'
      : WAY_OUT
    throw new SqlFileError(`${place}: ${cause.message} (Postgres ${this.#template.version}). ${advice}`, { cause })
  }
}
