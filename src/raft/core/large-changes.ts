// Prevents needless elections during a large metadata change. Computing or applying thousands of entries blocks the event loop, on a slow
// machine for longer than the fetch timeout. So the leader announces such a change, and all nodes use their longest timeouts for a while
// (`delayOf` in state.ts). This is safe: no lease depends on these timeouts, and a process that exits is still noticed at once.
import { awaitLeader, send } from './roles.ts'
import type { RaftState, Step } from './state.ts'

/** A metadata change with more entries than this is announced to the other nodes, which then extend their timeouts. */
export const LARGE_CHANGE_ENTRIES = 2000
/** Timeouts stay extended for this many fetch timeouts after a large change is announced. */
const LARGE_CHANGE_TIMEOUTS = 15

/** A change of any size is large if applying it has taken this long. The other nodes probably need as long. */
export function wasLargeChange({ fetchTimeoutMs }: RaftState, appliedInMs: number): boolean {
  return appliedInMs >= fetchTimeoutMs / 2
}

/** A node that does not lead only extends its own timeouts. */
export function announceLargeChange(step: Step): void {
  expectLargeChange(step)
  if (step.state.role !== 'leader') return
  for (const { nodeId } of step.state.leader.replicas.values()) send(step, nodeId, { type: 'beginQuorumEpoch', hasLargeChange: true })
}

export function expectLargeChange(step: Step): void {
  const { state, now } = step
  state.largeChangeUntil = now + LARGE_CHANGE_TIMEOUTS * state.fetchTimeoutMs
  if (state.role !== 'leader' && state.leaderId !== -1) awaitLeader(step)
}
