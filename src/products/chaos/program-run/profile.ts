// The program as the run without faults has shown it. Experiments aim by it, and take their time limits from it.

import type { DependencyKind } from '../dependencies/dependency.ts'
import type { Place } from '../state/places.ts'
import { isOfStreams } from '../story/clients.ts'
import { eventsOf, type LogEvent } from '../story/events.ts'
import { proxyTargetsOf } from './proxy-targets.ts'
import type { Lane } from './script.ts'
import { type Expectations, partitionOf } from './tally.ts'
import type { Pace } from './verdict.ts'

export interface Profile extends Pace {
  readonly expectations: Expectations
  /** See `Flow.window`. */
  readonly window: number | undefined
  /** See `RunSettings.stuckMs`. */
  readonly stuckMs: number
  /** The places that it uses without faults, and the topics of `--out`. */
  readonly places: readonly Place[]
  /** The tables of results from which ids vanish, as from a column for the last order. Their rows belong to no input. */
  readonly overwritten: readonly string[]
  /** The tables in which it looks for work. */
  readonly polled: readonly string[]
  /** The places that later inputs need not reach (limits.ts). */
  readonly exhausted: readonly string[]
  /** Those of the first run. They choose the lines of the input, which must stay the same. */
  readonly firstExpectations: Expectations
  readonly lanes: readonly Lane[]
  /** See `Ledger.isCountedByOffsets`. */
  readonly isCountedByOffsets: boolean
  /** True if all experiments have the same ids. That needs a fresh state in each. */
  readonly sharesIds: boolean
  /** True if the input of a long experiment may slow down, because no batch waits for it. Each input must be played again. */
  readonly slowsDown: boolean
  /** Its usual writes to each dependency, such as `INSERT INTO orders`. Those with ids come first, in the order in which it sends them. */
  readonly targets: Readonly<Record<DependencyKind, readonly string[]>>
  /** The topics that it writes, the one with most records first. */
  readonly writes: readonly string[]
  /** Number of partitions that it writes, in all topics together. */
  readonly writtenPartitionCount: number
  /** False if all its writes have acks=0. */
  readonly writesGetAnswers: boolean
  readonly hasGroup: boolean
  /** True if it writes with Kafka Streams. */
  readonly isStreams: boolean
  /** True if it reads a topic that it writes. Then a commit of the input does not concern the last write. */
  readonly hasStages: boolean
  /** The most inputs of one partition that one commit has passed. */
  readonly commitSpan: number
  /** True if it commits its offsets in its transactions. */
  readonly commitsInTransaction: boolean
  /** True if it has asked for the end of a partition, where it may begin. A share group begins there by default. */
  readonly mayStartAtEnd: boolean
}

/** The part of a profile that guides the input, and the reading of the outputs. */
export type Course = Pick<
  Profile,
  | 'expectations'
  | 'window'
  | 'places'
  | 'overwritten'
  | 'polled'
  | 'lanes'
  | 'isCountedByOffsets'
  | 'exhausted'
  | 'firstExpectations'
  | 'sharesIds'
  | 'slowsDown'
>

/** Commits that are closer to each other belong to one round. */
const ROUND_MS = 200

export function habitsOf(events: readonly LogEvent[]): Omit<Profile, keyof Course | 'stuckMs' | 'startMs' | 'latencyMs'> {
  const writes = eventsOf(events, 'write')
  const countOf = (ofTopic: typeof writes) => ofTopic.reduce((sum, { records }) => sum + records.length, 0)
  const byTopic = [...Map.groupBy(writes, ({ topic }) => topic)].sort(([, a], [, b]) => countOf(b) - countOf(a))
  return {
    commitMs: commitMsOf(events),
    targets: { postgres: targetsOf(events, 'statement'), http: targetsOf(events, 'call'), proxy: proxyTargetsOf(events) },
    commitSpan: Math.max(0, ...[...Map.groupBy(eventsOf(events, 'commit'), place => partitionOf({ place })).values()].map(spanOf)),
    writes: byTopic.map(([topic]) => topic),
    writtenPartitionCount: Map.groupBy(writes, place => partitionOf({ place })).size,
    writesGetAnswers: writes.some(({ acks }) => acks !== 0),
    hasGroup: eventsOf(events, 'member').some(({ change }) => change === 'join'),
    isStreams: writes.some(({ client }) => isOfStreams(client)),
    hasStages: eventsOf(events, 'delivery').some(({ topic }) => byTopic.some(([written]) => written === topic)),
    commitsInTransaction: eventsOf(events, 'commit').some(({ transactionalId }) => transactionalId !== undefined),
    mayStartAtEnd: eventsOf(events, 'position', 'commit').some(event =>
      event.type === 'commit' ? event.share : event.source === 'latest',
    ),
  }
}

/** Migrations come before the first input. A write without ids that comes only once, such as a login, may never come again. */
function targetsOf(events: readonly LogEvent[], type: 'statement' | 'call'): string[] {
  const sinceMs = eventsOf(events, 'delivery', 'accepted')[0]?.atMs ?? 0
  const done = eventsOf(events, type)
    .filter(({ subject, atMs, ids = [] }) => subject !== undefined && (ids.length > 0 || atMs >= sinceMs))
    .filter(each => (each.type === 'call' ? (each.status ?? 500) < 300 : each.error === undefined && each.rowCount !== 0))
  const kinds = [...Map.groupBy(done, ({ subject }) => subject!).values()]
  const withIds = kinds.filter(all => all.some(({ ids = [] }) => ids.length > 0))
  const repeated = kinds.filter(({ length }) => length > 1)
  const usual = [...withIds.filter(all => repeated.includes(all)), ...withIds, ...repeated]
  return [...new Set((usual.length > 0 ? usual : kinds).map(([first]) => first!.subject!))]
}

function spanOf(commits: readonly { readonly offset: number }[]): number {
  return commits.reduce((most, { offset }, index) => Math.max(most, offset - (commits[index - 1]?.offset ?? 0)), 0)
}

/** Only commits of work count: some clients commit their position before they have read anything. */
export function commitMsOf(events: readonly LogEvent[]): number | undefined {
  const times = eventsOf(events, 'commit').flatMap(({ atMs, isDone, offset }) => (isDone && offset > 0 ? [atMs] : []))
  const [first, last] = [times[0], times.at(-1)]
  if (first === undefined || last === undefined) return undefined
  // After a single round, only this is known: the program's timer is not older than its first request.
  const begin = eventsOf(events, last - first < ROUND_MS ? 'requests' : 'delivery')[0]?.atMs ?? 0
  return times.reduce((longest, atMs, index) => Math.max(longest, atMs - (times[index - 1] ?? begin)), 0)
}
