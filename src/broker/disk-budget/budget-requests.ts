// The request by which a node with a disk budget tells a leader how many bytes it may append, and which old records to delete.
// Only the leader advances the log start offset and followers adopt it, so all replicas stay equal.
// The leader fetches the groups' offsets again before it deletes. Example: the request says to delete consumed records below offset 500,
// but a group has since been reset to 200. The leader then deletes nothing.
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { EnvError } from '../../env/env.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { KafkaError } from '../../protocol/errors.ts'
import { arr, bool, FIRST_OWN_TAG, i32, i64, schema, str, uuid } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { keyOf } from '../../replication/replication-world.ts'
import type { Broker } from '../broker.ts'
import type { Deletion } from './plan.ts'
import { fetchPositions, type Positions, readLogOf } from './positions.ts'
import { deletableEndOffset, lossesOf } from './unread.ts'

const REQUEST = schema('disk budget request', '0', {
  flex: 0,
  fields: {
    nodeId: i32,
    grantBytes: i64,
    overdraftBytes: i64,
    maxBatchBytes: i64,
    refusal: str.null(),
    deletions: arr({ topicId: uuid, partition: i32, endOffset: i64, takesUnread: bool }),
    /**
     * Tiered partitions whose leader should roll its active segment, so that records below `endOffset` can be archived. Brokers that run
     * Ottla 0.3.0 ignore this field.
     */
    closings: arr({ topicId: uuid, partition: i32, endOffset: i64 }).tag(FIRST_OWN_TAG, '0+'),
  },
})
const RESPONSE = schema('disk budget response', '0', {
  flex: 0,
  fields: { leftBytes: i64, done: arr({ topicId: uuid, partition: i32 }) },
})
export const BUDGET_REQUEST = codecOfSchemas(REQUEST, RESPONSE)

export type BudgetRequest = ReturnType<typeof BUDGET_REQUEST.request.decode>
type Response = ReturnType<typeof BUDGET_REQUEST.response.decode>

/** Whether a disk budget may delete records of this log. With tiered storage it deletes none: it only removes local copies. */
export function isDeletable({ topic, log }: LocalReplica): boolean {
  const { cleanupPolicy, tiering } = log.config
  return tiering === undefined && cleanupPolicy.includes('delete') && !cleanupPolicy.includes('compact') && !isInternalTopic(topic)
}

/** Applies a budget request on the leader. @returns the remaining granted bytes, and the partitions whose deletion succeeded */
export async function handleBudgetRequest(broker: Broker, { deletions, closings, ...grant }: BudgetRequest): Promise<Response> {
  const replicas = broker.replicas.all()
  const leftBytes = broker.grants.renew(grant, replicas)
  closeSegments(replicas, closings)
  const requested = new Map(deletions.map(deletion => [keyOf(deletion), deletion]))
  const wanted = replicas.flatMap((log): Deletion<LocalReplica>[] => {
    if (!log.isServing || !isDeletable(log)) return []
    const deletion = requested.get(keyOf(log))
    if (deletion !== undefined) return [{ ...deletion, log }]
    // The requesting follower may have deleted records while it was the leader, and died before this broker learned of it. Its log start
    // offset is then higher than this broker's, so delete the same records here.
    const endOffset = log.leader!.followers.get(grant.nodeId)?.logStartOffset ?? 0
    return endOffset > log.log.logStartOffset ? [{ log, endOffset, takesUnread: false }] : []
  })
  const positions = await fetchPositions(
    broker,
    wanted.map(({ log }) => log),
  )
  const isDone = await Promise.all(wanted.map(deletion => advanceLogStart(broker, deletion, { positions, nodeId: grant.nodeId })))
  return { leftBytes, done: wanted.filter((_, i) => isDone[i]).map(({ log: { topicId, partition } }) => ({ topicId, partition })) }
}

function closeSegments(replicas: readonly LocalReplica[], closings: BudgetRequest['closings']): void {
  const endOffsets = new Map(closings.map(closing => [keyOf(closing), closing.endOffset]))
  for (const replica of replicas) {
    const endOffset = endOffsets.get(keyOf(replica))
    // Errors can be ignored: either the disk failed, which stops the node, or the log is being deleted.
    if (endOffset !== undefined && replica.isServing) replica.log.closeSegmentBelow(endOffset).catch(() => {})
  }
}

/** Advances the log start offset to `endOffset`. @returns false if the deletion is not allowed, or failed */
async function advanceLogStart(
  broker: Broker,
  { log: replica, endOffset, takesUnread }: Deletion<LocalReplica>,
  { positions, nodeId }: { readonly positions: Positions | undefined; readonly nodeId: number },
): Promise<boolean> {
  if (!replica.isServing || replica.isLeaseOver || !isDeletable(replica)) return false
  const { clock, logger } = broker.env
  const { topic, partition, log } = replica
  const read = readLogOf(replica, positions)
  if (endOffset > deletableEndOffset(read, { takesUnread, wallTime: clock.wallTime() })) return false
  // Log the warning before deleting, so that a crash cannot leave the loss unreported.
  const losses = lossesOf(read.positions, { fromOffset: log.nextLogStartOffset, endOffset })
  for (const { groupId, recordCount } of losses) {
    const group =
      groupId ?? (positions === undefined ? '(not known: a coordinator does not respond)' : '(no group has committed an offset)')
    logger.log('warn', 'deleted unread records for a disk budget', {
      group,
      topic,
      partition,
      recordCount,
      endOffset,
      budgetOfNode: nodeId,
    })
  }
  broker.grants.deletedUnreadCount += losses.reduce((most, { recordCount }) => Math.max(most, recordCount), 0)
  try {
    await log.setLogStartOffset(endOffset)
  } catch (error) {
    // The log was closed or deleted meanwhile, or its disk has failed, which stops the node.
    if (error instanceof KafkaError || error instanceof EnvError || log.refusal !== undefined) return false
    throw error
  }
  broker.replicas.dropBelowStart(replica)
  replica.logStartMoved()
  return true
}
