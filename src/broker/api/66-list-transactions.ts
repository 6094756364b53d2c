// ListTransactions: the transactional ids that this broker coordinates, filtered by state, producer id, age (v1), and a regular expression
// that the whole id must match (v2). KIP-664, KIP-994, KIP-1152.
import { compilePattern, PatternError } from '../../coordinators/name-pattern.ts'
import type { DescribedTransaction } from '../../coordinators/transaction/shard.ts'
import { STATUSES } from '../../coordinators/transaction/transaction.ts'
import { ListTransactions } from '../../protocol/api/66-list-transactions.ts'
import { INVALID_REGULAR_EXPRESSION, NONE } from '../../protocol/errors.ts'
import { handler, type RequestContext } from '../handler.ts'

/** Kafka's transaction states that Ottla never uses. They are valid in a filter, and match nothing. */
const OTHER_STATES: readonly string[] = ['Dead', 'PrepareEpochFence']

export const listTransactions = handler(ListTransactions, {
  async handle({ transactions, env }, { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern }, context) {
    const listed = transactions?.list() ?? []
    if (typeof listed === 'number') return refused(listed)
    const isKnown = (state: string) => (STATUSES as readonly string[]).includes(state) || OTHER_STATES.includes(state)
    const states = new Set(stateFilters)
    const producerIds = new Set(producerIdFilters)
    const startedBefore = durationFilter < 0 ? Number.POSITIVE_INFINITY : env.clock.wallTime() - durationFilter
    const wanted = listed
      .filter(({ status }) => states.size === 0 || states.has(status))
      .filter(({ producerId }) => producerIds.size === 0 || producerIds.has(producerId))
      .filter(({ startedMs }) => startedMs < startedBefore)
      .filter(({ transactionalId }) => context.maySilently('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId))
    const found = await matching(wanted, transactionalIdPattern, context)
    if (found === undefined) return refused(INVALID_REGULAR_EXPRESSION)
    return {
      errorCode: NONE,
      unknownStateFilters: stateFilters.filter(state => !isKnown(state)),
      transactionStates: found.map(({ transactionalId, producerId, status }) => ({
        transactionalId,
        producerId,
        transactionState: status,
      })),
    }
  },
  failed: (_request, { errorCode }) => refused(errorCode),
})

function refused(errorCode: number) {
  return { errorCode, unknownStateFilters: [], transactionStates: [] }
}

/** Filters transactions by a regular expression on their ids. @returns undefined if the expression is invalid */
async function matching(
  transactions: readonly DescribedTransaction[],
  expression: string | null,
  { slices }: RequestContext,
): Promise<readonly DescribedTransaction[] | undefined> {
  if (expression === null || expression === '') return transactions
  const found: DescribedTransaction[] = []
  try {
    const pattern = compilePattern(expression)
    for (const each of transactions) {
      if (slices.isOver(1 + (pattern.size >>> 4))) await slices.next()
      if (pattern.matches(each.transactionalId)) found.push(each)
    }
  } catch (error) {
    if (!(error instanceof PatternError)) throw error
    return undefined
  }
  return found
}
