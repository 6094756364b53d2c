// A quarantine for damaged bytes and for folders of unknown logs, in `<logs>/set-aside/<n>/<name>`. Only an operator deletes them.
// Once the quarantine reaches log.set.aside.max.bytes, copies into it fail as on a full disk. The damaged log then stays untouched.

import type { DirectoryEntry, Disk, DiskFile } from '../../env/env.ts'
import { EnvError, isFullDisk } from '../../env/env.ts'
import { flushFile, isMissing, writeFile } from '../../env/files.ts'
import type { Segment } from '../segments/segment.ts'

export const SET_ASIDE = 'set-aside'
export const SET_ASIDE_ADVICE = 'ottla set-aside list'

const COPY_BYTES = 1024 * 1024

export class SetAside {
  readonly #disk: Disk
  readonly #root: string
  readonly #maxBytes: number
  #next: number | undefined

  /** @param maxBytes  size limit of `logs/set-aside`. Once it is reached, no more records are copied there */
  constructor(disk: Disk, logsDirectory: string, maxBytes = Number.POSITIVE_INFINITY) {
    this.#disk = disk
    this.#root = `${logsDirectory}/${SET_ASIDE}`
    this.#maxBytes = maxBytes
  }

  sizeBytes(): Promise<number> {
    return sizeOfFolder(this.#disk, this.#root)
  }

  /**
   * Copies the end of a log into a new folder: the first of these segments from `position` on, the others whole. The copy is durable when
   * this resolves. If the disk is full, the partial copy is deleted.
   * @param name  the name of the log's folder
   * @returns the new folder
   */
  async copyEnd(name: string, segments: readonly Segment[], position: number): Promise<string> {
    const heldBytes = await this.sizeBytes()
    if (heldBytes >= this.#maxBytes) {
      const advice = 'Inspect it with `ottla set-aside list`, and clear it with `ottla set-aside empty`'
      throw new EnvError('EDQUOT', `${this.#root} holds ${heldBytes} bytes, and log.set.aside.max.bytes is ${this.#maxBytes}. ${advice}`)
    }
    const parent = await this.#number()
    const folder = `${parent}/${name}`
    const fromOf = (segment: Segment) => (segment === segments[0] ? position : 0)
    let sizeBytes = 0
    for (const segment of segments) sizeBytes += (await segment.use(async file => file.size)) - fromOf(segment)
    const { freeBytes } = await this.#disk.space(parentOf(this.#root))
    if (freeBytes < sizeBytes) {
      throw new EnvError('ENOSPC', `ENOSPC: cannot copy ${sizeBytes} bytes to ${folder}: the disk has only ${freeBytes} bytes free`)
    }
    await this.#wholeOrNothing(parent, async () => {
      await this.#disk.makeDirectory(folder)
      for (const segment of segments) {
        const from = fromOf(segment)
        const to = `${folder}/${segment.fileName}${segment === segments[0] ? `.from-${from}` : ''}`
        await segment.use(async file => {
          if (file.size > from) await copyFile(this.#disk, file, { position: from, to })
        })
      }
      await this.finish(folder)
    })
    return folder
  }

  /** Creates a new folder under `set-aside` as a target for `moveFile`. @param name  the name of the log's folder */
  async makeFolder(name: string): Promise<string> {
    const parent = await this.#number()
    const folder = `${parent}/${name}`
    await this.#wholeOrNothing(parent, () => this.#disk.makeDirectory(folder))
    await this.finish(folder)
    return folder
  }

  /** Moves a whole folder into `set-aside`, durably. @returns its new path */
  async moveDirectory(path: string): Promise<string> {
    const parent = await this.#number()
    const to = `${parent}/${path.slice(path.lastIndexOf('/') + 1)}`
    await this.#wholeOrNothing(parent, async () => {
      await this.#disk.makeDirectory(parent)
      await this.#disk.rename(path, to)
    })
    await this.#syncParents(parent)
    await this.#disk.syncDirectory(parentOf(path))
    return to
  }

  async moveFile(path: string, folder: string): Promise<void> {
    await this.#disk.rename(path, `${folder}/${path.slice(path.lastIndexOf('/') + 1)}`)
  }

  /** Syncs the folder and its parents, so that the files in it survive a crash. */
  async finish(folder: string): Promise<void> {
    await this.#disk.syncDirectory(folder)
    await this.#syncParents(parentOf(folder))
  }

  /** Runs `work`, which fills the new folder `parent`. If the disk is full, the folder is deleted, and the next try makes another one. */
  async #wholeOrNothing(parent: string, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (isFullDisk(error)) await this.#disk.remove(parent)
      throw error
    }
  }

  async #syncParents(numbered: string): Promise<void> {
    await this.#disk.syncDirectory(numbered)
    await this.#disk.syncDirectory(this.#root)
    await this.#disk.syncDirectory(parentOf(this.#root))
  }

  async #number(): Promise<string> {
    if (this.#next === undefined) {
      const names = await listIfThere(this.#disk, this.#root)
      // Logs are opened concurrently, so another call may have set `#next` during the await.
      this.#next ??= Math.max(0, ...names.map(({ name }) => Number(name)).filter(Number.isInteger)) + 1
    }
    return `${this.#root}/${this.#next++}`
  }
}

/** Renames a damaged database of the data directory, durably. @returns its new name, such as `index.damaged-1` */
export async function setAsideDatabase(disk: Disk, directory: string, name: 'index' | 'meta'): Promise<string> {
  const names = new Set((await disk.list(directory)).map(entry => entry.name))
  let number = 1
  while (names.has(`${name}.damaged-${number}`)) number++
  await disk.rename(`${directory}/${name}`, `${directory}/${name}.damaged-${number}`)
  await disk.syncDirectory(directory)
  return `${name}.damaged-${number}`
}

/** Copies a file from `position` on, and flushes the copy. */
export async function copyFile(disk: Disk, file: DiskFile, { position, to }: { position: number; to: string }): Promise<void> {
  const copy = await disk.open(to, 'create')
  try {
    for (let at = position; at < file.size;) {
      const bytes = await file.read(at, COPY_BYTES)
      if (bytes.length === 0) break
      await writeFile(copy, bytes)
      at += bytes.length
    }
    await flushFile(copy)
  } finally {
    await copy.close()
  }
}

/** Bytes of all files below the folder. Files that somebody deletes meanwhile, or that cannot be read, do not count. */
export async function sizeOfFolder(disk: Disk, path: string): Promise<number> {
  let sizeBytes = 0
  for (const entry of await disk.list(path).catch(orElse([]))) sizeBytes += await sizeOfEntry(disk, path, entry)
  return sizeBytes
}

/** Size in bytes of one file or subfolder of `folder`; 0 if it cannot be read. */
export function sizeOfEntry(disk: Disk, folder: string, { name, kind }: DirectoryEntry): Promise<number> {
  const path = `${folder}/${name}`
  return kind === 'directory' ? sizeOfFolder(disk, path) : disk.size(path).catch(orElse(0))
}

function orElse<T>(value: T): (error: unknown) => T {
  return error => {
    if (!(error instanceof EnvError)) throw error
    return value
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'))
}

export async function listIfThere(disk: Disk, path: string): ReturnType<Disk['list']> {
  try {
    return await disk.list(path)
  } catch (error) {
    if (isMissing(error)) return []
    throw error
  }
}
