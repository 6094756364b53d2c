// Implements `Kv` on LevelDB. The real and the simulated environment share this file, so simulated failures test the production code.
//
// LevelDB 1.20 leaves these problems to its caller (db/log_writer.cc, db/db_impl.cc):
// - It may run concurrent writes in any order. So only one write is under way at a time,
//   and batches that arrive meanwhile form the next one.
// - After a failed append it counts the bytes as written. The next opening then drops all later records of that log file.
//   So after a failure, a new log file is begun before the next write.
// - When its buffer is full, it begins a new log file without syncing the old one.
//   A synced write could then survive without earlier unsynced ones. So the earlier ones are made durable first.
// - After a failed sync, or if a table could not be written, it refuses every write until it is reopened.

import { Fifo } from '../util/fifo.ts'
import { EnvError, isFullDisk, type Kv, type KvOperation, type KvRange, type WhenFull } from './env.ts'

/** An open LevelDB database. Its errors are EnvErrors. */
export interface LevelDb {
  get(key: Uint8Array): Promise<Buffer | undefined>
  /** Iterates over the state at the time of the call. */
  iterator(range: KvRange): LevelIterator
  /** Writes the batches as one record of the log file. It is called for one write at a time. */
  write(batches: readonly (readonly KvOperation[])[], options: { readonly sync: boolean }): Promise<void>
  clear(range: KeyRange): Promise<void>
  /** Makes all earlier writes durable. */
  syncLogs(): Promise<void>
  /** Writes everything in memory to a table and begins a new log file. @returns false if LevelDB refused; then only `reopen` helps */
  beginLog(): Promise<boolean>
  /** Closes and reopens the database. If the disk has too little space for that, it rejects, and the database stays open for reads. */
  reopen(): Promise<void>
  close(): Promise<void>
}

export interface LevelIterator {
  /** The next entries; an empty list at the end. */
  next(): Promise<readonly (readonly [key: Buffer, value: Buffer])[]>
  close(): Promise<void>
}

interface KeyRange {
  readonly gte: Uint8Array
  readonly lt: Uint8Array
}

/** The most operations in one write. Each operation of a LevelDB batch takes time on the main thread. */
const GROUP_OPERATIONS = 1000

interface Waiter {
  resolve(): void
  reject(error: Error): void
}

interface BatchItem {
  readonly type: 'batch'
  readonly operations: readonly KvOperation[]
  readonly sync: boolean
  readonly waiter: Waiter
}

/** The queue contains writes, and reads that must see all earlier writes. */
type Item =
  BatchItem | { readonly type: 'clear'; readonly range: KeyRange; readonly waiter: Waiter } | { readonly type: 'read'; start(): void }

export class LevelKv implements Kv {
  readonly #database: LevelDb
  readonly #location: string
  readonly #whenFull: WhenFull | undefined
  readonly #queue = new Fifo<Item>()
  #isWriting = false
  #isClosed = false
  /** True if some written batches may not survive a power cut. */
  #hasUnsynced = false
  /** Error of the last write if it failed. Then a new log file is begun before the next write. */
  #failure: Error | undefined
  /** Number of reads under way in the database. */
  #readCount = 0
  #iteratorCount = 0
  /** Number of unsettled calls of `get` and of iterators. `close` waits for them. */
  #callCount = 0
  #quiet: (() => void) | undefined
  #idle: (() => void) | undefined

  constructor(database: LevelDb, location: string, whenFull: WhenFull | undefined) {
    this.#database = database
    this.#location = location
    this.#whenFull = whenFull
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    this.#checkOpen()
    return this.#call(() => this.#afterWrites(() => this.#read(() => this.#database.get(key))))
  }

