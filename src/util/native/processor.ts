// Snappy's binary for Linux on ARM uses the atomic instructions of ARMv8.1. On an older processor, such as that of a Raspberry Pi 4,
// loading it kills the process with SIGILL, which nothing can catch.
import { readFileSync } from 'node:fs'

/** From Linux's elf.h and asm/hwcap.h. */
const AT_HWCAP = 16
const HWCAP_ATOMICS = 1 << 8

/** Also true if the processor is an ARM whose features cannot be read. */
export function isOlderArm(): boolean {
  if (process.platform !== 'linux' || process.arch !== 'arm64') return false
  try {
    return !hasAtomics(readFileSync('/proc/self/auxv'))
  } catch {
    return true
  }
}

/** @param vector  the auxiliary vector of a process: pairs of a type and a value, 8 bytes each */
export function hasAtomics(vector: Buffer): boolean {
  for (let at = 0; at + 16 <= vector.length; at += 16)
    if (vector.readUInt32LE(at) === AT_HWCAP) return (vector.readUInt32LE(at + 8) & HWCAP_ATOMICS) !== 0
  return false
}
