// A TCP port whose server is loaded by the first connection. Until then it costs one socket, and Node's HTTP is not loaded.
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { type Address, formatAddress, type ServiceAddress } from '../../../util/address.ts'
import { envError } from '../errors.ts'
import { checkPort } from '../free-port.ts'

/** Further connections are closed at once. */
const MOST_CONNECTIONS = 256

/** Connections in the middle of an answer without chunks, as in HTTP/1.0. An ordinary end would say that the answer is whole. */
export const UNFINISHED = new WeakSet<Socket>()

/** Ends a TCP connection at once, with a reset if its answer could not show otherwise that it broke off. */
export function cutOff(socket: Socket): void {
  if (UNFINISHED.delete(socket) && !socket.destroyed) socket.resetAndDestroy()
  else socket.destroy()
}

export interface ConnectionServer {
  /** @param socket  is paused */
  take(socket: Socket): void
  close(): Promise<void>
}

/**
 * @param address  the host '' stands for all interfaces, and the port 0 for any free one
 * @returns the address that was bound
 * @throws EnvError EADDRINUSE, EACCES or EADDRNOTAVAIL
 */
export async function listenOn(server: Server, address: ServiceAddress): Promise<Address> {
  const doing = `listen for HTTP on ${formatAddress(address)}`
  await checkPort(address, { name: `${doing}: the port` })
  await new Promise<void>((resolve, reject) => {
    server.once('error', error => reject(envError(error, doing)))
    server.listen(address.port, address.host === '' ? undefined : address.host, resolve)
  })
  const bound = server.address() as AddressInfo
  return { host: bound.address, port: bound.port }
}

export class LazyPort {
  readonly address: Address
  readonly #listener: Server
  readonly #sockets = new Set<Socket>()
  /** Connections wait until `serve` has given the function that loads their server. */
  readonly #load: Promise<() => Promise<ConnectionServer>>
  #setLoad: (load: () => Promise<ConnectionServer>) => void = () => {}
  #server: ConnectionServer | undefined
  #loading: Promise<ConnectionServer | undefined> | undefined

  /** @throws EnvError as `listenOn` */
  static async open(address: ServiceAddress): Promise<LazyPort> {
    const listener = createServer({ pauseOnConnect: true, noDelay: true })
    listener.maxConnections = MOST_CONNECTIONS
    return new LazyPort(listener, await listenOn(listener, address))
  }

  private constructor(listener: Server, address: Address) {
    this.address = address
    this.#listener = listener
    this.#load = new Promise(resolve => {
      this.#setLoad = resolve
    })
    // A connection that cannot be accepted, for lack of files, must not end the process.
    listener.on('error', () => {}).on('connection', socket => void this.#take(socket))
  }

  /** @param load  is called at the first connection. If it rejects, the connection is closed, and the next one calls it again */
  serve(load: () => Promise<ConnectionServer>): void {
    this.#setLoad(load)
  }

  /** Ends all connections. Idempotent. */
  async close(): Promise<void> {
    this.#listener.close()
    this.#sockets.forEach(cutOff)
    await this.#server?.close()
  }

  async #take(socket: Socket): Promise<void> {
    this.#sockets.add(socket)
    socket.on('error', () => socket.destroy()).once('close', () => this.#sockets.delete(socket))
    this.#loading ??= this.#load.then(load => load()).catch(() => (this.#loading = undefined))
    this.#server = await this.#loading
    if (this.#server !== undefined && this.#listener.listening) return this.#server.take(socket)
    socket.destroy()
    await this.#server?.close()
  }
}
