// Finds the intact batches of a damaged extent. The CRC of a batch does not cover its offset and its leader epoch, and a record may hold
// bytes that look like a batch. So a valid CRC is not enough:
// - If the checksum of the extent is right, all headers are. Every batch with a valid CRC is then intact.
// - Otherwise the next batch after a damaged place is searched for. A run of valid batches counts only if it touches a known boundary
//   between batches. Its epochs must be those of the catalogue, and its offsets must confirm each other, unless encryption vouches for
//   them. The offsets of a compacted log have gaps and cannot do that.
import type { ByteRange, ObjectStore } from '../../../env/objects.ts'
import { headerFault } from '../../../log/batches/walk.ts'
import type { EpochEntry } from '../../../log/state/epochs.ts'
import * as batch from '../../../protocol/batch.ts'
import { BATCH_HEADER_BYTES, BATCH_MAGIC } from '../../../protocol/batch.ts'
import { PLAIN_BLOCK_BYTES } from '../../../security/encrypted-objects.ts'
import { BatchSummary } from '../../format/batches.ts'
import type { Extent } from '../../format/catalogue.ts'
import { readDescription } from '../../format/description.ts'
import { isLost, type ObjectReader, unlessLost } from '../../format/envelope.ts'

export interface Salvage {
  /** The intact batches, as extents in the same object, ascending. Only `withFilledHoles` of the store can read them. */
  readonly intact: readonly Extent[]
  /** The size that the header of each left-out batch names, by its position. */
  readonly damagedSizes: ReadonlyMap<number, number>
}

export interface SalvageOptions {
  readonly epochs: readonly EpochEntry[]
  /** As in `RestoreArchive`. */
  readonly isAuthenticated: boolean
}

const WINDOW_BYTES = 8 * 1024 * 1024
const MAGIC_AT = 16
/** A header that begins with this byte has a negative offset, and so is never valid. */
const FILLER = 0xff
/** One batch with a wrong offset cuts a run into three stretches. */
const MOST_STRETCHES = 3

/** @throws EnvError if the store does not answer */
export async function salvageExtent(store: ObjectStore, extent: Extent, options: SalvageOptions): Promise<Salvage> {
  const bytes = new ExtentBytes(withFilledHoles(store), extent)
  const { stretches, damagedSizes } = (await walkByLengths(bytes)) ?? (await searchRuns(store, bytes, options))
  const intact = stretches
    .map(({ position, summary, baseOffset, endOffset }) => ({
      ...extent,
      ...summary.facts,
      position,
      baseOffset: Math.max(baseOffset, extent.baseOffset),
      endOffset: Math.min(endOffset, extent.endOffset),
    }))
    // Valid batches from the first byte to the last, but with another checksum, are those of another object.
    .filter(({ sizeBytes, checksum }) => sizeBytes < extent.sizeBytes || checksum === extent.checksum)
  return { intact: intact.filter(({ baseOffset, endOffset }) => baseOffset < endOffset), damagedSizes }
}

/** A reader that returns filler for the bytes that are cut off, missing, or in an encrypted block that fails its check. */
export function withFilledHoles(store: ObjectReader): ObjectReader {
  async function read(name: string, { position, length }: ByteRange): Promise<Buffer> {
    try {
      const bytes = await store.get(name, { position, length })
      return bytes.length === length ? bytes : Buffer.concat([bytes, Buffer.alloc(length - bytes.length, FILLER)])
    } catch (error) {
      if (!isLost(error)) throw error
      const middle = Math.floor((position + length / 2) / PLAIN_BLOCK_BYTES) * PLAIN_BLOCK_BYTES
      const first = (middle > position ? middle : middle + PLAIN_BLOCK_BYTES) - position
      if (error.code === 'ENOENT' || first >= length) return Buffer.alloc(length, FILLER)
      return Buffer.concat([
        await read(name, { position, length: first }),
        await read(name, { position: position + first, length: length - first }),
      ])
    }
  }
  return { address: store.address, get: (name, range) => read(name, range!) }
}

