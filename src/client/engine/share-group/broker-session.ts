// The share session of a member with one broker: it fetches records, which the broker locks for the member, and tells what became of them.
// Facts (KIP-932):
// - Each request of a session has the next epoch. Epoch 0 opens a session, and -1 ends it.
// - The session ends with its connection. Then the broker gives its records to others, and takes no acknowledgement of them any more.
// - A broker answers in order, so an acknowledgement waits while a fetch is held back.
import { nextTurn, sleep } from '../../../env/env.ts'
import type { Connection } from '../../../net/kafka/connection.ts'
import { ShareFetch } from '../../../protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../protocol/api/79-share-acknowledge.ts'
import { groupByTopic, keyOf } from '../../../protocol/assignment/topic-partition.ts'
import { NONE, TOPIC_AUTHORIZATION_FAILED } from '../../../protocol/errors.ts'
import type { ResponseOut } from '../../../protocol/schema.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, mayWorkLater, refusal } from '../cluster/operation.ts'
import { backoffMs } from '../cluster/retry.ts'
import { GAP, RENEW, readLocked, type SharedRecord, toRanges } from './acquired.ts'

/** A partition that the group has assigned to the member. */
export interface SharedPartition {
  readonly topicId: Uuid
  readonly topic: string
  readonly partition: number
}

/** A record that is locked for the member. */
export interface Delivery {
  readonly record: SharedRecord
  readonly target: SharedPartition
  readonly session: BrokerSession
}

export interface SessionPorts {
  readonly cluster: Cluster
  readonly groupId: string
  readonly memberId: string
  /** The assigned partitions that the broker leads. */
  targetsAt(nodeId: number): readonly SharedPartition[]
  /** How many records the broker may be asked for now, beside those that other brokers are asked for. */
  maxRecordsAt(nodeId: number): number
  /** How long the broker may hold a fetch back while it has no records. */
  waitMsAt(nodeId: number): number
  /** The broker is asked for this many records. 0: it has answered. */
  asks(nodeId: number, count: number): void
  take(deliveries: readonly Delivery[]): void
  /** Called with an error that does not pass by itself. The session goes on trying. */
  refused(error: Error): void
}

const OPENS = 0
const CLOSES = -1
const LAST_EPOCH = 0x7fffffff
/** The longest time for which a broker may hold a fetch back while the program works on its records: their acknowledgements wait, too. */
const BUSY_WAIT_MS = 100
const MAX_BYTES = 50 * 1024 * 1024
const MAX_BATCH_BYTES = 128 * 1024 * 1024
/** The number that makes the limit of records a strict one (KIP-1206). */
const RECORD_LIMIT = 1
const FIRST_VERSION_THAT_RENEWS = 2

/** The types of acknowledgements of one partition, by offset. */
interface Outcome {
  readonly target: SharedPartition
  readonly types: Map<number, number>
}

/** By partition. */
type Outcomes = Map<string, Outcome>

export class BrokerSession {
  readonly #nodeId: number
  readonly #ports: SessionPorts
  #connection: Connection | undefined
  #epoch = OPENS
  /** The partitions that the session reads. */
  #reads = new Map<string, SharedPartition>()
  /** Acknowledgements that the broker has not got yet. */
  #outcomes: Outcomes = new Map()
  /** Until when each record is locked. */
  readonly #locks = new Map<Delivery, number>()
  #lockMs = 0
  #renewsFromMs = 0
  #failures = 0
  #isOver = false
  #working: Promise<void> | undefined

  constructor(nodeId: number, ports: SessionPorts) {
    this.#nodeId = nodeId
    this.#ports = ports
  }

  /** Call this when there may be something to fetch or to acknowledge. */
  drive(): void {
    if (this.#working !== undefined || this.#isOver || !this.#hasWork) return
    this.#working = this.#work()
  }

  /** Whether the record is still locked for the member. */
  holds(delivery: Delivery): boolean {
    return (this.#locks.get(delivery) ?? Number.NEGATIVE_INFINITY) > this.#now
  }

  /** Notes what became of a record. The broker hears of it soon. */
  settle(delivery: Delivery, type: number): void {
    const isHeld = this.holds(delivery)
    this.#locks.delete(delivery)
    // Otherwise somebody else gets the record. The broker would refuse the acknowledgement, and others of the partition with it.
    if (!isHeld) return
    this.#note(delivery.target, delivery.record.offset, type)
    this.drive()
  }

  /** Sends the last acknowledgements. The broker gives the other records to others. */
  async close(): Promise<void> {
    this.#isOver = true
    await this.#working
    const connection = this.#connection
    if (connection === undefined || connection.closed || this.#epoch === OPENS) return
    await this.#acknowledge(connection, { epoch: CLOSES, outcomes: this.#takeOutcomes() }).catch(asFailure)
  }

  get #now(): number {
    return this.#ports.cluster.env.clock.now()
  }

  get #hasWork(): boolean {
    return this.#outcomes.size > 0 || this.#needsRenewal || this.#wantsRecords || this.#isUseless
  }

  get #wantsRecords(): boolean {
    return this.#ports.maxRecordsAt(this.#nodeId) > 0 && this.#ports.targetsAt(this.#nodeId).length > 0
  }

