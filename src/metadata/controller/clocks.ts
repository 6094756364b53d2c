// Finds nodes with a wrong clock. Each heartbeat carries the wall time of its broker, and the controller compares it with its own. The time
// that most nodes agree on counts as right, so the controller notices its own wrong clock, too.
// A wrong clock does harm although nothing else fails: producers are refused because of their timestamps, and retention deletes too early
// or never.
import type { Env } from '../../env/env.ts'

export interface ClockOffset {
  readonly nodeId: number
  /** Milliseconds ahead of the other nodes; negative: behind them. */
  readonly offsetMs: number
}

/** Clocks that are set by NTP are within a second. */
const TOLERANCE_MS = 10_000
/** Number of heartbeats that are compared. A slow heartbeat makes a clock seem to be behind, so the quickest one counts. */
const READINGS = 3
/** A node without a heartbeat for this time is not compared any more. */
const FORGOTTEN_MS = 60_000

interface Reading {
  heardMs: number
  /** Milliseconds by which the node's clock is ahead of this one, the newest reading last. */
  readonly offsets: number[]
}

/** Lives as long as this controller is active. */
export class ClockComparison {
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #nodeId: number
  readonly #readings = new Map<number, Reading>()
  #off: readonly ClockOffset[] = []

  constructor(env: Pick<Env, 'clock' | 'logger'>, nodeId: number) {
    this.#env = env
    this.#nodeId = nodeId
  }

  /** The nodes whose clock is wrong now, sorted by id. */
  get off(): readonly ClockOffset[] {
    return this.#off
  }

  /** @param wallTimeMs  wall time of the node when it sent the heartbeat; undefined or -1 from an older release */
  heard(nodeId: number, wallTimeMs: number | undefined): void {
    if (wallTimeMs === undefined || wallTimeMs < 0 || nodeId === this.#nodeId) return
    const { clock } = this.#env
    const reading = this.#readings.get(nodeId) ?? { heardMs: 0, offsets: [] }
    this.#readings.set(nodeId, reading)
    reading.heardMs = clock.now()
    if (reading.offsets.push(wallTimeMs - clock.wallTime()) > READINGS) reading.offsets.shift()
    this.#compare()
  }

  #compare(): void {
    const offsets = new Map([[this.#nodeId, 0]])
    for (const [nodeId, { heardMs, offsets: readings }] of this.#readings) {
      if (this.#env.clock.now() - heardMs > FORGOTTEN_MS) this.#readings.delete(nodeId)
      else if (readings.length === READINGS) offsets.set(nodeId, Math.max(...readings))
    }
    const before = this.#off
    const wasOff = (id: number) => before.some(({ nodeId }) => nodeId === id)
    // A clock near the limit must not be reported again and again.
    this.#off = differences(offsets).filter(({ nodeId, offsetMs }) => Math.abs(offsetMs) > TOLERANCE_MS / (wasOff(nodeId) ? 2 : 1))
    for (const { nodeId, offsetMs } of this.#off) {
      if (wasOff(nodeId)) continue
      const consequence =
        "produce requests may be rejected, and retention may delete records too early: correct that machine's clock, and sync it with NTP"
      this.#env.logger.log('warn', 'found a clock that is off', { nodeId, aheadMs: offsetMs, consequence })
    }
    for (const { nodeId } of before) {
      if (!this.#off.some(off => off.nodeId === nodeId)) this.#env.logger.log('info', 'found a clock right again', { nodeId })
    }
  }
}

/**
 * Compares each clock with the median. If two clocks are in the middle, the controller's counts, or else the lower one.
 * @param offsets  by node id, all relative to one clock; the first entry is the controller's own
 */
export function differences(offsets: ReadonlyMap<number, number>): ClockOffset[] {
  const [own = 0] = offsets.values()
  const sorted = [...offsets.values()].sort((a, b) => a - b)
  const middle = [sorted[(sorted.length - 1) >> 1]!, sorted[sorted.length >> 1]!]
  const right = middle.includes(own) ? own : middle[0]!
  return [...offsets].map(([nodeId, offset]) => ({ nodeId, offsetMs: offset - right })).sort((a, b) => a.nodeId - b.nodeId)
}
