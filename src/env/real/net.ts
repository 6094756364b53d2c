// TCP with Node's sockets. All writes of one event are sent with one writev.
// Every socket error is reported by that socket's `close(error)`.
//
// All sockets read into one shared buffer (the option `onread` of net.Socket), and receivers copy the bytes they keep. With 'data' events,
// each read would allocate a new 64 KiB chunk outside V8's heap. V8 answers such allocations with full garbage collections, which took a
// quarter of a busy broker's CPU time. Node offers `onread` only for outgoing sockets, so the handle of an accepted connection is moved to
// a new socket made with `onread`. If Node has no such handle (`_handle` is undocumented), 'data' events are used, at a higher cost.
// The handle of an accepted TLS connection cannot be moved, so tls/shared-buffer.ts gives it the buffer.

import * as net from 'node:net'
import { formatAddress, plainHost } from '../../util/address.ts'
import { connectError, connectTimeout } from '../connect-error.ts'
import type {
  CertificateNames,
  ClientTls,
  Clock,
  ConnectOptions,
  EnvError,
  ListenOptions,
  ListenTls,
  Logger,
  Net,
  NetListener,
  ServerTls,
  Socket,
  SocketEvents,
  TlsKeys,
} from '../env.ts'
import { codeOf, envError, messageOf } from './errors.ts'
import { openFileLimit } from './file-limit.ts'
import { lookup } from './lookup.ts'
import { processWide } from './process-wide.ts'
import { clearTimeout, nextTick, setTimeout } from './time.ts'
import type { TlsAcceptor } from './tls/acceptor.ts'

/** `write` returns false when more than this many bytes wait in a socket. */
export const HIGH_WATER_BYTES = 1024 * 1024
/**
 * The same limit for accepted sockets. It is lower because there may be thousands,
 * and a response is written only when the previous one is on its way.
 */
const ACCEPTED_HIGH_WATER_BYTES = 64 * 1024
/** Several chunks with at most this total size are copied into one, which costs less than one stream entry for each. */
const JOIN_BYTES = 4096
const KEEP_ALIVE_MS = 30_000
export const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS, allowHalfOpen: true }

/** Failures to accept are logged at most once in this time, because a process without free file descriptors meets thousands per second. */
const WARN_EVERY_MS = 10_000

export interface RealNetOptions {
  /** False: the process can end while listeners and connections are open. Default: true. */
  readonly keepsProcess?: boolean
}

