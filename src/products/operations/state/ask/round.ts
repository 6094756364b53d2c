// The order of the requests of one poll, and the choice of its topics and groups.
// Each poll asks for the focus and for the next slice of the rest. So the cost of a poll is bounded, and a
// small cluster is seen whole each time.
import type { Cluster } from '../../../../client/engine.ts'
import { OFFSETS_TOPIC } from '../../../../coordinators/group/records.ts'
import { type Clock, sleep, within } from '../../../../env/env.ts'
import type { Focus } from '../cluster-state.ts'
import {
  type ClusterFacts,
  entriesNamed,
  type GroupFacts,
  partitionOf,
  type ReadPartition,
  sumOfAll,
  type TopicFacts,
  withSample,
} from '../facts.ts'
import { waitingIn } from '../lag.ts'
import { Brokers, type Patience } from './brokers.ts'
import { addPartitionsOfHistory, askGroups, listGroups } from './groups.ts'
import { askDefaultFactor, askMinIsr, askQuorum, askTopics } from './metadata.ts'
import { askDisks, askOffsets, askReports } from './partitions.ts'
import { failed, isOver, type Poll } from './poll.ts'
import { askProgress } from './progress.ts'
import { needsHistory, type ReadLimits, readBacklogs, readHistories, readLastRecords, readWholeTopics } from './records.ts'
import { askTransactions } from './transactions.ts'

export interface RoundOptions {
  readonly at: number
  readonly focus: Focus
  /** The part of all other topics and groups that is asked for, from 0 to 1. With 0, only their names are. */
  readonly share: number
  /** True if all facts are old. The next slices are larger then. */
  readonly isAfterPause: boolean
  /** True if somebody waits for this poll. It then leaves the larger slices to the next ones. */
  readonly isAwaited: boolean
  readonly limits: ReadLimits
}

const LEAST_SLICE = 50
/** After a pause a slice has so many entries, and ten slices cover any cluster. One poll of all would keep the first page waiting. */
const CATCH_UP = { count: 500, share: 0.1 }
/** The lists of all topics and groups are asked for after 3 ms for each entry, and at least every 25 s. */
const LIST_MS = { perEntry: 3, most: 25_000 }
/** With more topics and groups, their lists take a part of a second that the rows on a screen must not wait for. */
const LONG_LISTS = 1000
const BRIEFLY: Patience = { leastMs: 3000, mostMs: 3000, silenceMs: 0, latenessMs: 0, sharesLanes: true }
const QUORUM_MS = { most: 1500, pause: 100 }
const WAITING_EVERY_MS = 5000
const OFFSET_SAMPLES = { stepMs: 5000, spanMs: 150_000 }
/** Steps of 5 s would meet each commit of a usual consumer at the same point. Only the groups on a screen are polled so often. */
const LAG_SAMPLES = { stepMs: 1000, spanMs: 600_000 }

/** Brings the facts up to date. Failures of the cluster end up in `facts.parts`. */
export async function pollCluster(brokers: Brokers, facts: ClusterFacts, options: RoundOptions): Promise<Poll['changed']> {
  const poll = beginPoll(brokers, facts, options)
  facts.readableBytes = Math.min(0, facts.readableBytes) + options.limits.bytes
  if (options.isAfterPause) Object.assign(facts, { listedAt: 0, unseenShare: options.share === 0 ? 0 : 1 })
  let taken: Slice | undefined
  const slice: Slice = all => (taken ??= nextSlice(facts, options))(all)
  if (await askNames(poll, options, slice))
    await Promise.all([askQuorum(poll), askReports(poll), askDefaultFactor(poll), askDetails(poll, options, slice)])
  noteSilence(poll)
  // A paused node must not delay the poll, so a later poll shows the answers. Only a bug rejects, and must not stop the process.
  askWaiting(poll).catch(() => {})
  return endPoll(poll)
}

/**
 * A single poll of nodes, disks and all topics, without offsets, groups and transactions.
 * @throws the error of the cluster if no broker describes it
 */
export async function pollBriefly(cluster: Cluster, facts: ClusterFacts): Promise<Poll['changed']> {
  const { clock } = cluster.env
  const poll = beginPoll(new Brokers(clock, cluster, facts.brokers, BRIEFLY), facts, { at: clock.wallTime(), isAfterPause: true })
  if (!(await askTopics(poll, null))) throw poll.failure
  await askProgress(poll, null)
  await Promise.all([askDisks(poll, null), askReports(poll)])
  noteSilence(poll)
  // By now it is known which brokers answer.
  await Promise.all([askMinIsr(poll, [...facts.topics.values()]), askDefaultFactor(poll), awaitQuorum(clock, poll), askWaiting(poll)])
  return endPoll(poll)
}

