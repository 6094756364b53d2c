// The data types of the quorum's core: its options, events, effects and description. The rules are in core/raft.ts and the files beside it.
// The driver performs the effects and delivers the events.
//
// The contract with the driver:
// - One event at a time, from one thread. Effects are performed in order. `step` changes the state in place.
// - *Writes reach the disk in the order of their effects* (saveVote, append, truncate, installSnapshot), or together. A crash may lose the
//   last writes, but never an earlier one without the later ones. So entries of an epoch are never on disk without that epoch.
// - A message waits for the disk only if it depends on a write. The core holds such messages back (a granted vote, a candidacy,
//   a flushed offset) and emits `send` when they may leave.
// - After every step, the driver reads `nextDeadline(state)` and delivers a `tick` at that time. A late tick does no harm.
// - Times are monotonic milliseconds of the clock.
import type { Lateness } from '../env/lateness.ts'
import type { Acknowledged } from './core/acknowledged.ts'
import type { Committed, MarkedEpoch, Split } from './core/history.ts'
import type { VoterChange } from './core/membership.ts'
import type { FetchResponse, RaftMessage, SnapshotChunk, SnapshotId } from './messages.ts'
import type { EntryBatch } from './store.ts'

/** A voter is identified by node id and directory id. A node that returns with an empty disk is no longer a voter. */
export interface Voter {
  readonly nodeId: number
  readonly directoryId: string
  /** The address of the voter's internal listener, if one was given when the voter was added. */
  readonly address?: { readonly host: string; readonly port: number }
}

export interface RaftOptions {
  readonly nodeId: number
  readonly directoryId: string
  /**
   * The voters at the log start offset: those in the snapshot, or the initial voters if there is no snapshot. A node that is not a voter
   * (by id and directory) is an observer.
   */
  readonly voters: readonly Voter[]
  /**
   * A follower considers its leader lost after this long without a response. A leader resigns if a majority has not fetched for 1.5 times
   * as long. Both timeouts grow on a busy machine (src/env/lateness.ts).
   */
  readonly fetchTimeoutMs: number
  /** An election without a winner is retried after a random time between one and two of these timeouts. */
  readonly electionTimeoutMs: number
  /** The Raft state that was read from disk at startup. */
  readonly durable: DurableState
  /** Allows this node to vote although it has lost committed entries, for example after a restore from a backup. Default: false. */
  readonly acceptsOldCopy?: boolean
  /**
   * A random positive id of this process. A leader stores it in the first entry of its epoch, so that two leaders of the same epoch can be
   * told apart (core/history.ts). Default: none.
   */
  readonly mark?: number
  /** True if a broker on this node acts on the committed entries. Default: false. */
  readonly isBroker?: boolean
}

export interface DurableState {
  readonly epoch: number
  /** The node that got the vote in this epoch; -1 if none did. */
  readonly votedFor: number
  /** The newest snapshot; undefined if there is none. */
  readonly snapshot: SnapshotId | undefined
  /** Start offset of the log: 0, or at most the end of the snapshot. */
  readonly startOffset: number
  /** Epoch of the entry before `startOffset`. */
  readonly startEpoch: number
  readonly batches: readonly EntryBatch[]
  /** The last known acknowledged offset of each voter (core/acknowledged.ts). Default: none. */
  readonly acknowledged?: readonly Acknowledged[]
  /** How much of the log was known to be committed. Default: only the snapshot. */
  readonly committed?: Committed | undefined
  /** The epochs of the entries that the snapshot covers. Default: only the epoch of its last entry. */
  readonly epochs?: readonly MarkedEpoch[]
}

/** Reports that node `nodeId` has a conflicting history of the metadata log (core/history.ts). */
export interface OtherHistory extends Split {
  readonly nodeId: number
  /**
   * Which side detected the conflict:
   * - leader: the other node, which is the leader.
   * - follower: this node, because its leader runs an older release that does not check.
   * - voter: this node, in the other node's vote request.
   */
  readonly foundBy: 'leader' | 'follower' | 'voter'
}

export type Role = 'observer' | 'unattached' | 'follower' | 'prospective' | 'candidate' | 'leader'

export type RaftEvent =
  /** The first event, once. The state contains what was on disk; elections and fetching begin. */
  | { readonly type: 'start' }
  /** A message for this node. `from` and `directoryId` are those of the connection. */
  | { readonly type: 'received'; readonly message: RaftMessage }
  | { readonly type: 'tick' }
  /** The write for the `saveVote` effect with these values has finished. Earlier votes need no event of their own. */
  | { readonly type: 'voteSaved'; readonly epoch: number; readonly votedFor: number }
  /** All entries before `endOffset` are on disk. `generation` is the log's truncation count at the start of the write. */
  | { readonly type: 'flushed'; readonly endOffset: number; readonly generation: number }
  /** Leader only. Adds or removes a voter, unless `refusalOf` (core/membership.ts) returns a reason to refuse the change. */
  | { readonly type: 'votersChanged'; readonly change: VoterChange }
  /** Leader only. Each proposal becomes one batch. The driver has computed their offsets from `log.endOffset`. */
  | { readonly type: 'proposed'; readonly proposals: readonly (readonly Uint8Array[])[] }
  /**
   * This node's own snapshot of committed state is on disk. The log now begins at `startOffset`, at most at the end of the snapshot.
   * `startEpoch` is the epoch of the entry before.
   */
  | { readonly type: 'snapshotSaved'; readonly snapshot: SnapshotId; readonly startOffset: number; readonly startEpoch: number }
  /** A peer's process has exited. `refused`: its address refuses connections. `restarted`: a new process listens there. */
  | { readonly type: 'peerLost'; readonly nodeId: number; readonly why: 'refused' | 'restarted' }
  /** A new connection to peer `nodeId` is open. The core resends its last message, which may have been lost with the old connection. */
  | { readonly type: 'peerConnected'; readonly nodeId: number }
  /**
   * A gossip hint: some node claims that `leaderId` leads `epoch`, and that all entries before `committedOffset` are committed. The hint
   * may be stale or wrong.
   */
  | { readonly type: 'hinted'; readonly epoch: number; readonly leaderId: number; readonly committedOffset: number }
  /** Makes a leader check now that a majority still follows it (`majorityFollowedAt` in core/leading.ts). */
  | { readonly type: 'probe' }
  /** The controller is about to compute a large metadata change, or this node has just applied one (core/large-changes.ts). */
  | { readonly type: 'largeChange' }
  /** Discards this node's log if it conflicts with the leader's history (core/history.ts). `voters` are the quorum's initial voters. */
  | { readonly type: 'historyGivenUp'; readonly voters: readonly Voter[] }
  /** Gives up the leadership if this node leads. */
  | { readonly type: 'resign' }

