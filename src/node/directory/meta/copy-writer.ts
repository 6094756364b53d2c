// Keeps `meta.copy` (copy-file.ts) level with `meta`. Writes are appended. When the file has grown to twice its contents, a new one is
// written from `meta` and takes its place. The node does not need the copy to work: on a full disk it is deleted, and made again later.

import { type DiskFile, type Env, isFullDisk, type Kv } from '../../../env/env.ts'
import { flushFile, writeFile } from '../../../env/files.ts'
import { batchFrame, COPY_FILE, type Copy, entriesFrame, type Progress } from './copy-file.ts'

/** A hidden name, because a crash may leave this file. */
const UNFINISHED = '.meta.copy.new'
/** The file may be this much larger than twice its contents. A start reads all of it. */
const SLACK_BYTES = 256 * 1024
const FRAME_BYTES = 256 * 1024
/** Time after a full disk until the next attempt. */
const REST_MS = 10_000
/** As `#leftBytes`: nothing may be appended, because the file does not hold what `meta` holds. */
const OUTDATED = Number.NEGATIVE_INFINITY

interface Waiting {
  readonly frame: Buffer
  readonly sync: boolean
  resolve(): void
  reject(error: Error): void
}

export interface CopyWriterOptions {
  readonly directory: string
  readonly meta: Pick<Kv, 'entries'>
  /** The last write that was given to `meta`. */
  readonly progress: () => Progress
  /** The file as it was read, if it holds exactly what `meta` holds. */
  readonly found: Copy | undefined
}

export class CopyWriter {
  readonly #env: Env
  readonly #o: CopyWriterOptions
  readonly #queue: Waiting[] = []
  #file: DiskFile | undefined
  /** Bytes that may be appended before the file is written anew. Below 0, the next write does that. */
  #leftBytes = OUTDATED
  #restsUntil = Number.NEGATIVE_INFINITY
  #running: Promise<void> | undefined

  constructor(env: Env, o: CopyWriterOptions) {
    this.#env = env
    this.#o = o
    if (o.found?.sizeBytes === undefined) return
    this.#leftBytes = SLACK_BYTES - o.found.sizeBytes
    for (const [key, value] of o.found.entries) this.#leftBytes += 2 * (key.length + value.length)
  }

  /** Call it right after the write was given to `meta`. With `sync`, this write and all earlier ones are durable when it settles. */
  append(frame: Buffer, { sync }: { readonly sync: boolean }): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ frame, sync, resolve, reject })
      this.#running ??= this.#run()
    })
  }

  /** The file has a write that `meta` refused, so the next write makes a new file. */
  outdate(): void {
    this.#leftBytes = OUTDATED
  }

  async close(): Promise<void> {
    await this.#running
    await this.#closeFile()
  }

  async #run(): Promise<void> {
    while (this.#queue.length > 0) {
      const group = this.#queue.splice(0)
      try {
        await this.#store(group)
        for (const { resolve } of group) resolve()
      } catch (error) {
        this.outdate()
        for (const { reject } of group) reject(error as Error)
      }
    }
    this.#running = undefined
  }

  async #store(group: readonly Waiting[]): Promise<void> {
    if (this.#env.clock.now() < this.#restsUntil) return
    try {
      await (this.#leftBytes < 0 ? this.#rewrite(group) : this.#add(group))
    } catch (error) {
      if (!isFullDisk(error)) throw error
      await this.#giveUp(error)
    }
  }

  async #add(group: readonly Waiting[]): Promise<void> {
    const bytes = Buffer.concat(group.map(({ frame }) => frame))
    this.#leftBytes -= bytes.length
    this.#file ??= await this.#env.disk.open(this.#path(COPY_FILE), 'readWrite')
    await writeFile(this.#file, bytes)
    if (group.some(({ sync }) => sync)) await flushFile(this.#file)
  }

  /** The entries are those after the last write so far, so the new file holds every write that has waited. */
  async #rewrite(group: readonly Waiting[]): Promise<void> {
    const { disk } = this.#env
    const isLevel = this.#leftBytes !== OUTDATED
    const progress = this.#o.progress()
    this.#leftBytes = SLACK_BYTES
    const frames = await framesOf(this.#o.meta.entries({}))
    await this.#closeFile()
    await disk.remove(this.#path(UNFINISHED))
    const file = await disk.open(this.#path(UNFINISHED), 'create')
    try {
      await writeFile(file, Buffer.concat([...frames, batchFrame(progress, [])]))
      await flushFile(file)
      this.#leftBytes += file.size
    } finally {
      await file.close()
    }
    try {
      await disk.rename(this.#path(UNFINISHED), this.#path(COPY_FILE))
    } catch (error) {
      // Windows refuses it while another program, such as a backup, reads the old file. That one goes on for another while.
      if (!isLevel || isFullDisk(error)) throw error
      return this.#add(group)
    }
    await disk.syncDirectory(this.#o.directory)
  }

  /** A copy that lacks writes must not stay: the next start might restore `meta` from it. */
  async #giveUp(error: Error): Promise<void> {
    const { clock, disk, logger } = this.#env
    this.outdate()
    await this.#closeFile()
    for (const name of [UNFINISHED, COPY_FILE]) await disk.remove(this.#path(name))
    await disk.syncDirectory(this.#o.directory)
    const isAgain = clock.now() < this.#restsUntil + REST_MS
    logger.log(isAgain ? 'debug' : 'warn', 'gave up the copy of the metadata until the disk has space', { error: error.message })
    this.#restsUntil = clock.now() + REST_MS
  }

  async #closeFile(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.close()
  }

  #path(name: string): string {
    return `${this.#o.directory}/${name}`
  }
}

async function framesOf(entries: ReturnType<Kv['entries']>): Promise<Buffer[]> {
  const frames: Buffer[] = []
  const some: (readonly [key: Buffer, value: Buffer])[] = []
  let sizeBytes = 0
  for await (const entry of entries) {
    some.push(entry)
    sizeBytes += entry[0].length + entry[1].length
    if (sizeBytes < FRAME_BYTES) continue
    frames.push(entriesFrame(some.splice(0)))
    sizeBytes = 0
  }
  return [...frames, entriesFrame(some)]
}
