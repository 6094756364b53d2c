// Polls one group until it is clear whether it stands still, and why. For `ottla why`, and for the time-outs of the test fixtures.
import type { Kafka } from '../../../client/kafka.ts'
import type { NetworkEnv } from '../../../env/env.ts'
import { keyOf } from '../../../protocol/assignment/topic-partition.ts'
import type { ClusterState, GroupState, Problem } from '../state/cluster-state.ts'
import type { ClusterFacts } from '../state/facts.ts'
import { historyOf } from '../state/lag.ts'
import { watchCluster } from '../state/watcher.ts'
import { STANDSTILL_MS } from './rhythm.ts'

export interface ExplainOptions {
  readonly groupId: string
  /** The longest time for which the group is watched, in milliseconds. */
  readonly watchMs: number
  /** Called once, if the first poll does not tell. */
  readonly onWatching?: () => void
}

export type Explanation =
  | { readonly group: GroupState }
  /** `problem` is null if the brokers have listed all groups. `groupIds` are those that the user may describe. */
  | { readonly group: undefined; readonly problem: Problem | null; readonly groupIds: readonly string[] }

/** The message of a failed wait must come before the test runner's own time-out. */
const ONE_POLL_MS = 700
const MOST_GROUPS = 10
/** A consumer with default settings commits within this time. */
const NEXT_COMMIT_MS = 6000

/** Usually one poll is enough, because __consumer_offsets has the history of the group. */
export async function explainGroup(
  env: Pick<NetworkEnv, 'clock' | 'logger'>,
  kafka: Pick<Kafka, 'openCluster'>,
  { groupId, watchMs, onWatching }: ExplainOptions,
): Promise<Explanation> {
  const watcher = watchCluster(env, kafka, { isFocusOnly: true })
  const focus = { topics: [], groups: [groupId] }
  const groupIn = ({ groups }: ClusterState) => groups.find(group => group.groupId === groupId)
  const endMs = env.clock.now() + watchMs
  try {
    let state = await watcher.state(focus)
    let first = groupIn(state)
    const doubtEndMs = env.clock.now() + (mayHaveJustCome(watcher.facts, first) ? NEXT_COMMIT_MS : 0)
    const isInDoubt = () => env.clock.now() < doubtEndMs && groupIn(state)?.causes[0]?.kind === 'not-committing'
    const isOpen = () => isInDoubt() || !isClear(state, first, groupIn(state))
    if (isOpen() && watchMs > 0) onWatching?.()
    while (isOpen() && env.clock.now() < endMs) {
      const last = state
      state = await new Promise<ClusterState>(resolve => {
        const viewer = watcher.view(focus, next => {
          if (next === last) return
          viewer.close()
          resolve(next)
        })
      })
      first ??= groupIn(state)
    }
    const group = groupIn(state)
    return group !== undefined
      ? { group }
      : { group, problem: state.parts.groups.problem, groupIds: state.groups.map(each => each.groupId) }
  } finally {
    await watcher.close()
  }
}

/**
 * Polls once, and returns the sentence of each cause. For a wait that has failed: it returns none if the cluster does not answer at once.
 * @param options.waitedMs  the duration of the wait. An offset that has rested for half of it stands still
 */
export async function causesOf(
  env: Pick<NetworkEnv, 'clock' | 'logger'>,
  kafka: Pick<Kafka, 'openCluster'>,
  { groupIds, waitedMs }: { readonly groupIds: readonly string[]; readonly waitedMs: number },
): Promise<string[]> {
  const watcher = watchCluster(env, kafka, { isFocusOnly: true, standstillMs: Math.min(STANDSTILL_MS, waitedMs / 2) })
  const timer = env.clock.setTimer(ONE_POLL_MS, () => void watcher.close())
  const state = await watcher.state({ topics: [], groups: groupIds.slice(0, MOST_GROUPS) }).catch(() => undefined)
  timer.cancel()
  await watcher.close()
  return state?.groups.flatMap(({ causes }) => causes.map(({ sentence }) => sentence)) ?? []
}

/** A record that is older than the last commit has waited since then, or it has just been written with an old timestamp. */
function mayHaveJustCome(facts: ClusterFacts, row: GroupState | undefined): boolean {
  const group = row && facts.groups.get(row.groupId)
  const commits = group && historyOf(facts, group)?.commits
  return [...(group?.partitions ?? [])].some(
    ([key, { backlog }]) => (backlog?.firstRecordAt ?? Number.POSITIVE_INFINITY) < (commits?.get(key)?.unchangedSince ?? 0),
  )
}

/** True if there is a cause, or if each partition with waiting records has moved since the first poll. */
function isClear({ parts }: ClusterState, first: GroupState | undefined, group: GroupState | undefined): boolean {
  if (group === undefined) return parts.groups.problem === null
  if (group.problem !== null) return group.problem.kind === 'denied'
  if (group.causes.length > 0) return true
  if (group.members.length > 0 && group.state !== 'Stable') return false
  const before = new Map(first?.partitions.map(each => [keyOf(each), each.offset]))
  return group.partitions.every(each => {
    const isAtEnd =
      each.offset === null ? each.endOffset === 0 || group.lag !== null : each.lag === 0 && each.offset <= (each.endOffset ?? 0)
    return isAtEnd || before.get(keyOf(each)) !== each.offset
  })
}