  batch(operations: readonly KvOperation[], options: { readonly sync: boolean }): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#checkOpen()
      this.#push({ type: 'batch', operations, sync: options.sync, waiter: { resolve, reject } })
    })
  }

  clear(range: KeyRange): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#checkOpen()
      this.#push({ type: 'clear', range, waiter: { resolve, reject } })
    })
  }

  entries(range: KvRange): AsyncIterable<readonly [key: Buffer, value: Buffer]> {
    this.#checkOpen()
    const opening = this.#afterWrites(async () => {
      const iterator = this.#database.iterator(range)
      this.#iteratorCount++
      return iterator
    })
    opening.catch(() => {}) // The error is reported to the caller who iterates.
    return { [Symbol.asyncIterator]: () => this.#iterate(opening) }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    if (!this.#isIdle) await new Promise<void>(resolve => (this.#idle = resolve))
    await this.#database.close()
  }

  async *#iterate(opening: Promise<LevelIterator>): AsyncGenerator<readonly [key: Buffer, value: Buffer]> {
    const iterator = await opening
    try {
      for (;;) {
        const entries = await this.#call(() => this.#read(() => iterator.next()))
        if (entries.length === 0) return
        yield* entries
      }
    } finally {
      this.#iteratorCount--
      await iterator.close()
    }
  }

  get #isIdle(): boolean {
    return !this.#isWriting && this.#queue.length === 0 && this.#callCount === 0
  }

  /** Counts the call until it settles, so that `close` can wait for it. */
  async #call<T>(call: () => Promise<T>): Promise<T> {
    this.#callCount++
    try {
      return await call()
    } finally {
      this.#callCount--
      if (this.#isIdle) this.#idle?.()
    }
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    this.#readCount++
    try {
      return await read()
    } finally {
      if (--this.#readCount === 0) this.#quiet?.()
    }
  }

  /** Starts the read after all earlier writes have taken effect and before any later one. */
  #afterWrites<T>(read: () => Promise<T>): Promise<T> {
    if (!this.#isWriting) return read()
    return new Promise((resolve, reject) => {
      this.#queue.push({ type: 'read', start: () => void read().then(resolve, reject) })
    })
  }

  #push(item: Item): void {
    this.#queue.push(item)
    if (!this.#isWriting) this.#writeNext()
  }

  #writeNext(): void {
    let item = this.#queue.shift()
    for (; item?.type === 'read'; item = this.#queue.shift()) item.start()
    this.#isWriting = item !== undefined
    if (item === undefined) {
      if (this.#isIdle) this.#idle?.()
    } else if (item.type === 'batch') this.#writeGroup(item)
    else {
      const { range, waiter } = item
      this.#perform(() => this.#database.clear(range), { sync: false, waiters: [waiter] })
    }
  }

  #writeGroup(first: BatchItem): void {
    const batches = [first.operations]
    const waiters = [first.waiter]
    let { sync } = first
    let operationCount = first.operations.length
    for (;;) {
      const next = this.#queue.peek()
      if (next?.type !== 'batch' || operationCount + next.operations.length > GROUP_OPERATIONS) break
      this.#queue.shift()
      batches.push(next.operations)
      waiters.push(next.waiter)
      sync ||= next.sync
      operationCount += next.operations.length
    }
    this.#perform(() => this.#database.write(batches, { sync }), { sync, waiters })
  }

  #perform(write: () => Promise<void>, { sync, waiters }: { readonly sync: boolean; readonly waiters: readonly Waiter[] }): void {
    const isReady = this.#failure === undefined && !(sync && this.#hasUnsynced)
    const written = isReady ? write() : this.#prepare(sync).then(write)
    written.then(
      () => {
        this.#hasUnsynced = !sync
        for (const waiter of waiters) waiter.resolve()
        this.#writeNext()
      },
      async (error: Error) => {
        this.#failure = error
        if (isFullDisk(error) && (await this.#whenFull?.(error)) === true) return this.#perform(write, { sync, waiters })
        for (const waiter of waiters) waiter.reject(error)
        this.#writeNext()
      },
    )
  }

  /** Does what LevelDB needs before the next write; see the list at the top of this file. */
  async #prepare(sync: boolean): Promise<void> {
    if (this.#failure !== undefined) {
      if (!(await this.#database.beginLog())) await this.#reopen(this.#failure)
      this.#failure = undefined
      this.#hasUnsynced = false
    }
    if (sync && this.#hasUnsynced) await this.#database.syncLogs()
  }

  async #reopen(failure: Error): Promise<void> {
    // Reopening would end the open iterators. So this write fails, and the next one tries again.
    if (this.#iteratorCount > 0) throw failure
    if (this.#readCount > 0) await new Promise<void>(resolve => (this.#quiet = resolve))
    this.#quiet = undefined
    await this.#database.reopen()
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new EnvError('EBADF', `${this.#location} is closed`)
  }
}
