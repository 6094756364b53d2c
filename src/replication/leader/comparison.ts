// A new process may find less in a log than the replica had. If it leads, it compares the log with others before it serves clients:
// with one witness if other replicas still count (witnesses.ts), and with all replicas if none does (longest-log.ts).
// The winner of an unclean election compares its log with all running replicas.
import type { Timer } from '../../env/env.ts'
import type { PartitionImage } from '../../metadata/image/image.ts'
import type { LocalReplica, ReplicaWorld } from '../local-replica.ts'
import type { LeaderReplica } from './leader.ts'
import { LongestLogSearch, type SearchReason } from './longest-log.ts'
import { COMPARISON_MS, type Witnesses, witnessesOf } from './witnesses.ts'

/** The doubts about one replica's log, from the start of the process until they are settled. */
export class LogComparison {
  readonly #replica: LocalReplica
  readonly #world: ReplicaWorld
  /** Since this process began, the replica has led, or followed a leader that answered: its log is not an old copy. */
  #hadRole = false
  /** The log had records when it was opened. A log without any may be new, and the first leader may have died before it answered. */
  readonly #hadRecords: boolean
  /** The log may have lost its end, and has not been compared with another since. */
  #isDoubted: boolean
  /** The replica was elected uncleanly, and its log has not been compared with another since. */
  #isUnclean = false
  readonly #openedAtMs: number
  /** The witnesses of the last leadership, until the replica follows a leader that answers. */
  #witnesses: Witnesses | undefined
  #waitForWitness: Timer | undefined
  /** The witnesses of this leadership that have a longer log, and how far the hand-over to each has got. */
  readonly #successors = new Map<number, 'fenced' | 'requested' | 'refused'>()
  #search: LongestLogSearch | undefined

  constructor(replica: LocalReplica, world: ReplicaWorld, o: { readonly isDoubted?: boolean }) {
    this.#replica = replica
    this.#world = world
    this.#hadRecords = replica.log.logEndOffset > 0
    this.#isDoubted = o.isDoubted === true
    this.#openedAtMs = world.clock.now()
  }

  /** The replica leads, and must not serve clients yet. */
  get isPending(): boolean {
    return this.#waitForWitness !== undefined || this.#search !== undefined
  }

  /** Set while it must not serve followers either. */
  get search(): LongestLogSearch | undefined {
    return this.#search
  }

  /** The next leader epoch needs a search. @param o  isAutomatic: the topic elects uncleanly without an operator */
  elected(reason: SearchReason, o: { readonly isAutomatic: boolean }): void {
    // When a whole cluster starts, the first broker that serves is elected, and the others follow in a moment.
    const isStarting = o.isAutomatic && !this.#hadRole && this.#world.clock.now() < this.#openedAtMs + COMPARISON_MS
    this.#isDoubted ||= reason === 'doubted' || isStarting
    this.#isUnclean ||= reason === 'unclean'
  }

  /** For the leader epoch that is about to begin. */
  witnessesFor(state: PartitionImage): Witnesses | undefined {
    const { leader } = this.#replica
    if (this.#hadRole) return leader === undefined ? this.#witnesses : leader.witnesses
    if (!this.#hadRecords && state.elr.length === 0) return undefined
    return witnessesOf(state, id => this.#world.wasDemoted?.(id) === true, this.#world.clock.now())
  }

  epochBegan(leader: LeaderReplica, state: PartitionImage): void {
    this.#successors.clear()
    if (!this.#hadRole && leader.witnesses !== undefined)
      this.#waitForWitness = this.#world.clock.setTimer(COMPARISON_MS, () => this.endWaitForWitness())
    this.#hadRole = true
    if (this.#isDoubted || this.#isUnclean) this.#beginSearch(leader, state)
  }

  resigned(leader: LeaderReplica): void {
    this.#witnesses = leader.witnesses
    this.#waitForWitness?.cancel()
    this.#search?.cancel()
    this.#waitForWitness = this.#search = undefined
  }

  /** Another leader has accepted this log. */
  followed(): void {
    this.#hadRole = true
    this.#endDoubts()
    this.#witnesses = undefined
  }

  brokerChanged(brokerId: number): void {
    if (this.#successors.has(brokerId)) this.yieldTo(brokerId)
    this.#search?.review()
  }

  /** A witness has compared its log with this one, or none did so in time. */
  endWaitForWitness(): void {
    if (this.#waitForWitness === undefined) return
    this.#waitForWitness.cancel()
    this.#waitForWitness = undefined
    if (!this.isPending) this.#world.roleChanged(this.#replica)
  }

  /** True while no witness has confirmed this log, if the follower is one or a stand-in. */
  mayYieldTo(followerId: number): boolean {
    const { brokerIds = [], standIns } = this.#replica.leader?.witnesses ?? {}
    return [...brokerIds, ...(standIns?.brokerIds ?? [])].includes(followerId) && this.#successors.get(followerId) !== 'refused'
  }

  /** Hands the leadership to a witness with a longer log, as soon as its broker serves. That loses nothing, whichever log is complete. */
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
    // This replica is the ISR now. After a restart it would be elected again, and that election would look clean.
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
