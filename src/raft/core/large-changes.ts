// A proposal is decided in one turn of the event loop, and applied in one. With thousands of entries and little CPU time, each turn can
// outlast the fetch timeout. So the leader announces such a change, and for a while all nodes use the longest time limits of a busy
// machine (`delayOf` in state.ts). No lease depends on these limits, and a process that ends is still noticed at once.
import { awaitLeader, send } from './roles.ts'
import type { Step } from './state.ts'

/** A change is large if it has more entries. */
export const LARGE_CHANGE_ENTRIES = 2000
/** It is expected to be over after this many fetch timeouts. */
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
