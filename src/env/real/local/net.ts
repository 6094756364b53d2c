// Finds out whether a connection begins and ends in this process, and makes it without the kernel then (socket.ts).
// All other connections, and those with TLS, use the sockets of `RealNet`.
import { formatAddress } from '../../../util/address.ts'
import type { CertificateNames, Clock, ConnectOptions, ListenOptions, Logger, Net, NetListener, Socket, TlsKeys } from '../../env.ts'
import { RealNet, type RealNetOptions } from '../net.ts'
import { processWide } from '../process-wide.ts'
import { type LocalEnd, LocalSocket, newDirection } from './socket.ts'

interface Registry {
  /** By address. Each function accepts a connection. */
  readonly listeners: Map<string, (end: LocalEnd) => void>
  lastClientPort: number
}

/** Changes with the shape of `Registry` and `LocalEnd`, because several releases may be loaded in one process. */
const REGISTRY = 'listeners.2'
const ALL_INTERFACES = ['0.0.0.0', '::']
const FIRST_CLIENT_PORT = 32_768
const LAST_CLIENT_PORT = 60_999

export class LocalNet implements Net {
  readonly #base: Net
  readonly #clock: Clock
  readonly #registry = processWide(REGISTRY, (): Registry => ({ listeners: new Map(), lastClientPort: LAST_CLIENT_PORT }))

  constructor(clock: Clock, logger: Logger, o: RealNetOptions = {}) {
    this.#base = new RealNet(clock, logger, o)
    this.#clock = clock
  }

  get maxFiles(): number | undefined {
    return this.#base.maxFiles
  }

  async listen(options: ListenOptions): Promise<NetListener> {
    const listener = await this.#base.listen(options)
    if (options.tls !== undefined) return listener
    const { listeners } = this.#registry
    const address = formatAddress({ host: numeric(options.host), port: listener.port })
    const accept = (end: LocalEnd) => {
      const socket = new LocalSocket(this.#clock, end)
      this.#clock.turn(() => (listeners.get(address) === accept ? options.onConnection(socket) : socket.destroy()))
    }
    listeners.set(address, accept)
    return {
      ...listener,
      close: () => {
        if (listeners.get(address) === accept) listeners.delete(address)
        return listener.close()
      },
    }
  }

  certificateOf(keys: TlsKeys): Promise<CertificateNames> {
    return this.#base.certificateOf(keys)
  }

  connect(options: ConnectOptions): Promise<Socket> {
    const accept = options.tls === undefined ? this.#listenerAt(options) : undefined
    if (accept === undefined) return this.#base.connect(options)
    const { port } = options
    const host = numeric(options.host)
    const clientPort = this.#nextClientPort()
    const [there, back] = [newDirection(), newDirection()]
    accept({ incoming: there, outgoing: back, remoteHost: host, remotePort: clientPort, localPort: port })
    return new Promise(resolve => {
      this.#clock.turn(() =>
        resolve(
          new LocalSocket(this.#clock, { incoming: back, outgoing: there, remoteHost: host, remotePort: port, localPort: clientPort }),
        ),
      )
    })
  }

  #listenerAt(options: ConnectOptions): ((end: LocalEnd) => void) | undefined {
    const host = numeric(options.host)
    if (host !== '127.0.0.1' && host !== '::1') return undefined
    for (const bound of [host, ...ALL_INTERFACES]) {
      const accept = this.#registry.listeners.get(formatAddress({ host: bound, port: options.port }))
      if (accept !== undefined) return accept
    }
    return undefined
  }

  #nextClientPort(): number {
    const registry = this.#registry
    registry.lastClientPort = registry.lastClientPort === LAST_CLIENT_PORT ? FIRST_CLIENT_PORT : registry.lastClientPort + 1
    return registry.lastClientPort
  }
}

function numeric(host: string): string {
  return host === 'localhost' ? '127.0.0.1' : host
}
