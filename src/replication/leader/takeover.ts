// The steps of a replica from its election to serving: a doubted replica first compares logs (best-log.ts has the rule), and then the
// epoch begins in the log. The doubt outlives each role, so a replica has one Takeover for as long as its log is open.
import type { LocalReplica, ReplicaWorld } from '../local-replica.ts'
import type { LogReport } from './best-log.ts'
import { LogComparison } from './comparison.ts'

export interface UncleanElection {
  /** True if the comparison also waits for brokers that are down. */
  readonly awaitsAbsent: boolean
}

export class Takeover {
  readonly #replica: LocalReplica
  readonly #world: ReplicaWorld
  #isDoubted: boolean
  #comparison: LogComparison | undefined
  /** The last epoch that this replica has served, and the offset from which nothing was committed by its end. */
  #served: { readonly leaderEpoch: number; readonly uncommittedOffset: number } | undefined

  constructor(replica: LocalReplica, world: ReplicaWorld, o: { readonly isDoubted: boolean }) {
    this.#replica = replica
    this.#world = world
    this.#isDoubted = o.isDoubted
  }

  /** Set by a restart, by damage and by an unclean election. Cleared by catching up, or by winning a comparison. */
  get isDoubted(): boolean {
    return this.#isDoubted
  }

  /** Set while this broker leads the partition, and is doubted. */
  get comparison(): LogComparison | undefined {
    return this.#comparison
  }

  /** The description of this replica's log for a comparison, here or on another broker. */
  get report(): LogReport {
    const { epochs, logEndOffset, reachedEpoch } = this.#replica.log
    const first = epochs.epochAt(this.#replica.highWatermark - 1)
    const recentEpochs = epochs.entries.filter(({ epoch }) => epoch >= first)
    const uncommittedOffset = this.#served?.leaderEpoch === this.#replica.leaderEpoch - 1 ? this.#served.uncommittedOffset : -1
    return { fetchOffset: logEndOffset, reachedEpoch, recentEpochs, uncommittedOffset }
  }

  /** Call it when the replica has become the leader, also of a further epoch. */
  begin(unclean: UncleanElection | undefined): void {
    const { followers, effectiveMinIsr } = this.#replica.leader!
    this.#isDoubted ||= unclean !== undefined
    if (this.#isDoubted && followers.size > 0) this.#compare(effectiveMinIsr, unclean)
    else this.#serve()
  }

  /** Call it just before the replica stops leading. The doubt stays. */
  end(): void {
    const { leaderEpoch, highWatermark, epochStartOffset } = this.#replica.leader!
    // The records from before its epoch may have been committed by an earlier leader.
    if (this.#comparison === undefined) this.#served = { leaderEpoch, uncommittedOffset: Math.max(highWatermark, epochStartOffset) }
    this.#endComparison()
  }

  endDoubt(): void {
    this.#isDoubted = false
    this.#replica.log.markUncompared(false)
  }

  /** Stores the leader's epoch with its start offset, unless the comparison is still under way. */
  storeEpoch(): void {
    const { log, leader } = this.#replica
    const { leaderEpoch: epoch, epochStartOffset: startOffset, followers } = leader!
    if (this.#comparison === undefined && followers.size > 0 && startOffset > 0) void log.reachEpoch({ epoch, startOffset })
  }

  #compare(minIsr: number, unclean: UncleanElection | undefined): void {
    const { log } = this.#replica
    // The only holder waits for brokers that are down if damage has left it alone, or has hit its own log.
    const awaitsAbsent = log.isUncompared || (unclean?.awaitsAbsent ?? minIsr > 1)
    // This replica is in the ISR now, so its next election would look clean.
    if (unclean !== undefined) log.markUncompared(true)
    const highWatermark = unclean === undefined ? this.#replica.highWatermark : 0
    this.#comparison?.cancel()
    this.#comparison = new LogComparison(this.#replica, this.#world, { highWatermark, awaitsAbsent, won: () => this.#serve() })
    this.#replica.announceRole()
    this.#comparison?.review()
  }

  #endComparison(): void {
    this.#comparison?.cancel()
    this.#comparison = undefined
  }

  /** The epoch begins in the log only now. Earlier, it would make a log that lacks records look like the best one. */
  #serve(): void {
    this.#endComparison()
    this.endDoubt()
    void this.#replica.log.beginEpoch(this.#replica.leaderEpoch)
    this.storeEpoch()
    this.#replica.announceRole()
  }
}
