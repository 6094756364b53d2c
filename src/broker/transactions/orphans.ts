// Ends orphaned transactions: those that are open in a partition, but that the coordinator has lost in a split brain of the metadata quorum
// (src/node/recovery/split-transactions.ts). A log has no transactional ids, so the leader asks all coordinators by producer id.
import type { TransactionCoordinator } from '../../coordinators/transaction/coordinator.ts'
import { TRANSACTIONS_TOPIC } from '../../coordinators/transaction/records.ts'
import { includesAll, MAX_EPOCH } from '../../coordinators/transaction/transaction.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { NONE, NOT_COORDINATOR } from '../../protocol/errors.ts'
import { arr, bool, i16, i32, i64, schema, str, uuid } from '../../protocol/schema.ts'
import type { Broker } from '../broker.ts'
import { writeMarker } from './markers.ts'

export const END_ORPHAN = codecOfSchemas(
  schema('orphaned transaction', '0', {
    flex: 0,
    fields: {
      topicId: uuid,
      partition: i32,
      producerId: i64,
      /** Only a transaction that began below this offset is ended. The producer's later transactions are left alone. */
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
      producerEpoch: i16,
      /** The partitions of __transaction_state to search. */
      statePartitions: arr(i32),
    },
  }),
  schema('result of a search for a transaction', '0', {
    flex: 0,
    fields: {
      errorCode: i16,
      /** True if a coordinator will write a marker of the producer to the partition. */
      isAwaited: bool,
      /** True if the transaction coordinator has a lower epoch for this producer than the partition's log has. */
      isBehind: bool,
    },
  }),
)

export type Orphan = ReturnType<typeof END_ORPHAN.request.decode>
type Search = ReturnType<typeof FIND_TRANSACTION.request.decode>
type Found = ReturnType<typeof FIND_TRANSACTION.response.decode>

/** Writes the marker for an orphaned transaction, unless a coordinator will. If `isEnded` is false, the caller must retry. */
export async function endOrphan(broker: Broker, orphan: Orphan): Promise<{ isEnded: boolean }> {
  const { topicId, partition, producerId, endOffset, commits } = orphan
  const replica = broker.replicas.replicaOf(topicId, partition)
  if (replica?.isServing !== true) return { isEnded: false }
  const { topic, log, leaderEpoch } = replica
  const producer = log.producers.producers.get(producerId)
  if (producer === undefined) return { isEnded: true }
  const { transactionFirstOffset: startOffset, epoch } = producer
  const isOpen = startOffset >= 0 && startOffset < endOffset
  const found = await queryCoordinators(broker, { topic, partition, producerId, producerEpoch: epoch })
  if (found === undefined || replica.leaderEpoch !== leaderEpoch) return { isEnded: false }
  if (!isOpen) return { isEnded: !found.isBehind && replica.lastStableOffset >= Math.min(endOffset, log.logEndOffset) }
  if (found.isAwaited || producer.transactionFirstOffset !== startOffset || producer.epoch !== epoch) return { isEnded: false }
  const marker = {
    producerId,
    // An abort bumps the epoch to fence the producer, as a transaction timeout does.
    producerEpoch: commits ? epoch : Math.min(MAX_EPOCH, epoch + 1),
    coordinatorEpoch: Math.max(0, producer.coordinatorEpoch),
    transactionResult: commits,
    transactionVersion: 0,
  }
  const result = commits ? 'committed' : 'aborted'
  if ((await writeMarker(broker, marker, topic, partition)) === NONE)
    broker.env.logger.log('warn', 'ended a transaction of another history', { topic, partition, producerId, startOffset, result })
  // An abort marker bumps the producer epoch, which may leave the coordinator with a stale epoch. The caller's retry detects and fixes
  // that.
  return { isEnded: false }
}

/** Asks all transaction coordinators about a producer. @returns undefined if any of them cannot give a reliable result */
async function queryCoordinators(broker: Broker, search: Omit<Search, 'statePartitions'>): Promise<Found | undefined> {
  const { topics, brokers } = broker.image
  const partitions = topics.get(TRANSACTIONS_TOPIC)?.partitions ?? []
  // There is no reliable result while a replica of __transaction_state is down: it may come back with the producer's transaction.
  if (partitions.some(({ leader, replicas }) => leader === -1 || replicas.some(id => brokers.get(id)?.fenced))) return undefined
  const requests = [...new Set(partitions.map(({ leader }) => leader))].map(id => {
    const statePartitions = partitions.filter(({ leader }) => leader === id).map(({ partition }) => partition)
    return broker.request(id, 'findTransaction', { ...search, statePartitions })
  })
  const all = await Promise.all(requests)
  if (all.some(found => found?.errorCode !== NONE)) return undefined
  return { errorCode: NONE, isAwaited: all.some(found => found?.isAwaited), isBehind: all.some(found => found?.isBehind) }
}

export async function findTransaction({ confirmations }: Broker, coordinator: TransactionCoordinator, search: Search): Promise<Found> {
  const { topic, partition, producerId, producerEpoch, statePartitions } = search
  const isLoaded = (index: number) => coordinator.runtime.read(index, { read: () => true, refused: () => false })
  const all = (await confirmations.next()) && statePartitions.every(isLoaded) ? coordinator.list() : NOT_COORDINATOR
  if (typeof all === 'number') return { errorCode: all, isAwaited: false, isBehind: false }
  const known = all.find(each => each.producerId === producerId)
  const isAwaited = known !== undefined && includesAll(known.partitions, [{ topic, partitions: [partition] }])
  const isBehind = known !== undefined && known.producerEpoch < producerEpoch
  // A coordinator with a lower producer epoch than the partition would hand out epochs that the partition rejects. Expire the transactional
  // id, so that its next producer gets a new producer id.
  if (isBehind) await coordinator.ask(known.transactionalId, { type: 'expire' })
  return { errorCode: NONE, isAwaited, isBehind }
}
