// How much of the committed log each voter had on its disk, as far as this node was informed.
// A voter that comes back with less has an old copy of its data directory: a restored backup, or a copy that was made while it ran.
// Raft assumes that this never happens (§5.2, §5.4): with the vote of such a voter,
// a leader without all committed entries could be elected. So this voter neither votes nor is elected before it has caught up.
//
// Only committed entries count, because a follower may rightly truncate later ones. The leader knows how many of them each voter has,
// and reports it in its fetch responses. The check finds nothing if no running node has received such a report; history.ts then takes over.
// Difference from Kafka: KIP-853 also identifies a voter by its node id and directory, but Kafka has no such check.

import type { Voter } from '../types.ts'
import { isCounted, isSameVoter } from '../voters.ts'
import { replicaKey } from './replica-progress.ts'
import type { RaftState } from './state.ts'

export interface Acknowledged {
  readonly nodeId: number
  readonly directoryId: string
  /** Exclusive: all entries before it were committed and on the disk of that directory. */
  readonly offset: number
}

type Key = Pick<Voter, 'nodeId' | 'directoryId'>

/** The offset for this voter; 0 if nothing is known. */
export function acknowledgedBy({ acknowledged }: Pick<RaftState, 'acknowledged'>, voter: Key): number {
  return acknowledged.get(replicaKey(voter))?.offset ?? 0
}

export function noteAcknowledged(state: RaftState, entry: Acknowledged): void {
  if (entry.offset > acknowledgedBy(state, entry)) state.acknowledged.set(replicaKey(entry), entry)
  if (isSameVoter(entry, state) && entry.offset > state.log.endOffset) state.lostOffset = Math.max(state.lostOffset, entry.offset)
}

/** True if this node's log lacks committed entries that it once had. */
export function hasLostEntries({ acceptsOldCopy, log, lostOffset }: RaftState): boolean {
  return !acceptsOldCopy && log.endOffset < lostOffset
}

/**
 * Call it when this node has all entries that its leader has committed in the present epoch. No voter had more, except in another history,
 * and this log may never grow to an offset of that one.
 */
export function forgetOtherHistories(state: RaftState): void {
  for (const [key, { offset }] of state.acknowledged) if (offset > state.highWatermark) state.acknowledged.delete(key)
  state.lostOffset = Math.min(state.lostOffset, state.highWatermark)
}

/** Leader only: the offsets that it reports to its followers. */
export function acknowledgedByVoters(state: RaftState): readonly Acknowledged[] {
  const { log, highWatermark, voters } = state
  const { replicas } = state.leader
  const own = { nodeId: state.nodeId, directoryId: state.directoryId, flushedOffset: log.flushedOffset, isVoter: isCounted(state) }
  for (const { nodeId, directoryId, flushedOffset, isVoter } of [own, ...replicas.values()])
    if (isVoter) noteAcknowledged(state, { nodeId, directoryId, offset: Math.min(flushedOffset, highWatermark) })
  return voters.map(voter => state.acknowledged.get(replicaKey(voter))).filter(known => known !== undefined)
}
