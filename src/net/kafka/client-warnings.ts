// Warns the operator about clients that can never succeed, and says what to do. Such a client retries without end, and anyone can send
// bytes that look like one.
import type { Env } from '../../env/env.ts'
import { LimitedLog } from '../../env/limited-log.ts'

const LIMITS = { repeatedAfterMs: 10 * 60_000, maxLines: 100 }

/** The event in the log. Its fields are those of `HopelessClient`. */
export const HOPELESS_CLIENT = 'refused a client that cannot succeed'

const INTERRUPTED = /socket hang up|ECONNRESET|ended|closed|too long/

/** Advice by the reason of a failed handshake. The first that fits counts. */
const HANDSHAKE_ADVICE: readonly (readonly [reason: RegExp, advice: string])[] = [
  [
    /presented no certificate/,
    'this listener requires a client certificate: configure one in the client (ssl.keystore.location, or cert and key)',
  ],
  [/the certificate has expired/, 'renew the certificate of this listener, and check the clock of the client'],
  [
    /the other end does not (trust|accept)/,
    "the client rejected this node's certificate: add the node's CA to the client's truststore, and connect to a host name that is in the certificate",
  ],
  [/its certificate/, 'give the client a valid certificate signed by a CA in ssl.truststore.location'],
  [/in common/, 'compare ssl.enabled.protocols and ssl.cipher.suites of this listener with those of the client'],
]
const USE_TLS =
  "this listener expects TLS: set security.protocol=SSL (or ssl: true) in the client, and add this node's CA to its truststore"

export interface HopelessClient {
  readonly listener: string
  readonly host: string
  /** As host:port. */
  readonly client: string
  readonly reason: string
  readonly advice: string
}

export class ClientWarnings {
  readonly #log: LimitedLog

  constructor(env: Pick<Env, 'clock' | 'logger'>) {
    this.#log = new LimitedLog(env, LIMITS)
  }

  /** A client that only tried whether the port is open, as health checks do, is no reason for a warning. */
  handshakeFailed(listener: string, host: string, reason: string): void {
    if (INTERRUPTED.test(reason)) return
    const advice = HANDSHAKE_ADVICE.find(([known]) => known.test(reason))?.[1] ?? USE_TLS
    this.tell({ listener, host, client: host, reason: `TLS: ${reason}`, advice })
  }

  tell({ host, ...fields }: HopelessClient): void {
    this.#log.tell(`${host} ${fields.reason}`, 'warn', HOPELESS_CLIENT, fields)
  }
}
