// Limits the number of open segment files of a node. Idle files (only read, or written and flushed) are closed, the least recently used
// first. While too many are open, a write waits until its file may be opened: ten thousand partitions may be written to at once, and a
// process without free file descriptors fails in LevelDB and in its sockets too.
import type { Clock, Timer } from '../../env/env.ts'

export interface OpenSegment {
  /** True while the log's writer uses the file, which must then stay open. */
  readonly pinned: boolean
  /** True if neither the writer nor a reader uses the file. */
  readonly idle: boolean
  release(): Promise<void>
}

/**
 * If no waiting write could open its file for this long, a few files are opened over the limit. With flush.messages > 1, a file stays open
 * until its next flush, so a write could otherwise wait indefinitely.
 */
const MAX_WAIT_MS = 2000

export class OpenSegments {
  readonly #clock: Clock
  readonly #maxIdle: number
  readonly #maxOpen: number
  readonly #fail: (error: Error) => void
  /** Candidates for closing, least recently used first. The writer may have pinned some of them since they were added. */
  readonly #used = new Set<OpenSegment>()
  /** Files that are open for writing, or about to be opened. */
  readonly #admitted = new Set<OpenSegment>()
  /** Segments that are waiting to open their file, in order, each with the callback that resumes it. */
  readonly #waiting = new Map<OpenSegment, () => void>()
  #waitTimer: Timer | undefined

  constructor(clock: Clock, o: { maxIdle: number; maxOpen: number; fail: (error: Error) => void }) {
    this.#clock = clock
    this.#maxIdle = o.maxIdle
    this.#maxOpen = o.maxOpen
    this.#fail = o.fail
  }

  /** Resolves when the segment's file may be opened or created for writing. */
  admit(segment: OpenSegment): Promise<void> {
    if (this.#admitted.has(segment)) return Promise.resolve()
    if (this.#admitted.size >= this.#maxOpen) this.#closeOne(segment)
    if (this.#admitted.size < this.#maxOpen) {
      this.#admitted.add(segment)
      return Promise.resolve()
    }
    this.#waitTimer ??= this.#clock.setTimer(MAX_WAIT_MS, () => this.#admitOverLimit())
    return new Promise(enter => void this.#waiting.set(segment, enter))
  }

  noteUse(segment: OpenSegment): void {
    if (segment.pinned) return
    this.#used.delete(segment)
    this.#used.add(segment)
    if (this.#used.size > this.#maxIdle) this.#closeOne(segment)
    else if (this.#waiting.size > 0) this.#closeOne(undefined)
  }

  /** Stops tracking a segment that is being closed. If its `admit` call is still waiting, that call resolves now. */
  forget(segment: OpenSegment): void {
    this.#used.delete(segment)
    this.#enter(segment)
    this.#admitted.delete(segment)
    this.#admitWaiting()
  }

  #admitWaiting(): void {
    while (this.#waiting.size > 0 && this.#admitted.size < this.#maxOpen) this.#enter(this.#waiting.keys().next().value!)
  }

  #admitOverLimit(): void {
    this.#waitTimer = undefined
    for (let more = Math.max(1, this.#maxOpen / 4); more >= 1 && this.#waiting.size > 0; more--)
      this.#enter(this.#waiting.keys().next().value!)
  }

  #enter(segment: OpenSegment): void {
    const enter = this.#waiting.get(segment)
    if (enter === undefined) return
    this.#waiting.delete(segment)
    this.#admitted.add(segment)
    this.#waitTimer?.cancel()
    this.#waitTimer = this.#waiting.size === 0 ? undefined : this.#clock.setTimer(MAX_WAIT_MS, () => this.#admitOverLimit())
    enter()
  }

  #closeOne(notThis: OpenSegment | undefined): void {
    for (const candidate of this.#used) {
      if (candidate === notThis) continue
      // A file that the writer uses (pinned) cannot be closed. `noteUse` puts it back into `#used` when the writer is done with it.
      if (candidate.pinned) this.#used.delete(candidate)
      if (!candidate.idle) continue
      this.#used.delete(candidate)
      this.#admitted.delete(candidate)
      candidate.release().then(() => this.#admitWaiting(), this.#fail)
      return
    }
  }
}
