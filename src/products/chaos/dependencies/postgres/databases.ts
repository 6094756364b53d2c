// The databases of a run: a template, and a copy of it for each experiment. They belong to a new role, which is no superuser.
// Ottla makes all their names, and writes to no other database.
import type { NetworkEnv, Random } from '../../../../env/env.ts'
import { LOOPBACK, type LoopbackServer, serveSockets, tlsStarter } from '../../../../env/real/loopback.ts'
import { removeServer, type ServerTraces, SUPERUSER, startServer } from '../../../../env/real/processes/postgres-server.ts'
import { type Dependency, type DependencySetting, UNWATCHED, usersOf } from '../dependency.ts'
import { serveConnection } from './proxy.ts'
import { inSession, type Login, Session } from './session.ts'
import { type FileStatement, SqlFileError } from './sql-file.ts'
import { Tables } from './tables.ts'
import { postgresVariables } from './variables.ts'

export interface PostgresPlan {
  /** The folder of initdb, or a running server that the user has named as disposable. */
  readonly server: string | Login
  readonly files: readonly { readonly path: string; readonly statements: readonly FileStatement[] }[]
  /** A fixed port of the first copy. */
  readonly port: number | undefined
  /** See `postgresVariables`. */
  readonly variables: Readonly<Record<string, string>>
}

/** Plain JSON: all that `removePostgres` needs, also in another process. */
export type PostgresTraces = ServerTraces | { readonly admin: Login; readonly role: string }

/** DROP DATABASE has FORCE from this version on. */
const LEAST_VERSION = 13

export class Databases {
  readonly #env: Pick<NetworkEnv, 'clock' | 'random'>
  readonly #plan: PostgresPlan
  readonly #onTraces: (traces: PostgresTraces) => void
  readonly #role: { readonly user: string; readonly password: string }
  readonly #startTls = tlsStarter()
  readonly #closed = new AbortController()
  /** Resolves when the server runs. */
  readonly #admin: Promise<Login>
  /** The administrator's statements run one after the other, so that none is under way at the clean-up. */
  #administering: Promise<unknown> = Promise.resolve()
  #traces: PostgresTraces | undefined
  #count = 0

  /** Call `prepare` at once, and `close` in any case. */
  constructor(env: Pick<NetworkEnv, 'clock' | 'random'>, plan: PostgresPlan, onTraces: (traces: PostgresTraces) => void) {
    this.#env = env
    this.#plan = plan
    this.#onTraces = traces => onTraces((this.#traces = traces))
    this.#role = { user: `ottla_${env.random.bytes(6).toString('hex')}`, password: env.random.bytes(16).toString('hex') }
    this.#admin = typeof plan.server === 'string' ? this.#start(plan.server) : Promise.resolve(plan.server)
  }

