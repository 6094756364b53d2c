// Decodes text files and standard input from users: UTF-8 or UTF-16, with or without a byte-order mark. All code that reads such text uses
// this file, so the encoding in which a text was saved makes no difference. UTF-16 without a mark is recognised as RFC 4627 (JSON) does it:
// the first two characters are ASCII, so every other byte is zero. That is also true of property files.
// Text in a code page such as Latin-1 cannot be recognised. It is refused, and the error names the first invalid byte.
import { isUtf8 } from 'node:buffer'

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/** The bytes are not valid text. `message` says where and why. */
export class TextError extends Error {
  override readonly name = 'TextError'
}

interface TextStart {
  readonly encoding: TextEncoding
  /** Length of the byte-order mark; 0 without one. */
  readonly markBytes: number
}

const MARKS: readonly (readonly [TextEncoding, readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
]
/** Number of bytes that are enough to recognise every encoding. */
const START_BYTES = 4

/** @throws TextError that names the line and the byte */
export function decodeText(bytes: Uint8Array): string {
  const utf8 = toUtf8(bytes)
  const at = invalidUtf8At(utf8)
  if (at === -1) return utf8.toString('utf8')
  const lineStart = at === 0 ? 0 : utf8.lastIndexOf(10, at - 1) + 1
  throw new TextError(`line ${lineOf(utf8, at)}, ${aboutByte(utf8, at, lineStart)}`)
}

/**
 * Converts UTF-16 to UTF-8 and removes the byte-order mark. Other bytes are returned unchanged, valid or not.
 * @throws TextError if the text is damaged UTF-16
 */
export function toUtf8(bytes: Uint8Array): Buffer {
  const converter = new Utf8Converter({ marksOnly: false })
  return Buffer.concat([converter.push(bytes), converter.end()])
}

/** Index of the first byte that is not part of valid UTF-8; -1 when all are. */
export function invalidUtf8At(bytes: Uint8Array): number {
  if (isUtf8(bytes)) return -1
  const text = viewOf(bytes).toString('utf8')
  let at = 0
  for (let from = 0; ;) {
    // Invalid bytes are decoded as U+FFFD, but the text may also hold that character itself.
    const found = text.indexOf('\ufffd', from)
    at += Buffer.byteLength(text.slice(from, found))
    if (bytes[at] !== 0xef || bytes[at + 1] !== 0xbf || bytes[at + 2] !== 0xbd) return at
    at += 3
    from = found + 1
  }
}

/** Returns `byte 14 (0xff) is not UTF-8`. The byte is counted from 1 within its line. */
export function aboutByte(bytes: Uint8Array, at: number, lineStart = 0): string {
  return `byte ${at - lineStart + 1} (0x${bytes[at]!.toString(16).padStart(2, '0')}) is not UTF-8`
}

/** `toUtf8` for a stream. */
export class Utf8Converter {
  readonly #marksOnly: boolean
  #encoding: TextEncoding | undefined
  /** Bytes that cannot be decoded yet: the start of the text, or part of a UTF-16 character. */
  #rest: Buffer = Buffer.alloc(0)
  #lineCount = 0

  /** @param o.marksOnly  true for data that may be binary: without a byte-order mark it is never taken for UTF-16 */
  constructor(o: { readonly marksOnly: boolean }) {
    this.#marksOnly = o.marksOnly
  }

  /** @throws TextError */
  push(chunk: Uint8Array): Buffer {
    const bytes = this.#rest.length === 0 ? viewOf(chunk) : Buffer.concat([this.#takeRest(), chunk])
    if (this.#encoding !== undefined) return this.#decoded(bytes)
    if (bytes.length < START_BYTES && (!this.#marksOnly || mayBecomeMark(bytes))) {
      this.#rest = bytes
      return Buffer.alloc(0)
    }
    return this.#begin(bytes)
  }

  /** @throws TextError if the text ends within a character */
  end(): Buffer {
    const text = this.#encoding === undefined ? this.#begin(this.#takeRest()) : Buffer.alloc(0)
    if (this.#rest.length > 0) throw new TextError(`line ${this.#lineCount + 1}: the text is UTF-16 and ends within a character`)
    return text
  }

  #takeRest(): Buffer {
    const rest = this.#rest
    this.#rest = Buffer.alloc(0)
    return rest
  }

  #begin(bytes: Buffer): Buffer {
    const { encoding, markBytes } = startOf(bytes, this.#marksOnly)
    this.#encoding = encoding
    return this.#decoded(bytes.subarray(markBytes))
  }

  #decoded(bytes: Buffer): Buffer {
    if (this.#encoding === 'utf-8') return bytes
    // A surrogate pair has four bytes, and a chunk may end in its middle.
    const lastUnit = bytes.length - (bytes.length % 2) - 2
    const highByte = bytes[this.#encoding === 'utf-16le' ? lastUnit + 1 : lastUnit] ?? 0
    const end = highByte >= 0xd8 && highByte <= 0xdb ? lastUnit : lastUnit + 2
    const whole = Buffer.from(bytes.subarray(0, end))
    this.#rest = Buffer.from(bytes.subarray(end))
    const text = (this.#encoding === 'utf-16le' ? whole : whole.swap16()).toString('utf16le')
    const broken = text.search(/\p{Surrogate}/u)
    if (broken !== -1) {
      const line = this.#lineCount + text.slice(0, broken).split('\n').length
      throw new TextError(`line ${line}: the text is UTF-16 and holds half a character`)
    }
    const utf8 = Buffer.from(text, 'utf8')
    this.#lineCount += lineOf(utf8, utf8.length) - 1
    return utf8
  }
}

function startOf(bytes: Uint8Array, marksOnly: boolean): TextStart {
  for (const [encoding, mark] of MARKS) {
    if (mark.every((byte, i) => bytes[i] === byte)) return { encoding, markBytes: mark.length }
  }
  const [a, b, c, d] = bytes
  if (!marksOnly && bytes.length >= START_BYTES) {
    if (a !== 0 && b === 0 && c !== 0 && d === 0) return { encoding: 'utf-16le', markBytes: 0 }
    if (a === 0 && b !== 0 && c === 0 && d !== 0) return { encoding: 'utf-16be', markBytes: 0 }
  }
  return { encoding: 'utf-8', markBytes: 0 }
}

function mayBecomeMark(bytes: Uint8Array): boolean {
  return MARKS.some(([, mark]) => bytes.length < mark.length && bytes.every((byte, i) => byte === mark[i]))
}

function lineOf(bytes: Buffer, at: number): number {
  let line = 1
  for (let end = bytes.indexOf(10); end !== -1 && end < at; end = bytes.indexOf(10, end + 1)) line++
  return line
}

function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
