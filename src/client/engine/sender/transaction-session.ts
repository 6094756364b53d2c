// The requests of a transactional producer to its coordinator and to those of groups.
// Facts: KIP-98, KIP-360 (a producer goes on after an error, unless another one has taken its place), KIP-447 (offsets with the member and
// generation of the consumer).

import { InitProducerId } from '../../../protocol/api/22-init-producer-id.ts'
import { AddPartitionsToTxn } from '../../../protocol/api/24-add-partitions-to-txn.ts'
import { AddOffsetsToTxn } from '../../../protocol/api/25-add-offsets-to-txn.ts'
import { EndTxn } from '../../../protocol/api/26-end-txn.ts'
import { TxnOffsetCommit } from '../../../protocol/api/28-txn-offset-commit.ts'
import { groupByTopic } from '../../../protocol/assignment/topic-partition.ts'
import type { ProducerId } from '../../../protocol/batch.ts'
import { INVALID_PRODUCER_EPOCH, KafkaError, NONE, PRODUCER_FENCED } from '../../../protocol/errors.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { Deadline, refusal } from '../cluster/operation.ts'
import { GroupCoordinator } from '../group/coordinator.ts'
import type { ConsumerGroupMetadata } from '../group/group.ts'
import type { OffsetToCommit } from '../group/offsets.ts'

export interface TransactionSettings {
  readonly transactionalId: string
  /** The coordinator aborts a transaction that is open for longer. */
  readonly transactionTimeoutMs: number
  /** The producer waits no longer than this for the coordinator, whatever the time of a transaction is. */
  readonly operationTimeoutMs?: number
}

/** The first request of a transactional id may take some seconds, however short its transactions are. */
const LEAST_STEP_MS = 5000

/** The time for the steps of a transaction, in milliseconds. */
export function stepTimeoutMs({ transactionTimeoutMs, operationTimeoutMs = Number.POSITIVE_INFINITY }: TransactionSettings): number {
  return Math.min(Math.max(transactionTimeoutMs, LEAST_STEP_MS), operationTimeoutMs)
}

export interface Identity {
  readonly producerId: ProducerId
  readonly producerEpoch: number
}

const NOBODY: Identity = { producerId: -1, producerEpoch: -1 }

interface Place {
  readonly topic: string
  readonly partition: number
}

/** Versions after these leave it to the leaders of the partitions to add them, and raise the epoch at each end (KIP-890). */
const LAST_VERSION_FOR_CLIENTS = 3
const LAST_END_THAT_KEEPS_EPOCH = 4
const LAST_COMMIT_THAT_ADDS_NOTHING = 4
const FENCED: ReadonlySet<number> = new Set([PRODUCER_FENCED, INVALID_PRODUCER_EPOCH])

export class TransactionSession {
  readonly #cluster: Cluster
  readonly #settings: TransactionSettings
  readonly #coordinator: GroupCoordinator
  readonly #groups = new Map<string, GroupCoordinator>()
  #identity: Identity | undefined
  /** True after a failure: the identity may be used again only after another InitProducerId request. */
  #isDoubtful = true
  /** The partitions and groups of the open transaction, by name. A request that failed is not kept, so that it is repeated. */
  #added = new Map<string, Promise<unknown>>()
  /** Set while the coordinator may know of the transaction: the time after which it aborts the transaction by itself. */
  #lifetime: Deadline | undefined

  constructor(cluster: Cluster, settings: TransactionSettings) {
    this.#cluster = cluster
    this.#settings = settings
    this.#coordinator = new GroupCoordinator(cluster, settings.transactionalId, 'transactional id')
  }

  get transactionalId(): string {
    return this.#settings.transactionalId
  }

