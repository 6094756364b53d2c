// Limits for the number of connections, per listener and per client address. They are checked when a connection arrives. Pure. Source:
// kafka.network.ConnectionQuotas. Difference from Kafka: beyond max.connections, Kafka leaves new connections waiting in the kernel.
// We close them, so that the client notices at once. We also reserve some of the process's file descriptors for files.
// At listeners where clients log in, connections without a login give way to new ones, so that nobody can keep the users out.

export interface ConnectionLimits {
  readonly maxConnections: number
  /** By listener name. A listener that is not in the map has no limit of its own. */
  readonly maxPerListener: ReadonlyMap<string, number>
  readonly maxPerIp: number
  /** By client address. These limits replace maxPerIp. */
  readonly perIpOverrides: ReadonlyMap<string, number>
}

/** A limit that is reached. A connection may replace one of the same `scope` whose client has not logged in. */
export interface ReachedLimit {
  readonly reason: string
  readonly scope: 'node' | 'listener' | 'address'
}

export const NO_LIMITS: ConnectionLimits = {
  maxConnections: Number.POSITIVE_INFINITY,
  maxPerListener: new Map(),
  maxPerIp: Number.POSITIVE_INFINITY,
  perIpOverrides: new Map(),
}

export class ConnectionCounts {
  readonly #byListener = new Map<string, number>()
  readonly #byAddress = new Map<string, number>()
  #total = 0

  /** The limit that another connection would exceed; undefined if it is allowed. */
  reached(listener: string, address: string, limits: ConnectionLimits): ReachedLimit | undefined {
    if (this.#total >= limits.maxConnections)
      return { reason: `the connection limit is reached: ${this.#total} connections are open`, scope: 'node' }
    const here = this.#byListener.get(listener) ?? 0
    const maxHere = limits.maxPerListener.get(listener) ?? Number.POSITIVE_INFINITY
    if (here >= maxHere)
      return { reason: `the connection limit of listener ${listener} is reached: ${here} connections are open`, scope: 'listener' }
    const theirs = this.#byAddress.get(address) ?? 0
    const maxTheirs = limits.perIpOverrides.get(address) ?? limits.maxPerIp
    if (theirs >= maxTheirs)
      return { reason: `the connection limit for ${address} is reached: ${theirs} connections are open`, scope: 'address' }
    return undefined
  }

  opened(listener: string, address: string): void {
    this.#total++
    add(this.#byListener, listener, 1)
    add(this.#byAddress, address, 1)
  }

  closed(listener: string, address: string): void {
    this.#total--
    add(this.#byListener, listener, -1)
    add(this.#byAddress, address, -1)
  }
}

/** Removes a counter when it reaches zero. */
function add(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}
