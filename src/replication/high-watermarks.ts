// Stores high watermarks soon after they moved. After a restart they say which records of a log were acknowledged: a leader that lacks some
// of them has an old copy (follower/follower.ts), and consumers can read them even while fewer replicas are in sync than
// min.insync.replicas.
// Facts: Kafka's ReplicaManager.checkpointHighWatermarks, which writes those of all partitions every 5 s.
import type { Clock, Timer } from '../env/env.ts'
import type { LogStore } from '../log/log-store.ts'
import type { LocalReplica } from './local-replica.ts'

/** The first high watermark that moves after a rest is written after this time, together with the others that moved by then. */
const SOON_MS = 20
/** At most one synced write is made in this time, which is longer by REST_PER_PARTITION_MS for each partition of the last write. */
const PAUSE_MS = 500
const PAUSE_PER_PARTITION_MS = 0.2
/** Votes and metadata wait behind these writes. So if a flush takes `leastMs` or longer, the rest lasts this many flushes. */
const SLOW_DISK_PAUSE = { leastMs: 300, flushes: 4 }

export class HighWatermarks {
  readonly #clock: Clock
  readonly #store: LogStore
  readonly #intervalMs: number
  readonly #flushMs: () => number
  /** Replicas whose high watermark moved since the last write. */
  readonly #moved = new Set<LocalReplica>()
  #timer: Timer | undefined
  #pausedUntil = 0

  constructor(clock: Clock, o: { readonly store: LogStore; readonly intervalMs: number; readonly flushMs: () => number }) {
    this.#clock = clock
    this.#store = o.store
    this.#intervalMs = o.intervalMs
    this.#flushMs = o.flushMs
  }

  moved(replica: LocalReplica): void {
    this.#moved.add(replica)
    this.#timer ??= this.#clock.setTimer(Math.max(SOON_MS, this.#pausedUntil - this.#clock.now()), () => this.#write())
  }

  /** To be called when the replica's log is deleted. */
  forget(replica: LocalReplica): void {
    this.#moved.delete(replica)
  }

  /** Writes what has moved. The store completes that write before it closes. */
  close(): void {
    this.#timer?.cancel()
    this.#write()
  }

  #write(): void {
    this.#timer = undefined
    const moved = [...this.#moved]
    this.#moved.clear()
    const flushMs = this.#flushMs()
    const pauseMs = flushMs < SLOW_DISK_PAUSE.leastMs ? PAUSE_MS : SLOW_DISK_PAUSE.flushes * flushMs
    this.#pausedUntil = this.#clock.now() + Math.min(this.#intervalMs, pauseMs + PAUSE_PER_PARTITION_MS * moved.length)
    this.#store.rememberHighWatermarks(moved)
  }
}
