// Splits a byte stream into Kafka frames: an int32 length, then that many bytes. Pure: bytes in, frames out.
//
// Each frame is copied into one buffer, because parts of it (record batches) are kept for some time,
// while the socket reuses the memory of its chunks. The buffer has exactly the size of the frame, or comes from a pool.
// A peer may announce 100 MiB and send nothing. So the buffer grows with the bytes that have arrived:
// it is at most twice as large as these, or 16 KiB. A larger buffer is used earlier only if the pool has one idle.
//
// If `mayHold` is given, it is asked when 8 KB of a frame above 16 KiB have arrived. If it allows the whole frame, the buffer gets
// its full size: the socket reads the rest into it, and the operating system provides memory only for the parts that are written.
// Otherwise, the bytes so far are kept, and the caller must stop reading until `grant`.
import { ProtocolError } from '../../protocol/errors.ts'
import type { BufferPool, BufferRef } from '../../util/buffer-pool.ts'

/** @param bufferRef  reference to the frame's memory if it comes from a pool; the receiver must release it */
export type FrameReceiver = (frame: Buffer, bufferRef: BufferRef | undefined) => void

/** Kafka's limit for a login. Longer frames are none. */
const LONGEST_LOGIN_BYTES = 512 * 1024

/** A length that is negative or above the limit. */
export class TooLongFrame extends ProtocolError {
  readonly #frameBytes: number

  constructor(frameBytes: number, maxFrameBytes: number) {
    super(`invalid frame size of ${frameBytes} bytes: expected 0 to ${maxFrameBytes}`)
    this.#frameBytes = frameBytes
  }

