// Loads the libraries of the codecs without native code. The bundle replaces this module (build/portable-codecs.ts); from source it needs
// a build.
import { loadNativePackage } from '../../util/native/package.ts'

/** Each function evaluates its library at the first call. */
export interface PortableScript {
  snappy(): typeof import('hysnappy')
  /** The result of `compress` starts with the uncompressed size as a little-endian u32. */
  lz4(): { compress(input: Uint8Array): Uint8Array }
}

export function portableScript(): PortableScript {
  const dist = import.meta.url.endsWith('.ts') ? '../../../dist' : '../../..'
  return loadNativePackage(`${dist}/bundle/codecs.cjs`)
}
