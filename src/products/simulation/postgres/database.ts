// A Postgres server over PGlite's one session, without I/O and without a clock. Connections take turns: one keeps the session from the
// first message of a request until it is outside of a transaction again, and the others wait in the order of their requests.
// Any user, password and database name is accepted, and all mean the same database.

import {
  decode,
  decodeGreeting,
  encode,
  errorMessage,
  FROM_CLIENT,
  FROM_SERVER,
  fieldsOf,
  type Greeting,
  IDLE,
  type Message,
  message,
  readString,
  readyMessage,
} from '../../chaos/dependencies/postgres/wire.ts'
import { type Engine, NotServed, type Oracle } from './engine.ts'
import type { LockCall } from './functions.ts'
import { decideLock, isFree, type Locks } from './locks.ts'
import { isError, Session, type Statement, Tenant, tagsOf } from './session.ts'

/** The other end of a connection, and all that watches it. */
export interface Peer {
  send(bytes: Buffer): void
  close(): void
  /** Calls back after the time of a `pg_sleep`. */
  later(ms: number, callback: () => void): void
  /** @returns true if the connection breaks before the statement runs */
  before(statement: Statement): boolean
  /** @returns true if the connection breaks before the answer */
  after(outcome: Outcome): boolean
  /** The connection has ended within a transaction. */
  rolledBack(): void
  /** The run cannot go on. */
  refuse(reason: NotServed): void
}

export interface Outcome extends Statement {
  readonly error: string | undefined
  /** The number of rows that the last statement has read or written, if Postgres tells it. */
  readonly rowCount: number | undefined
  /** True if this request has written rows. */
  readonly hasWritten: boolean
  /** True if rows were written, now or earlier in the transaction, and are committed now. */
  readonly hasCommitted: boolean
}

export class Connection<P extends Peer = Peer> {
  readonly id: number
  readonly peer: P
  /** Undefined until the startup message. */
  tenant: Tenant | undefined
  unread: Buffer = Buffer.alloc(0)
  /** Messages that are not served yet. */
  readonly queue: Message[] = []
  state: 'open' | 'copying' | 'sleeping' | 'closed' | LockCall = 'open'

  constructor(id: number, peer: P) {
    this.id = id
    this.peer = peer
  }
}

const KNOWN_TYPES: readonly string[] = Object.values(FROM_CLIENT)
const ENDS_REQUEST: readonly string[] = [FROM_CLIENT.query, FROM_CLIENT.sync, FROM_CLIENT.flush, FROM_CLIENT.terminate]
const ENDS_COPY: readonly string[] = [FROM_CLIENT.copyDone, FROM_CLIENT.copyFail]
const COPY_FROM_CLIENT = /^\s*copy\s[^;]*\bfrom\s+stdin\b/i
const WRITING_TAG = /^(INSERT|UPDATE|DELETE|MERGE) (\d+ )?[1-9]\d*$|^CALL$/
const WRITING_QUERY = /^\s*with\b.*\b(insert\s+into|delete\s+from|update\s+\S+\s+set)\b/is
const NO_SETTINGS: readonly string[] = ['user', 'database', 'options', 'replication']
const SQLSTATE = { protocolViolation: '08P01', canceled: '57014' } as const
/** A stand-in for the secret of CancelRequest, which is not checked. */
const SECRET = 1

export class Database<P extends Peer = Peer> {
  /** The connection that has the session. */
  holder: Connection<P> | undefined
  /** Connections with a request that has not begun, in the order of these requests. */
  readonly #line = new Set<Connection<P>>()
  readonly #connections = new Map<number, Connection<P>>()
  readonly #session: Session
  readonly #greeting: readonly Message[]
  /** Tenants of closed connections. They are evicted when the session is free. */
  readonly #gone: Tenant[] = []
  #locks: Locks<Connection<P>> = []
  /** True if the holder's transaction has written rows. */
  #hasWritten = false
  #lastId = 100

