// A note is one moment of the cluster: its metadata, and the catalogue of all partitions. It is written after every object that it names,
// so nothing depends on a listing to be complete, or on an object to be whole. A full note has the whole catalogue. The notes after it have
// only changes, and name the notes since the full one: together they are a chain. A writer begins with a full note.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ArchivedPartition, applyChanges, type Catalogue, type CatalogueChanges, EXTENT_KINDS, type Extent } from './catalogue.ts'
import { encodeEnvelope, exists, isLost, readEnvelope } from './envelope.ts'
import { COPIES, compareStamps, copyName, NOTES, type NoteName, nameOf, noteName, parseNoteName } from './names.ts'

export interface NoteHeader extends NoteName {
  readonly clusterId: Uuid
  /** The name of the object with the metadata. */
  readonly metadata: string
  /**
   * True if the ends of all partitions are one cut, as a power cut would leave it: an open transaction is committed exactly if
   * `__transaction_state` says so, and no group is ahead of the records that it has read or written.
   */
  readonly isConsistent: boolean
  /** The newest consistent note of this cluster before this one; null if there is none. */
  readonly lastConsistent: NoteName | null
  /** The times of the earlier notes of its chain, oldest first. Empty in a full note. */
  readonly chain: readonly number[]
  /** No later note of this writer adds an object whose name has a lower sequence. */
  readonly acceptsFrom: number
}

export interface Note extends NoteHeader, CatalogueChanges {}

/** The cluster at the time of one note. */
export interface Moment {
  readonly note: NoteHeader
  readonly catalogue: Catalogue
}

/** A note that cannot be used, because it or an earlier one of its chain is missing or damaged. */
export interface LostNote {
  readonly note: NoteName
  readonly cause: string
}

/** An idle cluster writes a note this often, so that a reader sees that nothing is missing. */
export const IDLE_NOTE_MS = 300_000
export const PARALLEL_READS = 16

/**
 * Yields the names of the notes, the newest first. Their times descend too, unless a clock was set back.
 * A copy without its note counts only if it is newer than all notes, because release 0.3.0 leaves the copies of expired ones.
 */
export async function* listNotes(store: ObjectStore): AsyncGenerator<NoteName> {
  const notes = listUnder(store, NOTES)
  const { value: first } = await notes.next()
  for await (const copy of listUnder(store, copyName(NOTES))) {
    if (first !== undefined && compareStamps(copy, first) <= 0) break
    yield copy
  }
  if (first !== undefined) yield first
  yield* notes
}

/** Yields the names of the notes or of their copies, the newest first. */
export async function* listUnder(store: ObjectStore, prefix: string): AsyncGenerator<NoteName, undefined> {
  for await (const { name } of listAll(store, prefix)) {
    const note = parseNoteName(name.replace(COPIES, ''))
    if (note !== undefined) yield note
  }
}

/**
 * Finds the newest note at or before a time that can be read.
 * @returns `lost`: the newer notes at or before that time
 * @throws EnvError if the store does not answer. PackError if a note needs a newer release
 */
export async function findMoment(
  store: ObjectStore,
  atMs = Number.POSITIVE_INFINITY,
): Promise<{ readonly moment: Moment | undefined; readonly lost: readonly LostNote[] }> {
  const lost: LostNote[] = []
  const reader = rememberingNotes(store)
  for await (const note of listNotes(store)) {
    if (note.timeMs > atMs) continue
    try {
      return { moment: await momentOf(reader, note), lost }
    } catch (error) {
      if (!isLost(error)) throw error
      lost.push({ note, cause: error.message })
    }
  }
  return { moment: undefined, lost }
}

/** Returns whether the store has the note or its copy, whole or damaged. */
export async function hasNote(store: ObjectStore, note: NoteName): Promise<boolean> {
  return (await exists(store, noteName(note))) || exists(store, copyName(noteName(note)))
}

/** Returns the names of all notes, the newest first. */
export async function noteNamesOf(store: ObjectStore): Promise<NoteName[]> {
  const names: NoteName[] = []
  for await (const name of listNotes(store)) names.push(name)
  return names
}

/** @throws as `readNote`, for any note of the chain */
export function readMoment(store: ObjectStore, name: NoteName): Promise<Moment> {
  return momentOf(each => readNote(store, each), name)
}

type NoteReader = (name: NoteName) => Promise<Note>

async function momentOf(read: NoteReader, name: NoteName): Promise<Moment> {
  const last = await read(name)
  const earlier = chainOf(last)
  const catalogue: Catalogue = new Map()
  for (let i = 0; i < earlier.length; i += PARALLEL_READS)
    for (const note of await Promise.all(earlier.slice(i, i + PARALLEL_READS).map(read))) applyChanges(catalogue, note)
  applyChanges(catalogue, last)
  return { note: headerOf(last), catalogue }
}

