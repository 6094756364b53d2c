// The steps of a replica from its election to serving: a doubted replica first compares logs (best-log.ts has the rule), and then the
// epoch begins in the log. The doubt outlives each role, so a replica has one Takeover for as long as its log is open.
import type { LocalReplica, ReplicaWorld } from '../local-replica.ts'
import type { LogReport } from './best-log.ts'
import { LogComparison } from './comparison.ts'

export interface UncleanElection {
  /** The replicas for which the comparison waits even while their brokers are down. */
  readonly expectedIds: readonly number[]
}

export class Takeover {
  readonly #replica: LocalReplica
  readonly #world: ReplicaWorld
  #isDoubted: boolean
  #handoverCount = 0
  #comparison: LogComparison | undefined

  constructor(replica: LocalReplica, world: ReplicaWorld, o: { readonly isDoubted: boolean }) {
    this.#replica = replica
    this.#world = world
    this.#isDoubted = o.isDoubted
  }

  /**
   * Set by a restart, by damage, by an unclean election, and when the leader was found to lack committed records. Cleared by catching up,
   * or by winning a comparison.
   */
  get isDoubted(): boolean {
    return this.#isDoubted
  }

  /** Set while this broker leads the partition, and is doubted. */
  get comparison(): LogComparison | undefined {
    return this.#comparison
  }

  /** The description of this replica's log for a comparison, here or on another broker. */
  get report(): LogReport {
    const { log, highWatermark: committedOffset } = this.#replica
    const first = log.epochs.epochAt(committedOffset - 1)
    const recentEpochs = log.epochs.entries.filter(({ epoch }) => epoch >= first)
    return { fetchOffset: log.logEndOffset, reachedEpoch: log.reachedEpoch, recentEpochs, committedOffset }
  }

  /** Call it when the replica has become the leader, also of a further epoch. */
  begin(unclean: UncleanElection | undefined): void {
    const { followers, effectiveMinIsr } = this.#replica.leader!
    this.#isDoubted ||= unclean !== undefined
    if (this.#isDoubted && followers.size > 0) this.#compare(effectiveMinIsr, unclean)
    else this.#serve()
  }

  /** Ends the comparison. The doubt stays. */
  cancel(): void {
    this.#comparison?.cancel()
    this.#comparison = undefined
  }

  /** Call it when the replica was found to lack committed records. */
  beginDoubt(): void {
    this.#isDoubted = true
    this.#replica.log.markUncompared(true)
  }

  endDoubt(): void {
    this.#isDoubted = false
    this.#handoverCount = 0
    this.#replica.log.markUncompared(false)
  }

  /** Stores the leader's epoch with its start offset, unless the comparison is still under way. */
  storeEpoch(): void {
    const { log, leader } = this.#replica
    const { leaderEpoch: epoch, epochStartOffset: startOffset, followers } = leader!
    if (this.#comparison === undefined && followers.size > 0 && startOffset > 0) void log.reachEpoch({ epoch, startOffset })
  }

  #compare(minIsr: number, unclean: UncleanElection | undefined): void {
    const { log, leader } = this.#replica
    // The only holder waits for brokers that are down if damage has left it alone, or has hit its own log.
    const expectsAll = log.isUncompared || (unclean === undefined && minIsr > 1)
    const expectedIds = expectsAll ? [...leader!.followers.keys()] : (unclean?.expectedIds ?? [])
    // This replica is in the ISR now, so its next election would look clean.
    if (unclean !== undefined) log.markUncompared(true)
    const highWatermark = unclean === undefined ? this.#replica.highWatermark : 0
    this.#comparison?.cancel()
    this.#comparison = new LogComparison(this.#replica, this.#world, {
      highWatermark,
      isSuspect: log.isUncompared,
      expectedIds,
      minIsr,
      handoverCount: this.#handoverCount,
      won: () => this.#serve(),
      lost: () => this.#handoverCount++,
    })
    this.#replica.announceRole()
    this.#comparison?.review()
  }

  /** The epoch begins in the log only now. Earlier, it would make a log that lacks records look like the best one. */
  #serve(): void {
    this.cancel()
    this.endDoubt()
    void this.#replica.log.beginEpoch(this.#replica.leaderEpoch)
    this.storeEpoch()
    this.#replica.announceRole()
  }
}
