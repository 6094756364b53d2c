// The transactional ids of one partition of __transaction_state. A core: requests and events go in, effects come out. The runtime
// (../runtime/shard.ts) performs the effects.
// Rules. A decision sees all records that were appended before it, durable or not. A request is answered when everything that its answer
// depends on is durable. Markers are written only for an end that is durable, and again until each partition has its marker: after errors,
// and by the next coordinator. A request that has to wait for the end of a transaction waits for a short time and then gets
// CONCURRENT_TRANSACTIONS. Facts: Kafka's TransactionStateManager, TransactionMarkerChannelManager.
import {
  CONCURRENT_TRANSACTIONS,
  INVALID_PRODUCER_EPOCH,
  NONE,
  UNKNOWN_TOPIC_OR_PARTITION,
  UNSUPPORTED_FOR_MESSAGE_FORMAT,
} from '../../protocol/errors.ts'
import { assert } from '../../util/assert.ts'
import { appendErrorToClient } from '../runtime/append-errors.ts'
import { type AppendOwner, Appends } from '../runtime/appends.ts'
import type { Shard as CoordinatorShard, Effect, Instant, RequestToken } from '../runtime/shard.ts'
import { decide, refusal, type TransactionRequest, type TransactionResponse } from './decide.ts'
import { encodeTransactionRecords, readTransactionRecords, roughBytes, type TransactionRecord } from './records.ts'
import { listOf, type Partitions, type TopicPartitions, type Transaction, withoutPartitions } from './transaction.ts'

export interface ShardSettings {
  /** How long a write waits for the replicas of __transaction_state. */
  readonly writeTimeoutMs: number
  /** transactional.id.expiration.ms */
  readonly expirationMs: number
  /** A transaction that has timed out is aborted at the next multiple of this time. Default: at once. */
  readonly abortIntervalMs?: number
}

export type ShardEffect = Effect<TransactionRecord>

/** The answer to a request that can only be decided with a new producer id. */
export const NEED_PRODUCER_ID = 'need producer id'

/** The task to write the marker of a transaction to partitions. `marked` takes the results. */
export interface MarkerTask {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  readonly committed: boolean
  readonly transactionVersion: number
  readonly topics: readonly TopicPartitions[]
}

export interface MarkerResult {
  readonly topic: string
  readonly partition: number
  readonly errorCode: number
}

export interface DescribedTransaction extends Transaction {
  readonly transactionalId: string
}

/** The longest wait of a request for the end of a transaction. */
const MAX_WAIT_MS = 500
const FIRST_RETRY_MS = 20
const MAX_RETRY_MS = 1000
/** Errors after which a partition needs no marker: it has none of the transaction's records, or a later epoch has ended them. */
const NOTHING_TO_MARK: ReadonlySet<number> = new Set([NONE, INVALID_PRODUCER_EPOCH, UNSUPPORTED_FOR_MESSAGE_FORMAT])
const NOTHING: readonly ShardEffect[] = []

interface Waiting {
  readonly request: RequestToken
  readonly what: TransactionRequest
  /** A time on the clock of `Instant.now`. */
  readonly until: number
  /** The request is decided. The answer waits until everything that it depends on is durable. */
  readonly answer?: TransactionResponse
}

/** The markers of an end that is durable. */
interface Marking {
  /** Partitions that have no marker yet. */
  readonly left: Partitions
  /** A time on the clock of `Instant.now`; Infinity: the last try has no result yet. */
  readonly retryAt: number
  readonly attempts: number
  /** The last try. Results of others are ignored: they may belong to an earlier transaction. */
  readonly task: MarkerTask | undefined
}

interface Held extends AppendOwner {
  readonly transactionalId: string
  /** The state after the last appended record. Undefined: there is no record, or the id was deleted. */
  transaction: Transaction | undefined
  /** Records that are decided and not in the log yet. Decisions wait until the log has taken or refused them. */
  unseenCount: number
  /** Records that are in the log and not durable yet. */
  undurableCount: number
  waiting: readonly Waiting[]
  marking: Marking | undefined
  /** When the open transaction is aborted, as `Instant.now`. */
  timesOutAt: number
}

