// Prefetches the next batches for a sequential reader of old records, while that reader processes its last response. Prefetched batches are
// verified like any others. A failed prefetch is ignored: the reader's own read hits the same error and reports it.

import type { Clock, Timer } from '../../env/env.ts'
import { releaseAll } from '../../limits/read-memory.ts'
import type { ReadBounds } from '../batches/walk.ts'
import type { ColdSlice } from './read-segment.ts'

/** Only readers that fetch again within this time get read-ahead. Slower readers might never use the prefetched bytes. */
export const FAST_READER_MS = 250
/** Prefetched bytes that no reader has fetched are dropped after this time. */
const KEPT_MS = 1000

export class ReadAhead {
  readonly startedAt: number
  readonly bytes: number
  /** The prefetched batches. Undefined after `drop`, because their buffer may have been reused. */
  #reading: Promise<ColdSlice | undefined> | undefined
  readonly #onDone: (ahead: ReadAhead) => void

  /** @internal */
  constructor(o: { startedAt: number; bytes: number; reading: Promise<ColdSlice>; onDone: (ahead: ReadAhead) => void }) {
    this.startedAt = o.startedAt
    this.bytes = o.bytes
    this.#reading = o.reading.catch(() => undefined)
    this.#onDone = o.onDone
  }

  /** Hands over the prefetched batches; call it only once. @returns undefined if they were dropped, failed to load, or exceed the bounds */
  async take({ maxBytes, endOffset }: ReadBounds): Promise<ColdSlice | undefined> {
    this.#onDone(this)
    const slice = await this.#reading
    if (slice === undefined || slice.sizeBytes === 0) return undefined
    if (slice.nextOffset <= endOffset && slice.sizeBytes <= maxBytes) return slice
    releaseAll(slice.bufferRefs ?? [])
    return undefined
  }

  /** Discards the prefetched batches and releases their buffers. Do not call it after `take`. */
  drop(): void {
    this.#onDone(this)
    void this.#reading?.then(slice => releaseAll(slice?.bufferRefs ?? []))
    this.#reading = undefined
  }
}

/** Tracks all read-aheads of a node, and limits their total memory. */
export class ReadAheads {
  readonly #clock: Clock
  readonly #limitBytes: number
  /** Read-aheads that no reader has taken yet, oldest first. */
  readonly #waiting = new Set<ReadAhead>()
  #bytes = 0
  #timer: Timer | undefined

  constructor(clock: Clock, limitBytes: number) {
    this.#clock = clock
    this.#limitBytes = limitBytes
  }

  /** Starts a read-ahead of at most `bytes`. @returns undefined if it does not fit the memory budget */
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
