// Runs garbage collections for src/util/native/memory.ts. V8 provides the function `gc` with the flag --expose-gc.
// The flag can also be set at run time, before a new context is made; it is unset right afterwards.
// Node's modules are loaded at their first use, because most clients never need them.
import type { MessagePort } from 'node:worker_threads'

type Gc = (options?: { type: 'minor' }) => void

let gc: Gc | undefined

function exposed(): Gc {
  if (gc === undefined) {
    const { setFlagsFromString } = process.getBuiltinModule('node:v8')
    const { runInNewContext } = process.getBuiltinModule('node:vm')
    setFlagsFromString('--expose-gc')
    // Not every program that embeds V8 lets its flags be changed.
    gc = runInNewContext("typeof gc === 'function' ? gc : () => undefined") as Gc
    setFlagsFromString('--no-expose-gc')
  }
  return gc
}

/**
 * A Buffer's memory that is sent to this port is freed at once, because the other end is closed.
 * Otherwise V8 frees it only when it finds the Buffer unreachable.
 */
let nowhere: MessagePort | undefined

function openNowhere(): MessagePort {
  const { MessageChannel } = process.getBuiltinModule('node:worker_threads')
  const { port1, port2 } = new MessageChannel()
  port2.close()
  port1.unref()
  return port1
}

let isLean = false
let busyHoldCount = 0
/** Runs while the space for young objects may grow. */
let growth: NodeJS.Timeout | undefined

/** The space for young objects of a busy process that stays lean. With 1 MiB, collections take half of the CPU of small requests. */
const BUSY_YOUNG_BYTES = 8 * 1024 * 1024
const GROWTH_CHECK_MS = 50

/** V8 doubles the space when many objects survive. It has no limit that can be set now, so growth ends when the space is large enough. */
function letYoungGrow(): void {
  if (growth !== undefined || isYoungLarge()) return
  process.getBuiltinModule('node:v8').setFlagsFromString('--semi-space-growth-factor=2')
  growth = setInterval(() => isYoungLarge() && keepYoungSmall(), GROWTH_CHECK_MS).unref()
}

function isYoungLarge(): boolean {
  const spaces = process.getBuiltinModule('node:v8').getHeapSpaceStatistics()
  return spaces.some(({ space_name, space_size }) => space_name === 'new_space' && space_size >= 2 * BUSY_YOUNG_BYTES)
}

function keepYoungSmall(): void {
  clearInterval(growth)
  growth = undefined
  process.getBuiltinModule('node:v8').setFlagsFromString('--semi-space-growth-factor=1')
}

/**
 * At first, glibc gives the memory of a large Buffer back to the system when it is freed, and each 4 KiB of the next one cost a page fault:
 * a tenth of the CPU time of a consumer with records of 1 KiB. Once it has given a block back, it keeps the memory of others up to that
 * size, but at most 32 MiB (mallopt(3), M_MMAP_THRESHOLD). The block's own head needs some bytes, too.
 */
const LARGEST_REUSED_BYTES = 32 * 1024 * 1024 - 64 * 1024

/** Other systems have no glibc. */
let isReusing = process.platform !== 'linux'

/**
 * A full collection on demand, unlike most of V8's own, frees the shapes of classes that have no object at the moment. V8 then discards
 * the optimised code for requests, and compiles it again after the pause. That does not pay in a process whose objects take less than this.
 */
const FULL_COLLECTION_FROM_BYTES = 48 * 1024 * 1024

/** `prlimit` can change the limit of a running process. */
const LIMIT_CHECK_MS = 1000
let dataLimit = { bytes: Number.NaN, untilMs: 0 }

/** NaN if the file or the number is missing, as on other systems than Linux. */
function numberIn(path: string, pattern: RegExp): number {
  try {
    return Number(pattern.exec(process.getBuiltinModule('node:fs').readFileSync(path, 'latin1'))?.[1])
  } catch {
    return Number.NaN
  }
}

export const collector = {
  spareBytes: (): number | undefined => {
    const nowMs = performance.now()
    if (nowMs >= dataLimit.untilMs)
      dataLimit = { bytes: numberIn('/proc/self/limits', /^Max data size\s+(\d+)/m), untilMs: nowMs + LIMIT_CHECK_MS }
    if (Number.isNaN(dataLimit.bytes)) return undefined
    return dataLimit.bytes - 1024 * (numberIn('/proc/self/status', /^VmData:\s+(\d+)/m) || 0)
  },
  busy: (isBusy: boolean): void => {
    if (!isLean) return
    if (isBusy || busyHoldCount > 0) letYoungGrow()
    else keepYoungSmall()
  },
  holdBusy: (): (() => void) => {
    busyHoldCount++
    collector.busy(true)
    return () => {
      busyHoldCount--
      // A server with many requests says so again within seconds.
      collector.busy(false)
    }
  },
  young: (): void => exposed()({ type: 'minor' }),
  all: (): void => {
    collector.young()
    const { used_heap_size, external_memory } = process.getBuiltinModule('node:v8').getHeapStatistics()
    if (used_heap_size + external_memory >= FULL_COLLECTION_FROM_BYTES) exposed()()
  },
  free: (bytes: Buffer): void => {
    nowhere ??= openNowhere()
    nowhere.postMessage(null, [bytes.buffer as ArrayBuffer])
  },
  reuse: (): void => {
    if (isReusing) return
    isReusing = true
    // V8 soon frees this Buffer, because nobody refers to it. Nobody writes to it, so it takes no memory.
    Buffer.allocUnsafeSlow(LARGEST_REUSED_BYTES)
  },
}

/**
 * Makes V8 use less memory, for a process that only runs a node. The space for young objects stays at 1 MiB, or 8 MiB while there is much
 * to do, instead of growing to 16 MiB (V8 has it twice), and a full collection starts when older objects have grown by half instead of up
 * to fourfold. Measured: one hostile request takes a third to a fifth of the memory, at the same CPU time per byte produced.
 */
export function stayLean(): void {
  isLean = true
  keepYoungSmall()
  process.getBuiltinModule('node:v8').setFlagsFromString('--heap-growing-percent=50')
  // When the first Buffer of a process is freed by `free`, V8 discards all optimised code that reads Buffers. Now there is none yet.
  const first = new ArrayBuffer(1)
  structuredClone(first, { transfer: [first] })
}
