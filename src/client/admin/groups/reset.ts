// Resets the offsets of a group in two steps: a plan, which changes nothing and can be shown, and its execution. `ottla group
// reset-offsets`, Kafka's tool and the console all use them, and word the plan's obstacles in their own way.
// Facts: the offsets of a group can be changed only while it has no members. An offset outside of a log becomes its first or last one.
import { keyOf, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { GROUP_ID_NOT_FOUND, KafkaError } from '../../../protocol/errors.ts'
import { assert } from '../../../util/assert.ts'
import type { Admin } from '../admin.ts'
import type { GroupDescription } from './groups.ts'
import type { KnownGroup, OffsetRange } from './progress.ts'

/** Where the group is to go on. `current`: where it stands, or at the end if it has no offset. `timestamp` is in milliseconds since 1970. */
export type ResetTarget =
  | { readonly type: 'earliest' | 'latest' | 'current' }
  | { readonly type: 'offset'; readonly offset: number }
  | { readonly type: 'offsets'; readonly offsets: readonly (TopicPartition & { readonly offset: number })[] }
  | { readonly type: 'time'; readonly timestamp: number }
  | { readonly type: 'shift'; readonly by: number }

export interface ResetRequest {
  readonly groupId: string
  readonly target: ResetTarget
  /** Default: those for which the group has an offset. With the target `offsets`, those are the partitions. */
  readonly partitions?: readonly TopicPartition[] | undefined
  /** True: read the logs, so that markers, aborted records and gaps do not count as records. Default: each offset counts as one. */
  readonly countsRecords?: boolean
  /** True: wait for partitions without a leader, and fail as `listOffsets` does. Default: they are obstacles. */
  readonly waitsForLeaders?: boolean
}

/** The change in one partition. */
export interface OffsetMove extends TopicPartition {
  /** The group's offset now; null if it has none. */
  readonly from: number | null
  readonly to: number
  /** True if the offset that was asked for lies outside of the log, so that the nearest one in it is used. */
  readonly clamped: boolean
  /** Number of records that the group reads a second time; 0 without `from`. */
  readonly readAgainCount: number
  /** Number of records that the group will never read; 0 without `from`. */
  readonly skippedCount: number
}

/** A partition whose offset cannot be reset. 'no leader' is also the reason for one that does not exist. */
export interface ResetObstacle extends TopicPartition {
  readonly reason: 'no leader' | 'no offset to shift'
}

export interface ResetPlan {
  readonly group: KnownGroup
  /** Undefined if the group does not exist: the execution creates it. With members, the brokers refuse the execution. */
  readonly memberCount: number | undefined
  /** In the order of the request. */
  readonly moves: readonly OffsetMove[]
  /** A plan with obstacles cannot be executed. */
  readonly obstacles: readonly ResetObstacle[]
}

export async function planReset(admin: Admin, request: ResetRequest): Promise<ResetPlan> {
  const { groupId, target, countsRecords = false, waitsForLeaders = false } = request
  const described = await describeIfThere(admin, groupId)
  const group = { groupId, protocolType: described?.protocolType ?? 'consumer' }
  const offsets = await admin.progress.offsets(group)
  const current = new Map(offsets.map(each => [keyOf(each), each.offset]))
  const partitions = (target.type === 'offsets' ? target.offsets : (request.partitions ?? offsets)).map(({ topic, partition }) => ({
    topic,
    partition,
  }))
  const logs = await lookUpLogs(admin, waitsForLeaders ? partitions : await admin.progress.withLeader(partitions), target)
  const targetAt = (i: number): OneTarget => (target.type === 'offsets' ? { type: 'offset', offset: target.offsets[i]!.offset } : target)
  const decided = partitions.map((each, i) => decideMove(each, targetAt(i), current.get(keyOf(each)) ?? null, logs.get(keyOf(each))))
  const steps = decided.filter(each => 'passed' in each)
  const backlogs = steps.map(({ topic, partition, passed }) => ({ topic, partition, startOffset: passed.start, endOffset: passed.end }))
  const counts = countsRecords ? await admin.progress.countRecords(backlogs) : steps.map(({ passed }) => passed.end - passed.start)
  const moves = steps.map(({ passed: _, ...move }, i) => {
    const goesBack = move.to < (move.from ?? 0)
    return { ...move, readAgainCount: goesBack ? counts[i]! : 0, skippedCount: goesBack ? 0 : counts[i]! }
  })
  return { group, memberCount: described?.members.length, moves, obstacles: decided.filter(each => 'reason' in each) }
}

/** @throws KafkaError UNKNOWN_MEMBER_ID or NON_EMPTY_GROUP if the group has members … */
export async function executeReset(admin: Admin, { group, moves, obstacles }: ResetPlan): Promise<void> {
  assert(obstacles.length === 0, `a plan with ${obstacles.length} obstacles must not be executed`)
  const offsets = moves.map(({ topic, partition, to }) => ({ topic, partition, offset: to }))
  await admin.progress.alterOffsets(group, offsets)
}

async function describeIfThere(admin: Admin, groupId: string): Promise<GroupDescription | undefined> {
  try {
    return (await admin.describeGroups([groupId]))[0]
  } catch (error) {
    if (error instanceof KafkaError && error.code === GROUP_ID_NOT_FOUND) return undefined
    throw error
  }
}

interface Log extends OffsetRange {
  /** Offset of the first record that is not older than the target's time; -1 if there is none, or the target is no time. */
  readonly offsetAtTime: number
}

/** By `keyOf`. */
async function lookUpLogs(admin: Admin, partitions: readonly TopicPartition[], target: ResetTarget): Promise<Map<string, Log>> {
  // Records may come meanwhile. The end is looked up after the time, so that it is not before the offset that was found.
  const found =
    target.type === 'time' ? await admin.listOffsets(partitions.map(each => ({ ...each, spec: { timestamp: target.timestamp } }))) : []
  const ranges = await admin.progress.rangesOf(partitions)
  return new Map(partitions.map((each, i) => [keyOf(each), { ...ranges[i]!, offsetAtTime: found[i]?.offset ?? -1 }]))
}

/** A move whose records are not counted yet. `passed` is the part of the log between its two offsets. */
type Step = Omit<OffsetMove, 'readAgainCount' | 'skippedCount'> & { readonly passed: OffsetRange }

/** The target of one partition. */
type OneTarget = Exclude<ResetTarget, { readonly type: 'offsets' }>

function decideMove(where: TopicPartition, target: OneTarget, from: number | null, log: Log | undefined): Step | ResetObstacle {
  if (log === undefined) return { ...where, reason: 'no leader' }
  if (target.type === 'shift' && from === null) return { ...where, reason: 'no offset to shift' }
  const inLog = (offset: number) => Math.min(Math.max(offset, log.start), log.end)
  const asked = askedOffset(target, from ?? log.end, log)
  const to = inLog(asked)
  const before = inLog(from ?? to)
  return { ...where, from, to, clamped: to !== asked, passed: { start: Math.min(before, to), end: Math.max(before, to) } }
}

function askedOffset(target: OneTarget, current: number, { start, end, offsetAtTime }: Log): number {
  switch (target.type) {
    case 'earliest':
      return start
    case 'latest':
      return end
    case 'current':
      return current
    case 'offset':
      return target.offset
    case 'shift':
      return current + target.by
    // If all records are older than the time, the group goes on at the end.
    case 'time':
      return offsetAtTime < 0 ? end : offsetAtTime
  }
}