export class TransactionShard implements CoordinatorShard<TransactionRecord> {
  readonly #settings: () => ShardSettings
  /** The leader epoch of the partition. Leaders refuse markers of earlier coordinators. */
  readonly #coordinatorEpoch: number
  readonly #ids = new Map<string, Held>()
  /** Ids with a deadline. */
  readonly #timed = new Set<Held>()
  /** Not later than the earliest deadline of an id. */
  #deadline = Number.POSITIVE_INFINITY
  /** The appends that the log has not answered yet, by their id. */
  readonly #unseen = new Map<number, Held>()
  /** Ids that may go on after the current event: their records became durable or were refused. */
  readonly #settled = new Set<Held>()
  #isReleased = false
  readonly #appends = new Appends<TransactionRecord>({
    timeoutMs: () => this.#settings().writeTimeoutMs,
    durable: records => this.#noteDurable(records),
  })

  constructor(settings: () => ShardSettings, o: { coordinatorEpoch: number }) {
    this.#settings = settings
    this.#coordinatorEpoch = o.coordinatorEpoch
  }

  // ------------------------------------------------------------------------------------------------------------------------------ loading

  load(batches: Buffer): void {
    for (const { transactionalId, value } of readTransactionRecords(batches)) {
      if (value === null) this.#ids.delete(transactionalId)
      else this.#hold(transactionalId).transaction = value
    }
  }

  loaded(at: Instant): { readonly transactionalIdCount: number } {
    for (const held of this.#ids.values()) this.#timeTransaction(held, at)
    return { transactionalIdCount: this.#ids.size }
  }

  /** The first decision: writes the markers of all transactions that were about to end. */
  resume(at: Instant): readonly ShardEffect[] {
    return [...this.#ids.values()].flatMap(held => this.#writeMarkers(held, at))
  }

  // ------------------------------------------------------------------------------------------------------------------------------ requests

  /**
   * Answers with an `TransactionResponse`, or with NEED_PRODUCER_ID.
   * @param o.newProducerId  a producer id that nobody has yet
   */
  request(
    o: { request: RequestToken; transactionalId: string; what: TransactionRequest; newProducerId?: number | undefined },
    at: Instant,
  ): readonly ShardEffect[] {
    const held = this.#hold(o.transactionalId)
    const effects = this.#decide(held, { request: o.request, what: o.what, until: at.now + MAX_WAIT_MS }, at, o.newProducerId)
    this.#forgetIfUnused(held)
    return effects
  }

  #decide(held: Held, waiting: Waiting, at: Instant, newProducerId?: number): readonly ShardEffect[] {
    const { request } = waiting
    if (held.unseenCount > 0) return this.#park(held, waiting)
    const decision = decide(held.transaction, waiting.what, { wallTime: at.wallTime, newProducerId })
    switch (decision.type) {
      case 'needProducerId':
        return [{ type: 'answer', request, body: NEED_PRODUCER_ID }]
      case 'wait':
        return this.#park(held, waiting)
      case 'answer':
        if (held.undurableCount > 0) return this.#park(held, { ...waiting, answer: decision.answer })
        return [{ type: 'answer', request, body: decision.answer }]
      case 'change': {
        const { to, answer } = decision
        if (answer === undefined) this.#park(held, waiting)
        return [
          this.#append(held, to, errorCode => {
            if (errorCode !== NONE) return this.#refuse(held, request, appendErrorToClient(errorCode), answer === undefined)
            return answer === undefined ? NOTHING : [{ type: 'answer', request, body: answer }]
          }),
        ]
      }
    }
  }

  /** @param isParked  the request may have been answered while it waited */
  #refuse(held: Held, request: RequestToken, errorCode: number, isParked: boolean): readonly ShardEffect[] {
    if (isParked && !held.waiting.some(waiting => waiting.request === request)) return NOTHING
    held.waiting = held.waiting.filter(waiting => waiting.request !== request)
    return [{ type: 'answer', request, body: refusal(errorCode) }]
  }

  #park(held: Held, waiting: Waiting): readonly ShardEffect[] {
    held.waiting = [...held.waiting, waiting]
    this.#time(held)
    return NOTHING
  }

  /** Answers or decides the requests that waited, in their order. */
  #decideAgain(held: Held, at: Instant): readonly ShardEffect[] {
    if (held.waiting.length === 0) return NOTHING
    const { waiting } = held
    held.waiting = []
    return waiting.flatMap(each => {
      const { request, answer } = each
      if (answer === undefined) return this.#decide(held, each, at)
      return held.undurableCount > 0 ? this.#park(held, each) : [{ type: 'answer', request, body: answer }]
    })
  }

  // ------------------------------------------------------------------------------------------------------------------------------- markers

  #writeMarkers(held: Held, at: Instant): readonly ShardEffect[] {
    const { transaction } = held
    if (transaction === undefined || held.marking !== undefined || this.#isReleased) return NOTHING
    if (transaction.status !== 'PrepareCommit' && transaction.status !== 'PrepareAbort') return NOTHING
    held.marking = { left: transaction.partitions, retryAt: at.now, attempts: 0, task: undefined }
    return this.#tryMarking(held, at)
  }

  #tryMarking(held: Held, at: Instant): readonly ShardEffect[] {
    const { transactionalId, transaction, marking } = held
    assert(transaction !== undefined && marking !== undefined, `${transactionalId} has no markers to write`)
    if (marking.left.size === 0) return this.#complete(held, at)
    const task: MarkerTask = {
      transactionalId,
      producerId: transaction.producerId,
      producerEpoch: transaction.producerEpoch,
      coordinatorEpoch: this.#coordinatorEpoch,
      committed: transaction.status === 'PrepareCommit',
      transactionVersion: transaction.clientVersion,
      topics: listOf(marking.left),
    }
    held.marking = { ...marking, retryAt: Number.POSITIVE_INFINITY, attempts: marking.attempts + 1, task }
    return [{ type: 'task', task }]
  }

  /** The result of a `MarkerTask`. Partitions without a result are tried again. */
  marked(task: MarkerTask, results: readonly MarkerResult[], at: Instant): readonly ShardEffect[] {
    const { transactionalId } = task
    const held = this.#ids.get(transactionalId)
    if (held?.marking?.task !== task) return NOTHING
    const done = results.filter(({ errorCode }) => NOTHING_TO_MARK.has(errorCode))
    const left = withoutPartitions(
      held.marking.left,
      done.map(({ topic, partition }) => ({ topic, partitions: [partition] })),
    )
    const { attempts } = held.marking
    held.marking = { left, retryAt: at.now + retryPause(attempts), attempts, task: undefined }
    if (left.size === 0) return this.#complete(held, at)
    this.#time(held)
    const refused = results.find(({ errorCode }) => !NOTHING_TO_MARK.has(errorCode) && errorCode !== UNKNOWN_TOPIC_OR_PARTITION)
    // The first errors are those of a leader that moves.
    if (attempts !== REPORTED_ATTEMPT) return NOTHING
    const fields = {
      transactionalId,
      partitions: [...left].reduce((sum, [, each]) => sum + each.size, 0),
      errorCode: refused?.errorCode ?? -1,
    }
    return [{ type: 'log', event: 'could not write transaction markers yet', fields }]
  }

  #complete(held: Held, at: Instant): readonly ShardEffect[] {
    const decision = decide(held.transaction, { type: 'markersWritten' }, at)
    assert(decision.type === 'change', `${held.transactionalId} is ${held.transaction?.status} and cannot be completed`)
    held.marking = { ...held.marking!, retryAt: Number.POSITIVE_INFINITY }
    return [
      this.#append(held, decision.to, (errorCode, { now }) => {
        const isRefused = errorCode !== NONE && held.marking !== undefined
        if (isRefused) held.marking = { ...held.marking!, retryAt: now + MAX_RETRY_MS }
        this.#time(held)
        return NOTHING
      }),
    ]
  }

  // ---------------------------------------------------------------------------------------------------------------------------------- time

  get deadline(): number | undefined {
    const dueAt = Math.min(this.#appends.dueAt, this.#deadline)
    return dueAt === Number.POSITIVE_INFINITY ? undefined : dueAt
  }

  tick(at: Instant): readonly ShardEffect[] {
    const effects = [...this.#appends.timeOut(at), ...this.#goOn(at)]
    if (this.#deadline > at.now) return effects
    this.#deadline = Number.POSITIVE_INFINITY
    for (const held of [...this.#timed]) {
      if (deadlineOf(held) <= at.now) effects.push(...this.#due(held, at))
      this.#time(held)
      this.#forgetIfUnused(held)
    }
    return effects
  }

  #due(held: Held, at: Instant): readonly ShardEffect[] {
    const effects: ShardEffect[] = []
    const late = held.waiting.filter(({ until }) => until <= at.now)
    held.waiting = held.waiting.filter(({ until }) => until > at.now)
    for (const { request } of late) effects.push({ type: 'answer', request, body: refusal(CONCURRENT_TRANSACTIONS) })
    if (held.marking !== undefined && held.marking.retryAt <= at.now) effects.push(...this.#tryMarking(held, at))
    if (held.timesOutAt <= at.now) effects.push(...this.#abort(held, at))
    return effects
  }

  /** The transaction is open for too long. */
  #abort(held: Held, at: Instant): readonly ShardEffect[] {
    held.timesOutAt = Number.POSITIVE_INFINITY
    const decision = decide(held.transaction, { type: 'timeOut' }, at)
    if (decision.type !== 'change') return NOTHING
    const { transactionalId, transaction } = held
    const fields = { transactionalId, producerId: transaction!.producerId, timeoutMs: transaction!.timeoutMs }
    const append = this.#append(held, decision.to, (errorCode, { now }) => {
      if (errorCode !== NONE && held.transaction?.status === 'Ongoing') held.timesOutAt = now + MAX_RETRY_MS
      this.#time(held)
      return NOTHING
    })
    return [{ type: 'log', event: 'aborted a transaction that timed out', fields }, append]
  }

  /** Deletes ids that were not used for a long time. */
  expire(at: Instant): readonly ShardEffect[] {
    const { expirationMs } = this.#settings()
    const effects: ShardEffect[] = []
    for (const held of this.#ids.values()) {
      const { transaction } = held
      if (transaction === undefined || at.wallTime - transaction.updatedMs < expirationMs || held.pendingCount > 0) continue
      const decision = decide(transaction, { type: 'expire' }, at)
      if (decision.type === 'change') effects.push(this.#append(held, decision.to, () => NOTHING))
    }
    if (effects.length === 0) return NOTHING
    return [...effects, { type: 'log', event: 'expired transactional ids', fields: { count: effects.length } }]
  }

  #timeTransaction(held: Held, { now, wallTime }: Instant): void {
    const { transaction } = held
    const { abortIntervalMs = 1 } = this.#settings()
    // The clock that gave the start may have been ahead of this one. Kafka then blocks read_committed for the whole difference.
    const endMs =
      transaction?.status === 'Ongoing' ? Math.min(transaction.startedMs, wallTime) + transaction.timeoutMs : Number.POSITIVE_INFINITY
    held.timesOutAt = now + Math.ceil(endMs / abortIntervalMs) * abortIntervalMs - wallTime
    this.#time(held)
  }

  #time(held: Held): void {
    const deadline = deadlineOf(held)
    if (deadline === Number.POSITIVE_INFINITY) {
      this.#timed.delete(held)
      return
    }
    this.#timed.add(held)
    this.#deadline = Math.min(this.#deadline, deadline)
  }

  // --------------------------------------------------------------------------------------------------------------------------------- reads

  describe(transactionalId: string): DescribedTransaction | undefined {
    const transaction = this.#ids.get(transactionalId)?.transaction
    return transaction && { transactionalId, ...transaction }
  }

  list(): readonly DescribedTransaction[] {
    return [...this.#ids.keys()].flatMap(transactionalId => this.describe(transactionalId) ?? [])
  }

  // ------------------------------------------------------------------------------------------------------------------------------- the log

  encode(records: readonly TransactionRecord[], wallTimeMs: number): Buffer {
    return encodeTransactionRecords(records, wallTimeMs)
  }

  roughBytes(records: readonly TransactionRecord[]): number {
    return records.reduce((sum, record) => sum + roughBytes(record), 0)
  }

  appended(id: number, endOffset: number, at: Instant): readonly ShardEffect[] {
    const effects: ShardEffect[] = []
    for (const { value } of this.#appends.appended(id, endOffset, at)) {
      const held = this.#seen(id)
      const before = held.transaction
      held.transaction = value ?? undefined
      held.undurableCount++
      if (value === null || !isEnding(value)) held.marking = undefined
      if (before?.status !== value?.status || before?.startedMs !== value?.startedMs) this.#timeTransaction(held, at)
      // Requests that waited for this state may be decided before it is durable: their own records come after this one.
      effects.push(...this.#decideAgain(held, at))
    }
    return effects
  }

  failed(ids: readonly number[], errorCode: number, at: Instant): readonly ShardEffect[] {
    for (const id of ids) this.#settled.add(this.#seen(id))
    return [...this.#appends.failed(ids, errorCode, at), ...this.#goOn(at)]
  }

  durable(offset: number, at: Instant): readonly ShardEffect[] {
    return [...this.#appends.durable(offset, at), ...this.#goOn(at)]
  }

  #seen(id: number): Held {
    const held = this.#unseen.get(id)
    assert(held !== undefined, `append ${id} is not known`)
    this.#unseen.delete(id)
    held.unseenCount--
    return held
  }

  #noteDurable(records: readonly TransactionRecord[]): void {
    for (const { transactionalId } of records) {
      const held = this.#ids.get(transactionalId)
      if (held === undefined) continue
      held.undurableCount--
      this.#settled.add(held)
    }
  }

  /** Ids whose records are all durable go on: markers are written, and requests that waited are decided. */
  #goOn(at: Instant): readonly ShardEffect[] {
    if (this.#settled.size === 0) return NOTHING
    const settled = [...this.#settled]
    this.#settled.clear()
    return settled.flatMap(held => {
      if (held.undurableCount > 0) return NOTHING
      if (held.pendingCount > 0) {
        // A request whose records were refused may still wait here. To decide it again before its answer would go on for ever.
        this.#settled.add(held)
        return NOTHING
      }
      const effects = [...this.#writeMarkers(held, at), ...this.#decideAgain(held, at)]
      this.#forgetIfUnused(held)
      return effects
    })
  }

  dismiss(errorCode: number): readonly ShardEffect[] {
    return [...this.#ids.values()].flatMap(held => {
      const { waiting } = held
      held.waiting = []
      return waiting.map(({ request }): ShardEffect => ({ type: 'answer', request, body: refusal(errorCode) }))
    })
  }

  release(errorCode: number): readonly ShardEffect[] {
    this.#isReleased = true
    return this.dismiss(errorCode)
  }

  unload(errorCode: number, at: Instant): readonly ShardEffect[] {
    return [...this.release(errorCode), ...this.#appends.unload(errorCode, at)]
  }

  // ----------------------------------------------------------------------------------------------------------------------------- internals

  #append(held: Held, value: Transaction | null, settle: (errorCode: number, at: Instant) => readonly ShardEffect[]): ShardEffect {
    const append = this.#appends.add([{ transactionalId: held.transactionalId, value }], settle, held)
    this.#unseen.set(append.id, held)
    held.unseenCount++
    return append
  }

  #hold(transactionalId: string): Held {
    let held = this.#ids.get(transactionalId)
    if (held === undefined) {
      held = {
        transactionalId,
        transaction: undefined,
        pendingCount: 0,
        unseenCount: 0,
        undurableCount: 0,
        waiting: [],
        marking: undefined,
        timesOutAt: Number.POSITIVE_INFINITY,
      }
      this.#ids.set(transactionalId, held)
    }
    return held
  }

  #forgetIfUnused(held: Held): void {
    if (held.transaction !== undefined || held.pendingCount > 0 || held.undurableCount > 0 || held.waiting.length > 0) return
    this.#ids.delete(held.transactionalId)
    this.#timed.delete(held)
  }
}

/** About half a minute after the first try. */
const REPORTED_ATTEMPT = 30

function retryPause(attempts: number): number {
  return Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** Math.min(10, attempts - 1))
}

function isEnding({ status }: Transaction): boolean {
  return status === 'PrepareCommit' || status === 'PrepareAbort'
}

function deadlineOf({ waiting, marking, timesOutAt }: Held): number {
  let deadline = Math.min(timesOutAt, marking?.retryAt ?? Number.POSITIVE_INFINITY)
  for (const { until } of waiting) deadline = Math.min(deadline, until)
  return deadline
}

export type { TransactionResponse }
