// `Disk` on the file system. Operations on names use fs.promises through the pool. `RealFile` reads and writes the contents.

import { constants, promises as fs } from 'node:fs'
import * as path from 'node:path'
import { type Clock, type DirectoryEntry, type Disk, type DiskFile, EnvError } from '../../env.ts'
import { envError } from '../errors.ts'
import { BlockSizes } from './block-sizes.ts'
import { RealFile } from './file.ts'
import { makeDirectory } from './make-directory.ts'
import { removeEntry, renameEntry, syncDirectory } from './names.ts'
import type { JobKind, Pool } from './pool.ts'
import { SecondCore } from './second-core.ts'

const FLAGS = {
  create: constants.O_CREAT | constants.O_EXCL | constants.O_RDWR,
  readWrite: constants.O_RDWR,
  read: constants.O_RDONLY,
} as const

/** A synchronous write that takes longer shows that the kernel is throttling writes. Then a pool thread should wait, not the event loop. */
const SLOW_WRITE_MS = 3
const BREAKER_MS = 100

/** Decides whether small writes may be synchronous. After a slow one, all writes go to the thread pool for BREAKER_MS. */
export class Breaker {
  readonly #clock: Clock
  #openUntil: number

  /** @param openUntil  no write is synchronous before this time */
  constructor(clock: Clock, openUntil = 0) {
    this.#clock = clock
    this.#openUntil = openUntil
  }

  allowsSync(): boolean {
    return this.#openUntil === 0 || this.#clock.now() >= this.#openUntil
  }

  /** Runs a synchronous write and measures its duration. */
  run<T>(write: () => T): T {
    const startedAt = this.#clock.now()
    try {
      return write()
    } finally {
      const endedAt = this.#clock.now()
      this.#openUntil = endedAt - startedAt > SLOW_WRITE_MS ? endedAt + BREAKER_MS : 0
    }
  }
}

export class RealDisk implements Disk {
  readonly #clock: Clock
  readonly #pool: Pool
  readonly #breaker: Breaker
  readonly #secondCore = new SecondCore()
  readonly #blockSizes = new BlockSizes()

  constructor(clock: Clock, pool: Pool, breaker: Breaker = new Breaker(clock)) {
    this.#clock = clock
    this.#pool = pool
    this.#breaker = breaker
  }

  withoutBlocking(): Disk {
    return new RealDisk(this.#clock, this.#pool, new Breaker(this.#clock, Number.POSITIVE_INFINITY))
  }

  open(path: string, mode: 'create' | 'readWrite' | 'read'): Promise<DiskFile> {
    const jobKind = this.#jobKindFor(path, 'name')
    const isUrgent = jobKind === 'urgent'
    return this.#call(jobKind, `open ${path}`, () =>
      RealFile.open(path, FLAGS[mode], {
        clock: this.#clock,
        pool: this.#pool,
        breaker: this.#breaker,
        secondCore: this.#secondCore,
        isUrgent,
      }),
    )
  }

  size(path: string): Promise<number> {
    return this.#call('read', `measure ${path}`, async () => {
      const stats = await fs.stat(path)
      if (stats.isDirectory()) throw new EnvError('EISDIR', `measure ${path}: it is a folder`)
      return stats.size
    })
  }

  writtenAt(path: string): Promise<number> {
    return this.#call('read', `date ${path}`, async () => Math.floor((await fs.stat(path)).mtimeMs))
  }

  list(path: string): Promise<DirectoryEntry[]> {
    return this.#call('read', `list ${path}`, async () => {
      const entries = await fs.readdir(path, { withFileTypes: true })
      return entries
        .map((entry): DirectoryEntry => ({ name: entry.name, kind: entry.isDirectory() ? 'directory' : 'file' }))
        .sort((a, b) => (a.name < b.name ? -1 : 1))
    })
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#call('name', `make directory ${path}`, () => makeDirectory(path))
  }

  rename(from: string, to: string): Promise<void> {
    return this.#call(this.#jobKindFor(to, 'name'), `rename ${from} to ${to}`, () => renameEntry(from, to))
  }

  async remove(target: string): Promise<void> {
    // Removes the entries one by one, so that other work of the pool can run in between.
    const kind = await this.#kind(target)
    if (kind === 'missing') return
    if (kind === 'directory') {
      for (const entry of await this.list(target).catch(unlessMissing)) await this.remove(path.join(target, entry.name))
    }
    await this.#call(this.#jobKindFor(target, 'unlink'), `remove ${target}`, () => removeEntry(target, kind)).catch(unlessMissing)
  }

  syncDirectory(path: string): Promise<void> {
    return this.#call(this.#jobKindFor(path, 'name', { isFolder: true }), `sync directory ${path}`, () => syncDirectory(path))
  }

  space(path: string): Promise<{ readonly totalBytes: number; readonly freeBytes: number }> {
    return this.#call('read', `measure the file system of ${path}`, async () => {
      const stats = await fs.statfs(path)
      const blockBytes = await this.#blockSizes.of(path, stats)
      return { totalBytes: stats.blocks * blockBytes, freeBytes: stats.bavail * blockBytes }
    })
  }

  #kind(target: string): Promise<'file' | 'directory' | 'missing'> {
    return this.#call(this.#jobKindFor(target, 'read'), `look at ${target}`, async () => {
      try {
        return (await fs.lstat(target)).isDirectory() ? 'directory' : 'file'
      } catch (error) {
        if (envError(error, '').code === 'ENOENT') return 'missing'
        throw error
      }
    })
  }

  #jobKindFor(target: string, usual: JobKind, { isFolder = false } = {}): JobKind {
    return this.#pool.urgentFolders.has(path.resolve(target, isFolder ? '.' : '..')) ? 'urgent' : usual
  }

  async #call<T>(jobKind: JobKind, doing: string, job: () => Promise<T>): Promise<T> {
    try {
      return await this.#pool.call(jobKind, job)
    } catch (error) {
      throw envError(error, doing)
    }
  }
}

function unlessMissing(error: unknown): [] {
  if (error instanceof EnvError && error.code === 'ENOENT') return []
  throw error
}
