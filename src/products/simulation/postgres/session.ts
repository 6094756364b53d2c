// PGlite's one session, lent to one connection at a time. Each connection finds there what a session of its own would have.
// - Prepared statements get names of their own, and are parsed again if another connection has dropped them.
// - Settings are read when a connection that may have changed them leaves, and are set when it comes back.
// - The session listens to the channels of all connections.
// - Temporary tables, held cursors, statements of PREPARE and `currval` cannot be kept apart. Where that would show, the run is refused.

import { FROM_CLIENT, FROM_SERVER, IDLE, type Message, message, readBind, readString } from '../../chaos/dependencies/postgres/wire.ts'
import { type Engine, identifier, literal, NotServed, type Oracle, runStatements } from './engine.ts'
import { SET_CONFIG } from './functions.ts'

interface Prepared {
  /** Its name in the session. */
  readonly name: string
  readonly sql: string
  readonly parse: Message
}

export interface Statement {
  readonly sql: string
  /** The values as they were sent. */
  readonly parameters: readonly (Buffer | null)[]
}

/** The state that Postgres would keep in the session of one connection. */
export class Tenant {
  readonly user: string
  /** The settings of the startup message, and those of ALTER ROLE and ALTER DATABASE. RESET leads back to them. */
  defaults: ReadonlyMap<string, string>
  settings: ReadonlyMap<string, string>
  channels: ReadonlySet<string> = new Set()
  /** By the names that the client uses. */
  readonly prepared = new Map<string, Prepared>()
  /** True from an error of the extended protocol until Sync. */
  isSkipping = false

  constructor(user: string, defaults: ReadonlyMap<string, string>) {
    this.user = user
    this.defaults = defaults
    this.settings = defaults
  }
}

/** Objects of a session that have a name in SQL. `usedBy` matches the statements that can mean such an object. */
const KINDS = {
  'temporary table': {
    list: `SELECT relname FROM pg_class WHERE relnamespace = pg_my_temp_schema() AND relkind IN ('r', 'v')`,
    drop: (name: string) => `DROP TABLE IF EXISTS pg_temp.${name} CASCADE`,
    usedBy: /./,
  },
  cursor: {
    list: 'SELECT name FROM pg_cursors WHERE is_holdable',
    drop: (name: string) => `CLOSE ${name}`,
    usedBy: /\b(declare|fetch|move|close)\b/i,
  },
  'prepared statement': {
    list: 'SELECT name FROM pg_prepared_statements WHERE from_sql',
    drop: (name: string) => `DEALLOCATE ${name}`,
    usedBy: /\b(prepare|execute|deallocate)\b/i,
  },
} as const

type Part = 'settings' | 'defaults' | 'objects'

interface NamedObject {
  readonly kind: keyof typeof KINDS
  readonly name: string
  readonly owner: Tenant
}

