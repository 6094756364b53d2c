// A disk in memory. Like a real disk, it outlives the node: pass the same one to the next node's environment.

import { type Clock, type DirectoryEntry, type Disk, type DiskFile, EnvError } from '../env.ts'
import { KeptStorage, later, type MemoryStorage } from './storage.ts'
import type { FileNode } from './tree.ts'

/** Total space that `space` reports, in bytes. */
const TOTAL_BYTES = 2 ** 40

export class MemoryDisk implements Disk {
  /** Shared with the key-value stores of the same environment, whose folders are on this disk. */
  readonly storage: MemoryStorage
  readonly #clock: Clock

  constructor(clock: Clock, storage: MemoryStorage = new KeptStorage()) {
    this.#clock = clock
    this.storage = storage
  }

  open(path: string, mode: 'create' | 'readWrite' | 'read'): Promise<DiskFile> {
    return later(
      this.#clock,
      () => new MemoryFile(this.#clock, this.storage, { node: this.storage.tree.openFile(path, mode), path, readOnly: mode === 'read' }),
    )
  }

  size(path: string): Promise<number> {
    return later(this.#clock, () => this.storage.tree.openFile(path, 'read').bytes.size)
  }

  writtenAt(path: string): Promise<number> {
    return later(this.#clock, () => this.storage.tree.openFile(path, 'read').writtenAtMs)
  }

  list(path: string): Promise<DirectoryEntry[]> {
    return later(this.#clock, () => this.storage.tree.list(path))
  }

  makeDirectory(path: string): Promise<void> {
    return later(this.#clock, () => void this.storage.tree.makeDirectory(path))
  }

  rename(from: string, to: string): Promise<void> {
    return later(this.#clock, () => this.storage.tree.rename(from, to))
  }

  remove(path: string): Promise<void> {
    return later(this.#clock, () => this.storage.tree.remove(path))
  }

  syncDirectory(path: string): Promise<void> {
    return later(this.#clock, () => this.storage.syncDirectory(this.storage.tree.directory(path, 'sync directory')))
  }

  space(path: string): Promise<{ readonly totalBytes: number; readonly freeBytes: number }> {
    return later(this.#clock, () => {
      this.storage.tree.directory(path, 'measure the file system of')
      return { totalBytes: TOTAL_BYTES, freeBytes: TOTAL_BYTES - this.storage.tree.usedBytes() }
    })
  }
}

class MemoryFile implements DiskFile {
  readonly #clock: Clock
  readonly #storage: MemoryStorage
  readonly #node: FileNode
  readonly #path: string
  readonly #readOnly: boolean
  #closed = false

  constructor(clock: Clock, storage: MemoryStorage, o: { node: FileNode; path: string; readOnly: boolean }) {
    this.#clock = clock
    this.#storage = storage
    this.#node = o.node
    this.#path = o.path
    this.#readOnly = o.readOnly
  }

  get size(): number {
    return this.#node.bytes.size
  }

  write(chunks: readonly Uint8Array[], position: number, done: (error?: EnvError) => void): void {
    const refusal = this.#refusal('write to', this.#readOnly)
    if (refusal === undefined) {
      this.#storage.write(this.#node, chunks, position)
      this.#node.writtenAtMs = this.#clock.wallTime()
    }
    this.#clock.turn(() => done(refusal))
  }

  flush(done: (error?: EnvError) => void): void {
    const refusal = this.#refusal('flush', false)
    if (refusal === undefined) this.#storage.flush(this.#node)
    this.#clock.turn(() => done(refusal))
  }

  read(position: number, length: number, into?: Buffer): Promise<Buffer> {
    return later(this.#clock, () => {
      const refusal = this.#refusal('read', false)
      if (refusal !== undefined) throw refusal
      return this.#node.bytes.read(position, length, into)
    })
  }

  truncate(size: number): Promise<void> {
    return later(this.#clock, () => {
      const refusal = this.#refusal('truncate', this.#readOnly)
      if (refusal !== undefined) throw refusal
      this.#storage.truncate(this.#node, size)
    })
  }

  close(): Promise<void> {
    this.#closed = true
    return new Promise(resolve => this.#clock.turn(resolve))
  }

  #refusal(doing: string, readOnly: boolean): EnvError | undefined {
    if (this.#closed) return new EnvError('EBADF', `${doing} ${this.#path}: the file is closed`)
    return readOnly ? new EnvError('EBADF', `${doing} ${this.#path}: it is open for reading only`) : undefined
  }
}