  /**
   * Begins a transaction.
   * @param signal  ends the attempt when it is aborted
   * @returns a new identity, under which sequence numbers begin at 0; undefined: the one before still counts
   * @throws KafkaError PRODUCER_FENCED if another producer has taken the transactional id
   */
  async begin(signal?: AbortSignal): Promise<Identity | undefined> {
    this.#added = new Map()
    this.#lifetime = undefined
    if (!this.#isDoubtful) return undefined
    // After a long time without use, the coordinator may have forgotten this identity. It then gives a new one, but refuses if another
    // producer has taken the transactional id since. A request without an identity would fence that producer.
    const former = this.#identity ?? NOBODY
    const { transactionTimeoutMs } = this.#settings
    const request = { transactionalId: this.transactionalId, transactionTimeoutMs, ...former }
    const deadline = new Deadline(this.#cluster.env.clock, stepTimeoutMs(this.#settings), signal)
    const answer = await this.#ask(() => this.#coordinator.request(InitProducerId, request), deadline)
    this.#isDoubtful = false
    this.#identity = { producerId: answer.producerId, producerEpoch: answer.producerEpoch }
    return this.#identity
  }

  /** The next transaction begins under another epoch. */
  doubt(): void {
    this.#isDoubtful = true
  }

  /** Makes partitions part of the transaction. Must be settled before records are sent to them. */
  async add(places: readonly Place[]): Promise<void> {
    const missing = places.filter(place => !this.#added.has(nameOf(place)))
    if (missing.length > 0) this.#keep(missing.map(nameOf), this.#add(missing, this.#open()))
    await Promise.all(places.map(place => this.#added.get(nameOf(place))))
  }

  /** Notes that the coordinator may know of the transaction, and returns the deadline of the next step. */
  #open(): Deadline {
    const { transactionTimeoutMs } = this.#settings
    this.#lifetime ??= new Deadline(this.#cluster.env.clock, Math.max(transactionTimeoutMs, LEAST_STEP_MS))
    return this.stepDeadline()
  }

  /** The deadline of a step within the transaction, or of its abort. None is tried for longer than the transaction can last. */
  stepDeadline(): Deadline {
    const leftMs = this.#lifetime?.leftMs ?? Number.POSITIVE_INFINITY
    return new Deadline(this.#cluster.env.clock, Math.min(stepTimeoutMs(this.#settings), leftMs))
  }

  /** The program needs to know whether its commit has worked, so the answer to at least one request is waited for. */
  #commitDeadline(): Deadline {
    const { env, options } = this.#cluster
    return new Deadline(env.clock, Math.max(stepTimeoutMs(this.#settings), options.requestTimeoutMs))
  }

  #keep(names: readonly string[], adding: Promise<unknown>): void {
    for (const name of names) this.#added.set(name, adding)
    adding.catch(() => {
      for (const name of names) if (this.#added.get(name) === adding) this.#added.delete(name)
    })
  }

  async #add(places: readonly Place[], deadline: Deadline): Promise<void> {
    const topics = [...groupByTopic(places)].map(([name, found]) => ({ name, partitions: found.map(({ partition }) => partition) }))
    await this.#ask(async () => {
      const request = {
        transactions: [],
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.#identity!.producerId,
        v3AndBelowProducerEpoch: this.#identity!.producerEpoch,
        v3AndBelowTopics: topics,
      }
      const answer = await this.#coordinator.request(AddPartitionsToTxn, request, { version: LAST_VERSION_FOR_CLIENTS })
      const codes = answer.resultsByTopicV3AndBelow.flatMap(({ resultsByPartition }) =>
        resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode),
      )
      return { errorCode: codes.find(code => code !== NONE && code !== NOT_ATTEMPTED) ?? NONE }
    }, deadline)
  }

  /** The offsets count when the transaction is committed. */
  async commitOffsets(group: ConsumerGroupMetadata, offsets: readonly OffsetToCommit[]): Promise<void> {
    const { groupId } = group
    const { transactionalId } = this
    const identity = this.#identity!
    const key = `group ${groupId}`
    const deadline = this.#open()
    if (!this.#added.has(key))
      this.#keep(
        [key],
        this.#ask(() => this.#coordinator.request(AddOffsetsToTxn, { transactionalId, ...identity, groupId }), deadline),
      )
    await this.#added.get(key)
    const coordinator = this.#groups.get(groupId) ?? new GroupCoordinator(this.#cluster, groupId)
    this.#groups.set(groupId, coordinator)
    const topics = [...groupByTopic(offsets)].map(([name, ofTopic]) => ({
      name,
      partitions: ofTopic.map(({ partition, offset, leaderEpoch, metadata }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch ?? -1,
        committedMetadata: metadata ?? null,
      })),
    }))
    const member = { generationIdOrMemberEpoch: group.generationId, memberId: group.memberId, groupInstanceId: group.groupInstanceId }
    const request = { transactionalId, groupId, ...identity, ...member, topics }
    await this.#ask(
      async () => {
        const answer = await coordinator.request(TxnOffsetCommit, request, { version: LAST_COMMIT_THAT_ADDS_NOTHING })
        const codes = answer.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
        return { errorCode: codes.find(code => code !== NONE) ?? NONE }
      },
      deadline,
      coordinator,
    )
  }

  /**
   * Ends the transaction. Does nothing if it has neither records nor offsets.
   * @throws KafkaError whose message says that the transaction may have been committed, if a request to commit it had no answer
   */
  async end(committed: boolean, deadline: Deadline = this.#commitDeadline()): Promise<void> {
    if (this.#lifetime === undefined) return
    const request = { transactionalId: this.transactionalId, ...this.#identity!, committed }
    // Without an answer the transaction may still be open, and the next one must not become a part of it.
    const wasDoubtful = this.#isDoubtful
    this.#isDoubtful = true
    let unansweredCount = 0
    let isGivenUp = false
    try {
      await this.#ask(async () => {
        // If this fails, nothing was sent.
        await this.#coordinator.connection()
        if (isGivenUp) return { errorCode: NONE }
        unansweredCount++
        const answer = await this.#coordinator.request(EndTxn, request, { version: LAST_END_THAT_KEEPS_EPOCH })
        unansweredCount--
        return answer
      }, deadline)
    } catch (error) {
      // The caller learns that nothing was sent, so an attempt that still waits for its connection must send nothing.
      isGivenUp = true
      if (!committed || unansweredCount === 0 || !(error instanceof KafkaError)) throw error
      throw new KafkaError(error.code, `the transaction may have been committed: ${error.message}`, { cause: error })
    }
    this.#isDoubtful = wasDoubtful
    this.#lifetime = undefined
  }

  /** Repeats the request while its error may pass. */
  #ask<T extends { readonly errorCode: number }>(
    attempt: () => Promise<T>,
    deadline: Deadline,
    coordinator: GroupCoordinator = this.#coordinator,
  ): Promise<T> {
    return coordinator.retrying(deadline, async () => {
      const answer = await attempt()
      if (answer.errorCode === NONE) return answer
      this.#isDoubtful ||= !new KafkaError(answer.errorCode).retriable
      throw FENCED.has(answer.errorCode) ? this.fenced() : refusal(answer.errorCode, `transactional id '${this.transactionalId}'`, null)
    })
  }

  fenced(): KafkaError {
    const message = `another producer has taken the transactional id '${this.transactionalId}', or the transaction was open for too long`
    return new KafkaError(PRODUCER_FENCED, message)
  }
}

/** OPERATION_NOT_ATTEMPTED: another partition of the request has the error. */
const NOT_ATTEMPTED = 55

function nameOf({ topic, partition }: Place): string {
  return `${topic}-${partition}`
}