export class RealNet implements Net {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #keepsProcess: boolean
  #acceptFailures = 0
  #warnedAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, logger: Logger, { keepsProcess = true }: RealNetOptions = {}) {
    this.#clock = clock
    this.#logger = logger
    this.#keepsProcess = keepsProcess
  }

  async listen(options: ListenOptions): Promise<NetListener> {
    const tls = options.tls === undefined ? undefined : await this.#acceptor(options, options.tls)
    const server = net.createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, accepted => {
      if (!this.#keepsProcess) accepted.unref()
      if (tls === undefined) this.#acceptPlain(options, accepted)
      else tls.offer(accepted)
    })
    if (!this.#keepsProcess) server.unref()
    return new Promise((resolve, reject) => {
      const refused = (error: Error) => reject(envError(error, `listen on ${formatAddress(options)}`))
      server.once('error', refused)
      server.listen({ host: options.host, port: options.port, backlog: options.backlog ?? 511 }, () => {
        server.off('error', refused)
        // After a failure to accept (EMFILE, ECONNABORTED), that connection is lost, but the listener continues.
        server.on('error', error => this.#acceptFailed(error))
        const address = server.address() as net.AddressInfo
        resolve({
          host: options.host,
          port: address.port,
          close: () => {
            // Node's own callback would wait for the open sockets, although the port is free at once.
            if (server.listening) server.close()
            tls?.close()
            return new Promise(closed => this.#clock.turn(closed))
          },
          changeKeys: (keys: ServerTls) => tls?.changeKeys(keys),
        })
      })
    })
  }

  async certificateOf(keys: TlsKeys): Promise<CertificateNames> {
    const { namesOf } = await import('./tls/subject.ts')
    return namesOf(keys)
  }

  /** @param first  bytes that were read already */
  #acceptPlain({ onConnection }: ListenOptions, accepted: net.Socket, first?: Buffer): void {
    const reader = new SharedReader()
    const socket = withSharedReader(accepted, reader)
    onConnection(new RealSocket(socket, { reader, clock: this.#clock, highWaterBytes: ACCEPTED_HIGH_WATER_BYTES, first }))
  }

  /** Loads Node's TLS only when a listener needs it. */
  async #acceptor(options: ListenOptions, tls: ListenTls): Promise<TlsAcceptor> {
    const { TlsAcceptor } = await import('./tls/acceptor.ts')
    const { shareBuffer } = await import('./tls/shared-buffer.ts')
    const { subjectOf } = await import('./tls/subject.ts')
    return new TlsAcceptor(tls, {
      secure: socket => {
        const certificate = socket.getPeerX509Certificate()
        const peerSubject = certificate && subjectOf(certificate)
        const reader = new SharedReader()
        shareBuffer(socket, reader.onread)
        const common = { reader, clock: this.#clock, highWaterBytes: ACCEPTED_HIGH_WATER_BYTES }
        options.onConnection(new RealSocket(socket, { ...common, peerSubject }))
      },
      plain: (socket, first) => this.#acceptPlain(options, socket, first),
    })
  }

  get maxFiles(): number | undefined {
    return openFileLimit()
  }

  #acceptFailed(error: Error): void {
    this.#acceptFailures++
    const now = this.#clock.now()
    if (now < this.#warnedAtMs + WARN_EVERY_MS) return
    this.#logger.log('warn', 'failed to accept connections', { error: error.message, count: this.#acceptFailures })
    this.#warnedAtMs = now
    this.#acceptFailures = 0
  }

  async connect(options: ConnectOptions): Promise<Socket> {
    const { host, port, timeoutMs, tls } = options
    const failed = (error: unknown) => connectError(codeOf(error) ?? 'EIO', { host, port }, { detail: messageOf(error), cause: error })
    const reader = new SharedReader()
    const dial = tls === undefined ? undefined : await tlsDialler(options, tls)
    return new Promise((resolve, reject) => {
      let socket: net.Socket
      try {
        const dialled = { host, port, lookup, ...SOCKET_OPTIONS, onread: reader.onread }
        socket = dial === undefined ? net.connect(dialled) : dial.connect(dialled)
      } catch (error) {
        // `host` or `port` is not valid.
        return this.#clock.turn(() => reject(failed(error)))
      }
      if (!this.#keepsProcess) socket.unref()
      const timer = setTimeout(() => {
        socket.destroy()
        reject(connectTimeout({ host, port }, timeoutMs))
      }, timeoutMs)
      const refused = (error: Error) => {
        clearTimeout(timer)
        socket.destroy()
        reject(dial?.failed(error) ?? failed(error))
      }
      socket.once('error', refused)
      options.onCancelable?.(refused)
      socket.once(dial === undefined ? 'connect' : 'secureConnect', () => {
        clearTimeout(timer)
        const open = new RealSocket(socket, { reader, clock: this.#clock, highWaterBytes: HIGH_WATER_BYTES, peerSubject: dial?.subject() })
        socket.off('error', refused)
        resolve(open)
      })
    })
  }
}

/** Loads Node's TLS only when a connection needs it. */
async function tlsDialler(address: ConnectOptions, tls: ClientTls) {
  const { TlsDialler } = await import('./tls/dialler.ts')
  return new TlsDialler(address, tls)
}

/** All sockets read into this buffer. The bytes of one read are handled before the next read starts. */
const READ_BUFFER = Buffer.allocUnsafeSlow(256 * 1024)
/**
 * A socket's first read, and the one after a short read, use only this part.
 * So the receiver sees the start of a large message before more is read.
 */
const FIRST_READ_BUFFER = READ_BUFFER.subarray(0, 8 * 1024)

/** Passes the bytes read from one socket to its `SocketEvents`. */
export class SharedReader {
  #events: SocketEvents | undefined
  #socket: net.Socket | undefined
  #next: Buffer = FIRST_READ_BUFFER
  #self: WeakRef<SharedReader> | undefined
  readonly onread = {
    buffer: (): Buffer => this.#next,
    callback: (byteCount: number, buffer: Uint8Array): boolean => {
      try {
        this.#events?.data((buffer as Buffer).subarray(0, byteCount))
      } catch (error) {
        // If the process survives, Node would read into the same memory again, which may be part of a finished message by now.
        this.#socket?.destroy()
        this.#next = FIRST_READ_BUFFER
        throw error
      }
      const readsLittle = byteCount < FIRST_READ_BUFFER.length || this.#events?.expectsLittle?.() === true
      this.#next = this.#events?.space?.() ?? (readsLittle ? FIRST_READ_BUFFER : READ_BUFFER)
      if (this.#next !== buffer && this.#socket !== undefined) {
        lastChange ??= watchLastChange()
        lastChange.reader = this.#self ??= new WeakRef(this)
      }
      return true
    },
  }

  /** @param socket  undefined for a connection within this process */
  start(events: SocketEvents, socket?: net.Socket): void {
    this.#socket = socket
    this.#events = events
  }

  /** Tells Node's native side once more where to read to. Not for each read, because each call leaves a listener in the handle. */
  repeatBuffer(): void {
    const socket = this.#socket as unknown as { _handle?: { useUserBuffer?: (buffer: Buffer) => void } | null } | undefined
    socket?._handle?.useUserBuffer?.(this.#next)
  }
}

interface LastChange {
  /** The reader that was the last to change its buffer. */
  reader: WeakRef<SharedReader> | undefined
}

let lastChange: LastChange | undefined

/**
 * Node's native side takes the next buffer from the result of the read callback. It loses that result if any code throws in a tick after
 * the callback. A program that survives uncaught exceptions would then have its socket write to one buffer, and read from another.
 */
function watchLastChange(): LastChange {
  return processWide('last change of a read buffer 1', () => {
    const change: LastChange = { reader: undefined }
    process.on('uncaughtExceptionMonitor', () => {
      change.reader?.deref()?.repeatBuffer()
      change.reader = undefined
    })
    return change
  })
}

function withSharedReader(accepted: net.Socket, reader: SharedReader): net.Socket {
  const from = accepted as unknown as { _handle: object | null }
  const handle = from._handle
  // Bun has a `_handle` too, but a socket that is made from it never reads.
  if (handle === null || typeof handle !== 'object' || process.versions['bun'] !== undefined) return accepted
  from._handle = null
  const options = { handle, allowHalfOpen: true, readable: true, writable: true, pauseOnCreate: true, onread: reader.onread }
  return new net.Socket(options as net.SocketConstructorOpts)
}

interface SocketOptions {
  /** Undefined: the socket reads into memory of its own. */
  readonly reader?: SharedReader | undefined
  readonly clock: Clock
  readonly highWaterBytes: number
  readonly peerSubject?: string | undefined
  /** Bytes that were read before the socket got its handlers. */
  readonly first?: Buffer | undefined
}

export class RealSocket implements Socket {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
  readonly peerSubject: string | undefined
  readonly #socket: net.Socket
  readonly #reader: SharedReader | undefined
  readonly #clock: Clock
  readonly #highWaterBytes: number
  #events: SocketEvents | undefined
  #first: Buffer | undefined
  #error: EnvError | undefined
  #closed = false
  #corked = false
  #full = false
  #isPaused = false
  /** `done` callbacks of writes whose chunks may still be read, oldest first. */
  readonly #undone: (() => void)[] = []
  readonly #uncork = () => {
    this.#corked = false
    this.#socket.uncork()
  }

  constructor(socket: net.Socket, { reader, clock, highWaterBytes, peerSubject, first }: SocketOptions) {
    this.#socket = socket
    this.peerSubject = peerSubject
    this.#first = first
    this.#highWaterBytes = highWaterBytes
    this.#reader = reader
    this.#clock = clock
    this.remoteHost = plainHost(socket.remoteAddress ?? '')
    this.remotePort = socket.remotePort ?? 0
    this.localPort = socket.localPort ?? 0
    socket.on('error', error => {
      this.#error ??= envError(error, `connection with ${formatAddress({ host: this.remoteHost, port: this.remotePort })}`)
    })
    socket.on('close', () => {
      this.#closed = true
      while (this.#undone.length > 0) this.#finishOldest()
      this.#events?.close(this.#error)
    })
  }

  handle(events: SocketEvents): void {
    this.#events = events
    if (this.#closed) {
      this.#clock.turn(() => events.close(this.#error))
      return
    }
    const socket = this.#socket
    socket.on('end', () => {
      if (events.end !== undefined) events.end()
      else this.end()
    })
    socket.on('drain', () => {
      if (!this.#full) return
      this.#full = false
      events.drain?.()
    })
    this.#reader?.start(events, socket)
    // With `onread`, this event never comes, but adding a listener starts the socket. Without `onread`, the bytes arrive here.
    socket.on('data', (chunk: Buffer) => events.data(chunk))
    const first = this.#first
    if (first === undefined) {
      socket.resume()
      return
    }
    // 'data' has started the socket. Nothing may be read before the first bytes.
    socket.pause()
    this.#first = undefined
    this.#clock.turn(() => {
      events.data(first)
      if (!this.#isPaused) socket.resume()
    })
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    const socket = this.#socket
    if (this.#closed || socket.destroyed || socket.writableEnded) {
      if (done !== undefined) this.#clock.turn(done)
      return true
    }
    const sizeBytes = sizeOf(chunks)
    // The peer begins to read a large message while this process still works. The small ones of one event are sent together.
    const goesAtOnce = sizeBytes > JOIN_BYTES && !this.#corked
    if (!this.#corked) {
      socket.cork()
      this.#corked = !goesAtOnce
      // Node runs this after the current callback and its microtasks.
      if (this.#corked) nextTick(this.#uncork)
    }
    this.#enqueue(chunks.length !== 1 && sizeBytes <= JOIN_BYTES ? [Buffer.concat(chunks)] : chunks, done)
    if (goesAtOnce) socket.uncork()
    if (socket.writableLength <= this.#highWaterBytes) return true
    this.#full = true
    return false
  }

  /** Node calls back for the last chunk when all have been sent. If the socket fails, `done` is called when it closes. */
  #enqueue(chunks: readonly Uint8Array[], done: (() => void) | undefined): void {
    if (done !== undefined) this.#undone.push(done)
    for (let i = 0; i < chunks.length; i++) {
      const chunk = chunks[i]!
      if (done !== undefined && i === chunks.length - 1) this.#socket.write(chunk, this.#finishOldest)
      else if (chunk.length > 0) this.#socket.write(chunk)
    }
  }

  readonly #finishOldest = (): void => {
    this.#undone.shift()?.()
  }

  get bufferedBytes(): number {
    const { writableLength } = this.#socket
    if (writableLength === 0) return 0
    // `writableLength` counts a large write in full until its last byte has been sent. The handle knows how much is left.
    const handle = (this.#socket as unknown as { _handle: { writeQueueSize?: number } | null })._handle
    const queued = handle?.writeQueueSize ?? 0
    return queued > 0 && queued < writableLength && this.#socket.writableCorked === 0 ? queued : writableLength
  }

  pause(): void {
    this.#isPaused = true
    this.#socket.pause()
  }

  resume(): void {
    this.#isPaused = false
    this.#socket.resume()
  }

  end(): void {
    this.#socket.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }
}

function sizeOf(chunks: readonly Uint8Array[]): number {
  let size = 0
  for (const chunk of chunks) size += chunk.length
  return size
}