/** Asks again during an election, because no later poll will. */
async function awaitQuorum(clock: Clock, poll: Poll): Promise<void> {
  const endMs = clock.now() + QUORUM_MS.most
  do {
    if (poll.outcomes.delete('quorum')) await sleep(clock, QUORUM_MS.pause)
    await within(clock, Math.max(QUORUM_MS.pause, endMs - clock.now()), askQuorum(poll))
  } while (poll.outcomes.get('quorum')?.problem?.kind === 'failed' && clock.now() < endMs)
  if (!poll.outcomes.has('quorum')) failed(poll, 'quorum', { kind: 'unreachable', sentence: 'No response came in time.', permission: null })
}

function beginPoll(brokers: Brokers, facts: ClusterFacts, { at, isAfterPause }: Pick<RoundOptions, 'at' | 'isAfterPause'>): Poll {
  return { brokers, facts, at, isAfterPause, outcomes: new Map(), changed: { topics: new Set(), groups: new Set() } }
}

function noteSilence({ brokers, facts }: Poll): void {
  for (const broker of facts.brokers.values()) broker.isSilent = !broker.isFenced && brokers.isSilent(broker.nodeId)
}

/** Asks the brokers that do not serve whether they run and wait for other nodes. */
async function askWaiting(poll: Poll): Promise<void> {
  const { brokers, facts, at: askedAt } = poll
  const asked = [...facts.brokers.values()].map(async broker => {
    if (!broker.isFenced && !broker.isSilent) broker.waiting = undefined
    else if (isOver(poll, broker.waiting?.askedAt ?? 0, WAITING_EVERY_MS)) {
      broker.waiting = { reason: broker.waiting?.reason ?? '', askedAt }
      const reason = await brokers.whyWaits(broker)
      Object.assign(facts.brokers.get(broker.nodeId) ?? {}, { waiting: { reason, askedAt } })
    }
  })
  await Promise.all(asked)
}

function endPoll({ facts, outcomes, at, changed }: Poll): Poll['changed'] {
  for (const [part, { isAnswered, problem }] of outcomes)
    facts.parts[part] = { updatedAt: isAnswered ? at : facts.parts[part].updatedAt, problem, triedAt: at }
  return changed
}

/** If long lists are due at this time, they are due from now on. Returns true then, and the caller polls at once. */
export function maybeListEarly(facts: ClusterFacts, at: number): boolean {
  if (facts.topics.size + facts.groups.size <= LONG_LISTS || facts.parts.nodes.problem !== null || !isListDue(facts, at)) return false
  facts.listedAt = 0
  return true
}

function isListDue(facts: ClusterFacts, at: number): boolean {
  const periodMs = Math.min(LIST_MS.most, LIST_MS.perEntry * (facts.topics.size + facts.groups.size))
  // After a change the lists are asked for sooner, but not with each poll of a large cluster.
  return isOver({ at }, facts.listedAt, facts.isListStale ? periodMs / 10 : periodMs)
}

/** Returns false if no broker answers. */
async function askNames(poll: Poll, { focus }: RoundOptions, slice: Slice): Promise<boolean> {
  const { facts } = poll
  const isDue = () => isListDue(facts, poll.at)
  // The list has the leaders of all topics. Between two lists, a few topics show whether it is stale.
  const names = isDue() ? null : [...new Set([...focus.topics, ...stuckTopics(facts), ...slice(facts.topics).slice(0, LEAST_SLICE)])]
  if (names !== null && !(await askTopics(poll, names))) return false
  const isListed = isDue()
  if (isListed) {
    if (!(await askTopics(poll, null))) return false
    Object.assign(facts, { listedAt: poll.at, isListStale: false })
  }
  await askProgress(poll, isListed ? null : names)
  if (isListed || focus.groups.some(groupId => !facts.groups.has(groupId))) await listGroups(poll)
  return true
}

function stuckTopics({ brokers }: ClusterFacts): string[] {
  return [...brokers.values()].flatMap(({ progress }) => progress?.stalls[0]?.partitions.map(({ topic }) => topic) ?? [])
}

