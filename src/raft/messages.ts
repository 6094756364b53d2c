// The messages between voters and observers. Each is sent one way and is harmless if it is lost, late, repeated or out of order:
// an answer repeats the request it belongs to, and a node that waits asks again.
// KIP-595 (Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch), KIP-630 (FetchSnapshot), KIP-996 (pre-vote). Difference from Kafka:
// the flushed offset is sent separately from the written one, so that no message waits for the disk.
import type { Acknowledged } from './core/acknowledged.ts'
import type { History, Split } from './core/history.ts'
import type { EntryBatch } from './store.ts'

/**
 * Fields of all messages. The receiver's driver sets `from` and `directoryId` from the identity that the connection proved,
 * not from the message.
 */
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
  /** Directory of the voter that is asked. A node with a blank disk and the same id has no vote. */
  readonly voterDirectoryId: string
  /**
   * All entries before it were committed and on the receiver's disk, as far as the candidate knows. Missing if nothing is known.
   * Older releases do not have this field.
   */
  readonly voterHadOffset?: number
  /** The candidate's log. Older releases do not have this field. */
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
  /** True if the sender refuses because its vote in `epoch` is on its way to a disk that has not stalled. */
  readonly isVoting?: boolean
}

/** "Vote for me in this epoch." Sent after the candidate's own vote is on disk. */
export interface Vote extends Envelope, LogAndVoter {
  readonly type: 'vote'
}

/** A granted vote is sent after it is on disk. */
export interface VoteResponse extends Envelope {
  readonly type: 'voteAnswer'
  readonly granted: boolean
  readonly leaderId: number
}

/** The sender leads `epoch`. Repeated for voters that do not fetch. */
export interface BeginQuorumEpoch extends Envelope {
  readonly type: 'beginQuorumEpoch'
  /** The leader begins a large change (core/large-changes.ts). Older releases do not have this field. */
  readonly hasLargeChange?: boolean
}

/** The sender led `epoch` and has resigned. The first successor starts an election at once, the others one after another. */
export interface EndQuorumEpoch extends Envelope {
  readonly type: 'endQuorumEpoch'
  readonly successors: readonly number[]
}

/** The state of a follower's or observer's log. The leader answers when something has changed, or after a short time. */
export interface Fetch extends Envelope {
  readonly type: 'fetch'
  /** End offset of the sender's log, flushed or not. */
  readonly fetchOffset: number
  /** Epoch of the entry before `fetchOffset`; 0 at the very beginning. */
  readonly lastEpoch: number
  /** At most `fetchOffset`. All entries before it would survive a power cut. */
  readonly flushedOffset: number
  readonly highWatermark: number
  /** The sender's log. Older releases do not have this field. */
  readonly history?: History
}

/** A flush has finished while a fetch request waits at the leader. It gets no answer, and the next fetch repeats the information. */
export interface FlushReport extends Envelope {
  readonly type: 'flushReport'
  readonly fetchOffset: number
  readonly lastEpoch: number
  readonly flushedOffset: number
}

/**
 * Answer to a request (fetch or fetchSnapshot) of another epoch, or to one sent to a node that does not lead.
 * Contains epoch and leader as the sender knows them.
 */
export interface FetchRefused extends Envelope {
  readonly type: 'fetchRefused'
  readonly leaderId: number
}

/** Sent only by the leader of `epoch`, to a node that asked in that epoch. */
export interface FetchResponse extends Envelope {
  readonly type: 'fetchAnswer'
  /** Repeats the request. The answer is valid only while the follower's log still ends at this offset. */
  readonly fetchOffset: number
  readonly lastEpoch: number
  readonly highWatermark: number
  /**
   * The leader's largest epoch that is not above `lastEpoch`, and the end of that epoch in its log.
   * Null if the logs agree up to `fetchOffset`.
   */
  readonly diverging: { readonly epoch: number; readonly endOffset: number } | null
  /** If not null, the follower needs entries that exist only in this snapshot. */
  readonly snapshot: SnapshotId | null
  /** Whole proposals, from `fetchOffset` on. */
  readonly batches: readonly EntryBatch[]
  /** How much each voter had on disk, including the receiver. Missing if nothing is known. Older releases do not have this field. */
  readonly acknowledged?: readonly Acknowledged[]
  /** An observer has had the committed entries before it. Missing if none has had any. Older releases do not have this field. */
  readonly usedOffset?: number
  /** Set if the receiver has another history. The other fields then say nothing about its log. Older releases do not have this field. */
  readonly split?: Split
}

export interface SnapshotId {
  /** Exclusive. */
  readonly endOffset: number
  /** Epoch of the entry before `endOffset`. */
  readonly epoch: number
}

/** Requests one chunk of that snapshot. */
export interface FetchSnapshot extends Envelope {
  readonly type: 'fetchSnapshot'
  readonly snapshot: SnapshotId
  readonly index: number
}

export interface SnapshotChunk extends Envelope {
  readonly type: 'snapshotChunk'
  readonly snapshot: SnapshotId
  readonly index: number
  /** Number of chunks in the whole snapshot. 0 if the snapshot no longer exists; then the follower must fetch again. */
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
