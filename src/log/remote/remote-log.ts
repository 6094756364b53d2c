// The remote tier of one log (KIP-405): reads below the local start offset, and tracks how much of the log has been uploaded.
// - Only the log's own start offset decides which offsets exist. If the remote store cannot supply one, clients get KAFKA_STORAGE_ERROR and
//   retry. They never get OFFSET_OUT_OF_RANGE, or a later record instead.
// - Fetch requests do not block on the store. They call `prepare`, serve their other partitions, and read once the block is in memory.

import { type Env, EnvError } from '../../env/env.ts'
import { KAFKA_STORAGE_ERROR, KafkaError } from '../../protocol/errors.ts'
import { findWholeBatches, type LogSlice, type ReadBounds } from '../batches/walk.ts'
import type { ReadRange } from '../reading/aborted-transactions.ts'
import { segmentAt } from '../reading/cold-reader.ts'
import type { TimestampedOffset } from '../reading/time-lookup.ts'
import type { AbortedTransaction } from '../segments/aborted-index.ts'
import type { LeaderEpochs } from '../state/epochs.ts'
import type { Block, BlockCache } from './block-cache.ts'
import { type BlockPlace, blockAt, checkBlock } from './blocks.ts'
import type { RemoteSegment, RemoteSource, SegmentDescription, SourcedLog } from './source.ts'
import { firstAtOrAfter, maxTimestampWithin } from './time-lookup.ts'

/** Number of blocks that are prefetched for a reader. */
const AHEAD_COUNT = 3
/** Maximum of concurrent block loads for one log. Further readers wait until one of the loads ends. */
const MAX_LOADS = 16
/** A failed load is cached for this long: readers get its error without a new request to the store. */
const FAILURE_MS = 1000
const WARNING_PAUSE_MS = 60_000
/** Batches are copied out of a buffer that is more than this many times their size, so that a small read does not keep it in memory. */
const MAX_HELD_PER_BYTE = 4

/** The view of the partition's local log that RemoteLog needs. */
export interface LocalLog extends SourcedLog {
  readonly topic: string
  readonly epochs: LeaderEpochs
  /** Returns the aborted transactions that overlap the range and whose marker is in a local segment. */
  locallyAborted(range: ReadRange): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]>
}

export interface SharedRemoteResources {
  readonly env: Pick<Env, 'clock' | 'logger'>
  readonly source: RemoteSource
  readonly blocks: BlockCache
  readonly blockBytes: number
  describe(topic: string, segment: RemoteSegment): Promise<SegmentDescription>
  read(topic: string, segment: RemoteSegment, place: BlockPlace): Promise<Buffer>
}

/** A block download in progress, which a reader can wait for. */
export interface RemoteLoad {
  /** Calls `onDone` when the load succeeds or fails. @returns a function that cancels the callback */
  wait(onDone: () => void): () => void
}

export class RemoteLog {
  readonly log: LocalLog
  readonly #shared: SharedRemoteResources
  /** Loads in progress, by requested offset. */
  readonly #loads = new Map<number, RemoteLoad>()
  readonly #failures = new Map<number, { readonly error: KafkaError; readonly untilMs: number }>()
  /** Blocks that have already triggered a prefetch of the blocks after them. */
  readonly #prefetchedAfter = new WeakSet<Block>()
  /** The last stable offset at the end of the newest remote segment, and that segment's key. Set by `refresh`. */
  #stable: { readonly key: string; readonly offset: number } | undefined
  /** `refresh` has verified that the remote store holds the local records below this offset. */
  #verifiedOffset = 0
  #quietUntilMs = 0
  #isClosed = false

  constructor(shared: SharedRemoteResources, log: LocalLog) {
    this.#shared = shared
    this.log = log
  }

  close(): void {
    this.#isClosed = true
    this.#shared.blocks.drop(this)
  }

  // -------------------------------------------------------------------------------------------------------------------------- -- uploads

