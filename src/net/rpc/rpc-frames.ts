// The frames of the internal listener: u32 length of the rest · u8 kind · u32 id · u8 method · payload. Pure:
// bytes in, frames out. A length is checked before memory is allocated. Until the other side has proven itself,
// only short frames are allowed (src/net/rpc/rpc-link.ts).
import { ProtocolError } from '../../protocol/errors.ts'
import type { BufferPool, BufferRef } from '../../util/buffer-pool.ts'

export const REQUEST = 1
export const RESPONSE = 2
export const ERROR = 3
export const NOTICE = 4
export const HELLO = 5
export const PROOF = 6
export const ACCEPTED = 7
export const REFUSAL = 8
export const PING = 9
export const PONG = 10

const LENGTH_BYTES = 4
const HEAD_BYTES = 10
/** Bytes that the length counts besides the payload. */
const COUNTED_HEAD_BYTES = HEAD_BYTES - LENGTH_BYTES
/** Smaller payloads share one memory block, because they are read and then dropped. */
const OWN_MEMORY_BYTES = 2048
const NOTHING = Buffer.alloc(0)

export interface RpcFrame {
  readonly kind: number
  /** Id of the request, also in its response. 0 in frames that are not answered. */
  readonly id: number
  readonly method: number
  /** The receiver may keep the payload; if there is a buffer reference, only while it holds the buffer reference. */
  readonly payload: Buffer
  readonly bufferRef?: BufferRef | undefined
}

export function frameHead(frame: { readonly kind: number; readonly id: number; readonly method: number }, payloadBytes: number): Buffer {
  const head = Buffer.allocUnsafe(HEAD_BYTES)
  head.writeUInt32BE(COUNTED_HEAD_BYTES + payloadBytes, 0)
  head[4] = frame.kind
  head.writeUInt32BE(frame.id, 5)
  head[9] = frame.method
  return head
}

export class RpcFrameReader {
  maxPayloadBytes: number
  readonly #pool: BufferPool | undefined
  readonly #head = Buffer.alloc(HEAD_BYTES)
  #headFilled = 0
  /** Payload of the frame whose head is complete; undefined between frames. */
  #payload: Buffer | undefined
  #bufferRef: BufferRef | undefined
  #filled = 0

  /** @param pool  for the memory of long responses */
  constructor(maxPayloadBytes: number, pool?: BufferPool) {
    this.maxPayloadBytes = maxPayloadBytes
    this.#pool = pool
  }

  /** Releases the incomplete frame. No more bytes will come. */
  drop(): void {
    this.#bufferRef?.release()
    this.#bufferRef = undefined
  }

  /**
   * Takes the next bytes of the stream and calls `onFrame` for each frame that they complete, in order, until it returns false.
   * @throws ProtocolError if a length is not allowed. The frames before it have been delivered, and the rest of the stream cannot be read
   */
  push(chunk: Buffer, onFrame: (frame: RpcFrame) => boolean): void {
    let p = 0
    while (p < chunk.length) {
      if (this.#payload === undefined) {
        while (this.#headFilled < HEAD_BYTES && p < chunk.length) this.#head[this.#headFilled++] = chunk[p++]!
        if (this.#headFilled >= LENGTH_BYTES) this.#checkLength()
        if (this.#headFilled < HEAD_BYTES) return
        this.#payload = this.#memoryFor(this.#payloadBytes())
        this.#filled = 0
      }
      const payload = this.#payload
      const count = Math.min(payload.length - this.#filled, chunk.length - p)
      chunk.copy(payload, this.#filled, p, p + count)
      this.#filled += count
      p += count
      if (this.#filled < payload.length) return
      this.#payload = undefined
      this.#headFilled = 0
      const head = this.#head
      const bufferRef = this.#bufferRef
      this.#bufferRef = undefined
      if (!onFrame({ kind: head[4]!, id: head.readUInt32BE(5), method: head[9]!, payload, bufferRef })) return
    }
  }

  #payloadBytes(): number {
    return this.#head.readUInt32BE(0) - COUNTED_HEAD_BYTES
  }

  #memoryFor(bytes: number): Buffer {
    if (bytes === 0) return NOTHING
    if (bytes < OWN_MEMORY_BYTES) return Buffer.allocUnsafe(bytes)
    if (this.#head[4] === RESPONSE) this.#bufferRef = this.#pool?.take(bytes)
    return this.#bufferRef?.bytes.subarray(0, bytes) ?? Buffer.allocUnsafeSlow(bytes)
  }

  #checkLength(): void {
    const bytes = this.#payloadBytes()
    if (bytes >= 0 && bytes <= this.maxPayloadBytes) return
    throw new ProtocolError(`invalid payload size of ${bytes} bytes: expected 0 to ${this.maxPayloadBytes}`)
  }
}
