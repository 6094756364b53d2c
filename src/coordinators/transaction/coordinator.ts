// The transaction coordinator of a broker. A transactional id lives in one partition of __transaction_state, and the leader of that
// partition coordinates its transactions. The first FindCoordinator request creates the topic. Facts: Kafka's TransactionCoordinator,
// AddPartitionsToTxnManager.
import { type Config, isQuick } from '../../config/config.ts'
import { type Clock, type Env, within } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import type { MessageSender } from '../../net/rpc/broker-message.ts'
import type { AddPartitionsToTxn } from '../../protocol/api/24-add-partitions-to-txn.ts'
import {
  CONCURRENT_TRANSACTIONS,
  COORDINATOR_NOT_AVAILABLE,
  INVALID_REQUEST,
  isRetriable,
  NONE,
  TRANSACTION_ABORTABLE,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { CoordinatorRuntime, partitionOfKey } from '../runtime/coordinator-runtime.ts'
import { refusal, type TransactionRequest, type TransactionResponse } from './decide.ts'
import { type MarkersRequest, type MarkersResponse, MarkerWriter } from './markers.ts'
import { TRANSACTIONS_TOPIC } from './records.ts'
import { type DescribedTransaction, type MarkerTask, NEED_PRODUCER_ID, TransactionShard } from './shard.ts'
import { includesAll, type Partitions, type TopicPartitions } from './transaction.ts'

/** Kafka's default of transaction.abort.timed.out.transaction.cleanup.interval.ms */
const KAFKA_ABORT_INTERVAL_MS = 10_000

type PartitionsRequest = RequestOf<typeof AddPartitionsToTxn>
type PartitionsResponse = ResponseOf<typeof AddPartitionsToTxn>

/** The feature with which a cluster allows transactions. */
export const TRANSACTION_VERSION = 'transaction.version'

/** The broker, as far as transactions need it. */
export type TransactionWorld = MessageSender<'writeMarkers', MarkersRequest, MarkersResponse> &
  MessageSender<'addPartitions', PartitionsRequest, PartitionsResponse> & {
    readonly producerIds: { next(): Promise<number> }
    /** Confirms with the controller that no other broker has taken over the partition. */
    stillCoordinates(topic: string, partition: number): Promise<boolean>
  }

/** A producer that writes to partitions in its transaction. */
export interface AddedPartitions {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  /** The partitions must be part of the transaction already. Otherwise they are added. */
  readonly verifyOnly: boolean
  readonly topics: readonly { readonly name: string; readonly partitions: readonly number[] }[]
}

/** Error codes by `topic:partition`. */
export type PartitionErrors = ReadonlyMap<string, number>

interface CoordinatorOptions {
  readonly nodeId: number
  readonly config: () => Config
  readonly image: () => MetadataImage
  /** True while half of the voters or more refuse connections, so that no other coordinator can be elected. */
  readonly hasLostMajority: () => boolean
  readonly fail: (error: Error) => void
}

/** How often a request to another coordinator checks that no successor has been elected. */
const SUCCESSOR_CHECK_MS = 50

export class TransactionCoordinator {
  /** The broker reports to it which partitions it leads. */
  readonly runtime: CoordinatorRuntime<TransactionShard>
  readonly #clock: Clock
  readonly #nodeId: number
  readonly #image: () => MetadataImage
  readonly #markers: MarkerWriter
  #world: TransactionWorld | undefined

  constructor(env: Env, o: CoordinatorOptions) {
    this.#clock = env.clock
    this.#nodeId = o.nodeId
    this.#image = o.image
    this.#markers = new MarkerWriter(env.clock, {
      image: o.image,
      send: (brokerId, request) => this.#open.request(brokerId, 'writeMarkers', request),
    })
    const settings = () => {
      const config = o.config()
      return {
        // An error sends the client to look for another coordinator. If none can come, the request waits as in Kafka: kafkajs takes any
        // error of EndTxn for a failed commit, although the commit counts when the majority is back.
        writeTimeoutMs: config[o.hasLostMajority() ? 'transaction.max.timeout.ms' : 'offsets.commit.timeout.ms'],
        expirationMs: config['transactional.id.expiration.ms'],
        ...(!isQuick(config) && { abortIntervalMs: KAFKA_ABORT_INTERVAL_MS }),
      }
    }
    this.runtime = new CoordinatorRuntime(env, {
      topic: TRANSACTIONS_TOPIC,
      kind: 'transaction',
      newShard: ({ leader }) => new TransactionShard(settings, { coordinatorEpoch: leader!.leaderEpoch }),
      loaded: (shard, at) => shard.resume(at),
      perform: (task, { partition }) => this.#writeMarkers(partition, task as MarkerTask),
      maintenance: {
        intervalMs: () => o.config()['transaction.remove.expired.transaction.cleanup.interval.ms'],
        decide: (shard, at) => shard.expire(at),
      },
      fail: o.fail,
    })
  }

  /** To be called before this broker leads partitions. */
  serve(world: TransactionWorld): void {
    this.#world = world
  }

  get #open(): TransactionWorld {
    if (this.#world === undefined) throw new Error('the transaction coordinator is not ready yet')
    return this.#world
  }

  /** Whether all nodes of the cluster know transactions. */
  get isAllowed(): boolean {
    return (this.#image().features.get(TRANSACTION_VERSION) ?? 0) > 0
  }

  /** The partition of __transaction_state in which the id lives. Undefined: the topic does not exist yet. */
  partitionOf(transactionalId: string): number | undefined {
    const topic = this.#image().topics.get(TRANSACTIONS_TOPIC)
    return topic === undefined ? undefined : partitionOfKey(transactionalId, topic.partitions.length)
  }

  // ------------------------------------------------------------------------------------------------------------------------------ requests

  async ask(transactionalId: string, what: TransactionRequest): Promise<TransactionResponse> {
    for (let newProducerId: number | undefined; ; newProducerId = await this.#open.producerIds.next()) {
      const partition = this.partitionOf(transactionalId)
      const answer = await this.runtime.ask<TransactionResponse | typeof NEED_PRODUCER_ID>(partition, {
        decide: (shard, request, at) => shard.request({ request, transactionalId, what, newProducerId }, at),
        refused: refusal,
      })
      if (answer === NEED_PRODUCER_ID) continue
      if (answer.errorCode === NONE || isRetriable(answer.errorCode)) return answer
      // The producer may have gone on with another coordinator. A refusal from the state here would end it for good.
      return (await this.#open.stillCoordinates(TRANSACTIONS_TOPIC, partition!)) ? answer : refusal(COORDINATOR_NOT_AVAILABLE)
    }
  }

  /** Undefined: the id is unknown. A number is the error for the client. */
  describe(transactionalId: string): DescribedTransaction | undefined | number {
    return this.runtime.read<DescribedTransaction | undefined | number>(this.partitionOf(transactionalId), {
      read: shard => shard.describe(transactionalId),
      refused: errorCode => errorCode,
    })
  }

  /** All ids that this broker coordinates, or COORDINATOR_LOAD_IN_PROGRESS. */
  list(): DescribedTransaction[] | number {
    return this.runtime.readAll(shard => shard.list())
  }

  #writeMarkers(partition: number, task: MarkerTask): void {
    this.#markers.write(task, results => this.runtime.report(partition, (shard, at) => shard.marked(task, results, at)))
  }

  // ---------------------------------------------------------------------------------------------------------------------------- partitions

  /**
   * For the leader of a partition that gets the first batch of a transaction, KIP-890. Asks the coordinator, on this or another broker.
   * @returns the errors; a partition without one may be written to
   */
  async addPartitions(added: AddedPartitions): Promise<PartitionErrors> {
    const { transactionalId } = added
    const coordinatorId = this.#coordinatorOf(transactionalId)
    if (coordinatorId === -1) return errorsOf(added, () => COORDINATOR_NOT_AVAILABLE)
    if (coordinatorId === this.#nodeId) return this.#addHere(added)
    const transaction = { ...added, topics: added.topics.map(({ name, partitions }) => ({ name, partitions: [...partitions] })) }
    const unused = { v3AndBelowTransactionalId: '', v3AndBelowProducerId: -1, v3AndBelowProducerEpoch: -1, v3AndBelowTopics: [] }
    let isOver = false
    const asking = this.#open
      .request(coordinatorId, 'addPartitions', { transactions: [transaction], ...unused })
      .finally(() => (isOver = true))
    // A coordinator that is paused has a successor seconds before its connection fails.
    while (!isOver) {
      if (this.#coordinatorOf(transactionalId) !== coordinatorId) return this.addPartitions(added)
      await within(this.#clock, SUCCESSOR_CHECK_MS, asking)
    }
    const answer = await asking
    const [result] = answer?.resultsByTransaction ?? []
    const codes = new Map<string, number>()
    for (const { name, resultsByPartition } of result?.topicResults ?? []) {
      for (const { partitionIndex, partitionErrorCode } of resultsByPartition) codes.set(`${name}:${partitionIndex}`, partitionErrorCode)
    }
    return errorsOf(added, (topic, index) => codes.get(`${topic}:${index}`) ?? COORDINATOR_NOT_AVAILABLE)
  }

  /** The id of the broker that coordinates the transactional id; -1 if none does. */
  #coordinatorOf(transactionalId: string): number {
    const partition = this.partitionOf(transactionalId)
    return partition === undefined ? -1 : this.#image().topics.get(TRANSACTIONS_TOPIC)!.partitions[partition]!.leader
  }

  /** The answer to AddPartitionsToTxn from version 4 on, which brokers send. */
  async addBatches({ transactions }: PartitionsRequest): Promise<PartitionsResponse> {
    const resultsByTransaction = await Promise.all(
      transactions.map(async transaction => {
        const errors = await this.#addHere(transaction)
        const topicResults = transaction.topics.map(({ name, partitions }) => ({
          name,
          resultsByPartition: partitions.map(partitionIndex => ({
            partitionIndex,
            partitionErrorCode: errors.get(`${name}:${partitionIndex}`) ?? NONE,
          })),
        }))
        return { transactionalId: transaction.transactionalId, topicResults }
      }),
    )
    return { errorCode: NONE, resultsByTransaction }
  }

  async #addHere(added: AddedPartitions): Promise<PartitionErrors> {
    const { transactionalId, producerId, producerEpoch, verifyOnly } = added
    if (transactionalId === '') return errorsOf(added, () => INVALID_REQUEST)
    const topics: readonly TopicPartitions[] = added.topics.map(({ name, partitions }) => ({ topic: name, partitions }))
    // This broker may not know a new topic yet. Later it would take the topic for a deleted one, which needs no marker.
    const isUnknown = (topic: string, index: number) => this.#image().topics.get(topic)?.partitions[index] === undefined
    if (!verifyOnly && topics.some(({ topic, partitions }) => partitions.some(index => isUnknown(topic, index))))
      return errorsOf(added, (topic, index) => (isUnknown(topic, index) ? UNKNOWN_TOPIC_OR_PARTITION : CONCURRENT_TRANSACTIONS))
    const sender = { producerId, producerEpoch, topics }
    const answer = await this.ask(
      transactionalId,
      verifyOnly ? { type: 'verify', ...sender } : { type: 'add', ...sender, clientVersion: 2 },
    )
    if (answer.errorCode !== TRANSACTION_ABORTABLE || answer.absent === undefined) return errorsOf(added, () => answer.errorCode)
    const absent: Partitions = answer.absent
    return errorsOf(added, (topic, index) => (includesAll(absent, [{ topic, partitions: [index] }]) ? TRANSACTION_ABORTABLE : NONE))
  }
}

function errorsOf({ topics }: AddedPartitions, codeOf: (topic: string, partition: number) => number): PartitionErrors {
  const errors = new Map<string, number>()
  for (const { name, partitions } of topics) for (const partition of partitions) errors.set(`${name}:${partition}`, codeOf(name, partition))
  return errors
}