  /**
   * Makes the template, which has the name of the role.
   * @param migrate  runs after the files, with the variables of the template
   * @throws SqlFileError
   */
  async prepare(migrate?: (variables: ReturnType<Dependency['variablesOf']>) => Promise<void>): Promise<void> {
    const { user, password } = this.#role
    const admin = await this.#admin
    const version = Number.parseInt(String(await this.#administer('SHOW server_version')), 10)
    if (version < LEAST_VERSION) throw new Error(`Postgres has version ${version}, and chaos runs need ${LEAST_VERSION} or later`)
    if (typeof this.#plan.server !== 'string') this.#onTraces({ admin, role: user })
    await this.#administer(`CREATE ROLE ${user} LOGIN PASSWORD '${password}'; GRANT ${user} TO CURRENT_USER`)
    await this.#administer(`CREATE DATABASE ${user} OWNER ${user} TEMPLATE template0`)
    const template = { ...admin, ...this.#role, database: user }
    for (const file of this.#plan.files) await this.#load(file, template, { ...admin, database: user })
    if (migrate !== undefined) {
      const proxies = await this.#serve(template, { copies: 1, idsIn: () => [], watch: () => UNWATCHED })
      await migrate(proxies.variablesOf(0)).finally(proxies.close)
    }
  }

  async open(setting: DependencySetting): Promise<Dependency> {
    const { user } = this.#role
    const login = { ...(await this.#admin), ...this.#role, database: `${user}_${++this.#count}` }
    await this.#administer(`CREATE DATABASE ${login.database} OWNER ${user} TEMPLATE ${user}`)
    const session = await Session.open(this.#env.random, login)
    try {
      const tables = await Tables.open(this.#env.clock, session, setting.idsIn)
      const proxies = await this.#serve(login, setting)
      const close = async () => {
        session.close()
        await proxies.close()
        // The end of the run tries again, and reports a failure.
        await this.#administer(`DROP DATABASE ${login.database} WITH (FORCE)`).catch(() => {})
      }
      return { variablesOf: proxies.variablesOf, outputs: () => tables.outputs(), usedStores: () => [...tables.used], close }
    } catch (error) {
      session.close()
      throw error
    }
  }

  async close(): Promise<void> {
    this.#closed.abort()
    if (this.#traces === undefined) return
    if ('admin' in this.#traces) await this.#administering
    await removePostgres(this.#env.random, this.#traces)
  }

  async #start(binaries: string): Promise<Login> {
    const path = await startServer(binaries, { onTraces: this.#onTraces, signal: this.#closed.signal })
    return { address: { path }, user: SUPERUSER, password: '', database: 'postgres' }
  }

  #administer(sql: string): Promise<string[][]> {
    const done = this.#administering.then(async () => {
      this.#closed.signal.throwIfAborted()
      return inSession(this.#env.random, await this.#admin, session => session.query(sql)).catch((cause: NodeJS.ErrnoException) => {
        throw new Error(`Postgres cannot be used: ${cause.message || cause.code}`, { cause })
      })
    })
    this.#administering = done.catch(() => {})
    return done
  }

  #load({ path, statements }: PostgresPlan['files'][number], owner: Login, admin: Login): Promise<void> {
    const { random } = this.#env
    return inSession(random, owner, async session => {
      for (const { sql, data, isExtension, lineNumber } of statements) {
        await (isExtension ? inSession(random, admin, other => other.query(sql)) : session.query(sql, data)).catch((cause: Error) => {
          throw new SqlFileError(`${path}, line ${lineNumber}: ${cause.message}`, { cause })
        })
      }
    })
  }

  async #serve(login: Login, setting: DependencySetting): Promise<Pick<Dependency, 'variablesOf' | 'close'>> {
    const servers = new Map<number | undefined, LoopbackServer>()
    for (const copy of usersOf(setting)) {
      const watch = (cut: () => void) => (copy === undefined ? UNWATCHED : setting.watch('postgres', copy, cut))
      const options = { random: this.#env.random, login, idsIn: setting.idsIn, startTls: this.#startTls, watch }
      servers.set(copy, await serveSockets((copy === 0 && this.#plan.port) || 0, socket => serveConnection(socket, options)))
    }
    return {
      variablesOf: copy => postgresVariables({ host: LOOPBACK, port: servers.get(copy)!.port }, login, this.#plan.variables),
      close: async () => void (await Promise.all([...servers.values()].map(server => server.close()))),
    }
  }
}

export async function removePostgres(random: Random, traces: PostgresTraces): Promise<void> {
  if ('folder' in traces) return removeServer(traces)
  const { admin, role } = traces
  const remove = async (session: Session) => {
    // A run that was killed may have left a CREATE DATABASE under way.
    const creating = `SELECT pg_sleep(0.1) FROM pg_stat_activity WHERE state = 'active' AND query ~ '^CREATE (DATABASE|ROLE) ${role}'`
    while ((await session.query(creating)).length > 0);
    const owned = await session.query(`SELECT quote_ident(datname) FROM pg_database WHERE pg_get_userbyid(datdba) = '${role}'`)
    for (const [name] of owned) await session.query(`DROP DATABASE IF EXISTS ${name} WITH (FORCE)`)
    await session.query(`DROP ROLE IF EXISTS ${role}`)
  }
  await inSession(random, admin, remove).catch((cause: Error) => {
    throw new Error(`the role ${role} and its databases may be left on the server: ${cause.message}`, { cause })
  })
}
