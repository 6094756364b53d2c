// Reads every object that a kept note names, once, and compares all checksums. The cluster may go on writing and deleting meanwhile.
import type { ObjectStore } from '../../env/objects.ts'
import { readExtent } from '../format/batches.ts'
import {
  type ArchivedPartition,
  applyChanges,
  type Catalogue,
  type Extent,
  isCovered,
  partitionIn,
  partitionsIn,
} from '../format/catalogue.ts'
import { readDescription } from '../format/description.ts'
import { isLost, type ObjectReader, unlessLost } from '../format/envelope.ts'
import { readMetadata } from '../format/metadata.ts'
import { type NoteName, noteName } from '../format/names.ts'
import { chainOf, type Note, noteNamesOf, readNote } from '../format/notes.ts'
import type { OpenedArchive } from '../format/open.ts'
import { type Entry, readHistory } from './history.ts'

export interface Verdict {
  readonly noteCount: number
  /** The notes whose objects are all there and whole. */
  readonly intactCount: number
  /** The time of the newest of these; null if there is none. */
  readonly newestIntactMs: number | null
  /** Bytes of record batches that were read. */
  readonly sizeBytes: number
  /** A sentence for each missing or damaged object. */
  readonly faults: readonly string[]
}

export interface VerifyOptions {
  /** Checks only the objects of the newest note. */
  readonly isNewestOnly: boolean
  readonly onProgress?: (checked: Pick<Verdict, 'noteCount' | 'sizeBytes'> & { readonly ofNotes: number }) => void
}

const PARALLEL_OBJECTS = 4
/** The small extents of a tail are read together. */
const WINDOW_BYTES = 4 * 1024 * 1024

/** @throws EnvError if the store does not answer. PackError if an object needs a newer release */
export async function verifyArchive(archive: OpenedArchive, { isNewestOnly, onProgress }: VerifyOptions): Promise<Verdict> {
  const { store } = archive
  const all = await noteNamesOf(store)
  const names = isNewestOnly ? await newestChainOf(store, all) : all
  const check = new Check(archive)
  for await (const entries of readHistory(store, names)) {
    if (isNewestOnly) await check.onlyNote(entries, names[0]!)
    else await check.add(entries.filter(entry => !isUnfinished(entry, all)))
    onProgress?.({ ...check.verdict, ofNotes: isNewestOnly ? 1 : names.length })
  }
  return check.verdict
}

async function newestChainOf(store: ObjectStore, [newest]: readonly NoteName[]): Promise<NoteName[]> {
  if (newest === undefined) return []
  const note = await unlessLost(readNote(store, newest))
  return [newest, ...(note === undefined ? [] : chainOf(note).toReversed())]
}

/** A writer that has ended may have left half of its last note. Nothing builds on that one. */
function isUnfinished(entry: Entry, all: readonly NoteName[]): boolean {
  if (entry.note !== undefined || entry.name.epoch === all[0]!.epoch || !entry.lost.message.includes(noteName(entry.name))) return false
  return all.find(({ epoch }) => epoch === entry.name.epoch)!.sequence === entry.name.sequence
}

/** The objects that one note is the first to name. */
interface Work {
  readonly note: Note
  readonly metadata: string | undefined
  readonly extents: readonly Extent[]
}

class Check {
  readonly #archive: OpenedArchive
  /** Two copies go through the notes: the first finds the new extents of a group, the second judges its notes afterwards. */
  readonly #ahead: Catalogue = new Map()
  readonly #judged: Catalogue = new Map()
  #metadata: string | undefined
  /** Why an extent or the metadata cannot be read, by `keyOf` or name. */
  readonly #lost = new Map<string, string>()
  readonly #faults = new Set<string>()
  readonly #counts = { noteCount: 0, intactCount: 0, sizeBytes: 0 }
  #newestIntactMs: number | null = null

  constructor(archive: OpenedArchive) {
    this.#archive = archive
  }

