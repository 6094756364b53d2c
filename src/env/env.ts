// The interfaces to the outside world ("doors"). Code above `src/env` reaches time, randomness, sockets, files and LevelDB only through
// them. So a whole node can run on virtual time in one thread, and a failure can be replayed from its seed
// (docs/internals/ARCHITECTURE.md).
// Each interface has a real, an in-memory and a simulated implementation. All of them pass the contract suite in test/env/contract/.
//
// Completion rule: a promise settles, and a callback is called, in a later event, never inside the call that started the operation.
// So a core never receives the result of an effect while it is still running. `DiskFile.write` describes the only exception.

import type { Objects } from './objects.ts'
import type { Observers } from './observers.ts'

export interface Env {
  readonly clock: Clock
  readonly random: Random
  readonly net: Net
  readonly disk: Disk
  /** Files that people name in settings, such as certificates. Undefined: they are on `disk`. */
  readonly userFiles?: Pick<Disk, 'open'> | undefined
  readonly kv: KvStore
  /** Stores of objects, such as an archive. Undefined: this environment has none. */
  readonly objects?: Objects | undefined
  readonly logger: Logger
  /** Undefined in the in-memory and simulated environments: nobody listens. */
  readonly observers?: Observers | undefined
  /**
   * True in the in-memory and simulated environments: pooled memory is overwritten when it is released, so that late readers are noticed.
   */
  readonly poisonsMemory: boolean
  /** True if `disk` and `kv` keep their data in memory, where nothing damages it. */
  readonly isInMemory?: boolean
  /** Memory limit of this process's container in bytes; undefined without one. Budgets shrink with it (src/limits/budgets.ts). */
  readonly memoryLimitBytes?: number | undefined
  /** Largest size of this process's JavaScript heap in bytes; undefined in simulations. */
  readonly heapLimitBytes?: number | undefined
  /**
   * Total bytes decompressed in this process; undefined in simulations. Native buffers are freed only between events,
   * so code with much work checks this figure and pauses.
   */
  readonly unpackedBytes?: (() => number) | undefined
  /**
   * Offers a log for the one warning of this process that native code did not load; undefined in simulations.
   * A server calls the result when it closes.
   */
  readonly warnOfMissingBinaries?: ((logger: Logger, owner: 'server' | 'client') => () => void) | undefined
}

/** The interfaces that a client needs: all but storage. */
export type NetworkEnv = Omit<Env, 'disk' | 'userFiles' | 'kv' | 'objects'>

export interface Clock {
  /** Wall clock, integer milliseconds since 1970. May jump in either direction; use it for record timestamps only. */
  wallTime(): number
  /**
   * Monotonic milliseconds (fractional) since an arbitrary start. All timeouts use it. It stands still while a process with an embedded
   * cluster stands still (src/env/lateness.ts). While the machine is suspended, it stands still on Linux, but not on macOS.
   */
  now(): number
  /** Calls back once, at least `delayMs` (≥ 0) later. A timer never keeps the process alive. */
  setTimer(delayMs: number, callback: () => void): Timer
  /** Calls back once, after the current event's work and before any later event. Use it to combine the results of one event. */
  turn(callback: () => void): void
  /** Total milliseconds for which the event loop has waited with nothing to do. Undefined if that is not known. */
  readonly idleMs?: (() => number) | undefined
}

export interface Timer {
  /** Idempotent; after it the callback does not run. */
  cancel(): void
}

export interface Random {
  /** Uniform in [0, bound), bound an integer in [1, 2^32]. */
  integer(bound: number): number
  /** Uniform in [0, 1). */
  fraction(): number
  bytes(length: number): Buffer
}

// ---------------------------------------------------------------------------------------------------------------------------------- net

export interface Net {
  /** How many files and sockets together the process may have open; undefined if unknown or unlimited. */
  readonly maxFiles?: number | undefined
  /**
   * Binds and listens. Port 0 takes any free port; the listener says which.
   * @throws EnvError with code EADDRINUSE, EACCES, EADDRNOTAVAIL; EINVAL if the certificate or key in `tls` cannot be used
   */
  listen(options: ListenOptions): Promise<NetListener>
  /**
   * With `tls`, settles after the handshake.
   * @throws EnvError with code ECONNREFUSED, ETIMEDOUT, ENOTFOUND, ECONNRESET; EPROTO if the other end speaks no TLS or refused the
   * handshake; EACCES if its certificate is not trusted; EINVAL if the certificate or key in `tls` cannot be used
   */
  connect(options: ConnectOptions): Promise<Socket>
  /**
   * Reads the names in the certificate of these keys.
   * @throws EnvError EINVAL if the certificate or its key cannot be used
   */
  certificateOf(keys: TlsKeys): Promise<CertificateNames>
}

