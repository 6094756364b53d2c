// A proxy in front of each broker that can make a request arrive late. It changes no byte, and keeps the order within each connection.
// To hold a request, it resets the client's side of the connection and keeps the broker's side open. So the client repeats the request
// on a new connection at once, as it would after its timeout.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

export interface LateRequest {
  readonly state: 'awaited' | 'held' | 'delivered'
  /** Resolves when the broker has responded or has closed the connection. If no request was held so far, none will be. */
  deliver(): Promise<void>
}

interface Trap {
  readonly clientIdPrefix: string
  readonly apiKey: number
  hold(request: Buffer, broker: Socket): void
}

/** A broker need not react to a late request. */
const REACTION_MS = 2000

export class HoldingProxy implements Disposable {
  readonly #servers = new Map<number, Server>()
  readonly #sockets = new Set<Socket>()
  readonly #traps = new Set<Trap>()

  /** @param brokerAddress  is called for each connection */
  static async start(ids: readonly number[], brokerAddress: (id: number) => string): Promise<HoldingProxy> {
    const proxy = new HoldingProxy()
    for (const id of ids) {
      const server = createServer({ noDelay: true }, client => proxy.#forward(client, brokerAddress(id)))
      proxy.#servers.set(id, server)
      await once(server.listen(0, '127.0.0.1'), 'listening')
    }
    return proxy
  }

  address(id: number): string {
    return `127.0.0.1:${(this.#servers.get(id)!.address() as AddressInfo).port}`
  }

  /** Holds the next request of this API from a client whose id begins with the prefix. */
  hold(clientIdPrefix: string, apiKey: number): LateRequest {
    let state: LateRequest['state'] = 'awaited'
    let deliver = async () => void this.#traps.delete(trap)
    const hold = (request: Buffer, broker: Socket) => {
      state = 'held'
      deliver = async () => {
        if (state === 'delivered' || !broker.writable) return
        state = 'delivered'
        broker.write(request)
        await Promise.race([new Promise(reacted => broker.once('data', reacted).once('close', reacted)), sleep(REACTION_MS)])
      }
    }
    const trap = { clientIdPrefix, apiKey, hold }
    this.#traps.add(trap)
    return {
      get state() {
        return state
      },
      deliver: () => deliver(),
    }
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers.values()) server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #forward(client: Socket, address: string): void {
    const [host, port] = address.split(':') as [string, string]
    const broker = connect({ host, port: Number(port), noDelay: true })
    let isHeld = false
    let unread = Buffer.alloc(0)
    for (const socket of [client, broker]) this.#sockets.add(socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket)))
    broker.on('data', (bytes: Buffer) => isHeld || client.write(bytes)).on('close', () => client.end())
    client.on('close', () => isHeld || broker.end())
    client.on('data', (bytes: Buffer) => {
      unread = Buffer.concat([unread, bytes])
      while (!isHeld && unread.length >= 4 && unread.length >= 4 + unread.readInt32BE(0)) {
        const request = unread.subarray(0, 4 + unread.readInt32BE(0))
        unread = unread.subarray(request.length)
        isHeld = this.#maybeHold(request, broker)
        if (isHeld) client.resetAndDestroy()
        else broker.write(request)
      }
    })
  }

  /** A request begins with its size (4 bytes), API key (2), version (2), correlation id (4), and the length (2) of its client id. */
  #maybeHold(request: Buffer, broker: Socket): boolean {
    const clientId = request.toString('utf8', 14, 14 + request.readInt16BE(12))
    const trap = [...this.#traps].find(
      ({ apiKey, clientIdPrefix }) => apiKey === request.readInt16BE(4) && clientId.startsWith(clientIdPrefix),
    )
    trap?.hold(request, broker)
    return trap !== undefined && this.#traps.delete(trap)
  }
}
