// TLS for accepted connections. Each handshake needs some 100 KiB of memory, so their number is limited.
// The other connections wait unread, which costs little. If somebody opens thousands of connections and sends nothing, a client that
// comes later is served all the same: while connections wait, a handshake has little time, and the newest connection goes first.
// Handshakes also share the time of the event loop with open connections (handshake-turns.ts).
import type { Socket as TcpSocket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { plainHost } from '../../../util/address.ts'
import type { ListenTls, ServerTls } from '../../env.ts'
import { clearTimeout, monotonicMs, nextTick, setImmediate, setTimeout } from '../time.ts'
import { HandshakeTurns, type TurnsClock } from './handshake-turns.ts'
import { acceptedKeyExchanges } from './key-exchanges.ts'
import { reasonOf, secureOptions, serverPsk } from './keys.ts'

/** Waiting connections for each handshake that may be in progress. Beyond that, the oldest one is closed. */
const WAITING_PER_HANDSHAKE = 16
/** While other connections wait, a handshake that has taken this long may be ended. */
const SHORT_MS = 2000
/**
 * As many handshakes as may be in progress are ended in this time, evenly spread. If they ended together, the connections that follow them
 * would end together too, and each new client would wait for that moment.
 */
const ROUND_MS = 4000
const LEAST_PAUSE_MS = 10
const TURNS_CLOCK: TurnsClock = {
  now: monotonicMs,
  nextRound: setImmediate,
  // Node's TLS reads the first message in a tick of its own.
  atEnd: nextTick,
  setTimer: (ms, work) => void setTimeout(work, ms).unref(),
}
/** The first byte of a connection that begins with a TLS handshake. */
const HANDSHAKE_RECORD = 0x16

interface Waiting {
  readonly socket: TcpSocket
  readonly timer: NodeJS.Timeout
}

export interface Acceptance {
  readonly secure: (socket: TLSSocket) => void
  /** The connection stays plain. @param first  its first bytes, which were read already */
  readonly plain: (socket: TcpSocket, first: Buffer) => void
}

export class TlsAcceptor {
  readonly #options: ListenTls
  readonly #accepted: Acceptance
  #server: Server
  readonly #waiting: Waiting[] = []
  #inProgress = 0
  readonly #turns = new HandshakeTurns(TURNS_CLOCK)
  /** Connections whose handshake is in progress, by the client's address. Those that have sent nothing count too. */
  readonly #unfinished = new Map<string, { readonly socket: TcpSocket; readonly beganMs: number }>()
  #hurry: NodeJS.Timeout | undefined
  /** Connections that have sent nothing yet, where both kinds are accepted. The oldest first. */
  readonly #unheard = new Set<TcpSocket>()

  /** @throws EnvError EINVAL */
  constructor(options: ListenTls, accepted: Acceptance) {
    this.#options = options
    this.#accepted = accepted
    this.#server = this.#serverFor(options.keys)
  }

  /** @throws EnvError EINVAL; the old keys then stay */
  changeKeys(keys: ServerTls): void {
    this.#server = this.#serverFor(keys)
  }

  /** @param socket  paused, and nothing has been read from it */
  offer(socket: TcpSocket): void {
    if (this.#options.mayBegin?.(plainHost(socket.remoteAddress ?? '')) === false) socket.destroy()
    else if (this.#options.allowsPlain === true) this.#sniff(socket)
    else this.#enter(socket)
  }

  /** Closes the connections that have not finished their handshake. */
  close(): void {
    clearTimeout(this.#hurry)
    for (const socket of this.#unheard) socket.destroy()
    for (const { socket } of this.#unfinished.values()) socket.destroy()
    for (const { socket, timer } of this.#waiting.splice(0)) {
      clearTimeout(timer)
      socket.destroy()
    }
  }

  /** The keys and the rules for clients' certificates belong together, so each change makes a new server. It never listens itself. */
  #serverFor(keys: ServerTls): Server {
    const { clientCertificate = 'none' } = keys
    const server = createServer({
      ecdhCurve: acceptedKeyExchanges(),
      // Nobody's certificate is checked if none is wanted.
      ...secureOptions(clientCertificate === 'none' ? { ...keys, ca: '' } : keys),
      ...serverPsk(keys),
      requestCert: clientCertificate !== 'none',
      rejectUnauthorized: clientCertificate === 'required',
      handshakeTimeout: this.#options.handshakeTimeoutMs,
      allowHalfOpen: true,
    })
    server.on('secureConnection', socket => {
      this.#finished()
      this.#unfinished.delete(clientOf(socket))
      const distrust = clientCertificate === 'requested' && !socket.authorized && socket.getPeerX509Certificate() !== undefined
      if (!distrust) return this.#accepted.secure(socket)
      this.#refused(socket, socket.authorizationError)
      socket.on('error', () => {})
      socket.destroy()
    })
    server.on('tlsClientError', (error, socket) => {
      this.#finished()
      this.#refused(socket, socket.authorizationError ?? error)
      socket.on('error', () => {})
      socket.destroy()
    })
    return server
  }

  #enter(socket: TcpSocket): void {
    const { maxHandshakes, handshakeTimeoutMs } = this.#options
    if (this.#inProgress < maxHandshakes) {
      this.#begin(socket)
      return
    }
    const timer = setTimeout(() => {
      const at = this.#waiting.findIndex(each => each.socket === socket)
      if (at !== -1) this.#waiting.splice(at, 1)
      socket.destroy()
    }, 2 * handshakeTimeoutMs)
    timer.unref()
    socket.on('error', () => {})
    this.#waiting.push({ socket, timer })
    this.#hurry ??= setTimeout(this.#endSlow, this.#untilSlowMs()).unref()
    if (this.#waiting.length <= maxHandshakes * WAITING_PER_HANDSHAKE) return
    const oldest = this.#waiting.shift()!
    clearTimeout(oldest.timer)
    oldest.socket.destroy()
  }

  /** Frees places for connections that wait, by ending the handshakes that began first. */
  readonly #endSlow = (): void => {
    this.#hurry = undefined
    if (this.#waiting.length === 0) return
    const slowSince = monotonicMs() - SHORT_MS
    const oldest = [...this.#unfinished.values()].slice(0, Math.ceil(this.#pauseMs / this.#msForEach))
    for (const { socket, beganMs } of oldest) if (beganMs <= slowSince) socket.destroy()
    this.#hurry = setTimeout(this.#endSlow, this.#untilSlowMs()).unref()
  }

  /** Time until the oldest handshake has taken too long. */
  #untilSlowMs(): number {
    const [oldest] = this.#unfinished.values()
    return Math.max(this.#pauseMs, SHORT_MS - (oldest === undefined ? 0 : monotonicMs() - oldest.beganMs))
  }

  get #msForEach(): number {
    return ROUND_MS / this.#options.maxHandshakes
  }
  get #pauseMs(): number {
    return Math.max(LEAST_PAUSE_MS, this.#msForEach)
  }

  /** The connection may begin its handshake. Node's TLS, which needs much memory and time for it, gets it after the first message. */
  #begin(socket: TcpSocket): void {
    this.#inProgress++
    const client = clientOf(socket)
    this.#unfinished.set(client, { socket, beganMs: monotonicMs() })
    const timer = setTimeout(() => socket.destroy(), this.#options.handshakeTimeoutMs).unref()
    let isHandedOver = false
    socket.on('error', () => {})
    socket.once('close', () => {
      clearTimeout(timer)
      this.#unfinished.delete(client)
      if (!isHandedOver) this.#finished()
    })
    const handOver = () => {
      if (socket.destroyed) return
      clearTimeout(timer)
      isHandedOver = true
      // The time that it waited for its turn does not count as its own.
      this.#unfinished.delete(client)
      this.#unfinished.set(client, { socket, beganMs: monotonicMs() })
      // Documented by Node for servers that do not listen themselves.
      this.#server.emit('connection', socket)
    }
    if (socket.readableLength > 0) this.#turns.take(handOver)
    else
      whenHeard(socket, first => {
        socket.unshift(first)
        this.#turns.take(handOver)
      })
  }

  #finished(): void {
    this.#inProgress--
    const next = this.#waiting.pop()
    if (next === undefined) return
    clearTimeout(next.timer)
    this.#begin(next.socket)
  }

  #refused(socket: TLSSocket, error: unknown): void {
    const reason = typeof error === 'string' ? reasonOf({ code: error, message: error }) : reasonOf(error)
    this.#options.onRefused?.(plainHost(socket.remoteAddress ?? ''), reason)
  }

  /** Reads the first bytes to see whether a handshake begins. */
  #sniff(socket: TcpSocket): void {
    const timer = setTimeout(() => socket.destroy(), this.#options.handshakeTimeoutMs)
    timer.unref()
    const ignore = () => {}
    socket.on('error', ignore)
    socket.once('close', () => {
      clearTimeout(timer)
      this.#unheard.delete(socket)
    })
    this.#unheard.add(socket)
    const [oldest] = this.#unheard
    if (this.#unheard.size > this.#options.maxHandshakes) oldest?.destroy()
    whenHeard(socket, first => {
      clearTimeout(timer)
      this.#unheard.delete(socket)
      socket.off('error', ignore)
      if (first[0] !== HANDSHAKE_RECORD) {
        this.#accepted.plain(socket, first)
        return
      }
      socket.unshift(first)
      this.#enter(socket)
    })
  }
}

/** Reads the first bytes of a connection and pauses it again. One that ends without any is closed. */
function whenHeard(socket: TcpSocket, heard: (first: Buffer) => void): void {
  socket.once('readable', () => {
    const first = socket.read() as Buffer | null
    if (first === null) {
      socket.destroy()
      return
    }
    socket.pause()
    heard(first)
  })
}

function clientOf({ remoteAddress, remotePort }: TcpSocket): string {
  return `${remoteAddress} ${remotePort}`
}
