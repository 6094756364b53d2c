// A folder as a store of objects: one file for each object, under its name. Several processes and machines may share it.
// An object is written into the folder `.partial`, synced, and then gets its name. So it is whole or absent, also after a power cut.
//
// The folder may be a network drive that hangs. So no call here is synchronous, and all folders together use at most one thread of the
// pool for writing and one for reading. The broker's own files keep the others.

import { randomUUID } from 'node:crypto'
import { constants, type Dirent, promises as fs } from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { EnvError } from '../../env.ts'
import {
  type ByteRange,
  checkName,
  checkRange,
  chunksOf,
  isObjectName,
  type ListedObject,
  type ListOptions,
  MAX_PAGE_OBJECTS,
  noSuchObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  type PutOptions,
  storeIsClosed,
} from '../../objects.ts'
import { Turnstile } from '../../turnstile.ts'
import { codeOf, envError, messageOf } from '../errors.ts'
import { makeDirectory } from '../storage/make-directory.ts'
import { removeEntry, renameEntry, syncDirectory } from '../storage/names.ts'
import { sharedPool } from '../storage/pool.ts'
import { syncPath } from '../storage/sync-path.ts'

const PARTIAL = '.partial'
/** A partial file that has not changed for so long belongs to a process that has died. */
const ABANDONED_MS = 24 * 60 * 60 * 1000
/** A large object is synced in steps of this size, so that no sync holds the thread for long. */
const SYNC_BYTES = 16 * 1024 * 1024
/** How `link` fails on file systems without hard links, such as exFAT and some network drives. */
const NO_LINKS: ReadonlySet<string | undefined> = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EISDIR', 'EINVAL'])
const THREADS = { data: new Turnstile(1), read: new Turnstile(1) } as const

