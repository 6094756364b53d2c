// TLS in the simulated network: both ends compare their keys as a real handshake would, but nothing is encrypted.
// A simulated certificate is PEM text that contains JSON, and its private key contains the same subject.
import { type CertificateNames, type ClientTls, type ConnectOptions, EnvError, type ServerTls, type TlsKeys } from '../env.ts'

export interface SimCertificate {
  /** In the form of RFC 2253. */
  readonly subject: string
  /** Names of the server. */
  readonly names?: readonly string[]
  /** Subject of the authority. */
  readonly issuer: string
}

export function simCertificate(certificate: SimCertificate): { readonly cert: string; readonly key: string } {
  return { cert: pem('CERTIFICATE', certificate), key: pem('PRIVATE KEY', { subject: certificate.subject }) }
}

/** The result of a handshake: the subject that each end shows, or why there is no connection. */
type Handshake =
  | { readonly server: string | undefined; readonly client: string | undefined }
  | { readonly code: 'EPROTO' | 'EACCES'; readonly reason: string }

/** @throws EnvError EINVAL */
export function checkKeys({ cert, key, sharedKey }: TlsKeys): void {
  if (sharedKey !== undefined || (cert === undefined && key === undefined)) return
  if (cert === undefined || key === undefined || read(cert)?.subject !== read(key)?.subject)
    throw new EnvError('EINVAL', 'the certificate or its key cannot be used: the key does not belong to the certificate')
}

/** @throws EnvError EINVAL */
export function namesOf(keys: TlsKeys): CertificateNames {
  checkKeys(keys)
  if (keys.cert === undefined) throw new EnvError('EINVAL', 'there is no certificate')
  const { subject, names = [] } = read(keys.cert)!
  return { subject, alternatives: names.map(name => `DNS:${name}`) }
}

export function shakeHands(
  { host, tls }: ConnectOptions,
  listener: { readonly keys: ServerTls | undefined; readonly options: { readonly tls?: { readonly allowsPlain?: boolean } | undefined } },
): Handshake {
  const { keys } = listener
  const isPlain = { server: undefined, client: undefined }
  if (keys === undefined) return tls === undefined ? isPlain : refused('the other end does not use TLS here')
  if (tls === undefined) return listener.options.tls?.allowsPlain === true ? isPlain : refused('the client does not use TLS')
  if (keys.sharedKey !== undefined || tls.sharedKey !== undefined) {
    const isSame = keys.sharedKey !== undefined && tls.sharedKey !== undefined && Buffer.compare(keys.sharedKey, tls.sharedKey) === 0
    return isSame ? isPlain : refused('the two ends have different keys')
  }
  const server = keys.cert === undefined ? undefined : read(keys.cert)
  if (server === undefined) return refused('the server has no certificate')
  const distrust = whyDistrusted(host, tls, server)
  if (distrust !== undefined) return { code: 'EACCES', reason: distrust }
  const client = tls.cert === undefined || (keys.clientCertificate ?? 'none') === 'none' ? undefined : read(tls.cert)
  if (client === undefined && keys.clientCertificate === 'required') return refused('the client presented no certificate')
  if (client !== undefined && !isTrusted(client, keys)) return refused('its certificate is not signed by a trusted CA')
  return { server: server.subject, client: client?.subject }
}

function whyDistrusted(host: string, tls: ClientTls, server: SimCertificate): string | undefined {
  if (tls.rejectUnauthorized === false) return undefined
  if (!isTrusted(server, tls)) return 'its certificate is not signed by a trusted CA'
  if (tls.verifyHostname === false) return undefined
  const name = tls.servername ?? host
  return server.names?.includes(name) === true ? undefined : `its certificate is for other names: ${server.names?.join(', ')}`
}

function isTrusted({ issuer }: SimCertificate, { ca }: TlsKeys): boolean {
  return ca !== undefined && read(ca)?.subject === issuer
}

function refused(reason: string): Handshake {
  return { code: 'EPROTO', reason }
}

function pem(label: string, content: object): string {
  return `-----BEGIN ${label}-----\n${Buffer.from(JSON.stringify(content)).toString('base64')}\n-----END ${label}-----\n`
}

/** The first certificate or key in the text. */
function read(text: string): SimCertificate | undefined {
  const content = /-----BEGIN [A-Z ]+-----\n([^-]*)\n-----END/.exec(text)?.[1]
  return content === undefined ? undefined : JSON.parse(Buffer.from(content, 'base64').toString())
}
