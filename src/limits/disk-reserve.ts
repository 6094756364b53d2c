// The file `reserve` in the data directory has no content of value and is deleted when the disk is full.
// LevelDB writes a table when it opens, so without free space a node could not start, and nobody could ask it to delete anything.
// The file is created again when there is enough space.

import { type Disk, type Env, EnvError } from '../env/env.ts'
import { flushFile, isMissing, writeFile } from '../env/files.ts'

export const RESERVE_FILE = 'reserve'
/** Free space needed at the start: each of two databases writes out a buffer of 4 MiB, and its log. */
const SPACE_TO_START_BYTES = 24 * 1024 * 1024
const CHUNK_BYTES = 1024 * 1024
/** The reserve is created only if the free space is at least this multiple of its size, so that twice its size stays free. */
const FREE_SPACE_FACTOR = 3
/**
 * Time between two attempts after a failure.
 * The free space of a disk does not show a quota, so each attempt may use up the quota for a moment.
 */
const REST_MS = 60_000

/** Deletes the reserve if the disk is full. Called before anything in the directory is opened. */
export async function freeSpaceToStart(env: Env, directory: string): Promise<void> {
  try {
    const { freeBytes } = await env.disk.space(directory)
    if (freeBytes >= SPACE_TO_START_BYTES) return
  } catch (error) {
    if (isMissing(error)) return
    throw error
  }
  await giveUp(env, directory)
}

export class DiskReserve {
  readonly #env: Env
  readonly #directory: string
  readonly #sizeBytes: number
  #hasTried = false
  #restsUntil = 0
  /** Whether the file exists; undefined if that was not checked yet. */
  #isThere: boolean | undefined

  constructor(env: Env, o: { directory: string; sizeBytes: number }) {
    this.#env = env
    this.#directory = o.directory
    this.#sizeBytes = o.sizeBytes
  }

  /** True if no attempt to create the reserve was made yet. */
  get isWanted(): boolean {
    return this.#sizeBytes > 0 && this.#isThere === undefined && !this.#hasTried
  }

  /**
   * Deletes the reserve.
   * @returns true if that freed space
   */
  async release(): Promise<boolean> {
    if (this.#sizeBytes === 0 || this.#isThere === false) return false
    this.#isThere = false
    return giveUp(this.#env, this.#directory)
  }

  /**
   * Creates the reserve if there is enough space.
   * @param o.freeBytes  space in bytes that the reserve may use
   */
  async restore({ freeBytes }: { freeBytes: number }): Promise<void> {
    this.#hasTried = true
    const { clock, disk, random } = this.#env
    if (this.#sizeBytes === 0 || this.#isThere === true || clock.now() < this.#restsUntil) return
    if (freeBytes < FREE_SPACE_FACTOR * this.#sizeBytes) return
    const path = `${this.#directory}/${RESERVE_FILE}`
    try {
      if ((await sizeOf(disk, path)) !== this.#sizeBytes)
        await fill(disk, { path, sizeBytes: this.#sizeBytes, chunk: random.bytes(CHUNK_BYTES) })
      this.#isThere = true
    } catch (error) {
      // The node works without a reserve. The next attempt replaces an incomplete file.
      if (!(error instanceof EnvError)) throw error
      this.#restsUntil = clock.now() + REST_MS
      this.#env.logger.log('warn', 'failed to make the reserve on the disk', { path, error })
      await disk.remove(path).catch(() => {})
    }
  }
}

/** @returns true if the file existed */
async function giveUp({ disk, logger }: Env, directory: string): Promise<boolean> {
  const path = `${directory}/${RESERVE_FILE}`
  if ((await sizeOf(disk, path)) === undefined) return false
  await disk.remove(path)
  logger.log('warn', 'gave up the reserve: the disk is full', { path })
  return true
}

async function sizeOf(disk: Disk, path: string): Promise<number | undefined> {
  try {
    const file = await disk.open(path, 'read')
    const { size } = file
    await file.close()
    return size
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

/** Writes random bytes, because some file systems allocate no space for zeros. */
async function fill(disk: Disk, o: { path: string; sizeBytes: number; chunk: Buffer }): Promise<void> {
  await disk.remove(o.path)
  const file = await disk.open(o.path, 'create')
  try {
    for (let at = 0; at < o.sizeBytes; at += o.chunk.length) {
      const bytes = o.chunk.subarray(0, Math.min(o.chunk.length, o.sizeBytes - at))
      await writeFile(file, bytes, at)
    }
    await flushFile(file)
  } finally {
    await file.close()
  }
}
