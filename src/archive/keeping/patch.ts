// Stores a damaged object again under its name, with batches from the logs of this broker. So all restore points that name it are whole
// again. Any replica will do, because the bytes count only if they have the checksum of the manifest.
import type { ObjectStore } from '../../env/objects.ts'
import { KafkaError, OFFSET_OUT_OF_RANGE } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { PLAIN_BLOCK_BYTES } from '../../security/encrypted-objects.ts'
import { BatchSummary, visitBatches } from '../format/batches.ts'
import type { Extent, PartitionExtent } from '../format/catalogue.ts'
import { unlessLost } from '../format/envelope.ts'
import { baseOffsetOfSegment, type PartitionId } from '../format/names.ts'
import { readBatches } from '../writing/uploads.ts'

const READ_BYTES = 16 * PLAIN_BLOCK_BYTES

interface Patch {
  readonly replica: LocalReplica
  readonly extent: Extent
}

/**
 * @param damaged  extents of one object
 * @returns the positions of the extents that are whole again
 * @throws EnvError of the store
 */
export async function patchObject(
  store: ObjectStore,
  damaged: readonly PartitionExtent[],
  replicaOf: (id: PartitionId) => LocalReplica | undefined,
): Promise<number[]> {
  const patches: Patch[] = []
  for (const { extent, ...id } of damaged.toSorted((a, b) => a.extent.position - b.extent.position)) {
    const replica = replicaOf(id)
    const isNew = extent.position !== patches.at(-1)?.extent.position
    if (replica !== undefined && isNew && (await succeeds(drain(batchesFor({ replica, extent }))))) patches.push({ replica, extent })
  }
  if (patches.length === 0) return []
  const { name, kind } = patches[0]!.extent
  const [listed] = kind === 'tail' ? (await store.list({ prefix: name, limit: 1 })).objects : []
  async function* patched(): AsyncGenerator<Buffer> {
    let position = 0
    for (const patch of patches) {
      yield* oldBytes(store, name, { position, end: patch.extent.position })
      yield* batchesFor(patch)
      position = patch.extent.position + patch.extent.sizeBytes
    }
    if (kind === 'tail') yield* oldBytes(store, name, { position, end: listed?.sizeBytes })
  }
  return (await succeeds(store.put(name, patched()))) ? patches.map(({ extent }) => extent.position) : []
}

/** @throws KafkaError if the disk does not have exactly the bytes of the extent */
async function* batchesFor({ replica, extent }: Patch): AsyncGenerator<Buffer> {
  const { log } = replica
  const summary = new BatchSummary()
  const baseOffset = baseOffsetOfSegment(extent.name) ?? extent.baseOffset
  const checkLocal = (offset: number) => {
    if (offset < log.localStartOffset) throw new KafkaError(OFFSET_OUT_OF_RANGE)
  }
  for await (const chunk of readBatches(log, { baseOffset, endOffset: extent.endOffset }, checkLocal)) {
    visitBatches(chunk, [summary])
    yield chunk
  }
  const { sizeBytes, checksum } = summary.facts
  if (sizeBytes !== extent.sizeBytes || checksum !== extent.checksum) throw new KafkaError(OFFSET_OUT_OF_RANGE)
}

/**
 * Yields the bytes of an object as they are, with zeros for those that cannot be read.
 * @param o.end  undefined: up to the end of the object, or to its next damage
 */
async function* oldBytes(store: ObjectStore, name: string, o: { position: number; end: number | undefined }): AsyncGenerator<Buffer> {
  for (let { position } = o; position < (o.end ?? Number.POSITIVE_INFINITY);) {
    const lengthUpTo = (multiple: number) => Math.min(multiple - (position % multiple), (o.end ?? Number.POSITIVE_INFINITY) - position)
    const wide = await unlessLost(store.get(name, { position, length: lengthUpTo(READ_BYTES) }))
    const length = lengthUpTo(wide === undefined ? PLAIN_BLOCK_BYTES : READ_BYTES)
    const bytes = wide ?? (await unlessLost(store.get(name, { position, length }))) ?? Buffer.alloc(0)
    if (o.end === undefined && bytes.length < length) return yield bytes
    yield Buffer.concat([bytes], length)
    position += length
  }
}

async function drain(chunks: AsyncIterable<Buffer>): Promise<void> {
  for await (const _ of chunks);
}

/** @returns false if a log could not give the bytes */
function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    error => (error instanceof KafkaError ? false : Promise.reject(error)),
  )
}
