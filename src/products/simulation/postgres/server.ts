// A database on the simulated network. It reports the steps of its clients, and watches the connection that has the turn, because all
// others wait for that one.

import { isUtf8 } from 'node:buffer'
import type { Socket } from '../../../env/env.ts'
import type { SimEnv } from '../../../env/virtual/host.ts'
import type { Address } from '../../../util/address.ts'
import type { Step } from '../../chaos/aims/steps.ts'
import { subjectOf } from '../../chaos/dependencies/postgres/statements.ts'
import { errorMessage, isPostgres } from '../../chaos/dependencies/postgres/wire.ts'
import { type Injector, TEST_HOST } from '../run/injector.ts'
import type { Network } from '../run/network.ts'
import type { Stage } from '../run/programs.ts'
import { exactDuration } from '../run/story.ts'
import { type Connection, Database, type Outcome, type Peer } from './database.ts'
import type { Engine } from './engine.ts'

/** It is shorter than the shortest pause that is drawn. */
const POLL_MS = 100
/** After this time, the story mentions that a connection waits for a silent transaction. The first is below most limits of clients. */
const LONG_WAIT_MS = { withoutFault: 500, afterFault: 3000 }
/** After this time without a fault, such a wait counts as endless. */
const ENDLESS_WAIT_MS = 60_000
/** The SQLSTATE with which Postgres ends a session that is idle in a transaction for too long. */
const IDLE_IN_TRANSACTION = '25P03'
const REASON = 'PGlite has one session, so connections take turns'

export interface ServerParts {
  readonly stage: Stage
  readonly network: Network
  readonly injector: Injector
  /** The virtual time limit of each wait of the test. */
  readonly timeoutMs: number
}

interface Client extends Peer {
  readonly host: string
  /** Its last statement. */
  sql: string
}

/** Others wait for the connection that has the turn, and it sends nothing. */
interface Standstill {
  readonly since: number
  isTold: boolean
}

export class PostgresServer {
  readonly #parts: ServerParts
  readonly #host: string
  readonly #env: SimEnv
  readonly #database: Database<Client>
  #isWatching = false
  #standstill: Standstill | undefined

