// Reads what a sequential reader of old records will ask for next, while that reader is busy with the last answer. The bytes are checked as
// in every read. A failed read ahead is forgotten: the reader's own read meets the same fault, and reports it.

import type { Clock, Timer } from '../../env/env.ts'
import { releaseAll } from '../../limits/read-memory.ts'
import type { ReadBounds } from '../batches/walk.ts'
import type { ColdSlice } from './read-segment.ts'

/** The reader came back this soon after the last answer. Others may never want what was read for them. */
export const FAST_READER_MS = 250
/** Bytes that nobody asked for are dropped after this time. */
const KEPT_MS = 1000

export class ReadAhead {
  readonly startedAt: number
  readonly bytes: number
  /** Undefined once it was dropped: the memory may be in use for something else. */
  #reading: Promise<ColdSlice | undefined> | undefined
  readonly #onDone: (ahead: ReadAhead) => void

  /** @internal */
  constructor(o: { startedAt: number; bytes: number; reading: Promise<ColdSlice>; onDone: (ahead: ReadAhead) => void }) {
    this.startedAt = o.startedAt
    this.bytes = o.bytes
    this.#reading = o.reading.catch(() => undefined)
    this.#onDone = o.onDone
  }

  /** To be called once. @returns undefined when the bytes were dropped, the read failed, or it brought more than the bounds allow */
  async take({ maxBytes, endOffset }: ReadBounds): Promise<ColdSlice | undefined> {
    this.#onDone(this)
    const slice = await this.#reading
    if (slice === undefined || slice.sizeBytes === 0) return undefined
    if (slice.nextOffset <= endOffset && slice.sizeBytes <= maxBytes) return slice
    releaseAll(slice.bufferRefs ?? [])
    return undefined
  }

  /** Instead of `take`. */
  drop(): void {
    this.#onDone(this)
    void this.#reading?.then(slice => releaseAll(slice?.bufferRefs ?? []))
    this.#reading = undefined
  }
}

/** All reads ahead of a node, with their budget. */
export class ReadAheads {
  readonly #clock: Clock
  readonly #limitBytes: number
  /** Oldest first. */
  readonly #waiting = new Set<ReadAhead>()
  #bytes = 0
  #timer: Timer | undefined

  constructor(clock: Clock, limitBytes: number) {
    this.#clock = clock
    this.#limitBytes = limitBytes
  }

  /** @param bytes  the most memory that the read takes. @returns undefined when the budget is used up */
  start(bytes: number, read: () => Promise<ColdSlice>): ReadAhead | undefined {
    if (this.#bytes + bytes > this.#limitBytes) return undefined
    const ahead = new ReadAhead({ startedAt: this.#clock.now(), bytes, reading: read(), onDone: this.#onDone })
    this.#bytes += bytes
    this.#waiting.add(ahead)
    this.#timer ??= this.#clock.setTimer(KEPT_MS, this.#dropOld)
    return ahead
  }

  readonly #onDone = (ahead: ReadAhead): void => {
    if (this.#waiting.delete(ahead)) this.#bytes -= ahead.bytes
  }

  readonly #dropOld = (): void => {
    this.#timer = undefined
    const now = this.#clock.now()
    for (const ahead of this.#waiting) {
      const leftMs = ahead.startedAt + KEPT_MS - now
      if (leftMs > 0) {
        this.#timer = this.#clock.setTimer(leftMs, this.#dropOld)
        return
      }
      ahead.drop()
    }
  }
}
