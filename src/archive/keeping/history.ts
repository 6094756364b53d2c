// Reads all notes of an archive, for the work that concerns every kept moment.
import { EnvError } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { isLost } from '../format/envelope.ts'
import { type NoteName, noteName } from '../format/names.ts'
import { chainOf, type Note, PARALLEL_READS, readNote } from '../format/notes.ts'

/** A note, or why it is of no use. */
export type Entry =
  | { readonly name: NoteName; readonly note: Note }
  | { readonly name: NoteName; readonly note?: never; readonly lost: EnvError }

/**
 * Yields the notes in groups, the oldest first. A note of changes comes only if the one before it in its chain has come. Otherwise the
 * error of the first note that its chain lacks takes its place.
 * @param names  the newest first
 * @throws EnvError if the store does not answer
 */
export async function* readHistory(store: ObjectStore, names: readonly NoteName[]): AsyncGenerator<Entry[]> {
  const oldestFirst = names.toReversed()
  const seen = new Set(names.map(noteName))
  let last: Entry | undefined
  for (let i = 0; i < oldestFirst.length; i += PARALLEL_READS) {
    const entries: Entry[] = []
    for (const entry of await Promise.all(oldestFirst.slice(i, i + PARALLEL_READS).map(name => entryOf(store, name)))) {
      // A note that the listing lacks may have a copy.
      const unlisted = (entry.note === undefined ? [] : chainOf(entry.note)).filter(name => !seen.has(noteName(name)))
      for (const name of unlisted) seen.add(noteName(name))
      const found = await Promise.all(unlisted.map(name => entryOf(store, name)))
      entries.push(...found.filter(({ note }) => note !== undefined), entry)
    }
    yield entries.map(entry => (last = inChain(store, entry, last)))
  }
}

async function entryOf(store: ObjectStore, name: NoteName): Promise<Entry> {
  try {
    return { name, note: await readNote(store, name) }
  } catch (error) {
    if (isLost(error)) return { name, lost: error }
    throw error
  }
}

function inChain(store: ObjectStore, entry: Entry, last: Entry | undefined): Entry {
  const before = entry.note && chainOf(entry.note).at(-1)
  if (before === undefined) return entry
  if (last === undefined || noteName(last.name) !== noteName(before))
    return { name: entry.name, lost: new EnvError('ENOENT', `${store.address} has no object ${noteName(before)}`) }
  return last.note === undefined ? { name: entry.name, lost: last.lost } : entry
}
