// The Raft messages between voters and observers. Each is a one-way message that may safely be lost, delayed, duplicated or reordered: a
// response identifies its request, and a node that gets no response retries. The `type` of a response ends in `Answer`, as in
// `voteAnswer`.
// Sources: KIP-595 (Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch), KIP-630 (FetchSnapshot), KIP-996 (pre-vote).
// Difference from Kafka: a follower reports its flushed offset separately from its fetch offset, so a fetch never waits for the disk.
import type { Acknowledged } from './core/acknowledged.ts'
import type { History, Split } from './core/history.ts'
import type { EntryBatch } from './store.ts'

/** The fields that all messages have. `from` and `directoryId` are not sent: the receiver takes them from the connection's handshake. */
interface Envelope {
  readonly from: number
  /** The sender's data directory. A voter is identified by its node id and its directory. */
  readonly directoryId: string
  readonly to: number
  /** The sender's epoch when it sent the message. A candidate sends its new epoch only when that is on its disk. */
  readonly epoch: number
}

interface LogAndVoter {
  /** Epoch of the last entry in the candidate's log. */
  readonly lastEpoch: number
  /** End offset of the candidate's log. */
  readonly endOffset: number
  /** The directory id that the candidate expects the receiver to have. A node with the same node id but a new disk must not vote. */
  readonly voterDirectoryId: string
  /**
   * The committed offset that the receiver is known to have flushed in the past. If the receiver's log is shorter now, it has lost data.
   * Missing if the candidate knows no such offset, or runs an older release.
   */
  readonly voterHadOffset?: number
  /** A summary of the candidate's log (core/history.ts). Older releases do not send it. */
  readonly history?: History
}

/**
 * "Would you vote for me in the next epoch?" The receiver changes nothing, except that it enters the sender's epoch if its own is older.
 */
export interface PreVote extends Envelope, LogAndVoter {
  readonly type: 'preVote'
}

export interface PreVoteResponse extends Envelope {
  readonly type: 'preVoteAnswer'
  readonly granted: boolean
  /** Leader of `epoch`; -1 if unknown. */
  readonly leaderId: number
  /** True if the sender refuses because its vote in `epoch` is still being saved or delivered. Not set if its disk has stalled. */
  readonly isVoting?: boolean
}

/** "Vote for me in this epoch." Sent after the candidate's own vote is on disk. */
export interface Vote extends Envelope, LogAndVoter {
  readonly type: 'vote'
}

/** The response to a vote request. A voter that grants its vote saves it to disk before it responds. */
export interface VoteResponse extends Envelope {
  readonly type: 'voteAnswer'
  readonly granted: boolean
  readonly leaderId: number
}

/** Announces that the sender is the leader of `epoch`. The leader resends it to voters that do not fetch. */
export interface BeginQuorumEpoch extends Envelope {
  readonly type: 'beginQuorumEpoch'
  /** True if the leader is starting a large metadata change (core/large-changes.ts). Older releases do not send it. */
  readonly hasLargeChange?: boolean
}

/** The leader of `epoch` has resigned. The first voter in `successors` starts an election at once, the others one after another. */
export interface EndQuorumEpoch extends Envelope {
  readonly type: 'endQuorumEpoch'
  readonly successors: readonly number[]
}

/** A follower or observer requests new entries. The leader responds when its log or high watermark moves, or after a short wait. */
export interface Fetch extends Envelope {
  readonly type: 'fetch'
  /** End offset of the sender's log, flushed or not. */
  readonly fetchOffset: number
  /** Epoch of the entry before `fetchOffset`; 0 at the very beginning. */
  readonly lastEpoch: number
  /** The sender has flushed all entries before this offset to disk. At most `fetchOffset`. */
  readonly flushedOffset: number
  readonly highWatermark: number
  /** A summary of the sender's log (core/history.ts). Older releases do not send it. */
  readonly history?: History
}

/** Reports a new flushed offset while the fetch request is parked at the leader. It needs no response: the next fetch repeats it. */
export interface FlushReport extends Envelope {
  readonly type: 'flushReport'
  readonly fetchOffset: number
  readonly lastEpoch: number
  readonly flushedOffset: number
}

/**
 * The response to a Fetch or FetchSnapshot request that has the wrong epoch, or that was sent to a node that is not the leader. It carries
 * the epoch and the leader that the responding node knows.
 */
export interface FetchRefused extends Envelope {
  readonly type: 'fetchRefused'
  readonly leaderId: number
}

/** The response to a fetch request. Only the leader of `epoch` sends it, and only for a request of the same epoch. */
export interface FetchResponse extends Envelope {
  readonly type: 'fetchAnswer'
  /** Copied from the request. The response is valid only while the follower's log still ends at this offset. */
  readonly fetchOffset: number
  readonly lastEpoch: number
  readonly highWatermark: number
  /**
   * The leader's largest epoch that is not above the request's `lastEpoch`, and the end of that epoch in the leader's log.
   * Null if the logs agree up to `fetchOffset`.
   */
  readonly diverging: { readonly epoch: number; readonly endOffset: number } | null
  /** If not null, the follower needs entries that exist only in this snapshot. */
  readonly snapshot: SnapshotId | null
  /** Complete batches, starting at `fetchOffset`. */
  readonly batches: readonly EntryBatch[]
  /** For each voter, the highest committed offset that it has flushed. Omitted if none is known. Older releases do not send it. */
  readonly acknowledged?: readonly Acknowledged[]
  /** Brokers have stored the committed entries before this offset, and may have acted on them. Omitted if 0, and by older releases. */
  readonly usedOffset?: number
  /**
   * Set if the receiver's log conflicts with the leader's in a way that truncation cannot fix (core/history.ts). The receiver must then
   * ignore the entries and offsets in this response. Older releases do not send it.
   */
  readonly split?: Split
}

export interface SnapshotId {
  /** The offset after the last entry that the snapshot covers. */
  readonly endOffset: number
  /** Epoch of the entry before `endOffset`. */
  readonly epoch: number
}

/** Requests one chunk of a snapshot. */
export interface FetchSnapshot extends Envelope {
  readonly type: 'fetchSnapshot'
  readonly snapshot: SnapshotId
  readonly index: number
}

export interface SnapshotChunk extends Envelope {
  readonly type: 'snapshotChunk'
  readonly snapshot: SnapshotId
  readonly index: number
  /** Number of pieces in which the snapshot is sent. 0 if the snapshot no longer exists: the follower then sends a normal fetch again. */
  readonly chunkCount: number
  readonly chunk: Uint8Array
}

export type RaftMessage =
  | PreVote
  | PreVoteResponse
  | Vote
  | VoteResponse
  | BeginQuorumEpoch
  | EndQuorumEpoch
  | Fetch
  | FlushReport
  | FetchRefused
  | FetchResponse
  | FetchSnapshot
  | SnapshotChunk
