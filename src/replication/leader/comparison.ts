// Keeps a new leader that may have lost records from serving clients until it has compared its log with other replicas.
// - After a restart, it waits for a fetch from one other member of the ISR or ELR, a *witness* (witnesses.ts).
// - If there is no such member and its log may have lost its end, it compares with all replicas (longest-log.ts).
// - It does the same if min.insync.replicas is above 1, and no witness is left in the ISR or ELR.
// - After an unclean election, it compares with all running replicas.
import type { Timer } from '../../env/env.ts'
import type { PartitionImage } from '../../metadata/image/image.ts'
import type { LocalReplica, ReplicaWorld } from '../local-replica.ts'
import type { LeaderReplica } from './leader.ts'
import { LongestLogSearch, type SearchReason } from './longest-log.ts'
import { COMPARISON_MS, hasLostWitnesses, type Witnesses, witnessesOf } from './witnesses.ts'

/** Tracks whether one replica's log must still be compared with other replicas before it can be trusted as the leader's log. */
export class LogComparison {
  readonly #replica: LocalReplica
  readonly #world: ReplicaWorld
  /**
   * True once this replica has led, or has fetched successfully, since the broker started. If it leads before that, clients may have to
   * wait until another replica confirms that the restart lost no records.
   */
  #hadRole = false
  /**
   * True if the log had records when it was opened. An empty log may belong to a new partition whose first leader died early.
   * So an empty log is suspected of data loss only if the partition has an ELR.
   */
  readonly #hadRecords: boolean
  /** True if the log may have lost its newest records, and has not been compared with another replica's log since. */
  #isDoubted: boolean
  /** True if this replica was elected uncleanly, and its log has not been compared with another replica's log since. */
  #isUnclean = false
  readonly #openedAtMs: number
  /**
   * The replicas that this broker was still waiting for when it last stopped leading, to confirm that its log has lost no records. Cleared
   * after a successful fetch as a follower.
   */
  #witnesses: Witnesses | undefined
  #waitForWitness: Timer | undefined
  /** The followers that turned out to have a longer log than this leader, with the state of the leadership transfer to each. */
  readonly #successors = new Map<number, 'fenced' | 'requested' | 'refused'>()
  #search: LongestLogSearch | undefined
  /** The leader epoch that this replica got because another leader's search found its log to be the best; -1 if there is none. */
  #wonLeaderEpoch = -1

  constructor(replica: LocalReplica, world: ReplicaWorld, o: { readonly isDoubted?: boolean }) {
    this.#replica = replica
    this.#world = world
    this.#hadRecords = replica.log.logEndOffset > 0
    this.#isDoubted = o.isDoubted === true
    this.#openedAtMs = world.clock.now()
  }

  /** True while this leader must not serve clients, because it has not yet compared its log with other replicas to rule out data loss. */
  get isPending(): boolean {
    return this.#waitForWitness !== undefined || this.#search !== undefined
  }

  /** The running search for the most complete log, if any. During a search, followers get no records either. */
  get search(): LongestLogSearch | undefined {
    return this.#search
  }

  /**
   * Records that this replica was elected from outside the ISR and ELR, so it must look for a more complete log before it serves.
   * @param o.isAutomatic  true if the topic has unclean.leader.election.enable
   */
  elected(reason: SearchReason, o: { readonly isAutomatic: boolean }): void {
    // When a whole cluster starts, the first broker to come up wins the unclean election. So the search for the most complete log must also
    // wait for brokers that are still fenced, which `#isDoubted` makes it do.
    const isStarting = o.isAutomatic && !this.#hadRole && this.#world.clock.now() < this.#openedAtMs + COMPARISON_MS
    this.#isDoubted ||= reason === 'doubted' || isStarting
    this.#isUnclean ||= reason === 'unclean'
  }

  wonSearch(leaderEpoch: number): void {
    this.#wonLeaderEpoch = leaderEpoch
  }