  constructor(engine: Engine) {
    this.#session = new Session(engine)
    this.#greeting = this.#session.reportedSettings().map(pair => message(FROM_SERVER.parameterStatus, ...pair))
  }

  /** The connections that wait for nothing but their turn. */
  get waiting(): Connection<P>[] {
    return [...this.#line].filter(connection => connection !== this.holder && connection.state === 'open')
  }

  accept(peer: P): Connection<P> {
    const connection = new Connection(++this.#lastId, peer)
    this.#connections.set(connection.id, connection)
    return connection
  }

  receive(connection: Connection<P>, bytes: Uint8Array): void {
    connection.unread = Buffer.concat([connection.unread, bytes])
    while (connection.tenant === undefined && connection.state !== 'closed') {
      const first = decodeGreeting(connection.unread)
      if (first === undefined) return
      connection.unread = first.rest
      this.#greet(connection, first.greeting)
    }
    const { messages, rest } = decode(connection.unread)
    connection.unread = rest
    for (const each of messages) connection.queue.push(each)
    if (messages.some(({ type }) => !KNOWN_TYPES.includes(type)))
      this.#close(connection, errorMessage('FATAL', SQLSTATE.protocolViolation, 'invalid frontend message type'))
    this.#lineUp(connection)
    this.#serveAll()
  }

  /** Ends a connection, and rolls its transaction back. @param farewell  the last message to the client */
  close(connection: Connection<P>, farewell?: Message): void {
    this.#close(connection, farewell)
    this.#serveAll()
  }

  #close(connection: Connection<P>, farewell?: Message): void {
    if (connection.state === 'closed') return
    connection.state = 'closed'
    this.#connections.delete(connection.id)
    this.#line.delete(connection)
    this.#locks = this.#locks.filter(({ owner }) => owner !== connection)
    if (connection.tenant !== undefined) this.#gone.push(connection.tenant)
    if (connection === this.holder) {
      if (this.#session.status !== IDLE || this.#hasWritten) connection.peer.rolledBack()
      this.#session.rollBack()
      this.#release()
    }
    if (farewell !== undefined) connection.peer.send(encode([farewell]))
    connection.peer.close()
  }

  #greet(connection: Connection<P>, greeting: Greeting): void {
    switch (greeting.kind) {
      case 'tls':
        // In a simulated process, `tls.connect` goes on without encryption.
        return void connection.peer.send(Buffer.from('S'))
      case 'gss':
        return void connection.peer.send(Buffer.from('N'))
      case 'invalid':
        return void this.#close(connection, errorMessage('FATAL', SQLSTATE.protocolViolation, 'invalid startup packet'))
      case 'cancel':
        this.#cancel(this.#connections.get(greeting.id))
        return void this.#close(connection)
      case 'startup': {
        if (/^(database|true|on|yes|1)$/.test(greeting.parameters.get('replication') ?? ''))
          connection.peer.refuse(new NotServed('opens a connection for replication, which PGlite does not have'))
        connection.tenant = new Tenant(greeting.parameters.get('user') || 'postgres', settingsIn(greeting.parameters))
        const key = message(FROM_SERVER.backendKey, connection.id, SECRET)
        connection.peer.send(encode([message(FROM_SERVER.authentication, 0), ...this.#greeting, key, readyMessage(IDLE)]))
      }
    }
  }

  /** Only a request that waits can be canceled. For any other, the CancelRequest comes too late, as it may on a real server. */
  #cancel(connection: Connection<P> | undefined): void {
    if (connection === undefined || connection === this.holder || connection.state === 'copying' || connection.state === 'sleeping') return
    const request = nextRequest(connection)
    if (request === undefined) return
    connection.queue.splice(0, request.length)
    connection.state = 'open'
    connection.tenant!.isSkipping = request.at(-1)!.type === FROM_CLIENT.flush
    const error = errorMessage('ERROR', SQLSTATE.canceled, 'canceling statement due to user request')
    connection.peer.send(encode(connection.tenant!.isSkipping ? [error] : [error, readyMessage(IDLE)]))
    this.#line.delete(connection)
    this.#lineUp(connection)
  }

  #lineUp(connection: Connection<P>): void {
    const { state, queue, peer } = connection
    if (state === 'closed' || state === 'sleeping') return
    if (queue[0]?.type === FROM_CLIENT.terminate) return void this.#close(connection)
    if (nextRequest(connection) !== undefined) {
      if (state === 'copying') connection.state = 'open'
      this.#line.add(connection)
    } else if (state === 'open' && isCopy(queue[0])) {
      // PGlite cannot wait for data, so the COPY runs when all of it is here. Clients ignore the formats in this message.
      connection.state = 'copying'
      peer.send(encode([message(FROM_SERVER.copyIn, Buffer.alloc(3))]))
    }
  }

  #serveAll(): void {
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      this.#line.delete(next)
      try {
        this.#serve(next, nextRequest(next)!)
      } catch (error) {
        if (!(error instanceof NotServed)) throw error
        this.#line.clear()
        return void next.peer.refuse(error)
      }
      this.#lineUp(next)
    }
  }

