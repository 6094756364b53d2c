// The work of one library with one profile of timeouts, and its history. The victim leads partition 0 of both topics.
//
//   producer `serial`, one record at a time ──▶ input-0 ─┬─▶ copier, in transactions ──▶ output-0, output-1
//   producer `parallel` ─────────────▶ input-0, input-1 ─┘
//
// Two consumers read both topics. The victim coordinates the group of `near`, and the copier's group and transactions.
// It does not coordinate the group of `far`, so that consumer learns of a new leader only from its fetches.
import { setTimeout as sleep } from 'node:timers/promises'
import type { HistoryEvent, Sent } from '../../../../src/products/chaos/judge/history.ts'
import type { AgentProcess } from '../../../harness/process.ts'
import type { Worker } from './judge.ts'
import { LIBRARIES, type Library, type LibraryName, type Profile, SHORT } from './libraries.ts'
import type { Client, ClientOptions, PolledRecord } from './programs/protocol.ts'
import type { Roles } from './roles.ts'
import { RunningWorker } from './worker.ts'

export interface TransactionPlan {
  /** A transaction that is to abort copies nothing, so the consumer need not go back. */
  readonly ending: 'commit' | 'abort'
  beforeBegin?(): void
  /** Runs when the copies and the offsets are acknowledged. Two more records follow. */
  inTheMiddle?(): Promise<void>
  /** After a failure the plan is tried again, unless this returns true. */
  hasServed?(): boolean
  /** A new client takes over afterwards, and begins at the committed offsets. */
  readonly isLastOfClient?: boolean
}

const TICK_MS = 1000
/** For each producer, the partitions of the records of a tick. With two profiles, a library writes ten records a second. */
const RECORDS = { serial: [0], parallel: [0, 1, 0, 1] }
/** A transaction stays open for this long, unless the copier has a backlog. */
const TRANSACTION_TICKS = 2
const BACKLOG_RECORDS = 20
const ABORT_EVERY = 5
/** The words with which the libraries say that a producer cannot go on. */
const FATAL = /fatal|out.?of.?order|sequence|fenced|epoch|unknown.?producer|error state|transactional request/i
const STREAMS = { serial: ['serial-0'], parallel: ['parallel-0', 'parallel-1'], copier: ['end-0', 'end-1'] }

/** All workloads share their ticks. Brokers then replicate many records at once, and a fault can begin while all are in flight. */
export const untilTick = (count = 1): Promise<void> => sleep(count * TICK_MS - (Date.now() % TICK_MS) + 1)

export class Workload {
  readonly name: string
  readonly library: LibraryName
  readonly profile: Profile
  readonly input: string
  readonly output: string | undefined
  readonly transactionalId: string | undefined
  readonly history: HistoryEvent[] = []
  readonly workers: RunningWorker[] = []
  /** The copier takes its next transactions from here. */
  readonly plans: TransactionPlan[] = []
  readonly #traits: Library
  readonly #roles: Roles
  #phase: 'writing' | 'draining' | 'ended' = 'writing'
  #count = 0
  /** Resolves when the consumers may begin. */
  #readsFrom: Promise<void> = Promise.resolve()

  constructor(library: LibraryName, profile: Profile, roles: Roles) {
    this.library = library
    this.profile = profile
    this.name = `${library}-${profile}`.replace('.', '')
    this.#traits = LIBRARIES[library]
    this.#roles = roles
    this.input = `${this.name}-input`
    this.output = this.#traits.isAtLeastOnce ? undefined : `${this.name}-output`
    this.transactionalId = this.output && roles.idOn('victim', 'transaction', this.name)
  }

  get topics(): string[] {
    return this.output === undefined ? [this.input] : [this.input, this.output]
  }

