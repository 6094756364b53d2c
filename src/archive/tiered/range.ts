// The records that an archive has of the logs of a node whose own metadata are lost (src/node/recovery/tiered-logs.ts).
import type { ArchivedLog, ArchivedLogs } from '../../broker/upkeep/archive.ts'
import type { Clock } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { tieredTopicsOf } from '../../metadata/image/image.ts'
import { agreedEndOffset, partitionIn, segmentsOf } from '../format/catalogue.ts'
import { readDescription } from '../format/description.ts'
import { unlessLost } from '../format/envelope.ts'
import { readMetadata } from '../format/metadata.ts'
import type { PartitionId } from '../format/names.ts'
import { findMoment, type Moment } from '../format/notes.ts'
import { findSegments, type Search } from './search.ts'

/** @throws EnvError if the store does not answer */
export async function archivedLogsOf(
  clock: Clock,
  store: ObjectStore,
  isOwnEpoch: Search['isOwnEpoch'],
): Promise<Omit<ArchivedLogs, 'keepAsItIs'>> {
  const { moment } = await findMoment(store)
  const image = moment && (await unlessLost(readMetadata(store, moment.note.metadata)))?.image
  return {
    tieredTopics:
      image && tieredTopicsOf(image).map(({ name, topicId, partitions }) => ({ name, topicId, partitionCount: partitions.length })),
    logOf: (id, known) => logOf(store, id, { moment, ...known, isOwnEpoch, nowMs: clock.wallTime() }),
  }
}

/** The note gives the start, because the store may still have segments that retention has deleted. Segments behind the note are found by name. */
async function logOf(
  store: ObjectStore,
  id: PartitionId,
  o: Parameters<ArchivedLogs['logOf']>[1] & { readonly moment: Moment | undefined; readonly nowMs: number } & Pick<Search, 'isOwnEpoch'>,
): Promise<ArchivedLog | undefined> {
  // The last known epoch ends at an offset that is not known.
  const isOwn = (archived: Pick<ArchivedLog, 'epochs'>) =>
    agreedEndOffset({ ...archived, endOffset: Number.POSITIVE_INFINITY }, o.epochs, Number.POSITIVE_INFINITY) >=
    (o.epochs.at(-1)?.startOffset ?? 0)
  const inNote = o.moment && partitionIn(o.moment.catalogue, id)
  const noted = inNote !== undefined && isOwn(inNote) ? inNote : undefined
  const before = noted && segmentsOf(noted).at(-1)
  const startOffset = Math.max(noted?.logStartOffset ?? 0, before?.endOffset ?? 0)
  const search = {
    ...id,
    startOffset,
    endOffset: Number.POSITIVE_INFINITY,
    epochs: [],
    before,
    isOwnEpoch: o.isOwnEpoch,
    nowMs: o.nowMs,
    examined: new Map(),
  }
  const found = (await findSegments(store, search)).filter(isOwn)
  const last = found.at(-1)
  if (noted === undefined && last === undefined) return undefined
  const epochs = [...(noted?.epochs ?? []), ...found.flatMap(each => each.epochs)]
  const described = before && (await unlessLost(readDescription(store, before)))
  const stableOffset = last?.stableOffset ?? described?.stableOffset ?? startOffset
  return {
    logStartOffset: noted?.logStartOffset ?? found[0]!.extent.baseOffset,
    endOffset: Math.min(stableOffset, last?.extent.endOffset ?? startOffset),
    archivedOffset: noted?.endOffset ?? 0,
    epochs: epochs.filter(({ epoch }, i) => epochs.findIndex(each => each.epoch === epoch) === i).sort((a, b) => a.epoch - b.epoch),
  }
}
