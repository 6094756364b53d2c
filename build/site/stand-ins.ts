// In the tab, this module stands for all those that need Node (site.ts lists them). It has what three brokers and their clients call.
// The other names exist only to be imported: the playground has no logins, no certificates, no streams and no patterns of topics,
// and its only compression is gzip.
import { hmac } from '@noble/hashes/hmac.js'
import { md5 } from '@noble/hashes/legacy.js'
import { pbkdf2 } from '@noble/hashes/pbkdf2.js'
import { sha256, sha512 } from '@noble/hashes/sha2.js'
import * as fflate from 'fflate'

const HASHES = { md5, sha256, sha512 }

type HashName = keyof typeof HASHES
type Input = Uint8Array | string

interface Digest<Data, Result> {
  update(data: Data): Digest<Data, Result>
  digest(): Result
}

const bytesOf = (input: Input): Uint8Array => (typeof input === 'string' ? Buffer.from(input) : input)

function withBuffers(hash: Digest<Uint8Array, Uint8Array>): Digest<Input, Buffer> {
  return { update: input => withBuffers(hash.update(bytesOf(input))), digest: () => Buffer.from(hash.digest()) }
}

export const createHash = (name: HashName): Digest<Input, Buffer> => withBuffers(HASHES[name].create())
export const createHmac = (name: HashName, key: Input): Digest<Input, Buffer> => withBuffers(hmac.create(HASHES[name], bytesOf(key)))
export const timingSafeEqual = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

/** Each start of a node derives the same keys, which takes a tenth of a second in JavaScript. */
const derived = new Map<string, Uint8Array>()

export function pbkdf2Sync(password: Input, salt: Input, iterations: number, length: number, name: HashName): Buffer {
  const question = JSON.stringify([password, salt, iterations, length, name])
  if (!derived.has(question)) derived.set(question, pbkdf2(HASHES[name], password, salt, { c: iterations, dkLen: length }))
  return Buffer.from(derived.get(question)!)
}

export function isUtf8(bytes: Uint8Array): boolean {
  return Buffer.from(Buffer.from(bytes).toString()).equals(bytes)
}

/** Without the time in its header, so that a seed gives the same bytes in each run. */
export const gzipSync = (bytes: Uint8Array): Buffer => Buffer.from(fflate.gzipSync(bytes, { mtime: 0 }))
/** It needs no limit, because only the playground's own producer writes here. */
export const gunzipSync = (bytes: Uint8Array): Buffer => Buffer.from(fflate.gunzipSync(bytes))

const tasks = new MessageChannel()
const callbacks: (() => void)[] = []
Object.assign(tasks.port1, { onmessage: () => callbacks.shift()!() })

/** A message is the cheapest task of a page, and a task begins only when no microtask is left. */
export function afterMicrotasks(callback: () => void): void {
  callbacks.push(callback)
  tasks.port2.postMessage(null)
}

/** A page has no native code: JavaScript computes the checksums. */
export const loadBinary = (): undefined => undefined

function unavailable(): never {
  throw new Error('This needs Node, and is not available in a browser')
}

export {
  unavailable as createCipheriv,
  unavailable as default,
  unavailable as createDecipheriv,
  unavailable as createPrivateKey,
  unavailable as portableScript,
  unavailable as Readable,
  unavailable as RE2JSSyntaxException,
  unavailable as RE2Set,
  unavailable as Writable,
  unavailable as writeToStderr,
  unavailable as wallTimeMs,
}