/** One damaged note makes the rest of its chain useless. With this reader, finding that out reads each note once. */
function rememberingNotes(store: ObjectStore): NoteReader {
  const notes = new Map<string, Promise<Note>>()
  return name => {
    const note = notes.get(noteName(name)) ?? readNote(store, name)
    notes.set(noteName(name), note)
    return note
  }
}

/** Returns the names of the earlier notes of the chain, the full one first. */
export function chainOf({ epoch, sequence, writerId, chain }: NoteHeader): NoteName[] {
  return chain.map((timeMs, i) => ({ epoch, sequence: sequence - chain.length + i, timeMs, writerId }))
}

/** Returns the note itself if it is consistent, otherwise the last one that was; null if there is none. */
export function lastWholeOf(note: NoteHeader): NoteName | null {
  return note.isConsistent ? nameOf(note) : note.lastConsistent
}

export function headerOf({ changed: _, dropped: __, ...header }: Note): NoteHeader {
  return header
}

// ------------------------------------------------------------------------------------------------------------------------------- bytes

type StoredExtent = [
  kind: number,
  object: number,
  position: number,
  sizeBytes: number,
  checksum: number,
  baseOffset: number,
  endOffset: number,
  maxTimestamp: number,
  copiedAtMs: number,
]
type StoredPartition = [
  topicId: Uuid,
  partition: number,
  logStartOffset: number,
  endOffset: number,
  epochs: [epoch: number, startOffset: number][],
  behindSinceMs: number | null,
  extents: StoredExtent[],
]
/** Many extents lie in one object, so its name is stored once. */
export type StoredPartitions = [objects: string[], partitions: StoredPartition[]]
type StoredNote = [
  clusterId: Uuid,
  metadata: string,
  isConsistent: boolean,
  lastConsistent: string | null,
  chain: readonly number[],
  dropped: readonly Uuid[],
  changed: StoredPartitions,
  acceptsFrom: number,
]

export function encodeNote({ clusterId, metadata, isConsistent, lastConsistent, chain, dropped, changed, acceptsFrom }: Note): Buffer {
  const consistent = lastConsistent && noteName(lastConsistent)
  const stored: StoredNote = [clusterId, metadata, isConsistent, consistent, chain, dropped, storePartitions(changed), acceptsFrom]
  return encodeEnvelope('note', stored)
}

/** @throws as `readEnvelope` */
export async function readNote(store: ObjectStore, name: NoteName): Promise<Note> {
  const stored = await readEnvelope<StoredNote>(store, 'note', noteName(name))
  const [clusterId, metadata, isConsistent, consistent, chain, dropped, changed, acceptsFrom] = stored
  const lastConsistent = parseNoteName(consistent ?? '') ?? null
  return {
    ...nameOf(name),
    clusterId,
    metadata,
    isConsistent,
    lastConsistent,
    chain,
    acceptsFrom,
    dropped,
    changed: loadPartitions(changed),
  }
}

export function storePartitions(partitions: readonly ArchivedPartition[]): StoredPartitions {
  const objects = new Map<string, number>()
  const storeExtent = ({ kind, name, position, sizeBytes, checksum, baseOffset, endOffset, ...times }: Extent): StoredExtent => {
    if (!objects.has(name)) objects.set(name, objects.size)
    const place = [objects.get(name)!, position, sizeBytes] as const
    return [EXTENT_KINDS.indexOf(kind), ...place, checksum, baseOffset, endOffset, times.maxTimestamp, times.copiedAtMs]
  }
  const stored = partitions.map(
    ({ topicId, partition, logStartOffset, endOffset, epochs, behindSinceMs, extents }): StoredPartition => [
      topicId,
      partition,
      logStartOffset,
      endOffset,
      epochs.map(({ epoch, startOffset }) => [epoch, startOffset]),
      behindSinceMs,
      extents.map(storeExtent),
    ],
  )
  return [[...objects.keys()], stored]
}

export function loadPartitions([objects, partitions]: StoredPartitions): ArchivedPartition[] {
  const loadExtent = (stored: StoredExtent): Extent => {
    const [kind, object, position, sizeBytes, checksum, baseOffset, endOffset, maxTimestamp, copiedAtMs] = stored
    const name = objects[object]!
    return { kind: EXTENT_KINDS[kind]!, name, position, sizeBytes, checksum, baseOffset, endOffset, maxTimestamp, copiedAtMs }
  }
  return partitions.map(([topicId, partition, logStartOffset, endOffset, epochs, behindSinceMs, extents]) => ({
    topicId,
    partition,
    logStartOffset,
    endOffset,
    epochs: epochs.map(([epoch, startOffset]) => ({ epoch, startOffset })),
    behindSinceMs,
    extents: extents.map(loadExtent),
  }))
}
