// The invariants of one core's state. Scenarios and seeds check them after each step.
import { lastEpochOf } from '../../src/raft/core/log-index.ts'
import { type RaftState, voteIsSaved } from '../../src/raft/core/state.ts'
import { isVoter } from '../../src/raft/voters.ts'
import { Broken } from './checks.ts'

const INVARIANTS = Object.entries<(state: RaftState) => boolean>({
  'savedEpoch <= publicEpoch <= epoch': s => s.disk.savedEpoch <= s.publicEpoch && s.publicEpoch <= s.epoch,
  'only a node that writes its own vote holds its epoch back': s =>
    s.publicEpoch === s.epoch || (s.votedFor === s.nodeId && !voteIsSaved(s)),
  'a saved vote never changes within its epoch': s => s.disk.savedEpoch < s.epoch || [-1, s.votedFor].includes(s.disk.savedVotedFor),
  'a vote is held back only until it is saved': s => s.disk.heldResponses.every(({ to }) => to === s.votedFor && !voteIsSaved(s)),

  'no entry is of a later epoch': s => lastEpochOf(s.log) <= s.epoch,
  'startOffset <= highWatermark <= endOffset': s => s.log.startOffset <= s.highWatermark && s.highWatermark <= s.log.endOffset,
  'flushedOffset <= endOffset': s => s.log.flushedOffset <= s.log.endOffset,
  'the snapshot reaches the log, and is committed': ({ snapshot, log, highWatermark }) =>
    log.startOffset <= (snapshot?.endOffset ?? 0) && (snapshot?.endOffset ?? 0) <= highWatermark,
  'the history ends with the epoch of the log': s => (s.history.epochs.at(-1)?.epoch ?? 0) === lastEpochOf(s.log),
  'the epochs of the history ascend': ({ history: { epochs } }) =>
    epochs.every(({ epoch, startOffset }, i) => i === 0 || (epoch > epochs[i - 1]!.epoch && startOffset > epochs[i - 1]!.startOffset)),
  'the log has all entries that were stored as committed': s => s.history.storedOffset <= s.log.endOffset,

  'the last voter set is in force': s => s.voters === s.voterSets.at(-1)!.voters,
  'a voter is needed, or in one of the voter sets': s => s.isVoter === (s.isNeeded || s.voterSets.some(({ voters }) => isVoter(voters, s))),
  'a node is an observer or a voter': s => (s.role === 'observer') !== s.isVoter,

  'a voter knows a leader if it leads or follows': s =>
    !s.isVoter || (s.leaderId !== -1) === (s.role === 'leader' || s.role === 'follower'),
  'a voter without a leader plans an election': s =>
    !s.isVoter || s.leaderId !== -1 || s.voters.length === 1 || Number.isFinite(s.election.dueAt),
  'a node with a leader holds no election': s => s.leaderId === -1 || (s.election.votes.size === 0 && !Number.isFinite(s.election.dueAt)),
  'a candidate has voted for itself': s => s.role !== 'candidate' || s.votedFor === s.nodeId,
  'votes count only beside the own saved vote': s => s.election.votes.size === 0 || (s.votedFor === s.nodeId && voteIsSaved(s)),
  'a follower has a deadline, and plans a request': s =>
    s.role !== 'follower' || Number.isFinite(s.follower.fetchDeadline + s.follower.nextRequestAt),

  'only the leader names itself': s => (s.role === 'leader') === (s.leaderId === s.nodeId),
  'a leader has its saved vote, and an entry of its epoch': s =>
    s.role !== 'leader' || (s.votedFor === s.nodeId && voteIsSaved(s) && lastEpochOf(s.log) === s.epoch),
  'a leader counts only voters, and only entries of its log': s =>
    s.role !== 'leader' ||
    [...s.leader.replicas.values()].every(each => each.isVoter === isVoter(s.voters, each) && each.flushedOffset <= s.log.endOffset),
  'only a leader holds requests, or watches an entry': s =>
    s.role === 'leader' || (s.leader.watched === undefined && [...s.leader.replicas.values()].every(({ parked }) => parked === undefined)),
})

/** @throws Broken */
export function checkState(state: RaftState): void {
  for (const [name, holds] of INVARIANTS)
    if (!holds(state)) throw new Broken(`node ${state.nodeId}, ${state.role} in epoch ${state.epoch}, violates: ${name}`)
}