  start(agent: AgentProcess, connection: Pick<ClientOptions, 'bootstrap' | 'login'>, o: { needsOldRecords: boolean }): void {
    const { input, topics, transactionalId } = this
    const short = this.profile === 'short' ? SHORT : undefined
    const { requestMs, sessionMs } = this.#traits.defaults
    const producerMs = short ? short.requestMs + short.deliveryMs : requestMs
    const consumerMs = short ? 2 * short.sessionMs : requestMs + sessionMs
    const add = (name: string, role: Worker['role'], streams: readonly string[], options: Partial<ClientOptions> = {}) => {
      const timeoutsMs = { producer: producerMs, consumer: consumerMs, copier: producerMs + consumerMs }[role]
      const identity = { name: `${this.name}-${name}`, role, streams, timeoutsMs }
      this.workers.push(new RunningWorker(agent, identity, { ...connection, short, ...options }))
      return this.workers.at(-1)!
    }
    const group = (node: 'victim' | 'bystander', name: string) => this.#roles.idOn(node, 'group', `${this.name}-${name}`)

    const written = [...STREAMS.serial, ...STREAMS.parallel]
    const all = transactionalId === undefined ? written : [...written, ...STREAMS.copier]
    void this.#produce(add('serial', 'producer', STREAMS.serial), RECORDS.serial, true)
    void this.#produce(add('parallel', 'producer', STREAMS.parallel), RECORDS.parallel, this.#traits.sendsInTurn ?? false)
    if (o.needsOldRecords) this.#readsFrom = this.#untilWritten()
    void this.#consume(add('near', 'consumer', all, { group: group('victim', 'near'), topics }))
    void this.#consume(add('far', 'consumer', all, { group: group('bystander', 'far'), topics }))
    if (transactionalId !== undefined)
      void this.#copy(add('copier', 'copier', written, { group: group('victim', 'copier'), topics: [input], transactionalId }))
  }

