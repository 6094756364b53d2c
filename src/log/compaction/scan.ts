// Reads a segment for compaction. It yields to the event loop after each slice, so that a large segment does not block clients, and it
// reuses one read buffer.

import { type Clock, EnvError, sleep } from '../../env/env.ts'
import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES } from '../../protocol/batch.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { DamagedLogError, headerFault, orderFault } from '../batches/walk.ts'
import type { Segment } from '../segments/segment.ts'

const CHUNK_BYTES = 128 * 1024
/** The scan yields to the event loop after this many decompressed bytes, about a millisecond of work. It never yields within a batch. */
const SLICE_BYTES = 256 * 1024
/** If a large batch grows the read buffer beyond this size, the buffer is freed after use. */
const KEPT_BYTES = 2 * 1024 * 1024
/** A header that declares a larger batch is treated as damaged. */
const MAX_BATCH_BYTES = 512 * 1024 * 1024
const MAX_PAUSE_MS = 100

/** The cleaning cannot continue, because the log was closed, truncated or shortened. The log itself is not damaged. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted'
}

/** Reading a segment failed with an I/O error other than a missing file. */
export class UnreadableError extends Error {
  override readonly name = 'UnreadableError'
}

export class Scanner {
  readonly #clock: Clock
  readonly #maxBytesPerSecond: number
  readonly #mustStop: () => boolean
  readonly #examinedBytes: () => number
  /** Value of `#examinedBytes()` when the scan last yielded to the event loop. */
  #examinedBefore = 0
  #memory = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  #bytes = 0
  readonly #startedAt: number

  /**
   * @param o.mustStop  true if the cleaning must stop
   * @param o.examinedBytes  total bytes that the visitors have decompressed and examined
   */
  constructor(clock: Clock, o: { maxBytesPerSecond: number; mustStop: () => boolean; examinedBytes: () => number }) {
    this.#clock = clock
    this.#maxBytesPerSecond = o.maxBytesPerSecond
    this.#mustStop = o.mustStop
    this.#examinedBytes = o.examinedBytes
    this.#startedAt = clock.now()
  }

  /**
   * Visits the batches of a closed segment until `visit` returns false.
   * @param sliced  awaited after each run of visited batches. Their bytes may be overwritten afterwards
   * @throws DamagedLogError | Interrupted | UnreadableError
   */
  async run(
    segment: Segment,
    visit: (b: Buffer, p: number, o: { size: number; isLast: boolean }) => boolean,
    sliced?: () => Promise<void>,
  ): Promise<void> {
    const { truncationCount, sizeBytes: to } = segment
    let position = 0
    let wanted = CHUNK_BYTES
    const offsets = { from: segment.baseOffset, to: segment.endOffset }
    while (position < to) {
      const chunk = await this.#read(segment, position, Math.min(wanted, to - position))
      if (segment.truncationCount !== truncationCount) throw new Interrupted(`${segment.path} was truncated during the read`)
      if (chunk.length < Math.min(wanted, to - position))
        throw damage(segment, position, `the file ends early, at byte ${position + chunk.length}`)
      wanted = CHUNK_BYTES
      let p = 0
      while (p + BATCH_HEADER_BYTES <= chunk.length) {
        const size = checkedSize(segment, chunk, p, { position: position + p, to })
        if (p + size > chunk.length) {
          if (p === 0) wanted = size
          break
        }
        const fault = batch.crcIsValid(chunk, p) ? orderFault(chunk, p, offsets) : 'a batch has a wrong checksum'
        if (fault !== undefined) throw damage(segment, position + p, fault)
        offsets.from = batch.lastOffset(chunk, p) + 1
        if (!visitOne(segment, visit, chunk, p, { size, isLast: position + p + size === to })) return sliced?.()
        p += size
        if (this.#examinedBytes() - this.#examinedBefore >= SLICE_BYTES) await this.#yieldTurn(sliced)
      }
      if (p === 0 && wanted === CHUNK_BYTES) throw damage(segment, position, `an incomplete batch header of ${chunk.length} bytes`)
      position += p
      await sliced?.()
      await this.paced(p)
      if (this.#memory.length > KEPT_BYTES) this.#memory = Buffer.allocUnsafeSlow(CHUNK_BYTES)
    }
  }

  /** Waits until this many more bytes may be read or written within the rate limit. */
  async paced(bytes: number): Promise<void> {
    this.#bytes += bytes
    if (this.#mustStop()) throw new Interrupted('the log is closed')
    if (this.#maxBytesPerSecond >= Number.MAX_SAFE_INTEGER) return
    const due = this.#startedAt + (this.#bytes / this.#maxBytesPerSecond) * 1000
    for (let left = due - this.#clock.now(); left > 0; left = due - this.#clock.now()) {
      await sleep(this.#clock, Math.min(left, MAX_PAUSE_MS))
      if (this.#mustStop()) throw new Interrupted('the log is closed')
    }
  }

  async #yieldTurn(sliced: (() => Promise<void>) | undefined): Promise<void> {
    this.#examinedBefore = this.#examinedBytes()
    await sliced?.()
    await sleep(this.#clock, 0)
    await this.paced(0)
  }

  async #read(segment: Segment, position: number, length: number): Promise<Buffer> {
    this.#examinedBefore = this.#examinedBytes()
    if (this.#memory.length < length) this.#memory = Buffer.allocUnsafeSlow(length)
    try {
      return await segment.use(file => file.read(position, length, this.#memory))
    } catch (error) {
      if (!(error instanceof EnvError)) throw error
      if (error.code === 'ENOENT' || this.#mustStop()) throw new Interrupted(error.message, { cause: error })
      throw new UnreadableError(error.message, { cause: error })
    }
  }
}

function checkedSize(segment: Segment, b: Buffer, p: number, { position, to }: { position: number; to: number }): number {
  const fault = headerFault(b, p)
  if (fault !== undefined) throw damage(segment, position, fault)
  const size = batch.batchSize(b, p)
  if (size > to - position || size > MAX_BATCH_BYTES)
    throw damage(segment, position, `a batch declares ${size} bytes, with ${to - position} bytes left in the file`)
  return size
}

type Visit = Parameters<Scanner['run']>[1]

function visitOne(segment: Segment, visit: Visit, b: Buffer, p: number, o: { size: number; isLast: boolean }): boolean {
  try {
    return visit(b, p, o)
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    throw new DamagedLogError(`${segment.path} is damaged in the batch at offset ${batch.baseOffset(b, p)}: ${error.message}`)
  }
}

function damage(segment: Segment, at: number, what: string): DamagedLogError {
  return new DamagedLogError(`${segment.path} is damaged at byte ${at}: ${what}`)
}
