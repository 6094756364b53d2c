// The places where one log is stored: its folder (folder-names.ts) with the segment files and `partition.metadata` (the topic's id, in
// Kafka's format), its part of `meta`, and its part of `index`. A folder belongs to the log whose topic id is in it, whatever its name.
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
  /** The folder of all logs. */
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
  /** false: there is no folder of this name. */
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
  /** Names of folders that `identify` found in the log's folder, where there should be none. */
  folderNames: readonly string[] = []
  readonly #logsDirectory: string
  readonly #random: Random
  /** The open identity file, while it is written and not durable. */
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

  /** The folder is known to belong to this log, because an orderly close left its segments there. */
  trustFolder(): void {
    this.#folder = 'ours'
  }

  /**
   * The log's end is about to be cut, or the log begins anew, so the catalog's entries for its files become invalid. Durable when it
   * settles.
   * @param keptEndOffset  the records below it stay; undefined: none, or unknown
   */
  beginHistory(keptEndOffset: number | undefined, offsets: EditionOffsets): Promise<void> {
    const after = keptEndOffset === undefined ? undefined : { edition: this.catalog.edition, keptEndOffset }
    return this.#begin(newHistory(this.#random, after), offsets)
  }

  /** Compacted files are about to replace others, so the catalog's entries for the log's files become invalid. Durable when it settles. */
  beginRewrite(offsets: EditionOffsets): Promise<void> {
    const { edition } = this.catalog
    return this.#begin({ ...edition, rewrites: edition.rewrites + 1 }, offsets)
  }

  async #begin(edition: Edition, offsets: EditionOffsets): Promise<void> {
    await this.durable.setEdition(edition, offsets)
    this.catalog.edition = edition
  }

  /**
   * Marks the log durably as damaged, and clears its catalog. This comes before any cut: after a crash in between, the log would else look
   * smaller but undamaged.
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
   * Repairs the identity file if one of its bytes is wrong. Topic ids are random, so that of another topic differs in more.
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

  /** Sets aside a folder that has this log's folder name, but not its topic id. */
  async setAsideFolder(): Promise<void> {
    const isOfOther = (await readIdentity(this.disk, this.path)) !== undefined
    const to = await this.setAside.moveDirectory(this.path)
    this.#folder = 'missing'
    const event = isOfOther ? 'set aside a folder of another topic' : `set aside a folder whose ${IDENTITY_FILE} is missing or damaged`
    this.logger.log('warn', event, { ...this.name, to })
  }

  /** Creates the folder and its identity file, not durably yet. */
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
   * Makes the names in the folder durable. The first time also the folder, its identity file, and the note in `meta` that the log has
   * files.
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

/** foreign: the name belongs to something else than a folder. */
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
