// Records of the transaction coordinator in __transaction_state: one per transactional id. KIP-98, KIP-890.
import { arr, FIRST_OWN_TAG, i8, i16, i32, i64, str } from '../schema.ts'
import { coordinatorRecord } from './coordinator-record.ts'

export const TransactionLog = coordinatorRecord('TransactionLog', 0, '0-1', {
  key: { transactionalId: str },
  flex: 1,
  value: {
    producerId: i64,
    previousProducerId: i64.tag(0, '1+', -1),
    nextProducerId: i64.tag(1, '1+', -1),
    producerEpoch: i16,
    nextProducerEpoch: i16.tag(3, '1+', -1),
    transactionTimeoutMs: i32,
    transactionStatus: i8,
    transactionPartitions: arr({ topic: str, partitionIds: arr(i32) }).null(),
    transactionLastUpdateTimestampMs: i64,
    transactionStartTimestampMs: i64,
    clientTransactionVersion: i16.tag(2, '1+'),
    /** Ottla only. With it, the next coordinator recognizes a repeated InitProducerId. Kafka 4.4 fences its sender (KAFKA-20357). */
    lastProducerEpoch: i16.tag(FIRST_OWN_TAG, '1+', -1),
  },
})
