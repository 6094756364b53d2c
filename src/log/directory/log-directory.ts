// The storage of one log: its folder, and its entries in the `meta` and `index` databases. The folder holds the segment files and
// `partition.metadata`, which has the topic id in Kafka's format. That id, and not the folder's name, decides which log owns the folder.
// Nothing is created before the first append, so an unused partition has no files.

import type { DirectoryEntry, Disk, DiskFile, Logger, Random } from '../../env/env.ts'
import { flushFile, isMissing, isOfOtherKind, writeFile } from '../../env/files.ts'
import { isUuid, type Uuid } from '../../util/uuid.ts'
import type { Catalog } from '../segments/catalog.ts'
import { type Edition, newHistory } from '../segments/edition.ts'
import type { OpenSegments } from '../segments/open-segments.ts'
import { Segment, type SegmentPlace } from '../segments/segment.ts'
import type { DurableState, EditionOffsets } from './durable-state.ts'
import type { SetAside } from './set-aside.ts'

const IDENTITY_FILE = 'partition.metadata'
const MAX_IDENTITY_BYTES = 1024

export interface LogDirectoryOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly random: Random
  /** The parent folder of all partition folders. */
  readonly logsDirectory: string
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly catalog: Catalog
  readonly durable: DurableState
  readonly setAside: SetAside
  readonly open: OpenSegments
  readonly indexIntervalBytes: number
  readonly folderName: string
  /** False if the folder is known not to exist. If true, `identify` checks the disk. */
  readonly folderExists: boolean
}

export class LogDirectory implements SegmentPlace {
  readonly disk: Disk
  readonly logger: Logger
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly catalog: Catalog
  readonly durable: DurableState
  readonly setAside: SetAside
  readonly open: OpenSegments
  readonly indexIntervalBytes: number
  readonly folderName: string
  readonly path: string
  /** Names of the files that `identify` found in the folder. */
  fileNames: readonly string[] | undefined
  /** Subfolders that `identify` found in the log's folder. A healthy log has none. */
  folderNames: readonly string[] = []
  readonly #logsDirectory: string
  readonly #random: Random
  /** The new `partition.metadata` file. It stays open until it is flushed. */
  #identity: DiskFile | undefined
  #folder: 'unknown' | 'missing' | 'ours'

  constructor(o: LogDirectoryOptions) {
    this.disk = o.disk
    this.logger = o.logger
    this.topic = o.topic
    this.topicId = o.topicId
    this.partition = o.partition
    this.catalog = o.catalog
    this.durable = o.durable
    this.setAside = o.setAside
    this.open = o.open
    this.indexIntervalBytes = o.indexIntervalBytes
    this.folderName = o.folderName
    this.#logsDirectory = o.logsDirectory
    this.#random = o.random
    o.catalog.edition = newHistory(o.random)
    this.path = `${o.logsDirectory}/${this.folderName}`
    this.#folder = o.folderExists ? 'unknown' : 'missing'
  }

  segment(baseOffset: number, jitterMs = 0): Segment {
    return new Segment(this, baseOffset, jitterMs)
  }

  /** The log's name, for the logger. */
  get name(): { topic: string; partition: number } {
    return { topic: this.topic, partition: this.partition }
  }

  /** The folder exists and belongs to this log. */
  get exists(): boolean {
    return this.#folder === 'ours'
  }

  /** Skips the check of the folder's topic id. Recovery calls this after a clean shutdown, if all segments have their expected sizes. */
  trustFolder(): void {
    this.#folder = 'ours'
  }

  /**
   * Durably stores a new edition (version) of the log's files before a truncation, so that older entries in the index database are stale.
   * @param keptEndOffset  the records below this offset survive the truncation; undefined if none do, or if that is unknown
   */
  beginHistory(keptEndOffset: number | undefined, offsets: EditionOffsets): Promise<void> {
    const after = keptEndOffset === undefined ? undefined : { edition: this.catalog.edition, keptEndOffset }
    return this.#begin(newHistory(this.#random, after), offsets)
  }

  /** Durably stores a new edition (version) of the log's files before compaction replaces any, so that old index entries are stale. */
  beginRewrite(offsets: EditionOffsets): Promise<void> {
    const { edition } = this.catalog
    return this.#begin({ ...edition, rewrites: edition.rewrites + 1 }, offsets)
  }