  /** Advice if the client has not logged in yet. A login is that long only if it contains a token (OAUTHBEARER). */
  get loginAdvice(): string | undefined {
    if (this.#frameBytes < 0 || this.#frameBytes > LONGEST_LOGIN_BYTES) return undefined
    const enough = 2 ** Math.ceil(Math.log2(this.#frameBytes))
    return `if the client logs in with a token, ask its issuer for a token with fewer groups or roles, or set sasl.server.max.receive.size=${enough}`
  }
}

const FIRST_BYTES = 16 * 1024
/** A little less than the first read of a socket, so that the second one can go into the frame. */
const ASK_FROM_BYTES = 8000
/** The most bytes of one read into a frame. */
const READ_BYTES = 1024 * 1024
const GROWTH = 2
const EMPTY = Buffer.alloc(0)

export class FrameReader {
  #maxFrameBytes: number
  readonly #pool: BufferPool | undefined
  readonly #mayHold: ((frameBytes: number) => boolean) | undefined
  /** The bytes of the length that have arrived; `#lengthBytes` of them are valid. */
  #length = 0
  #lengthBytes = 0
  /** Length of the current frame; -1 between frames. */
  #frameBytes = -1
  #frame: Buffer = EMPTY
  #bufferRef: BufferRef | undefined
  #filled = 0
  #isFirst = true
  /** True if the whole current frame may be held. */
  #isGranted = false

  /** @param mayHold  asked for each frame above 16 KiB. If it returns false, `push` must not be called before `grant` */
  constructor(maxFrameBytes: number, pool?: BufferPool, mayHold?: (frameBytes: number) => boolean) {
    this.#maxFrameBytes = maxFrameBytes
    this.#pool = pool
    this.#mayHold = mayHold
  }

  /** Bytes held for the incomplete frame: its full length if that was allowed, otherwise the memory used so far. */
  get heldBytes(): number {
    if (this.#isGranted) return this.#frameBytes
    return this.#isAskedFor ? this.#filled : this.#frame.length
  }

  get #isAskedFor(): boolean {
    return this.#mayHold !== undefined && this.#frameBytes > FIRST_BYTES
  }

  /** True if the current frame is longer than 16 KiB. */
  get isWithinLarge(): boolean {
    return this.#frameBytes > FIRST_BYTES
  }

  /**
   * Memory for the next bytes of a long frame. Bytes that are read into it are not copied by `push`.
   * Undefined between long frames, and until the frame may be held as a whole.
   */
  get space(): Buffer | undefined {
    // A permission may come late, when the frame that asked for it is complete. The next frame then has it before it has a buffer.
    if (!this.#isGranted || this.#filled === 0) return undefined
    return this.#frame.subarray(this.#filled, Math.min(this.#filled + READ_BYTES, this.#frameBytes))
  }

  /** Bytes of the current frame that have arrived. */
  get filledBytes(): number {
    return this.#filled
  }

  /** Releases the incomplete frame. The socket must be closed, because until then it may read into `space`. */
  drop(): void {
    this.#bufferRef?.release()
    this.#bufferRef = undefined
    this.#frame = EMPTY
    this.#filled = 0
    this.#isGranted = false
  }

  /** Changes the limit for the frames that begin from now on. */
  allow(maxFrameBytes: number): void {
    this.#maxFrameBytes = maxFrameBytes
  }

  /** Allows the current frame to be held as a whole. */
  grant(): void {
    this.#isGranted = true
    if (this.#frame.length < this.#frameBytes) this.#moveTo(this.#frameBytes)
  }

  /** Withdraws that permission. `mayHold` is asked again when more bytes arrive. The unwritten part of the buffer uses no memory. */
  revoke(): void {
    this.#isGranted = false
  }

  /**
   * Takes the next bytes of the stream and calls `onFrame` for each frame that they complete, in order.
   * @throws ProtocolError if a length is negative or above the limit. The frames before it have been delivered,
   *   and the rest of the stream cannot be read
   */
  push(chunk: Buffer, onFrame: FrameReceiver): void {
    let p = 0
    while (p < chunk.length) {
      if (this.#frameBytes < 0) {
        p = this.#readLength(chunk, p)
        if (this.#frameBytes < 0) return
        if (this.#frameBytes > 0 && p === chunk.length) return
      }
      if (this.#filled === 0 && chunk.length - p >= this.#frameBytes) {
        this.#allocate(this.#frameBytes)
        chunk.copy(this.#frame, 0, p, p + this.#frameBytes)
        p += this.#frameBytes
        this.#handOver(onFrame)
      } else {
        p += this.#fill(chunk, p)
        if (this.#filled === this.#frameBytes) this.#handOver(onFrame)
      }
    }
  }

  #readLength(chunk: Buffer, p: number): number {
    if (this.#lengthBytes === 0 && chunk.length - p >= 4) {
      this.#accept(chunk.readInt32BE(p))
      return p + 4
    }
    while (this.#lengthBytes < 4 && p < chunk.length) {
      this.#length = (this.#length << 8) | chunk[p++]!
      this.#lengthBytes++
    }
    if (this.#lengthBytes === 4) {
      const length = this.#length
      this.#length = 0
      this.#lengthBytes = 0
      this.#accept(length)
    }
    return p
  }

  #accept(length: number): void {
    if (length < 0 || length > this.#maxFrameBytes) {
      const foreign = this.#isFirst ? foreignProtocol(length) : undefined
      if (foreign !== undefined) throw foreign
      throw new TooLongFrame(length, this.#maxFrameBytes)
    }
    this.#frameBytes = length
    this.#isFirst = false
  }

  #fill(chunk: Buffer, p: number): number {
    const count = Math.min(chunk.length - p, this.#frameBytes - this.#filled)
    const needed = this.#filled + count
    if (!this.#isGranted && this.#isAskedFor && needed >= ASK_FROM_BYTES && this.#mayHold!(this.#frameBytes)) this.grant()
    if (needed > this.#frame.length) this.#grow(needed)
    if (!isSameMemory(chunk, p, this.#frame, this.#filled)) chunk.copy(this.#frame, this.#filled, p, p + count)
    this.#filled = needed
    return count
  }

  #grow(needed: number): void {
    const frameBytes = this.#frameBytes
    if (this.#isGranted) this.#moveTo(frameBytes)
    else if (this.#isAskedFor) this.#moveTo(Math.max(needed, Math.min(FIRST_BYTES, GROWTH * needed)))
    else this.#moveTo(Math.min(frameBytes, Math.max(FIRST_BYTES, GROWTH * needed)), this.#pool?.takeIdle(frameBytes))
  }

  #moveTo(bytes: number, idle?: BufferRef): void {
    const before = this.#frame
    const bufferRef = this.#bufferRef
    if (idle === undefined) this.#allocate(bytes)
    else this.#use(idle)
    before.copy(this.#frame, 0, 0, this.#filled)
    bufferRef?.release()
  }

  #allocate(bytes: number): void {
    this.#bufferRef = this.#pool?.take(bytes)
    if (this.#bufferRef !== undefined) this.#frame = this.#bufferRef.bytes
    else this.#frame = bytes < FIRST_BYTES / 8 ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes)
  }

  #use(bufferRef: BufferRef): void {
    this.#bufferRef = bufferRef
    this.#frame = bufferRef.bytes
  }

  #handOver(onFrame: FrameReceiver): void {
    const frame = this.#frame.length === this.#frameBytes ? this.#frame : this.#frame.subarray(0, this.#frameBytes)
    const bufferRef = this.#bufferRef
    this.#frame = EMPTY
    this.#bufferRef = undefined
    this.#filled = 0
    this.#frameBytes = -1
    this.#isGranted = false
    onFrame(frame, bufferRef)
  }
}

function isSameMemory(a: Buffer, p: number, b: Buffer, q: number): boolean {
  return a.buffer === b.buffer && a.byteOffset + p === b.byteOffset + q
}

const TLS_RECORDS: readonly number[] = [0x15, 0x16]
const TLS_MAJOR_VERSION = 3
const HTTP_BEGINNINGS: readonly string[] = ['GET ', 'HEAD', 'POST', 'PUT ', 'DELE', 'OPTI', 'PATC', 'CONN', 'TRAC', 'PRI ', 'HTTP']

/**
 * Recognises clients that use another protocol at a Kafka port, by the four bytes in the place of the first message's length.
 * @returns undefined if the bytes belong to no known protocol
 */
function foreignProtocol(length: number): ProtocolError | undefined {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(length)
  if (TLS_RECORDS.includes(bytes[0]!) && bytes[1] === TLS_MAJOR_VERSION) {
    return new ProtocolError('the client uses TLS, but this listener expects the plain Kafka protocol', {
      advice: 'set security.protocol=PLAINTEXT in the client (or ssl: false), or start the node with --tls',
    })
  }
  if (HTTP_BEGINNINGS.includes(bytes.toString('latin1'))) {
    return new ProtocolError('the client uses HTTP, but this listener expects the Kafka protocol', {
      advice: 'for a health check only open a connection, or run `ottla cluster describe`',
    })
  }
  return undefined
}