  constructor(parts: ServerParts, engine: Engine, address: Address) {
    this.#parts = parts
    this.#host = address.host
    this.#env = parts.network.add({ address, speaks: isPostgres }, socket => this.#accept(socket))
    const { host, world } = this.#env.process
    engine.reset({ wallTime: () => host.wallTime() + (world.now % 1), randomBytes: count => this.#env.random.bytes(count) })
    this.#database = new Database(engine)
  }

  #accept(socket: Socket): void {
    const connection = this.#database.accept(this.#clientAt(socket))
    const act = (work: () => void): void => {
      work()
      this.#watch()
    }
    const close = () => act(() => this.#database.close(connection))
    socket.handle({ data: chunk => act(() => this.#database.receive(connection, chunk)), end: close, close })
  }

  #clientAt(socket: Socket): Client {
    const { stage, injector } = this.#parts
    const host = socket.remoteHost
    const breaksAt = (step: Step, subject: string | undefined): boolean =>
      subject !== undefined && injector.reached({ step, sender: host, receiver: this.#host, subject })
    /** The subject of the last statement of the transaction that has written rows. */
    let written: string | undefined
    const client: Client = {
      host,
      sql: '',
      send: bytes => void socket.write([bytes]),
      close: () => socket.end(),
      later: (ms, callback) => {
        this.#env.clock.setTimer(ms, () => {
          callback()
          this.#watch()
        })
      },
      before: ({ sql }) => {
        client.sql = sql
        this.#standstill = undefined
        const subject = subjectOf(sql)
        return breaksAt('before statement', subject === 'COMMIT' && written === undefined ? undefined : subject)
      },
      after: outcome => {
        const subject = subjectOf(outcome.sql)
        if (outcome.hasWritten) written = subject
        const isLost = outcome.hasCommitted
          ? breaksAt('after database commit', written)
          : breaksAt('after statement', subject === 'COMMIT' ? undefined : subject)
        if (this.#database.holder === undefined) written = undefined
        this.#note(socket, outcome, isLost)
        return isLost
      },
      rolledBack: () => this.#note(socket, { sql: 'ROLLBACK', parameters: [], rowCount: undefined, error: undefined }, false),
      refuse: ({ message }) => stage.sandbox.events.onRefusal(new Error(`${nameOf(host)} ${message}.`)),
    }
    return client
  }

  #note(socket: Socket, { sql, parameters, rowCount, error }: Omit<Outcome, 'hasWritten' | 'hasCommitted'>, isLost: boolean): void {
    const { story } = this.#parts.stage
    if (!story.isLogging) return
    story.note({
      type: 'statement',
      process: socket.remoteHost,
      connection: socket.remotePort,
      sql,
      parameters: parameters.map(value => (value === null ? 'NULL' : isUtf8(value) ? value.toString() : `\\x${value.toString('hex')}`)),
      ...(rowCount !== undefined && { rowCount }),
      ...(error !== undefined && { error }),
      ...(isLost && { isAnswerLost: true }),
    })
  }

  #watch(): void {
    if (this.#database.holder === undefined) this.#standstill = undefined
    if (this.#isWatching || this.#database.holder === undefined) return
    this.#isWatching = true
    this.#env.clock.setTimer(POLL_MS, () => {
      this.#isWatching = false
      const { holder } = this.#database
      if (holder !== undefined) this.#check(holder)
      this.#watch()
    })
  }

  #check(holder: Connection<Client>): void {
    const { stage, injector, timeoutMs } = this.#parts
    const { world, story, sandbox } = stage
    const { host } = holder.peer
    if (world.host(host).pausedUntil > world.now) return void this.#break(holder, 'it is paused')
    if (world.network.isCut(host, this.#host)) return void this.#break(holder, 'it is cut off')
    const waiters = this.#database.waiting.map(({ peer }) => peer.host)
    if (waiters.length === 0 || holder.state === 'sleeping') return
    const standstill = (this.#standstill ??= { since: world.now, isTold: false })
    const waitedMs = world.now - standstill.since
    const waiter = waiters.includes(host) ? host : waiters[0]!
    const whose = waiter === host ? 'perhaps for itself: another of its connections' : `where ${nameOf(host)}`
    const limitMs = Math.min(ENDLESS_WAIT_MS, timeoutMs / 2)
    if (waitedMs >= LONG_WAIT_MS[story.hasFaults ? 'afterFault' : 'withoutFault'] && !standstill.isTold) {
      standstill.isTold = true
      story.tell(`${nameOf(waiter)} waits for the database, ${whose} holds a transaction. ${REASON}`)
    }
    if (Math.min(waitedMs, injector.sinceFaultMs) < limitMs) return
    // After a fault, a correct program may take long. A real server with idle_in_transaction_session_timeout would do the same.
    if (story.hasFaults) this.#break(holder, `${waiter === host ? 'it waits for itself' : `${nameOf(waiter)} waits for it`}`)
    else sandbox.events.onRefusal(new Error(endlessWait({ holder: holder.peer, waiter, limitMs })))
  }

  #break(holder: Connection<Client>, reason: string): void {
    this.#parts.stage.story.tell(`the database rolls back the transaction of ${nameOf(holder.peer.host)}, because ${reason}`)
    this.#standstill = undefined
    const text = `terminating connection, which holds a transaction while ${reason}: ${REASON}`
    this.#database.close(holder, errorMessage('FATAL', IDLE_IN_TRANSACTION, text))
  }
}

function endlessWait({ holder, waiter, limitMs }: { readonly holder: Client; readonly waiter: string; readonly limitMs: number }): string {
  const last = holder.sql.replace(/\s+/g, ' ').trim().slice(0, 200)
  const facts = `has held a transaction for ${exactDuration(limitMs)} without a statement (the last was: ${last})`
  if (waiter === holder.host)
    return (
      `${nameOf(waiter)} waits for itself: one of its connections ${facts}, and another one waits for the database. ${REASON}. ` +
      'Within a transaction, send all statements through its connection, and end it with COMMIT or ROLLBACK.'
    )
  const advice =
    waiter === TEST_HOST
      ? 'This is a deadlock if that transaction waits for the test: do not call db.query meanwhile'
      : 'End the transaction before waiting for another user of the database'
  return `${nameOf(waiter)} waits for the database, where ${nameOf(holder.host)} ${facts}. ${REASON}. ${advice}.`
}

function nameOf(host: string): string {
  return host === TEST_HOST ? 'the test' : host
}
