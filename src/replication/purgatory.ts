// Requests that wait for a partition. Only events of the partition wake them: nothing here polls, and the only timers are the clients'
// deadlines and the wait for a lease that has ended.
// Facts: org.apache.kafka.server.purgatory.{DelayedProduce,DelayedFetch}. Where we differ from Kafka: a parked fetch counts the bytes that
// became visible (replica.visibleBytes), and reads only once, when it is answered.

import type { Clock, Timer } from '../env/env.ts'
import { TIME } from '../limits/budgets.ts'
import { NOT_LEADER_OR_FOLLOWER } from '../protocol/errors.ts'

// ------------------------------------------------------------------------------------------------------------------------------ produce

/**
 * Waits for offsets. `settle` is called once for each wait: with 0 when the offset is reached, or with the error that makes it unreachable.
 */
export interface OffsetWaiter {
  settle(slot: number, errorCode: number): void
  /** The lease is over, and another broker may lead by now. A waiter without this method waits until that is known. */
  leaseEnded?(slot: number): void
}

/** The waits for one offset of a partition: its high watermark, or the leader's own ackable offset. */
export class OffsetWaits {
  /** In ascending order of `requiredOffset`. */
  #waits: { requiredOffset: number; pending: OffsetWaiter; slot: number }[] = []
  #first = 0