  async #begin(edition: Edition, offsets: EditionOffsets): Promise<void> {
    await this.durable.setEdition(edition, offsets)
    this.catalog.edition = edition
  }

  /**
   * Durably flags the log as damaged, and clears its entries in the index database. Call it before truncating the damage. In the opposite
   * order, a crash in between would leave a log that has lost records but looks healthy.
   */
  async markDamaged(localStartOffset: number): Promise<void> {
    await this.durable.setMark('damaged', true)
    await this.durable.setLocalStartOffset(localStartOffset)
    await this.beginHistory(undefined, { flushedTo: 0 })
    await this.catalog.clear()
  }

  /** Finds out whether the folder exists and belongs to this log. */
  async identify(): Promise<'ours' | 'foreign' | 'missing'> {
    if (this.#folder !== 'unknown') return this.#folder
    const entries = await entriesIn(this.disk, this.path)
    if (entries === 'missing') this.#folder = 'missing'
    if (entries === 'missing' || entries === 'foreign') return entries
    this.fileNames = entries.filter(({ kind }) => kind === 'file').map(({ name }) => name)
    this.folderNames = entries.filter(({ kind }) => kind === 'directory').map(({ name }) => name)
    if ((await readIdentity(this.disk, this.path)) !== this.topicId) return 'foreign'
    this.#folder = 'ours'
    return 'ours'
  }

  /**
   * Repairs `partition.metadata` if just one byte is wrong. Topic ids are random, so another topic's id would differ in more bytes.
   * @returns whether the folder belongs to this log now
   */
  async repairIdentity(): Promise<boolean> {
    const [found, wanted] = [await identityIn(this.disk, this.path), this.#identityBytes]
    if (found?.length !== wanted.length || wanted.filter((byte, i) => byte !== found[i]).length > 1) return false
    const file = await this.disk.open(`${this.path}/${IDENTITY_FILE}`, 'readWrite')
    try {
      await writeFile(file, wanted, 0)
      await flushFile(file)
    } finally {
      await file.close()
    }
    this.#folder = 'ours'
    this.logger.log('warn', 'repaired the damaged topic id of a log', { ...this.name, file: IDENTITY_FILE })
    return true
  }

  get #identityBytes(): Buffer {
    return Buffer.from(`version: 0\ntopic_id: ${this.topicId}\n`)
  }

  /** Moves the folder to `logs/set-aside`, because it has this log's name but not its topic id. */
  async setAsideFolder(): Promise<void> {
    const isOfOther = (await readIdentity(this.disk, this.path)) !== undefined
    const to = await this.setAside.moveDirectory(this.path)
    this.#folder = 'missing'
    const event = isOfOther ? 'set aside a folder of another topic' : `set aside a folder whose ${IDENTITY_FILE} is missing or damaged`
    this.logger.log('warn', event, { ...this.name, to })
  }

  /** Creates the folder and its `partition.metadata`. `syncDirectory` makes them durable later. */
  async prepare(): Promise<void> {
    const found = await this.identify()
    if (found === 'ours') return
    if (found === 'foreign') await this.setAsideFolder()
    await this.disk.makeDirectory(this.path)
    const path = `${this.path}/${IDENTITY_FILE}`
    const file = await this.disk.open(path, 'create')
    try {
      await writeFile(file, this.#identityBytes)
    } catch (error) {
      // On a full disk the file can be created, but not written. It is deleted, so that the next try can create it.
      await file.close()
      await this.disk.remove(path)
      throw error
    }
    this.#identity = file
    this.#folder = 'ours'
  }

  /**
   * Syncs the log's folder, so that new files survive a crash. For the log's first segment, it also syncs `partition.metadata` and the
   * parent folder, and then stores the flag `created`.
   */
  async syncDirectory(isFirst: boolean): Promise<void> {
    const identity = this.#identity ?? (isFirst ? await this.disk.open(`${this.path}/${IDENTITY_FILE}`, 'readWrite') : undefined)
    this.#identity = undefined
    const folder = identity === undefined ? Promise.resolve() : flushFile(identity).then(() => identity.close())
    await Promise.all([folder, this.disk.syncDirectory(this.path)])
    if (!isFirst) return
    await this.disk.syncDirectory(this.#logsDirectory)
    await this.durable.setCreated(this.catalog.edition)
  }
}

/** Lists a folder. Returns 'foreign' if the path exists but is not a folder. */
async function entriesIn(disk: Disk, directory: string): Promise<readonly DirectoryEntry[] | 'missing' | 'foreign'> {
  try {
    return await disk.list(directory)
  } catch (error) {
    if (isMissing(error)) return 'missing'
    if (isOfOtherKind(error)) return 'foreign'
    throw error
  }
}

/** Reads the topic id from a log's folder; undefined when it is missing or unreadable. */
export async function readIdentity(disk: Disk, directory: string): Promise<Uuid | undefined> {
  const id = /^version: 0\ntopic_id: (.+)\n$/.exec((await identityIn(disk, directory))?.toString('latin1') ?? '')?.[1]
  return id !== undefined && isUuid(id) ? id : undefined
}

async function identityIn(disk: Disk, directory: string): Promise<Buffer | undefined> {
  try {
    const file = await disk.open(`${directory}/${IDENTITY_FILE}`, 'read')
    return await file.read(0, Math.min(file.size, MAX_IDENTITY_BYTES)).finally(() => file.close())
  } catch (error) {
    if (isMissing(error) || isOfOtherKind(error)) return undefined
    throw error
  }
}
