// Keeps the port of a closed listener from being given to another process as "any free port".
// Facts (Linux; other systems get no reservation):
// - a socket that connects to its own address is connected to itself, and needs no listener
// - its port is given to no listener that asks for port 0, and to no outgoing connection. Connections to it are still refused
import { connect, isIP, type Socket } from 'node:net'

export class ReservedPorts {
  /** By port. */
  readonly #sockets = new Map<number, Socket>()
  #isClosed = false

  /** Call it in the turn in which the listener closes. A port that cannot be reserved stays free. */
  reserve({ host: bound, port }: { readonly host: string; readonly port: number }): void {
    if (this.#isClosed || this.#sockets.has(port) || process.platform !== 'linux') return
    const host = isIP(bound) === 0 || bound === '0.0.0.0' || bound === '::' ? '127.0.0.1' : bound
    const socket = connect({ host, port, localAddress: host, localPort: port })
    socket.unref().on('error', () => {})
    this.#sockets.set(port, socket)
  }

  release(port: number): void {
    const socket = this.#sockets.get(port)
    this.#sockets.delete(port)
    // An orderly end would leave the connection in TIME_WAIT.
    if (socket?.readyState === 'open') socket.resetAndDestroy()
    else socket?.destroy()
  }

  close(): void {
    this.#isClosed = true
    for (const port of this.#sockets.keys()) this.release(port)
  }
}
