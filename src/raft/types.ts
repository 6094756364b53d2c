// The data types of the quorum's core: its options, events, effects and description. The rules are in core/raft.ts and the files beside it.
// The driver performs the effects and delivers the events.
//
// The contract with the driver:
// - One event at a time, from one thread. Effects are performed in order. `step` changes the state in place.
// - *Writes reach the disk in the order of their effects* (saveVote, append, truncate, installSnapshot), or together. A crash may lose the
//   last writes, but never an earlier one without the later ones. So entries of an epoch are never on disk without that epoch.
// - Only what depends on a write waits for the disk. The core holds such messages back (a granted vote, a candidacy,
//   a flushed offset) and emits `send` when they may leave.
// - After every step, the driver reads `nextDeadline(state)` and delivers a `tick` at that time. A later one does no harm.
// - Times are monotonic milliseconds of the clock.
import type { Lateness } from '../env/lateness.ts'
import type { Acknowledged } from './core/acknowledged.ts'
import type { Committed, MarkedEpoch, Split } from './core/history.ts'
import type { VoterChange } from './core/membership.ts'
import type { FetchResponse, RaftMessage, SnapshotChunk, SnapshotId } from './messages.ts'
import type { EntryBatch } from './store.ts'

/** A voter is identified by both ids: a blank node with an old node id is not a voter. */
export interface Voter {
  readonly nodeId: number
  readonly directoryId: string
  /** Its internal address, if that was given when it was added. */
  readonly address?: { readonly host: string; readonly port: number }
}

export interface RaftOptions {
  readonly nodeId: number
  readonly directoryId: string
  /**
   * The voters in force where the log begins: those of the snapshot, otherwise those with which the quorum was formed.
   * If this node with its directory is not one of them, it is an observer.
   */
  readonly voters: readonly Voter[]
  /**
   * A follower considers its leader lost after this time without an answer.
   * A leader resigns if a majority has not fetched for 1.5 times this time. Both grow on a busy machine (src/env/lateness.ts).
   */
  readonly fetchTimeoutMs: number
  /** An election that is not decided is repeated after this time plus a random part of it. */
  readonly electionTimeoutMs: number
  /** The state on disk at the start. */
  readonly durable: DurableState
  /** Allows this node to vote although its data directory is an old copy (core/acknowledged.ts). Default: false. */
  readonly acceptsOldCopy?: boolean
  /** A random positive integer that identifies this process in the epochs that it leads (core/history.ts). Default: none. */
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
  /** How much each voter had on disk, as this node knew it last. Default: nothing is known. */
  readonly acknowledged?: readonly Acknowledged[]
  /** How much of the log was known to be committed. Default: only the snapshot. */
  readonly committed?: Committed | undefined
  /** The epochs that the snapshot has replaced. Default: only that of its last entry is known. */
  readonly epochs?: readonly MarkedEpoch[]
}

/** Another node has another history of the log. */
export interface OtherHistory extends Split {
  readonly nodeId: number
  /** leader: that node has compared the histories · follower: it leads, but is of an older release · voter: it is a candidate. */
  readonly foundBy: 'leader' | 'follower' | 'voter'
}

export type Role = 'observer' | 'unattached' | 'follower' | 'prospective' | 'candidate' | 'leader'

export type RaftEvent =
  /** The first event, once. The state contains what was on disk; elections and fetching begin. */
  | { readonly type: 'start' }
  /** A message for this node. `from` and `directoryId` are those of the connection. */
  | { readonly type: 'received'; readonly message: RaftMessage }
  | { readonly type: 'tick' }
  /** The last saveVote with these values is on disk. Earlier votes need no event of their own. */
  | { readonly type: 'voteSaved'; readonly epoch: number; readonly votedFor: number }
  /** All entries before this offset are on disk. `generation` is that of the log when the write began. */
  | { readonly type: 'flushed'; readonly endOffset: number; readonly generation: number }
  /** Leader only. Has no effect if `refusalOf` (core/membership.ts) returns a reason. */
  | { readonly type: 'votersChanged'; readonly change: VoterChange }
  /** Leader only. Each proposal becomes one batch, and no payload is empty. The driver has computed their offsets from `log.endOffset`. */
  | { readonly type: 'proposed'; readonly proposals: readonly (readonly Uint8Array[])[] }
  /**
   * This node's own snapshot of committed state is on disk. The log now begins at `startOffset`, at most at the end of the snapshot.
   * `startEpoch` is the epoch of the entry before.
   */
  | { readonly type: 'snapshotSaved'; readonly snapshot: SnapshotId; readonly startOffset: number; readonly startEpoch: number }
  /** `refused`: nothing listens at its address any more. `restarted`: another process answered there. */
  | { readonly type: 'peerLost'; readonly nodeId: number; readonly why: 'refused' | 'restarted' }
  /** There is a new connection to the node. Earlier messages may be lost, so they are repeated. */
  | { readonly type: 'peerConnected'; readonly nodeId: number }
  /**
   * Information from outside the quorum's own messages, from any node: it may be old or wrong.
   * It says that `leaderId` leads `epoch` and that all entries before `committedOffset` are committed.
   */
  | { readonly type: 'hinted'; readonly epoch: number; readonly leaderId: number; readonly committedOffset: number }
  /** A leader makes the voters show soon that they still follow (`majorityFollowedAt` in core/leading.ts). */
  | { readonly type: 'probe' }
  /** The leader is about to decide on a large change (core/large-changes.ts). */
  | { readonly type: 'largeChange' }
  /** Empties the log, if the leader has another history. `voters` are those with which the quorum was formed. */
  | { readonly type: 'historyGivenUp'; readonly voters: readonly Voter[] }
  /** Gives up the leadership if this node leads. */
  | { readonly type: 'resign' }

