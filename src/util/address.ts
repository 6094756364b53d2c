// Network addresses as `host:port`. An IPv6 address stands in brackets, `[::1]:9092`; without them its last part would look like a port.

export interface Address {
  /** A name or an IP address, without brackets. */
  readonly host: string
  readonly port: number
}

export function formatAddress({ host, port }: Address): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

/** @returns undefined if the text is not `host:port` with a host and a port from 1 to 65535 */
export function parseAddress(text: string): Address | undefined {
  const address = parseBindAddress(text)
  return address === undefined || address.host === '' || address.port === 0 ? undefined : address
}

/** Like `parseAddress`, but for a listener: an empty host means every interface, and port 0 means any free port. */
export function parseBindAddress(text: string): Address | undefined {
  const match = /^(?:\[([^\s@/[\]]*)\]|([^\s:@/[\]]*)):(\d{1,5})$/.exec(text)
  const port = Number(match?.[3])
  return match === null || port > 65_535 ? undefined : { host: match[1] ?? match[2]!, port }
}

export interface ServiceAddress extends Address {
  /** True if the user has named the host, and not only a port. */
  readonly isExplicit?: boolean
}

/** Like `parseBindAddress`, but a port alone means this machine only. */
export function parseServiceAddress(text: string): ServiceAddress | undefined {
  if (/^\d+$/.test(text)) return parseBindAddress(`127.0.0.1:${text}`)
  const address = parseBindAddress(text)
  return address && { ...address, isExplicit: true }
}

/**
 * An IP address as Java writes it, without a zone. IPv4: `127.0.0.1`, also if it came through an IPv6 socket. IPv6: `0:0:0:0:0:0:0:1`, with
 * all eight numbers.
 */
export function fullHost(address: string): string {
  if (!address.includes(':')) return address
  const plain = address.replace(/%.*$/, '').toLowerCase()
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/.exec(plain)
  if (mapped !== null) return mapped[1]!
  const [head = '', tail] = plain.split('::')
  const before = head === '' ? [] : head.split(':')
  const after = tail === undefined || tail === '' ? [] : tail.split(':')
  const missing = tail === undefined ? 0 : Math.max(0, 8 - before.length - after.length)
  const numbers = [...before, ...Array<string>(missing).fill('0'), ...after]
  return numbers.map(number => number.replace(/^0+(?=.)/, '')).join(':')
}

/** True if the host is this machine, and connections to it never leave it. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || /^(::ffff:)?127(\.\d+){1,3}$|^::1$/.test(host)
}

/** IPv4 addresses get their usual form. At a listener for IPv6 they begin with `::ffff:`. */
export function plainHost(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '')
}

/** Returns undefined for a name of a host, such as `registry.example`. */
export function whyNoHostName(name: string): string | undefined {
  return /^[\w.-]+$/.test(name) ? undefined : 'Expected a name such as registry.example, without scheme, port or wildcard'
}
