// Record values that identify themselves.
// A value begins with a unique id, and the rest is computed from the id, so that every reader can check whether it got what was sent.

import { hashText } from '../src/env/virtual/random.ts'

/** @param size  size of the computed part in bytes */
export function recordId(producer: string, number: number, size: number): string {
  return `${producer}.${number}.${size}`
}

export function payloadOf(id: string): Buffer {
  const size = Number(id.slice(id.lastIndexOf('.') + 1))
  const name = Buffer.from(`${id}\n`)
  const value = Buffer.allocUnsafe(name.length + size)
  name.copy(value)
  // Runs of equal bytes with different lengths, which can be compressed, but not to almost nothing.
  let state = hashText(id)
  for (let at = name.length; at < value.length;) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    const run = 1 + (state >>> 28)
    value.fill(state >>> 16, at, Math.min(at + run, value.length))
    at += run
  }
  return value
}

/** Returns the id in a value, and whether the rest of the value matches it. */
export function identify(value: Uint8Array | null): { readonly id: string | undefined; readonly intact: boolean } {
  if (value === null) return { id: undefined, intact: false }
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  const end = bytes.indexOf(10)
  if (end < 0) return { id: undefined, intact: false }
  const id = bytes.toString('latin1', 0, end)
  if (!/^[\w-]+(\.\d+){2}$/.test(id)) return { id: undefined, intact: false }
  return { id, intact: payloadOf(id).equals(bytes) }
}
