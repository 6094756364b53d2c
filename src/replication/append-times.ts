// Measures the latency of appends to replicated partitions: until they are durable on this broker, and on a leader until the high watermark
// passes them. To keep this cheap, only one append is sampled at a time. src/node/health/progress-watch.ts uses the results.
import type { Clock } from '../env/env.ts'
import type { LocalReplica } from './local-replica.ts'

/** Minimum interval between two sampled appends. */
const SPACING_MS = 50

export interface AppendTimesOptions {
  /** Whether to measure this replica's append latency. False if no other replica waits for it, for example while it catches up. */
  readonly counts: (replica: LocalReplica) => boolean
  /** Called with the time that an append took until it was durable here, and the part of it in which the event loop was idle. */
  readonly durable: (waitMs: number, idleMs: number) => void
  /** Called with the time that an append took until the high watermark passed it. */
  readonly replicated: (waitMs: number) => void
}

export class AppendTimes {
  readonly disk: Stopwatch
  readonly replication: Stopwatch

  constructor(clock: Pick<Clock, 'now' | 'idleMs'>, { counts, durable, replicated }: AppendTimesOptions) {
    this.disk = new Stopwatch(clock, { counts, reached: ({ log }) => log.ackableOffset, took: durable })
    this.replication = new Stopwatch(clock, {
      counts: replica => replica.leader !== undefined && counts(replica),
      reached: ({ highWatermark }) => highWatermark,
      took: replicated,
    })
  }

  appended(replica: LocalReplica): void {
    this.disk.appended(replica)
    this.replication.appended(replica)
  }

  progressed(replica: LocalReplica): void {
    this.disk.progressed(replica)
    this.replication.progressed(replica)
  }
}

interface StopwatchOptions {
  readonly counts: (replica: LocalReplica) => boolean
  readonly reached: (replica: LocalReplica) => number
  readonly took: (waitMs: number, idleMs: number) => void
}

class Stopwatch {
  readonly #clock: Pick<Clock, 'now' | 'idleMs'>
  readonly #o: StopwatchOptions
  #timed: { readonly replica: LocalReplica; readonly leaderEpoch: number; readonly endOffset: number } | undefined
  #startedMs = Number.NEGATIVE_INFINITY
  #idleAtStartMs = 0

  constructor(clock: Pick<Clock, 'now' | 'idleMs'>, options: StopwatchOptions) {
    this.#clock = clock
    this.#o = options
  }

  /** Milliseconds that the append being timed has waited; 0 if there is none. A truncation or a new leader epoch cancels the timing. */
  poll(): number {
    if (this.#timed === undefined) return 0
    const { replica, leaderEpoch, endOffset } = this.#timed
    if (replica.leaderEpoch === leaderEpoch && replica.log.logEndOffset >= endOffset) return this.#clock.now() - this.#startedMs
    this.#timed = undefined
    return 0
  }

  appended(replica: LocalReplica): void {
    if (this.#timed !== undefined) return
    const now = this.#clock.now()
    if (now < this.#startedMs + SPACING_MS || !this.#o.counts(replica)) return
    this.#startedMs = now
    this.#idleAtStartMs = this.#clock.idleMs?.() ?? 0
    this.#timed = { replica, leaderEpoch: replica.leaderEpoch, endOffset: replica.log.logEndOffset }
  }

  progressed(replica: LocalReplica): void {
    if (this.#timed?.replica !== replica || this.#o.reached(replica) < this.#timed.endOffset) return
    this.#timed = undefined
    const waitMs = this.#clock.now() - this.#startedMs
    const idleMs = (this.#clock.idleMs?.() ?? Number.POSITIVE_INFINITY) - this.#idleAtStartMs
    this.#o.took(waitMs, Math.min(waitMs, idleMs))
  }
}
