// Limits how fast replicas catch up, so that a reassignment does not slow down clients. leader.replication.throttled.rate limits the bytes
// that this broker sends, and follower.replication.throttled.rate the bytes that it fetches. Both apply only to replicas that the topic
// lists as throttled, and never to a member of the ISR.
// Sources: KIP-73, kafka.server.ReplicationQuotaManager, ReplicaManager.shouldLeaderThrottle. Difference from Kafka: each transfer is
// followed by a wait in proportion to its size. Kafka measures the rate over time windows.
import type { Clock } from '../env/env.ts'
import { type Debt, settle } from '../limits/rate-debt.ts'

/** The throttle is rechecked at least this often, because the rate may change, or the replica may join the ISR. */
const LONGEST_WAIT_MS = 500

export class CatchUpThrottle {
  readonly #clock: Clock
  readonly #rate: () => number
  readonly #debt: Debt

  /** @param rate  bytes per second */
  constructor(clock: Clock, rate: () => number) {
    this.#clock = clock
    this.#rate = rate
    this.#debt = { amount: 0, atMs: clock.now() }
  }

  /** How long the next transfer must wait; 0: it may begin. */
  get waitMs(): number {
    const ratePerSecond = this.#rate()
    settle(this.#debt, { ratePerSecond, now: this.#clock.now() })
    if (ratePerSecond === 0) return LONGEST_WAIT_MS
    return Math.min(LONGEST_WAIT_MS, Math.ceil((this.#debt.amount / ratePerSecond) * 1000))
  }

  /** Maximum size of one transfer: one second's worth of bytes. */
  get maxBytes(): number {
    return Math.max(1, this.#rate())
  }

  took(bytes: number): void {
    settle(this.#debt, { ratePerSecond: this.#rate(), now: this.#clock.now() })
    this.#debt.amount += bytes
  }
}

/** Whether a topic's list of throttled replicas (`*`, or `PARTITION:BROKER` …) names this replica. */
export function isListed(list: readonly string[], partition: number, brokerId: number): boolean {
  return list.length > 0 && (list[0] === '*' || list.includes(`${partition}:${brokerId}`))
}
