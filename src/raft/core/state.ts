// The state of one Raft node, as plain data. Only the functions in this folder change it. The driver (../driver.ts) only reads it.
import type { Random } from '../../env/env.ts'
import { type Lateness, newLateness, repeatedDelayMs } from '../../env/lateness.ts'
import { assert } from '../../util/assert.ts'
import type { RaftMessage, SnapshotId } from '../messages.ts'
import type { DurableState, RaftEffect, RaftOptions, ReplicaProgress, Role, Voter } from '../types.ts'
import { isSameVoter, isVoter, type VoterSet } from '../voters.ts'
import type { Acknowledged } from './acknowledged.ts'
import { type HistoryState, newHistory } from './history.ts'
import { appendTo, type LogIndex, lastEpochOf } from './log-index.ts'
import { replicaKey } from './replica-progress.ts'
import type { WatchedEntry } from './stalls.ts'
import { voterSetsOf } from './voter-sets.ts'

export interface RaftState {
  readonly nodeId: number
  readonly directoryId: string
  /** The current voters: the last set in `voterSets`. */
  voters: readonly Voter[]
  /**
   * True if this node (id and directory) is in any set of `voterSets`. A removed voter stays electable until its removal is committed,
   * because it may be the only node whose log is new enough to win (Raft thesis §4.2.2). Also true with `isNeeded`.
   */
  isVoter: boolean
  /** True if this node is in no voter set, but may be the only one that can win an election (election.ts). Until the next commit. */
  isNeeded: boolean
  /** The last committed voter set, followed by the uncommitted ones in log order. */
  voterSets: VoterSet[]
  readonly fetchTimeoutMs: number
  readonly electionTimeoutMs: number

  role: Role
  epoch: number
  /** The node that got this node's vote in `epoch`; -1 if none did. */
  votedFor: number
  /**
   * The epoch that this node puts into its messages: the highest epoch that it has saved to disk or received from another node. It is lower
   * than `epoch` only while a candidate is still saving its own vote. So a candidate with a hung disk cannot force the other nodes into a
   * new epoch.
   */
  publicEpoch: number
  /** Leader of `epoch`; -1 if it is unknown, or has timed out, exited or resigned. */
  leaderId: number
  readonly log: LogIndex
  /** The last snapshot of committed state; undefined if there is none. */
  snapshot: SnapshotId | undefined
  highWatermark: number

  /** Time of the last call of `step`. A long gap between two calls means that this process was paused. */
  lastStepAt: number
  /** Recent delays of this node's timers and of the leader's responses. Repeated delays lengthen the timeouts. */
  readonly lateness: Lateness
  /** Until this time, timeouts are longer because the nodes are busy with a large metadata change (large-changes.ts). */
  largeChangeUntil: number
  /** Nodes whose address refused a connection and that have sent nothing since, and voters whose node has come back with another disk. */
  readonly gone: Set<number>

  /** For each voter, the highest committed offset that it is known to have flushed. The key is `id/directory` (acknowledged.ts). */
  readonly acknowledged: Map<string, Acknowledged>
  readonly acceptsOldCopy: boolean
  /**
   * Set when this node learns that its data directory is an old copy, such as a restored backup: the offset up to which it had acknowledged
   * entries before. 0 if no loss is known.
   */
  lostOffset: number
  readonly history: HistoryState

  /** The epoch and leader that were last reported to the driver, in a `leaderChanged` effect. */
  announced: { readonly epoch: number; readonly leaderId: number; readonly isLeader: boolean }

  readonly disk: DiskState
  readonly election: ElectionState
  readonly preferences: PreferenceState
  readonly follower: FollowerState
  readonly leader: LeaderState
}

/** Tracks which of this node's writes have reached the disk. */
interface DiskState {
  /** Epoch of the vote that is on disk. */
  savedEpoch: number
  /** The `votedFor` that is on disk; -1 for no vote. */
  savedVotedFor: number
  /** Time at which the last write of the epoch and vote was started. */
  savingSince: number
  /** Responses that grant a vote. They are held back until the vote is on disk. */
  heldResponses: RaftMessage[]
  /** Time since which writes have been pending and none has finished; Infinity if no write is pending. */
  writingSince: number
  /** Duration of the slowest recent write, in milliseconds. It decays by half with each later write. */
  longWriteMs: number
}

