// Serves an HttpHandler on a TCP port.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { formatAddress, type ServiceAddress } from '../../../util/address.ts'
import type { HttpAnswer, HttpHandler } from '../../http.ts'
import { cutOff, listenOn, UNFINISHED } from './port.ts'

const MIB = 1024 * 1024
/**
 * Proxies keep idle connections for 60 s (nginx, AWS), 90 s (Traefik) or 120 s (Caddy). If the server ends one first, a request may cross
 * with that end and gets no answer.
 */
const KEEP_ALIVE_MS = 130_000
/** A client that takes nothing of a stream for so long is cut off. */
const STALLED_MS = 60_000

export interface HttpServer {
  /** `http://HOST:PORT` with the bound address. */
  readonly url: string
  readonly port: number
  /** Ends all connections. Idempotent. */
  close(): Promise<void>
}

export interface ServeOptions extends ServiceAddress {
  readonly keepsProcess?: boolean
  /** Largest body of a request, in MiB. Default: 1. */
  readonly maxBodyMib?: number
}

/**
 * @param o.host  name or address to listen on; '' for all interfaces
 * @param o.port  0 takes any free port
 * @param o.keepsProcess  false: the server and its connections let the process end. Default: true
 * @throws EnvError EADDRINUSE, EACCES or EADDRNOTAVAIL
 */
export async function serveHttp(handler: HttpHandler, o: ServeOptions): Promise<HttpServer> {
  const server = httpServerOf(handler, { maxBodyMib: o.maxBodyMib })
  const sockets = new Set<Socket>()
  server.on('connection', socket => sockets.add(socket.once('close', () => sockets.delete(socket))))
  if (o.keepsProcess === false) server.unref().on('connection', socket => socket.unref())
  const { host, port } = await listenOn(server, o)
  let closed: Promise<void> | undefined
  return {
    url: `http://${formatAddress({ host, port })}`,
    port,
    close() {
      closed ??= new Promise(resolve => {
        server.close(() => resolve())
        sockets.forEach(cutOff)
      })
      return closed
    },
  }
}

/**
 * Returns a server that does not listen yet.
 * @param o.tcpOf  returns the socket below one with TLS
 */
export function httpServerOf(
  handler: HttpHandler,
  {
    tcpOf = socket => socket,
    maxBodyMib = 1,
    ...o
  }: { readonly maxHeaderSize?: number; readonly maxBodyMib?: number | undefined; readonly tcpOf?: (socket: Socket) => Socket } = {},
): Server {
  const server = createServer(o, (request, response) => void answer(handler, request, response, { tcp: tcpOf(request.socket), maxBodyMib }))
  server.keepAliveTimeout = KEEP_ALIVE_MS
  return server
}

async function answer(
  handler: HttpHandler,
  request: IncomingMessage,
  response: ServerResponse,
  { tcp, maxBodyMib }: { readonly tcp: Socket; readonly maxBodyMib: number },
): Promise<void> {
  const { socket } = request
  const arrival = { from: socket.remoteAddress ?? '', port: socket.localPort ?? 0, isEncrypted: 'encrypted' in socket }
  const end = new AbortController()
  response.once('close', () => end.abort())
  const body = await bodyOf(request, maxBodyMib * MIB).catch(() => undefined)
  const { method = 'GET', url = '/', headers } = request
  const result: HttpAnswer =
    body === undefined
      ? { status: 413, headers: { connection: 'close' }, body: `{"error":"The body is larger than ${maxBodyMib} MiB."}\n` }
      : await handler({ method, url, headers, body, arrival, signal: end.signal })
  if (result.stream !== undefined && method !== 'HEAD') {
    // A killed process sends no reset, and some clients miss one. If the measuring fails, the stream will meet the same error.
    const sizeBytes = request.httpVersion === '1.0' ? await result.measure?.().catch(() => undefined) : undefined
    response.writeHead(result.status, { ...result.headers, ...(sizeBytes !== undefined && { 'content-length': sizeBytes }) }).flushHeaders()
    return send(sizeBytes === undefined ? result.stream : exactly(sizeBytes, result.stream), response, { tcp, signal: end.signal })
  }
  if (result.stream !== undefined) return void response.writeHead(result.status, result.headers).end()
  // Node leaves out the body of an answer to HEAD, which so has the same headers as one to GET.
  response.writeHead(result.status, { ...result.headers, 'content-length': Buffer.byteLength(result.body) }).end(result.body)
}

async function send(
  stream: NonNullable<HttpAnswer['stream']>,
  response: ServerResponse,
  { tcp, signal }: { readonly tcp: Socket; readonly signal: AbortSignal },
): Promise<void> {
  if (!response.chunkedEncoding) UNFINISHED.add(tcp)
  response.once('finish', () => UNFINISHED.delete(tcp)).once('timeout', () => cutOff(tcp))
  try {
    for await (const piece of stream) {
      if (response.write(piece)) continue
      await once(response.setTimeout(STALLED_MS), 'drain', { signal })
      response.setTimeout(0)
    }
    response.end()
  } catch {
    // The client has left, or the stream has failed. Only a missing end can tell the client that the answer is not whole.
    cutOff(tcp)
    response.destroy()
  }
}

/** Throws if the stream has another size. The piece that completes the size is held back until the stream has ended. */
async function* exactly(sizeBytes: number, stream: NonNullable<HttpAnswer['stream']>): AsyncGenerator<string | Uint8Array> {
  let leftBytes = sizeBytes
  const last: (string | Uint8Array)[] = []
  for await (const piece of stream) {
    leftBytes -= Buffer.byteLength(piece)
    if (leftBytes < 0) break
    if (leftBytes > 0) yield piece
    else last.push(piece)
  }
  if (leftBytes !== 0) throw new Error(`the stream does not have the ${sizeBytes} bytes that were measured`)
  yield* last
}

/** Undefined if the body is too large. */
async function bodyOf(request: IncomingMessage, maxBytes: number): Promise<string | undefined> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length
    if (size > maxBytes) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString('utf8')
}
