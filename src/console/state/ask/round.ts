// The order of the requests of one look, and the choice of its topics and groups.
// Each look asks for the focus and for a slice of the rest, those that have waited longest. So the cost of a look is bounded, and a
// small cluster is seen whole each time.
import { OFFSETS_TOPIC } from '../../../coordinators/group/records.ts'
import type { Focus } from '../cluster-state.ts'
import { type Facts, type GroupFacts, sumOfAll, type TopicFacts, withSample } from '../facts.ts'
import { waitingIn } from '../lag.ts'
import type { Brokers } from './brokers.ts'
import { addPartitionsOfHistory, askGroups, listGroups } from './groups.ts'
import { isOver, type Look } from './look.ts'
import { askMinIsr, askQuorum, askTopics } from './metadata.ts'
import { askDisks, askOffsets } from './partitions.ts'
import { type ReadLimits, readBacklogs, readHistories, readLastRecords } from './records.ts'
import { askTransactions } from './transactions.ts'

export interface RoundOptions {
  readonly at: number
  readonly focus: Focus
  /** `all`: after a pause, when all facts are old. `focus`: only the names of the other topics and groups are asked for. */
  readonly scope: 'all' | 'slice' | 'focus'
  readonly limits: ReadLimits
}

/** The slices of so many looks cover the cluster. */
const LOOKS_PER_CYCLE = 35
const LEAST_SLICE = 50
/** The lists of all topics and groups are asked for after 3 ms for each entry, and at least every 20 s. */
const LIST_MS = { perEntry: 3, most: 20_000 }
const GROUP_SAMPLES = { stepMs: 5000, spanMs: 75_000 }

/** Brings the facts up to date. Failures of the cluster end up in `facts.parts`. */
export async function lookAt(brokers: Brokers, facts: Facts, options: RoundOptions): Promise<Look['changed']> {
  const look: Look = { brokers, facts, at: options.at, outcomes: new Map(), changed: { topics: new Set(), groups: new Set() } }
  facts.readableBytes = Math.min(0, facts.readableBytes) + options.limits.bytes
  if (await askNames(look, options)) await Promise.all([askQuorum(look), askDetails(look, options)])
  for (const broker of facts.brokers.values()) broker.isSilent = !broker.isFenced && brokers.isSilent(broker.nodeId)
  for (const [part, { isAnswered, problem }] of look.outcomes)
    facts.parts[part] = { updatedAt: isAnswered ? look.at : facts.parts[part].updatedAt, problem, triedAt: look.at }
  return look.changed
}

/** Returns false if no broker answers. */
async function askNames(look: Look, { focus, scope }: RoundOptions): Promise<boolean> {
  const { facts } = look
  const periodMs = Math.min(LIST_MS.most, LIST_MS.perEntry * (facts.topics.size + facts.groups.size))
  // After a change the lists are asked for sooner, but not with each look at a large cluster.
  const isDue = () => scope === 'all' || isOver(look, facts.listedAt, facts.isListStale ? periodMs / 10 : periodMs)
  if (!isDue()) {
    const names = new Set([...focus.topics, ...sliceOf(facts.topics, scope).map(({ name }) => name)])
    if (!(await askTopics(look, [...names]))) return false
  }
  const isListed = isDue()
  if (isListed) {
    if (!(await askTopics(look, null))) return false
    Object.assign(facts, { listedAt: look.at, isListStale: false })
  }
  if (isListed || focus.groups.some(groupId => !facts.groups.has(groupId))) await listGroups(look)
  return true
}

async function askDetails(look: Look, { focus, scope, limits }: RoundOptions): Promise<void> {
  const { facts, changed } = look
  const groups = chosen(facts.groups, [...focus.groups, ...sliceOf(facts.groups, scope).map(({ groupId }) => groupId)])
  // The offsets of groups are asked for before the ends of partitions, so that none is after the end.
  await askGroups(look, groups)
  const topicsOf = (some: readonly GroupFacts[]) => some.flatMap(({ partitions }) => [...partitions.values()].map(({ topic }) => topic))
  const topics = chosen(facts.topics, [
    ...focus.topics,
    ...sliceOf(facts.topics, scope).map(({ name }) => name),
    ...topicsOf(groups),
    ...facts.transactions.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)),
    ...[...facts.topics.values()]
      .filter(({ lastRecord }) => lastRecord?.isDeadLetter)
      .slice(0, LEAST_SLICE)
      .map(({ name }) => name),
    OFFSETS_TOPIC,
  ])
  for (const topic of topics) touch(look, topic)
  await Promise.all([askOffsets(look, topics), askDisks(look, topics), askMinIsr(look, chosen(facts.topics, changed.topics))])
  const readGroups = async () => {
    const suspects = await readHistories(look, groups, limits)
    for (const group of suspects) addPartitionsOfHistory(look, group)
    const added = chosen(facts.topics, topicsOf(suspects)).filter(({ askedAt }) => askedAt !== look.at)
    for (const topic of added) touch(look, topic)
    if (added.length > 0) await askOffsets(look, added)
    await readBacklogs(
      look,
      groups.flatMap(({ partitions }) => [...partitions.values()]),
      limits,
    )
    await readLastRecords(look, limits)
    await readBacklogs(
      look,
      topics.flatMap(({ unread }) => unread),
      limits,
    )
  }
  await Promise.all([askTransactions(look, topics), readGroups()])
  for (const group of groups) sample(look, group)
}

/** The entries that were asked for longest ago. New ones come first. */
function sliceOf<T extends { readonly askedAt: number }>(all: ReadonlyMap<string, T>, scope: RoundOptions['scope']): T[] {
  if (scope !== 'slice') return scope === 'all' ? [...all.values()] : []
  const count = Math.max(LEAST_SLICE, Math.ceil(all.size / LOOKS_PER_CYCLE))
  return [...all.values()].sort((a, b) => a.askedAt - b.askedAt).slice(0, count)
}

function chosen<T>(all: ReadonlyMap<string, T>, names: Iterable<string>): T[] {
  return [...new Set(names)].flatMap(name => all.get(name) ?? [])
}

function touch({ changed, at }: Look, topic: TopicFacts): void {
  topic.askedAt = at
  changed.topics.add(topic.name)
}

function sample({ facts, changed, at }: Look, group: GroupFacts): void {
  changed.groups.add(group.groupId)
  if (group.updatedAt !== at) return
  for (const read of group.partitions.values()) if (waitingIn(facts, read) === 0) read.caughtUpAt = at
  const committed = [...group.partitions.values()].filter(({ times }) => times.offset !== null)
  const lag = sumOfAll(committed.map(read => waitingIn(facts, read)))
  // The sum of the offsets jumps when a partition gets its first one.
  if (committed.some(({ times }) => times.unchangedSince === at && times.movedAt.length < 2)) group.offsets = []
  if (lag !== null) group.lags = withSample(group.lags, { at, value: lag }, GROUP_SAMPLES)
  group.offsets = withSample(group.offsets, { at, value: sumOfAll(committed.map(({ times }) => times.offset))! }, GROUP_SAMPLES)
}
