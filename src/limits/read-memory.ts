// A pool of buffers into which fetches read segment files. A buffer is reused after its response has been sent.
// Without the pool, each megabyte read is newly allocated external memory, to which V8 reacts with full garbage collections;
// these took two thirds of a broker's time in catch-up reads.

import type { Env, Timer } from '../env/env.ts'
import { BufferPool, type BufferRef, type Releasable } from '../util/buffer-pool.ts'
import { memoryFor } from './budgets.ts'

/** Smaller buffers are cheaper to allocate than to pool. */
const POOLED_READ_BYTES = 16 * 1024
/** Buffers that were unused for this time are freed. */
const SHRINK_MS = 5000

export class ReadMemory {
  readonly #env: Env
  readonly #pool: BufferPool
  #timer: Timer | undefined

  constructor(env: Env) {
    this.#env = env
    this.#pool = new BufferPool({
      smallestBytes: env.poisonsMemory ? 0 : POOLED_READ_BYTES,
      maxIdleBytes: memoryFor(env, 'spareForReads'),
      poisons: env.poisonsMemory,
    })
  }

  /** @returns undefined if the size is too small for the pool */
  take(bytes: number): BufferRef | undefined {
    const bufferRef = this.#pool.take(bytes)
    if (bufferRef !== undefined) this.#timer ??= this.#env.clock.setTimer(SHRINK_MS, this.#shrink)
    return bufferRef
  }

  readonly #shrink = (): void => {
    this.#timer = undefined
    this.#pool.shrink()
    if (this.#pool.idleBytes > 0) this.#timer = this.#env.clock.setTimer(SHRINK_MS, this.#shrink)
  }
}

/** Returns the buffers to the pool. Called when their response was sent, or will not be sent. */
export function releaseAll(bufferRefs: readonly Releasable[]): void {
  for (const bufferRef of bufferRefs) bufferRef.release()
}