  /** The remote segments that end after the log start offset, oldest first. The newest ones may overlap the local segments. */
  get segments(): readonly RemoteSegment[] {
    const { log } = this
    return this.#shared.source.find(log)?.segments.filter(({ endOffset }) => endOffset > log.logStartOffset) ?? []
  }

  /** The log start offset that a leader has recorded in the remote store; 0 if unknown. */
  get deletedOffset(): number {
    return this.#shared.source.find(this.log)?.logStartOffset ?? 0
  }

  /** The first offset that has not been copied to the remote store. */
  get copiedOffset(): number {
    return this.#lastCopy?.endOffset ?? this.log.localStartOffset
  }

  /**
   * Records below this offset may be deleted locally: both they and their transaction markers are in the remote store. So remote reads
   * never depend on the local transaction index, which may be lost. Only `refresh` advances this offset.
   * Example: offsets 0-99 are uploaded, but a transaction that starts at 80 has its marker at 120. The result is at most 80.
   */
  get archivedOffset(): number {
    const { localStartOffset } = this.log
    const stable = this.#stable
    const copy = this.#lastCopy === undefined ? undefined : this.segments.find(({ key }) => key === stable?.key)
    if (copy === undefined) return localStartOffset
    return Math.max(
      localStartOffset,
      Math.min(copy.endOffset, stable!.offset, this.#verifiedOffset, this.#shared.source.find(this.log)!.keptOffset),
    )
  }

  /** Verifies newly uploaded segments, and advances `archivedOffset`. The offset does not advance while the store is unreachable. */
  async refresh(): Promise<void> {
    const last = this.#lastCopy
    if (last === undefined) return
    try {
      if (last.key !== this.#stable?.key) this.#stable = { key: last.key, offset: (await this.describe(last)).stableOffset }
      // After a truncation the remote segments may end earlier. Lower the offset, or the loop below would skip the next uploads.
      this.#verifiedOffset = Math.min(this.#verifiedOffset, last.endOffset)
      for (const segment of this.segments.filter(
        ({ endOffset }) => endOffset > Math.max(this.#verifiedOffset, this.log.localStartOffset),
      )) {
        await this.#request(async () => segment.probe?.())
        this.#verifiedOffset = segment.endOffset
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
    }
  }

  /** The newest remote segment; undefined if no remote segment holds the first local record, as when no local segment is uploaded yet. */
  get #lastCopy(): RemoteSegment | undefined {
    const { segments } = this
    return holderOf(segments, this.log.localStartOffset) === undefined ? undefined : segments.at(-1)
  }

  // ------------------------------------------------------------------------------------------------------------------------------- read

  /**
   * Starts to load the block that contains `offset`.
   * @returns undefined if the records can be read now; otherwise the load to wait for, or the error of a load that just failed
   */
  prepare(offset: number): RemoteLoad | KafkaError | undefined {
    const { blocks, env } = this.#shared
    let block = blocks.find(this, offset)
    for (; block !== undefined && offset >= block.nextOffset; block = blocks.find(this, offset)) offset = block.endOffset
    if (block !== undefined || offset >= this.log.localStartOffset) return undefined
    for (const [failed, { untilMs }] of this.#failures) if (untilMs <= env.clock.now()) this.#failures.delete(failed)
    const known = this.#failures.get(offset)?.error ?? this.#loads.get(offset)
    if (known !== undefined) return known
    return this.#loads.size < MAX_LOADS ? this.#beginLoad(offset) : this.#loads.values().next().value
  }

  #beginLoad(offset: number): RemoteLoad {
    const waiting = new Set<() => void>()
    const load: RemoteLoad = {
      wait: onDone => {
        if (this.#loads.get(offset) === load) waiting.add(onDone)
        else this.#shared.env.clock.turn(onDone)
        return () => void waiting.delete(onDone)
      },
    }
    const end = (error?: KafkaError) => {
      if (error !== undefined) this.#failures.set(offset, { error, untilMs: this.#shared.env.clock.now() + FAILURE_MS })
      this.#loads.delete(offset)
      for (const onDone of [...waiting]) onDone()
    }
    this.#loads.set(offset, load)
    this.#blockAt(offset).then(
      () => end(),
      (error: Error) => end(this.#errorOf(error)),
    )
    return load
  }

  /**
   * Reads whole batches from one block, synchronously if the block is cached. If compaction has removed the rest of the block, the slice is
   * empty, and its `nextOffset` is the block's end offset.
   * @throws KafkaError KAFKA_STORAGE_ERROR
   */
  read(o: ReadBounds): LogSlice | Promise<LogSlice> {
    const block = this.#shared.blocks.find(this, o.offset)
    return block === undefined ? this.#blockAt(o.offset).then(loaded => this.#take(loaded, o)) : this.#take(block, o)
  }

  #take(block: Block, o: ReadBounds): LogSlice {
    const { start, end, nextOffset } = findWholeBatches(block.bytes, o)
    this.#shared.blocks.noteRead(block, nextOffset)
    if (!this.#prefetchedAfter.has(block)) void this.#readAhead(block)
    if (start === end) return { chunks: [], sizeBytes: 0, nextOffset: o.offset >= block.nextOffset ? block.endOffset : o.offset }
    const bytes = block.bytes.subarray(start, end)
    const isSmall = bytes.buffer.byteLength > MAX_HELD_PER_BYTE * bytes.length
    return { chunks: [isSmall ? Buffer.from(bytes) : bytes], sizeBytes: bytes.length, nextOffset }
  }

  /** Prefetches the blocks after `block`. Errors are ignored here: the reader gets them when it loads the block itself. */
  async #readAhead(block: Block): Promise<void> {
    this.#prefetchedAfter.add(block)
    try {
      for (let count = 0, offset = block.endOffset; count < AHEAD_COUNT && offset < this.log.localStartOffset; count++) {
        const { segment, place } = await this.#placeOf(offset)
        if (!this.#shared.blocks.hasSpare) return
        this.#load(segment, place).catch(() => {})
        offset = place.endOffset
      }
    } catch {}
  }

  /** Returns the aborted transactions that may have records in the range, which starts in a remote segment. */
  abortedWithin(range: ReadRange): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    const block = this.#shared.blocks.find(this, range.startOffset)
    if (block === undefined || block.endOffset < range.endOffset) return this.#findAborted(range)
    return block.aborted.filter(transaction => overlaps(transaction, range))
  }

  /** The first record in the range whose timestamp is at least `timestamp`. @throws KafkaError KAFKA_STORAGE_ERROR */
  firstAtOrAfter(timestamp: number, range: ReadRange): Promise<TimestampedOffset | undefined> {
    return firstAtOrAfter(this, timestamp, range)
  }

  /**
   * Finds the largest record timestamp in the range.
   * @param least  segments with only older timestamps are skipped, so a result below `least` may not be the true maximum
   * @throws KafkaError KAFKA_STORAGE_ERROR
   */
  maxTimestampWithin(range: ReadRange, least: number): Promise<number> {
    return maxTimestampWithin(this, range, least)
  }

  /** Collects the aborted transactions that overlap the range. Their markers may be in later remote segments, or in local ones. */
  async #findAborted(range: ReadRange): Promise<readonly AbortedTransaction[]> {
    const found = new Map<number, AbortedTransaction>()
    const add = (aborted: readonly AbortedTransaction[], endOffset: number) => {
      for (const each of aborted) if (each.lastOffset < endOffset && overlaps(each, range)) found.set(each.lastOffset, each)
    }
    for (let offset = range.startOffset, stableOffset = -1; stableOffset < range.endOffset;) {
      const segment = offset < this.log.localStartOffset ? this.segmentAt(offset) : holderOf(this.segments, offset)
      if (segment === undefined) {
        add(await this.log.locallyAborted(range), Number.POSITIVE_INFINITY)
        break
      }
      const description = await this.describe(segment)
      add(description.aborted, segment.endOffset)
      offset = segment.endOffset
      // If the log uses only the start of the object, a transaction that ends in the rest of it is still open here.
      if (description.endOffset === offset) stableOffset = description.stableOffset
    }
    return [...found.values()].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  // ----------------------------------------------------------------------------------------------------------------------------- blocks

  /**
   * Loads a block for a timestamp lookup. The lookup reads it only once, so it may be evicted right away.
   * @throws KafkaError KAFKA_STORAGE_ERROR, as do `segmentAt` and `describe`
   */
  async visit(offset: number): Promise<Block> {
    const block = await this.#blockAt(offset)
    this.#shared.blocks.noteRead(block, block.endOffset)
    return block
  }

  segmentAt(offset: number): RemoteSegment {
    const segment = holderOf(this.segments, offset)
    if (segment !== undefined) return segment
    const error = new EnvError('ENOENT', `no remote segment with offset ${offset} is known yet`)
    throw this.#shared.source.isLoading === true ? this.#storageError(error) : this.#errorOf(error)
  }

  describe(segment: RemoteSegment): Promise<SegmentDescription> {
    return this.#request(() => this.#shared.describe(this.log.topic, segment))
  }

  async #blockAt(offset: number): Promise<Block> {
    const { segment, place } = await this.#placeOf(offset)
    return this.#load(segment, place)
  }

  async #placeOf(offset: number): Promise<{ segment: RemoteSegment; place: BlockPlace }> {
    const segment = this.segmentAt(offset)
    const { index } = await this.describe(segment)
    return { segment, place: blockAt(segment, index, { offset, blockBytes: this.#shared.blockBytes }) }
  }

  /** Loads and verifies a block. Records from the local start offset on are left out, because their transactions may still be open. */
  #load(segment: RemoteSegment, place: BlockPlace): Promise<Block> {
    const { log } = this
    const range = { startOffset: place.startOffset, endOffset: Math.min(place.endOffset, log.localStartOffset) }
    const read = async (): Promise<Block> => {
      const [stored, aborted] = await Promise.all([
        this.#shared.read(log.topic, segment, place),
        this.#findAborted({ ...range, startOffset: Math.max(range.startOffset, log.logStartOffset) }),
      ])
      const checked = checkBlock(stored, place, log.epochs)
      if (typeof checked === 'string') {
        segment.foundDamaged?.()
        throw new EnvError('ECORRUPT', `${segment.key} is damaged: ${checked}`)
      }
      const bounds = { offset: range.startOffset, endOffset: range.endOffset, maxBytes: checked.length, minOneBatch: false }
      const { end, nextOffset } = findWholeBatches(checked, bounds)
      return { ...range, bytes: checked.subarray(0, end), nextOffset, aborted }
    }
    return this.#shared.blocks.load(this, { ...place, ...range }, () => this.#request(read))
  }

  async #request<T>(request: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new KafkaError(KAFKA_STORAGE_ERROR, 'The log is closed')
    try {
      return await request()
    } catch (error) {
      throw this.#errorOf(error as Error)
    }
  }

  #errorOf(error: Error): KafkaError {
    if (error instanceof KafkaError) return error
    const { clock, logger } = this.#shared.env
    const { topic, partition } = this.log
    if (!this.#isClosed && clock.now() >= this.#quietUntilMs) {
      this.#quietUntilMs = clock.now() + WARNING_PAUSE_MS
      logger.log('warn', 'failed to read remote records', { topic, partition, error, effect: 'consumers of these offsets wait' })
    }
    return this.#storageError(error)
  }

  #storageError(error: Error): KafkaError {
    const { topic, partition } = this.log
    return new KafkaError(KAFKA_STORAGE_ERROR, `Old records of ${topic}-${partition} cannot be read: ${error.message}`, { cause: error })
  }
}

function holderOf(segments: readonly RemoteSegment[], offset: number): RemoteSegment | undefined {
  const segment = segments[segmentAt(segments, offset)]
  return segment !== undefined && segment.baseOffset <= offset && offset < segment.endOffset ? segment : undefined
}

function overlaps({ firstOffset, lastOffset }: AbortedTransaction, { startOffset, endOffset }: ReadRange): boolean {
  return lastOffset >= startOffset && firstOffset < endOffset
}