  /** The consumer `far` goes on in a new group, and so from the first record. */
  readAgain(): void {
    const far = this.workers.find(({ name }) => name === `${this.name}-far`)!
    far.options = { ...far.options, group: this.#roles.idOn('bystander', 'group', `${far.name}-again`) }
  }

  stopWriting(): void {
    this.#phase = 'draining'
  }

  /** Each worker stops after the call or the transaction that is under way. */
  end(): void {
    this.#phase = 'ended'
  }

  async #produce(worker: RunningWorker, partitions: readonly number[], isInTurn: boolean): Promise<void> {
    const isOver = () => this.#phase !== 'writing'
    await worker.run(isOver, async (client, producer) => {
      const inFlight: Promise<void>[] = []
      let isBroken = false
      for (let turn = 0; !isBroken && !isOver(); turn++) {
        const partition = partitions[turn % partitions.length]!
        const id = `${worker.streams[partition]}#${++this.#count}`
        const outcome = this.#send(client, [{ id, producer, topic: this.input, partition }]).then(
          offset => {
            this.#note({ type: 'acked', id, offset })
            worker.reach(id)
          },
          ({ message }: Error) => {
            this.#note({ type: 'refused', id, certain: false, reason: message })
            isBroken ||= FATAL.test(message)
          },
        )
        inFlight.push(outcome)
        if (isInTurn) await outcome
        if ((turn + 1) % partitions.length === 0) await untilTick()
      }
      if (!isBroken) await Promise.all(inFlight)
    })
    worker.stoppedMs = Date.now()
  }

  /** Until the first consumer comes, a broker keeps a record in memory only until the next write. */
  async #untilWritten(): Promise<void> {
    while (this.#phase === 'writing' && this.workers[0]!.steps.length < 2) await untilTick()
  }

  async #consume(worker: RunningWorker): Promise<void> {
    const isOver = () => this.#phase === 'ended'
    await this.#readsFrom
    return worker.run(isOver, async client => {
      for (const { options } = worker; !isOver() && worker.options === options;) {
        for (const { topic, partition, offset, value: id } of await client.poll()) {
          this.#note({ type: 'read', reader: worker.name, topic, partition, records: [{ offset, id, intact: true }] })
          worker.reach(id)
        }
      }
    })
  }

  async #copy(worker: RunningWorker): Promise<void> {
    const isOver = () => this.#phase === 'ended'
    await this.#readsFrom
    return worker.run(isOver, async (client, producer) => {
      for (let turn = 1; !isOver(); turn++) {
        const planned = this.plans[0]
        const plan = planned ?? { ending: turn % ABORT_EVERY === 0 ? 'abort' : 'commit' }
        const records = plan.ending === 'commit' ? await client.poll() : []
        if (plan.ending === 'commit' && records.length === 0) continue
        const committed = await this.#transact(client, { producer, plan, records }).catch(error => {
          if (planned?.hasServed?.()) this.plans.shift()
          throw error
        })
        for (const id of committed) worker.reach(id)
        if (planned !== undefined) this.plans.shift()
        if (plan.isLastOfClient) return
      }
    })
  }

  /** @returns the ids of the records that a commit has covered: those that were read, and those that were written */
  async #transact(client: Client, o: { producer: string; plan: TransactionPlan; records: readonly PolledRecord[] }): Promise<string[]> {
    const { producer, plan, records } = o
    const number = ++this.#count
    const transaction = `transaction ${number}`
    const offsets = new Map<string, number>()
    const sendAll = async (all: readonly Pick<Sent, 'id' | 'partition' | 'source'>[]) => {
      const sends: Promise<unknown>[] = []
      // With one round trip for each record, a backlog would take longer than a transaction may.
      const requests = this.#traits.sendsInTurn ? Map.groupBy(all, ({ partition }) => partition).values() : all.map(each => [each])
      for (const batch of requests) {
        const setOffsets = (first: number) => batch.forEach(({ id }, i) => void offsets.set(id, first === -1 ? -1 : first + i))
        setOffsets(-1)
        const outgoing = batch.map(each => ({ ...each, producer, topic: this.output!, transaction }))
        sends.push(this.#send(client, outgoing).then(setOffsets))
        if (this.#traits.sendsInTurn) await sends.at(-1)
      }
      await Promise.all(sends)
    }
    const abort = (reason: string) => {
      for (const id of offsets.keys()) this.#note({ type: 'refused', id, certain: true, reason })
      return client.abort()
    }
    const copies = records.map(({ topic, partition, offset }) => {
      return { id: `copy-${partition}#${++this.#count}`, partition, source: `${topic}-${partition}@${offset}` }
    })

    plan.beforeBegin?.()
    await client.begin()
    try {
      await sendAll(copies.length > 0 ? copies : [{ id: `aborted#${number}`, partition: 0 }])
      if (copies.length > 0) await client.sendOffsets()
      await (plan.inTheMiddle?.() ?? (records.length < BACKLOG_RECORDS && untilTick(TRANSACTION_TICKS)))
      await sendAll(STREAMS.copier.map((stream, partition) => ({ id: `${stream}#${number}`, partition })))
    } catch (error) {
      await abort(`${transaction} failed before its commit`)
      throw error
    }
    if (plan.ending === 'abort') return abort(`${transaction} was aborted`).then(() => [])
    this.#note({ type: 'committing', transaction })
    await client.commit()
    for (const [id, offset] of offsets) this.#note({ type: 'acked', id, offset })
    return [...records.map(({ value }) => value), ...offsets.keys()]
  }

  /** @param batch  records of one partition */
  #send(client: Client, batch: readonly Omit<Sent, 'type' | 'acks' | 'idempotent'>[]): Promise<number> {
    for (const sent of batch) this.#note({ ...sent, type: 'sent', acks: -1, idempotent: !this.#traits.isAtLeastOnce })
    const { topic, partition, id: value } = batch[0]!
    return client.send({ topic, partition, value, ...(batch.length > 1 && { more: batch.slice(1).map(({ id }) => id) }) })
  }

  #note(event: HistoryEvent): void {
    this.history.push({ ...event, timeMs: Date.now() })
  }
}