/** Valid batches that lie next to each other. */
interface Stretch {
  readonly position: number
  readonly summary: BatchSummary
  readonly baseOffset: number
  endOffset: number
  batchCount: number
}

interface Found extends Pick<Salvage, 'damagedSizes'> {
  readonly stretches: readonly Stretch[]
}

function addBatch(stretches: Stretch[], b: Buffer, { position, isNew }: { readonly position: number; readonly isNew: boolean }): void {
  if (isNew) stretches.push({ position, summary: new BatchSummary(), baseOffset: batch.baseOffset(b, 0), endOffset: -1, batchCount: 0 })
  const stretch = stretches.at(-1)!
  stretch.summary.add(b, 0)
  stretch.endOffset = batch.lastOffset(b, 0) + 1
  stretch.batchCount++
}

/** Returns undefined unless the checksum of the extent confirms all headers. */
async function walkByLengths(bytes: ExtentBytes): Promise<Found | undefined> {
  const [stretches, damagedSizes, summary]: [Stretch[], Map<number, number>, BatchSummary] = [[], new Map(), new BatchSummary()]
  let isNew = true
  for (let position = bytes.extent.position; position < bytes.end;) {
    const size = await bytes.sizeAt(position)
    if (size === undefined) return undefined
    const b = await bytes.read(position, size)
    const isValid = batch.crcIsValid(b, 0)
    summary.add(b, 0)
    if (isValid) addBatch(stretches, b, { position, isNew })
    else damagedSizes.set(position, size)
    isNew = !isValid
    position += size
  }
  return summary.facts.checksum === bytes.extent.checksum ? { stretches, damagedSizes } : undefined
}

async function searchRuns(store: ObjectStore, bytes: ExtentBytes, options: SalvageOptions): Promise<Found> {
  const { extent } = bytes
  const description = extent.kind === 'segment' ? await unlessLost(readDescription(store, extent)) : undefined
  const boundaries = new Set([extent.position, bytes.end, ...(description?.index.map(({ position }) => position) ?? [])])
  const [stretches, damagedSizes]: [Stretch[], Map<number, number>] = [[], new Map()]
  for (let position = extent.position; position < bytes.end;) {
    const run = await readRun(bytes, position, { ...options, boundaries })
    if (run.touchesBoundary) {
      const confirmed = options.isAuthenticated ? run.stretches : confirmedStretches(run, extent)
      stretches.push(...confirmed)
      for (const each of run.stretches)
        if (!confirmed.includes(each) && each.batchCount === 1) damagedSizes.set(each.position, sizeOf(each))
      const size = await bytes.sizeAt(run.end)
      if (size !== undefined) {
        damagedSizes.set(run.end, size)
        boundaries.add(run.end + size)
      }
    }
    position = await bytes.nextMagicAfter(run.stretches.length > 0 && !run.touchesBoundary ? run.end - 1 : run.end)
  }
  return { stretches, damagedSizes }
}

const sizeOf = ({ summary }: Stretch): number => summary.facts.sizeBytes

/** The valid batches from a position on. */
interface Run {
  /** A new stretch begins where offsets do not follow each other, unless the store is authenticated. */
  readonly stretches: readonly Stretch[]
  /** The position after the last batch. */
  readonly end: number
  readonly touchesBoundary: boolean
}

async function readRun(bytes: ExtentBytes, start: number, o: SalvageOptions & { readonly boundaries: ReadonlySet<number> }): Promise<Run> {
  const stretches: Stretch[] = []
  let [position, touchesBoundary] = [start, o.boundaries.has(start)]
  for (let b = await bytes.validAt(position, o.epochs); b !== undefined; b = await bytes.validAt(position, o.epochs)) {
    const hasGap = !o.isAuthenticated && batch.baseOffset(b, 0) !== stretches.at(-1)?.endOffset
    // A run with more stretches is left out, so they need not be told apart.
    addBatch(stretches, b, { position, isNew: position === start || (hasGap && stretches.length <= MOST_STRETCHES) })
    position += b.length
    touchesBoundary ||= o.boundaries.has(position)
  }
  return { stretches, end: position, touchesBoundary }
}