/** The election state of a voter that has no leader (election.ts). */
interface ElectionState {
  /** Time at which this voter starts an election, or abandons the current one. Infinity: never. */
  dueAt: number
  /** Time at which the vote or pre-vote request is resent to the voters that have not responded. */
  resendAt: number
  /** Voters that granted their vote in this round. */
  readonly granted: Set<number>
  /** Voters that refused their vote in this round. */
  readonly refused: Set<number>
  /**
   * The voters that have voted for this node in this epoch, including itself once its own vote is on disk. Unlike `granted`, this set
   * survives an election timeout, so late votes still count. It is cleared when the epoch gets a leader.
   */
  readonly votes: Set<number>
  /** The leader of the previous epoch, if it is still active while this candidate saves its own vote; otherwise -1. */
  lingeringLeaderId: number
}

/** State that decides when elections start, and which voter tries first (preferences.ts). Safety does not depend on it. */
interface PreferenceState {
  /** True if the leader has exited or resigned, rather than timed out. Elections are then retried quickly, until there is a leader. */
  isLeaderGone: boolean
  /**
   * The rival candidates for which this node has abandoned its own pre-vote round (`endRoundForLowerId`). A rival is removed when it
   * responds to a pre-vote request. A new epoch clears the set.
   */
  readonly endedRoundFor: Set<number>
  /** Number of epochs that this node has entered since it last knew a leader. */
  epochsWithoutLeader: number
  /** Until this time, this node refuses pre-votes, because the vote that it has just sent may still decide the current election. */
  awaitsResultUntil: number
  /** Until this time, another voter counts as saving its vote, because its response to a pre-vote said so. */
  othersVoteUntil: number
  /** The leaders that this process has known, the latest first. */
  formerLeaderIds: readonly number[]
  /** Until this time, this node refuses pre-votes to the most recent leaders, so that another voter wins. */
  prefersOthersUntil: number
  /** Time at which this node last lost a leader, or its own leadership. */
  leaderLostAt: number
}

/** The fetch state of a follower or an observer (following.ts). */
export interface FollowerState {
  /** If the leader has not responded by this time, a follower prepares an election, and an observer looks for another leader. */
  fetchDeadline: number
  /** True while a request to the leader awaits its response. */
  isRequestInFlight: boolean
  /** Time at which the next request for entries, or for a part of a snapshot, is sent. */
  nextRequestAt: number
  /**
   * True if a gossip hint has already made this node resend the request in flight. That is allowed only once, because each new fetch
   * request replaces the parked one at the leader and restarts its wait.
   */
  wasRepeatedOnHint: boolean
  /** True if the leader has responded to a fetch request in this epoch. */
  hasFetched: boolean
  /** Time of the leader's last response. Only valid with `hasFetched`. */
  lastResponseAt: number
  /** The snapshot that is being received, and its chunks so far. */
  receiving: { readonly snapshot: SnapshotId; readonly chunks: Uint8Array[] } | undefined
  /** The last leader followed in this epoch, even if it is lost now; -1 if there was none. */
  lastLeaderId: number
  /** The node to which this node has sent a fetch, to check whether it is the leader; -1 if none. A successful response confirms it. */
  namedLeaderId: number
  /** Round-robin counter that picks the next voter to ask who the leader is. */
  nextVoter: number
}

/** The state that only a leader uses (leading.ts). */
interface LeaderState {
  /** The replication progress of the other voters and the observers, by `id/directory`. */
  readonly replicas: Map<string, ReplicaProgress>
  /** Earliest time at which BeginQuorumEpoch is resent to voters that do not fetch. */
  announceAt: number
  /** The check-quorum timeout runs from this time at the earliest. An election, a voter change or a process pause resets it. */
  silenceCountsFrom: number
  /** The last time at which this leader began to check that a majority still follows it, by making all replicas fetch again at once. */
  probedAt: number
  /** The lengths of recent gaps in which the leader received no fetch request from any node. */
  silences: Lateness
  /** Time of the leader's last append. */
  appendedAt: number
  /** The entry that the leader is timing to detect a stall (stalls.ts); undefined if all entries are committed and flushed. */
  watched: WatchedEntry | undefined
  /** Set when this node resigns because of a stall. Up to `until`, the time allowed for replicating an entry is multiplied by `times`. */
  backOff: { readonly times: number; readonly until: number }
}

/** The context of one call of `step`: the state, the time and a source of randomness. Functions add their effects to `effects`. */
export interface Step {
  readonly state: RaftState
  readonly now: number
  readonly random: Random
  readonly effects: RaftEffect[]
}

/**
 * How late this node's timers and the leader's responses have repeatedly been, in milliseconds. Timeouts grow with this value. It is 0 on
 * an idle machine, and at least one fetch timeout during a large metadata change.
 */
