// Charges one request to its client's quotas, and computes the throttle time. As in KIP-219, the response is sent at once with the throttle
// time, and the connection is then muted for that long.
import type { Clock } from '../../env/env.ts'
import type { ClientQuotaKey, ClientQuotas, QuotaClient } from '../../limits/client-quotas.ts'
import { errorMessage, THROTTLING_QUOTA_EXCEEDED } from '../../protocol/errors.ts'
import type { Refusal } from '../authorization.ts'

/** Maximum throttle time for the request_percentage quota, as in Kafka. */
const MAX_TIME_THROTTLE_MS = 1000

export class RequestQuota {
  readonly #quotas: ClientQuotas
  readonly #client: QuotaClient
  readonly #clock: Clock
  #throttleMs = 0

  constructor(clock: Clock, quotas: ClientQuotas, client: QuotaClient) {
    this.#clock = clock
    this.#quotas = quotas
    this.#client = client
  }

  /** How long the connection is muted after the response, in whole milliseconds. */
  get throttleMs(): number {
    return Math.ceil(this.#throttleMs)
  }

  /** @returns how long the client has to wait for this quota, in milliseconds */
  charge(key: ClientQuotaKey, amount: number): number {
    const waitMs = this.#quotas.charge(key, this.#client, { amount, now: this.#clock.now() })
    this.#throttleMs = Math.max(this.#throttleMs, key === 'request_percentage' ? Math.min(waitMs, MAX_TIME_THROTTLE_MS) : waitMs)
    return waitMs
  }

  /** Charges handler time to the request_percentage quota. 1,000 ms per second are 100 percent, or one core. */
  chargeTime(ms: number): void {
    this.charge('request_percentage', ms / 10)
  }

  get maxFetchBytes(): number {
    return this.#quotas.atOnce('consumer_byte_rate', this.#client)
  }

  /**
   * Charges created or deleted partitions to controller_mutation_rate. Returns false if the quota was already exceeded. The throttle time
   * is set in that case too, because the Java client would otherwise retry immediately.
   */
  mayChange(partitions: number): boolean {
    if (this.charge('controller_mutation_rate', 0) > 0) return false
    this.charge('controller_mutation_rate', partitions)
    return true
  }
}

/**
 * Returns a check that gives THROTTLING_QUOTA_EXCEEDED once the client has exceeded controller_mutation_rate.
 * @param o.isStrict  false for older clients, which do not know the error: their changes are made, and they are throttled afterwards
 * @param o.partitionsOf  how many partitions a change creates or deletes
 */
export function beyondQuota<T>(
  quota: RequestQuota | undefined,
  o: { readonly isStrict: boolean; readonly partitionsOf: (change: T) => number },
): (change: T) => Refusal | undefined {
  if (quota === undefined) return () => undefined
  return change => {
    // An invalid request can have a negative partition count, which must not refund quota.
    const partitions = Math.max(0, o.partitionsOf(change))
    if (quota.mayChange(partitions)) return undefined
    if (o.isStrict) return { errorCode: THROTTLING_QUOTA_EXCEEDED, errorMessage: errorMessage(THROTTLING_QUOTA_EXCEEDED) }
    quota.charge('controller_mutation_rate', partitions)
    return undefined
  }
}
