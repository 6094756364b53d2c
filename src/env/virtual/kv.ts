// A simulated LevelDB, used through the production code in src/env/level-kv.ts. It loses the same records as LevelDB:
// those after a failed append, and unsynced ones, even if later records in a newer log file survive.

import { EnvError, type Kv, type KvOpenOptions, type KvOperation, type KvRange, type KvStore } from '../env.ts'
import { type LevelDb, type LevelIterator, LevelKv } from '../level-kv.ts'
import type { SimProcess } from './host.ts'
import type { SeededRandom } from './random.ts'
import type { SimStorage } from './storage.ts'
import type { StoreHistory } from './store-history.ts'

/** Share of failed synced writes that fail in the sync, after the append. */
const FAILED_SYNC_CHANCE = 0.3

interface StoreWorld {
  readonly process: SimProcess
  readonly storage: SimStorage
  readonly random: SeededRandom
}

export class SimKvStore implements KvStore {
  readonly #world: StoreWorld

  constructor(process: SimProcess, storage: SimStorage, random: SeededRandom) {
    this.#world = { process, storage, random }
  }

  open(path: string, options: KvOpenOptions = {}): Promise<Kv> {
    const { process, storage, random } = this.#world
    return new Promise((resolve, reject) => {
      process.onDisk({ type: 'flush', path }, random.between(1, 5), 'kv open', () => {
        try {
          const fault = storage.fault('openStore', path)
          if (fault !== undefined) throw fault
          const store = storage.store(path)
          if (store.contents.openedBy !== undefined) throw new EnvError('ELOCKED', `open ${path}: it is open already`)
          store.opened()
          resolve(new LevelKv(new SimLevelDb(this.#world, store, path), path, options.whenFull))
        } catch (error) {
          reject(error)
        }
      })
    })
  }
}

class SimLevelDb implements LevelDb {
  readonly #world: StoreWorld
  readonly #store: StoreHistory
  readonly #path: string
  /** If set, every write is refused with this error until the store is reopened. */
  #stuckError: EnvError | undefined

  constructor(world: StoreWorld, store: StoreHistory, path: string) {
    this.#world = world
    this.#store = store
    this.#path = path
    store.contents.openedBy = this
  }

  get(key: Uint8Array): Promise<Buffer | undefined> {
    const value = this.#store.contents.get(key)
    return this.#after('read', () => value)
  }

  iterator(range: KvRange): LevelIterator {
    let left = this.#store.contents.range(range)
    return {
      next: () =>
        this.#after('read', () => {
          const entries = left
          left = []
          return entries
        }),
      close: () => Promise.resolve(),
    }
  }

  write(batches: readonly (readonly KvOperation[])[], { sync }: { readonly sync: boolean }): Promise<void> {
    return this.#append(batches.flat(), sync)
  }

  clear(range: { readonly gte: Uint8Array; readonly lt: Uint8Array }): Promise<void> {
    return this.#append(this.#store.contents.clearing(range), false)
  }

  syncLogs(): Promise<void> {
    const number = this.#store.lastNumber
    return this.#after('sync', () => this.#store.makeDurable(number))
  }

  beginLog(): Promise<boolean> {
    if (this.#stuckError !== undefined) return this.#after('read', () => false)
    const log = this.#store.beginLog()
    return this.#after('sync', () => this.#writeTable(log))
  }

  reopen(): Promise<void> {
    return this.#after('sync', () => {
      const fault = this.#world.storage.tableFault(this.#path)
      if (fault !== undefined) throw fault
      this.#store.opened()
      this.#stuckError = undefined
    })
  }

  close(): Promise<void> {
    return this.#after('write', () => {
      if (this.#store.contents.openedBy === this) this.#store.contents.openedBy = undefined
    })
  }

  #append(operations: readonly KvOperation[], sync: boolean): Promise<void> {
    const { process, storage, random } = this.#world
    for (const operation of operations) {
      const bytes = Buffer.from(operation.type === 'put' ? operation.value : operation.key)
      process.world.trace.bytes(bytes)
      process.work('byte', bytes.length)
    }
    const fault = this.#stuckError ?? storage.fault('batch', this.#path)
    if (fault !== undefined) {
      if (fault !== this.#stuckError) this.#writeFailed(operations, { fault, isSync: sync && random.chance(FAILED_SYNC_CHANCE) })
      return this.#after(sync ? 'sync' : 'write', () => {
        throw fault
      })
    }
    const { newLogChance, tableMs } = process.world.options
    if (random.chance(newLogChance)) {
      const log = this.#store.beginLog()
      const [least, most] = tableMs
      const delayMs = random.between(least, most) * process.host.diskSlowness
      process.onDisk({ type: 'flush', path: this.#path }, delayMs, 'kv table', () => void this.#writeTable(log))
    }
    const number = this.#store.apply(operations)
    return this.#after(sync ? 'sync' : 'write', () => {
      this.#store.completed(number)
      if (sync) this.#store.synced(number)
    })
  }

  #writeFailed(operations: readonly KvOperation[], { fault, isSync }: { readonly fault: EnvError; readonly isSync: boolean }): void {
    if (isSync) {
      this.#store.syncFailed(operations)
      this.#stuckError = fault
    } else this.#store.appendFailed()
  }

  /** @returns false if the disk had no space for the table */
  #writeTable(log: number): boolean {
    this.#stuckError ??= this.#world.storage.tableFault(this.#path)
    if (this.#stuckError === undefined) this.#store.tableWritten(log)
    return this.#stuckError === undefined
  }

  /** Runs `action` after the time that such an operation takes. */
  #after<T>(kind: 'read' | 'write' | 'sync', action: () => T): Promise<T> {
    const { process, random } = this.#world
    const { readMs, writeMs, flushMs } = process.world.options
    const [least, most] = { read: readMs, write: writeMs, sync: flushMs }[kind]
    const { diskSlowness, flushDelayMs } = process.host
    return new Promise((resolve, reject) => {
      const delayMs = random.between(least, most) * diskSlowness + (kind === 'sync' ? flushDelayMs : 0)
      process.onDisk({ type: kind === 'sync' ? 'flush' : kind, path: this.#path }, delayMs, `kv ${kind}`, () => {
        try {
          resolve(action())
        } catch (error) {
          reject(error)
        }
      })
    })
  }
}
