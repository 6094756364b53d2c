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
  /** Epoch of the leader that appended it. */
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
  /** Replaces everything that was applied before. Called at the start, and when this node is too far behind to receive the entries. */
  snapshotLoaded(snapshot: QuorumSnapshot): void
  /** Delivers committed entries in offset order, without gaps. One call may contain several proposals, but never part of one. */
  committed(entries: readonly CommittedEntry[]): void
  /**
   * Called when the epoch or the leader changes. A new leader gets this call before it may propose, but its state is up to date only once
   * `committed` has delivered the first entry of its epoch. Uncommitted proposals of older epochs may be lost.
   */
  leaderChanged(leadership: Leadership): void
  /**
   * Called after `committed` if the log has become long. Returns the state after the last delivered entry.
   * The chunks are read one in each turn of the event loop, and later entries must not change them.
   */
  takeSnapshot(): Iterable<Uint8Array>
}

export interface Quorum extends Leadership {
  readonly nodeId: number
  /** Exclusive. All entries before it were delivered by `committed`, or are about to be. */
  readonly committedOffset: number
  /** Exclusive. Includes entries that were proposed but not committed. */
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
  /** -1 if unknown. */
  readonly logEndOffset: number
  /** Wall-clock time in milliseconds; -1 if unknown. */
  readonly lastFetchMs: number
  /** Wall-clock time in milliseconds; -1 if unknown. */
  readonly lastCaughtUpMs: number
}
