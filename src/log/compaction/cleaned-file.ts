// The `.cleaned` file to which compaction writes the records that it keeps. It becomes the segment that replaces the old ones.

import { type Disk, type DiskFile, EnvError } from '../../env/env.ts'
import { flushFile } from '../../env/files.ts'
import * as batch from '../../protocol/batch.ts'
import type { LogDirectory } from '../directory/log-directory.ts'
import type { Segment } from '../segments/segment.ts'
import { cleanedFileName } from './swap.ts'

/** The file is flushed each time it has grown by this much: one large flush at the end would delay the flushes of producers. */
const FLUSH_BYTES = 8 * 1024 * 1024

export class CleanedFile {
  readonly segment: Segment
  readonly #disk: Disk
  readonly #path: string
  readonly #file: DiskFile
  #chunks: Buffer[] = []
  #chunkBytes = 0
  #writtenBytes = 0
  #unflushedBytes = 0
  /** The current run of adjacent unchanged batches in the read buffer. They are written as one chunk. */
  #run: { readonly bytes: Buffer; readonly start: number; end: number } | undefined

  /** Creates the `.cleaned` file, and replaces any leftover of the same name. @throws EnvError */
  static async create(directory: LogDirectory, baseOffset: number): Promise<CleanedFile> {
    const path = `${directory.path}/${cleanedFileName(baseOffset)}`
    await directory.disk.remove(path)
    return new CleanedFile(directory, { baseOffset, path, file: await directory.disk.open(path, 'create') })
  }

  private constructor(directory: LogDirectory, o: { baseOffset: number; path: string; file: DiskFile }) {
    this.segment = directory.segment(o.baseOffset)
    this.#disk = directory.disk
    this.#path = o.path
    this.#file = o.file
  }

  /** Adds the unchanged batch at `p`. Its bytes must stay as they are until `write` has settled. */
  keep(b: Buffer, p: number, size: number): void {
    this.segment.append(b, p, size)
    if (this.#run?.bytes === b && this.#run.end === p) this.#run.end += size
    else {
      this.#endRun()
      this.#run = { bytes: b, start: p, end: p + size }
    }
  }

  /** Adds a rewritten batch. */
  add(b: Buffer): void {
    this.segment.append(b, 0, batch.batchSize(b, 0))
    this.#endRun()
    this.#push(b)
  }

  /** Writes the batches added since the last call. @returns how many bytes. @throws EnvError */
  async write(): Promise<number> {
    this.#endRun()
    const [chunks, bytes, position] = [this.#chunks, this.#chunkBytes, this.#writtenBytes]
    if (bytes === 0) return 0
    this.#chunks = []
    this.#chunkBytes = 0
    this.#writtenBytes += bytes
    await new Promise<void>((resolve, reject) => this.#file.write(chunks, position, error => (error ? reject(error) : resolve())))
    this.#unflushedBytes += bytes
    if (this.#unflushedBytes >= FLUSH_BYTES) await this.#flush()
    return bytes
  }

  /** Writes the remaining batches, then flushes and closes the file. Its directory entry is not synced yet. */
  async finish(): Promise<Segment> {
    await this.write()
    await this.#flush()
    await this.#file.close()
    const { segment } = this
    segment.writtenBytes = segment.flushedBytes = segment.sizeBytes
    segment.exists = true
    return segment
  }

  /** Deletes the file. If that fails, the next opening of the log does it. */
  async discard(): Promise<void> {
    try {
      await this.#file.close()
      await this.#disk.remove(this.#path)
    } catch (error) {
      if (!(error instanceof EnvError)) throw error
    }
  }

  async #flush(): Promise<void> {
    this.#unflushedBytes = 0
    await flushFile(this.#file)
  }

  #endRun(): void {
    const run = this.#run
    this.#run = undefined
    if (run !== undefined) this.#push(run.bytes.subarray(run.start, run.end))
  }

  #push(bytes: Buffer): void {
    this.#chunks.push(bytes)
    this.#chunkBytes += bytes.length
  }
}
