// The state of the core: plain data that only the rules change. The driver reads it but never writes it.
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
  /** The voters in force: the last set in `voterSets`. */
  voters: readonly Voter[]
  /**
   * True if this node, with its directory, is in any set of `voterSets`. If its removal is not committed yet,
   * it may be the only node that can be elected (thesis §4.2.2).
   */
  isVoter: boolean
  /** The voter sets in the log, oldest first: the one that was in force at the high watermark, and all later ones. */
  voterSets: VoterSet[]
  readonly fetchTimeoutMs: number
  readonly electionTimeoutMs: number

  role: Role
  epoch: number
  /** The node that got this node's vote in `epoch`; -1 if none did. */
  votedFor: number
  /**
   * The epoch in this node's messages: the highest one that is on its disk, or that another node has sent. It is `epoch`, except while
   * a candidate writes its own vote. So a candidate whose disk hangs does not end the epoch of the others.
   */
  publicEpoch: number
  /** Leader of `epoch`; -1 if it is unknown or lost. */
  leaderId: number
  readonly log: LogIndex
  /** The last snapshot of committed state; undefined if there is none. */
  snapshot: SnapshotId | undefined
  highWatermark: number

  /** Time of the last step. A long time since then means that this process was paused. */
  lastStepAt: number
  /** How late this node's ticks and the answers of its leaders came. */
  readonly lateness: Lateness
  /** Until this time, long delays are expected on every node (large-changes.ts). */
  largeChangeUntil: number
  /** Nodes whose address refused a connection and that have sent nothing since. */
  readonly gone: Set<number>

  /** How much of the committed log each voter had on disk, by `id/directory` (acknowledged.ts). */
  readonly acknowledged: Map<string, Acknowledged>
  readonly acceptsOldCopy: boolean
  /**
   * This directory once had all entries before this offset on disk, but no longer had them when it was informed of that;
   * 0 if it lost nothing.
   */
  lostOffset: number
  readonly history: HistoryState

  /** The content of the last `leaderChanged` effect. */
  announced: { readonly epoch: number; readonly leaderId: number; readonly isLeader: boolean }

  readonly disk: DiskState
  readonly election: ElectionState
  readonly preferences: PreferenceState
  readonly follower: FollowerState
  readonly leader: LeaderState
}

/** The writes of this node that are finished, and those that are not. */
interface DiskState {
  /** Epoch of the vote that is on disk. */
  savedEpoch: number
  /** The node that got the vote that is on disk; -1 if none did. */
  savedVotedFor: number
  /** Time at which the last epoch or vote was given to the disk. */
  savingSince: number
  /** Granted votes that are sent when the vote is on disk. */
  heldResponses: RaftMessage[]
  /** Time since which the disk has had work and has finished none; Infinity while it has none. */
  writingSince: number
  /** Duration of the longest recent write, in milliseconds. It is halved with each write. */
  longWriteMs: number
}

/** A voter without a leader (election.ts). */
interface ElectionState {
  /** Time at which it starts an election, or gives up the current one. Infinity: never. */
  dueAt: number
  /** Time at which voters that did not answer in this round are asked again. */
  resendAt: number
  /** Voters that granted their vote in this round. */
  readonly granted: Set<number>
  /** Voters that refused their vote in this round. */
  readonly refused: Set<number>
  /**
   * The voters that have voted for this node in this epoch, itself included once its vote is on disk. A vote also counts after its round
   * has timed out. Empty once the epoch has had a leader.
   */
  readonly votes: Set<number>
  /** The node that still leads `publicEpoch` while this candidate writes its own vote; -1 if none is known. */
  lingeringLeaderId: number
}

/** Decides when elections are held, and which voter goes first (preferences.ts). No safety rule reads it. */
interface PreferenceState {
  /** True if the leader is known to be gone, not just silent. Then elections are repeated quickly. Ends when a leader is followed. */
  isLeaderGone: boolean
  /** The voters for whose sake this one has ended a round of pre-votes, and that have not answered it since. Ends with the epoch. */
  readonly endedRoundFor: Set<number>
  /** Number of epochs that this node has entered since it last knew a leader. */
  epochsWithoutLeader: number
  /** Until this time, the vote that this node has sent may be about to decide the election. */
  awaitsResultUntil: number
  /** The leaders that this process has known, the latest first. */
  formerLeaderIds: readonly number[]
  /** Until this time the latest of them get no pre-vote. */
  prefersOthersUntil: number
  /** Time at which this node last lost a leader, or its own leadership. */
  leaderLostAt: number
}

/** A follower or an observer (following.ts). */
export interface FollowerState {
  /** Follower: time at which the leader counts as lost. Observer: time at which it looks for another leader. */
  fetchDeadline: number
  /** True while a request to the leader is unanswered. */
  isRequestInFlight: boolean
  /** Time at which the next request is sent. */
  nextRequestAt: number
  /**
   * True if a hint has already repeated the unanswered request. It does so only once,
   * because each request replaces the one before and restarts its wait for a change.
   */
  wasRepeatedOnHint: boolean
  /** True if the leader has answered in this epoch. */
  hasFetched: boolean
  /** Time of the leader's last answer. Only valid with `hasFetched`. */
  lastResponseAt: number
  /** The snapshot that is being received, and its chunks so far. */
  receiving: { readonly snapshot: SnapshotId; readonly chunks: Uint8Array[] } | undefined
  /** The last leader followed in this epoch, even if it is lost now; -1 if there was none. */
  lastLeaderId: number
  /** The node that others named as the leader and that was asked whether it is; -1: none. Its own answer makes it the leader. */
  namedLeaderId: number
  /** Index of the voter that is asked next who leads. */
  nextVoter: number
}

/** The leader (leading.ts). */
interface LeaderState {
  /** The other nodes, by `id/directory`. */
  readonly replicas: Map<string, ReplicaProgress>
  /** Time at which voters that do not fetch learn who leads. */
  announceAt: number
  /** Time from which the silence of voters counts. */
  silenceCountsFrom: number
  /** Time of the last `probe` event. */
  probedAt: number
  /** The recent times in which no node fetched. */
  silences: Lateness
  /** Time of its last append. */
  appendedAt: number
  /** An entry that is not committed yet, or not on its own disk (stalls.ts); undefined if there is none. */
  watched: WatchedEntry | undefined
  /** Until that time, an entry may take this many times as long to reach the voters. It outlasts the leadership. */
  backOff: { readonly times: number; readonly until: number }
}

/** The input of a rule: the state, the time and randomness. The rule adds its effects to `effects`. */
export interface Step {
  readonly state: RaftState
  readonly now: number
  readonly random: Random
  readonly effects: RaftEffect[]
}

/** The delay with which ticks and answers of the leader come repeatedly, or are expected to come; 0 on a machine that is not busy. */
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
  assert(lastEpochOf(log) <= durable.epoch, `the log holds epoch ${lastEpochOf(log)}, the vote is of ${durable.epoch}`)
  const hadOffset = durable.acknowledged?.find(each => isSameVoter(each, o))?.offset ?? 0
  return {
    nodeId: o.nodeId,
    directoryId: o.directoryId,
    voters,
    isVoter: votes,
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
