// The address of a server behind `--proxy`, in the forms that drivers take. Pure. Only its host and port are replaced, so the login,
// the database and all demands on TLS reach the driver as the user wrote them.
import { percentDecoded } from '../../../../env/real/http/client.ts'
import { type Address, parseAddress } from '../../../../util/address.ts'

export interface ServerAddress {
  readonly server: Address
  /** As the user wrote it. */
  readonly text: string
  readonly passwords: readonly string[]
  /** Returns the text that leads to this port of the loopback. */
  at(port: number): string
}

/** One scheme, or several as in `jdbc:h2:tcp://` and `failover:(tcp://`. Some forms of JDBC have no slashes. */
const SCHEMES = String.raw`(?:[\w+.-]+:\(?)+//|jdbc:(?:[\w-]+:)+`
/** The `tcp(` of Go's driver for MySQL, or the `//` and `tcps://` that follow Oracle's login. */
const DIAL = String.raw`tcp\(|(?<=^jdbc:.*@)(?:\w+:)?//`
/** Schemes, a login, the dial, host and port, and the rest. With JDBC, the name of a database may follow a colon. */
const FORM = new RegExp(
  String.raw`^(${SCHEMES})?(?:([^?]*)@)?(${DIAL})?((?:[\w.-]+|\[[\da-f:.]+\]):\d+)((?:[/?#;,)]|(?<=^jdbc:.*):).*)?$`,
  'is',
)
const SECRET_NAME = String.raw`(?:pass|pwd|secret|token|api_?key)\w*`
const SECRET_PARAMETER = new RegExp(String.raw`[?&;,:][\w.-]*${SECRET_NAME}=(?=([^&]+))([^&;,]+)`, 'gi')
const TLS_SCHEME = /\b((redis|valkey|http|amqp|mqtt|ws|tcp|ldap|smtp|imap|grpc|clickhouse|couchbase)s|s|ssl|tls):/i
const TLS_PARAMETER = /[?&;,:]\w*(ssl|tls|encrypt|secure)[\w-]*(?<!disabled)=(?!false|disable)/i
/** Microsoft's driver encrypts unless it is told not to. */
const TLS_BY_DEFAULT = /^jdbc:sqlserver:(?!.*;encrypt=false)/i
/** A shorter password is hidden only where it stands alone, because it may be a part of any word or id. */
const LONG_PASSWORD = 8

/** @returns the reason if the text is no such address. It never quotes the text, which may have a password */
export function parseServerAddress(text: string): ServerAddress | string {
  if (/^\w+\+srv:/i.test(text)) return 'with +srv, the driver looks its servers up by itself. Name one server with its port'
  const isPort = /^\d+$/.test(text)
  const [, scheme = '', login, dial = '', hostAndPort = '', rest = ''] = FORM.exec(isPort ? `localhost:${text}` : text) ?? []
  const server = parseAddress(hostAndPort)
  if (server === undefined || /@.*:\d|^[^=]*@/s.test(rest))
    return 'expected a URL with a port, such as redis://localhost:6399, or HOST:PORT, or a port. Use %-escapes for special characters in a password'
  if (/^,[^=,/?]+([,/?]|$)/.test(rest)) return 'the driver could reach the other servers without the proxy. Name only one'
  // A certificate may be for `localhost`. Otherwise that name is avoided, because MySQL's own clients take it for a Unix socket.
  const asksForTls = TLS_SCHEME.test(`${scheme} ${dial}`) || TLS_PARAMETER.test(rest) || TLS_BY_DEFAULT.test(text)
  const host = server.host === 'localhost' && asksForTls ? 'localhost' : '127.0.0.1'
  const start = `${scheme}${login === undefined ? '' : `${login}@`}${dial}`
  // For Redis and NATS, a login without a colon is a password. Oracle writes USER/PASSWORD.
  const passwordAt = (login?.indexOf(/^jdbc:oracle:/i.test(scheme) ? '/' : ':') ?? -1) + 1
  const ofLogin = passwordAt > 0 || /^(redis|valkey|nats)/i.test(scheme) ? login?.slice(passwordAt) : undefined
  const written = [ofLogin || [], ...[...rest.matchAll(SECRET_PARAMETER)].map(match => match.slice(1))].flat()
  const passwords = [...new Set(written.flatMap(each => [each, percentDecoded(each), encodeURIComponent(percentDecoded(each))]))]
  return { server, text, passwords, at: port => (isPort ? String(port) : `${start}${host}:${port}${rest}`) }
}

/** Returns a function that replaces these passwords in a text by `***`. */
export function hiding(passwords: readonly string[]): (text: string) => string {
  if (passwords.length === 0) return text => text
  const patterns = passwords
    .toSorted((a, b) => b.length - a.length)
    .map(password => {
      const literal = RegExp.escape(password)
      return password.length >= LONG_PASSWORD ? literal : `(?<=^|\\W|-[ap])${literal}(?![\\w-]|://)`
    })
  const pattern = new RegExp(patterns.join('|'), 'g')
  return text => text.replace(pattern, '***')
}

/**
 * Returns a function that hides these passwords in all texts of a JSON value, where they stand as in an address. Elsewhere, a password such
 * as `orders` or `1234` may be a name or a sum.
 */
export function hidingInData(passwords: readonly string[]): <T>(data: T) => T {
  if (passwords.length === 0) return data => data
  const any = passwords
    .toSorted((a, b) => b.length - a.length)
    .map(RegExp.escape)
    .join('|')
  const pattern = new RegExp(`(?<=[:/])(${any})(?=@)|(?<=${SECRET_NAME}=)(${any})`, 'gi')
  const hide = (data: unknown): unknown => {
    if (typeof data === 'string') return data.replace(pattern, '***')
    if (typeof data !== 'object' || data === null) return data
    return Array.isArray(data) ? data.map(hide) : Object.fromEntries(Object.entries(data).map(([name, value]) => [name, hide(value)]))
  }
  return data => hide(data) as typeof data
}
