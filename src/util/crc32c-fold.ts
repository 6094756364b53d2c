// Shortens a long input to about 5 KB with the same CRC-32C, by XOR alone, 16 bytes at a time in WebAssembly.
//
// A CRC is the remainder of a division of polynomials, so adding a multiple of the divisor does not change it.
// x^5275 + x^4508 + x^2751 + 1 is such a multiple, and so is its eighth power, in which the same numbers count bytes.
// Adding that turns one byte to zero, and XORs it into the bytes that are 767, 2524 and 5275 places later.
// This is done to every byte but the last 5275. Zeros at the front do not count, so only the rest needs a real CRC.

const DISTANCES = [767, 2524, 5275] as const
/** Bytes that one round of the loop handles, as four vectors. */
const ROUND_BYTES = 64
const VECTOR_BYTES = 16
/** The largest distance, in whole rounds. */
const HISTORY_BYTES = Math.ceil(DISTANCES[2] / ROUND_BYTES) * ROUND_BYTES
/** The input is copied into WebAssembly's memory in chunks that stay in the processor's caches. */
const CHUNK_BYTES = 32 * 1024

// The memory has three parts: the last bytes of the chunk before, the chunk, and the rest.
const CHUNK_AT = HISTORY_BYTES
const REST_AT = CHUNK_AT + CHUNK_BYTES

/** Returns bytes with the same CRC-32C as the input, which has at least 5,400 bytes. They are valid until the next call. */
export type Fold = (input: Uint8Array) => Uint8Array

interface Exports {
  /** For each i below `length`, rounded up to whole rounds, and each distance: memory[target + i] ^= memory[CHUNK_AT + i - distance]. */
  readonly xorEarlier: (target: number, length: number) => void
  readonly memory: { readonly buffer: ArrayBuffer }
}

/** Node's types do not have it. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: Exports }
}

/** @returns null if this process cannot run it */
export function compileFold(): Fold | null {
  const exports = instantiate()
  if (exports === null) return null
  const { xorEarlier } = exports
  const memory = new Uint8Array(exports.memory.buffer)
  return input => {
    const foldedBytes = input.length - DISTANCES[2] - ((input.length - DISTANCES[2]) % ROUND_BYTES)
    memory.fill(0, 0, HISTORY_BYTES)
    for (let at = 0; at < foldedBytes; at += CHUNK_BYTES) {
      const length = Math.min(CHUNK_BYTES, foldedBytes - at)
      memory.set(input.subarray(at, at + length), CHUNK_AT)
      if (at === 0) invertFirstBytes(memory, CHUNK_AT)
      xorEarlier(CHUNK_AT, length)
      memory.copyWithin(0, length, length + HISTORY_BYTES)
    }
    // Bytes of the rest are not XORed into each other, so zeros stand in their place.
    const restBytes = input.length - foldedBytes
    memory.fill(0, CHUNK_AT, CHUNK_AT + restBytes)
    memory.set(input.subarray(foldedBytes), REST_AT)
    xorEarlier(REST_AT, restBytes)
    invertFirstBytes(memory, REST_AT)
    return memory.subarray(REST_AT, REST_AT + restBytes)
  }
}

function instantiate(): Exports | null {
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(assemble())).exports
  } catch {
    return null // `node --jitless` has no WebAssembly, old processors lack its vectors, and `ulimit -v` may refuse its address space
  }
}

/** CRC-32C inverts the first four bytes before it divides. That is done to the input here, and undone in advance for the rest. */
function invertFirstBytes(memory: Uint8Array, at: number): void {
  for (let i = at; i < at + 4; i++) memory[i]! ^= 0xff
}

// The binary format: webassembly.github.io/spec/core/binary. A list of bytes or of items begins with its length.
const HEADER = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0]
const SECTION = { types: 1, functions: 3, memories: 5, exports: 7, code: 10 }
const TYPE = { function: 0x60, i32: 0x7f, nothing: 0x40 }
const EXPORT = { function: 0, memory: 2 }
const OP = { loop: 0x03, end: 0x0b, brIf: 0x0d, drop: 0x1a, localGet: 0x20, localTee: 0x22, i32Const: 0x41, i32LtU: 0x49, i32Add: 0x6a }
/** Each is followed by an alignment, 0, and a constant that is added to the address. */
const V128_LOAD = [0xfd, 0x00, 0]
const V128_STORE = [0xfd, 0x0b, 0]
const V128_XOR = [0xfd, 0x51]
/** The two parameters of `xorEarlier`, and the bytes that it has handled. */
const LOCAL = { target: 0, length: 1, done: 2 }

/** Returns a module with the function `xorEarlier`, and one page of memory: 64 KiB. */
function assemble(): Uint8Array {
  const get = (local: number) => [OP.localGet, local]
  const load = (local: number, plus: number) => [...get(local), ...V128_LOAD, ...unsigned(plus)]
  // 64 takes two bytes as a signed number.
  const advance = (local: number) => [...get(local), OP.i32Const, 0x80 | ROUND_BYTES, 0, OP.i32Add, OP.localTee, local]
  const code = [...list([[1, TYPE.i32]]), OP.loop, TYPE.nothing]
  for (let at = 0; at < ROUND_BYTES; at += VECTOR_BYTES) {
    code.push(...get(LOCAL.target), ...load(LOCAL.target, at))
    for (const distance of DISTANCES) code.push(...load(LOCAL.done, CHUNK_AT + at - distance), ...V128_XOR)
    code.push(...V128_STORE, at)
  }
  code.push(...advance(LOCAL.target), OP.drop)
  code.push(...advance(LOCAL.done), ...get(LOCAL.length), OP.i32LtU, OP.brIf, 0, OP.end, OP.end)
  return Uint8Array.from([
    ...HEADER,
    ...section(SECTION.types, [[TYPE.function, ...list([TYPE.i32, TYPE.i32]), ...list([])]]),
    ...section(SECTION.functions, [0]),
    ...section(SECTION.memories, [[0, 1]]),
    ...section(SECTION.exports, [
      [...name('xorEarlier'), EXPORT.function, 0],
      [...name('memory'), EXPORT.memory, 0],
    ]),
    ...section(SECTION.code, [list(code)]),
  ])
}

type Items = readonly (number | readonly number[])[]

function section(id: number, items: Items): number[] {
  return [id, ...list(list(items))]
}

function name(text: string): number[] {
  return list([...text].map(character => character.charCodeAt(0)))
}

function list(items: Items): number[] {
  return [...unsigned(items.length), ...items.flat()]
}

/** LEB128 */
function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)]
}
