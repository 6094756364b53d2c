// The moment of an archive that a restore brings back.
import { EnvError } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { isLost } from '../format/envelope.ts'
import { type ArchivedMetadata, readMetadata } from '../format/metadata.ts'
import { compareStamps, METADATA, type NoteName } from '../format/names.ts'
import { findMoment, type LostNote, listNotes, type Moment, type NoteHeader, readMoment, readNote } from '../format/notes.ts'
import { nearestMetadata } from './damage/nearest-metadata.ts'
import { isEmpty, NoBackupError, SKIP_ADVICE } from './opening.ts'
import type { ReplacedMetadata } from './report.ts'

interface MetadataOfMoment extends ArchivedMetadata {
  /** Undefined if the metadata are the moment's own. */
  readonly replaced?: ReplacedMetadata | undefined
}

export interface Source extends MetadataOfMoment {
  /** The last note at or before the wanted time. Records and metadata come from it. */
  readonly latest: Moment
  /** The last consistent note up to that one, from which transactions and groups come. Undefined if none is known or wanted. */
  readonly consistent: (Moment & { readonly image: MetadataImage }) | undefined
  /** Newer notes that cannot be read. */
  readonly lost: readonly LostNote[]
}

export interface SourceOptions {
  /** Milliseconds since 1970. Default: the newest note. */
  readonly atMs?: number | undefined
  /** True: transactions and groups come from the last note, even if it is not consistent. */
  readonly acceptsInconsistent?: boolean | undefined
  /** As in `readMetadata`. */
  readonly clusterSecret?: string | undefined
  /** True: the intact records of damaged objects are restored, and other metadata stand in for lost ones. */
  readonly skipsDamaged?: boolean | undefined
}

/** @throws NoBackupError; EnvError ENOENT if the archive has no note for that time; the errors of the store */
export async function findSource(store: ObjectStore, options: SourceOptions): Promise<Source> {
  const { atMs, acceptsInconsistent, clusterSecret, skipsDamaged } = options
  const { moment, lost: newer } = await findMoment(store, atMs)
  const lost = [...newer]
  const found = moment && (await newestWhole(store, moment.note, { fits: () => true, lost, clusterSecret, skipsDamaged }))
  if (found === undefined) throw await whyNoMoment(store, lost, options)
  const { image, missingUsers, replaced, ...latest } = found
  const { isConsistent, lastConsistent } = latest.note
  const earlier = isConsistent || acceptsInconsistent === true ? null : lastConsistent
  const consistent = earlier && (await newestWhole(store, earlier, { fits: note => note.isConsistent, lost: [], skipsDamaged }))
  return { image, missingUsers, replaced, latest, consistent: isConsistent ? found : (consistent ?? undefined), lost }
}

interface Search extends Pick<SourceOptions, 'clusterSecret' | 'skipsDamaged'> {
  readonly fits: (note: NoteHeader) => boolean
  /** Gets the notes that cannot be used. */
  readonly lost: LostNote[]
}

/** The cluster has no intact metadata at all, so no earlier moment can help. */
class NoMetadataError extends EnvError {}

/** Returns the newest moment up to the note `from` that fits, and that can be read with its metadata. */
async function newestWhole(store: ObjectStore, from: NoteName, search: Search): Promise<(Moment & MetadataOfMoment) | undefined> {
  for await (const name of notesFrom(store, from)) {
    try {
      const note = await readNote(store, name)
      if (search.fits(note)) return await withMetadata(store, note, search)
    } catch (error) {
      if (!isLost(error) || error instanceof NoMetadataError) throw error
      search.lost.push({ note: name, cause: error.message })
    }
  }
  return undefined
}

async function withMetadata(store: ObjectStore, note: NoteHeader, search: Search): Promise<Moment & MetadataOfMoment> {
  const own = await readMetadata(store, note.metadata, search).catch((error: unknown) => {
    if (isLost(error) && search.skipsDamaged === true) return error
    throw error
  })
  const moment = await readMoment(store, note)
  if (!(own instanceof EnvError)) return { ...own, ...moment }
  const nearest = await nearestMetadata(store, moment, search)
  if (nearest === undefined) throw new NoMetadataError('ECORRUPT', `${own.message}. No other object under ${METADATA} is intact.`)
  const { replacement, ...metadata } = nearest
  return { ...metadata, ...moment, replaced: { ...replacement, cause: own.message } }
}

/** A listing may still lack the first one. */
async function* notesFrom(store: ObjectStore, from: NoteName): AsyncGenerator<NoteName> {
  yield from
  for await (const name of listNotes(store)) if (compareStamps(name, from) < 0) yield name
}

async function whyNoMoment(store: ObjectStore, lost: readonly LostNote[], { skipsDamaged }: SourceOptions): Promise<EnvError> {
  if (lost.length > 0) {
    const { cause } = lost[0]!
    const advice = skipsDamaged !== true && cause.includes(METADATA) ? `. If the archive has other metadata, ${SKIP_ADVICE}` : ''
    return new EnvError('ECORRUPT', `${store.address} has no moment that can be read: ${cause}${advice}`)
  }
  let oldestMs = Number.POSITIVE_INFINITY
  for await (const { timeMs } of listNotes(store)) oldestMs = Math.min(oldestMs, timeMs)
  if (oldestMs === Number.POSITIVE_INFINITY) {
    const message = `${store.address} has no backup yet. Its cluster has not finished the first copy`
    if (await isEmpty(store)) return new NoBackupError('ENOENT', `${message}.`)
    return new EnvError('ENOENT', `${message}, or the objects under notes/ are lost: the archive has records.`)
  }
  return new EnvError('ENOENT', `${store.address} begins at ${new Date(oldestMs).toISOString()}. Name that time or a later one.`)
}