/**
 * In a log without gaps, each batch of a run tells at which offset the run begins, and so do the edges of the extent that the run reaches.
 * Returns the batches that agree, if there are two such witnesses and at most one batch contradicts them.
 */
function confirmedStretches({ stretches, end }: Run, extent: Extent): Stretch[] {
  if (stretches.length === 0 || stretches.length > MOST_STRETCHES) return []
  let offsetCount = 0
  const starts = stretches.map(({ baseOffset, endOffset }) => {
    offsetCount += endOffset - baseOffset
    return endOffset - offsetCount
  })
  // Batches may lie outside the offsets of their extent. Its edge says nothing then.
  const [first, last] = [stretches[0]!, stretches.at(-1)!]
  const edges = [
    ...(first.position === extent.position && first.baseOffset >= extent.baseOffset ? [extent.baseOffset] : []),
    ...(end === extent.position + extent.sizeBytes && last.endOffset <= extent.endOffset ? [extent.endOffset - offsetCount] : []),
  ]
  const countOf = (some: readonly Stretch[]) => some.reduce((sum, { batchCount }) => sum + batchCount, 0)
  for (const start of starts) {
    const agreeing = stretches.filter((_, i) => starts[i] === start)
    const hasWitnesses = countOf(agreeing) + edges.length >= 2 && edges.every(edge => edge === start)
    if (hasWitnesses && countOf(stretches) - countOf(agreeing) <= 1) return agreeing
  }
  return []
}

/** The bytes of an extent, by their position in its object. */
class ExtentBytes {
  readonly extent: Extent
  readonly end: number
  readonly #store: ObjectReader
  #window: Buffer = Buffer.alloc(0)
  #windowPosition = 0

  constructor(store: ObjectReader, extent: Extent) {
    this.#store = store
    this.extent = extent
    this.end = extent.position + extent.sizeBytes
  }

  async read(position: number, length: number): Promise<Buffer> {
    return (await this.#from(position, length)).subarray(0, length)
  }

  /** Returns the size of the batch at a position; undefined unless the size is possible and ends within the extent. */
  async sizeAt(position: number): Promise<number | undefined> {
    if (position + BATCH_HEADER_BYTES > this.end) return undefined
    const size = batch.batchSize(await this.#from(position, BATCH_HEADER_BYTES), 0)
    return size >= BATCH_HEADER_BYTES && position + size <= this.end ? size : undefined
  }

  /** Returns the batch at a position, if its header, its leader epoch and its CRC are right. */
  async validAt(position: number, epochs: readonly EpochEntry[]): Promise<Buffer | undefined> {
    const size = await this.sizeAt(position)
    if (size === undefined) return undefined
    const header = await this.#from(position, BATCH_HEADER_BYTES)
    if (headerFault(header, 0) !== undefined) return undefined
    const baseOffset = batch.baseOffset(header, 0)
    const epoch = epochs.findLast(({ startOffset }) => startOffset <= baseOffset)?.epoch
    if (epoch !== undefined && epoch !== batch.leaderEpoch(header, 0)) return undefined
    const b = await this.read(position, size)
    return batch.crcIsValid(b, 0) ? b : undefined
  }

  /** Returns the next position at which a batch could begin, or the end. */
  async nextMagicAfter(position: number): Promise<number> {
    for (let from = position + 1; from + BATCH_HEADER_BYTES <= this.end;) {
      const bytes = await this.#from(from, BATCH_HEADER_BYTES)
      const at = bytes.indexOf(BATCH_MAGIC, MAGIC_AT)
      if (at !== -1) return from + at - MAGIC_AT
      from += bytes.length - MAGIC_AT
    }
    return this.end
  }

  /** Returns at least `length` bytes. */
  async #from(position: number, length: number): Promise<Buffer> {
    if (position < this.#windowPosition || position + length > this.#windowPosition + this.#window.length) {
      const range = { position, length: Math.min(Math.max(length, WINDOW_BYTES), this.end - position) }
      this.#window = await this.#store.get(this.extent.name, range)
      this.#windowPosition = position
    }
    return this.#window.subarray(position - this.#windowPosition)
  }
}
