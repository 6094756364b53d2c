// Stores a node's Raft state in the `meta` database: the vote (with a copy in the vote file), the log, and the last snapshot.
// - The keys under "raft/" are vote, log/BASE (u64), snapshot, and chunk/END (u64) INDEX (u32).
// - One log value holds all entries of one proposal, so a proposal is stored atomically.
// - The vote also records the log end offset, to detect a log that has lost its end. So a truncation below that offset rewrites the vote in
//   the same batch.
// - Inconsistent data makes `open` fail with advice for the operator. It is never repaired by guessing.
import { type Disk, EnvError, type Kv, type KvOperation, type WhenFull } from '../env/env.ts'
import { newerError, PackError, pack, unpack } from '../util/pack.ts'
import type { QuorumSnapshot } from './core/quorum.ts'
import { decodeVote, encodeVote, type Vote, VoteFile } from './vote-file.ts'
import { readVoters } from './voter-entry.ts'

/** The content of one write. After a crash, all of it has taken effect or none. */
export interface LogWrite {
  readonly vote?: { readonly epoch: number; readonly votedFor: number } | undefined
  /** Base offsets of the stored batches to delete. They must form the end of the log. */
  readonly removed?: readonly number[]
  readonly append?: readonly EntryBatch[]
  /** End offset of the log after the write. */
  readonly endOffset: number
}

/** The entries of one proposal. */
export interface EntryBatch {
  readonly baseOffset: number
  readonly epoch: number
  readonly payloads: readonly Uint8Array[]
  /** The random id of the leader's process (core/history.ts). Only the first batch of an epoch has it, and older releases drop it. */
  readonly mark?: number
}

export interface SnapshotParts {
  readonly endOffset: number
  /** Epoch of the entry before `endOffset`. */
  readonly epoch: number
  readonly chunks: readonly Uint8Array[]
}

export interface LoadedLog {
  readonly vote: Vote
  readonly snapshot: QuorumSnapshot | undefined
  /** Batches from the end of the snapshot (or 0) on, without gaps. */
  readonly batches: readonly EntryBatch[]
  readonly endOffset: number
}

const BATCH = 1
const SNAPSHOT = 2
const VERSION = 1
/** Limits one range read, because the database may load all matching values before it returns the first. */
const MAX_READ_BATCHES = 1000
/** An upper bound for reading all chunks of a snapshot whose chunk count is unknown. */
const MAX_CHUNKS = 2 ** 32 - 1
const NO_VOTE: Vote = { sequence: 0, epoch: 0, votedFor: -1, logEndOffset: 0 }

export const VOTE_KEY: Buffer = Buffer.from('raft/vote')
const SNAPSHOT_KEY = Buffer.from('raft/snapshot')
const LOG_PREFIX = 'raft/log/'
const CHUNK_PREFIX = 'raft/chunk/'

export class QuorumStore {
  readonly #meta: Kv
  readonly #file: VoteFile
  readonly #directory: string
  /** The vote that was written last. */
  #vote = NO_VOTE
  /** Start offset of the log on disk: the end of the last snapshot. */
  #startOffset = 0

  private constructor(meta: Kv, file: VoteFile, directory: string) {
    this.#meta = meta
    this.#file = file
    this.#directory = directory
  }

