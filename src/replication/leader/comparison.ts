// Collects the reports of the other replicas for a doubted leader, in one leader epoch. best-log.ts has the rule. Meanwhile the leader
// serves neither clients nor followers, so no log grows or is truncated.
import type { Timer } from '../../env/env.ts'
import type { LocalReplica, ReplicaWorld } from '../local-replica.ts'
import type { IsrMember } from '../replication-world.ts'
import { decideLeader, type LogReport, MOST_HANDOVERS, type Reports } from './best-log.ts'

/** The longest time that a doubted leader waits for reports. */
export const COMPARISON_MS = 10_000
/** A replica that has handed the partition over, and is elected again, first waits this long. So all its handovers take COMPARISON_MS. */
const PAUSE_MS = COMPARISON_MS / MOST_HANDOVERS

export interface ComparisonOptions extends Pick<Reports, 'highWatermark' | 'isSuspect' | 'expectedIds' | 'handoverCount' | 'minIsr'> {
  /** Called if this replica has the best log. */
  readonly won: () => void
  /** Called when it asks the controller for a handover. */
  readonly lost: () => void
}

export class LogComparison {
  /** The brokers for which the partition waits. */
  awaitedIds: readonly number[] = []
  readonly #replica: LocalReplica
  readonly #world: ReplicaWorld
  readonly #o: ComparisonOptions
  readonly #reports = new Map<number, { readonly brokerEpoch: number; readonly report: LogReport }>()
  readonly #pause: Timer | undefined
  /** Undefined during the pause, and once the comparison has ended. */
  #timer: Timer | undefined

  constructor(replica: LocalReplica, world: ReplicaWorld, o: ComparisonOptions) {
    this.#replica = replica
    this.#world = world
    this.#o = o
    if (o.handoverCount === 0) this.#wait()
    else
      this.#pause = world.clock.setTimer(PAUSE_MS, () => {
        this.#wait()
        this.review()
      })
  }

  heard({ brokerId, brokerEpoch }: IsrMember, report: LogReport): void {
    // Each change of the metadata makes a fetch session repeat its pending partitions.
    if (this.#reports.get(brokerId)?.report === report) return
    this.#reports.set(brokerId, { brokerEpoch, report })
    this.review()
  }

  /** Call it when a broker or the partition has changed. It reads the image, which has all records of one decision at once. */
  review({ isLate } = { isLate: false }): void {
    const { topic, topicId, partition, leaderEpoch, takeover } = this.#replica
    const { brokers, topicsById } = this.#world.image()
    const state = topicsById.get(topicId)?.partitions[partition]
    if (this.#timer === undefined || state?.leaderEpoch !== leaderEpoch) return
    const others = new Map<number, LogReport>()
    for (const [id, { brokerEpoch, report }] of this.#reports) if (brokers.get(id)?.brokerEpoch === brokerEpoch) others.set(id, report)
    const isLive = (id: number) => brokers.get(id)?.fenced === false && brokers.get(id)?.shuttingDown === false
    const outcome = decideLeader({ ...this.#o, state, own: takeover.report, others, isLate, isLive })
    if ('awaitedIds' in outcome) {
      this.awaitedIds = outcome.awaitedIds
      return
    }
    this.cancel()
    const { logger } = this.#world
    const effect = 'if the leader is an old copy of its data directory, their newer records are set aside when they return'
    if (isLate) logger.log('warn', 'stopped waiting for other logs', { topic, partition, awaitedIds: this.awaitedIds, effect })
    if (outcome.passedId !== undefined)
      logger.log('warn', 'stopped handing a partition to a broker that cannot commit', { topic, partition, nodeId: outcome.passedId })
    if (outcome.leaderId === state.leader) this.#o.won()
    else {
      this.#o.lost()
      const brokerId = outcome.leaderId
      this.awaitedIds = [brokerId]
      logger.log('info', 'handed a partition to a better log', { topic, partition, successorId: brokerId })
      void this.#world.handOver(this.#replica, { brokerId, brokerEpoch: brokers.get(brokerId)!.brokerEpoch }).then(isAgreed => {
        if (!isAgreed && takeover.comparison === this) this.#wait()
      })
    }
  }

  cancel(): void {
    this.#pause?.cancel()
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** A broker without a lease may be the one that is away, so its time does not run out. */
  #wait(): void {
    this.#timer = this.#world.clock.setTimer(COMPARISON_MS, () =>
      this.#replica.isLeaseOver ? this.#wait() : this.review({ isLate: true }),
    )
  }
}
