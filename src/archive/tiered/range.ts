// The records that an archive has of the logs of a node whose own metadata are lost (src/node/recovery/tiered-logs.ts).
import type { ArchivedLog, ArchivedLogs } from '../../broker/maintenance/archive.ts'
import type { Clock } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { tieredTopicsOf } from '../../metadata/image/image.ts'
import { agreedEndOffset, partitionIn, segmentsOf } from '../format/catalogue.ts'
import { openAfter } from '../format/description.ts'
import { unlessLost } from '../format/envelope.ts'
import { findRestorePoint, type RestorePoint } from '../format/manifests.ts'
import { readMetadata } from '../format/metadata.ts'
import type { PartitionId } from '../format/names.ts'
import { findSegments, type Search } from './search.ts'

/** @throws EnvError if the store does not answer */
export async function archivedLogsOf(
  clock: Clock,
  store: ObjectStore,
  isOwnEpoch: Search['isOwnEpoch'],
): Promise<Omit<ArchivedLogs, 'makeReadOnly'>> {
  const { restorePoint } = await findRestorePoint(store)
  const image = restorePoint && (await unlessLost(readMetadata(store, restorePoint.manifest.metadata)))?.image
  return {
    tieredTopics:
      image && tieredTopicsOf(image).map(({ name, topicId, partitions }) => ({ name, topicId, partitionCount: partitions.length })),
    logOf: (id, known) => logOf(store, id, { restorePoint, ...known, isOwnEpoch, nowMs: clock.wallTime() }),
  }
}

/** The manifest gives the start, because the store may have segments that retention has deleted. Later segments are found by name. */
async function logOf(
  store: ObjectStore,
  id: PartitionId,
  o: Parameters<ArchivedLogs['logOf']>[1] & { readonly restorePoint: RestorePoint | undefined; readonly nowMs: number } & Pick<
      Search,
      'isOwnEpoch'
    >,
): Promise<ArchivedLog | undefined> {
  // The last known epoch ends at an offset that is not known.
  const isOwn = (archived: Pick<ArchivedLog, 'epochs'>) =>
    agreedEndOffset({ ...archived, endOffset: Number.POSITIVE_INFINITY }, o.epochs, Number.POSITIVE_INFINITY) >=
    (o.epochs.at(-1)?.startOffset ?? 0)
  const inManifest = o.restorePoint && partitionIn(o.restorePoint.catalogue, id)
  const listed = inManifest !== undefined && isOwn(inManifest) ? inManifest : undefined
  const before = listed && segmentsOf(listed).at(-1)
  const startOffset = Math.max(listed?.logStartOffset ?? 0, before?.endOffset ?? 0)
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
  if (listed === undefined && last === undefined) return undefined
  const epochs = [...(listed?.epochs ?? []), ...found.flatMap(each => each.epochs)]
  const stableOffset = last?.stableOffset ?? (await openAfter(store, before))[0]?.firstOffset ?? startOffset
  return {
    logStartOffset: listed?.logStartOffset ?? found[0]!.extent.baseOffset,
    endOffset: Math.min(stableOffset, last?.extent.endOffset ?? startOffset),
    archivedOffset: listed?.endOffset ?? 0,
    epochs: epochs.filter(({ epoch }, i) => epochs.findIndex(each => each.epoch === epoch) === i).sort((a, b) => a.epoch - b.epoch),
  }
}