  /** @throws EnvError ECORRUPT if vote, file and log are inconsistent; EEXIST if a newer release of Ottla wrote them */
  static async open(
    disk: Disk,
    o: { readonly directory: string; readonly meta: Kv; readonly whenFull?: WhenFull | undefined },
  ): Promise<{ store: QuorumStore; log: LoadedLog }> {
    const store = new QuorumStore(o.meta, await VoteFile.open(disk, o.directory, o.whenFull), o.directory)
    try {
      return { store, log: await store.#load() }
    } catch (error) {
      await store.close()
      if (!(error instanceof PackError)) throw error
      throw error.isNewer ? new EnvError('EEXIST', `${o.directory} cannot be read: ${error.message}.`) : store.#refusal(error.message)
    }
  }

  /** Start offset of the log on disk: the end of the last snapshot. */
  get startOffset(): number {
    return this.#startOffset
  }

  /** Writes a vote, a truncation and new batches atomically, and resolves when they are durable. Only one write may be in flight. */
  async write({ vote, removed = [], append = [], endOffset }: LogWrite): Promise<void> {
    const operations: KvOperation[] = removed.map(base => ({ type: 'delete', key: logKey(base) }))
    for (const { baseOffset, epoch, payloads, mark } of append) {
      const value = pack(BATCH, VERSION, mark === undefined ? [epoch, payloads] : [epoch, payloads, mark])
      operations.push({ type: 'put', key: logKey(baseOffset), value })
    }
    const isNewVote = vote !== undefined || endOffset < this.#vote.logEndOffset
    if (isNewVote) operations.push(this.#nextVote(vote ?? this.#vote, endOffset))
    await this.#meta.batch(operations, { sync: true })
    if (isNewVote) await this.#file.write(this.#vote)
  }

  /** Records the log end offset in the stored vote, so that the next start can detect lost entries. */
  noteEnd(endOffset: number): Promise<void> {
    return this.write({ vote: this.#vote, endOffset })
  }

  /** Resolves when the snapshot is on disk. Other writes may be in flight, but no other snapshot. Call `forgetBefore` afterwards. */
  async saveSnapshot(o: SnapshotParts): Promise<void> {
    await this.#writeChunks(o)
    await this.#meta.batch([snapshotOperation(o)], { sync: true })
    this.#startOffset = o.endOffset
  }

  /** Deletes the batches and older snapshots before `endOffset`, where the new snapshot ends. A crash may undo the deletion. */
  async forgetBefore(endOffset: number): Promise<void> {
    await this.#meta.clear({ gte: Buffer.from(CHUNK_PREFIX), lt: chunkKey(endOffset, 0) })
    await this.#meta.clear({ gte: logKey(0), lt: logKey(endOffset) })
  }

  /**
   * Replaces the whole log by the leader's snapshot. Resolves when that is on disk. No other write may be in flight.
   * A snapshot that ends at offset 0 empties the log.
   * @param o.removed  base offsets of the batches on disk that begin at or after its end
   */
  async installSnapshot(o: SnapshotParts & { readonly removed: readonly number[] }): Promise<void> {
    await this.#writeChunks(o)
    const keys = o.endOffset === 0 ? await this.#keysOfLog() : o.removed.map(logKey)
    const removed = keys.map((key): KvOperation => ({ type: 'delete', key }))
    await this.#meta.batch([...removed, snapshotOperation(o), this.#nextVote(this.#vote, o.endOffset)], { sync: true })
    await this.#file.write(this.#vote)
    this.#startOffset = o.endOffset
    await this.forgetBefore(o.endOffset)
  }

  /**
   * Reads batches from disk, from `offset` (the base offset of a batch) up to `endOffset`, until they have `maxBytes`;
   * at least one if there is any.
   */
  async readBatches(offset: number, o: { readonly endOffset: number; readonly maxBytes: number }): Promise<EntryBatch[]> {
    const batches: EntryBatch[] = []
    let bytes = 0
    for await (const [key, value] of this.#meta.entries({ gte: logKey(offset), lt: logKey(o.endOffset), limit: MAX_READ_BATCHES })) {
      batches.push(batchOf(key, value))
      bytes += value.length
      if (bytes >= o.maxBytes) break
    }
    return batches
  }

  /** One chunk of the snapshot that ends at this offset; undefined if it no longer exists. */
  readChunk(endOffset: number, index: number): Promise<Buffer | undefined> {
    return this.#meta.get(chunkKey(endOffset, index))
  }

  /** Reads the stored snapshot and batches. Must not be called while a snapshot is being written. */
  async read(): Promise<Pick<LoadedLog, 'snapshot' | 'batches'>> {
    const snapshot = await this.#loadSnapshot()
    return { snapshot, batches: await this.#loadBatches(snapshot) }
  }

  close(): Promise<void> {
    return this.#file.close()
  }

  #nextVote({ epoch, votedFor }: { readonly epoch: number; readonly votedFor: number }, logEndOffset: number): KvOperation {
    this.#vote = { epoch, votedFor, logEndOffset, sequence: this.#vote.sequence + 1 }
    return { type: 'put', key: VOTE_KEY, value: encodeVote(this.#vote) }
  }

  /** The keys of all batches and all snapshot chunks, except the chunks of the empty snapshot at offset 0. */
  async #keysOfLog(): Promise<Buffer[]> {
    const keys: Buffer[] = []
    const last = Number.MAX_SAFE_INTEGER
    for await (const [key] of this.#meta.entries({ gte: logKey(0), lt: logKey(last) })) keys.push(key)
    for await (const [key] of this.#meta.entries({ gte: chunkKey(1, 0), lt: chunkKey(last, 0) })) keys.push(key)
    return keys
  }

  async #writeChunks({ endOffset, chunks }: SnapshotParts): Promise<void> {
    for (const [index, value] of chunks.entries()) {
      await this.#meta.batch([{ type: 'put', key: chunkKey(endOffset, index), value }], { sync: false })
    }
  }

  async #load(): Promise<LoadedLog> {
    await this.#loadVote()
    const snapshot = await this.#loadSnapshot()
    this.#startOffset = snapshot?.endOffset ?? 0
    const batches = await this.#loadBatches(snapshot)
    const last = batches.at(-1)
    const endOffset = last === undefined ? this.#startOffset : last.baseOffset + last.payloads.length
    const lastEpoch = last?.epoch ?? snapshot?.epoch ?? 0
    if (endOffset < this.#vote.logEndOffset)
      throw this.#refusal(`the metadata log ends at offset ${endOffset}, but it had been flushed up to ${this.#vote.logEndOffset}`)
    if (lastEpoch > this.#vote.epoch)
      throw this.#refusal(`the metadata log has entries of epoch ${lastEpoch}, but the stored vote has only epoch ${this.#vote.epoch}`)
    return { vote: this.#vote, snapshot, batches, endOffset }
  }

  async #loadVote(): Promise<void> {
    const bytes = await this.#meta.get(VOTE_KEY)
    const inMeta = bytes === undefined ? NO_VOTE : decodeVote(bytes)
    const inFile = (await this.#file.read()) ?? NO_VOTE
    this.#vote = inMeta
    if (inFile.sequence === inMeta.sequence - 1) return this.#file.write(inMeta)
    if (inFile.sequence === inMeta.sequence && encodeVote(inFile).equals(encodeVote(inMeta))) return
    throw this.#refusal(
      `the vote in ${this.#directory}/meta (epoch ${inMeta.epoch}, number ${inMeta.sequence}) and the one in ${this.#directory}/vote ` +
        `(epoch ${inFile.epoch}, number ${inFile.sequence}) do not agree`,
    )
  }

  async #loadSnapshot(): Promise<QuorumSnapshot | undefined> {
    const bytes = await this.#meta.get(SNAPSHOT_KEY)
    if (bytes === undefined) return undefined
    const [endOffset, epoch, count] = fieldsOf(bytes, SNAPSHOT, 'metadata snapshot') as readonly [number, number, number]
    const chunks = await this.#loadChunks(endOffset, count)
    if (chunks.length === count) return { endOffset, epoch, chunks }
    const refusal = this.#refusal(`the metadata snapshot at offset ${endOffset} has only ${chunks.length} of its ${count} chunks`)
    return this.#loadSnapshotBefore(endOffset, refusal)
  }

  async #loadChunks(endOffset: number, count: number): Promise<Buffer[]> {
    const chunks: Buffer[] = []
    const range = { gte: chunkKey(endOffset, 0), lt: chunkKey(endOffset, count) }
    for await (const [, value] of this.#meta.entries(range)) chunks.push(value)
    return chunks
  }

  /**
   * Falls back to the previous snapshot, or to the whole log, if the newest snapshot is incomplete. Release 0.1.0 could lose snapshot
   * chunks in a power cut. The fallback works if the power cut also undid the deletion of the older data.
   * @throws `refusal` if the older data is incomplete too
   */
  async #loadSnapshotBefore(lostOffset: number, refusal: EnvError): Promise<QuorumSnapshot | undefined> {
    let endOffset = 0
    for await (const [key] of this.#meta.entries({ gte: chunkKey(0, 0), lt: chunkKey(lostOffset, 0), reverse: true, limit: 1 }))
      endOffset = Number(key.readBigUInt64BE(CHUNK_PREFIX.length))
    const chunks = endOffset === 0 ? [] : await this.#loadChunks(endOffset, MAX_CHUNKS)
    let next = endOffset
    let epoch: number | undefined
    for await (const [key, value] of this.#meta.entries({ gte: logKey(endOffset), lt: logKey(lostOffset) })) {
      const batch = batchOf(key, value)
      if (batch.baseOffset !== next) throw refusal
      next += batch.payloads.length
      epoch ??= batch.epoch
    }
    if (next < lostOffset || epoch === undefined) throw refusal
    if (endOffset === 0) {
      await this.#meta.batch([{ type: 'delete', key: SNAPSHOT_KEY }], { sync: true })
      return undefined
    }
    // The older snapshot's last epoch is no longer stored, so the epoch of the next batch stands in for it. That guess is safe only with a
    // single voter, because no other voter then compares epochs with this log.
    if (readVoters(chunks[0])?.length !== 1) throw refusal
    const snapshot = { endOffset, epoch, chunks }
    await this.#meta.batch([snapshotOperation(snapshot)], { sync: true })
    return snapshot
  }

  async #loadBatches(snapshot: QuorumSnapshot | undefined): Promise<EntryBatch[]> {
    const batches: EntryBatch[] = []
    let next = this.#startOffset
    let lastEpoch = snapshot?.epoch ?? 0
    for await (const [key, value] of this.#meta.entries({ gte: logKey(0), lt: logKey(Number.MAX_SAFE_INTEGER) })) {
      const baseOffset = baseOffsetOf(key)
      // A crash may have undone the deletion of batches that the snapshot replaced.
      if (baseOffset < this.#startOffset) continue
      const batch = batchOf(key, value)
      const { epoch, payloads } = batch
      if (baseOffset !== next) throw this.#refusal(`the metadata log continues at offset ${baseOffset} instead of ${next}`)
      if (epoch < lastEpoch) throw this.#refusal(`the metadata log goes back from epoch ${lastEpoch} to ${epoch} at offset ${baseOffset}`)
      batches.push(batch)
      next = baseOffset + payloads.length
      lastEpoch = epoch
    }
    return batches
  }

  #refusal(what: string): EnvError {
    return new EnvError(
      'ECORRUPT',
      `${this.#directory} is damaged: ${what}. This node does not start, because it may have lost votes or committed metadata. ` +
        'If it is the only node: restore the directory from a backup. In a cluster: move the directory away, start with an empty one, ' +
        'and make the node a voter again (ottla quorum remove, then ottla quorum add). Data that only this node had is then lost. ' +
        'Do not restore a backup in a cluster: it lacks recent votes too. With no backup and no other voter, run: ottla quorum recover',
    )
  }
}

function fieldsOf(bytes: Buffer, type: number, what: string): readonly unknown[] {
  const unpacked = unpack(bytes, what)
  if (unpacked.type !== type || unpacked.version !== VERSION) throw newerError(what, unpacked)
  return unpacked.fields
}

function batchOf(key: Buffer, value: Buffer): EntryBatch {
  const baseOffset = baseOffsetOf(key)
  const [epoch, payloads, mark] = fieldsOf(value, BATCH, `metadata log at ${baseOffset}`) as readonly [number, readonly Buffer[], number?]
  return mark === undefined ? { baseOffset, epoch, payloads } : { baseOffset, epoch, payloads, mark }
}

function baseOffsetOf(key: Buffer): number {
  return Number(key.readBigUInt64BE(LOG_PREFIX.length))
}

function snapshotOperation(o: SnapshotParts): KvOperation {
  return { type: 'put', key: SNAPSHOT_KEY, value: pack(SNAPSHOT, VERSION, [o.endOffset, o.epoch, o.chunks.length]) }
}

function logKey(baseOffset: number): Buffer {
  const key = Buffer.alloc(LOG_PREFIX.length + 8)
  key.write(LOG_PREFIX)
  key.writeBigUInt64BE(BigInt(baseOffset), LOG_PREFIX.length)
  return key
}

function chunkKey(endOffset: number, index: number): Buffer {
  const key = Buffer.alloc(CHUNK_PREFIX.length + 12)
  key.write(CHUNK_PREFIX)
  key.writeBigUInt64BE(BigInt(endOffset), CHUNK_PREFIX.length)
  key.writeUInt32BE(index, CHUNK_PREFIX.length + 8)
  return key
}
