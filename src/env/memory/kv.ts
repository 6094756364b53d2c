// Key-value stores in memory. Like the disk, they outlive the node. Each store belongs to a folder of the tree and moves with it.

import { type Clock, EnvError, type Kv, type KvOperation, type KvRange, type KvStore } from '../env.ts'
import { later, type MemoryStorage, type MemoryStore } from './storage.ts'

export class MemoryKvStore implements KvStore {
  readonly #clock: Clock
  readonly #storage: MemoryStorage

  constructor(clock: Clock, storage: MemoryStorage) {
    this.#clock = clock
    this.#storage = storage
  }

  open(path: string): Promise<Kv> {
    return later(this.#clock, () => {
      const store = this.#storage.store(path)
      if (store.contents.openedBy !== undefined) throw new EnvError('ELOCKED', `open ${path}: it is open already`)
      store.opened()
      return new MemoryKv(this.#clock, store, path)
    })
  }
}

class MemoryKv implements Kv {
  readonly #clock: Clock
  readonly #store: MemoryStore
  readonly #path: string

  constructor(clock: Clock, store: MemoryStore, path: string) {
    this.#clock = clock
    this.#store = store
    this.#path = path
    store.contents.openedBy = this
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    this.#checkOpen()
    const value = this.#store.contents.get(key)
    await this.#turn()
    return value
  }

  async batch(operations: readonly KvOperation[], options: { readonly sync: boolean }): Promise<void> {
    this.#checkOpen()
    this.#store.write(operations, options)
    await this.#turn()
  }

  entries(range: KvRange): AsyncIterable<readonly [key: Buffer, value: Buffer]> {
    this.#checkOpen()
    return delayed(this.#store.contents.range(range), () => this.#turn())
  }

  async clear(range: { readonly gte: Uint8Array; readonly lt: Uint8Array }): Promise<void> {
    this.#checkOpen()
    this.#store.write(this.#store.contents.clearing(range), { sync: false })
    await this.#turn()
  }

  async close(): Promise<void> {
    if (this.#store.contents.openedBy === this) this.#store.contents.openedBy = undefined
    await this.#turn()
  }

  #turn(): Promise<void> {
    return new Promise(resolve => this.#clock.turn(resolve))
  }

  #checkOpen(): void {
    if (this.#store.contents.openedBy !== this) throw new EnvError('EBADF', `${this.#path} is closed`)
  }
}

/** Yields the entries after `wait`, as the completion rule in src/env/env.ts requires. */
async function* delayed<T>(entries: readonly T[], wait: () => Promise<void>): AsyncGenerator<T> {
  await wait()
  yield* entries
}
