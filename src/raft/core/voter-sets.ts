// Keeps the voter sets in step with the log, and adapts the role of this node to a new set.
import { assert } from '../../util/assert.ts'
import { readVoters } from '../voter-entry.ts'
import { isElectable, isOnlyVoter, isVoter, type VoterSet } from '../voters.ts'
import { announceEveryMs, progressOf } from './replica-progress.ts'
import type { Step } from './state.ts'

type Batch = { readonly baseOffset: number; readonly payloads: readonly Uint8Array[] }

/** The voter sets that the batches contain, in order. */
export function voterSetsOf(batches: readonly Batch[]): VoterSet[] {
  return batches.flatMap(({ baseOffset, payloads }) => {
    const voters = readVoters(payloads[0])
    return voters === undefined ? [] : [{ offset: baseOffset, voters }]
  })
}

/** Applies the voter sets in newly appended batches, on the leader and on followers. */
export function noteVoters(step: Step, batches: readonly Batch[]): void {
  const sets = voterSetsOf(batches)
  if (sets.length === 0) return
  step.state.voterSets.push(...sets)
  adopt(step)
}

/** Drops the voter sets that a truncation to `endOffset` has removed. The previous set applies again. */
export function forgetVotersFrom(step: Step, endOffset: number): void {
  const { voterSets } = step.state
  const kept = voterSets.filter(({ offset }) => offset < endOffset)
  if (kept.length === voterSets.length) return
  assert(kept.length > 0, `truncating the metadata log to offset ${endOffset} would leave no voter set`)
  step.state.voterSets = kept
  adopt(step)
}

/** Takes the voters from an installed snapshot. A snapshot without a voter set predates all voter changes, so the oldest set applies. */
export function restartVoters(step: Step, firstChunk: Uint8Array | undefined): void {
  const voters = readVoters(firstChunk) ?? step.state.voterSets[0]!.voters
  step.state.voterSets = [{ offset: -1, voters }]
  adopt(step)
}

function adopt(step: Step): void {
  const { state } = step
  state.voters = state.voterSets.at(-1)!.voters
  state.isVoter = isElectable(state)
  if (state.role === 'leader') {
    lead(step)
    return
  }
  assert(state.leaderId !== -1, `the voter set changed although this node knows no leader (role: ${state.role})`)
  state.role = state.isVoter ? 'follower' : 'observer'
}

/** Applies a new voter set on the leader, and restarts the check-quorum timeout so that new voters have time to fetch. */
function lead({ state, now }: Step): void {
  for (const replica of state.leader.replicas.values()) replica.isVoter = isVoter(state.voters, replica)
  for (const voter of state.voters) if (voter.nodeId !== state.nodeId) progressOf(state, voter).isVoter = true
  state.leader.silenceCountsFrom = now
  state.leader.announceAt = isOnlyVoter(state) ? Number.POSITIVE_INFINITY : Math.min(state.leader.announceAt, now + announceEveryMs(state))
}