  #next(): Connection<P> | undefined {
    if (this.holder !== undefined) return this.#line.has(this.holder) ? this.holder : undefined
    return [...this.#line].find(each => typeof each.state === 'string' || isFree(this.#locks, each, each.state))
  }

  #serve(connection: Connection<P>, request: readonly Message[]): void {
    const { peer, queue } = connection
    const session = this.#session
    if (request.at(-1)!.type === FROM_CLIENT.terminate) return void this.#close(connection)
    const [statement] = session.statementsIn(connection.tenant!, request)
    if (connection.state === 'open' && statement !== undefined && peer.before(statement)) return void this.#close(connection)
    connection.state = 'open'
    // A request that only describes a statement begins no transaction.
    const hasBegun = this.holder === connection && (session.status !== IDLE || this.#hasWritten)
    if (this.holder === undefined) {
      for (const tenant of this.#gone.splice(0)) session.evict(tenant)
      session.enter(connection.tenant!)
      this.holder = connection
    }
    const locks = this.#locks
    const asked: Asked = { sleepMs: 0 }
    const answer = session.serve(request, this.#oracleOf(connection, asked))
    if (asked.refusal !== undefined) throw asked.refusal
    if (asked.awaitedLock !== undefined) {
      if (hasBegun || tagsOf(answer).includes('COMMIT') || !answer.some(isError))
        throw new NotServed(`waits within a transaction for the advisory lock ${asked.awaitedLock.key}, whose holder cannot run meanwhile`)
      this.#locks = locks
      return void this.#putBack(connection, request, asked.awaitedLock)
    }
    queue.splice(0, request.length)
    const outcome = this.#finish(connection, statement, answer)
    if (outcome !== undefined && peer.after(outcome)) this.#close(connection)
    else this.#answer(connection, answer, asked.sleepMs)
  }

  /** PGlite cannot wait within a statement. So a request that waits for a lock is undone, and runs again when the lock is free. */
  #putBack(connection: Connection<P>, request: readonly Message[], lock: LockCall): void {
    this.#session.rollBack()
    this.#session.unparse(request)
    this.#release()
    connection.tenant!.isSkipping = false
    connection.state = lock
  }

  #finish(connection: Connection<P>, statement: Statement | undefined, answer: readonly Message[]): Outcome | undefined {
    const tags = tagsOf(answer)
    const failure = answer.find(isError)
    const isOver = this.#session.status === IDLE && answer.some(({ type }) => type === FROM_SERVER.ready)
    const hasWritten = tags.some(tag => WRITING_TAG.test(tag) || (/^SELECT [1-9]/.test(tag) && WRITING_QUERY.test(statement?.sql ?? '')))
    this.#hasWritten ||= hasWritten
    const hasCommitted = isOver && this.#hasWritten && failure === undefined && !tags.includes('ROLLBACK')
    if (tags.includes('DISCARD ALL')) this.#locks = this.#locks.filter(({ owner }) => owner !== connection)
    if (isOver) this.#release()
    for (const each of answer) if (each.type === FROM_SERVER.notification) this.#notify(each, connection)
    const rowCount = /\d+$/.exec(tags.at(-1) ?? '')?.[0]
    const error = failure && fieldsOf(failure)['M']
    return statement && { ...statement, error, rowCount: rowCount === undefined ? undefined : Number(rowCount), hasWritten, hasCommitted }
  }

