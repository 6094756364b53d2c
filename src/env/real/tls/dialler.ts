// TLS for a connection that we open.
import { isIP, type TcpNetConnectOpts } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { formatAddress } from '../../../util/address.ts'
import { type ClientTls, type ConnectOptions, EnvError } from '../../env.ts'
import { codeOf } from '../errors.ts'
import { clientPsk, isDistrust, reasonOf, secureContext } from './keys.ts'
import { subjectOf } from './subject.ts'

export class TlsDialler {
  readonly #address: ConnectOptions
  readonly #tls: ClientTls
  readonly #context: ReturnType<typeof secureContext>
  #socket: TLSSocket | undefined

  /** @throws EnvError EINVAL */
  constructor(address: ConnectOptions, tls: ClientTls) {
    this.#address = address
    this.#tls = tls
    this.#context = secureContext(tls)
  }

  connect(options: TcpNetConnectOpts): TLSSocket {
    const { rejectUnauthorized = true, servername } = this.#tls
    const name = servername ?? options.host ?? 'localhost'
    const socket = connectTls({
      ...options,
      secureContext: this.#context,
      ...clientPsk(this.#tls),
      rejectUnauthorized,
      // An address must not be sent as a name (RFC 6066), but it is still compared with the certificate.
      ...(isIP(name) === 0 ? { servername: name } : {}),
    })
    this.#socket = socket
    return socket
  }

  subject(): string | undefined {
    const certificate = this.#socket?.getPeerX509Certificate()
    return certificate && subjectOf(certificate)
  }

  /** @returns undefined if there was no TCP connection at all */
  failed(error: Error): EnvError | undefined {
    const code = codeOf(error)
    const address = formatAddress(this.#address)
    if (isDistrust(error)) {
      const reason = code === 'ERR_TLS_CERT_ALTNAME_INVALID' ? `its certificate is for other names: ${altNames(error)}` : reasonOf(error)
      return new EnvError('EACCES', `${address} is not trusted: ${reason}`, { cause: error })
    }
    if (code === 'ECONNRESET') {
      return new EnvError('EPROTO', `${address} closed the connection during the TLS handshake`, { cause: error })
    }
    if (code?.startsWith('ERR_') !== true && code !== 'EPROTO') return undefined
    return new EnvError('EPROTO', `${address} cannot be reached with TLS: ${reasonOf(error)}`, { cause: error })
  }
}

function altNames(error: Error): string {
  const { cert } = error as { cert?: { subjectaltname?: string; subject?: { CN?: string | string[] } } }
  return cert?.subjectaltname ?? String(cert?.subject?.CN ?? 'none')
}
