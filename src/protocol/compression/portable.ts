// snappy, lz4 and zstd in WebAssembly, for processes in which a native binary does not load. Each has the interface that its codec uses.
// The codecs check all sizes before they call a library, so their limits hold here too.
// The memory of WebAssembly never shrinks. So an instance that has worked on much data is dropped, and the next call makes a new one.

import { handedOutNatively } from '../../util/native/memory.ts'
import { KafkaError, UNSUPPORTED_COMPRESSION_TYPE } from '../errors.ts'
import { bufferOf, GUESSED_BYTES, type Lz4, type Snappy, type Zstd } from './library.ts'
import { unpackBlock, unpackedBytes } from './lz4-block.ts'
import { portableScript } from './portable-script.ts'

/** An instance is kept if the input and the output of a call are at most this large together. */
const KEPT_BYTES = 8 * 1024 * 1024

export function portableSnappy(): Snappy {
  return started('snappy', () => {
    const { snappyCompressor, snappyUncompressor } = portableScript().snappy()
    const [withCompressor, withUncompressor] = [renewed(snappyCompressor), renewed(snappyUncompressor)]
    return {
      compress: input => withCompressor(2 * input.length, compress => bufferOf(compress(input))),
      uncompress: (block, bytes) => withUncompressor(block.length + bytes, uncompress => bufferOf(uncompress(block, bytes))),
    }
  })
}

/** The library only compresses, in blocks of 64 KiB. Our own decoder needs no WebAssembly. */
export function portableLz4(): Lz4 {
  return {
    compressSync: input => bufferOf(started('lz4', () => portableScript().lz4()).compress(input)),
    uncompressSync(prefixed) {
      const block = prefixed.subarray(4)
      const plain = Buffer.allocUnsafe(Math.min(prefixed.readUInt32LE(0), unpackedBytes(block)))
      const end = unpackBlock(block, plain, 0, plain.length)
      if (typeof end !== 'number') throw new Error(`a block that is ${end}`)
      return plain.subarray(0, end)
    },
  }
}

export function portableZstd(): Zstd {
  const withZstd = started('zstd', () => {
    const module = new WebAssembly.Module(portableScript().zstd())
    return renewed(() => instantiateZstd(module))
  })
  const run = (input: Uint8Array, capacity: number, level?: number) =>
    withZstd(input.length + capacity, zstd => callZstd(zstd, input, { capacity, level }))
  return {
    // The capacity is above ZSTD_compressBound.
    compress: (bytes, level) => run(bytes, bytes.length + (bytes.length >>> 8) + 128, level),
    // The library needs all memory in advance, so it gets more only when it has filled what it had.
    decompress(frame, maxOutputBytes) {
      for (let capacity = GUESSED_BYTES; capacity < maxOutputBytes; capacity *= 4) {
        try {
          return run(frame, capacity)
        } catch (error) {
          if ((error as { code?: unknown }).code !== 'ERR_BUFFER_TOO_LARGE') throw error
        }
      }
      return run(frame, maxOutputBytes)
    },
  }
}

/** @throws KafkaError UNSUPPORTED_COMPRESSION_TYPE if the process has no WebAssembly, as with `node --jitless` */
function started<T>(codec: string, start: () => T): T {
  try {
    return start()
  } catch (cause) {
    const message = `${codec} is not available: its native binary did not load, and neither did its WebAssembly (${(cause as Error).message})`
    throw new KafkaError(UNSUPPORTED_COMPRESSION_TYPE, message, { cause })
  }
}

/** Returns a function that lends an instance for work on this many bytes. After a trap, the state of an instance is unknown. */
function renewed<Instance>(create: () => Instance): <T>(bytes: number, use: (instance: Instance) => T) => T {
  let kept: Instance | undefined = create()
  return (bytes, use) => {
    try {
      return use((kept ??= create()))
    } catch (error) {
      if ((error as Error).name === 'RuntimeError') kept = undefined
      throw error
    } finally {
      if (bytes > KEPT_BYTES) kept = undefined
      if (kept === undefined) handedOutNatively(bytes)
    }
  }
}

/** Node's types do not have it. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object, imports: object) => { exports: Record<string, unknown> }
}

/** Functions of zstd.h and of C. A negative result of `compress` and `decompress` is an error code. */
interface Libzstd {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): void }
  malloc(bytes: number): number
  free(at: number): void
  compress(to: number, capacity: number, from: number, length: number, level: number): number
  decompress(to: number, capacity: number, from: number, length: number): number
}

const PAGE_BYTES = 64 * 1024
/** -ZSTD_error_dstSize_tooSmall */
const OUTPUT_TOO_LARGE = -70

/**
 * The package's own JavaScript starts asynchronously, has one instance, and trusts the size that a frame declares. So the module is called
 * directly. Its names are shortened: dist/common/zstd.js of the pinned version says which is which.
 */
function instantiateZstd(module: object): Libzstd {
  const stop = () => {
    throw Object.assign(new Error('libzstd has stopped'), { name: 'RuntimeError' })
  }
  const resizeHeap = (bytes: number) => {
    zstd.memory.grow(Math.ceil(((bytes >>> 0) - zstd.memory.buffer.byteLength) / PAGE_BYTES))
    return 1
  }
  const { f, g, m, r, s, t } = new WebAssembly.Instance(module, { a: { a: stop, b: stop, c: stop, d: stop, e: resizeHeap } }).exports
  const zstd = { memory: f, compress: m, decompress: r, malloc: s, free: t } as Libzstd
  const initialise = g as () => void
  initialise()
  return zstd
}

/** Compresses if there is a level, and decompresses otherwise. Pages of the output take memory only when they are written to. */
function callZstd(zstd: Libzstd, input: Uint8Array, o: { readonly capacity: number; readonly level: number | undefined }): Buffer {
  const from = zstd.malloc(input.length + o.capacity)
  if (from === 0) throw new Error(`no memory for ${input.length + o.capacity} bytes`)
  try {
    const to = from + input.length
    new Uint8Array(zstd.memory.buffer).set(input, from)
    const length =
      o.level === undefined
        ? zstd.decompress(to, o.capacity, from, input.length)
        : zstd.compress(to, o.capacity, from, input.length, o.level)
    if (length === OUTPUT_TOO_LARGE) throw Object.assign(new Error('too much output'), { code: 'ERR_BUFFER_TOO_LARGE' })
    if (length < 0) throw new Error(`${o.level === undefined ? 'damaged data' : 'cannot compress'} (error ${-length} of libzstd)`)
    return Buffer.from(new Uint8Array(zstd.memory.buffer, to, length))
  } finally {
    zstd.free(from)
  }
}