  #answer(connection: Connection<P>, answer: readonly Message[], delayMs: number): void {
    const bytes = encode(answer.filter(({ type }) => type !== FROM_SERVER.notification))
    if (delayMs === 0) return void connection.peer.send(bytes)
    connection.state = 'sleeping'
    connection.peer.later(delayMs, () => {
      if (connection.state === 'closed') return
      connection.state = 'open'
      connection.peer.send(bytes)
      this.#lineUp(connection)
      this.#serveAll()
    })
  }

  #notify({ type, body }: Message, sender: Connection<P>): void {
    const channelAndPayload = body.subarray(4)
    const [channel] = readString(channelAndPayload)
    for (const { tenant, peer } of this.#connections.values())
      if (tenant?.channels.has(channel)) peer.send(encode([message(type, sender.id, channelAndPayload)]))
  }

  #release(): void {
    this.holder = undefined
    this.#hasWritten = false
  }

  /** It is called from within WebAssembly, so it must not throw. */
  #oracleOf(connection: Connection<P>, asked: Asked): Oracle {
    return question => {
      switch (question.kind) {
        case 'lock': {
          const { isDone, locks } = decideLock(this.#locks, connection, question)
          this.#locks = locks
          if (!isDone && question.action === 'wait') asked.awaitedLock = question
          return isDone
        }
        case 'pid':
          return connection.id
        case 'unlockAll':
          this.#locks = this.#locks.filter(({ owner }) => owner !== connection)
          break
        case 'sleep':
          asked.sleepMs += question.ms
          break
        case 'signal':
          asked.refusal = new NotServed(`calls ${question.name}, and PGlite has no other sessions. Use fault() to break a connection`)
      }
      return false
    }
  }
}

/** All that the replaced SQL functions have asked for during one request. */
interface Asked {
  sleepMs: number
  awaitedLock?: LockCall
  refusal?: NotServed
}

/** The messages up to the first one for whose answer the client waits; undefined if that has not come yet. */
function nextRequest({ queue }: Connection): Message[] | undefined {
  const ends = isCopy(queue[0]) ? ENDS_COPY : ENDS_REQUEST
  const last = queue.findIndex(({ type }) => ends.includes(type))
  if (last === -1) return undefined
  // A simple query is a request of its own.
  return queue.slice(0, last > 0 && queue[last]!.type === FROM_CLIENT.query ? last : last + 1)
}

function isCopy(first: Message | undefined): boolean {
  return first?.type === FROM_CLIENT.query && COPY_FROM_CLIENT.test(first.body.toString())
}

/** `options` has the form of a command line: `-c name=value --name=value`. */
function settingsIn(parameters: ReadonlyMap<string, string>): Map<string, string> {
  const options = [...(parameters.get('options') ?? '').matchAll(/(?:-c\s*|--)([\w.-]+)=((?:\\.|\S)*)/g)]
  const all = [...options.map(([, name, value]) => [name!.replaceAll('-', '_'), value!.replace(/\\(.)/g, '$1')] as const), ...parameters]
  // Nearly all clients name this encoding. Without it, most connections have the same settings, and a change of turns costs nothing.
  const matters = (name: string, value: string) => !NO_SETTINGS.includes(name) && !(name === 'client_encoding' && /utf-?8/i.test(value))
  return new Map(all.filter(([name, value]) => matters(name, value)).map(([name, value]) => [name.toLowerCase(), value]))
}
