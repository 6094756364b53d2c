// The interface through which a log reads its remote segments. The archive implements it.

import type { Uuid } from '../../util/uuid.ts'
import type { AbortedTransaction } from '../segments/aborted-index.ts'
import type { EpochEntry } from '../state/epochs.ts'

export interface RemoteSource {
  /** True after startup until the list of remote segments is loaded. Reads get a retriable error meanwhile, and no warning is logged. */
  readonly isLoading?: boolean
  /**
   * Returns the log's remote segments, without I/O. Segments that diverge from the log after an unclean election are left out.
   * @returns undefined while nothing is known about the partition
   */
  find(log: SourcedLog): RemoteRecords | undefined
}

export interface SourcedLog {
  readonly topicId: Uuid
  readonly partition: number
  readonly epochs: { readonly entries: readonly EpochEntry[] }
  readonly logStartOffset: number
  readonly localStartOffset: number
  readonly logEndOffset: number
}

export interface RemoteRecords {
  /** The log start offset that a leader has recorded. The remote store may have deleted the records below it. */
  readonly logStartOffset: number
  /** The remote segments, oldest first. Each ends where the next one begins, unless segments are lost. */
  readonly segments: readonly RemoteSegment[]
  /** Records at or after this offset must stay on the local disk, even if they have been uploaded. */
  readonly keptOffset: number
}

/** A segment in the remote store. Its methods reject with an EnvError if the store is unreachable, or the segment is missing or damaged. */
export interface RemoteSegment {
  /** Identifies the segment's content: the same key always means the same bytes. */
  readonly key: string
  readonly baseOffset: number
  /** End offset, exclusive. The stored object may also hold batches outside [baseOffset, endOffset), which are not part of the log. */
  readonly endOffset: number
  readonly sizeBytes: number
  /** The largest record timestamp in the segment; -1 if no record has a timestamp. */
  readonly maxTimestamp: number
  describe(): Promise<SegmentDescription>
  /** Reads a byte range of the segment, in the format of a local segment file. */
  read(position: number, length: number): Promise<Buffer>
  /** Checks that the segment exists in the store and has its full size. */
  probe?(): Promise<void>
  /** Tells the source that bytes returned by `read` failed verification. */
  foundDamaged?(): void
}

/** Describes the whole stored object, also if the log uses only some of its offsets. */
export interface SegmentDescription {
  /** The offset after the object's last batch. */
  readonly endOffset: number
  /** The segment's sparse offset and time index, in offset order. */
  readonly index: readonly BatchPosition[]
  /** The aborted transactions whose marker lies in the segment, in the order of their markers. */
  readonly aborted: readonly AbortedTransaction[]
  /** First offset of the oldest transaction that is still open at `endOffset`. If none is open, `endOffset`. */
  readonly stableOffset: number
}

export interface BatchPosition {
  /** Base offset of the batch. */
  readonly offset: number
  readonly position: number
  /** Largest timestamp of the segment's batches before `position`; -1 when there is none. */
  readonly maxTimestampBefore: number
}
