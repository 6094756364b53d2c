// The lease of a led partition, as a coordinator sees it. When a leader has not heard from the controller for too long, its lease ends, and
// another broker may lead and coordinate. It does not tell its clients at once: the election of a new controller takes about as long, and
// some clients join their group again when they are sent away. For up to two seconds appends and reads wait; then clients are sent to look
// for their coordinator. No harm is done meanwhile: a new coordinator gives nothing to other members before a session has ended there,
// which takes longer.
import type { Clock, Timer } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import { NONE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'

const RENEWAL_WAIT_MS = TIME.endedLease.size

export class LeadershipLease {
  readonly #clock: Clock
  readonly #replica: LocalReplica
  #timer: Timer | undefined
  #waiting: ((errorCode: number) => void)[] = []

  constructor(clock: Clock, replica: LocalReplica) {
    this.#clock = clock
    this.#replica = replica
  }

  /** Another broker may be the leader. */
  get isOver(): boolean {
    const { leader, acksAllRefusal } = this.#replica
    return leader !== undefined && leader.followers.size > 0 && acksAllRefusal === NOT_LEADER_OR_FOLLOWER
  }

  /** The lease is over for so long that clients must look for their coordinator. */
  get isLongOver(): boolean {
    return this.isOver && this.#clock.now() > this.#replica.leader!.leaseUntilMs + RENEWAL_WAIT_MS
  }

  /** To be called when the lease ends. @param longOver  called when it was not renewed in time */
  ended(longOver: () => void): void {
    this.#timer?.cancel()
    this.#timer = this.#clock.setTimer(RENEWAL_WAIT_MS, () => {
      if (!this.isLongOver) return
      longOver()
      this.#settle(NOT_COORDINATOR)
    })
  }

  renewed(): void {
    this.#settle(NONE)
  }

  /** Calls `goOn` when the lease is renewed (NONE) or given up (NOT_COORDINATOR). */
  wait(goOn: (errorCode: number) => void): void {
    this.#waiting.push(goOn)
  }

  close(): void {
    this.#timer?.cancel()
    this.#settle(NOT_COORDINATOR)
  }

  #settle(errorCode: number): void {
    const waiting = this.#waiting
    this.#waiting = []
    for (const goOn of waiting) goOn(errorCode)
  }
}
