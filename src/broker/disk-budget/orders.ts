// The message by which a node with a disk budget gives a broker its grant, and asks it to shorten logs that it leads.
// Only the leader moves the start of a log, and its followers take it over, so all copies stay equal. The message may be late, and a group
// may have gone back since. So the leader asks for the positions again, and moves the start only if they still allow it.
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { EnvError } from '../../env/env.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { KafkaError } from '../../protocol/errors.ts'
import { arr, bool, FIRST_OWN_TAG, i32, i64, schema, str, uuid } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { keyOf } from '../../replication/replication-world.ts'
import type { Broker } from '../broker.ts'
import type { Deletion } from './plan.ts'
import { askPositions, type Positions, readLogOf } from './positions.ts'
import { deletableEndOffset, lossesOf } from './unread.ts'

const ORDER = schema('order of a disk budget', '0', {
  flex: 0,
  fields: {
    nodeId: i32,
    grantBytes: i64,
    overdraftBytes: i64,
    maxBatchBytes: i64,
    refusal: str.null(),
    deletions: arr({ topicId: uuid, partition: i32, endOffset: i64, takesUnread: bool }),
    /** Tiered logs whose records before `endOffset` are to be in closed segments. Release 0.3.0 ignores them. */
    closings: arr({ topicId: uuid, partition: i32, endOffset: i64 }).tag(FIRST_OWN_TAG, '0+'),
  },
})
const ANSWER = schema('answer to a disk budget', '0', {
  flex: 0,
  fields: { leftBytes: i64, done: arr({ topicId: uuid, partition: i32 }) },
})
export const BUDGET_ORDER = codecOfSchemas(ORDER, ANSWER)

export type Order = ReturnType<typeof BUDGET_ORDER.request.decode>
type Answer = ReturnType<typeof BUDGET_ORDER.response.decode>

/** Whether a disk budget may delete records of this log. With tiered storage it deletes none: it only removes local copies. */
export function isDeletable({ topic, log }: LocalReplica): boolean {
  const { cleanupPolicy, tiering } = log.config
  return tiering === undefined && cleanupPolicy.includes('delete') && !cleanupPolicy.includes('compact') && !isInternalTopic(topic)
}

/** @returns the bytes that were left of the grant, and the partitions whose logs now begin where the order says, or later */
export async function carryOut(broker: Broker, { deletions, closings, ...grant }: Order): Promise<Answer> {
  const replicas = broker.replicas.all()
  const leftBytes = broker.grants.renew(grant, replicas)
  closeSegments(replicas, closings)
  const ordered = new Map(deletions.map(deletion => [keyOf(deletion), deletion]))
  const wanted = replicas.flatMap((log): Deletion<LocalReplica>[] => {
    if (!log.isServing || !isDeletable(log)) return []
    const deletion = ordered.get(keyOf(log))
    if (deletion !== undefined) return [{ ...deletion, log }]
    // A former leader may have moved its start and died before any follower knew. This log catches up with it.
    const endOffset = log.leader!.followers.get(grant.nodeId)?.logStartOffset ?? 0
    return endOffset > log.log.logStartOffset ? [{ log, endOffset, takesUnread: false }] : []
  })
  const positions = await askPositions(
    broker,
    wanted.map(({ log }) => log),
  )
  const isDone = await Promise.all(wanted.map(deletion => shorten(broker, deletion, { positions, nodeId: grant.nodeId })))
  return { leftBytes, done: wanted.filter((_, i) => isDone[i]).map(({ log: { topicId, partition } }) => ({ topicId, partition })) }
}

function closeSegments(replicas: readonly LocalReplica[], closings: Order['closings']): void {
  const endOffsets = new Map(closings.map(closing => [keyOf(closing), closing.endOffset]))
  for (const replica of replicas) {
    const endOffset = endOffsets.get(keyOf(replica))
    // A log that fails has stopped the node already, and a log that is being deleted needs no more of this.
    if (endOffset !== undefined && replica.isServing) replica.log.closeSegmentBelow(endOffset).catch(() => {})
  }
}

/** @returns false if the records may not be deleted, or could not be */
async function shorten(
  broker: Broker,
  { log: replica, endOffset, takesUnread }: Deletion<LocalReplica>,
  { positions, nodeId }: { readonly positions: Positions | undefined; readonly nodeId: number },
): Promise<boolean> {
  if (!replica.isServing || replica.isLeaseOver || !isDeletable(replica)) return false
  const { clock, logger } = broker.env
  const { topic, partition, log } = replica
  const read = readLogOf(replica, positions)
  if (endOffset > deletableEndOffset(read, { takesUnread, wallTime: clock.wallTime() })) return false
  // The warning comes first, so that no crash can suppress it.
  const losses = lossesOf(read.positions, { fromOffset: log.nextLogStartOffset, endOffset })
  for (const { groupId, recordCount } of losses) {
    const group = groupId ?? (positions === undefined ? '(not known: a coordinator does not respond)' : '(none has committed an offset)')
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
