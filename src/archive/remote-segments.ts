// The archive as the source of remote segments for tiered storage (src/log/remote/source.ts). Only closed segments count, and only those
// that a note names: a record that has left the disks can always be restored.
import type { ObjectStore } from '../env/objects.ts'
import type { RemoteRecords, RemoteSegment, RemoteSource, SourcedLog } from '../log/remote/source.ts'
import { type ArchivedPartition, agreedEndOffset, type Extent, segmentsOf } from './format/catalogue.ts'
import { readDescription } from './format/description.ts'
import type { PartitionId } from './format/names.ts'

/** The newest catalogue that a node knows, and the store with its objects. */
export interface KnownArchive {
  readonly store: ObjectStore
  partitionOf(id: PartitionId): ArchivedPartition | undefined
}

export class RemoteSegments implements RemoteSource {
  readonly #archive: KnownArchive
  /** The last answer for each partition, which holds as long as the catalogue and the log agree up to the same offset. */
  readonly #found = new WeakMap<ArchivedPartition, { readonly endOffset: number; readonly records: RemoteRecords }>()

  constructor(archive: KnownArchive) {
    this.#archive = archive
  }

  find({ topicId, partition, epochs, logEndOffset }: SourcedLog): RemoteRecords | undefined {
    const archived = this.#archive.partitionOf({ topicId, partition })
    if (archived === undefined) return undefined
    const endOffset = agreedEndOffset(archived, epochs.entries, logEndOffset)
    const known = this.#found.get(archived)
    if (known?.endOffset === endOffset) return known.records
    const segments = segmentsOf(archived)
      .filter(({ baseOffset }) => baseOffset < endOffset)
      .map(extent => segmentOf(this.#archive.store, { ...extent, endOffset: Math.min(extent.endOffset, endOffset) }))
    const records = { logStartOffset: archived.logStartOffset, segments }
    this.#found.set(archived, { endOffset, records })
    return records
  }
}

function segmentOf(store: ObjectStore, extent: Extent): RemoteSegment {
  const { name, baseOffset, endOffset, sizeBytes, maxTimestamp } = extent
  return {
    key: name,
    baseOffset,
    endOffset,
    sizeBytes,
    maxTimestamp,
    describe: () => readDescription(store, extent),
    read: (position, length) => store.get(name, { position: extent.position + position, length }),
  }
}
