// Connections whose sockets a program makes itself, for example through a proxy or with options of Node's TLS that `ClientTls` lacks.
import { connect as connectTcp, isIP, type Socket as NodeSocket } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import type { Address } from '../../util/address.ts'
import { connectError, connectTimeout } from '../connect-error.ts'
import type { Clock, ConnectOptions, Net, Socket } from '../env.ts'
import { codeOf, messageOf } from './errors.ts'
import { HIGH_WATER_BYTES, RealSocket, SOCKET_OPTIONS } from './net.ts'
import { clearTimeout, setTimeout } from './time.ts'

/** Begins a connection, and calls `onConnect` when it is ready for use: with TLS, after the handshake. */
export type OpenSocket = (address: Address, onConnect: () => void) => NodeSocket

/** Listens like `base`, and connects with sockets of the program. The option `tls` is ignored. */
export function netWithSockets(base: Net, clock: Clock, open: OpenSocket): Net {
  return {
    listen: options => base.listen(options),
    certificateOf: keys => base.certificateOf(keys),
    connect: ({ host, port, timeoutMs, onCancelable }) => connect({ host, port }, { clock, timeoutMs, open, onCancelable }),
  }
}

/**
 * Connects with a socket of Node.
 * @param o.ssl  options for `tls.connect`; undefined: the connection is not encrypted
 */
export function nodeSocket(o: Address & { readonly ssl?: ConnectionOptions | undefined; readonly onConnect: () => void }): NodeSocket {
  const { host, port, ssl, onConnect } = o
  const options = { host, port, ...SOCKET_OPTIONS }
  if (ssl === undefined) return connectTcp(options, onConnect)
  // An address must not be sent as a name (RFC 6066).
  return connectTls({ ...options, ...(isIP(host) === 0 ? { servername: host } : {}), ...ssl }, onConnect)
}

interface ConnectFacts extends Pick<ConnectOptions, 'onCancelable'> {
  readonly clock: Clock
  readonly timeoutMs: number
  readonly open: OpenSocket
}

function connect(address: Address, { clock, timeoutMs, open, onCancelable }: ConnectFacts): Promise<Socket> {
  return new Promise((resolve, reject) => {
    let socket: NodeSocket | undefined
    const settle = (act: () => void) => {
      clearTimeout(timer)
      socket?.off('error', failed).off('close', closed)
      act()
    }
    const failWith = (error: Error) =>
      settle(() => {
        // Errors that follow are of no interest any more.
        socket?.on('error', () => undefined).destroy()
        reject(error)
      })
    const failed = (error: unknown) => failWith(connectError(codeOf(error) ?? 'EIO', address, { detail: messageOf(error), cause: error }))
    const closed = () => failed(Object.assign(new Error('the connection was closed before it was ready'), { code: 'ECONNRESET' }))
    const timer = setTimeout(() => failWith(connectTimeout(address, timeoutMs)), timeoutMs)
    try {
      // The function may call back before it returns the socket.
      const ready = () => clock.turn(() => settle(() => resolve(new RealSocket(socket!, { clock, highWaterBytes: HIGH_WATER_BYTES }))))
      socket = open(address, ready)
      socket.on('error', failed).on('close', closed)
      onCancelable?.(failWith)
    } catch (error) {
      clock.turn(() => failed(error))
    }
  })
}
