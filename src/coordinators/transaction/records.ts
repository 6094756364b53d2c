// The records of __transaction_state, in Kafka's format: one for each transactional id, which replaces the one before. A null value
// deletes.
// Facts: org.apache.kafka.coordinator.transaction.TransactionLog. The partition of an id is found as for groups.
import { CODEC_NONE } from '../../protocol/compression.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { encodeBatch } from '../../protocol/records.ts'
import { TransactionLog } from '../../protocol/stored/transaction-log.ts'
import { recordsOfType } from '../runtime/stored-records.ts'
import { listOf, NO_PARTITIONS, STATUSES, type Transaction, withPartitions } from './transaction.ts'

export const TRANSACTIONS_TOPIC = '__transaction_state'

export interface TransactionRecord {
  readonly transactionalId: string
  /** Null: the id is deleted. */
  readonly value: Transaction | null
}

const VALUE_VERSION = 1

/** Encodes one batch. The log sets its offsets and epoch. */
export function encodeTransactionRecords(records: readonly TransactionRecord[], wallTimeMs: number): Buffer {
  return encodeBatch({
    codec: CODEC_NONE,
    records: records.map(({ transactionalId, value }) => ({
      key: TransactionLog.encodeKey({ transactionalId }),
      value: value === null ? null : encodeValue(value),
      timestamp: wallTimeMs,
    })),
  })
}

function encodeValue(it: Transaction): Buffer {
  const partitions = listOf(it.partitions).map(({ topic, partitions }) => ({ topic, partitionIds: partitions }))
  return TransactionLog.encodeValue(VALUE_VERSION, {
    producerId: it.producerId,
    previousProducerId: it.previousProducerId,
    nextProducerId: it.nextProducerId,
    producerEpoch: it.producerEpoch,
    lastProducerEpoch: it.lastProducerEpoch,
    transactionTimeoutMs: it.timeoutMs,
    transactionStatus: STATUSES.indexOf(it.status),
    transactionPartitions: it.status === 'Empty' ? null : partitions,
    transactionLastUpdateTimestampMs: it.updatedMs,
    transactionStartTimestampMs: it.startedMs,
    clientTransactionVersion: it.clientVersion,
  })
}

/** About how many bytes a record takes in a batch. */
export function roughBytes({ transactionalId, value }: TransactionRecord): number {
  let bytes = 128 + 3 * transactionalId.length
  for (const [topic, partitions] of value?.partitions ?? NO_PARTITIONS) bytes += 16 + topic.length + 4 * partitions.size
  return bytes
}

/** Reads whole batches of the log. @throws ProtocolError when records are damaged */
export function* readTransactionRecords(b: Buffer): Generator<TransactionRecord> {
  for (const { key, value } of recordsOfType(b, TransactionLog.type)) {
    const { transactionalId } = TransactionLog.decodeKey(key)
    yield { transactionalId, value: value && decodeValue(value) }
  }
}

function decodeValue(bytes: Buffer): Transaction {
  const { value } = TransactionLog.decodeValue(bytes)
  const status = STATUSES[value.transactionStatus]
  if (status === undefined) throw new ProtocolError(`a transaction has the unknown status ${value.transactionStatus}`)
  const topics = (value.transactionPartitions ?? []).map(({ topic, partitionIds }) => ({ topic, partitions: partitionIds }))
  return {
    status,
    producerId: value.producerId,
    producerEpoch: value.producerEpoch,
    lastProducerEpoch: value.lastProducerEpoch,
    previousProducerId: value.previousProducerId,
    nextProducerId: value.nextProducerId,
    timeoutMs: value.transactionTimeoutMs,
    partitions: withPartitions(NO_PARTITIONS, topics),
    startedMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    clientVersion: value.clientTransactionVersion,
  }
}
