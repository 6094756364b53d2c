// Requests of the admin client about transactions. Facts: KIP-664. Each broker lists the transactional ids that it coordinates. A
// transaction is aborted by a new producer with its id: the coordinator then ends it. If the coordinator does not know a transaction that
// is open in a partition, nobody ends it: it hangs, and only a marker that the admin client writes to the partition helps.

import { InitProducerId } from '../../protocol/api/22-init-producer-id.ts'
import { WriteTxnMarkers } from '../../protocol/api/27-write-txn-markers.ts'
import { DescribeProducers } from '../../protocol/api/61-describe-producers.ts'
import { DescribeTransactions } from '../../protocol/api/65-describe-transactions.ts'
import { ListTransactions } from '../../protocol/api/66-list-transactions.ts'
import type { TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import type { ProducerId } from '../../protocol/batch.ts'
import * as errors from '../../protocol/errors.ts'
import { type Given, option } from '../../util/input/options.ts'
import { listOf, oneOf } from '../../util/input/shape.ts'
import { type Cluster, type Deadline, GroupCoordinator, refusal } from '../engine.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, connectedBrokers } from './call.ts'
import { leaderNode } from './records.ts'

/** State of a transactional id. Empty, CompleteCommit and CompleteAbort: no transaction is open. */
export type TransactionState = 'Empty' | 'Ongoing' | 'PrepareCommit' | 'PrepareAbort' | 'CompleteCommit' | 'CompleteAbort'

const TRANSACTION_STATES: readonly TransactionState[] = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
]

/** The id of a producer. */
export interface ProducerIdentifier {
  /** Rounded if it is beyond 2^53. Ottla and Apache Kafka give out no such ids, but other brokers may. */
  readonly producerId: number
  /** The decimal digits of an id beyond 2^53. Smaller ids do not have this field. */
  readonly exactProducerId?: string
}

/** A transactional id as `listTransactions` returns it. */
export interface TransactionListing extends ProducerIdentifier {
  readonly transactionalId: string
  readonly state: TransactionState
  /** Node id of the broker that coordinates it. */
  readonly coordinatorId: number
}

/** A transactional id with its last transaction. */
export interface TransactionDescription extends TransactionListing {
  readonly producerEpoch: number
  readonly timeoutMs: number
  /** Milliseconds since 1970; null if no transaction has begun. */
  readonly startedAt: number | null
  /** The partitions of the open transaction. */
  readonly partitions: readonly TopicPartition[]
}

export const TRANSACTION_FILTER = {
  /** Only transactional ids in one of these states. */
  states: option(listOf(oneOf(...TRANSACTION_STATES)), []),
}

/** Limits `listTransactions` to some transactional ids. */
export interface TransactionFilter extends Given<typeof TRANSACTION_FILTER, undefined> {}

/** A transaction that is open in a partition. */
export interface OpenTransaction extends TopicPartition, ProducerIdentifier {
  readonly producerEpoch: number
  /** Epoch of the coordinator that wrote the producer's last marker here; -1 if there is none. */
  readonly coordinatorEpoch: number
  /** Offset of its first record. Consumers with `read_committed` read up to here. */
  readonly startOffset: number
  /** Timestamp of its last record, in milliseconds since 1970. */
  readonly lastTimestamp: number
}

/** A transaction that hangs in a partition. */
export interface HangingTransaction extends TopicPartition {
  /** Offset of its first record, as `listOpenTransactions` returns it. */
  readonly startOffset: number
}

export function describeTransactions(
  { cluster, deadline }: AdminCall,
  { transactionalIds }: Arguments<'describeTransactions'>,
): Promise<TransactionDescription[]> {
  return Promise.all(transactionalIds.map(id => describeTransaction(cluster, id, deadline)))
}

export async function abortTransactions(
  { cluster, deadline }: AdminCall,
  { transactionalIds }: Arguments<'abortTransactions'>,
): Promise<void> {
  await Promise.all(transactionalIds.map(id => fenceProducer(cluster, id, deadline)))
}

export async function listOpenTransactions(
  { cluster, deadline }: AdminCall,
  { partitions }: Arguments<'listOpenTransactions'>,
): Promise<OpenTransaction[]> {
  return (await Promise.all(partitions.map(target => openTransactions(cluster, target, deadline)))).flat()
}

export async function abortHangingTransaction(
  { cluster, deadline }: AdminCall,
  { target }: Arguments<'abortHangingTransaction'>,
): Promise<void> {
  const open = await openTransactions(cluster, target, deadline)
  const found = open.find(({ startOffset }) => startOffset === target.startOffset)
  if (found === undefined) {
    const where = `offset ${target.startOffset} of ${target.topic}-${target.partition}`
    throw new errors.KafkaError(errors.INVALID_TXN_STATE, `no open transaction begins at ${where}`).about(target)
  }
  await abortInPartition(cluster, found, deadline)
}

export async function listTransactions(
  call: AdminCall,
  { options: { states } }: Arguments<'listTransactions'>,
): Promise<TransactionListing[]> {
  const { cluster, deadline } = call
  const nodeIds = await connectedBrokers(call)
  const listed = await Promise.all(
    nodeIds.map(nodeId =>
      cluster.retrying(deadline, async () => {
        const connection = await cluster.connection(nodeId)
        const request = { stateFilters: states, producerIdFilters: [] }
        const answer = await connection.request(ListTransactions, request, { timeoutMs: cluster.options.requestTimeoutMs })
        if (answer.errorCode !== errors.NONE) throw refusal(answer.errorCode, `the transactions of broker ${nodeId}`, null)
        return answer.transactionStates.map(({ transactionalId, producerId, transactionState }) => ({
          transactionalId,
          state: stateOf(transactionState),
          ...identifierOf(producerId),
          coordinatorId: nodeId,
        }))
      }),
    ),
  )
  // While an id moves to another coordinator, two brokers may list it.
  const found = new Map(listed.flat().map(transaction => [transaction.transactionalId, transaction]))
  return [...found.values()].sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
}

