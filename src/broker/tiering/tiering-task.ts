// Applies local.retention.ms and local.retention.bytes, on leaders and followers: archived segments beyond them leave the disk. It runs at
// an interval, and when more was archived. Retention of both tiers together is that of all topics (../upkeep/retention.ts).

import type { Timer } from '../../env/env.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'

/** Partitions that wait for the store at the same time. */
const AT_ONCE = 8

export class TieringTask {
  readonly #broker: Broker
  readonly #fail: (error: Error) => void
  #timer: Timer | undefined
  /** again: more was archived during the run. */
  #phase: 'waiting' | 'running' | 'again' | 'closed' = 'waiting'

  constructor(broker: Broker, fail: (error: Error) => void) {
    this.#broker = broker
    this.#fail = fail
    this.#runIn(0)
  }

  /** Does not wait for a run, because that may wait for the store. The run touches no log after this. */
  close(): void {
    this.#phase = 'closed'
    this.#timer?.cancel()
  }

  /** The archive has more segments. */
  runSoon(): void {
    if (this.#phase === 'running') this.#phase = 'again'
    else if (this.#phase === 'waiting') this.#runIn(0)
  }

  #runIn(delayMs: number): void {
    this.#phase = 'waiting'
    this.#timer?.cancel()
    this.#timer = this.#broker.env.clock.setTimer(delayMs, () => {
      this.#phase = 'running'
      this.#run().then(() => this.#ended(), this.#fail)
    })
  }

  #ended(): void {
    if (this.#phase === 'closed') return
    const { config } = this.#broker
    const intervalMs = Math.min(config['remote.log.manager.task.interval.ms'], config['log.retention.check.interval.ms'])
    this.#runIn(this.#phase === 'again' ? 0 : intervalMs)
  }

  async #run(): Promise<void> {
    const queue = this.#broker.replicas.all().filter(({ log }) => log.config.tiering !== undefined)
    const work = async () => {
      for (let replica = queue.pop(); replica !== undefined && this.#phase !== 'closed'; replica = queue.pop()) await this.#tend(replica)
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work))
  }

  async #tend(replica: LocalReplica): Promise<void> {
    const { log } = replica
    const { copies } = log.tiers
    if (copies === undefined) return
    const { archivedOffset } = copies
    await copies.refresh()
    if (this.#phase === 'closed' || log.refusal !== undefined) return
    if (copies.archivedOffset > archivedOffset) this.#broker.grants.own?.decideSoon()
    const { lastStableOffset, isServing: leads } = replica
    // No error needs handling here: a failing disk has already stopped the node, and a deleted log is done.
    if (leads) await followDeletion(replica, copies.deletedOffset).catch(() => {})
    await log.tiers.expireLocal({ lastStableOffset, leads, nowMs: this.#broker.env.clock.wallTime() }).catch(() => 0)
  }
}

/** An earlier leader has moved its start and died before this replica knew. The archive may have dropped those records. */
async function followDeletion(replica: LocalReplica, deletedOffset: number): Promise<void> {
  const { log } = replica
  const offset = Math.min(deletedOffset, log.localStartOffset)
  if (offset <= log.logStartOffset) return
  await log.setLogStartOffset(offset)
  replica.logStartMoved()
}
