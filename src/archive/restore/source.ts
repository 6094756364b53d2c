// The moment of an archive that a restore brings back, and the records of its logs.
import { type Clock, EnvError, sleep } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import type { ObjectStore } from '../../env/objects.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import * as batch from '../../protocol/batch.ts'
import { CODEC_NONE } from '../../protocol/compression.ts'
import { encodeBatch } from '../../protocol/records.ts'
import { readPartition } from '../format/batches.ts'
import { type ArchivedPartition, isCovered } from '../format/catalogue.ts'
import { isLost } from '../format/envelope.ts'
import { type ArchivedMetadata, readMetadata } from '../format/metadata.ts'
import { compareStamps, type NoteName } from '../format/names.ts'
import { findMoment, type LostNote, listNotes, type Moment, type NoteHeader, readMoment, readNote } from '../format/notes.ts'

export interface Source extends ArchivedMetadata {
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
}

/** @throws EnvError ENOENT if the archive has no note for that time; the errors of the store */
export async function findSource(store: ObjectStore, { atMs, acceptsInconsistent, clusterSecret }: SourceOptions): Promise<Source> {
  const { moment, lost: newer } = await findMoment(store, atMs)
  const lost = [...newer]
  const found = moment && (await newestWhole(store, moment.note, { fits: () => true, lost, clusterSecret }))
  if (found === undefined) throw await whyNoMoment(store, lost)
  const { image, missingUsers, ...latest } = found
  const { isConsistent, lastConsistent } = latest.note
  const earlier = isConsistent || acceptsInconsistent === true ? null : lastConsistent
  const consistent = earlier && (await newestWhole(store, earlier, { fits: note => note.isConsistent, lost: [] }))
  return { image, missingUsers, latest, consistent: isConsistent ? found : (consistent ?? undefined), lost }
}

interface Search extends Pick<SourceOptions, 'clusterSecret'> {
  readonly fits: (note: NoteHeader) => boolean
  /** Gets the notes that cannot be used. */
  readonly lost: LostNote[]
}

/** Returns the newest moment up to the note `from` that fits, and that can be read with its metadata. */
async function newestWhole(store: ObjectStore, from: NoteName, search: Search): Promise<(Moment & ArchivedMetadata) | undefined> {
  for await (const name of notesFrom(store, from)) {
    try {
      const note = await readNote(store, name)
      if (search.fits(note)) return { ...(await readMetadata(store, note.metadata, search)), ...(await readMoment(store, name)) }
    } catch (error) {
      if (!isLost(error)) throw error
      search.lost.push({ note: name, cause: error.message })
    }
  }
  return undefined
}

/** A listing may still lack the first one. */
async function* notesFrom(store: ObjectStore, from: NoteName): AsyncGenerator<NoteName> {
  yield from
  for await (const name of listNotes(store)) if (compareStamps(name, from) < 0) yield name
}

async function whyNoMoment(store: ObjectStore, lost: readonly LostNote[]): Promise<EnvError> {
  if (lost.length > 0) return new EnvError('ECORRUPT', `${store.address} has no moment that can be read: ${lost[0]!.cause}`)
  let oldestMs = Number.POSITIVE_INFINITY
  for await (const { timeMs } of listNotes(store)) oldestMs = Math.min(oldestMs, timeMs)
  if (oldestMs === Number.POSITIVE_INFINITY)
    return new EnvError('ENOENT', `${store.address} has no backup yet. Its cluster has not finished the first copy.`)
  return new EnvError('ENOENT', `${store.address} begins at ${new Date(oldestMs).toISOString()}. Name that time or a later one.`)
}

/**
 * Yields the batches of a log. They end exactly at `endOffset`.
 * @throws EnvError ECORRUPT if an object is missing or damaged; the errors of the store
 */
export async function* readLog(store: ObjectStore, topic: string, log: ArchivedPartition): AsyncGenerator<Buffer> {
  const { logStartOffset, endOffset } = log
  let last = { endOffset: logStartOffset, leaderEpoch: 0 }
  try {
    if (!isCovered(log)) throw new EnvError('ECORRUPT', `${store.address} lacks some of its offsets`)
    for await (const chunk of readPartition(store, log)) {
      last = endOf(chunk)
      yield chunk
    }
  } catch (cause) {
    if (!isLost(cause)) throw cause
    const advice = 'Restore an earlier time, or only the other topics. `ottla archive verify` lists all damage.'
    throw new EnvError('ECORRUPT', `${topic}-${log.partition} cannot be restored: ${cause.message}. ${advice}`, { cause })
  }
  // Compaction has removed the last records. Without a batch there, their offsets would be given to new ones.
  if (last.endOffset < endOffset) yield emptyBatch({ baseOffset: endOffset - 1, endOffset, leaderEpoch: last.leaderEpoch })
}

/** Returns the offset after the last of these batches, and its leader epoch. */
export function endOf(chunk: Buffer): { readonly endOffset: number; readonly leaderEpoch: number } {
  let last = 0
  for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) last = p
  return { endOffset: batch.lastOffset(chunk, last) + 1, leaderEpoch: batch.leaderEpoch(chunk, last) }
}

/** A batch that takes up offsets and has no records, as compaction leaves it. */
export function emptyBatch(o: { readonly baseOffset: number; readonly endOffset: number; readonly leaderEpoch: number }): Buffer {
  const b = encodeBatch({ records: [], codec: CODEC_NONE, baseOffset: o.baseOffset, leaderEpoch: o.leaderEpoch })
  batch.setLastOffsetDelta(b, 0, o.endOffset - o.baseOffset - 1)
  batch.setCrc(b, 0)
  return b
}

const RETRY_FOR_MS = 120_000
/** The codes of src/env/objects.ts after which another attempt cannot succeed. */
const LASTING: ReadonlySet<string> = new Set(['ENOENT', 'EINVAL', 'EACCES', 'ENXIO', 'ECORRUPT', 'ENOKEY', 'ECANCELED'])

/** The same store, whose `get` waits two minutes for a store that is away. A short outage must not undo hours of copying. */
export function withRetries(clock: Clock, store: ObjectStore): ObjectStore {
  return {
    address: store.address,
    put: (name, body, options) => store.put(name, body, options),
    list: options => store.list(options),
    delete: name => store.delete(name),
    close: () => store.close(),
    async get(name, range) {
      const pause = new GrowingPause({ firstMs: 100, longestMs: 5000 })
      for (const untilMs = clock.now() + RETRY_FOR_MS; ; await sleep(clock, pause.next())) {
        try {
          return await store.get(name, range)
        } catch (error) {
          if (!(error instanceof EnvError) || LASTING.has(error.code) || clock.now() >= untilMs) throw error
        }
      }
    },
  }
}
