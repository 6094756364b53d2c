// Caches the last encoded and decoded message for each peer. In an idle cluster each fetch request and response equals the previous one,
// and encoding and decoding them again would take a sixth of the event loop's time.
import { type ConnectionEnds, decodeMessage, encodeMessage } from './codec.ts'
import type { RaftMessage } from './messages.ts'

/** Longer messages are not cached: they carry entries, so they do not repeat. */
const MAX_CACHED_BYTES = 4096

interface Coded {
  readonly message: RaftMessage
  readonly bytes: Buffer
}

/** Encodes and decodes messages. Results are cached and shared, so callers must not modify the messages or the bytes. */
export class MessageCache {
  readonly #sent = new Map<number, Coded>()
  readonly #received = new Map<number, Coded>()

  encode(message: RaftMessage): Buffer {
    const last = this.#sent.get(message.to)
    if (last !== undefined && isSame(last.message, message)) return last.bytes
    const bytes = encodeMessage(message)
    if (bytes.length <= MAX_CACHED_BYTES) this.#sent.set(message.to, { message, bytes })
    return bytes
  }

  /** @throws ProtocolError */
  decode(bytes: Buffer, ends: ConnectionEnds): RaftMessage {
    const last = this.#received.get(ends.from)
    if (last?.message.directoryId === ends.directoryId && last.bytes.equals(bytes)) return last.message
    const message = decodeMessage(bytes, ends)
    // Copy the bytes, because the connection reuses its buffer.
    if (bytes.length <= MAX_CACHED_BYTES) this.#received.set(ends.from, { message, bytes: Buffer.from(bytes) })
    return message
  }
}

/** Deep equality of plain data. Buffers are compared by identity, not by content. */
function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null || a instanceof Uint8Array) return false
  for (const key in a) if (!isSame(a[key as keyof object], b[key as keyof object])) return false
  for (const key in b) if (!(key in a)) return false
  return true
}
