// Copies batches from the logs of this broker into objects. They pass through memory 1 MiB at a time.
import type { ObjectStore } from '../../env/objects.ts'
import { releaseAll } from '../../limits/read-memory.ts'
import { recordCount } from '../../protocol/batch.ts'
import { KafkaError, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { BatchSummary, type BatchVisitor, visitBatches } from '../format/batches.ts'
import type { Extent } from '../format/catalogue.ts'
import { Describer, encodeDescription, openAfter, withFacts } from '../format/description.ts'
import { descriptionName } from '../format/names.ts'

const READ_BYTES = 1024 * 1024

/** Records of a partition, as long as this broker leads it in this epoch. */
export interface LogRange {
  readonly replica: LocalReplica
  readonly leaderEpoch: number
  readonly baseOffset: number
  readonly endOffset: number
}

export interface Destination {
  readonly store: ObjectStore
  readonly name: string
  readonly copiedAtMs: number
}

export interface Uploaded {
  readonly extent: Extent
  /** Some of its offsets have no record, because compaction has removed them on this broker or on an earlier leader. */
  readonly isCompacted: boolean
}

/** @throws KafkaError if the log cannot be read, or has another leader. EnvError of the store */
export async function uploadPart({ store, name, copiedAtMs }: Destination, range: LogRange, describer?: Describer): Promise<Uploaded> {
  const summary = new BatchSummary()
  let count = 0
  const counter: BatchVisitor = { add: (b, p) => void (count += recordCount(b, p)) }
  await store.put(name, batchesOf(range, describer === undefined ? [summary, counter] : [summary, counter, describer]))
  const { baseOffset, endOffset } = range
  const extent: Extent = { kind: 'part', name, position: 0, ...summary.facts, baseOffset, endOffset, copiedAtMs }
  return { extent, isCompacted: count < endOffset - baseOffset }
}

/** @param before  the archived segment that ends where this one begins @throws as `uploadPart` */
export async function uploadSegment(destination: Destination, range: LogRange, before: Extent | undefined): Promise<Uploaded> {
  const { store, name } = destination
  const describer = new Describer(await openAfter(store, before))
  const { entries: epochs } = range.replica.log.epochs
  const { extent, isCompacted } = await uploadPart(destination, range, describer)
  await store.put(descriptionName(name), encodeDescription(withFacts(describer.finish(range.endOffset), { ...extent, epochs })))
  return { extent: { ...extent, kind: 'segment' }, isCompacted }
}

/**
 * Packs ranges of several logs into one object. A log that cannot be read does not hold up the others.
 * @returns for each range its extent, or why it has none
 * @throws EnvError of the store
 */
export async function uploadTail({ store, name, copiedAtMs }: Destination, ranges: readonly LogRange[]): Promise<(Extent | KafkaError)[]> {
  const results: (Extent | KafkaError)[] = []
  async function* all(): AsyncGenerator<Buffer> {
    let position = 0
    for (const range of ranges) {
      const summary = new BatchSummary()
      const { replica, endOffset } = range
      // Retention may have moved the start while the earlier ranges were written.
      const baseOffset = Math.min(Math.max(range.baseOffset, replica.log.logStartOffset), endOffset)
      try {
        yield* batchesOf({ ...range, baseOffset }, [summary])
        results.push({ kind: 'tail', name, position, ...summary.facts, baseOffset, endOffset, copiedAtMs })
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        results.push(error)
      }
      position += summary.facts.sizeBytes
    }
  }
  await store.put(name, all())
  return results
}

async function* batchesOf(range: LogRange, visitors: readonly BatchVisitor[]): AsyncGenerator<Buffer> {
  for await (const chunk of readBatches(range.replica.log, range, offset => checkReadable(range, offset))) {
    visitBatches(chunk, visitors)
    yield chunk
  }
}

/**
 * Yields batches of a log, many in each buffer. A buffer is valid until the next one is asked for.
 * @param check  is called before and after each read, and may throw
 * @throws KafkaError if the log cannot be read
 */
export async function* readBatches(
  log: LocalReplica['log'],
  { baseOffset, endOffset }: Pick<LogRange, 'baseOffset' | 'endOffset'>,
  check: (offset: number) => void,
): AsyncGenerator<Buffer> {
  for (let offset = baseOffset; offset < endOffset;) {
    check(offset)
    const slice = await log.read({ offset, endOffset, maxBytes: READ_BYTES, minOneBatch: true, withEmpty: true })
    try {
      check(offset)
      // Compaction has removed the rest of the range.
      if (slice.sizeBytes === 0) return
      yield* slice.chunks
    } finally {
      releaseAll(slice.bufferRefs ?? [])
    }
    offset = slice.nextOffset
  }
}

function checkReadable({ replica, leaderEpoch }: LogRange, offset: number): void {
  // A follower may cut its log at any time.
  if (replica.leader?.leaderEpoch !== leaderEpoch) throw new KafkaError(NOT_LEADER_OR_FOLLOWER)
  if (offset < replica.log.localStartOffset) throw new KafkaError(OFFSET_OUT_OF_RANGE)
}
