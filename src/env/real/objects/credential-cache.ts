// Keeps credentials between requests, and decides when they are read again. As in the tools of AWS, a renewal that fails costs nothing
// while the last credentials are valid.

import type { AwsCredentials } from './aws-credentials.ts'

/** Credentials that name no end are read again after this time, because other programs renew them in the files. */
const UNDATED_MS = 5 * 60_000
/** Others are renewed this long before their end, or after half of their time if that is later. */
const EARLY_MS = 15 * 60_000
/** The least time between two reads, unless the server has refused credentials that cost nothing to read. */
const PAUSE_MS = 5000
/** A refusal renews fetched credentials at most this often: most refusals are about permissions. */
const REFUSED_MS = 60_000

export class CredentialCache {
  readonly #read: () => Promise<AwsCredentials>
  readonly #now: () => number
  #held: AwsCredentials | undefined
  /** The last read. It is rejected only if no valid credentials were held at its end. */
  #reading: Promise<AwsCredentials> | undefined
  #readAt = 0
  /** Infinite while a read is under way. */
  #renewAt = 0

  /** @param now  milliseconds since 1970 */
  constructor(read: () => Promise<AwsCredentials>, now: () => number = () => Date.now()) {
    this.#read = read
    this.#now = now
  }

  /** @throws as `read` does */
  async current(): Promise<AwsCredentials> {
    if (this.#now() >= this.#renewAt) {
      this.#reading = this.#renew()
      this.#reading.catch(() => {})
    }
    // A program or a service may take long to answer. Requests do not wait for it.
    const valid = this.#valid()
    return valid?.isFetched === true ? valid : this.#reading!
  }

  /** The server has refused a request with these credentials. */
  refused(credentials: AwsCredentials): void {
    if (credentials !== this.#held || this.#renewAt === Number.POSITIVE_INFINITY) return
    this.#renewAt = Math.min(this.#renewAt, credentials.isFetched === true ? this.#readAt + REFUSED_MS : 0)
  }

  #valid(): AwsCredentials | undefined {
    return this.#now() < (this.#held?.expiresAt ?? Number.POSITIVE_INFINITY) ? this.#held : undefined
  }

  async #renew(): Promise<AwsCredentials> {
    this.#renewAt = Number.POSITIVE_INFINITY
    let keptMs = 0
    try {
      this.#held = await this.#read()
      const leftMs = (this.#held.expiresAt ?? Number.NaN) - this.#now()
      keptMs = Number.isNaN(leftMs) ? UNDATED_MS : Math.max(leftMs - EARLY_MS, leftMs / 2)
      return this.#held
    } catch (error) {
      const valid = this.#valid()
      if (valid === undefined) throw error
      return valid
    } finally {
      this.#readAt = this.#now()
      this.#renewAt = this.#readAt + Math.max(PAUSE_MS, keptMs)
    }
  }
}
