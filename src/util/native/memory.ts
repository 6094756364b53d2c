// Helps V8 to free memory outside of its heap, such as that of native libraries. V8 sees only the small Buffer objects that refer to it,
// so it has no reason to collect them soon. It also does not collect while nothing is allocated,
// so memory from a busy period would stay in use during an idle one.

/**
 * A collection of young objects is started after this many bytes.
 * It takes about a millisecond when the young generation is small (`stayLean`).
 */
const COLLECT_BYTES = 8 * 1024 * 1024
/** The same for large answers that a client receives. */
const COLLECT_RECEIVED_BYTES = 16 * 1024 * 1024

/** Runs garbage collections. */
interface Collector {
  /** A busy process may use more memory for young objects. */
  busy(isBusy: boolean): void
  /** The same, until the result is called. */
  holdBusy(): () => void
  /** Frees objects that died young. */
  young(): void
  /** Frees all dead objects, or only the young ones if the process uses little memory. */
  all(): void
  /** Frees the memory of this Buffer at once. The Buffer is empty afterwards. */
  free(bytes: Buffer): void
  /** Lets large Buffers use the memory of earlier ones. */
  reuse(): void
  /** Undefined if the process has no limit. */
  spareBytes?(): number | undefined
}

let collector: Collector | undefined
let sinceBytes = 0
let receivedBytes = 0
let totalUnpackedBytes = 0

/** Called once by an environment that can run garbage collections. Without it, the functions below do nothing. */
export function collectBy(own: Collector): void {
  collector = own
}

/** Reports that a library allocated this many bytes, or that they were allocated for work that was then abandoned. */
export function handedOutNatively(bytes: number): void {
  sinceBytes += bytes
  if (sinceBytes < COLLECT_BYTES) return
  sinceBytes = 0
  collector?.young()
}

/** Reports the size of a decompressed buffer. */
export function unpackedNatively(bytes: number): void {
  totalUnpackedBytes += bytes
}

/** Total bytes decompressed in this process. Only environments read it, for `Env.unpackedBytes`. */
export function unpackedBytes(): number {
  return totalUnpackedBytes
}

/** The memory that is left below the limit of `ulimit -d`; Infinity without a limit. Beyond it, V8 and native libraries abort the process. */
export function spareBytes(): number {
  return collector?.spareBytes?.() ?? Number.POSITIVE_INFINITY
}

/** Says whether many requests came in the last seconds. */
export function setBusy(isBusy: boolean): void {
  collector?.busy(isBusy)
}

/** The process counts as busy, also with few requests, until the result is called. Call it once. */
export function holdBusy(): () => void {
  return collector?.holdBusy() ?? (() => {})
}

/** Runs a full collection if it can free much. It takes tens of milliseconds, so call it only when no request is waiting. */
export function collectAll(): void {
  sinceBytes = 0
  collector?.all()
}

/** Frees a Buffer that no code reads any more. The Buffer must own its whole allocation. */
export function freeNow(bytes: Buffer): void {
  collector?.free(bytes)
}

/**
 * Reports a Buffer for a large answer. V8 starts a full collection when such Buffers have grown by 64 MiB, however small its heap is.
 * Collections of young objects free them before that, for a fifth less CPU time when a consumer keeps reading.
 */
export function receivesLarge(bytes: number): void {
  collector?.reuse()
  receivedBytes += bytes
  if (receivedBytes < COLLECT_RECEIVED_BYTES) return
  receivedBytes = 0
  collector?.young()
}
