// Deletes what no kept note needs. The archive keeps every moment since a given time, with all records that the cluster had then.
//
// The oldest kept note is a full one. An object that it does not name is named by no later note either, unless it was still on its way at
// that time; `acceptsFrom` of the note tells these apart by their names. So few notes are read, and a late listing only delays the work.
import { listAll, type ObjectStore } from '../../env/objects.ts'
import { partitionsIn } from '../format/catalogue.ts'
import { unlessLost } from '../format/envelope.ts'
import { compareStamps, descriptionName, METADATA, type NoteName, noteName, SEGMENTS, stampOf, TAILS } from '../format/names.ts'
import { chainOf, lastWholeOf, type Moment, type Note, type NoteHeader, noteNamesOf, readNote } from '../format/notes.ts'

export interface Deleted {
  readonly objectCount: number
  /** Without those of the notes. */
  readonly sizeBytes: number
}

const PARALLEL_DELETIONS = 8

/**
 * @param newest  it stays however old it is, and so does the last consistent note
 * @param keptFromMs  the oldest time to which the cluster can still be restored afterwards
 * @throws EnvError of the store
 */
export async function deleteExpired(store: ObjectStore, newest: Moment, keptFromMs: number): Promise<Deleted> {
  // The listing may lack the note that took these over from an expired one.
  const named = new Set(objectsOf({ metadata: newest.note.metadata, changed: [...partitionsIn(newest.catalogue)] }))
  const notes = await noteNamesOf(store)
  const oldest = await oldestKept(store, expiredOf(notes, newest.note, keptFromMs))
  if (oldest === undefined) return { objectCount: 0, sizeBytes: 0 }
  for (const name of objectsOf(oldest)) named.add(name)
  // The first note of a later writer may build on a note before `oldest`.
  for (const first of notes.filter(({ epoch, sequence }) => epoch > oldest.epoch && sequence === 0))
    for (const name of objectsOf(await unlessLost(readNote(store, first)))) named.add(name)
  // The newest first, so that no note is left without its chain.
  const doomed = notes.filter(note => compareStamps(note, oldest) < 0).map(noteName)
  await deleteAll(store, doomed)
  let [objectCount, sizeBytes] = [doomed.length, 0]
  const pendingFrom = { epoch: oldest.epoch, sequence: oldest.acceptsFrom }
  for (const prefix of [METADATA, TAILS, SEGMENTS]) {
    const names: string[] = []
    for await (const object of listAll(store, prefix)) {
      const stamp = stampOf(object.name)
      if (stamp === undefined || compareStamps(stamp, pendingFrom) >= 0 || named.has(object.name)) continue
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
    const note = await unlessLost(readNote(store, name))
    const [first] = note === undefined ? [] : chainOf(note)
    const full = first === undefined ? note : await unlessLost(readNote(store, first))
    if (full !== undefined) return full
  }
  return undefined
}
