// The requests of a transactional producer to its coordinator and to those of groups.
// Facts: KIP-98, KIP-360 (a producer goes on after an error, unless another one has taken its place), KIP-447 (offsets with the member and
// generation of the consumer), KIP-890.
//
// A request that got no response may still arrive. A late EndTxn would then end the next transaction (KAFKA-17754). Only a new epoch fences
// such a request:
// - With transaction.version 2, each end of a transaction raises the epoch, and brokers add the partitions (KIP-890).
// - In the older protocol, the producer asks for a new epoch as soon as such a transaction has ended. A late Produce needs none, because
//   its sequence number is used up.
// - Nothing fences a request within its own transaction. So an offset whose request may still arrive cannot be replaced there.
// - When Kafka 3 refuses a late TxnOffsetCommit, it also drops the open transaction's offsets for those partitions from its cache
//   (GroupMetadata.failPendingTxnOffsetCommit). So while one may arrive, each transaction sends its offsets again just before its commit.
// The level is read again after a failure and on a new connection to the coordinator. Brokers choose the protocol by the version of each
// request, so a producer that has not noticed a new level goes on working.

import { CLIENT_SOFTWARE, FIRST_ASKED } from '../../../net/kafka/api-versions.ts'
import { Produce } from '../../../protocol/api/00-produce.ts'
import { ApiVersions } from '../../../protocol/api/18-api-versions.ts'
import { InitProducerId } from '../../../protocol/api/22-init-producer-id.ts'
import { AddPartitionsToTxn } from '../../../protocol/api/24-add-partitions-to-txn.ts'
import { AddOffsetsToTxn } from '../../../protocol/api/25-add-offsets-to-txn.ts'
import { EndTxn } from '../../../protocol/api/26-end-txn.ts'
import { TxnOffsetCommit } from '../../../protocol/api/28-txn-offset-commit.ts'
import { groupByTopic, keyOf, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import type { ProducerId } from '../../../protocol/batch.ts'
import {
  INVALID_PRODUCER_EPOCH,
  INVALID_TXN_STATE,
  isRetriable,
  KafkaError,
  NONE,
  OPERATION_NOT_ATTEMPTED,
  PRODUCER_FENCED,
  TRANSACTION_ABORTABLE,
} from '../../../protocol/errors.ts'
import type { Api, RequestIn, ResponseOut } from '../../../protocol/schema.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, Deadline, refusal } from '../cluster/operation.ts'
import { coordinatorIsAway } from '../cluster/retry.ts'
import { GroupCoordinator } from '../group/coordinator.ts'
import type { ConsumerGroupMetadata } from '../group/group.ts'
import type { OffsetToCommit } from '../group/offsets.ts'

export interface TransactionSettings {
  readonly transactionalId: string
  /** The coordinator aborts a transaction that is open for longer. */
  readonly transactionTimeoutMs: number
  /** The producer waits no longer than this for the coordinator, whatever the time of a transaction is. */
  readonly operationTimeoutMs?: number
  /** True: the older protocol is used on every cluster, for a caller that needs the coordinator's response to `add`. */
  readonly addsPartitions?: boolean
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

/** The highest versions of the requests by which brokers recognize a protocol. */
interface Protocol {
  readonly produce: number
  readonly txnOffsetCommit: number
  readonly endTxn: number
}

const OLDER_PROTOCOL: Protocol = { produce: 11, txnOffsetCommit: 4, endTxn: 4 }
const KIP_890: Protocol = { produce: Produce.maxVersion, txnOffsetCommit: 5, endTxn: 5 }
/** Later versions of AddPartitionsToTxn are for brokers. */
const LAST_VERSION_FOR_CLIENTS = 3
/** Time for which a request may be on its way. Linux gives up on unacknowledged bytes after about 15 minutes. */
const LONGEST_DELAY_MS = 15 * 60_000
const FENCED: ReadonlySet<number> = new Set([PRODUCER_FENCED, INVALID_PRODUCER_EPOCH])

interface Epoch {
  readonly identity: Identity
  readonly protocol: Protocol
  /** The requests of this epoch that may still arrive, each with its number of attempts without a response. */
  readonly unanswered: Map<object, number>
  /** True after a failure: the next transaction needs another epoch. */
  isDoubtful: boolean
  /**
   * True if a successor has taken the transactional id. Kafka can take this producer's abort for a repetition of the successor's, and
   * responds with that one's epoch. Only InitProducerId tells them apart.
   */
  isTaken: boolean
}

interface OpenTransaction {
  readonly epoch: Epoch
  /** The partitions and groups that the producer has added, by name. A request that failed is not kept, so that it is repeated. */
  readonly added: Map<string, Promise<unknown>>
  /** The stored offsets, by group id and partition, with the member that sent the last ones. */
  readonly offsets: Map<string, { readonly member: ConsumerGroupMetadata; readonly stored: Map<string, OffsetToCommit> }>
  /** The offsets whose request may still arrive, by group and partition. */
  readonly pinnedOffsets: Map<string, number>
  /** Settles when the offsets so far are stored. They are sent call by call, so that retries keep their order. */
  offsetsStored: Promise<void>
  /** Set while the coordinator may know of the transaction: the time after which it aborts the transaction by itself. */
  lifetime: Deadline | undefined
  /** True if its commit has failed, and may have been stored. */
  mayBeCommitted: boolean
}

interface RequestOptions<A extends Api> {
  readonly deadline: Deadline
  /** The epoch that the request carries. */
  readonly epoch?: Epoch
  readonly version?: number
  /** Default: the coordinator of the transaction. */
  readonly coordinator?: GroupCoordinator
  readonly errorOf: (response: ResponseOut<A>) => number
}

export class TransactionSession {
  readonly #cluster: Cluster
  readonly #settings: TransactionSettings
  readonly #coordinator: GroupCoordinator
  readonly #groups = new Map<string, GroupCoordinator>()
  /** The newest epoch; undefined before the first transaction. */
  #epoch: Epoch | undefined
  /** The transaction that was begun last. */
  #transaction: OpenTransaction | undefined
  /** `changes` of the coordinator when the feature level was read. */
  #levelReadAt = -1
  /** Until this time, a TxnOffsetCommit of the older protocol may still arrive. */
  #lateOffsetsUntilMs = Number.NEGATIVE_INFINITY

  constructor(cluster: Cluster, settings: TransactionSettings) {
    this.#cluster = cluster
    this.#settings = settings
    this.#coordinator = new GroupCoordinator(cluster, settings.transactionalId, 'transactional id')
  }

  get transactionalId(): string {
    return this.#settings.transactionalId
  }

  /** The highest version of Produce for the records of the transaction. */
  get produceVersion(): number {
    return this.#transaction!.epoch.protocol.produce
  }

  /** True if the end of the transaction fences all its requests that are still in flight. */
  get endRaisesEpoch(): boolean {
    return this.#transaction!.epoch.protocol === KIP_890
  }

  /**
   * Begins a transaction.
   * @param signal  ends the attempt when it is aborted
   * @returns a new identity, under which sequence numbers begin at 0; undefined: the one before still counts
   * @throws KafkaError PRODUCER_FENCED if another producer has taken the transactional id
   */
  async begin(signal?: AbortSignal): Promise<Identity | undefined> {
    if (this.#epoch?.isDoubtful !== false || this.#coordinator.changes !== this.#levelReadAt) {
      const deadline = new Deadline(this.#cluster.env.clock, stepTimeoutMs(this.#settings), signal)
      const protocol = await this.#findProtocol(deadline)
      if (protocol !== this.#epoch?.protocol || this.#epoch.isDoubtful) await this.#renew(protocol, deadline)
    }
    const epoch = this.#epoch!
    const isNew = epoch !== this.#transaction?.epoch
    this.#transaction = {
      epoch,
      added: new Map(),
      offsets: new Map(),
      pinnedOffsets: new Map(),
      offsetsStored: Promise.resolve(),
      lifetime: undefined,
      mayBeCommitted: false,
    }
    return isNew ? epoch.identity : undefined
  }

  async #findProtocol(deadline: Deadline): Promise<Protocol> {
    if (this.#settings.addsPartitions) return OLDER_PROTOCOL
    const { finalizedFeatures } = await this.#ask(ApiVersions, CLIENT_SOFTWARE, { deadline, version: FIRST_ASKED, errorOf })
    this.#levelReadAt = this.#coordinator.changes
    const level = finalizedFeatures.find(({ name }) => name === 'transaction.version')?.maxVersionLevel ?? 0
    return level >= 2 ? KIP_890 : OLDER_PROTOCOL
  }

  /** Takes a new epoch. If that fails, the next transaction tries it again. */
  async #renew(protocol: Protocol, deadline: Deadline): Promise<void> {
    // Kafka fences a producer that asks for a new epoch while its transaction is open. A refusal shows that none is open.
    const last = this.#transaction
    if (last?.lifetime !== undefined) {
      const refused = await this.#end(last, false, deadline).catch(refusalCode)
      // The commit was stored, and has raised the epoch. A coordinator that has restarted since tells the new one only to a repetition.
      if (refused === INVALID_TXN_STATE && last.mayBeCommitted && last.epoch.protocol === KIP_890)
        await this.#end(last, true, deadline).catch(refusalCode)
    }
    // After a long time without use, the coordinator may have forgotten this identity. It then gives a new one, but refuses if another
    // producer has taken the transactional id since. A request without an identity would fence that producer.
    const former = this.#epoch?.identity ?? NOBODY
    const request = { transactionalId: this.transactionalId, transactionTimeoutMs: this.#settings.transactionTimeoutMs, ...former }
    if (this.#epoch !== undefined) this.#epoch.isDoubtful = true
    this.#epoch = newEpoch(await this.#ask(InitProducerId, request, { deadline, errorOf }), protocol)
  }

  /** The next transaction begins under another epoch. */
  doubt(): void {
    this.#transaction!.epoch.isDoubtful = true
  }

  /** Call it with the error of a request of the transaction. Before the transaction can have timed out, only a successor fences it. */
  noteFailure(errorCode: number): void {
    const { epoch, lifetime } = this.#transaction ?? {}
    if (FENCED.has(errorCode) && lifetime !== undefined && lifetime.elapsedMs < this.#settings.transactionTimeoutMs) epoch!.isTaken = true
  }

  /** Makes partitions part of the transaction. Must be settled before records are sent to them. */
  async add(places: readonly TopicPartition[]): Promise<void> {
    const transaction = this.#open()
    const { epoch, added } = transaction
    if (epoch.protocol === KIP_890) return
    const missing = places.filter(place => !added.has(keyOf(place)))
    if (missing.length > 0) keep(transaction, missing.map(keyOf), this.#add(epoch, missing))
    await Promise.all(places.map(place => added.get(keyOf(place))))
  }

  /** Notes that the coordinator may know of the transaction. */
  #open(): OpenTransaction {
    const transaction = this.#transaction!
    transaction.lifetime ??= new Deadline(this.#cluster.env.clock, Math.max(this.#settings.transactionTimeoutMs, LEAST_STEP_MS))
    return transaction
  }

  /** The deadline of a step within the transaction, or of its abort. None is tried for longer than the transaction can last. */
  stepDeadline(): Deadline {
    const leftMs = this.#transaction?.lifetime?.leftMs ?? Number.POSITIVE_INFINITY
    return new Deadline(this.#cluster.env.clock, Math.min(stepTimeoutMs(this.#settings), leftMs))
  }

  /** The program needs to know whether its commit has worked, so the answer to at least one request is waited for. */
  #commitDeadline(): Deadline {
    const { env, options } = this.#cluster
    return new Deadline(env.clock, Math.max(stepTimeoutMs(this.#settings), options.requestTimeoutMs))
  }

  #add(epoch: Epoch, places: readonly TopicPartition[]): Promise<unknown> {
    const topics = [...groupByTopic(places)].map(([name, found]) => ({ name, partitions: found.map(({ partition }) => partition) }))
    const request = {
      transactions: [],
      v3AndBelowTransactionalId: this.transactionalId,
      v3AndBelowProducerId: epoch.identity.producerId,
      v3AndBelowProducerEpoch: epoch.identity.producerEpoch,
      v3AndBelowTopics: topics,
    }
    return this.#ask(AddPartitionsToTxn, request, {
      deadline: this.stepDeadline(),
      epoch,
      version: LAST_VERSION_FOR_CLIENTS,
      errorOf: ({ resultsByTopicV3AndBelow: results }) =>
        firstError(results.flatMap(({ resultsByPartition }) => resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode))),
    })
  }

  /**
   * The offsets count when the transaction is committed.
   * @throws KafkaError TRANSACTION_ABORTABLE if an earlier request with another offset for one of the partitions may still arrive
   */
  commitOffsets(group: ConsumerGroupMetadata, offsets: readonly OffsetToCommit[]): Promise<void> {
    const transaction = this.#open()
    const deadline = this.stepDeadline()
    const copies = offsets.map(offset => ({ ...offset }))
    transaction.offsetsStored = transaction.offsetsStored.then(() => this.#commitOffsets(transaction, group, copies, deadline))
    return transaction.offsetsStored
  }

  async #commitOffsets(
    transaction: OpenTransaction,
    member: ConsumerGroupMetadata,
    offsets: readonly OffsetToCommit[],
    deadline: Deadline,
  ): Promise<void> {
    const { epoch, added, pinnedOffsets } = transaction
    const { groupId, generationId, memberId, groupInstanceId } = member
    const key = `group ${groupId}`
    const pinned = offsets.find(it => (pinnedOffsets.get(`${key} ${keyOf(it)}`) ?? it.offset) !== it.offset)
    if (pinned !== undefined) {
      const message = `an earlier offset for ${keyOf(pinned)} got no response, and could still replace this one: repeat the transaction`
      throw new KafkaError(TRANSACTION_ABORTABLE, message).about(pinned)
    }
    const common = { transactionalId: this.transactionalId, groupId, ...epoch.identity }
    if (epoch.protocol !== KIP_890 && !added.has(key))
      keep(transaction, [key], this.#ask(AddOffsetsToTxn, common, { deadline, epoch, errorOf }))
    await added.get(key)
    const coordinator = this.#groups.get(groupId) ?? new GroupCoordinator(this.#cluster, groupId)
    this.#groups.set(groupId, coordinator)
    const request = { ...common, generationIdOrMemberEpoch: generationId, memberId, groupInstanceId, topics: topicsOf(offsets) }
    await this.#ask(TxnOffsetCommit, request, {
      deadline,
      epoch,
      version: epoch.protocol.txnOffsetCommit,
      coordinator,
      errorOf: ({ topics }) => firstError(topics.flatMap(({ partitions }) => partitions.map(errorOf))),
    }).finally(() => {
      if (epoch.protocol !== KIP_890 && epoch.unanswered.has(request))
        this.#lateOffsetsUntilMs = this.#cluster.env.clock.now() + LONGEST_DELAY_MS
    })
    const stored = transaction.offsets.get(groupId)?.stored ?? new Map<string, OffsetToCommit>()
    for (const it of offsets) stored.set(keyOf(it), it)
    transaction.offsets.set(groupId, { member, stored })
    if (epoch.unanswered.has(request)) for (const it of offsets) pinnedOffsets.set(`${key} ${keyOf(it)}`, it.offset)
  }

  /** The last step before a commit: sends the offsets again if a late request may have made the broker drop them. */
  async confirmOffsets(): Promise<void> {
    if (this.#cluster.env.clock.now() >= this.#lateOffsetsUntilMs) return
    for (const { member, stored } of [...this.#transaction!.offsets.values()]) await this.commitOffsets(member, [...stored.values()])
  }

  /**
   * Ends the transaction. Does nothing if it has neither records nor offsets.
   * @throws KafkaError whose message says that the transaction may have been committed, unless the coordinator has refused that
   */
  async end(committed: boolean, deadline: Deadline = this.#commitDeadline()): Promise<void> {
    const transaction = this.#transaction!
    if (transaction.lifetime === undefined) return
    await this.#end(transaction, committed, deadline)
    const { protocol, unanswered } = this.#epoch!
    // The producer may now be idle, or close. A late request would then open a transaction that holds consumers up until its timeout.
    if (unanswered.size > 0) await this.#renew(protocol, deadline).catch(error => void asFailure(error))
  }

  async #end(transaction: OpenTransaction, committed: boolean, deadline: Deadline): Promise<void> {
    const { epoch } = transaction
    const request = { transactionalId: this.transactionalId, ...epoch.identity, committed }
    // A coordinator that loses its role responds with an error, although its successor may find the decision in the log.
    let mayBeStored = false
    const errorOfEnd = ({ errorCode }: ResponseOut<typeof EndTxn>) => {
      mayBeStored ||= coordinatorIsAway(errorCode)
      // The coordinator has aborted the transaction under the next epoch, so it takes the commit for a repeated request.
      return committed && epoch.protocol === KIP_890 && errorCode === INVALID_TXN_STATE ? PRODUCER_FENCED : errorCode
    }
    try {
      const response = await this.#ask(EndTxn, request, { deadline, epoch, version: epoch.protocol.endTxn, errorOf: errorOfEnd })
      transaction.lifetime = undefined
      if (response.producerEpoch >= 0 && !epoch.isTaken) this.#epoch = newEpoch(response, epoch.protocol)
    } catch (error) {
      // The transaction may still be open, and the next one must not become a part of it.
      epoch.isDoubtful = true
      if (!committed || !(mayBeStored || epoch.unanswered.has(request)) || !(error instanceof KafkaError)) throw error
      transaction.mayBeCommitted = true
      throw new KafkaError(error.code, `the transaction may have been committed: ${error.message}`, { cause: error })
    }
  }

  /** Repeats the request while its error may pass. */
  async #ask<A extends Api>(api: A, request: RequestIn<A> & object, options: RequestOptions<A>): Promise<ResponseOut<A>> {
    const { deadline, epoch, version = api.maxVersion, coordinator = this.#coordinator } = options
    let isOver = false
    const attempt = async () => {
      await coordinator.connection()
      // The caller has learned that nothing was sent, so an attempt that has waited for its connection must send nothing.
      if (isOver) throw new KafkaError(TRANSACTION_ABORTABLE, 'the request was given up')
      countUnanswered(epoch, request, 1)
      const response = await coordinator.request(api, request, { version })
      countUnanswered(epoch, request, -1)
      const errorCode = options.errorOf(response)
      if (errorCode === NONE) return response
      if (epoch !== undefined && !isRetriable(errorCode)) epoch.isDoubtful = true
      if (epoch === this.#transaction?.epoch) this.noteFailure(errorCode)
      throw FENCED.has(errorCode) ? this.fenced() : refusal(errorCode, `transactional id '${this.transactionalId}'`, null)
    }
    try {
      return await coordinator.retrying(deadline, attempt)
    } finally {
      isOver = true
    }
  }

  fenced(): KafkaError {
    const message = `another producer has taken the transactional id '${this.transactionalId}', or the transaction was open for too long`
    return new KafkaError(PRODUCER_FENCED, message)
  }
}

function newEpoch({ producerId, producerEpoch }: Identity, protocol: Protocol): Epoch {
  return { identity: { producerId, producerEpoch }, protocol, unanswered: new Map(), isDoubtful: false, isTaken: false }
}

/** Returns the code of a final refusal, and throws any other error. */
function refusalCode(error: unknown): number {
  if (!(error instanceof KafkaError) || error.retriable) throw error
  return error.code
}

function countUnanswered(epoch: Epoch | undefined, request: object, change: 1 | -1): void {
  const count = (epoch?.unanswered.get(request) ?? 0) + change
  if (count > 0) epoch?.unanswered.set(request, count)
  else epoch?.unanswered.delete(request)
}

function keep({ added }: OpenTransaction, names: readonly string[], adding: Promise<unknown>): void {
  for (const name of names) added.set(name, adding)
  adding.catch(() => {
    for (const name of names) if (added.get(name) === adding) added.delete(name)
  })
}

function topicsOf(offsets: readonly OffsetToCommit[]) {
  return [...groupByTopic(offsets)].map(([name, ofTopic]) => ({
    name,
    partitions: ofTopic.map(({ partition, offset, leaderEpoch, metadata }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch ?? -1,
      committedMetadata: metadata ?? null,
    })),
  }))
}

function errorOf({ errorCode }: { readonly errorCode: number }): number {
  return errorCode
}

/** OPERATION_NOT_ATTEMPTED means that another partition of the request has the error. */
function firstError(codes: readonly number[]): number {
  return codes.find(code => code !== NONE && code !== OPERATION_NOT_ATTEMPTED) ?? NONE
}
