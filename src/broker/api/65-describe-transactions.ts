// DescribeTransactions: state, producer and partitions of transactional ids that this broker coordinates. KIP-664. Topics that the client
// may not describe are left out.
import type { DescribedTransaction } from '../../coordinators/transaction/shard.ts'
import { listOf } from '../../coordinators/transaction/transaction.ts'
import { DescribeTransactions } from '../../protocol/api/65-describe-transactions.ts'
import { INVALID_REQUEST, NONE, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, TRANSACTIONAL_ID_NOT_FOUND } from '../../protocol/errors.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const describeTransactions = handler(DescribeTransactions, {
  handle: (broker, { transactionalIds }, context) => ({
    transactionStates: transactionalIds.map(transactionalId => {
      const found = find(broker, transactionalId, context)
      return typeof found === 'number' ? refused(transactionalId, found) : shown(found, context)
    }),
  }),
  failed: ({ transactionalIds }, { errorCode }) => ({ transactionStates: transactionalIds.map(id => refused(id, errorCode)) }),
})

function find({ transactions }: Broker, transactionalId: string, context: RequestContext): DescribedTransaction | number {
  if (transactions === undefined || !context.may('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId))
    return TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  if (transactionalId === '') return INVALID_REQUEST
  return transactions.describe(transactionalId) ?? TRANSACTIONAL_ID_NOT_FOUND
}

function shown(it: DescribedTransaction, context: RequestContext) {
  return {
    errorCode: NONE,
    transactionalId: it.transactionalId,
    transactionState: it.status,
    transactionTimeoutMs: it.timeoutMs,
    transactionStartTimeMs: it.startedMs,
    producerId: it.producerId,
    producerEpoch: it.producerEpoch,
    topics: listOf(it.partitions)
      .filter(({ topic }) => context.may('DESCRIBE', 'TOPIC', topic))
      .map(({ topic, partitions }) => ({ topic, partitions: [...partitions] })),
  }
}

function refused(transactionalId: string, errorCode: number) {
  const nothing = { transactionState: '', transactionTimeoutMs: 0, transactionStartTimeMs: 0, producerId: 0, producerEpoch: 0, topics: [] }
  return { errorCode, transactionalId, ...nothing }
}
