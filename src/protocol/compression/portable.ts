// snappy and lz4 in WebAssembly, for processes in which a native binary does not load. Each has the interface that its codec uses.
// The codecs check all sizes before they call a library, so their limits hold here too.
// The memory of WebAssembly never shrinks. So an instance that has worked on much data is dropped, and the next call makes a new one.

import { handedOutNatively } from '../../util/native/memory.ts'
import { KafkaError, UNSUPPORTED_COMPRESSION_TYPE } from '../errors.ts'
import { bufferOf, type Lz4, type Snappy } from './library.ts'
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
