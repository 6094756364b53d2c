// Connections whose two ends are in this process, such as those of a test to its embedded broker. They do without the kernel and
// without Node's streams: the bytes that one end writes are copied to the other end in the next turn of the event loop.
// Everything else is as with TCP: pieces of a limited size, back-pressure, half-open connections, and resets.
import { formatAddress } from '../../../util/address.ts'
import { type Clock, EnvError, type Socket, type SocketEvents } from '../../env.ts'
import { acceptsMore, dropWaiting, newPipe, nextDone, type Pipe, put, take } from '../../pipe.ts'
import { HIGH_WATER_BYTES, SharedReader } from '../net.ts'

/** The most bytes of a closed connection that still reach the other end. With TCP, they would be in the buffers of the kernel. */
const ON_THEIR_WAY_BYTES = HIGH_WATER_BYTES

/** One direction of a connection. Both ends use it. */
export interface Direction extends Pipe {
  /** The writer sends no more. */
  isEnded: boolean
  /** `reset`: the reader closed before it had read everything. */
  reader: 'open' | 'closed' | 'reset'
  /** Called when there are new bytes, or the end. The reader sets it. */
  written: () => void
  /** Called when bytes were read, or when the reader has closed. The writer sets it. */
  read: () => void
}

export function newDirection(): Direction {
  return { ...newPipe(HIGH_WATER_BYTES), isEnded: false, reader: 'open', written: () => {}, read: () => {} }
}

export interface LocalEnd {
  readonly incoming: Direction
  readonly outgoing: Direction
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
}

export class LocalSocket implements Socket {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
  readonly isLocal = true
  readonly #clock: Clock
  readonly #in: Direction
  readonly #out: Direction
  readonly #reader = new SharedReader()
  #events: SocketEvents | undefined
  #isPaused = false
  #isReading = false
  #hasSeenEnd = false
  /** True if both directions are over. `close` follows. */
  #isOver = false
  #error: EnvError | undefined

  constructor(clock: Clock, { incoming, outgoing, remoteHost, remotePort, localPort }: LocalEnd) {
    this.#clock = clock
    this.#in = incoming
    this.#out = outgoing
    this.remoteHost = remoteHost
    this.remotePort = remotePort
    this.localPort = localPort
    incoming.written = () => this.#readLater()
    outgoing.read = () => this.#wasRead()
  }

  handle(events: SocketEvents): void {
    this.#events = events
    this.#reader.start(events)
    if (this.#isOver) this.#announceClose()
    else this.#readLater()
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    const out = this.#out
    if (this.#isOver || out.isEnded || out.reader !== 'open') {
      if (done !== undefined) this.#clock.turn(done)
      // As a kernel does: bytes for an end that has closed are answered with a reset.
      if (!this.#isOver && !out.isEnded) this.#clock.turn(() => this.#reset())
      return true
    }
    put(out, chunks, done)
    if (done !== undefined && out.waitingBytes === 0) this.#clock.turn(() => this.#finishWrites())
    out.written()
    return acceptsMore(out)
  }

  get bufferedBytes(): number {
    return this.#isOver ? 0 : this.#out.waitingBytes
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#readLater()
  }

  end(): void {
    if (this.#isOver || this.#out.isEnded) return
    this.#out.isEnded = true
    this.#out.written()
    this.#closeIfDone()
  }

  destroy(): void {
    if (this.#isOver) return
    this.#leave(this.#in.waitingBytes > 0 ? 'reset' : 'closed')
  }

  #readLater(): void {
    const { waitingBytes, isEnded } = this.#in
    const hasInput = waitingBytes > 0 || (isEnded && !this.#hasSeenEnd)
    if (!hasInput || this.#isReading || this.#isPaused || this.#isOver || this.#events === undefined) return
    this.#isReading = true
    this.#clock.turn(() => this.#read())
  }

  #read(): void {
    this.#isReading = false
    if (this.#isPaused || this.#isOver) return
    const { onread } = this.#reader
    if (this.#in.waitingBytes > 0) {
      const buffer = onread.buffer()
      const byteCount = copyOut(this.#in, buffer)
      try {
        onread.callback(byteCount, buffer)
      } finally {
        this.#in.read()
        this.#readLater()
      }
    } else if (this.#in.isEnded && !this.#hasSeenEnd) {
      this.#hasSeenEnd = true
      if (this.#events?.end !== undefined) this.#events.end()
      else this.end()
      this.#closeIfDone()
    }
  }

  /** The other end has read some of our bytes, or has closed. */
  #wasRead(): void {
    if (this.#out.reader === 'reset') this.#reset()
    this.#finishWrites()
    if (this.#isOver || this.#out.waitingBytes > 0) return
    if (this.#out.owesDrain) {
      this.#out.owesDrain = false
      this.#events?.drain?.()
    }
    this.#closeIfDone()
  }

  #finishWrites(): void {
    for (let done = nextDone(this.#out); done !== undefined; done = nextDone(this.#out)) done()
  }

  #closeIfDone(): void {
    if (!this.#isOver && this.#hasSeenEnd && this.#out.isEnded && this.#out.waitingBytes === 0) this.#leave('closed')
  }

  #reset(): void {
    if (this.#isOver) return
    this.#error = new EnvError('ECONNRESET', `connection with ${formatAddress({ host: this.remoteHost, port: this.remotePort })}: reset`)
    this.#leave('closed')
  }

  /** Closes both directions. The other end still gets what was sent, unless the connection was reset. */
  #leave(reader: 'closed' | 'reset'): void {
    this.#isOver = true
    this.#out.isEnded = true
    this.#in.reader = reader
    dropWaiting(this.#in)
    keepCopy(this.#out, reader === 'closed' && this.#out.reader === 'open' ? ON_THEIR_WAY_BYTES : 0)
    this.#clock.turn(() => {
      this.#finishWrites()
      this.#in.read()
      this.#out.written()
    })
    if (this.#events !== undefined) this.#announceClose()
  }

  #announceClose(): void {
    this.#clock.turn(() => this.#events!.close(this.#error))
  }
}

/** Keeps a copy of the first bytes, because the writer may change its own from now on, and drops the others. */
function keepCopy(pipe: Pipe, maxBytes: number): void {
  const kept = Buffer.concat(take(pipe, maxBytes))
  dropWaiting(pipe)
  put(pipe, [kept], undefined)
}

/** Copies bytes from the beginning of the pipe, as many as fit. @returns their number */
function copyOut(pipe: Pipe, into: Buffer): number {
  let sizeBytes = 0
  for (const chunk of take(pipe, into.length)) {
    into.set(chunk, sizeBytes)
    sizeBytes += chunk.length
  }
  return sizeBytes
}
