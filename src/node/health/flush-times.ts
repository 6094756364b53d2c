// Measures how long the flushes of a node take, those of files and those of its databases, and names a slow disk in the log.
// A disk is slow if it was slow again and again. One long flush says little: the process may have been paused meanwhile.

import type { Disk, DiskFile, Env, Kv, KvStore, Timer } from '../../env/env.ts'
import { diskThrough, fileThrough, kvThrough } from '../../env/through.ts'
import { Durations } from '../../metrics/durations.ts'

/** A healthy disk flushes within a few milliseconds. */
const SLOW_FLUSH_MS = 500
/** The disk is slow if at least two slow flushes in a row took SLOW_TOTAL_MS within WINDOW_MS, and until a window has none. */
const SLOW_TOTAL_MS = 2000
const WINDOW_MS = 30_000
/** Time between two checks for a flush that does not end. */
const POLL_MS = 5000
/** A flush counts as recent for this many times its own duration. */
const RECENT_FOR = 8

interface Flush {
  readonly startedAt: number
  /** True if it was under way at the last poll. */
  wasSeen: boolean
}

export class FlushTimes {
  readonly durations = new Durations()
  /** The same interfaces, with flushes that are measured. */
  readonly env: Env
  readonly #directory: string
  /** Oldest first. */
  readonly #underWay = new Set<Flush>()
  /** Slow flushes that did not overlap, oldest first. */
  #slow: { readonly endedAt: number; readonly tookMs: number }[] = []
  #longest = { tookMs: 0, recentUntil: 0 }
  #isReportedSlow = false
  #timer: Timer | undefined
  #isClosed = false

  constructor(env: Env, directory: string) {
    const begin = () => this.#begin()
    this.env = { ...env, userFiles: env.userFiles ?? env.disk, disk: measuredDisk(env.disk, begin), kv: measuredStore(env.kv, begin) }
    this.#directory = directory
  }

  /** The longest recent flush in milliseconds, one that has not ended included; 0 if the disk is not slow. */
  get slowMs(): number {
    const now = this.env.clock.now()
    const [oldest] = this.#underWay
    const stuckMs = oldest !== undefined && now - oldest.startedAt > POLL_MS && oldest.wasSeen ? now - oldest.startedAt : 0
    const recent = this.#slow.filter(({ endedAt }) => endedAt > now - WINDOW_MS).map(({ tookMs }) => tookMs)
    const isSlow = this.#isReportedSlow || (recent.length >= 2 && recent.reduce((sum, ms) => sum + ms) >= SLOW_TOTAL_MS)
    return Math.round(Math.max(stuckMs, ...(isSlow ? recent : [])))
  }

  /** The longest flush of late in milliseconds, one that has not ended included. Time limits grow with it. */
  get recentMs(): number {
    const now = this.env.clock.now()
    const [oldest] = this.#underWay
    return Math.max(now - (oldest?.startedAt ?? now), now < this.#longest.recentUntil ? this.#longest.tookMs : 0)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** @returns the function to call when the flush has ended */
  #begin(): () => void {
    const flush = { startedAt: this.env.clock.now(), wasSeen: false }
    this.#underWay.add(flush)
    this.#pollLater()
    return () => this.#end(flush)
  }

  #end(flush: Flush): void {
    const now = this.env.clock.now()
    const tookMs = now - flush.startedAt
    this.#underWay.delete(flush)
    this.durations.add(tookMs, now)
    if (now + RECENT_FOR * tookMs > this.#longest.recentUntil) this.#longest = { tookMs, recentUntil: now + RECENT_FOR * tookMs }
    if (tookMs < SLOW_FLUSH_MS || flush.startedAt < (this.#slow.at(-1)?.endedAt ?? Number.NEGATIVE_INFINITY)) return
    this.#slow = [...this.#slow.filter(({ endedAt }) => endedAt > now - WINDOW_MS), { endedAt: now, tookMs }]
    this.#report()
  }

  #pollLater(): void {
    if (this.#timer !== undefined || this.#isClosed) return
    this.#timer = this.env.clock.setTimer(POLL_MS, () => {
      this.#timer = undefined
      this.#report()
      for (const flush of this.#underWay) flush.wasSeen = true
      if (this.#underWay.size > 0 || this.#isReportedSlow) this.#pollLater()
    })
  }

  #report(): void {
    const flushMs = this.slowMs
    if (flushMs > 0 === this.#isReportedSlow) return
    this.#isReportedSlow = flushMs > 0
    const directory = this.#directory
    if (flushMs === 0) this.env.logger.log('info', 'found the disk fast again', { directory })
    else
      this.env.logger.log('warn', 'found a slow disk', {
        directory,
        flushMs,
        effect: 'records of partitions with a replica here are acknowledged that late',
        advice: 'check the disk, the other programs that use it, and the CPU load',
      })
  }
}

type Begin = () => () => void

function measuredDisk(disk: Disk, begin: Begin): Disk {
  const measured = (file: DiskFile): DiskFile =>
    fileThrough(file, {
      flush(done) {
        const end = begin()
        file.flush(error => {
          end()
          done(error)
        })
      },
    })
  return { ...diskThrough(disk), open: (path, mode) => (mode === 'read' ? disk.open(path, mode) : disk.open(path, mode).then(measured)) }
}

function measuredStore(store: KvStore, begin: Begin): KvStore {
  const measured = (kv: Kv): Kv => ({
    ...kvThrough(kv),
    batch: (operations, options) => {
      const written = kv.batch(operations, options)
      if (options.sync) {
        const end = begin()
        written.then(end, end)
      }
      return written
    },
  })
  return { open: (path, options) => store.open(path, options).then(measured) }
}