export type RaftEffect =
  /** Write the vote, and report `voteSaved` when it is on disk. After several in a row, the event for the last one is enough. */
  | { readonly type: 'saveVote'; readonly epoch: number; readonly votedFor: number }
  /**
   * Add these batches to the log. They can be read at once, and are on disk when the next write ends.
   * Each write, whatever it contains, ends with one `flushed` event that has the end offset and the generation of the log that it covered.
   * Appends during a write go into the next one together.
   */
  | { readonly type: 'append'; readonly batches: readonly EntryBatch[] }
  /**
   * Remove all entries from `endOffset` on (the end of a batch). The removal needs a write even if nothing follows.
   * The log then has this generation.
   */
  | { readonly type: 'truncate'; readonly endOffset: number; readonly generation: number }
  /**
   * Remove the whole log. The state is now this snapshot (pass it to the listener), and the log continues at its end.
   * Ends with `flushed` for this generation, like any write.
   */
  | { readonly type: 'installSnapshot'; readonly snapshot: SnapshotId; readonly chunks: readonly Uint8Array[]; readonly generation: number }
  /** Send the message now. It is dropped if it cannot be delivered. */
  | { readonly type: 'send'; readonly message: RaftMessage }
  /**
   * Send the answer with the batches from `answer.fetchOffset` on: at least one, up to a limit of the driver.
   * If they must be read from disk first, and the log's generation or the node's epoch has changed by then, send nothing.
   */
  | { readonly type: 'sendBatches'; readonly response: FetchResponse }
  /** Send the answer with that chunk of the snapshot and the number of chunks. If the snapshot no longer exists, send `chunkCount` 0. */
  | { readonly type: 'sendChunk'; readonly response: SnapshotChunk }
  /** All entries before this offset are committed (the high watermark, which never goes back). Comes after the append of these entries. */
  | { readonly type: 'committed'; readonly endOffset: number }
  /** Repeated for as long as it holds. With `mustYield`, this node takes no part until the event `historyGivenUp`. */
  | ({ readonly type: 'metOtherHistory' } & OtherHistory)
  /** Epoch, leader or role has changed. A new leader gets it before its first append. */
  | { readonly type: 'leaderChanged'; readonly epoch: number; readonly leaderId: number; readonly isLeader: boolean }

/** The leader's data about another node. */
export interface ReplicaProgress {
  readonly nodeId: number
  readonly directoryId: string
  isVoter: boolean
  /** Its log agrees with ours up to this offset, and all of that is on its disk. */
  flushedOffset: number
  /** End offset of its log at its last fetch; -1 if it has not fetched in this epoch. */
  endOffset: number
  /** -Infinity if it has not fetched in this epoch. */
  lastFetchAt: number
  /** Time of our last answer to a fetch request, after which it can fetch again; -Infinity if there was none. */
  respondedAt: number
  /** Time at which it was last known to follow us: that of the election, or of our last answer after which it fetched again. */
  followedAt: number
  lastCaughtUpAt: number
  /** How long after our answers its next fetch requests came. */
  readonly lateness: Lateness
  /** End offset of our log when it fetched last. */
  endOffsetAtLastFetch: number
  /** Its fetch request that waits for a change. */
  parked: ParkedFetch | undefined
}

export interface ParkedFetch {
  readonly fetchOffset: number
  readonly lastEpoch: number
  readonly highWatermark: number
  /** Time at which it is answered at the latest. */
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
    /** -1 if unknown. */
    readonly logEndOffset: number
    /** Monotonic milliseconds; undefined if unknown. */
    readonly lastFetchAt: number | undefined
    readonly lastCaughtUpAt: number | undefined
  }[]
}
