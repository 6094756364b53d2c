// Detects a voter that has lost committed entries because it runs on an *old copy* of its data directory, such as a restored backup. Raft
// assumes that this never happens (§5.2, §5.4). Such a voter neither votes nor is elected until it has caught up.
//
// Example. Voters 1 and 2 have committed offsets 0 to 9, and voter 3 has only 0 to 5. Voter 2 is restored from a backup with 0 to 3. In
// plain Raft, 2 could now elect 3, and offsets 6 to 9 would be lost. Here, if 3 has heard that 2 once acknowledged more than offsets 0 to
// 3, its vote request says so. Voter 2 sees that its log has shrunk, and refuses.
//
// The leader sends each voter's acknowledged offset in its fetch responses. Only committed entries count, because a follower may rightly
// truncate later ones. If no running node has received these offsets, the loss goes unnoticed here, and history.ts detects it later.
// Difference from Kafka: KIP-853 also identifies a voter by its node id and directory, but Kafka has no such check.

import type { Voter } from '../types.ts'
import { isCounted, isSameVoter } from '../voters.ts'
import { replicaKey } from './replica-progress.ts'
import type { RaftState } from './state.ts'

export interface Acknowledged {
  readonly nodeId: number
  readonly directoryId: string
  /** All entries before this offset were committed, and this voter had flushed them. */
  readonly offset: number
}

type Key = Pick<Voter, 'nodeId' | 'directoryId'>

/** The highest committed offset that this voter is known to have flushed; 0 if unknown. */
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
 * Forgets the voters' acknowledged offsets that are above the high watermark. They come from a conflicting log that was discarded
 * (history.ts), and could keep a voter from ever voting. The caller's high watermark must be up to date in the current epoch.
 */
export function forgetOtherHistories(state: RaftState): void {
  for (const [key, { offset }] of state.acknowledged) if (offset > state.highWatermark) state.acknowledged.delete(key)
  state.lostOffset = Math.min(state.lostOffset, state.highWatermark)
}

/** Leader only. Updates and returns the acknowledged offset of each voter, for a fetch response. */
export function acknowledgedByVoters(state: RaftState): readonly Acknowledged[] {
  const { log, highWatermark, voters } = state
  const { replicas } = state.leader
  const own = { nodeId: state.nodeId, directoryId: state.directoryId, flushedOffset: log.flushedOffset, isVoter: isCounted(state) }
  for (const { nodeId, directoryId, flushedOffset, isVoter } of [own, ...replicas.values()])
    if (isVoter) noteAcknowledged(state, { nodeId, directoryId, offset: Math.min(flushedOffset, highWatermark) })
  return voters.map(voter => state.acknowledged.get(replicaKey(voter))).filter(known => known !== undefined)
}
