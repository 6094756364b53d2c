// Makes the row of a group from the facts: its lag, and the causes that `why/` finds for it. Pure.
import { keyOf } from '../../../../protocol/assignment/topic-partition.ts'
import { plainText } from '../../../../util/quote.ts'
import { counted, duration, verb } from '../../../../util/words.ts'
import { isRedriveGroup } from '../../redrive/bookmark.ts'
import { findCauses, gravityOf, isReadFromOutside } from '../../why/causes.ts'
import type { GroupEvidence, PartitionEvidence } from '../../why/evidence.ts'
import type { GroupHistory, OffsetTimes } from '../../why/history.ts'
import { lateAfterMs, repeatOf, rhythmOf, rhythmOfGroup } from '../../why/rhythm.ts'
import { causeOf } from '../../why/sentences.ts'
import type { GroupPartitionState, GroupState, TransactionState } from '../cluster-state.ts'
import { type ClusterFacts, changePerSecond, type GroupFacts, partitionOf, type ReadPartition, type Sample } from '../facts.ts'
import { backlogOf, groupLogOf, historyOf, startOf, waitingIn } from '../lag.ts'
import { compareNames } from '../words.ts'
import { rounded } from './topics.ts'

export interface GroupContext {
  readonly facts: ClusterFacts
  readonly now: number
  /** By `topic-partition:offset` of their first records. */
  readonly transactions: ReadonlyMap<string, TransactionState>
  readonly standstillMs: number
}

/** A group that falls behind needs nobody while its records wait for less than this. */
const BEHIND_MS = 35_000
/** Shorter intervals of commits are not worth a word. */
const SLOW_COMMITS_MS = 10_000
/** So few offsets may all be markers of transactions. They cause no standstill until they have been read. */
const MARKER_OFFSETS = 2
const TREND_MS = 10_000

export function groupRow(context: GroupContext, group: GroupFacts): GroupState {
  const { groupId, kind, state, coordinatorId, problem } = group
  const evidence = evidenceOf(context, group)
  const isJudged = problem === null && !isRedriveGroup(groupId)
  const standstills = isJudged ? findCauses(evidence, context.standstillMs) : []
  const causeIndexes = new Map<PartitionEvidence, number>()
  for (const [i, standstill] of standstills.entries()) for (const partition of standstill.partitions) causeIndexes.set(partition, i)
  const partitions = evidence.partitions.map(each => partitionRow(context, group, each, causeIndexes.get(each) ?? null))
  let lag: number | null = null
  let lagSeconds: number | null = null
  for (const each of partitions) {
    if (each.lag !== null) lag = (lag ?? 0) + each.lag
    if (each.lagSeconds !== null) lagSeconds = Math.max(lagSeconds ?? 0, each.lagSeconds)
  }
  const rhythm = rhythmOfGroup(evidence.partitions)
  const roundMs = lateAfterMs(rhythm, TREND_MS)
  const waitMs = longestWaitMs(evidence)
  const seen = trendOf(group.lags, roundMs)
  const mayBeRhythm = seen === 'growing' ? waitMs === 0 : seen === 'shrinking' && rhythm === null
  const trend = mayBeRhythm ? 'steady' : seen
  const pace = changePerSecond(group.offsets, Math.max(TREND_MS, 2 * (rhythm?.usualMs ?? 0)))
  const causes = standstills.map(standstill => causeOf(evidence, standstill))
  const fallsBehind = isJudged && trend === 'growing' && waitMs >= BEHIND_MS
  const isTroubled = causes[0]?.severity === 'warning'
  const condition = () => `Group ${plainText(groupId)} ${conditionOf(context, { group, evidence, lag, lagSeconds, trend })}`
  return {
    groupId,
    kind,
    state,
    coordinatorId,
    severity: fallsBehind || isTroubled ? 'warning' : 'ok',
    sentence: causes.length === 0 || (trend === 'growing' && !isTroubled) ? condition() : causes[0]!.sentence,
    lag,
    lagSeconds,
    trend,
    recordsPerSecond: pace === null ? null : rounded(Math.max(0, pace)),
    causes,
    lags: group.lags,
    members: group.members.map(({ assignment, ...member }) => member),
    partitions,
    updatedAt: group.updatedAt,
    problem,
  }
}

/** A lag also grows while an offset rests, or waits for its next commit. So only offsets count that move, and stay rounds behind. */
function longestWaitMs({ partitions, now }: GroupEvidence): number {
  let longestMs = 0
  for (const { waiting, waitingSince, pausesMs, movedAt } of partitions) {
    const [rhythm, waitMs] = [rhythmOf(pausesMs), now - (waitingSince ?? 0)]
    const roundsMs = 2 * lateAfterMs(rhythm, TREND_MS)
    if (waiting !== 0 && rhythm !== null && now - (movedAt[1] ?? 0) < roundsMs && waitMs >= roundsMs)
      longestMs = Math.max(longestMs, waitMs)
  }
  return longestMs
}