  /** The broker leads none of the partitions any more. */
  get #isUseless(): boolean {
    return this.#reads.size > 0 && this.#locks.size === 0 && this.#ports.targetsAt(this.#nodeId).length === 0
  }

  get #needsRenewal(): boolean {
    if (this.#locks.size === 0 || this.#now < this.#renewsFromMs) return false
    if ((this.#connection?.versionOf(ShareAcknowledge) ?? 0) < FIRST_VERSION_THAT_RENEWS) return false
    // The oldest lock is the first one.
    const [untilMs] = this.#locks.values()
    return untilMs! - this.#now < this.#lockMs / 2
  }

  async #work(): Promise<void> {
    const { env, options } = this.#ports.cluster
    while (!this.#isOver && this.#hasWork) {
      let isFine = false
      try {
        isFine = await this.#exchange()
      } catch (thrown) {
        const error = asFailure(thrown)
        this.#forget()
        if (!this.#isOver && !mayWorkLater(error)) this.#ports.refused(error)
      }
      this.#failures = isFine ? 0 : this.#failures + 1
      if (!isFine && !this.#isOver) await sleep(env.clock, backoffMs(options.backoff, this.#failures, env.random.fraction()))
    }
    // At once, so that the next call of `drive` finds it.
    this.#working = undefined
  }

  /** @returns false if some partition cannot be read at the moment */
  async #exchange(): Promise<boolean> {
    const connection = await this.#ports.cluster.connection(this.#nodeId, 'fetch')
    if (connection !== this.#connection) {
      this.#forget()
      this.#connection = connection
    }
    const isRenewal = this.#needsRenewal
    if (isRenewal) return this.#renew(connection)
    if (this.#wantsRecords) return this.#fetch(connection)
    if (this.#epoch === OPENS) return nextTurn(this.#ports.cluster.env.clock).then(() => true)
    const isLast = this.#isUseless
    await this.#acknowledge(connection, { epoch: isLast ? CLOSES : this.#epoch, outcomes: this.#takeOutcomes() })
    if (isLast) this.#forget()
    return true
  }

  /** The session is over on the broker's side. */
  #forget(): void {
    this.#connection = undefined
    this.#epoch = OPENS
    this.#reads = new Map()
    this.#outcomes = new Map()
    this.#locks.clear()
  }

  // ---------------------------------------------------------------------------------------------------------------------------- fetching

  async #fetch(connection: Connection): Promise<boolean> {
    const { cluster, groupId, memberId } = this.#ports
    const targets = new Map(this.#ports.targetsAt(this.#nodeId).map(target => [keyOf(target), target]))
    const outcomes = this.#takeOutcomes()
    const added = [...targets].flatMap(([key, target]) => (this.#reads.has(key) || outcomes.has(key) ? [] : [{ target, types: NO_TYPES }]))
    // Naming a partition adds it to the session, so the outcomes of one that was given up need it here, too.
    const forgotten = [...this.#reads, ...[...outcomes].map(([key, { target }]) => [key, target] as const)].filter(
      ([key]) => !targets.has(key),
    )
    const maxRecords = this.#ports.maxRecordsAt(this.#nodeId)
    const maxWaitMs = Math.min(this.#ports.waitMsAt(this.#nodeId), this.#locks.size === 0 ? Number.POSITIVE_INFINITY : BUSY_WAIT_MS)
    const sentAtMs = this.#now
    this.#ports.asks(this.#nodeId, maxRecords)
    const asking = connection.request(
      ShareFetch,
      {
        groupId,
        memberId,
        shareSessionEpoch: this.#epoch,
        maxWaitMs,
        minBytes: 1,
        maxBytes: MAX_BYTES,
        maxRecords,
        batchSize: maxRecords,
        shareAcquireMode: RECORD_LIMIT,
        isRenewAck: false,
        topics: toTopics([...added, ...outcomes.values()]),
        forgottenTopicsData: byTopicId([...new Map(forgotten).values()].map(target => ({ ...target, named: target.partition }))),
      },
      { timeoutMs: maxWaitMs + cluster.options.requestTimeoutMs, heldBackMs: maxWaitMs },
    )
    try {
      const answer = await asking
      this.#check(answer)
      this.#reads = targets
      this.#lockMs = answer.acquisitionLockTimeoutMs
      // The locks begin when the broker answers. An answer that arrives after its wait may have been on its way for long.
      return this.#read(answer, Math.min(this.#now, sentAtMs + maxWaitMs))
    } finally {
      this.#ports.asks(this.#nodeId, 0)
    }
  }

  /** @returns false if the answer has an error */
  #read(answer: ResponseOut<typeof ShareFetch>, lockedAtMs: number): boolean {
    const { cluster } = this.#ports
    let isFine = true
    for (const { topicId, partitions } of answer.responses) {
      for (const { partitionIndex: partition, errorCode, errorMessage, currentLeader, records, acquiredRecords } of partitions) {
        const target = [...this.#reads.values()].find(each => each.topicId === topicId && each.partition === partition)
        if (target === undefined) continue
        if (errorCode !== NONE) {
          isFine = false
          if (currentLeader.leaderId > 0 || currentLeader.leaderEpoch > 0)
            cluster.leaderNamed(target.topic, partition, { ...currentLeader, topicId, endpoints: answer.nodeEndpoints })
          cluster.stale()
          if (errorCode === TOPIC_AUTHORIZATION_FAILED) this.#ports.refused(refusal(errorCode, `topic '${target.topic}'`, errorMessage))
          continue
        }
        const locked = readLocked(target, { records, ranges: acquiredRecords }, MAX_BATCH_BYTES)
        for (const offset of locked.gaps) this.#note(target, offset, GAP)
        const deliveries = locked.records.map(record => ({ record, target, session: this }))
        for (const delivery of deliveries) this.#locks.set(delivery, lockedAtMs + this.#lockMs)
        this.#ports.take(deliveries)
      }
    }
    return isFine
  }

  // ----------------------------------------------------------------------------------------------------------------------- acknowledging

  #note(target: SharedPartition, offset: number, type: number): void {
    const key = keyOf(target)
    let outcome = this.#outcomes.get(key)
    if (outcome === undefined) this.#outcomes.set(key, (outcome = { target, types: new Map() }))
    outcome.types.set(offset, type)
  }

  #takeOutcomes(): Outcomes {
    const outcomes = this.#outcomes
    this.#outcomes = new Map()
    return outcomes
  }

  /**
   * Tells that the program still works on the records, or will soon. Other acknowledgements go another way: the broker refuses all of a
   * partition together, and may not allow renewals.
   */
  async #renew(connection: Connection): Promise<boolean> {
    const startedAtMs = this.#now
    const renewed: Outcomes = new Map()
    for (const [delivery, untilMs] of this.#locks) {
      if (untilMs <= startedAtMs) {
        this.#locks.delete(delivery)
        continue
      }
      const key = keyOf(delivery.target)
      const outcome = renewed.get(key) ?? { target: delivery.target, types: new Map<number, number>() }
      renewed.set(key, outcome)
      outcome.types.set(delivery.record.offset, RENEW)
    }
    const refused = await this.#acknowledge(connection, { epoch: this.#epoch, outcomes: renewed, isRenewAck: true })
    if (refused.size > 0) this.#renewsFromMs = startedAtMs + this.#lockMs / 4
    for (const [delivery, untilMs] of [...this.#locks]) {
      const { target, record } = delivery
      if (refused.has(keyOf(target)) || renewed.get(keyOf(target))?.types.has(record.offset) !== true) continue
      // Set anew, so that the oldest lock stays the first one.
      this.#locks.delete(delivery)
      this.#locks.set(delivery, Math.max(untilMs, startedAtMs + this.#lockMs))
    }
    return true
  }

  /** @returns the partitions whose acknowledgements were refused. Their records come again */
  async #acknowledge(
    connection: Connection,
    { epoch, outcomes, isRenewAck = false }: { readonly epoch: number; readonly outcomes: Outcomes; readonly isRenewAck?: boolean },
  ): Promise<ReadonlySet<string>> {
    const { cluster, groupId, memberId } = this.#ports
    const answer = await connection.request(
      ShareAcknowledge,
      { groupId, memberId, shareSessionEpoch: epoch, isRenewAck, topics: toTopics([...outcomes.values()]) },
      { timeoutMs: cluster.options.requestTimeoutMs },
    )
    this.#check(answer)
    const refused = answer.responses.flatMap(({ topicId, partitions }) =>
      partitions.filter(({ errorCode }) => errorCode !== NONE).map(({ partitionIndex }) => `${topicId}-${partitionIndex}`),
    )
    const isRefused = ([, { target }]: [string, Outcome]) => refused.includes(`${target.topicId}-${target.partition}`)
    return new Set([...outcomes].filter(isRefused).map(([key]) => key))
  }

  #check({ errorCode, errorMessage }: { readonly errorCode: number; readonly errorMessage: string | null }): void {
    if (errorCode !== NONE) throw refusal(errorCode, `share group '${this.#ports.groupId}'`, errorMessage)
    this.#epoch = this.#epoch === LAST_EPOCH ? 1 : this.#epoch + 1
  }
}

const NO_TYPES: ReadonlyMap<number, number> = new Map()

function toTopics(outcomes: readonly { readonly target: SharedPartition; readonly types: ReadonlyMap<number, number> }[]) {
  return byTopicId(
    outcomes.map(({ target, types }) => ({
      ...target,
      named: { partitionIndex: target.partition, acknowledgementBatches: toRanges(types) },
    })),
  )
}

function byTopicId<T>(places: readonly (SharedPartition & { readonly named: T })[]): { topicId: Uuid; partitions: T[] }[] {
  return [...groupByTopic(places).values()].map(group => ({ topicId: group[0]!.topicId, partitions: group.map(({ named }) => named) }))
}
