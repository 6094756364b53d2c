// Each log's state in the `meta` database. Unlike the index database, it cannot be rebuilt from the segments, so each write is synced
// before anything depends on it. `DurableLogState` lists the fields. The last known high watermark is among them: if a leader tells this
// replica to truncate below it, that leader lacks acknowledged records.
//
// Keys: "log/" · topic id (16) · partition u32 · kind (1) · for a leader epoch, its number u32. Values are float64 numbers; flags are
// empty.

import type { Kv, KvOperation } from '../../env/env.ts'
import { type Uuid, uuidToBytes } from '../../util/uuid.ts'
import type { StoredHighWatermark } from '../segments/catalog.ts'
import type { Edition } from '../segments/edition.ts'

/**
 * The flags that are stored for a log:
 * - created: the log has had a segment file, so a missing folder means data loss and not a new log. Accepting that loss clears it.
 * - loose: a crash may have lost acknowledged records. Unflushed records were acknowledged, or recovery suspects a loss at the end.
 * - damaged: records were lost or set aside. The log is not served until `PartitionLog.acceptDamage` clears the flag.
 * - gaps: compaction may have left offset gaps, so a gap is not damage.
 * - startLost: the log's first segments were lost. It is cleared together with `damaged`.
 * - uncompared: the log may lack committed records, or was elected uncleanly. It has neither caught up nor been compared since.
 */
export type Mark = 'created' | 'loose' | 'damaged' | 'gaps' | 'startLost' | 'uncompared'

const KIND = {
  epoch: 0x65,
  localStartOffset: 0x6f,
  remoteStartOffset: 0x72,
  edition: 0x66,
  comparedTo: 0x6b,
  removedTo: 0x74,
  flushedTo: 0x75,
  created: 0x63,
  loose: 0x6c,
  damaged: 0x64,
  gaps: 0x67,
  startLost: 0x73,
  uncompared: 0x6e,
  highWatermark: 0x68,
  reachedEpoch: 0x70,
} as const

export interface LogStart {
  readonly logStartOffset: number
  /** The first offset on the local disk. Records between `logStartOffset` and this offset are in remote segments. */
  readonly localStartOffset: number
}

type StoredEpoch = { readonly epoch: number; readonly startOffset: number }

/** A leader epoch whose start a log has reached (../state/reached-epoch.ts). */
export type ReachedEpoch = StoredEpoch
export const NO_REACHED_EPOCH: ReachedEpoch = { epoch: -1, startOffset: 0 }

export interface DurableLogState {
  /** The first offset that may be read from the disk. */
  localStartOffset: number
  /** The first offset in remote segments; undefined if the log has no remote records. */
  remoteStartOffset?: number
  readonly epochs: StoredEpoch[]
  /** The version of the log's files (../segments/edition.ts). Undefined for a new log, or one that Ottla's first release created. */
  edition?: Edition
  /** End offset of the records whose keys compaction has collected to remove older records with the same keys; undefined if unknown. */
  comparedTo?: number
  /** The log lacks tombstones and transaction markers below this offset (../compaction/removals.ts); undefined if unknown. */
  removedTo?: number
  /**
   * An offset known to be flushed, stored at the last truncation or compaction. Even if the index database is lost, recovery knows that
   * damage below this offset is corruption and not a torn write.
   */
  flushedTo?: number
  readonly marks: Set<Mark>
  highWatermark?: StoredHighWatermark
  reached?: ReachedEpoch
}

/** Offsets that are stored atomically with a new edition (version) of the log's files. An undefined offset keeps its stored value. */
export type EditionOffsets = { readonly [Field in 'comparedTo' | 'removedTo' | 'flushedTo']?: number | undefined }

const MARKS = ['created', 'loose', 'damaged', 'gaps', 'startLost', 'uncompared'] as const
const PREFIX = Buffer.from('log/')
const ID_BYTES = 20
const EMPTY = Buffer.alloc(0)
const LAST = Buffer.alloc(ID_BYTES + 1, 0xff)