/** Those that need somebody first: by their cause, then by their lag. */
export function compareGroups(a: GroupState, b: GroupState): number {
  if (a.severity !== b.severity) return a.severity === 'ok' ? 1 : -1
  const byHarm = a.severity === 'ok' ? 0 : gravityOfGroup(a) - gravityOfGroup(b) || (b.lag ?? 0) - (a.lag ?? 0)
  return byHarm || compareNames(a.groupId, b.groupId)
}

function gravityOfGroup({ causes }: GroupState): number {
  return gravityOf(causes[0]?.kind ?? 'slow-poll')
}

function evidenceOf(context: GroupContext, group: GroupFacts): GroupEvidence {
  const history = historyOf(context.facts, group)
  const holders = new Map<string, string[]>()
  for (const { memberId, assignment } of group.members)
    for (const place of assignment) holders.set(keyOf(place), [...(holders.get(keyOf(place)) ?? []), memberId])
  const members = group.members.map(member => {
    const { joinedAt = null, assignedAt = null, maxPollIntervalMs = -1 } = history?.members.get(member.memberId) ?? {}
    return { ...member, joinedAt, assignedAt, maxPollIntervalMs: maxPollIntervalMs > 0 ? maxPollIntervalMs : null }
  })
  const partitions = [...group.partitions]
    .flatMap(([key, read]) => partitionEvidence(context, read, timesOf(read, history), holders.get(key) ?? []))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
  const { groupId, kind, state, unchangedSince, changedAt } = group
  const { departures = null, rebalancedAt = [] } = history ?? {}
  const knownSince = Math.min(unchangedSince, history === null ? unchangedSince : groupLogOf(context.facts, group)!.startAt)
  const past = { unchangedSince, changedAt, knownSince, departures, rebalancedAt, repeatMs: repeatOf(history) }
  return { groupId, kind, state, now: context.now, members, partitions, ...past }
}

/** The history knows the time before the first poll. It has no commit of an offset that is older than all its records. */
function timesOf(read: ReadPartition, history: GroupHistory | null): OffsetTimes {
  const stored = history?.commits.get(keyOf(read))
  if (history === null) return read.times
  if (stored === undefined) return read.times.movedAt.length > 0 ? read.times : { ...read.times, unchangedSince: 0 }
  if (stored.offset === read.times.offset) return stored
  return stored.pausesMs.length > read.times.pausesMs.length ? { ...read.times, pausesMs: stored.pausesMs } : read.times
}

function partitionEvidence(
  { facts, now, transactions }: GroupContext,
  read: ReadPartition,
  times: OffsetTimes,
  memberIds: readonly string[],
): PartitionEvidence[] {
  const partition = partitionOf(facts, read)
  if (partition === undefined) return []
  const { leaderId, logStartOffset, highWatermark, lastStableOffset } = partition
  const backlog = backlogOf(read, partition)
  const start = startOf(read, partition)
  const isAtStableEnd = start === lastStableOffset || (start < (lastStableOffset ?? 0) && backlog?.stableCount === 0)
  const waiting = waitingIn(facts, read)
  const { deniedAt, ends } = facts.topics.get(read.topic)!
  const mayBeMarkers = backlog === null && waiting !== 0 && (waiting ?? 0) <= MARKER_OFFSETS && deniedAt === 0
  // A producer may give its records any timestamp.
  const firstRecordAt = backlog?.firstRecordAt != null && backlog.firstRecordAt <= now ? backlog.firstRecordAt : 0
  return [
    {
      topic: read.topic,
      partition: read.partition,
      offset: times.offset,
      unchangedSince: times.unchangedSince,
      movedAt: times.movedAt,
      pausesMs: times.pausesMs,
      hasLeader: leaderId >= 0,
      logStartOffset,
      endOffset: highWatermark,
      waiting: mayBeMarkers ? null : waiting,
      waitingSince: Math.max(firstRecordAt, read.caughtUpAt) || null,
      isWritten: ends.length < 2 ? null : ends.at(-1)!.value > ends[0]!.value,
      memberIds,
      heldBy: (isAtStableEnd && transactions.get(`${keyOf(read)}:${lastStableOffset}`)) || null,
    },
  ]
}

