// Makes the next state of a cluster from the facts. Does no I/O. Only the rows whose facts have changed are made anew.
import { groupByTopic, keyOf } from '../../../../protocol/assignment/topic-partition.ts'
import type { ClusterState, GroupState, RateSeries, TopicState, TransactionState } from '../cluster-state.ts'
import type { ClusterFacts } from '../facts.ts'
import { compareNames } from '../words.ts'
import { changesBetween } from './changes.ts'
import type { Rows } from './cluster.ts'
import { eventsBetween, withEvents } from './events.ts'
import { compareGroups, groupRow } from './groups.ts'
import { nodeRows, quorumRow } from './nodes.ts'
import { type Change, putGroup, putTopic, type RowIndex, withChanges } from './row-index.ts'
import { stallsOf } from './stalls.ts'
import { judge } from './summary.ts'
import { deadLetterRows, rounded, topicRow } from './topics.ts'
import { transactionRows } from './transactions.ts'

export interface Changes {
  readonly now: number
  /** The names of the topics and groups that are new, changed or gone. */
  readonly topics: ReadonlySet<string>
  readonly groups: ReadonlySet<string>
  /** The time for which an offset must rest before its member is suspected. */
  readonly standstillMs: number
}

const RATE_STEPS = 900
const RATE_STEP_MS = 1000

/** @param index  belongs to `before`, and is brought up to date */
export function nextState(before: ClusterState | undefined, facts: ClusterFacts, index: RowIndex, changes: Changes): ClusterState {
  const { now, standstillMs } = changes
  const open = transactionRows(facts, now)
  const starts = open.flatMap(each => each.partitions.map(held => [`${keyOf(held)}:${held.startOffset}`, each] as const))
  const context = { facts, now, standstillMs, transactions: new Map(starts) }
  const changedGroups = [...changes.groups].map(groupId => {
    const group = facts.groups.get(groupId)
    return putGroup(index, groupId, group && groupRow(context, group))
  })
  const stuck = groupByTopic(stallsOf(facts).writes.flatMap(({ partitions }) => partitions))
  const wereStuck = before?.topics.filter(({ isStuck }) => isStuck).map(({ name }) => name) ?? []
  const changedTopics = [...new Set([...changes.topics, ...stuck.keys(), ...wereStuck, ...changedGroups.flatMap(topicsOfNewLag)])].map(
    name => {
      const topic = facts.topics.get(name)
      const readers = [...(index.readers.get(name) ?? [])].map(([groupId, lag]) => ({ groupId, lag }))
      readers.sort((a, b) => compareNames(a.groupId, b.groupId))
      return putTopic(index, name, topic, topic && topicRow(topic, readers, stuck.get(name)))
    },
  )
  const groups = withChanges(before?.groups ?? [], changedGroups, compareGroups)
  const topics = withChanges(before?.topics ?? [], changedTopics, (a, b) => compareNames(a.name, b.name))
  const parts = Object.entries(facts.parts).map(([part, { updatedAt, problem }]) => [part, { updatedAt, problem }])
  const { counts, rate } = totalsOf(topics)
  const rows: Rows = {
    builtAt: now,
    clusterId: facts.clusterId,
    nodes: nodeRows(facts, index.loads, before?.nodes ?? [], now),
    quorum: quorumRow(facts),
    topics,
    counts,
    groups,
    transactions: withHeldGroups(open, groups),
    deadLetterTopics: deadLetterRows(facts),
    parts: Object.fromEntries(parts),
  }
  const [{ answered }, answers] = [index, rows.parts.nodes.problem === null]
  if (answers) index.answered = { nodes: rows.nodes, quorum: rows.quorum }
  const found = answers && answered !== undefined ? changesBetween(answered, rows, changedTopics) : []
  const changed = { answered: answered ?? rows, changes: found, topics: changedTopics, groups: changedGroups }
  const events = before === undefined ? [] : withEvents(before.events, eventsBetween(before, rows, changed), now)
  return { ...rows, ...judge(rows, facts), changes: found, events, rates: withRate(before?.rates, now, answers ? rate : null) }
}

/** The row of a topic has the lags of its groups. */
function topicsOfNewLag({ was, is }: Change<GroupState>): string[] {
  const [before, after] = [was?.partitions ?? [], is?.partitions ?? []]
  const isSame = before.length === after.length && before.every(({ topic, lag }, i) => topic === after[i]!.topic && lag === after[i]!.lag)
  return isSame ? [] : [...before, ...after].map(({ topic }) => topic)
}

function withHeldGroups(transactions: readonly TransactionState[], groups: readonly GroupState[]): TransactionState[] {
  const held = transactions.length === 0 ? [] : groups.filter(({ causes }) => causes.some(({ kind }) => kind === 'open-transaction'))
  return transactions.map(transaction => {
    // The first transaction of a partition holds its readers back.
    const isFirst = (topic: string, partition: number) => {
      const startIn = ({ partitions }: TransactionState) =>
        partitions.find(each => each.topic === topic && each.partition === partition)?.startOffset ?? Number.POSITIVE_INFINITY
      return Number.isFinite(startIn(transaction)) && transactions.every(other => startIn(other) >= startIn(transaction))
    }
    const waits = ({ partitions, causes }: GroupState) =>
      partitions.some(
        ({ topic, partition, causeIndex }) => causes[causeIndex ?? -1]?.kind === 'open-transaction' && isFirst(topic, partition),
      )
    return { ...transaction, heldGroupIds: held.filter(waits).map(({ groupId }) => groupId) }
  })
}

/** Leaves out internal topics. The rate is null before the second poll. */
function totalsOf(topics: readonly TopicState[]): { readonly counts: Rows['counts']; readonly rate: number | null } {
  const counts = { topics: 0, partitions: 0 }
  let [sum, isKnown] = [0, false]
  for (const { isInternal, recordsPerSecond, partitions } of topics) {
    if (isInternal) continue
    counts.topics++
    counts.partitions += partitions.length
    sum += recordsPerSecond ?? 0
    isKnown ||= recordsPerSecond !== null
  }
  return { counts, rate: isKnown || counts.topics === 0 ? rounded(sum) : null }
}

/** Sets the rate of the present second. Seconds without a poll stay null, but for a single one that a slow poll has skipped. */
export function withRate(before: RateSeries | undefined, now: number, rate: number | null): RateSeries {
  const at = now - (now % RATE_STEP_MS)
  const step = before === undefined ? -1 : (at - before.startAt) / RATE_STEP_MS
  const gap = step - (before?.recordsPerSecond.length ?? 0)
  if (before === undefined || gap < -1 || gap >= RATE_STEPS) return { startAt: at, stepMs: RATE_STEP_MS, recordsPerSecond: [rate] }
  const skipped = Array.from({ length: Math.max(0, gap) }, () => (gap === 1 ? rate : null))
  const recordsPerSecond = [...before.recordsPerSecond.slice(0, step), ...skipped, rate].slice(-RATE_STEPS)
  return { startAt: at - (recordsPerSecond.length - 1) * RATE_STEP_MS, stepMs: RATE_STEP_MS, recordsPerSecond }
}