  /** The replicas whose fetch can confirm, in the new leader epoch, that this log has lost no records; undefined if there is no need. */
  witnessesFor(state: PartitionImage): Witnesses | undefined {
    const { leader } = this.#replica
    if (this.#hadRole) return leader === undefined ? this.#witnesses : leader.witnesses
    if (!this.#hadRecords && state.elr.length === 0) return undefined
    return witnessesOf(state, id => this.#world.wasDemoted?.(id) === true, this.#world.clock.now())
  }

  epochBegan(leader: LeaderReplica, state: PartitionImage): void {
    this.#successors.clear()
    this.#isDoubted ||= this.#cannotBeConfirmed(state, leader.effectiveMinIsr)
    if (!this.#hadRole && leader.witnesses !== undefined)
      this.#waitForWitness = this.#world.clock.setTimer(COMPARISON_MS, () => this.endWaitForWitness())
    this.#hadRole = true
    if (this.#isDoubted || this.#isUnclean) this.#beginSearch(leader, state)
  }

  /** Call it before the leader applies a change of the ISR or ELR, which may end its wait for a witness. */
  isrChanging(state: PartitionImage, effectiveMinIsr: number): void {
    const { leader } = this.#replica
    if (leader === undefined || this.#search !== undefined || !this.#cannotBeConfirmed(state, effectiveMinIsr)) return
    this.#isDoubted = true
    this.#beginSearch(leader, state)
    this.#replica.announceRole()
  }

  resigned(leader: LeaderReplica): void {
    this.#witnesses = leader.witnesses
    this.#waitForWitness?.cancel()
    this.#search?.cancel()
    this.#waitForWitness = this.#search = undefined
  }

  /** Called after a successful fetch as a follower. The log matches the leader's, so it needs no further comparison. */
  followed(): void {
    this.#hadRole = true
    this.#endDoubts()
    this.#witnesses = undefined
  }

  brokerChanged(brokerId: number): void {
    if (this.#successors.has(brokerId)) this.yieldTo(brokerId)
    this.#search?.review()
  }

  /** Lets this leader serve clients: another replica has confirmed that the log has lost no records, or the wait for that has timed out. */
  endWaitForWitness(): void {
    if (this.#waitForWitness === undefined) return
    this.#waitForWitness.cancel()
    this.#waitForWitness = undefined
    if (!this.isPending) this.#world.roleChanged(this.#replica)
  }

  /**
   * True if this follower may take over the leadership, should its log be longer than this leader's. That holds for the replicas that a
   * restarted leader still waits for to rule out data loss, unless the controller has refused the transfer.
   */
  mayYieldTo(followerId: number): boolean {
    const { brokerIds = [], standIns } = this.#replica.leader?.witnesses ?? {}
    return [...brokerIds, ...(standIns?.brokerIds ?? [])].includes(followerId) && this.#successors.get(followerId) !== 'refused'
  }

  /** Transfers the leadership to a follower whose log extends this one, as soon as its broker is unfenced. No record is lost by that. */
  yieldTo(brokerId: number): void {
    const replica = this.#replica
    const { leader } = replica
    if (leader === undefined || (this.#successors.get(brokerId) ?? 'fenced') !== 'fenced') return
    replica.followerIsAhead()
    const isLive = leader.followers.get(brokerId)?.isLive === true
    this.#successors.set(brokerId, isLive ? 'requested' : 'fenced')
    if (!isLive) return
    void (this.mayYieldTo(brokerId) ? this.#world.yieldsTo(replica, brokerId) : Promise.resolve(false)).then(isAgreed => {
      if (isAgreed || replica.leader !== leader) return
      this.#successors.set(brokerId, 'refused')
      for (const watch of [...replica.followerWatches]) watch.roleChanged()
    })
  }

  /** True if this restarted leader has not served yet, and has no witness left. An unclean election has its own search. */
  #cannotBeConfirmed(state: PartitionImage, effectiveMinIsr: number): boolean {
    if (this.#isUnclean || state.leaderEpoch === this.#wonLeaderEpoch) return false
    return (!this.#hadRole || this.#waitForWitness !== undefined) && hasLostWitnesses(state, effectiveMinIsr)
  }

  #beginSearch(leader: LeaderReplica, { isr, elr, leaderEpoch }: PartitionImage): void {
    const { clock } = this.#world
    const { followers } = leader
    const untilMs = this.#search?.untilMs ?? clock.now() + COMPARISON_MS
    this.#search?.cancel()
    if (leaderEpoch === 0 || followers.size === 0 || isr.length + elr.length > 1) {
      this.#endDoubts()
      return
    }
    const { log } = this.#replica
    // Store on disk that this log must still be compared with the other replicas. This replica is in the ISR now, so after a restart its
    // election would look clean.
    log.markUncompared(true)
    const found = (id: number | undefined) => void this.#endSearch(leader, id)
    const reason = this.#isUnclean ? 'unclean' : 'doubted'
    this.#search = new LongestLogSearch({ clock, untilMs, reason, awaitsFenced: this.#isDoubted, log, followers, found })
    this.#search.review()
  }

  async #endSearch(leader: LeaderReplica, longestId: number | undefined): Promise<void> {
    const isEpochOver = await (longestId !== undefined && this.#world.yieldsTo(this.#replica, longestId, { hasLongestLog: true }))
    if (isEpochOver || this.#replica.leader !== leader) return
    this.#endDoubts()
    this.#replica.announceRole()
  }

  #endDoubts(): void {
    this.#isDoubted = this.#isUnclean = false
    this.#search = undefined
    this.#replica.log.markUncompared(false)
  }
}