// To read the state of the session takes as long as ten statements, so these patterns say when it is worth it. They may match too often.
const LASTING_SET = /(?:^|[;'$\n]|\*\/|\b(?:begin|then|else|loop))\s*(?:set\s+(?!local\b|transaction\b|constraints\b)|reset\b)/i
const TEMPORARY = /\b(temp|temporary|pg_temp)\b/i
const TAGS_OF_OBJECTS = /^(DECLARE CURSOR|CLOSE CURSOR|PREPARE|DEALLOCATE|DISCARD|DROP)/
/** Settings of applications, such as `app.tenant`. Postgres lists them nowhere. */
const CUSTOM_SETTING = /\bset\s+(?:session\s+)?"?(\w+"?\."?[\w.]+)/gi
const LISTEN = /(?:^|[;$\n]|\*\/|\bbegin)\s*(un)?listen\s*(?:"((?:[^"]|"")+)"|([\p{L}\d_$]+|\*))/giu
const READS_SEQUENCE = /\b(currval|lastval)\s*\(/i
const ADVANCES_SEQUENCE = /\b(insert|nextval|setval|copy|merge)\b/i
const ENDS_EXECUTE: readonly string[] = [FROM_SERVER.complete, FROM_SERVER.error, FROM_SERVER.suspended, FROM_SERVER.emptyQuery]
/** They come last, because another role may not be allowed to set the rest. */
const ROLES: readonly string[] = ['session_authorization', 'role']

export class Session {
  /** As in the last ReadyForQuery. */
  status = IDLE
  readonly #engine: Engine
  readonly #tenants = new Set<Tenant>()
  #tenant: Tenant | undefined
  /** The settings that the session had when they were last read or set. */
  #settings = ''
  /** The parts that the tenant may have changed. `defaults`: a reset has led to those of the server in place of the tenant's. */
  readonly #stale = new Set<Part>()
  /** The parts that a stored function may change, so that any statement may. */
  readonly #alwaysStale = new Set<Part>()
  readonly #users = new Set<string>()
  /** True if ALTER ROLE or ALTER DATABASE may have stored settings for new connections. */
  #hasStoredSettings = false
  readonly #customSettings = new Set<string>()
  /** The statements that the session has, by their names there. */
  readonly #loaded = new Map<string, Prepared>()
  #nameCount = 0
  #objects: readonly NamedObject[] = []
  /** The tenant's channels if its transaction commits; undefined if they stay. */
  #nextChannels: Set<string> | undefined
  /** The tenant that has advanced a sequence last. */
  #lastWriter: Tenant | undefined

  constructor(engine: Engine) {
    this.#engine = engine
  }

  /** The values that a server reports to each new connection. */
  reportedSettings(): string[][] {
    const names =
      'server_version server_encoding client_encoding DateStyle IntervalStyle TimeZone integer_datetimes standard_conforming_strings'
    return this.#run(`SELECT name, reset_val FROM pg_settings WHERE name = ANY(string_to_array('${names}', ' '))`)
  }

  /** Must be called outside of a transaction. */
  enter(tenant: Tenant): void {
    if (tenant === this.#tenant && !this.#stale.has('defaults')) return
    this.#save()
    this.#tenant = tenant
    if (!this.#tenants.has(tenant)) this.#admit(tenant)
    this.#use(tenant.settings)
  }

  /** Each connection is the superuser. Its own user is created, because migrations grant rights to it. */
  #admit(tenant: Tenant): void {
    this.#tenants.add(tenant)
    const user = literal(tenant.user)
    if (!this.#users.has(tenant.user)) {
      this.#users.add(tenant.user)
      this.#use(new Map())
      if (this.#run(`SELECT 1 FROM pg_roles WHERE rolname = ${user}`).length === 0)
        this.#run(`CREATE USER ${identifier(tenant.user)} SUPERUSER`)
    }
    if (!this.#hasStoredSettings) return
    const stored = this.#run(`SELECT lower(split_part(setting, '=', 1)), substring(setting FROM '=(.*)')
      FROM pg_db_role_setting, unnest(setconfig) AS setting WHERE setrole = 0 OR pg_get_userbyid(setrole) = ${user} ORDER BY setrole`)
    tenant.defaults = new Map([...(stored as [string, string][]), ...tenant.defaults])
    tenant.settings = tenant.defaults
  }

  #use(wanted: ReadonlyMap<string, string>): void {
    const settings = textOf(wanted)
    if (settings === this.#settings) return
    const inOrder = [...wanted].sort(([a], [b]) => ROLES.indexOf(a) - ROLES.indexOf(b))
    const calls = inOrder.map(([name, value]) => `SELECT ${SET_CONFIG}(${literal(name)}, ${literal(value)}, false)`)
    this.#run(['SET SESSION AUTHORIZATION postgres', 'RESET ROLE', 'RESET ALL', ...calls].join(';'))
    this.#settings = settings
  }

  /** The statements that these messages of the tenant would carry out. */
  statementsIn(tenant: Tenant, messages: readonly Message[]): Statement[] {
    const parsed = new Map<string, string>()
    return messages.flatMap(({ type, body }) => {
      const [first, rest] = readString(body)
      if (type === FROM_CLIENT.query) return [{ sql: first, parameters: [] }]
      if (type === FROM_CLIENT.parse) parsed.set(first, readString(rest)[0])
      if (type !== FROM_CLIENT.bind) return []
      const { name, parameters } = readBind(body)
      return [{ sql: parsed.get(name) ?? tenant.prepared.get(name)?.sql ?? '', parameters }]
    })
  }

  /** Carries out a request of the tenant. @throws NotServed */
  serve(request: readonly Message[], oracle: Oracle): Message[] {
    const tenant = this.#tenant!
    const sql = this.statementsIn(tenant, request)
      .map(statement => statement.sql)
      .join(';')
    this.#checkIsApart(tenant, sql)
    const ask: Oracle = question => (question.kind === 'setting' ? this.#noteSetting(question.name) : oracle(question))
    const isSimple = request[0]?.type === FROM_CLIENT.query
    const answer = isSimple ? this.#query(tenant, request, ask) : request.flatMap(each => this.#extended(tenant, each, ask))
    this.#noteChanges(tenant, sql, answer)
    return answer
  }

  /** Undoes the tenant's open transaction, also an implicit one that waits for Sync. */
  rollBack(): void {
    const rollBack = message(FROM_CLIENT.query, 'ROLLBACK')
    // After an error of the extended protocol, Postgres skips all messages until Sync.
    this.#engine.exchange([rollBack, message(FROM_CLIENT.sync), rollBack], () => '')
    this.#loaded.delete('')
    this.#nextChannels = undefined
    this.status = IDLE
  }

  /** Drops all that the tenant has in the session. Must be called outside of a transaction. */
  evict(tenant: Tenant): void {
    if (!this.#tenants.delete(tenant)) return
    this.#save()
    if (tenant === this.#tenant) this.#tenant = undefined
    for (const { name } of tenant.prepared.values()) this.#loaded.delete(name)
    const closes = [...tenant.prepared.values()].map(({ name }) => message(FROM_CLIENT.close, `S${name}`))
    this.#engine.exchange([...closes, message(FROM_CLIENT.sync)], () => '')
    for (const { kind, name, owner } of this.#objects) if (owner === tenant) this.#run(KINDS[kind].drop(identifier(name)))
    this.#objects = this.#objects.filter(({ owner }) => owner !== tenant)
  }

  /** Makes the session forget the statements that a request has parsed, so that the request can run again. */
  unparse(request: readonly Message[]): void {
    for (const { type, body } of request) if (type === FROM_CLIENT.parse) this.#tenant!.prepared.delete(readString(body)[0])
  }

  #query(tenant: Tenant, request: readonly Message[], oracle: Oracle): Message[] {
    if (tenant.isSkipping) return []
    tenant.prepared.delete('')
    this.#loaded.delete('')
    return this.#exchange(request, oracle)
  }

  #extended(tenant: Tenant, given: Message, oracle: Oracle): Message[] {
    const isSync = given.type === FROM_CLIENT.sync
    if (tenant.isSkipping && !isSync) return []
    const all = this.#translate(tenant, given, each => this.#exchange([each], oracle))
    // Some versions of PGlite say that they are ready after each error.
    const answer = all.filter(({ type }) => isSync || type !== FROM_SERVER.ready)
    tenant.isSkipping = !isSync && answer.some(isError)
    return answer.map(each => (isError(each) ? withClientsNames(each, tenant) : each))
  }

  /** Sends the message with the session's name for its statement. */
  #translate(tenant: Tenant, given: Message, send: (message: Message) => Message[]): Message[] {
    const { type, body } = given
    const [first, rest] = readString(body)
    if (type === FROM_CLIENT.parse) {
      const name = first === '' ? '' : (tenant.prepared.get(first)?.name ?? `ottla ${++this.#nameCount}`)
      const prepared = { name, sql: readString(rest)[0], parse: message(type, name, rest) }
      if (first === '') tenant.prepared.delete('')
      const answer = send(prepared.parse)
      if (answer.some(isError)) return answer
      tenant.prepared.set(first, prepared)
      this.#loaded.set(name, prepared)
      return answer
    }
    const isAboutStatement = (type === FROM_CLIENT.describe || type === FROM_CLIENT.close) && first.startsWith('S')
    if (!isAboutStatement && type !== FROM_CLIENT.bind) return send(given)
    const [wanted, values] = isAboutStatement ? [first.slice(1), rest] : readString(rest)
    const prepared = tenant.prepared.get(wanted)
    const name = prepared?.name ?? wanted
    if (type === FROM_CLIENT.close) {
      tenant.prepared.delete(wanted)
      this.#loaded.delete(name)
    } else if (prepared === undefined) send(message(FROM_CLIENT.close, 'S'))
    else if (this.#loaded.get(name) !== prepared) {
      const errors = send(prepared.parse).filter(isError)
      if (errors.length > 0) return errors
      this.#loaded.set(name, prepared)
    }
    return send(isAboutStatement ? message(type, `S${name}`) : message(type, first, name, values))
  }

  #exchange(messages: readonly Message[], oracle: Oracle): Message[] {
    // If PGlite waits for the data of a COPY and gets none, it ends. At other times it ignores this message.
    const answer = this.#engine.exchange([...messages, message(FROM_CLIENT.copyFail, 'no data')], oracle)
    const copyCount = answer.filter(({ type }) => type === FROM_SERVER.copyIn).length
    if (copyCount > (messages.length > 1 ? 1 : 0))
      throw new NotServed('sends COPY FROM STDIN with other statements or as a prepared statement. Send it alone, as a simple query')
    const ready = answer.findLast(({ type }) => type === FROM_SERVER.ready)
    if (ready !== undefined) this.status = ready.body.toString()
    const isAnswered = messages[0]!.type === FROM_CLIENT.execute ? answer.some(({ type }) => ENDS_EXECUTE.includes(type)) : true
    // PGlite swallows the errors of WebAssembly.
    if (!isAnswered || (messages[0]!.type === FROM_CLIENT.query && ready === undefined))
      throw new NotServed('sends a statement at which PGlite crashes, perhaps because a recursion is too deep')
    return answer.filter(({ type }) => type !== FROM_SERVER.copyIn)
  }

  #checkIsApart(tenant: Tenant, sql: string): void {
    const theirs = this.#objects.filter(({ kind, owner }) => owner !== tenant && KINDS[kind].usedBy.test(sql))
    const words = theirs.length === 0 ? [] : sql.toLowerCase().split(/[^\p{L}\d_$]+/u)
    const clash = theirs.find(({ name }) => words.includes(name.toLowerCase()))
    if (clash !== undefined)
      throw new NotServed(`names ${clash.name}, which is a ${clash.kind} of another connection. All connections share PGlite's one session`)
    if (ADVANCES_SEQUENCE.test(sql)) this.#lastWriter = tenant
    else if (READS_SEQUENCE.test(sql) && (this.#lastWriter ?? tenant) !== tenant)
      throw new NotServed("calls currval or lastval after another connection has written in PGlite's one session. Use INSERT … RETURNING")
  }

  #noteSetting(name: string): '' {
    this.#stale.add('settings')
    if (name?.includes('.')) this.#customSettings.add(name.toLowerCase())
    return ''
  }

  #noteChanges(tenant: Tenant, sql: string, answer: readonly Message[]): void {
    const tags = tagsOf(answer)
    const has = (pattern: RegExp) => tags.some(tag => pattern.test(tag))
    const stale = has(/^CREATE (FUNCTION|PROCEDURE)/) ? this.#alwaysStale : this.#stale
    if (has(/^(SET|RESET|DO|CREATE FUNCTION|CREATE PROCEDURE)$/) && LASTING_SET.test(sql)) {
      stale.add('settings')
      for (const [, name] of sql.matchAll(CUSTOM_SETTING)) this.#noteSetting(name!.replaceAll('"', ''))
    }
    this.#hasStoredSettings ||= has(/^ALTER (ROLE|DATABASE)/)
    if (TEMPORARY.test(sql)) stale.add('objects')
    if (has(TAGS_OF_OBJECTS)) this.#stale.add('objects')
    if (has(/^(DISCARD|DEALLOCATE) ALL/)) {
      this.#loaded.clear()
      tenant.prepared.clear()
    }
    if (has(/^(DISCARD ALL|RESET)/)) this.#stale.add('settings').add('defaults')
    if (has(/^DISCARD ALL/)) this.#nextChannels = new Set()
    if (has(/^(LISTEN|UNLISTEN|DO)$/)) this.#nextChannels = channelsAfter(sql, this.#nextChannels ?? tenant.channels)
    if (this.#nextChannels === undefined || this.status !== IDLE || answer.at(-1)?.type !== FROM_SERVER.ready) return
    if (!tags.includes('ROLLBACK') && !answer.some(isError)) tenant.channels = this.#nextChannels
    this.#nextChannels = undefined
    const channels = new Set([...this.#tenants].flatMap(each => [...each.channels]))
    this.#run(['UNLISTEN *', ...[...channels].map(channel => `LISTEN ${identifier(channel)}`)].join(';'))
  }

  /** Reads what the tenant may have changed. */
  #save(): void {
    const owner = this.#tenant
    if (owner === undefined) return
    const stale = new Set([...this.#stale, ...this.#alwaysStale])
    this.#stale.clear()
    if (stale.has('settings')) {
      const unlisted = [...ROLES, ...this.#customSettings].map(literal)
      const rows = this.#run(`SELECT name, current_setting(name, true) FROM (
        SELECT lower(name) FROM pg_settings WHERE source = 'session' AND name NOT LIKE 'transaction%' UNION SELECT unnest(ARRAY[${unlisted}])
        ) AS names (name) WHERE NOT name = ANY(ARRAY[${unlisted}]) OR current_setting(name, true) <> ''
        EXCEPT VALUES ('role', 'none'), ('session_authorization', 'postgres')`)
      const settings = new Map(rows.map(([name, value]) => [name!, value!]))
      this.#settings = textOf(settings)
      owner.settings = new Map([...owner.defaults, ...settings])
    }
    if (!stale.has('objects')) return
    this.#objects = (Object.keys(KINDS) as NamedObject['kind'][]).flatMap(kind =>
      this.#run(KINDS[kind].list).map(
        ([name]) => this.#objects.find(known => known.kind === kind && known.name === name) ?? { kind, name: name!, owner },
      ),
    )
  }

  #run(sql: string): string[][] {
    this.#loaded.delete('')
    return runStatements(this.#engine, sql)
  }
}

/** Such as `INSERT 0 1` and `COMMIT`. */
export function tagsOf(answer: readonly Message[]): string[] {
  return answer.filter(({ type }) => type === FROM_SERVER.complete).map(({ body }) => readString(body)[0])
}

export function isError({ type }: Message): boolean {
  return type === FROM_SERVER.error
}

function textOf(settings: ReadonlyMap<string, string>): string {
  return [...settings].map(String).sort().join('\0')
}

function withClientsNames({ type, body }: Message, { prepared }: Tenant): Message {
  const text = body.toString().replace(/ottla \d+/, own => [...prepared].find(([, { name }]) => name === own)?.[0] ?? own)
  return { type, body: Buffer.from(text) }
}

function channelsAfter(sql: string, before: ReadonlySet<string>): Set<string> {
  const channels = new Set(before)
  for (const [, isUnlisten, quoted, plain] of sql.matchAll(LISTEN)) {
    const channel = quoted?.replaceAll('""', '"') ?? plain!.toLowerCase()
    if (plain === '*') channels.clear()
    else if (isUnlisten) channels.delete(channel)
    else channels.add(channel)
  }
  return channels
}
