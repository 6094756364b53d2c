// Keeps the voter sets in step with the log, and adapts the role of this node to a new set.
import { assert } from '../../util/assert.ts'
import { readVoters } from '../voter-entry.ts'
import { isOnlyVoter, isVoter, type VoterSet } from '../voters.ts'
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

/** Takes over voter sets from batches that were just appended, on the leader and on followers. */
export function noteVoters(step: Step, batches: readonly Batch[]): void {
  const sets = voterSetsOf(batches)
  if (sets.length === 0) return
  step.state.voterSets.push(...sets)
  adopt(step)
}

/** The log was truncated at this offset. The set that was in force before is in force again. */
export function forgetVotersFrom(step: Step, endOffset: number): void {
  const { voterSets } = step.state
  const kept = voterSets.filter(({ offset }) => offset < endOffset)
  if (kept.length === voterSets.length) return
  assert(kept.length > 0, `no voters are known before ${endOffset}`)
  step.state.voterSets = kept
  adopt(step)
}

/** A snapshot has replaced the log. If it contains no voter set, it is older than any change of the voters. */
export function restartVoters(step: Step, firstChunk: Uint8Array | undefined): void {
  const voters = readVoters(firstChunk) ?? step.state.voterSets[0]!.voters
  step.state.voterSets = [{ offset: -1, voters }]
  adopt(step)
}

function adopt(step: Step): void {
  const { state } = step
  state.voters = state.voterSets.at(-1)!.voters
  state.isVoter = state.voterSets.some(({ voters }) => isVoter(voters, state))
  if (state.role === 'leader') {
    lead(step)
    return
  }
  assert(state.leaderId !== -1, `the log of a ${state.role} changes without a leader`)
  state.role = state.isVoter ? 'follower' : 'observer'
}

/** The leader counts the new voters from now on. Their silence before does not count. */
function lead({ state, now }: Step): void {
  for (const replica of state.leader.replicas.values()) replica.isVoter = isVoter(state.voters, replica)
  for (const voter of state.voters) if (voter.nodeId !== state.nodeId) progressOf(state, voter).isVoter = true
  state.leader.silenceCountsFrom = now
  state.leader.announceAt = isOnlyVoter(state) ? Number.POSITIVE_INFINITY : Math.min(state.leader.announceAt, now + announceEveryMs(state))
}