async function askDetails(poll: Poll, { focus, share, limits }: RoundOptions, slice: Slice): Promise<void> {
  const { facts, changed } = poll
  // So far only those have changed that are new, or have new leaders.
  const some = (names: Iterable<string>) => (share === 0 ? [] : [...names].slice(0, LEAST_SLICE))
  const groups = entriesNamed(facts.groups, [...focus.groups, ...some(changed.groups), ...slice(facts.groups)])
  // The offsets of groups are asked for before the ends of partitions, so that none is after the end.
  await askGroups(poll, groups)
  const topicsOf = (some: readonly GroupFacts[]) => some.flatMap(({ partitions }) => [...partitions.values()].map(({ topic }) => topic))
  const topics = entriesNamed(facts.topics, [
    ...focus.topics,
    ...some(changed.topics),
    ...slice(facts.topics),
    ...(share === 0 ? [...topicsOf(groups), OFFSETS_TOPIC] : []),
    ...facts.transactions.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)),
    ...some(facts.heldTopics),
    ...some(facts.deadLetterTopics),
  ])
  for (const topic of topics) touch(poll, topic)
  // The groups need only the offsets of these topics. Their rows are made in their own slices.
  const ofGroups = entriesNamed(facts.topics, [...topicsOf(groups), OFFSETS_TOPIC]).filter(({ askedAt }) => askedAt !== poll.at)
  for (const topic of ofGroups) topic.askedAt = poll.at
  const asked = [...topics, ...ofGroups]
  await Promise.all([askOffsets(poll, asked), askDisks(poll, topics), askMinIsr(poll, entriesNamed(facts.topics, changed.topics))])
  const readDeadLetters = async () => {
    await readLastRecords(poll, topics, limits)
    await readWholeTopics(
      poll,
      topics.filter(({ lastRecord }) => lastRecord?.isDeadLetter),
      limits,
    )
  }
  const readGroups = async () => {
    const suspects = share === 0 ? groups : groups.filter(group => needsHistory(poll, group))
    await readHistories(poll, suspects, limits)
    for (const group of suspects) addPartitionsOfHistory(poll, group)
    const added = entriesNamed(facts.topics, topicsOf(suspects)).filter(({ askedAt }) => askedAt !== poll.at)
    for (const topic of added) touch(poll, topic)
    if (added.length > 0) await askOffsets(poll, added)
    // At the same time, so that neither uses up the budget each time.
    const reads = groups.flatMap(({ partitions }) => [...partitions.values()])
    await Promise.all([readBacklogs(poll, reads, limits), readDeadLetters()])
  }
  await Promise.all([askTransactions(poll, asked), readGroups()])
  for (const group of groups) sample(poll, group)
  // The topics on a screen get the bytes that are left.
  await readWholeTopics(poll, entriesNamed(facts.topics, focus.topics), limits)
}

/** Returns the names of one slice of the topics or groups. */
type Slice = (all: ReadonlyMap<string, unknown>) => string[]

function nextSlice(facts: ClusterFacts, { share: usualShare, isAwaited }: RoundOptions): Slice {
  const largest = Math.max(facts.topics.size, facts.groups.size)
  const catchUpShare = largest <= CATCH_UP.count ? 1 : isAwaited ? 0 : Math.max(CATCH_UP.share, CATCH_UP.count / largest)
  const share = facts.unseenShare > 0 ? catchUpShare : usualShare
  const start = facts.sliceStart
  facts.unseenShare = Math.max(0, facts.unseenShare - share)
  facts.sliceStart = (start + share) % 1
  return all => {
    const names = share === 0 ? [] : [...all.keys()]
    const first = Math.floor(start * names.length)
    const count = Math.min(names.length, Math.max(LEAST_SLICE, Math.ceil(share * names.length) + 1))
    return Array.from({ length: count }, (_, i) => names[(first + i) % names.length]!)
  }
}

function touch({ changed, at }: Poll, topic: TopicFacts): void {
  topic.askedAt = at
  changed.topics.add(topic.name)
}

function sample({ facts, changed, at }: Poll, group: GroupFacts): void {
  changed.groups.add(group.groupId)
  if (group.updatedAt !== at) return
  for (const read of group.partitions.values()) noteProgress(facts, read, at)
  const committed = [...group.partitions.values()].filter(({ times }) => times.offset !== null)
  const lag = sumOfAll(committed.map(read => waitingIn(facts, read)))
  // The sum of the offsets jumps when a partition gets its first one.
  if (committed.some(({ times }) => times.unchangedSince === at && times.movedAt.length < 2)) group.offsets = []
  if (lag !== null) group.lags = withSample(group.lags, { at, value: lag }, LAG_SAMPLES)
  group.offsets = withSample(group.offsets, { at, value: sumOfAll(committed.map(({ times }) => times.offset))! }, OFFSET_SAMPLES)
}

/** On a busy topic the lag is never 0. */
function noteProgress(facts: ClusterFacts, read: ReadPartition, at: number): void {
  const endOffset = partitionOf(facts, read)?.highWatermark
  if (waitingIn(facts, read) === 0) Object.assign(read, { caughtUpAt: at, goal: null })
  else if (endOffset != null && (read.goal === null || (read.times.offset ?? 0) >= read.goal.value))
    Object.assign(read, { caughtUpAt: read.goal?.at ?? read.caughtUpAt, goal: { at, value: endOffset } })
}