  add(requiredOffset: number, pending: OffsetWaiter, slot: number): void {
    // New batches have ascending offsets. Only a repeated batch, which is in the log already, waits for an earlier offset.
    let i = this.#waits.length
    while (i > this.#first && this.#waits[i - 1]!.requiredOffset > requiredOffset) i--
    if (i === this.#waits.length) this.#waits.push({ requiredOffset, pending, slot })
    else this.#waits.splice(i, 0, { requiredOffset, pending, slot })
  }

  reached(offset: number): void {
    while (this.#first < this.#waits.length && this.#waits[this.#first]!.requiredOffset <= offset) {
      const { pending, slot } = this.#waits[this.#first++]!
      pending.settle(slot, 0)
    }
    // A wait that has ended keeps its whole request in memory.
    if (this.#first * 2 > this.#waits.length) {
      this.#waits = this.#waits.slice(this.#first)
      this.#first = 0
    }
  }

  /** Ends all waits with this error, because this broker no longer leads the partition. */
  failAll(errorCode: number): void {
    this.failBeyond(-1, errorCode)
  }

  /** Ends the waits for offsets beyond this one, which will never be reached. */
  failBeyond(offset: number, errorCode: number): void {
    const left = this.#waits.slice(this.#first)
    this.#waits = left.filter(({ requiredOffset }) => requiredOffset <= offset)
    this.#first = 0
    for (const { pending, slot, requiredOffset } of left) if (requiredOffset > offset) pending.settle(slot, errorCode)
  }

  leaseEnded(): void {
    for (const { pending, slot } of this.#waits.slice(this.#first)) pending.leaseEnded?.(slot)
  }

  get size(): number {
    return this.#waits.length - this.#first
  }
}

/** Lets batches of a produce request wait for the renewal of a lease that has ended. */
export interface LeaseWait {
  readonly clock: Clock
  /** Whether the batch of this slot waits. Otherwise it fails when the lease ends. */
  waits(slot: number): boolean
  isLeaseOver(slot: number): boolean
}

/** One produce request whose partitions are appended and not yet acknowledged. Slots are numbered by the caller. */
export class PendingProduce implements OffsetWaiter {
  readonly #open: boolean[] = []
  #openCount = 0
  readonly #settled: (slot: number, errorCode: number) => void
  readonly #done: () => void
  readonly #leaseWait: LeaseWait | undefined
  /** Set while batches wait for the renewal of the lease. */
  #leaseTimer: Timer | undefined
  #finished = false

  /** `settled` is called once per slot, `done` once after the last of them (or when the request is abandoned). */
  constructor(settled: (slot: number, errorCode: number) => void, done: () => void, leaseWait?: LeaseWait) {
    this.#settled = settled
    this.#done = done
    this.#leaseWait = leaseWait
  }

  add(slot: number): void {
    this.#open[slot] = true
    this.#openCount++
  }

  settle(slot: number, errorCode: number): void {
    if (this.#finished || this.#open[slot] !== true) return
    this.#open[slot] = false
    this.#openCount--
    this.#settled(slot, errorCode)
    if (this.#openCount === 0) this.#finish()
  }

  /** A batch that waits on is settled by its partition: when the lease is renewed, or when another broker is known to lead. */
  leaseEnded(slot: number): void {
    const leaseWait = this.#leaseWait
    if (leaseWait === undefined || !leaseWait.waits(slot)) this.settle(slot, NOT_LEADER_OR_FOLLOWER)
    else if (this.isOpen(slot)) this.#leaseTimer ??= leaseWait.clock.setTimer(TIME.endedLease.size, () => this.#giveUpLease(leaseWait))
  }

  #giveUpLease(leaseWait: LeaseWait): void {
    this.#leaseTimer = undefined
    for (const slot of this.#open.keys()) if (this.isOpen(slot) && leaseWait.isLeaseOver(slot)) this.settle(slot, NOT_LEADER_OR_FOLLOWER)
  }

  isOpen(slot: number): boolean {
    return !this.#finished && this.#open[slot] === true
  }

  abandon(): void {
    if (!this.#finished) this.#finish()
  }

  #finish(): void {
    this.#finished = true
    this.#leaseTimer?.cancel()
    this.#done()
  }
}

// -------------------------------------------------------------------------------------------------------------------------------- fetch

/** A partition as a parked fetch sees it. `visibleBytes` counts the bytes that ever became visible to consumers. */
export interface FetchSource {
  readonly visibleBytes: number
  readonly fetchWaits: FetchWaits
}

/** Stands for bytes of unknown size. It is enough for every parked fetch. */
const UNKNOWN_SIZE_BYTES = 2 ** 31

interface SourceWithTransactions extends FetchSource {
  readonly lastStableOffset: number
  readonly highWatermark: number
}

/**
 * A partition as fetches with read_committed see it: bytes are visible when the last stable offset has passed them. While transactions are
 * open the count is an estimate, in which all offsets between the last stable offset and the high watermark have the same size.
 */
export class CommittedSource implements FetchSource {
  readonly #replica: SourceWithTransactions
  #lastStableOffset = 0
  visibleBytes = 0

  constructor(replica: SourceWithTransactions) {
    this.#replica = replica
  }

  get fetchWaits(): FetchWaits {
    return this.#replica.fetchWaits
  }

  /** To be called when the replica counts its visible bytes anew, because its role has changed. */
  restart(): void {
    const { lastStableOffset, highWatermark, visibleBytes } = this.#replica
    this.#lastStableOffset = lastStableOffset
    this.visibleBytes = lastStableOffset < highWatermark ? visibleBytes - UNKNOWN_SIZE_BYTES : visibleBytes
  }

  /** To be called when the high watermark has moved. */
  progressed(): void {
    const { lastStableOffset, highWatermark, visibleBytes } = this.#replica
    const passed = lastStableOffset - this.#lastStableOffset
    if (passed > 0) this.visibleBytes += ((visibleBytes - this.visibleBytes) * passed) / (highWatermark - this.#lastStableOffset)
    this.#lastStableOffset = lastStableOffset
  }
}

export interface FetchWatch {
  readonly source: FetchSource
  /** `source.visibleBytes` when this partition was read. */
  readonly visibleBytesAtRead: number
  /** The bytes that this read returned. */
  readonly readBytes: number
  /** The most bytes that the client takes from this partition. More do not count towards minBytes. */
  readonly maxBytes: number
}

/** The parked fetches of one partition. */
export class FetchWaits {
  readonly #parked = new Map<ParkedFetch, number>()

  /** @param watch  the number of this partition among those of the fetch */
  add(parked: ParkedFetch, watch: number): void {
    this.#parked.set(parked, watch)
  }

  remove(parked: ParkedFetch): void {
    this.#parked.delete(parked)
  }

  /** More bytes became visible. */
  progressed(): void {
    for (const [parked, watch] of [...this.#parked]) parked.progressed(watch)
  }

  /** The leader, its epoch or the existence of the partition changed: all parked fetches are answered now. */
  completeAll(): void {
    for (const parked of [...this.#parked.keys()]) parked.complete()
  }

  get size(): number {
    return this.#parked.size
  }
}

/**
 * A fetch that found fewer bytes than it asked for. `answer` runs once: when there are enough bytes, when the partition changes, at the
 * deadline, or when the connection ends.
 */
export class ParkedFetch {
  readonly #watches: readonly FetchWatch[]
  readonly #counted: number[] = []
  readonly #minBytes: number
  readonly #respond: () => void
  #bytes = 0
  #timer: Timer | undefined
  #isCompleted = false

  constructor(o: { watches: readonly FetchWatch[]; minBytes: number; respond: () => void }) {
    this.#watches = o.watches
    this.#minBytes = o.minBytes
    this.#respond = o.respond
  }

  /** Answers at once if enough bytes became visible while the request was still reading. */
  park(clock: Clock, maxWaitMs: number): void {
    for (let i = 0; i < this.#watches.length; i++) this.#count(i)
    if (this.#bytes >= this.#minBytes) {
      this.complete()
      return
    }
    for (let i = 0; i < this.#watches.length; i++) this.#watches[i]!.source.fetchWaits.add(this, i)
    this.#timer = clock.setTimer(maxWaitMs, () => this.complete())
  }

  progressed(watch: number): void {
    this.#count(watch)
    if (this.#bytes >= this.#minBytes) this.complete()
  }

  complete(): void {
    if (this.#isCompleted) return
    this.#isCompleted = true
    this.#timer?.cancel()
    for (const watch of this.#watches) watch.source.fetchWaits.remove(this)
    this.#respond()
  }

  #count(i: number): void {
    const { source, visibleBytesAtRead, readBytes, maxBytes } = this.#watches[i]!
    const bytes = Math.min(readBytes + source.visibleBytes - visibleBytesAtRead, Math.max(maxBytes, readBytes))
    this.#bytes += bytes - (this.#counted[i] ?? 0)
    this.#counted[i] = bytes
  }
}