  get verdict(): Verdict {
    return { ...this.#counts, newestIntactMs: this.#newestIntactMs, faults: [...this.#faults] }
  }

  async add(entries: readonly Entry[]): Promise<void> {
    await this.#read(entries.flatMap(({ note }) => (note === undefined ? [] : [this.#workOf(note)])))
    for (const entry of entries) await this.#judge(entry)
  }

  /** Goes through a chain, and checks one note of it as if it were a full one. */
  async onlyNote(entries: readonly Entry[], wanted: NoteName): Promise<void> {
    for (const { note } of entries) if (note !== undefined) follow(this.#judged, note)
    const entry = entries.find(({ name }) => noteName(name) === noteName(wanted))
    if (entry === undefined) return
    const note = entry.note && { ...entry.note, chain: [], changed: [...partitionsIn(this.#judged)] }
    await this.add([note === undefined ? entry : { name: entry.name, note }])
  }

  #workOf(note: Note): Work {
    const extents = this.#keptOf(note.changed).flatMap(change => {
      const known = new Set(note.chain.length > 0 ? [] : partitionIn(this.#ahead, change)?.extents.map(keyOf))
      return change.extents.filter(extent => !known.has(keyOf(extent)))
    })
    const metadata = note.metadata === this.#metadata ? undefined : note.metadata
    follow(this.#ahead, note)
    this.#metadata = note.metadata
    return { note, metadata, extents }
  }

  async #read(works: readonly Work[]): Promise<void> {
    const { store } = this.#archive
    for (const { metadata } of works) if (metadata !== undefined) await this.#attempt(metadata, () => readMetadata(store, metadata))
    const objects = new Map<string, Extent[]>()
    for (const extent of works.flatMap(({ extents }) => extents)) {
      if (!objects.has(extent.name)) objects.set(extent.name, [])
      objects.get(extent.name)!.push(extent)
    }
    const queue = objects.values()
    const readers = Array.from({ length: PARALLEL_OBJECTS }, async () => {
      for (const extents of queue) {
        const reader = inWindows(store)
        for (const extent of extents.sort((a, b) => a.position - b.position))
          await this.#attempt(keyOf(extent), () => this.#readExtent(reader, extent))
      }
    })
    await Promise.all(readers)
  }

  async #readExtent(reader: ObjectReader, extent: Extent): Promise<void> {
    for await (const chunk of readExtent(reader, extent)) this.#counts.sizeBytes += chunk.length
    if (extent.kind === 'segment') await readDescription(this.#archive.store, extent)
  }

  async #attempt(key: string, read: () => Promise<unknown>): Promise<void> {
    try {
      await read()
    } catch (error) {
      if (!isLost(error)) throw error
      this.#lost.set(key, error.message)
    }
  }

  async #judge(entry: Entry): Promise<void> {
    const faults = entry.note === undefined ? [entry.lost.message] : this.#faultsOf(entry.note)
    // The cluster deletes an expired note before its objects.
    const isNew = faults.some(fault => !this.#faults.has(fault))
    if (isNew && !(await isThere(this.#archive.store, entry.name))) return
    for (const fault of faults) this.#faults.add(fault)
    this.#counts.noteCount++
    if (faults.length > 0) return
    this.#counts.intactCount++
    this.#newestIntactMs = entry.name.timeMs
  }

  #faultsOf(note: Note): string[] {
    follow(this.#judged, note)
    const holes = this.#keptOf(note.changed)
      .filter(change => !isCovered(partitionIn(this.#judged, change)!))
      .map(({ topicId, partition }) => `${noteName(note)} has a hole in partition ${partition} of the topic with the id ${topicId}`)
    if (this.#lost.size === 0) return holes
    const keys = this.#keptOf([...partitionsIn(this.#judged)]).flatMap(({ extents }) => extents.map(keyOf))
    return [...holes, ...[note.metadata, ...keys].flatMap(key => this.#lost.get(key) ?? [])]
  }

  #keptOf(partitions: readonly ArchivedPartition[]): ArchivedPartition[] {
    return partitions.filter(({ topicId }) => !this.#archive.removedTopics.has(topicId))
  }
}

function follow(catalogue: Catalogue, note: Note): void {
  if (note.chain.length === 0) catalogue.clear()
  applyChanges(catalogue, note)
}

function keyOf({ name, position }: Extent): string {
  return `${name} ${position}`
}

async function isThere(store: ObjectStore, note: NoteName): Promise<boolean> {
  const { objects } = await store.list({ prefix: noteName(note), limit: 1 })
  return objects.length > 0
}

/** For ascending ranges of one object. A damaged block of an encrypted window fails only the ranges in it. */
function inWindows(store: ObjectStore): ObjectReader {
  let window: { readonly position: number; readonly bytes: Buffer } | undefined
  const get: ObjectStore['get'] = async (name, range) => {
    const { position, length } = range!
    if (window === undefined || position < window.position || position + length > window.position + window.bytes.length) {
      const wide = length < WINDOW_BYTES ? await unlessLost(store.get(name, { position, length: WINDOW_BYTES })) : undefined
      window = { position, bytes: wide ?? (await store.get(name, range)) }
    }
    return window.bytes.subarray(position - window.position, position - window.position + length)
  }
  return { address: store.address, get }
}
