// The leader of a partition ends a transaction that its coordinator has lost in a split of the metadata
// (src/node/recovery/split-transactions.ts). A log knows no transactional ids, so the leader asks all coordinators for the producer id.
import type { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import { TRANSACTIONS_TOPIC } from '../../coordinators/transaction/records.ts'
import { includesAll, MAX_EPOCH } from '../../coordinators/transaction/transaction.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { NONE } from '../../protocol/errors.ts'
import { arr, bool, i32, i64, schema, str, uuid } from '../../protocol/schema.ts'
import type { Broker } from '../broker.ts'
import { writeMarker } from './markers.ts'

export const END_ORPHAN = codecOfSchemas(
  schema('orphaned transaction', '0', {
    flex: 0,
    fields: {
      topicId: uuid,
      partition: i32,
      producerId: i64,
      /** The transaction began before this offset. Later ones of the producer are not meant. */
      endOffset: i64,
      commits: bool,
    },
  }),
  schema('end of an orphaned transaction', '0', { flex: 0, fields: { isEnded: bool } }),
)

export const FIND_TRANSACTION = codecOfSchemas(
  schema('search for a transaction', '0', {
    flex: 0,
    fields: {
      topic: str,
      partition: i32,
      producerId: i64,
      /** The partitions of __transaction_state to search. */
      statePartitions: arr(i32),
    },
  }),
  schema('result of a search for a transaction', '0', {
    flex: 0,
    fields: {
      /** True if it is certain that these coordinators will write no marker of the producer to the partition. */
      isUnknown: bool,
    },
  }),
)

export type Orphan = ReturnType<typeof END_ORPHAN.request.decode>
type Search = ReturnType<typeof FIND_TRANSACTION.request.decode>

/** @returns `isEnded` is false if the caller must ask again */
export async function endOrphan(
  broker: Broker,
  { topicId, partition, producerId, endOffset, commits }: Orphan,
): Promise<{ isEnded: boolean }> {
  const replica = broker.replicas.replicaOf(topicId, partition)
  if (replica?.isServing !== true) return { isEnded: false }
  const { topic, log } = replica
  const openProducer = () => {
    const producer = log.producers.producers.get(producerId)
    return producer !== undefined && producer.transactionFirstOffset >= 0 && producer.transactionFirstOffset < endOffset
      ? producer
      : undefined
  }
  if (openProducer() === undefined)
    return { isEnded: !log.producers.unreplicatedTransactions.some(each => each.producerId === producerId && each.firstOffset < endOffset) }
  const producer = (await isUnknownToAll(broker, { topic, partition, producerId })) ? openProducer() : undefined
  if (producer === undefined) return { isEnded: false }
  const startOffset = producer.transactionFirstOffset
  const marker = {
    producerId,
    // As after a timeout, an abort fences the producer.
    producerEpoch: commits ? producer.epoch : Math.min(MAX_EPOCH, producer.epoch + 1),
    coordinatorEpoch: Math.max(0, producer.coordinatorEpoch),
    transactionResult: commits,
    transactionVersion: 0,
  }
  if ((await writeMarker(broker, marker, topic, partition)) !== NONE) return { isEnded: false }
  const result = commits ? 'committed' : 'aborted'
  broker.env.logger.log('warn', 'ended a transaction of another history', { topic, partition, producerId, startOffset, result })
  return { isEnded: true }
}

async function isUnknownToAll(broker: Broker, search: Omit<Search, 'statePartitions'>): Promise<boolean> {
  const { topics, brokers } = broker.image
  const partitions = topics.get(TRANSACTIONS_TOPIC)?.partitions ?? []
  // A broker that is down may still bring the records of the coordinator.
  if (partitions.some(({ leader, replicas }) => leader === -1 || replicas.some(id => brokers.get(id)?.fenced))) return false
  const asked = [...new Set(partitions.map(({ leader }) => leader))].map(id => {
    const statePartitions = partitions.filter(({ leader }) => leader === id).map(({ partition }) => partition)
    return broker.ask(id, 'findTransaction', { ...search, statePartitions })
  })
  return (await Promise.all(asked)).every(answer => answer?.isUnknown === true)
}

export async function findTransaction(
  { confirmations }: Broker,
  { runtime }: TransactionCoordinator,
  { topic, partition, producerId, statePartitions }: Search,
): Promise<{ isUnknown: boolean }> {
  const target = [{ topic, partitions: [partition] }]
  const lacksIt = (index: number) =>
    runtime.read(index, {
      read: shard => !shard.list().some(each => each.producerId === producerId && includesAll(each.partitions, target)),
      refused: () => false,
    })
  return { isUnknown: (await confirmations.next()) && statePartitions.every(lacksIt) }
}
