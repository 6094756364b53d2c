// Waits for the groups at the end of a run. A fetch returns at most one segment, so a group that is far behind may need long. It must only
// go on committing.
import type { SimWorld } from '../../src/env/virtual/world.ts'
import type { History } from '../../src/products/chaos/judge/history.ts'
import type { GroupPlan } from '../plan.ts'
import type { Stage } from '../workloads.ts'

/** Time in which a working cluster lets every consumer read on, beside the time limits of its group. */
const PROGRESS_MS = 10_000

/** Fails the run if the committed offsets stop rising before `finishing` has settled. */
export async function awaitGroups(
  world: SimWorld,
  finishing: Promise<void>,
  { groups, history, fail }: Pick<Stage, 'history' | 'fail'> & { readonly groups: readonly GroupPlan[] },
): Promise<void> {
  const ms = stallLimitMs(groups)
  let isOver = false
  const expectMoreThan = (before: number): void =>
    void world.schedule(ms, 'deadline', () => {
      if (isOver) return
      const count = committedCountOf(history)
      if (count > before) expectMoreThan(count)
      else fail(`no progress: waited ${ms} ms of virtual time for the groups to read and commit everything`)
    })
  expectMoreThan(committedCountOf(history))
  await finishing
  isOver = true
}

/** No consumer may stall for much longer than its group takes to remove a dead member and to wait for all others. */
function stallLimitMs(groups: readonly GroupPlan[]): number {
  return PROGRESS_MS + Math.max(0, ...groups.flatMap(({ members }) => members.map(each => each.sessionTimeoutMs + each.rebalanceTimeoutMs)))
}

/** The sum of the highest offsets that were seen as committed. */
function committedCountOf({ events }: History): number {
  const highest = new Map<string, number>()
  for (const event of events) {
    if (event.type !== 'groupSaw') continue
    const key = `${event.group} ${event.partition}`
    highest.set(key, Math.max(highest.get(key) ?? 0, event.offset))
  }
  return highest.values().reduce((sum, offset) => sum + offset, 0)
}
