// Serves an HttpHandler on connections that a LazyPort has accepted, with or without TLS.
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { TlsKeys } from '../../env.ts'
import type { HttpHandler } from '../../http.ts'
import { secureContext } from '../tls/keys.ts'
import type { ConnectionServer } from './port.ts'
import { httpServerOf } from './server.ts'

/** The address of a request may hold an offset for each of some thousand partitions. */
const MOST_HEADER_BYTES = 128 * 1024

/** @param keys  returns the certificate and key for a new connection. Undefined: connections are not encrypted */
export function connectionServerOf(handler: HttpHandler, keys: (() => TlsKeys) | undefined): ConnectionServer {
  const below = new WeakMap<Socket, Socket>()
  const server = httpServerOf(handler, { maxHeaderSize: MOST_HEADER_BYTES, tcpOf: socket => below.get(socket) ?? socket })
  // At this event Node begins to end connections whose request does not arrive in time. That includes the handshake of TLS.
  server.emit('listening')
  return {
    take(socket) {
      if (keys === undefined) {
        server.emit('connection', socket)
        socket.resume()
      } else {
        const encrypted = new TLSSocket(socket, { isServer: true, secureContext: secureContext(keys()) })
        below.set(encrypted, socket)
        server.emit('connection', encrypted)
      }
    },
    close: async () => void server.close(),
  }
}