/** Topic id and partition: the key of a log in both databases. */
export function logId(topicId: Uuid, partition: number): Buffer {
  const id = Buffer.alloc(ID_BYTES)
  uuidToBytes(topicId).copy(id)
  id.writeUInt32BE(partition, 16)
  return id
}

export function topicIdIn(id: Buffer): Uuid {
  return id.toString('base64url', 0, 16)
}

export function partitionIn(id: Buffer): number {
  return id.readUInt32BE(16)
}

/** Reads the stored state of all logs, or only of the log with the id `of`. The result is keyed by log id in hex. */
export async function loadDurableStates(meta: Kv, of?: Buffer): Promise<Map<string, DurableLogState>> {
  const states = new Map<string, DurableLogState>()
  const idEnd = PREFIX.length + ID_BYTES
  for await (const [key, value] of meta.entries({
    gte: Buffer.concat([PREFIX, of ?? EMPTY]),
    lt: Buffer.concat([PREFIX, of ?? EMPTY, LAST]),
  })) {
    const id = key.toString('hex', PREFIX.length, idEnd)
    let state = states.get(id)
    if (state === undefined) states.set(id, (state = noDurableState()))
    const kind = key[idEnd]
    if (kind === KIND.epoch) state.epochs.push({ epoch: key.readUInt32BE(idEnd + 1), startOffset: value.readDoubleBE(0) })
    else if (kind === KIND.localStartOffset) state.localStartOffset = value.readDoubleBE(0)
    else if (kind === KIND.remoteStartOffset) state.remoteStartOffset = value.readDoubleBE(0)
    else if (kind === KIND.edition) state.edition = decodeEdition(value)
    else if (kind === KIND.comparedTo) state.comparedTo = value.readDoubleBE(0)
    else if (kind === KIND.removedTo) state.removedTo = value.readDoubleBE(0)
    else if (kind === KIND.flushedTo) state.flushedTo = value.readDoubleBE(0)
    else if (kind === KIND.highWatermark) state.highWatermark = { offset: value.readDoubleBE(0), leaderEpoch: value.readDoubleBE(8) }
    else if (kind === KIND.reachedEpoch) state.reached = { epoch: value.readDoubleBE(0), startOffset: value.readDoubleBE(8) }
    else for (const mark of MARKS) if (kind === KIND[mark]) state.marks.add(mark)
  }
  return states
}

export function noDurableState(): DurableLogState {
  return { localStartOffset: 0, epochs: [], marks: new Set() }
}

/** Writes one log's entries in the `meta` database. */
export class DurableState {
  readonly #meta: Kv
  readonly #prefix: Buffer

  constructor(meta: Kv, id: Buffer) {
    this.#meta = meta
    this.#prefix = Buffer.concat([PREFIX, id])
  }

  /** Stores the log start offset of a log that has no remote records. */
  setLogStartOffset(offset: number): Promise<void> {
    return this.setStart({ logStartOffset: offset, localStartOffset: offset })
  }

  /** Stores the local start offset, and leaves the start offset of the remote records unchanged. */
  setLocalStartOffset(offset: number): Promise<void> {
    return this.#write([this.#putOffset(KIND.localStartOffset, offset)])
  }

  /** Stores both start offsets. @param epochs  leader epochs to change in the same atomic write */
  setStart(
    { logStartOffset, localStartOffset }: LogStart,
    epochs?: { put: readonly StoredEpoch[]; remove: readonly number[] },
  ): Promise<void> {
    return this.#write([
      this.#putOffset(KIND.localStartOffset, localStartOffset),
      logStartOffset < localStartOffset
        ? this.#putOffset(KIND.remoteStartOffset, logStartOffset)
        : { type: 'delete', key: this.#key(KIND.remoteStartOffset) },
      ...(epochs === undefined ? [] : this.#epochChanges(epochs.put, epochs.remove)),
    ])
  }

  setRemovedTo(offset: number): Promise<void> {
    return this.#write([this.#putOffset(KIND.removedTo, offset)])
  }

  #putOffset(kind: number, offset: number): KvOperation {
    return { type: 'put', key: this.#key(kind), value: float64(offset) }
  }

