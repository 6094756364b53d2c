// The interface through which the controller and the broker use the metadata log: committed entries in order, an epoch, and a leader.
// ../driver.ts implements it for any number of voters.
//
// Offsets count entries from 0, and every end offset is exclusive. An entry with an empty payload is a control entry of Raft, such as the
// first entry of a new leader. Epochs are never reused. They increase at every election and at every restart of a leader, and are on disk
// before anything depends on them.

/** Maximum size of one proposal. It is limited because a proposal is written, sent and read as one piece. */
export const MAX_PROPOSAL_BYTES = 16 * 1024 * 1024

export interface CommittedEntry {
  readonly offset: number
  /** Epoch of the leader that appended this entry. */
  readonly epoch: number
  /** Empty for a control entry of Raft. The receiver may keep the Buffer. */
  readonly payload: Buffer
}

/** The whole applied state up to `endOffset`. It replaces the entries before. */
export interface QuorumSnapshot {
  readonly endOffset: number
  /** Epoch of the entry before `endOffset`. */
  readonly epoch: number
  readonly chunks: readonly Buffer[]
}

export interface Leadership {
  readonly epoch: number
  /** Node id of the leader; -1 if none is known. */
  readonly leaderId: number
  /** True if this node is the leader of `epoch`, and so may propose entries. */
  readonly isLeader: boolean
}

/** Callbacks of the quorum. They never run inside a call such as `propose`. Committed entries are delivered before a leader change. */
export interface QuorumListener {
  /**
   * The listener must replace its whole state by the snapshot. Called at startup, and when this node is too far behind to fetch entries.
   */
  snapshotLoaded(snapshot: QuorumSnapshot): void
  /** Delivers committed entries in offset order, without gaps. One call may contain several proposals, but never part of one. */
  committed(entries: readonly CommittedEntry[]): void
  /**
   * Called when the epoch or the leader changes. A new leader gets this call before it may propose, but its state is up to date only once
   * `committed` has delivered the first entry of its epoch. Uncommitted proposals of older epochs may be lost.
   */
  leaderChanged(leadership: Leadership): void
  /**
   * Returns the listener's state after the last delivered entry, serialized in pieces. Called after `committed` if the log has become long.
   * One piece is read per turn of the event loop, and entries that are delivered meanwhile must not change the result.
   */
  takeSnapshot(): Iterable<Uint8Array>
}

export interface Quorum extends Leadership {
  readonly nodeId: number
  /** All entries before this offset were passed to the listener's `committed`, or are about to be. */
  readonly committedOffset: number
  /** The offset after the last entry, including entries that were proposed but not committed. */
  readonly logEndOffset: number
  /**
   * Delivers everything that is known to be committed (snapshot, entries), then takes part in the quorum.
   * Resolves when the local log was delivered. Must be called once.
   */
  start(listener: QuorumListener): Promise<void>
  /**
   * Leader only: appends the payloads as one batch, which is committed as a whole or not at all.
   * No payload may be empty, and together they may have at most MAX_PROPOSAL_BYTES.
   * @returns the offset after its last entry
   * @throws KafkaError NOT_CONTROLLER if this node does not lead
   */
  propose(payloads: readonly Uint8Array[]): number
  /** Waits for the writes in flight. Nothing is delivered afterwards. */
  close(): Promise<void>
}

/** The data of a DescribeQuorum response. Only the leader knows the progress of the other nodes. */
export interface QuorumDescription {
  /** Node id of the leader; -1 if none is known. */
  readonly leaderId: number
  readonly epoch: number
  readonly highWatermark: number
  /** Sorted by node id. */
  readonly voters: readonly QuorumReplica[]
  readonly observers: readonly QuorumReplica[]
}

export interface QuorumReplica {
  readonly nodeId: number
  readonly directoryId: string
  /** End offset of the replica's metadata log; -1 if unknown. */
  readonly logEndOffset: number
  /** Wall-clock time of the replica's last fetch, in milliseconds; -1 if unknown. */
  readonly lastFetchMs: number
  /** Wall-clock time at which the replica last had all of the leader's entries, in milliseconds; -1 if unknown. */
  readonly lastCaughtUpMs: number
}
