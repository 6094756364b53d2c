// The dates when the certificates of the listeners for clients end. One that ends soon, or has ended, is named in the log: at the start,
// when it replaces another one, and then once a day.
import type { CertificateNames, Env, Timer } from '../../env/env.ts'
import type { CertificateEnd } from '../../metrics/node-report.ts'

const DAY_MS = 86_400_000
const POLL_MS = 60_000
/** A certificate ends soon in its last 30 days, or in the last fifth of its time if that is shorter: programs renew such ones before. */
const SOON = { ms: 30 * DAY_MS, share: 0.2 }

type Validity = NonNullable<CertificateNames['validity']>

interface Watched extends Validity {
  logged: { readonly state: CertificateEnd['state']; readonly at: number } | undefined
}

export class CertificateEnds {
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #watched = new Map<string, Watched>()
  #timer: Timer | undefined
  #isClosed = false

  constructor(env: Pick<Env, 'clock' | 'logger'>) {
    this.#env = env
  }

  get all(): CertificateEnd[] {
    const now = this.#env.clock.wallTime()
    return [...this.#watched].map(([listener, validity]) => ({ listener, endsAt: validity.endsAt, state: stateOf(validity, now) }))
  }

  /** The listener shows a certificate with these dates from now on. */
  set(listener: string, validity: Validity): void {
    if (this.#isClosed || this.#watched.get(listener)?.endsAt === validity.endsAt) return
    this.#watched.set(listener, { ...validity, logged: undefined })
    this.#poll()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #poll(): void {
    const { clock, logger } = this.#env
    for (const [listener, watched] of this.#watched) {
      const state = stateOf(watched, clock.wallTime())
      if (state === 'valid' || (watched.logged?.state === state && clock.now() < watched.logged.at + DAY_MS)) continue
      watched.logged = { state, at: clock.now() }
      const facts = { listener, endsAt: new Date(watched.endsAt).toISOString() }
      const advice = 'replace the certificate file; the node reloads it without a restart'
      if (state === 'ended') logger.log('error', 'found a certificate that has ended', { ...facts, effect: 'clients refuse it', advice })
      else logger.log('warn', 'found a certificate that ends soon', { ...facts, advice })
    }
    this.#timer?.cancel()
    this.#timer = clock.setTimer(POLL_MS, () => this.#poll())
  }
}

function stateOf({ startsAt, endsAt }: Validity, now: number): CertificateEnd['state'] {
  if (now > endsAt) return 'ended'
  return endsAt - now < Math.min(SOON.ms, SOON.share * (endsAt - startsAt)) ? 'ends soon' : 'valid'
}