  /** Returns the operation that stores the high watermark, so that the caller can write those of many logs in one batch. */
  putHighWatermark({ offset, leaderEpoch }: StoredHighWatermark): KvOperation {
    return { type: 'put', key: this.#key(KIND.highWatermark), value: Buffer.concat([float64(offset), float64(leaderEpoch)]) }
  }

  setHighWatermark(highWatermark: StoredHighWatermark): Promise<void> {
    return this.#write([this.putHighWatermark(highWatermark)])
  }

  putReachedEpoch({ epoch, startOffset }: ReachedEpoch): KvOperation {
    return { type: 'put', key: this.#key(KIND.reachedEpoch), value: Buffer.concat([float64(epoch), float64(startOffset)]) }
  }

  setMark(mark: Mark, on: boolean): Promise<void> {
    const key = this.#key(KIND[mark])
    return this.#write([on ? { type: 'put', key, value: Buffer.alloc(0) } : { type: 'delete', key }])
  }

  /** Clears the flags `damaged` and `startLost`, so that the remaining records can be served again. */
  clearDamage(): Promise<void> {
    return this.#write([KIND.damaged, KIND.startLost].map(kind => ({ type: 'delete', key: this.#key(kind) })))
  }

  /** Records that the log's first segment file exists. From now on, a missing folder means data loss. */
  setCreated(edition: Edition): Promise<void> {
    return this.#write([this.#putEdition(edition), { type: 'put', key: this.#key(KIND.created), value: EMPTY }])
  }

  setEdition(edition: Edition, offsets: EditionOffsets): Promise<void> {
    const operations = [this.#putEdition(edition)]
    for (const field of ['comparedTo', 'removedTo', 'flushedTo'] as const) {
      const offset = offsets[field]
      if (offset !== undefined) operations.push(this.#putOffset(KIND[field], offset))
    }
    return this.#write(operations)
  }

  #putEdition({ history, rewrites, earlier }: Edition): KvOperation {
    const numbers = [history, rewrites, ...earlier.flatMap(it => [it.history, it.keptEndOffset])]
    return { type: 'put', key: this.#key(KIND.edition), value: Buffer.concat(numbers.map(float64)) }
  }

  /** Stores the leader epochs in `put` and deletes those in `remove`, in one atomic write. */
  changeEpochs(put: readonly StoredEpoch[], remove: readonly number[]): Promise<void> {
    return this.#write(this.#epochChanges(put, remove))
  }

  #epochChanges(put: readonly StoredEpoch[], remove: readonly number[]): KvOperation[] {
    return [
      ...put.map(({ epoch, startOffset }): KvOperation => ({ type: 'put', key: this.#epochKey(epoch), value: float64(startOffset) })),
      ...remove.map((epoch): KvOperation => ({ type: 'delete', key: this.#epochKey(epoch) })),
    ]
  }

  /** Deletes all entries of a deleted log. The deletion is not synced. */
  clear(): Promise<void> {
    return this.#meta.clear(this.#range())
  }

  #write(operations: KvOperation[]): Promise<void> {
    return this.#meta.batch(operations, { sync: true })
  }

  #range(): { gte: Buffer; lt: Buffer } {
    return { gte: this.#prefix, lt: Buffer.concat([this.#prefix, Buffer.from([0xff])]) }
  }

  #key(kind: number): Buffer {
    return Buffer.concat([this.#prefix, Buffer.from([kind])])
  }

  #epochKey(epoch: number): Buffer {
    const key = Buffer.concat([this.#prefix, Buffer.from([KIND.epoch, 0, 0, 0, 0])])
    key.writeUInt32BE(epoch, this.#prefix.length + 1)
    return key
  }
}

function decodeEdition(value: Buffer): Edition {
  const earlier: { history: number; keptEndOffset: number }[] = []
  for (let at = 16; at + 16 <= value.length; at += 16)
    earlier.push({ history: value.readDoubleBE(at), keptEndOffset: value.readDoubleBE(at + 8) })
  return { history: value.readDoubleBE(0), rewrites: value.readDoubleBE(8), earlier }
}

function float64(value: number): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeDoubleBE(value, 0)
  return bytes
}
