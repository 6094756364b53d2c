// The record batches of an extent: their checksum, and reading them with all checks.
import { headerFault } from '../../log/batches/walk.ts'
import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES } from '../../protocol/batch.ts'
import { crc32c } from '../../util/crc32c.ts'
import type { ArchivedPartition, Extent } from './catalogue.ts'
import { damaged, type ObjectReader, unlessLost } from './envelope.ts'

/** Offset, length, leader epoch, magic and CRC. The CRC of a batch covers all bytes after these. */
const UNCOVERED_BYTES = 21
const READ_BYTES = 8 * 1024 * 1024
/** A longer batch has a damaged length. */
const MAX_BATCH_BYTES = 16 * READ_BYTES

/** The facts that an extent has about its batches. Its checksum and the CRC of each batch together cover every byte, and their order. */
export class BatchSummary {
  /** The checksum so far, followed by the first bytes of the newest batch. */
  readonly #state = Buffer.alloc(4 + UNCOVERED_BYTES)
  #sizeBytes = 0
  #maxTimestamp = -1

  get facts(): Pick<Extent, 'sizeBytes' | 'checksum' | 'maxTimestamp'> {
    return { sizeBytes: this.#sizeBytes, checksum: this.#state.readUInt32BE(0), maxTimestamp: this.#maxTimestamp }
  }

  add(b: Buffer, p: number): void {
    b.copy(this.#state, 4, p, p + UNCOVERED_BYTES)
    this.#state.writeUInt32BE(crc32c(this.#state, 0, this.#state.length), 0)
    this.#sizeBytes += batch.batchSize(b, p)
    this.#maxTimestamp = Math.max(this.#maxTimestamp, batch.maxTimestamp(b, p))
  }
}

export interface BatchVisitor {
  add(b: Buffer, p: number): void
}

export function visitBatches(chunk: Buffer, visitors: readonly BatchVisitor[]): void {
  for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) for (const visitor of visitors) visitor.add(chunk, p)
}

/**
 * Yields the batches of a partition in order, many in each buffer. The first batch may begin before `logStartOffset`.
 * @throws as `readExtent`
 */
export async function* readPartition(store: ObjectReader, { extents, logStartOffset }: ArchivedPartition): AsyncGenerator<Buffer> {
  for (const extent of extents) yield* readExtent(store, { ...extent, baseOffset: Math.max(extent.baseOffset, logStartOffset) })
}

/**
 * Yields the batches between the offsets of an extent, many in each buffer. It reads 8 MiB at a time, or one batch if that is larger.
 * The last buffer comes only after the checksum of the whole extent was found right.
 * @throws EnvError as `get`; ECORRUPT if the bytes are not those that were written
 */
export async function* readExtent(store: ObjectReader, extent: Extent): AsyncGenerator<Buffer> {
  const summary = new BatchSummary()
  let rest: Buffer = Buffer.alloc(0)
  for (let readBytes = 0; readBytes < extent.sizeBytes;) {
    const position = extent.position + readBytes
    const length = Math.min(READ_BYTES, extent.sizeBytes - readBytes)
    const bytes = await store.get(extent.name, { position, length })
    if (bytes.length < length) throw damaged(store, extent.name, `it ends before byte ${extent.position + extent.sizeBytes}`)
    readBytes += length
    const chunk = rest.length === 0 ? bytes : Buffer.concat([rest, bytes])
    const { start, end, checkedBytes, fault } = checkBatches(chunk, extent, summary)
    if (fault !== undefined) throw damaged(store, extent.name, `${fault} at byte ${position - rest.length + checkedBytes}`)
    rest = chunk.subarray(checkedBytes)
    if (readBytes === extent.sizeBytes && (rest.length > 0 || summary.facts.checksum !== extent.checksum))
      throw damaged(store, extent.name, `the checksum of offsets ${extent.baseOffset} to ${extent.endOffset - 1} is wrong`)
    if (end > start) yield chunk.subarray(start, end)
  }
}

/**
 * Reads an object whose checksum is not known, up to its first damage.
 * @param visit  gets each whole batch with a right checksum, and returns false to stop
 * @throws EnvError if the store does not answer
 */
export async function scanObject(store: ObjectReader, name: string, visit: (b: Buffer, p: number) => boolean): Promise<void> {
  const all = { baseOffset: 0, endOffset: Number.POSITIVE_INFINITY }
  let rest: Buffer = Buffer.alloc(0)
  for (let position = 0; ; position += READ_BYTES) {
    const bytes = (await unlessLost(store.get(name, { position, length: READ_BYTES }))) ?? Buffer.alloc(0)
    const chunk = Buffer.concat([rest, bytes])
    const { checkedBytes, fault } = checkBatches(chunk, all, new BatchSummary())
    for (let p = 0; p < checkedBytes; p += batch.batchSize(chunk, p)) if (!visit(chunk, p)) return
    rest = chunk.subarray(checkedBytes)
    if (fault !== undefined || bytes.length < READ_BYTES || rest.length > MAX_BATCH_BYTES) return
  }
}

interface Checked {
  /** The batches between the offsets of the extent lie from `start` to `end`. */
  readonly start: number
  readonly end: number
  /** The size of all whole and valid batches. */
  readonly checkedBytes: number
  readonly fault: string | undefined
}

function checkBatches(chunk: Buffer, { baseOffset, endOffset }: Pick<Extent, 'baseOffset' | 'endOffset'>, summary: BatchSummary): Checked {
  let [start, end, p] = [0, 0, 0]
  while (p + BATCH_HEADER_BYTES <= chunk.length) {
    const next = p + batch.batchSize(chunk, p)
    const isWhole = next <= chunk.length
    const fault = headerFault(chunk, p) ?? (isWhole && !batch.crcIsValid(chunk, p) ? 'a batch with a wrong checksum' : undefined)
    if (fault !== undefined || !isWhole) return { start, end, checkedBytes: p, fault }
    summary.add(chunk, p)
    if (batch.lastOffset(chunk, p) < baseOffset) start = next
    if (batch.baseOffset(chunk, p) < endOffset) end = next
    p = next
  }
  return { start, end, checkedBytes: p, fault: undefined }
}
