// The part of the `meta` database that belongs to each log. It cannot be rebuilt from the segments: the start offsets, the leader epochs
// with their start offsets, the edition of the files, the offset up to which they were flushed when it began, the offset up to which
// compaction compared keys, and six marks. Each write is synced before anything that depends on it. `meta` also has the last high
// watermark that this replica knew: a leader that asks it to cut the log below that lacks acknowledged records.
//
// Keys: "log/" · topic id (16) · partition u32 · kind (1) · for an epoch its number u32. Values: float64; two of them for the high
// watermark.

import type { Kv, KvOperation } from '../../env/env.ts'
import { type Uuid, uuidToBytes } from '../../util/uuid.ts'
import type { StoredHighWatermark } from '../segments/catalog.ts'
import type { Edition } from '../segments/edition.ts'

/**
 * created: a segment of this log has existed, so a missing folder is damage and not a new log.
 * loose: acknowledged records may be missing after a crash: unflushed ones were acknowledged, or recovery found a doubtful end.
 * damaged: bytes of this log were lost or set aside, and nobody has accepted the rest yet.
 * gaps: this log may hold gaps between offsets (compaction), so a gap is not damage.
 * startLost: the first segments of this log were lost, and nobody has accepted the rest yet.
 * uncompared: this replica was elected although it may lack records, and its search for a better log has not ended.
 */
export type Mark = 'created' | 'loose' | 'damaged' | 'gaps' | 'startLost' | 'uncompared'

const KIND = {
  epoch: 0x65,
  localStartOffset: 0x6f,
  remoteStartOffset: 0x72,
  edition: 0x66,
  comparedTo: 0x6b,
  flushedTo: 0x75,
  created: 0x63,
  loose: 0x6c,
  damaged: 0x64,
  gaps: 0x67,
  startLost: 0x73,
  uncompared: 0x6e,
  highWatermark: 0x68,
} as const

export interface LogStart {
  readonly logStartOffset: number
  /** Above `logStartOffset` if the records between the two are in remote segments. */
  readonly localStartOffset: number
}

type StoredEpoch = { readonly epoch: number; readonly startOffset: number }

export interface DurableLogState {
  /** The first offset that may be read from the disk. */
  localStartOffset: number
  /** The first offset that may be read from remote segments. undefined: the log begins at its local start. */
  remoteStartOffset?: number
  readonly epochs: StoredEpoch[]
  /** undefined: the log is new, or the first release made it. */
  edition?: Edition
  /** Compaction removed records in favour of newer ones below this offset. undefined: unknown. */
  comparedTo?: number
  /**
   * Everything below this offset was flushed when the edition began. So missing or damaged bytes there are no torn end, even if the index
   * is lost.
   */
  flushedTo?: number
  readonly marks: Set<Mark>
  highWatermark?: StoredHighWatermark
}

/** Values that are written together with a new edition. undefined: the old value stays. */
export type EditionOffsets = { readonly [Field in 'comparedTo' | 'flushedTo']?: number | undefined }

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

/** Reads the state of every log, or of one, from `meta`. By the log's id in hex. */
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
    else if (kind === KIND.flushedTo) state.flushedTo = value.readDoubleBE(0)
    else if (kind === KIND.highWatermark) state.highWatermark = { offset: value.readDoubleBE(0), leaderEpoch: value.readDoubleBE(8) }
    else for (const mark of MARKS) if (kind === KIND[mark]) state.marks.add(mark)
  }
  return states
}

export function noDurableState(): DurableLogState {
  return { localStartOffset: 0, epochs: [], marks: new Set() }
}

/** The part of `meta` that belongs to one log. */
export class DurableState {
  readonly #meta: Kv
  readonly #prefix: Buffer

  constructor(meta: Kv, id: Buffer) {
    this.#meta = meta
    this.#prefix = Buffer.concat([PREFIX, id])
  }

  /** The log begins here, and has no remote records. */
  setLogStartOffset(offset: number): Promise<void> {
    return this.setStart({ logStartOffset: offset, localStartOffset: offset })
  }

  /** The start of remote records stays as it is. */
  setLocalStartOffset(offset: number): Promise<void> {
    return this.#write([this.#putOffset(KIND.localStartOffset, offset)])
  }

  /** @param epochs  changed in the same write */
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

  #putOffset(kind: number, offset: number): KvOperation {
    return { type: 'put', key: this.#key(kind), value: float64(offset) }
  }

  /** The caller writes it together with those of other logs. */
  putHighWatermark({ offset, leaderEpoch }: StoredHighWatermark): KvOperation {
    return { type: 'put', key: this.#key(KIND.highWatermark), value: Buffer.concat([float64(offset), float64(leaderEpoch)]) }
  }

  setMark(mark: Mark, on: boolean): Promise<void> {
    const key = this.#key(KIND[mark])
    return this.#write([on ? { type: 'put', key, value: Buffer.alloc(0) } : { type: 'delete', key }])
  }

  /** The rest of a damaged log counts as the whole log. */
  clearDamage(): Promise<void> {
    return this.#write([KIND.damaged, KIND.startLost].map(kind => ({ type: 'delete', key: this.#key(kind) })))
  }

  /** The log has its first segment file. */
  setCreated(edition: Edition): Promise<void> {
    return this.#write([this.#putEdition(edition), { type: 'put', key: this.#key(KIND.created), value: EMPTY }])
  }

  setEdition(edition: Edition, offsets: EditionOffsets): Promise<void> {
    const operations = [this.#putEdition(edition)]
    for (const field of ['comparedTo', 'flushedTo'] as const) {
      const offset = offsets[field]
      if (offset !== undefined) operations.push(this.#putOffset(KIND[field], offset))
    }
    return this.#write(operations)
  }

  #putEdition({ history, rewrites, earlier }: Edition): KvOperation {
    const numbers = [history, rewrites, ...earlier.flatMap(it => [it.history, it.keptEndOffset])]
    return { type: 'put', key: this.#key(KIND.edition), value: Buffer.concat(numbers.map(float64)) }
  }

  /** Writes and deletes the epochs that differ. */
  changeEpochs(put: readonly StoredEpoch[], remove: readonly number[]): Promise<void> {
    return this.#write(this.#epochChanges(put, remove))
  }

  #epochChanges(put: readonly StoredEpoch[], remove: readonly number[]): KvOperation[] {
    return [
      ...put.map(({ epoch, startOffset }): KvOperation => ({ type: 'put', key: this.#epochKey(epoch), value: float64(startOffset) })),
      ...remove.map((epoch): KvOperation => ({ type: 'delete', key: this.#epochKey(epoch) })),
    ]
  }

  /** Not synced: leftovers of a deleted log are never read again. */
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
