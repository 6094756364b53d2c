// The leader's view of the replication progress of the other nodes, by node id and directory.

import { newLateness } from '../../env/lateness.ts'
import type { ReplicaProgress } from '../types.ts'
import type { RaftState } from './state.ts'

/** Returns the progress of the given node. An unknown node is added as an observer. */
export function progressOf(state: RaftState, o: { readonly nodeId: number; readonly directoryId: string }): ReplicaProgress {
  const key = replicaKey(o)
  const known = state.leader.replicas.get(key)
  if (known !== undefined) return known
  const progress: ReplicaProgress = {
    nodeId: o.nodeId,
    directoryId: o.directoryId,
    isVoter: false,
    flushedOffset: 0,
    endOffset: -1,
    lastFetchAt: Number.NEGATIVE_INFINITY,
    respondedAt: Number.NEGATIVE_INFINITY,
    followedAt: Number.NEGATIVE_INFINITY,
    lastCaughtUpAt: Number.NEGATIVE_INFINITY,
    lateness: newLateness(),
    endOffsetAtLastFetch: Number.POSITIVE_INFINITY,
    parked: undefined,
  }
  state.leader.replicas.set(key, progress)
  return progress
}

export function replicaKey({ nodeId, directoryId }: { readonly nodeId: number; readonly directoryId: string }): string {
  return `${nodeId}/${directoryId}`
}

/** Milliseconds between two announcements of the leader to voters that do not fetch. */
export function announceEveryMs({ fetchTimeoutMs }: RaftState): number {
  return fetchTimeoutMs / 4
}
