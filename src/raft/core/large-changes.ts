// Prevents needless elections during a large metadata change. Computing or applying thousands of entries blocks the event loop, on a slow
// machine for longer than the fetch timeout. So the leader announces such a change, and all nodes use their longest timeouts for a while
// (`delayOf` in state.ts). This is safe: no lease depends on these timeouts, and a process that exits is still noticed at once.
import { awaitLeader, send } from './roles.ts'
import type { Step } from './state.ts'

/** A metadata change with more entries than this is announced to the other nodes, which then extend their timeouts. */
export const LARGE_CHANGE_ENTRIES = 2000
/** Timeouts stay extended for this many fetch timeouts after a large change is announced. */
const LARGE_CHANGE_TIMEOUTS = 15

export function announceLargeChange(step: Step): void {
  if (step.state.role !== 'leader') return
  expectLargeChange(step)
  for (const { nodeId } of step.state.leader.replicas.values()) send(step, nodeId, { type: 'beginQuorumEpoch', hasLargeChange: true })
}

export function expectLargeChange(step: Step): void {
  const { state, now } = step
  state.largeChangeUntil = now + LARGE_CHANGE_TIMEOUTS * state.fetchTimeoutMs
  if (state.role !== 'leader' && state.leaderId !== -1) awaitLeader(step)
}
