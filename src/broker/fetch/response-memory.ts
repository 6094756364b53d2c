// Memory budget of this node for fetched bytes. A request of a hundred bytes can ask for 50 MiB, and its client may never read the
// response.
// - one fetch request may use half of the budget that is left
// - when the budget is used up, a fetch request still gets one batch, so that every consumer makes progress
// - when these single batches reach a second, hard limit, requests wait for their maxWaitMs and return nothing; consumers ask again
// - connections that read nothing while the budget is used up are closed (src/net/kafka/server.ts)
// The number of partitions that waiting fetches watch is limited too, since a tiny incremental fetch can watch 100,000 partitions.
import { COUNTS, type MemoryLimit, memoryFor } from '../../limits/budgets.ts'

/** Most bytes that one read of a partition returns, except for a single larger batch (src/log/segments/read-segment.ts). */
const LARGEST_READ_BYTES = 4 * 1024 * 1024
/** A fetch of at most this many partitions may always wait, even if the node's limit on watched partitions is reached. */
const FEW_WATCHES = 100

export class ResponseMemory {
  readonly #unsentBytes: () => number
  readonly #limitBytes: number
  readonly #hardLimitBytes: number
  #readBytes = 0
  #watches = 0

  /**
   * @param unsentBytes  size of the responses that clients have not read yet
   * @param limits  memory limit of the process
   */
  constructor(unsentBytes: () => number, limits: MemoryLimit = {}) {
    this.#unsentBytes = unsentBytes
    this.#limitBytes = memoryFor(limits, 'fetchResponses')
    this.#hardLimitBytes = memoryFor(limits, 'fetchResponsesAtMost')
  }

  /** Bytes left in the node's memory budget for fetch responses. At 0, a fetch may still get one batch (`allowsOneBatch`). */
  get leftBytes(): number {
    return Math.max(0, this.#limitBytes - this.#readBytes - this.#unsentBytes())
  }

  /** Whether a fetch request may read one batch although the budget is used up. */
  get allowsOneBatch(): boolean {
    return this.#readBytes + this.#unsentBytes() < this.#hardLimitBytes
  }

  /** Creates the read budget of one fetch request. @param maxBytes  the size limit of its response */
  budgetFor(maxBytes: number): ReadBudget {
    return new ReadBudget(this, maxBytes)
  }

  /** Called by `ReadBudget` to account for memory. @param bytes  positive to reserve, negative to release */
  add(bytes: number): void {
    this.#readBytes += bytes
  }

  /** Registers the partitions that a fetch wants to wait on. @returns false if there are too many, and the fetch must respond now */
  watch(count: number): boolean {
    if (count > FEW_WATCHES && this.#watches + count > COUNTS.awaitedPartitions.size) return false
    this.#watches += count
    return true
  }

  unwatch(count: number): void {
    this.#watches -= count
  }
}

/** Tracks how many bytes one Fetch or ShareFetch may still read, given its maxBytes and the node's free memory. */
export class ReadBudget {
  readonly #memory: ResponseMemory
  readonly #maxBytes: number
  /** Bytes that completed reads have added to the response. */
  #responseBytes = 0
  /** Bytes of completed reads, plus the bytes reserved for reads in progress. */
  #heldBytes = 0
  /** Incremented by `release`, so that a read that started before the release is ignored when it completes. */
  #round = 0

  constructor(memory: ResponseMemory, maxBytes: number) {
    this.#memory = memory
    this.#maxBytes = maxBytes
  }

  get responseBytes(): number {
    return this.#responseBytes
  }

  /** Bytes that the response may still take. Negative after a first batch that exceeds the limit. */
  get responseLeftBytes(): number {
    return this.#maxBytes - this.#responseBytes
  }

  /** Bytes of the node's fetch memory that this request may still take. It gets at most half of what other requests leave free. */
  get memoryLeftBytes(): number {
    return Math.max(0, Math.floor((this.#memory.leftBytes - this.#heldBytes) / 2))
  }

  /** Maximum size of the next partition read. It must fit both the response's maxBytes and the node's fetch memory. */
  get leftBytes(): number {
    return Math.max(0, Math.min(this.responseLeftBytes, this.memoryLeftBytes))
  }

  /** Whether the first read of the response may return one batch beyond its limit. */
  get allowsOneBatch(): boolean {
    return this.#memory.allowsOneBatch
  }

  /** Reserves memory for a read. @returns a function to call with the number of bytes that go into the response */
  reserve(maxBytes: number): (readBytes: number) => void {
    const reserved = Math.min(maxBytes, LARGEST_READ_BYTES)
    this.#hold(reserved)
    const round = this.#round
    return readBytes => {
      if (round !== this.#round) return
      this.#responseBytes += readBytes
      this.#hold(readBytes - reserved)
    }
  }

  /** Returns all of this request's memory to the node, including reservations of unfinished reads, and resets the response size to 0. */
  release(): void {
    this.#round++
    this.#responseBytes = 0
    this.#hold(-this.#heldBytes)
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes
    this.#memory.add(bytes)
  }
}
