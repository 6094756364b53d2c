// Deletes what no kept note needs. The archive keeps every moment since a given time, with all records that the cluster had then.
//
// The oldest kept note is a full one. An object that it does not name is named by no later note either, unless it was still on its way at
// that time; `acceptsFrom` of the note tells these apart by their names. So few notes are read, and a late listing only delays the work.
// In doubt nothing is deleted: without a moment that has all partitions, or if a note that may name older objects cannot be read.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import { partitionsIn } from '../format/catalogue.ts'
import { unlessLost } from '../format/envelope.ts'
import {
  COPIES,
  compareStamps,
  copyName,
  descriptionName,
  METADATA,
  NOTES,
  type NoteName,
  noteName,
  SEGMENTS,
  stampOf,
  TAILS,
} from '../format/names.ts'
import { chainOf, lastWholeOf, listUnder, type Moment, type Note, type NoteHeader, noteNamesOf, readNote } from '../format/notes.ts'

export interface Deleted {
  readonly objectCount: number
  /** Without those of the notes. */
  readonly sizeBytes: number
}

const PARALLEL_DELETIONS = 8
const NOTHING: Deleted = { objectCount: 0, sizeBytes: 0 }

/**
 * @param newest  it stays however old it is, and so does the last consistent note
 * @param keptFromMs  the oldest time to which the cluster can still be restored afterwards
 * @throws EnvError of the store
 */
export async function deleteExpired(store: ObjectStore, newest: Moment, keptFromMs: number): Promise<Deleted> {
  if (lastWholeOf(newest.note) === null) return NOTHING
  // The listing may lack the note that took these over from an expired one.
  const named = new Set(objectsOf({ metadata: newest.note.metadata, changed: [...partitionsIn(newest.catalogue)] }))
  const notes = await noteNamesOf(store)
  const oldest = await oldestKept(store, expiredOf(notes, newest.note, keptFromMs))
  if (oldest === undefined) return NOTHING
  for (const name of objectsOf(oldest)) named.add(name)
  // The first note of a later writer may build on a note before `oldest`, and may name segments that were found by their names.
  for (const first of firstNotesAfter(notes, oldest)) {
    const note = await unlessLost(readFirstOfChain(store, first.name))
    if (note === undefined && !first.isAlone) return NOTHING
    for (const name of objectsOf(note)) named.add(name)
  }
  // The copies first, so that none looks like that of a lost note. Then the newest first, so that no note is left without its chain.
  const doomed = notes.filter(note => compareStamps(note, oldest) < 0).map(noteName)
  const copies: string[] = []
  for await (const copy of listUnder(store, copyName(NOTES))) if (compareStamps(copy, oldest) < 0) copies.push(copyName(noteName(copy)))
  await deleteAll(store, copies)
  await deleteAll(store, doomed)
  let [objectCount, sizeBytes] = [doomed.length, 0]
  const pendingFrom = { epoch: oldest.epoch, sequence: oldest.acceptsFrom }
  for (const prefix of [copyName(METADATA), METADATA, TAILS, SEGMENTS]) {
    const names: string[] = []
    for await (const object of listAll(store, prefix)) {
      const stamp = stampOf(object.name)
      if (stamp === undefined || compareStamps(stamp, pendingFrom) >= 0 || named.has(object.name.replace(COPIES, ''))) continue
      names.push(object.name)
      sizeBytes += object.sizeBytes
    }
    await deleteAll(store, names)
    objectCount += names.length
  }
  return { objectCount, sizeBytes }
}

/**
 * Returns the notes behind all that are needed for their own sake, the newest first. The first of them still describes the start of the
 * kept time.
 * @param notes  the newest first. Their times need not descend, because a clock may have been set back
 */
export function expiredOf(notes: readonly NoteName[], newest: NoteHeader, keptFromMs: number): NoteName[] {
  const lastWhole = lastWholeOf(newest) ?? newest
  let [timeMs, keptCount] = [newest.timeMs, 0]
  for (const [i, note] of notes.entries()) {
    // A note from the future counts as being as old as the one after it. Otherwise it would keep all later ones until its time comes.
    if (note.timeMs <= newest.timeMs) timeMs = note.timeMs
    if (timeMs > keptFromMs || compareStamps(note, lastWhole) > 0) keptCount = i + 1
  }
  return notes.slice(keptCount)
}

/**
 * Returns the earliest listed note of each later writer. If it is alone, its writer may have left only half of it.
 * @param notes  the newest first
 */
function firstNotesAfter(notes: readonly NoteName[], oldest: NoteName): { readonly name: NoteName; readonly isAlone: boolean }[] {
  return notes.flatMap((name, i) =>
    name.epoch > oldest.epoch && notes[i + 1]?.epoch !== name.epoch ? [{ name, isAlone: notes[i - 1]?.epoch !== name.epoch }] : [],
  )
}

function objectsOf(note: Pick<Note, 'metadata' | 'changed'> | undefined): string[] {
  if (note === undefined) return []
  const extents = note.changed.flatMap(partition => partition.extents)
  return [note.metadata, ...extents.flatMap(({ kind, name }) => (kind === 'segment' ? [name, descriptionName(name)] : [name]))]
}

export async function deleteAll(store: ObjectStore, names: readonly string[]): Promise<void> {
  for (let i = 0; i < names.length; i += PARALLEL_DELETIONS)
    await Promise.all(names.slice(i, i + PARALLEL_DELETIONS).map(name => store.delete(name)))
}

/** Returns the full note with which the chain of the first readable note begins. */
async function oldestKept(store: ObjectStore, expired: readonly NoteName[]): Promise<Note | undefined> {
  for (const name of expired) {
    const full = await unlessLost(readFirstOfChain(store, name))
    if (full !== undefined) return full
  }
  return undefined
}

async function readFirstOfChain(store: ObjectStore, name: NoteName): Promise<Note> {
  const note = await readNote(store, name)
  const [first] = chainOf(note)
  return first === undefined ? note : readNote(store, first)
}