export function openFolder(address: string): ObjectStore {
  if (address === '') throw new EnvError('EINVAL', 'the path of a store of objects is empty')
  try {
    return new FolderStore(path.resolve(/^file:\/\//i.test(address) ? fileURLToPath(address) : address))
  } catch (cause) {
    throw new EnvError('EINVAL', `${address} is not the address of a folder: ${messageOf(cause)}`, { cause })
  }
}

class FolderStore implements ObjectStore {
  readonly address: string
  #isClosed = false
  #hasRemovedAbandoned = false

  constructor(root: string) {
    this.address = root
  }

  async put(name: string, body: ObjectBody, { onlyIfAbsent = false }: PutOptions = {}): Promise<boolean> {
    checkName(name)
    const write = <T>(job: () => Promise<T>): Promise<T> => this.#call('data', `write ${name}`, job)
    const partial = path.join(this.address, PARTIAL, randomUUID())
    const sync = (): Promise<void> => write(() => syncPath(partial, { flags: constants.O_RDWR, call: 'fdatasync' }))
    try {
      await write(() => this.#prepare())
      const file = await write(() => fs.open(partial, 'wx'))
      try {
        let unsyncedBytes = 0
        for await (const chunk of chunksOf(body)) {
          await write(() => file.writeFile(chunk))
          unsyncedBytes += chunk.length
          if (unsyncedBytes < SYNC_BYTES) continue
          await sync()
          unsyncedBytes = 0
        }
        await sync()
      } finally {
        await onThread('data', () => file.close()).catch(error => Promise.reject(this.#error(error, `write ${name}`)))
      }
      return await write(() => this.#publish(partial, name, onlyIfAbsent))
    } finally {
      // A file that stays is removed as abandoned.
      await onThread('data', () => fs.unlink(partial)).catch(() => {})
    }
  }

  async get(name: string, range?: ByteRange): Promise<Buffer> {
    checkName(name)
    checkRange(range)
    const bytes = await this.#call('read', `read ${name}`, () => readRange(path.join(this.address, name), range).catch(unlessAbsent))
    if (bytes !== undefined) return bytes
    // Fails if the address is a file.
    await this.#call('read', `read ${name}`, () => fs.stat(`${this.address}${path.sep}.`).catch(unlessMissing))
    throw noSuchObject(this.address, name)
  }

  async list({ prefix, after = '', limit = MAX_PAGE_OBJECTS }: ListOptions): Promise<ObjectPage> {
    const objects: ListedObject[] = []
    for await (const object of this.#walk('', { prefix, after })) {
      if (objects.length === limit) return { objects, hasMore: true }
      objects.push(object)
    }
    return { objects, hasMore: false }
  }

  async delete(name: string): Promise<void> {
    checkName(name)
    await this.#call('data', `delete ${name}`, async () => {
      await removeEntry(path.join(this.address, name), 'file').catch(unlessAbsent)
      // Empty folders go too. The first one that is not empty ends the loop, and holds the change that must be durable.
      for (const folder of this.#foldersOf(name)) {
        const isGone = folder !== this.address && (await fs.rmdir(folder).then(() => true, isMissing))
        if (!isGone) return syncDirectory(folder).catch(unlessAbsent)
      }
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
  }

  /** Creates the store durably, unless it exists. */
  async #prepare(): Promise<void> {
    const partials = path.join(this.address, PARTIAL)
    const first = await makeDirectory(partials)
    for (let made = partials; first !== undefined && made.length >= first.length; made = path.dirname(made))
      await syncDirectory(path.dirname(made))
    if (this.#hasRemovedAbandoned) return
    this.#hasRemovedAbandoned = true
    for (const name of await fs.readdir(partials)) {
      const file = path.join(partials, name)
      const stats = await fs.stat(file).catch(unlessMissing)
      // The file may be another user's, and this write does not depend on it.
      if (stats !== undefined && Date.now() - stats.mtimeMs > ABANDONED_MS) await fs.unlink(file).catch(() => {})
    }
  }

  /** Gives a whole file its name, durably. */
  async #publish(partial: string, name: string, onlyIfAbsent: boolean): Promise<boolean> {
    const target = path.join(this.address, name)
    for (let attempt = 1; ; attempt++) {
      try {
        await makeDirectory(path.dirname(target))
        const isStored = onlyIfAbsent ? await linkIfAbsent(partial, target) : await renameEntry(partial, target).then(() => true)
        // Another process may have created the folders, and not synced them yet.
        for (const folder of this.#foldersOf(name)) await syncDirectory(folder)
        return isStored
      } catch (error) {
        // A `delete` of another process removes a folder that is still empty.
        if (!isMissing(error) || attempt === 5) throw error
      }
    }
  }

  /** The folder of an object and those above it, up to the store's own. */
  #foldersOf(name: string): string[] {
    const parts = name.split('/')
    return parts.map((_, depth) => path.join(this.address, ...parts.slice(0, depth))).reverse()
  }

  /** @param folder  empty, or a name that ends with '/' */
  async *#walk(folder: string, bounds: { readonly prefix: string; readonly after: string }): AsyncGenerator<ListedObject> {
    const { prefix, after } = bounds
    const look = <T>(job: () => Promise<T>): Promise<T | undefined> => this.#call('read', 'list objects', () => job().catch(unlessMissing))
    for (const name of (await look(() => namesIn(this.address, folder))) ?? []) {
      if (name.endsWith('/')) {
        const mayMatch = (name.startsWith(prefix) || prefix.startsWith(name)) && (name > after || after.startsWith(name))
        if (mayMatch) yield* this.#walk(name, bounds)
      } else if (name.startsWith(prefix) && name > after) {
        const stats = await look(() => fs.stat(path.join(this.address, name)))
        if (stats?.isFile()) yield { name, sizeBytes: stats.size }
      }
    }
  }

  #call<T>(lane: keyof typeof THREADS, doing: string, job: () => Promise<T>): Promise<T> {
    return onThread(lane, async () => {
      if (this.#isClosed) throw storeIsClosed(this.address)
      return job()
    }).catch(error => Promise.reject(this.#error(error, doing)))
  }

  #error(cause: unknown, doing: string): EnvError {
    const { code, message } = envError(cause, `cannot ${doing} in ${this.address}`)
    if (code === 'ENOTDIR' || code === 'EEXIST') return new EnvError('ENXIO', `${message}. A file stands where a folder must be`, { cause })
    // ENOENT is kept for missing objects.
    return new EnvError(code === 'ENOENT' ? 'EIO' : code === 'EPERM' || code === 'EROFS' ? 'EACCES' : code, message, { cause })
  }
}

async function onThread<T>(lane: keyof typeof THREADS, job: () => Promise<T>): Promise<T> {
  await THREADS[lane].enter()
  try {
    return await sharedPool().call(lane, job)
  } finally {
    THREADS[lane].leave()
  }
}

async function linkIfAbsent(from: string, to: string): Promise<boolean> {
  try {
    await fs.link(from, to)
    return true
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false
    if (!NO_LINKS.has(codeOf(error))) throw error
  }
  if ((await fs.stat(to).catch(unlessMissing)) !== undefined) return false
  await renameEntry(from, to)
  return true
}

async function readRange(filePath: string, range: ByteRange | undefined): Promise<Buffer> {
  if (range === undefined) return fs.readFile(filePath)
  const file = await fs.open(filePath, 'r')
  try {
    const { size } = await file.stat()
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(range.length, size - range.position)))
    let filled = 0
    while (filled < bytes.length) {
      const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, range.position + filled)
      if (bytesRead === 0) break
      filled += bytesRead
    }
    return bytes.subarray(0, filled)
  } finally {
    await file.close()
  }
}

/** The valid names in a folder of the store, sorted. Those of folders end with '/', so that they sort as their objects do. */
async function namesIn(root: string, folder: string): Promise<string[]> {
  const isFolder = async (entry: Dirent): Promise<boolean> =>
    entry.isSymbolicLink()
      ? (await fs.stat(path.join(root, folder, entry.name)).catch(unlessMissing))?.isDirectory() === true
      : entry.isDirectory()
  const names: string[] = []
  for (const entry of await fs.readdir(path.join(root, folder), { withFileTypes: true })) {
    const name = folder + entry.name
    if (isObjectName(name)) names.push((await isFolder(entry)) ? `${name}/` : name)
  }
  return names.sort()
}

function isMissing(error: unknown): boolean {
  return codeOf(error) === 'ENOENT'
}

function unlessMissing(error: unknown): undefined {
  if (!isMissing(error)) throw error
}

/** A name is no object either if it is a folder, or lies below a file. */
function unlessAbsent(error: unknown): undefined {
  if (codeOf(error) !== 'EISDIR' && codeOf(error) !== 'ENOTDIR') unlessMissing(error)
}
