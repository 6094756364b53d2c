// Node's own sockets and HTTP, for the proxies of chaos runs. Unlike `Net`, they reach Unix sockets, and begin TLS within a connection.
import { once } from 'node:events'
import { createServer as createHttpServer, request as httpRequest, type IncomingMessage, type RequestListener } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { createSecureContext, TLSSocket } from 'node:tls'
import type { Address } from '../../util/address.ts'
import { checkPort } from './free-port.ts'
import { ownCertificates } from './tls/own-certificates.ts'

export const LOOPBACK = '127.0.0.1'
const NO_IPV6 = ['EADDRNOTAVAIL', 'EAFNOSUPPORT']

export type SocketAddress = Address | { readonly path: string }

export interface LoopbackServer {
  readonly port: number
  /** Cuts its connections too. */
  close(): Promise<void>
}

/** @param port  0: any free port. A fixed port is also taken on ::1, where `localhost` could lead to another server */
export async function serveSockets(port: number, onSocket: (socket: Socket) => void): Promise<LoopbackServer> {
  const on = (host: string) => listening(createServer({ noDelay: true }, onSocket), { host, port })
  const first = await on(LOOPBACK)
  if (port === 0) return first
  try {
    const second = await on('::1')
    return { port, close: () => first.close().then(second.close) }
  } catch (error) {
    if (NO_IPV6.includes((error as NodeJS.ErrnoException).code ?? '')) return first
    await first.close()
    throw error
  }
}

/** @throws the system's error if `serveSockets` cannot have this port */
export async function refuseServed(port: number): Promise<void> {
  await checkPort({ port })
  await (await serveSockets(port, socket => socket.destroy())).close()
}

/** Idle connections stay open, because closing one could cross a call, which would be a fault that no experiment has planned. */
export function serveCalls(onCall: RequestListener): Promise<LoopbackServer> {
  return listening(createHttpServer({ keepAliveTimeout: 0, headersTimeout: 0, requestTimeout: 0 }, onCall), { host: LOOPBACK, port: 0 })
}

async function listening(server: Server, address: Address): Promise<LoopbackServer> {
  const sockets = new Set<Socket>()
  server.on('connection', socket => sockets.add(socket.on('close', () => sockets.delete(socket))))
  await once(server.listen(address), 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      for (const socket of sockets) socket.destroy()
      return new Promise(resolve => server.close(() => resolve()))
    },
  }
}

export function dial(address: SocketAddress): Socket {
  return connect({ ...address, noDelay: true })
}

/** The socket emits `timeout` after this time without traffic. 0: never. */
export function limitSilence(socket: Socket, ms: number): Socket {
  return socket.setTimeout(ms)
}

/** Returns a function that begins TLS as the server, with a certificate that no client knows. @param protocol  its name in ALPN */
export function tlsStarter(protocol: string): (socket: Socket) => Socket {
  const secureContext = createSecureContext(ownCertificates({ directory: undefined, names: [], secret: undefined }).node)
  return socket => new TLSSocket(socket, { isServer: true, secureContext, ALPNProtocols: [protocol] })
}

/** Sends a request to `server`, whatever its path and headers name. It follows no redirect. */
export function passOn(
  server: URL,
  { method, url, headers }: IncomingMessage,
  body: Buffer,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const { connection: _, expect: __, upgrade: ___, ...passed } = headers
  const send = server.protocol === 'https:' ? httpsRequest : httpRequest
  const options = { method, path: url, headers: { ...passed, host: server.host }, agent: false, signal }
  return new Promise((resolve, reject) => void send(server, options, resolve).on('error', reject).end(body))
}
