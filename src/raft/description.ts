// Builds the data for DescribeQuorum, with wall-clock times. It lists the observers and all voters, even those that have never fetched.
import type { Clock } from '../env/env.ts'
import type { QuorumDescription, QuorumReplica } from './core/quorum.ts'
import { describe, type RaftState } from './core/raft.ts'

export function describeQuorum(state: RaftState, clock: Clock): QuorumDescription {
  const { leaderId, epoch, highWatermark, replicas } = describe(state)
  const wallMinusMonotonic = clock.wallTime() - clock.now()
  const wall = (at: number | undefined) => (at === undefined ? -1 : Math.floor(wallMinusMonotonic + at))
  const described = replicas.map(({ nodeId, directoryId, isVoter, logEndOffset, lastFetchAt, lastCaughtUpAt }) => {
    return { isVoter, nodeId, directoryId, logEndOffset, lastFetchMs: wall(lastFetchAt), lastCaughtUpMs: wall(lastCaughtUpAt) }
  })
  const voters = state.voters.map(({ nodeId, directoryId }): QuorumReplica => {
    const known = described.find(replica => replica.isVoter && replica.nodeId === nodeId)
    return toQuorumReplica(known ?? { nodeId, directoryId, logEndOffset: -1, lastFetchMs: -1, lastCaughtUpMs: -1 })
  })
  const observers = described
    .filter(replica => !replica.isVoter && !described.some(other => isReplacedBy(replica, other)))
    .map(toQuorumReplica)
  const byId = (a: QuorumReplica, b: QuorumReplica) => a.nodeId - b.nodeId
  return { leaderId, epoch, highWatermark, voters: voters.sort(byId), observers: observers.sort(byId) }
}

/** True if the same node id has since fetched with another directory. The observer's disk was then replaced, and it is not listed. */
function isReplacedBy(observer: QuorumReplica, { nodeId, lastFetchMs }: QuorumReplica): boolean {
  return nodeId === observer.nodeId && lastFetchMs > observer.lastFetchMs
}

function toQuorumReplica({ nodeId, directoryId, logEndOffset, lastFetchMs, lastCaughtUpMs }: QuorumReplica): QuorumReplica {
  return { nodeId, directoryId, logEndOffset, lastFetchMs, lastCaughtUpMs }
}