export type RaftEffect =
  /** Write the vote, and report `voteSaved` when it is on disk. After several in a row, the event for the last one is enough. */
  | { readonly type: 'saveVote'; readonly epoch: number; readonly votedFor: number }
  /**
   * Append these batches to the log. They must be readable at once, and become durable with the next disk write. After each disk write, the
   * driver delivers one `flushed` event with the end offset and log generation that the write covered. Appends that arrive during a write
   * are grouped into the next one.
   */
  | { readonly type: 'append'; readonly batches: readonly EntryBatch[] }
  /**
   * Remove all entries from `endOffset` on, which is a batch boundary. The truncation must be written to disk even if no append follows.
   * Later `flushed` events carry the new `generation`.
   */
  | { readonly type: 'truncate'; readonly endOffset: number; readonly generation: number }
  /**
   * Remove the whole log. Store this snapshot instead, and pass it to the listener. The log continues at the snapshot's end offset.
   * When the snapshot is on disk, deliver a `flushed` event with this `generation`.
   */
  | { readonly type: 'installSnapshot'; readonly snapshot: SnapshotId; readonly chunks: readonly Uint8Array[]; readonly generation: number }
  /** Send the message now. It is dropped if it cannot be delivered. */
  | { readonly type: 'send'; readonly message: RaftMessage }
  /**
   * Add the batches from `response.fetchOffset` on (at least one, up to the driver's size limit), and send the response. Drop it if the log
   * is truncated or the epoch changes while the batches are read from disk.
   */
  | { readonly type: 'sendBatches'; readonly response: FetchResponse }
  /** Add the requested snapshot chunk and the chunk count, and send the response. If the snapshot is gone, send `chunkCount` 0. */
  | { readonly type: 'sendChunk'; readonly response: SnapshotChunk }
  /** All entries before this offset are committed (the high watermark, which never goes back). Comes after the append of these entries. */
  | { readonly type: 'committed'; readonly endOffset: number }
  /**
   * Another node has a conflicting history of the log. Emitted repeatedly while the conflict lasts. If `mustYield` is set, this node
   * replicates nothing until the driver delivers `historyGivenUp`.
   */
  | ({ readonly type: 'metOtherHistory' } & OtherHistory)
  /** Epoch, leader or role has changed. A new leader gets it before its first append. */
  | { readonly type: 'leaderChanged'; readonly epoch: number; readonly leaderId: number; readonly isLeader: boolean }

/** The leader's view of the replication progress of one voter or observer. */
export interface ReplicaProgress {
  readonly nodeId: number
  readonly directoryId: string
  isVoter: boolean
  /** The replica's log matches the leader's up to this offset, and is flushed up to it. */
  flushedOffset: number
  /** The replica's log end offset at its last fetch; -1 if it has not fetched in this epoch. */
  endOffset: number
  /** Time of the replica's last request; -Infinity if it has not fetched in this epoch. */
  lastFetchAt: number
  /** Time of the leader's last fetch response to this replica; -Infinity if there was none. */
  respondedAt: number
  /**
   * The latest time at which the replica is proven to have followed this leader. It starts as the time of the election. Each new fetch
   * request moves it to the time of the preceding response.
   */
  followedAt: number
  lastCaughtUpAt: number
  /** Recent delays between a fetch response and the replica's next request. */
  readonly lateness: Lateness
  /** The leader's log end offset at the replica's last fetch. */
  endOffsetAtLastFetch: number
  /** The replica's fetch request, while it waits for new entries or a new high watermark. */
  parked: ParkedFetch | undefined
}

export interface ParkedFetch {
  readonly fetchOffset: number
  readonly lastEpoch: number
  readonly highWatermark: number
  /** Time at which the leader responds even if nothing has changed. */
  readonly until: number
}

/** The result of `describe`: all nodes if this node leads, otherwise only this node. */
export interface RaftDescription {
  readonly leaderId: number
  readonly epoch: number
  readonly highWatermark: number
  readonly replicas: readonly {
    readonly nodeId: number
    readonly directoryId: string
    readonly isVoter: boolean
    /** End offset of the replica's metadata log; -1 if unknown. */
    readonly logEndOffset: number
    /** Time of the replica's last fetch, in monotonic milliseconds; undefined if unknown. */
    readonly lastFetchAt: number | undefined
    readonly lastCaughtUpAt: number | undefined
  }[]
}
