// Enforces local.retention.ms and local.retention.bytes on leaders and followers, by deleting the local copies of archived segments. It
// runs periodically, and whenever more segments were archived. Total retention is enforced by ../maintenance/retention.ts.

import { topicValue } from '../../config/config.ts'
import type { Timer } from '../../env/env.ts'
import type { RemoteCounts } from '../../log/remote/counts.ts'
import { configLayers } from '../../metadata/decide/decision.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'

/** Number of partitions that query the object store concurrently. */
const CONCURRENCY = 8

type TieringBroker = Pick<Broker, 'env' | 'nodeId' | 'config' | 'image' | 'replicas' | 'grants'>

interface TieringOptions {
  readonly counts: RemoteCounts
  /** Stops the node. */
  readonly fail: (error: Error) => void
}

export class TieringTask {
  readonly #broker: TieringBroker
  readonly #o: TieringOptions
  #timer: Timer | undefined
  /** Topics for which the warning about an inherited log.cleanup.policy=compact was already logged. */
  readonly #warnedOf = new Set<string>()
  /** `again` means that more segments were archived during the current run, so another run follows at once. */
  #phase: 'waiting' | 'running' | 'again' | 'closed' = 'waiting'
  /** When the next periodic check of local retention is due, on the monotonic clock. */
  #dueMs = 0

  constructor(broker: TieringBroker, o: TieringOptions) {
    this.#broker = broker
    this.#o = o
    this.#runIn(0)
  }

  /** Stops the task. It does not wait for the current run, which may hang on the object store. That run changes no log afterwards. */
  close(): void {
    this.#phase = 'closed'
    this.#timer?.cancel()
  }

  /** Schedules an extra run. Call it when more segments have been archived. */
  runSoon(): void {
    if (this.#phase === 'running') this.#phase = 'again'
    else if (this.#phase === 'waiting') this.#runIn(0)
  }

  #runIn(delayMs: number): void {
    this.#phase = 'waiting'
    this.#timer?.cancel()
    this.#timer = this.#broker.env.clock.setTimer(delayMs, () => {
      this.#phase = 'running'
      this.#run().then(() => this.#ended(), this.#o.fail)
    })
  }

  #ended(): void {
    if (this.#phase !== 'closed') this.#runIn(this.#phase === 'again' ? 0 : Math.max(0, this.#dueMs - this.#broker.env.clock.now()))
  }

  async #run(): Promise<void> {
    const { env, config, image, replicas } = this.#broker
    // Only periodic runs roll segments. A rolled segment is archived, which triggers another run, so rolling on every run would loop.
    const isDue = env.clock.now() >= this.#dueMs
    if (isDue)
      this.#dueMs = env.clock.now() + Math.min(config['remote.log.manager.task.interval.ms'], config['log.retention.check.interval.ms'])
    this.#o.counts.keepOnly(image.topics)
    const queue = replicas.all().filter(({ log }) => log.tiers.copies !== undefined)
    if (isDue) for (const topic of new Set(queue.map(replica => replica.topic))) this.#warnOfCompaction(topic)
    const work = async () => {
      for (let replica = queue.pop(); replica !== undefined && this.#phase !== 'closed'; replica = queue.pop())
        await this.#applyLocalRetention(replica, isDue)
    }
    await Promise.all(Array.from({ length: CONCURRENCY }, work))
  }

  /**
   * Warns once if a tiered topic inherits compaction. The controller rejects that as a dynamic default, but cannot check static configs.
   */
  #warnOfCompaction(topic: string): void {
    const { env, config, image, nodeId } = this.#broker
    const policy = topicValue(config, configLayers(image, nodeId, topic), 'cleanup.policy')
    if (!policy.includes('compact') || this.#warnedOf.has(topic)) return
    this.#warnedOf.add(topic)
    env.logger.log('warn', 'ignored log.cleanup.policy=compact for a topic with tiered storage', {
      topic,
      effect: policy.includes('delete')
        ? 'the topic is not compacted'
        : 'the topic is not compacted, and retention deletes none of its records',
      advice: `ottla config set --topic ${topic} cleanup.policy=delete`,
    })
  }

  async #applyLocalRetention(replica: LocalReplica, mayRoll: boolean): Promise<void> {
    const { log } = replica
    const { copies } = log.tiers
    if (copies === undefined) return
    const { archivedOffset } = copies
    await copies.refresh()
    if (this.#phase === 'closed' || log.refusal !== undefined) return
    if (copies.archivedOffset > archivedOffset) this.#broker.grants.own?.decideSoon()
    const { lastStableOffset, isServing } = replica
    // Errors can be ignored: either the disk failed, which stops the node, or the log is being deleted.
    if (isServing) await followDeletion(replica, copies.deletedOffset).catch(() => {})
    await log.tiers
      .expireLocal({ lastStableOffset, mayRoll: mayRoll && isServing, nowMs: this.#broker.env.clock.wallTime() })
      .catch(() => 0)
  }
}

/**
 * Advances the log start offset to the one in the archive. A previous leader may have deleted records and died before this replica learned
 * of it, and the archive may no longer have them.
 */
async function followDeletion(replica: LocalReplica, deletedOffset: number): Promise<void> {
  const { log } = replica
  const offset = Math.min(deletedOffset, log.localStartOffset)
  if (offset <= log.logStartOffset) return
  await log.setLogStartOffset(offset)
  replica.logStartMoved()
}