/** The names by which others know the owner of a certificate. */
export interface CertificateNames {
  /** In the form of RFC 2253, such as "CN=alice,O=Orders". */
  readonly subject: string
  /** The subject alternative names, such as "DNS:localhost". */
  readonly alternatives: readonly string[]
  /** Milliseconds since 1970. Simulated certificates have no dates. */
  readonly validity?: { readonly startsAt: number; readonly endsAt: number }
}

export interface ConnectOptions {
  readonly host: string
  readonly port: number
  readonly timeoutMs: number
  /** Undefined: the connection is not encrypted. */
  readonly tls?: ClientTls | undefined
  /** Gets a function that ends the attempt with an error. Called by networks whose attempts keep the process alive. */
  readonly onCancelable?: ((cancel: (error: Error) => void) => void) | undefined
}

/** Keys of one end of a TLS connection, and the authorities that it trusts. All certificates and keys are PEM text. */
export interface TlsKeys {
  /** Own certificate, followed by those of the authorities between it and the root. */
  readonly cert?: string | undefined
  readonly key?: string | undefined
  /** Password of an encrypted `key`. */
  readonly passphrase?: string | undefined
  /** Authorities that are trusted. Default: those that Node ships. */
  readonly ca?: string | undefined
  /** A secret that both ends know, in place of certificates: 32 random bytes. */
  readonly sharedKey?: Uint8Array | undefined
  /** Default: TLS 1.2 and 1.3. */
  readonly versions?: readonly TlsVersion[] | undefined
  /** Cipher suites by their OpenSSL names, separated by colons. Default: those of Node. */
  readonly ciphers?: string | undefined
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

export interface ClientTls extends TlsKeys {
  /** The name that the server's certificate must have. Default: the host. */
  readonly servername?: string | undefined
  /** False: the server's certificate may have any name. Default: true. */
  readonly verifyHostname?: boolean | undefined
  /** False: any certificate is accepted. Default: true. */
  readonly rejectUnauthorized?: boolean | undefined
}

export interface ServerTls extends TlsKeys {
  /** Whether clients show a certificate. One that is shown must be trusted. Default: 'none'. */
  readonly clientCertificate?: 'none' | 'requested' | 'required'
}

export interface ListenTls {
  readonly keys: ServerTls
  /** The most handshakes at the same time. More connections wait, and the newest goes first. */
  readonly maxHandshakes: number
  readonly handshakeTimeoutMs: number
  /** True: connections that do not begin with a handshake are accepted too, and stay plain. */
  readonly allowsPlain?: boolean
  /** Asked for each connection before its handshake. False: the connection is closed at once. Default: all may begin. */
  readonly mayBegin?: (remoteHost: string) => boolean
  /** A handshake failed. */
  readonly onRefused?: (remoteHost: string, reason: string) => void
}

export interface ListenOptions {
  readonly host: string
  readonly port: number
  readonly onConnection: (socket: Socket) => void
  /** The most connections that the kernel queues until they are accepted. */
  readonly backlog?: number
  /** `onConnection` is called after the handshake. Undefined: connections are not encrypted. */
  readonly tls?: ListenTls | undefined
}

export interface NetListener {
  readonly host: string
  readonly port: number
  /** Stops accepting. Open sockets stay open. */
  close(): Promise<void>
  /**
   * New connections use these keys. Open ones continue. Only for a listener with `tls`.
   * @throws EnvError EINVAL if the certificate or key cannot be used; the old ones then stay
   */
  changeKeys?(keys: ServerTls): void
}

export interface SocketEvents {
  /**
   * Bytes as they arrive. They are valid only until this call returns, because the next read reuses the memory.
   * Copy the bytes that you keep.
   */
  data(chunk: Buffer): void
  /** Returns true when no long message is being received. Then small reads are enough, and other sockets get their turn sooner. */
  expectsLittle?(): boolean
  /**
   * Memory into which the socket may read the next bytes, so that they need not be copied. Undefined: memory of the socket.
   * It is asked for after `data`. The socket may write to it until the next `data`, or until `close`.
   */
  space?(): Buffer | undefined
  /** `write` returned false earlier, and the buffered bytes have now been sent. */
  drain?(): void
  /** The peer ended its direction. Writing is still possible. Without this handler, the socket then ends its own direction too. */
  end?(): void
  /** The last event, called once: both directions are closed. `error` is set unless the end was orderly. */
  close(error?: EnvError): void
}

export interface Socket {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
  /** Subject of the other end's certificate, in the form of RFC 2253 ("CN=alice,O=Orders"). Undefined if it showed none. */
  readonly peerSubject?: string | undefined
  /** True if the other end is known to be in this process. */
  readonly isLocal?: boolean
  /** Must be called once, in the same turn in which the socket was received. */
  handle(events: SocketEvents): void
  /**
   * Queues the chunks in order, without copying them. The caller must not change them before `done`.
   * Writing to a closed socket does nothing.
   * @param done  called once, later, when the chunks are no longer read: they were sent, or never will be
   * @returns false if more than the high-water mark is buffered; wait for `drain` before writing more
   */
  write(chunks: readonly Uint8Array[], done?: () => void): boolean
  /** Bytes accepted by `write` that have not been handed to the kernel. */
  readonly bufferedBytes: number
  /** Stops `data` until `resume`. One chunk may still arrive. */
  pause(): void
  resume(): void
  /** Sends the queued bytes, then ends our direction. */
  end(): void
  /** Drops the queued bytes and closes both directions now; `close` follows. Idempotent. */
  destroy(): void
}

// --------------------------------------------------------------------------------------------------------------------------------- disk

/** Paths are absolute or relative to the working directory, with '/'. A missing file or folder is EnvError ENOENT unless said otherwise. */
export interface Disk {
  /** `create` fails with EEXIST if the file exists; `readWrite` and `read` fail with ENOENT if it does not. */
  open(path: string, mode: 'create' | 'readWrite' | 'read'): Promise<DiskFile>
  /** Size of a file in bytes, without opening it. EISDIR for a folder. */
  size(path: string): Promise<number>
  /** Time of the last write to a file, in milliseconds since 1970. A disk that keeps no times lacks this function. */
  writtenAt?: ((path: string) => Promise<number>) | undefined
  /** Sorted by name. */
  list(path: string): Promise<DirectoryEntry[]>
  /** Creates a folder and its missing parents. Succeeds if the folder exists. */
  makeDirectory(path: string): Promise<void>
  /** Atomic. Replaces a file at `to`. Durable only after `syncDirectory` of both parents. */
  rename(from: string, to: string): Promise<void>
  /** Removes a file, or a folder with its contents. Succeeds if `path` does not exist. */
  remove(path: string): Promise<void>
  /** Makes changes to the names in this folder durable: created, renamed, removed. */
  syncDirectory(path: string): Promise<void>
  /** Size and free space of the file system that holds `path`. */
  space(path: string): Promise<{ readonly totalBytes: number; readonly freeBytes: number }>
  /** The same disk, whose small writes do not block the event loop either. A disk that never blocks lacks this function. */
  withoutBlocking?(): Disk
}

export interface DirectoryEntry {
  readonly name: string
  readonly kind: 'file' | 'directory'
}

export interface DiskFile {
  /** Size in bytes, including writes that were accepted but are not finished. */
  readonly size: number
  /**
   * Writes the chunks one after another at `position`, without copying them: the caller must not change them until `done`.
   * Writes to one file are carried out in call order. A short write is an error. A small write may be carried out before `write` returns,
   * but `done` is always called in a later event, in call order.
   */
  write(chunks: readonly Uint8Array[], position: number, done: (error?: EnvError) => void): void
  /** fdatasync. If `done` gets no error, every write whose own `done` was called before `flush` was called is durable. */
  flush(done: (error?: EnvError) => void): void
  /**
   * Reads up to `length` bytes from `position`; fewer only at the end of the file. Includes every write whose `done` has been called.
   * @param into  memory for the result, at least `length` bytes; the result is a view of it. Do not use it until the promise settles
   */
  read(position: number, length: number, into?: Buffer): Promise<Buffer>
  truncate(size: number): Promise<void>
  close(): Promise<void>
}

// ----------------------------------------------------------------------------------------------------------------------------------- kv

export interface KvStore {
  /**
   * Opens the ordered store in this folder. A missing folder is created durably, with its parents. Everything in the opened store is
   * durable, even if the previous process had not synced it (LevelDB's recovery writes its log into a table and syncs that).
   * @throws EnvError ELOCKED if the store is already open, here or in another process; ECORRUPT if its files are damaged
   */
  open(path: string, options?: KvOpenOptions): Promise<Kv>
}

export interface KvOpenOptions {
  /**
   * Runs this store's operations, and changes to the files beside its folder, before all other disk work. For the few small writes that
   * everything waits for (`meta`).
   */
  readonly urgent?: boolean
  /**
   * Damage among the newest writes fails the opening with ECORRUPT. Default: these writes are dropped without a word.
   * In both cases nothing shows that the last writes are missing altogether.
   */
  readonly checksLog?: boolean
  /** The newest writes are dropped from their first damage on, so that the rest has no hole. */
  readonly cutsLog?: boolean
  /** Bytes of writes that LevelDB collects in memory before it writes a table. Default: that of LevelDB, 4 MiB. */
  readonly writeBufferBytes?: number
  /**
   * Called when the disk is full or a quota is used up (`isFullDisk`). If it returns true, the write is tried again,
   * and later writes wait behind it. If it returns false or is missing, the write is rejected.
   */
  readonly whenFull?: WhenFull
}

export type WhenFull = (error: EnvError) => Promise<boolean>

export type KvOperation =
  { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array } | { readonly type: 'delete'; readonly key: Uint8Array }

/** Keys are ordered as unsigned bytes. */
export interface Kv {
  get(key: Uint8Array): Promise<Buffer | undefined>
  /**
   * Applies all operations or none. Batches take effect in call order and are visible to reads started after the call.
   * The caller must not change the bytes until the promise settles.
   *
   * With `sync`, this batch and all earlier ones survive a power cut once the promise settles. It never survives without the earlier ones.
   * Without `sync`, a power cut may remove any of the batches since the last synced one, even one in the middle.
   *
   * A rejected batch has no effect now, but may have taken effect after the next opening.
   * The store accepts writes again as soon as the disk does, and keeps them like any others.
   */
  batch(operations: readonly KvOperation[], options: { readonly sync: boolean }): Promise<void>
  /** The entries with gte ≤ key < lt, in order, as they are at the time of the call. */
  entries(range: KvRange): AsyncIterable<readonly [key: Buffer, value: Buffer]>
  /** Deletes the range, like a batch without `sync`. After a power cut, a part of the range may be back. */
  clear(range: { readonly gte: Uint8Array; readonly lt: Uint8Array }): Promise<void>
  close(): Promise<void>
}

export interface KvRange {
  readonly gte?: Uint8Array
  readonly lt?: Uint8Array
  readonly reverse?: boolean
  readonly limit?: number
}

// ------------------------------------------------------------------------------------------------------------------------------- logger

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

export interface Logger {
  /** `event` is in the past tense ("became leader"). `fields` are values, never sentences. */
  log(level: LogLevel, event: string, fields?: Readonly<Record<string, unknown>>): void
  /**
   * The lowest level that `log` writes. A broker changes it for `kafka-configs --entity-type broker-loggers`, and refuses that request if
   * its logger has no threshold. `log` is called for all levels.
   */
  readonly threshold?: { level: LogLevel } | undefined
}

// ------------------------------------------------------------------------------------------------------------------------------- errors

/** An error of the outside world. `code` is its POSIX name (ENOENT, ENOSPC, EIO, ECONNRESET …), ELOCKED or ECORRUPT. */
export class EnvError extends Error {
  override readonly name = 'EnvError'
  readonly code: string
  constructor(code: string, message: string, options?: { cause?: unknown }) {
    super(message, options)
    this.code = code
  }
}

/** True if the disk accepts no more bytes, because it is full or a quota is used up. */
export function isFullDisk(error: unknown): error is EnvError {
  const code = (error as Partial<EnvError> | undefined)?.code
  return code === 'ENOSPC' || code === 'EDQUOT'
}

/** Settles after `delayMs`. */
export function sleep(clock: Clock, delayMs: number): Promise<void> {
  return new Promise(resolve => void clock.setTimer(delayMs, resolve))
}

/**
 * Settles when timers and sockets have had their turn. A loop whose other awaits may settle at once needs it in each round: promises alone
 * never let the event loop go on.
 */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise(resolve => clock.turn(resolve))
}

/** Settles as the promise does, but resolves after `timeoutMs` at the latest. Later errors of the promise are ignored. */
export function within(clock: Clock, timeoutMs: number, promise: Promise<unknown>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(timeoutMs, resolve)
    promise.finally(() => timer.cancel()).then(() => resolve(), reject)
  })
}

// While a machine is suspended, its monotonic clock stands still (on Linux), and so do timers and leases. The wall clock goes on.

/** Both clocks, read at the same moment. */
export interface ClockReading {
  /** Monotonic milliseconds. */
  readonly now: number
  /** Milliseconds since 1970. */
  readonly wallTime: number
}

export function readClock(clock: Clock): ClockReading {
  return { now: clock.now(), wallTime: clock.wallTime() }
}

/**
 * Milliseconds by which the wall clock advanced further than the monotonic one: the machine was suspended,
 * or the wall clock was set forward.
 */
export function sleptSince(clock: Clock, { now, wallTime }: ClockReading): number {
  return Math.max(0, clock.wallTime() - wallTime - (clock.now() - now))
}
