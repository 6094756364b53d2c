// Counts the bytes that a restore has copied, and stops the copying after a signal or a failure.
import type { PlannedLog, PlannedTopic } from './plan.ts'

/** How far a restore has come. */
export interface RestoreProgress {
  /** Bytes of records that were read from the archive so far. */
  readonly restoredBytes: number
  /** Bytes of all records, each counted once. */
  readonly totalBytes: number
}

export interface ProgressOptions {
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

export class Progress {
  readonly #options: ProgressOptions
  readonly #totalBytes: number
  #restoredBytes = 0
  #failure: { readonly error: unknown } | undefined

  constructor(topics: readonly PlannedTopic[], options: ProgressOptions) {
    this.#options = options
    this.#totalBytes = topics.reduce((sum, topic) => sum + sizeOfTopic(topic), 0)
  }

  /**
   * Passes the batches of a log to `write`, many at a time.
   * @throws the reason of the signal, or the first error of any log: the others need not be finished then
   */
  async copy(log: PlannedLog, write: (chunk: Buffer) => Promise<void>): Promise<void> {
    try {
      for await (const chunk of log.batches()) {
        await write(chunk)
        this.#restoredBytes = Math.min(this.#totalBytes, this.#restoredBytes + chunk.length)
        this.#options.onProgress?.({ restoredBytes: this.#restoredBytes, totalBytes: this.#totalBytes })
        this.#options.signal?.throwIfAborted()
        if (this.#failure !== undefined) throw this.#failure.error
      }
    } catch (error) {
      this.#failure ??= { error }
      throw error
    }
  }
}

export function sizeOfTopic({ logs }: PlannedTopic): number {
  return logs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