export function delayOf({ lateness, lastStepAt, largeChangeUntil, fetchTimeoutMs }: RaftState): number {
  return Math.max(repeatedDelayMs(lateness, lastStepAt), lastStepAt < largeChangeUntil ? fetchTimeoutMs : 0)
}

export function voteIsSaved({ epoch, votedFor, disk: { savedEpoch, savedVotedFor } }: RaftState): boolean {
  return epoch === savedEpoch && votedFor === savedVotedFor
}

/** @throws AssertionError if the data from the disk is inconsistent */
export function createRaft(o: RaftOptions): RaftState {
  const { durable } = o
  const voterSets: VoterSet[] = [{ offset: -1, voters: o.voters }, ...voterSetsOf(durable.batches)]
  const { voters } = voterSets.at(-1)!
  const votes = voterSets.some(set => isVoter(set.voters, o))
  const log: LogIndex = {
    startOffset: durable.startOffset,
    startEpoch: durable.startEpoch,
    endOffset: durable.startOffset,
    flushedOffset: durable.startOffset,
    generation: 0,
    epochs: [],
  }
  for (const { baseOffset, epoch, payloads } of durable.batches) appendTo(log, { baseOffset, epoch, count: payloads.length })
  log.flushedOffset = log.endOffset
  assert(lastEpochOf(log) <= durable.epoch, `metadata log epoch ${lastEpochOf(log)} is above the stored vote's epoch ${durable.epoch}`)
  const hadOffset = durable.acknowledged?.find(each => isSameVoter(each, o))?.offset ?? 0
  return {
    nodeId: o.nodeId,
    directoryId: o.directoryId,
    voters,
    isVoter: votes,
    isNeeded: false,
    voterSets,
    fetchTimeoutMs: o.fetchTimeoutMs,
    electionTimeoutMs: o.electionTimeoutMs,
    role: votes ? 'unattached' : 'observer',
    epoch: durable.epoch,
    votedFor: durable.votedFor,
    publicEpoch: durable.epoch,
    leaderId: -1,
    log,
    snapshot: durable.snapshot,
    highWatermark: durable.snapshot?.endOffset ?? 0,
    lastStepAt: Number.NaN,
    lateness: newLateness(),
    largeChangeUntil: Number.NEGATIVE_INFINITY,
    gone: new Set(),
    acknowledged: new Map(durable.acknowledged?.map(each => [replicaKey(each), each])),
    acceptsOldCopy: o.acceptsOldCopy ?? false,
    lostOffset: hadOffset > log.endOffset ? hadOffset : 0,
    history: newHistory(o),
    announced: { epoch: -1, leaderId: -1, isLeader: false },
    ...newGroups(durable),
  }
}

function newGroups(durable: DurableState): Pick<RaftState, 'disk' | 'election' | 'preferences' | 'follower' | 'leader'> {
  return {
    disk: {
      savedEpoch: durable.epoch,
      savedVotedFor: durable.votedFor,
      savingSince: 0,
      heldResponses: [],
      writingSince: Number.POSITIVE_INFINITY,
      longWriteMs: 0,
    },
    election: {
      dueAt: Number.POSITIVE_INFINITY,
      resendAt: Number.POSITIVE_INFINITY,
      granted: new Set(),
      refused: new Set(),
      votes: new Set(),
      lingeringLeaderId: -1,
    },
    preferences: {
      isLeaderGone: false,
      endedRoundFor: new Set(),
      epochsWithoutLeader: 0,
      awaitsResultUntil: Number.NEGATIVE_INFINITY,
      othersVoteUntil: Number.NEGATIVE_INFINITY,
      formerLeaderIds: [],
      prefersOthersUntil: Number.NEGATIVE_INFINITY,
      leaderLostAt: Number.NEGATIVE_INFINITY,
    },
    follower: {
      fetchDeadline: Number.POSITIVE_INFINITY,
      isRequestInFlight: false,
      nextRequestAt: Number.POSITIVE_INFINITY,
      wasRepeatedOnHint: false,
      hasFetched: false,
      lastResponseAt: Number.NEGATIVE_INFINITY,
      receiving: undefined,
      lastLeaderId: -1,
      namedLeaderId: -1,
      nextVoter: 0,
    },
    leader: {
      replicas: new Map(),
      announceAt: Number.POSITIVE_INFINITY,
      silenceCountsFrom: 0,
      probedAt: Number.NEGATIVE_INFINITY,
      silences: newLateness(),
      appendedAt: 0,
      watched: undefined,
      backOff: { times: 1, until: 0 },
    },
  }
}