/** @throws KafkaError TRANSACTIONAL_ID_NOT_FOUND … */
function describeTransaction(cluster: Cluster, transactionalId: string, deadline: Deadline): Promise<TransactionDescription> {
  const coordinator = new GroupCoordinator(cluster, transactionalId, 'transactional id')
  return coordinator.retrying(deadline, async () => {
    const answer = await coordinator.request(DescribeTransactions, { transactionalIds: [transactionalId] })
    const found = answer.transactionStates[0]
    const errorCode = found?.errorCode ?? errors.UNKNOWN_SERVER_ERROR
    if (found === undefined || errorCode !== errors.NONE) throw refusal(errorCode, `transactional id '${transactionalId}'`, null)
    return {
      transactionalId,
      state: stateOf(found.transactionState),
      ...identifierOf(found.producerId),
      producerEpoch: found.producerEpoch,
      coordinatorId: await coordinator.nodeId(),
      timeoutMs: found.transactionTimeoutMs,
      startedAt: found.transactionStartTimeMs < 0 ? null : found.transactionStartTimeMs,
      partitions: found.topics.flatMap(({ topic, partitions }) => partitions.map(partition => ({ topic, partition }))),
    }
  })
}

/** Takes the transactional id from its producer. Its transaction is aborted when this settles. */
async function fenceProducer(cluster: Cluster, transactionalId: string, deadline: Deadline): Promise<void> {
  const { timeoutMs: transactionTimeoutMs } = await describeTransaction(cluster, transactionalId, deadline)
  const coordinator = new GroupCoordinator(cluster, transactionalId, 'transactional id')
  await coordinator.retrying(deadline, async () => {
    const { errorCode } = await coordinator.request(InitProducerId, { transactionalId, transactionTimeoutMs })
    if (errorCode !== errors.NONE) throw refusal(errorCode, `transactional id '${transactionalId}'`, null)
  })
}

/** The transactions that are open in a partition, also those that hang. */
function openTransactions(cluster: Cluster, { topic, partition }: TopicPartition, deadline: Deadline): Promise<OpenTransaction[]> {
  const timeoutMs = cluster.options.requestTimeoutMs
  return onLeader(cluster, { topic, partition }, deadline, async connection => {
    const answer = await connection.request(DescribeProducers, { topics: [{ name: topic, partitionIndexes: [partition] }] }, { timeoutMs })
    const found = answer.topics[0]?.partitions[0]
    const errorCode = found?.errorCode ?? errors.UNKNOWN_SERVER_ERROR
    if (found === undefined || errorCode !== errors.NONE)
      throw refusal(errorCode, `the producers of ${topic}-${partition}`, null).about({ topic, partition })
    return found.activeProducers
      .filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
      .map(({ producerId, producerEpoch, coordinatorEpoch, currentTxnStartOffset, lastTimestamp }) => ({
        topic,
        partition,
        ...identifierOf(producerId),
        producerEpoch,
        coordinatorEpoch,
        startOffset: currentTxnStartOffset,
        lastTimestamp,
      }))
  })
}

/** Writes an abort marker to the partition. */
function abortInPartition(cluster: Cluster, it: OpenTransaction, deadline: Deadline): Promise<void> {
  const { topic, partition, exactProducerId, producerEpoch, coordinatorEpoch } = it
  const producerId = exactProducerId === undefined ? it.producerId : BigInt(exactProducerId)
  const marker = {
    producerId,
    producerEpoch,
    transactionResult: false,
    topics: [{ name: topic, partitionIndexes: [partition] }],
    // A partition that has never had a marker of this producer takes any epoch.
    coordinatorEpoch: Math.max(0, coordinatorEpoch),
  }
  const timeoutMs = cluster.options.requestTimeoutMs
  return onLeader(cluster, { topic, partition }, deadline, async connection => {
    const answer = await connection.request(WriteTxnMarkers, { markers: [marker] }, { version: 1, timeoutMs })
    const errorCode = answer.markers[0]?.topics[0]?.partitions[0]?.errorCode ?? errors.UNKNOWN_SERVER_ERROR
    if (errorCode !== errors.NONE)
      throw refusal(errorCode, `aborting the transaction of producer ${producerId} in ${topic}-${partition}`, null).about({
        topic,
        partition,
      })
  })
}

type Ask<T> = (connection: Awaited<ReturnType<Cluster['connection']>>) => Promise<T>

async function onLeader<T>(cluster: Cluster, target: TopicPartition, deadline: Deadline, ask: Ask<T>): Promise<T> {
  cluster.want(target.topic)
  const outcome = await cluster.retrying(deadline, async () => {
    const leader = await leaderNode(cluster, target, deadline)
    return typeof leader === 'number' ? { value: await ask(await cluster.connection(leader)) } : leader
  })
  if (outcome instanceof errors.KafkaError) throw outcome
  return outcome.value
}

function identifierOf(id: ProducerId): ProducerIdentifier {
  return typeof id === 'bigint' ? { producerId: Number(id), exactProducerId: String(id) } : { producerId: id }
}

function stateOf(text: string): TransactionState {
  return TRANSACTION_STATES.find(state => state === text) ?? 'Empty'
}
