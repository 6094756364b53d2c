// Deletes expired segments every log.retention.check.interval.ms, on leaders and followers. Nothing above the high watermark that the
// replica knows is deleted.
// In a topic with retention.keep.unread only the leader applies retention, based on the groups' offsets. Followers adopt its log start
// offset.

import type { Timer } from '../../env/env.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'
import { fetchPositions, readLogOf } from '../disk-budget/positions.ts'
import { firstKeptOffset, lossesOf } from '../disk-budget/unread.ts'

export class RetentionTask {
  readonly #broker: Broker
  readonly #intervalMs: number
  #timer: Timer | undefined
  #running: Promise<void> | undefined
  #closed = false

  constructor(broker: Broker, intervalMs: number) {
    this.#broker = broker
    this.#intervalMs = intervalMs
    this.#wait()
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#timer?.cancel()
    await this.#running
  }

  #wait(): void {
    this.#timer = this.#broker.env.clock.setTimer(this.#intervalMs, () => {
      this.#running = this.#run().then(() => {
        if (!this.#closed) this.#wait()
      })
    })
  }

  async #run(): Promise<void> {
    const { replicas, env } = this.#broker
    for (const replica of replicas.all()) {
      if (this.#closed) return
      await this.#expire(replica, keepsUnread(replica) ? replica.log.logStartOffset : replica.highWatermark)
    }
    const led = replicas.all().filter(replica => keepsUnread(replica) && replica.isServing)
    if (led.length === 0) return
    const positions = await fetchPositions(this.#broker, led)
    if (this.#closed) return
    // Process all partitions concurrently, so that the fetched group offsets do not become stale.
    const shortened = led.map(async replica => {
      if (!replica.isServing || replica.isLeaseOver) return
      const read = readLogOf(replica, positions)
      const keptFrom = firstKeptOffset({ ...read, segments: [...replica.log.tiers.remoteSegments, ...read.segments] }, env.clock.wallTime())
      if ((await this.#expire(replica, keptFrom)) === 0) return
      replica.logStartMoved()
      const { topic, partition, log } = replica
      const endOffset = Math.min(log.logStartOffset, keptFrom)
      for (const { groupId, recordCount } of lossesOf(read.positions, { fromOffset: read.logStartOffset, endOffset })) {
        const lost = { group: groupId ?? '(no group has committed an offset)', topic, partition, recordCount, endOffset }
        env.logger.log('warn', 'deleted unread records after retention.keep.unread.ms', lost)
      }
    })
    await Promise.all(shortened)
  }

  /** Deletes expired segments that end at `endOffset` or before. @returns their number */
  #expire({ log, highWatermark }: LocalReplica, endOffset: number): Promise<number> {
    // Errors can be ignored: a failed disk has already stopped the node, a damaged log is offline, and a deleted log needs no retention.
    return log.deleteExpiredSegments(Math.min(endOffset, highWatermark), this.#broker.env.clock.wallTime()).catch(() => 0)
  }
}

function keepsUnread({ log }: LocalReplica): boolean {
  return log.config.keepUnreadMs >= 0
}