function partitionRow(
  { facts, now }: GroupContext,
  group: GroupFacts,
  evidence: PartitionEvidence,
  causeIndex: number | null,
): GroupPartitionState {
  const { topic, partition, offset, endOffset, memberIds } = evidence
  const read = group.partitions.get(keyOf(evidence))!
  const lag = offset === null ? null : waitingIn(facts, read)
  // Until the records at a new offset are read, the age of those at the one before is shown.
  const { firstRecordAt = null, readAt = now, startOffset = 0 } = read.backlog ?? {}
  // A record may be much older than its place in the log, as when a table is loaded again.
  const ageMs = firstRecordAt === null ? null : (startOffset < (offset ?? 0) ? readAt : now) - Math.max(firstRecordAt, read.caughtUpAt)
  const lagSeconds = lag === null || lag === 0 ? lag : ageMs && Math.max(0, Math.round(ageMs / 1000))
  return { topic, partition, offset, endOffset, lag, lagSeconds, memberIds, causeIndex }
}

/**
 * The lag rises and falls between two commits. So two rounds are compared, and it grows only if the whole later one lies higher.
 * @param roundMs  longer than the time between two commits
 */
function trendOf(lags: readonly Sample[], roundMs: number): GroupState['trend'] {
  const since = (lags.at(-1)?.at ?? 0) - roundMs
  const count = Math.max(3, lags.length - 1 - lags.findLastIndex(({ at }) => at <= since))
  if (lags.length < 2 * count) return null
  const rangeOf = (samples: readonly Sample[]) => {
    const values = samples.map(({ value }) => value)
    return { least: Math.min(...values), most: Math.max(...values) }
  }
  const [earlier, later] = [rangeOf(lags.slice(-2 * count, -count)), rangeOf(lags.slice(-count))]
  const middle = (earlier.least + earlier.most) / 2
  if (later.least > middle && later.most > earlier.most) return 'growing'
  return later.most < middle && later.least < earlier.least ? 'shrinking' : 'steady'
}

interface Condition extends Pick<GroupState, 'lag' | 'lagSeconds' | 'trend'> {
  readonly group: GroupFacts
  readonly evidence: GroupEvidence
}

/** The rest of the sentence about a group without a cause. */
function conditionOf(context: GroupContext, { group, evidence, lag, lagSeconds, trend }: Condition): string {
  if (group.problem !== null) return `cannot be inspected. ${group.problem.sentence}`
  if (group.updatedAt === 0) return 'has not been checked yet.'
  if (isRedriveGroup(group.groupId)) return 'keeps the position of ottla redrive in a dead letter topic.'
  if (group.kind === 'other') return `has ${counted(group.members.length, 'member')} and reads no topics.`
  const isEmpty = group.members.length === 0
  if (lag === null) return isEmpty ? 'has no member and no offsets.' : `has ${counted(group.members.length, 'member')} and no offsets yet.`
  const outside = evidence.partitions.filter(each => isReadFromOutside(evidence, each))
  const intervalMs = intervalOf(context, group)
  if (lag === 0)
    return isEmpty && (outside.length === 0 || intervalMs === null)
      ? 'has no member, and no record waits for it.'
      : 'is up to date: no record waits for it.'
  const age = lagSeconds === null || lagSeconds === 0 ? '' : `, the oldest for ${duration(lagSeconds * 1000)}`
  const waiting = `${counted(lag, 'record')} ${verb(lag, 'waits', 'wait')}${age}`
  if (trend === 'growing') return `is falling behind: ${waiting}, and the lag is growing.`
  if (trend === 'shrinking') return `is catching up: ${waiting}.`
  if (intervalMs !== null && intervalMs >= SLOW_COMMITS_MS) return `is reading, and commits every ${duration(intervalMs)}: ${waiting}.`
  if (outside.length > 0 && intervalMs === null) {
    const agoMs = context.now - Math.max(...outside.map(({ unchangedSince }) => unchangedSince))
    return `got its last commit ${duration(Math.max(1000, agoMs))} ago, from outside the group: ${waiting}.`
  }
  const moves = evidence.partitions.some(({ movedAt }) => movedAt.length > 0)
  return `${moves ? 'is reading' : 'has records to read'}: ${waiting}.`
}

/** The time between two commits, if it is regular. Only the history has their exact times; polls would show their own. */
function intervalOf({ facts, now }: GroupContext, group: GroupFacts): number | null {
  const history = historyOf(facts, group)
  const commits = [...(history?.commits.values() ?? [])]
  const rhythm = rhythmOfGroup(commits)
  // The offsets have the pace of the records then.
  if (lateAfterMs(rhythm, 0) > 2 * (repeatOf(history) ?? Number.POSITIVE_INFINITY)) return null
  const isFresh = (usualMs: number) => commits.some(({ unchangedSince }) => now - unchangedSince < 2 * usualMs)
  return rhythm?.isRegular && isFresh(rhythm.usualMs) ? rhythm.usualMs : null
}
