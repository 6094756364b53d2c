// The batches of one log in the archive: all of them, or with `--skip-damaged` those that are intact.
// Lost offsets are a hole, which a batch without records fills. A hole may hide the marker of a transaction that is open before it, and the
// producer's next marker must not decide on that transaction. So its batches get a producer id that no cluster gives out, and an abort
// marker for that id takes the last offset of the hole. One offset is thus enough for any number of transactions.
import { EnvError } from '../../env/env.ts'
import { type DataBatch, readProducerBatch } from '../../log/batches/producer-batch.ts'
import * as batch from '../../protocol/batch.ts'
import { CODEC_NONE } from '../../protocol/compression.ts'
import { encodeBatch } from '../../protocol/records.ts'
import { readExtent, readPartition } from '../format/batches.ts'
import { type ArchivedPartition, type Extent, isCovered } from '../format/catalogue.ts'
import { isLost, type ObjectReader } from '../format/envelope.ts'
import { type Salvage, salvageExtent, withFilledHoles } from './damage/salvage.ts'
import { type RestoreArchive, SKIP_ADVICE } from './opening.ts'
import type { AbortedRecords, MissingOffsets } from './report.ts'
import { markerAt } from './transactions.ts'

export interface DamagedLog {
  /** Ascending. Together they cover the offsets of the log. */
  readonly parts: readonly (Extent | Hole)[]
  /** The transactions whose marker may lie in a hole, by their first offset. */
  readonly aborted: readonly CutTransaction[]
}

interface Hole extends MissingOffsets {
  /** False if the size of the lost bytes shows that they had no marker. */
  readonly mayHideMarker: boolean
}

interface CutTransaction extends AbortedRecords {
  readonly hole: Hole
}

const ABORTED_PRODUCER = { producerId: Number.MAX_SAFE_INTEGER, producerEpoch: 0 }
/** A marker has 78 bytes. Compaction may make its timestamp longer. */
const MARKER_BYTES = { least: 78, most: 88 }

export const isHole = (part: Extent | Hole): part is Hole => 'cause' in part

/**
 * Yields the batches of a log. They end exactly at `endOffset`.
 * @param damage  the result of `findDamage`
 * @throws EnvError ECORRUPT if an object is missing or damaged, and `damage` does not say so; the errors of the store
 */
export async function* readLog(store: ObjectReader, log: NamedLog, damage: DamagedLog | undefined): AsyncGenerator<Buffer> {
  const { logStartOffset, endOffset } = log
  let last = { endOffset: logStartOffset, leaderEpoch: 0 }
  try {
    if (damage === undefined && !isCovered(log)) throw new EnvError('ECORRUPT', `${store.address} lacks some of its offsets`)
    for await (const part of damage === undefined ? readPartition(store, log) : readParts(store, damage.parts)) {
      const aborted = damage?.aborted ?? []
      const chunk = Buffer.isBuffer(part) ? withAborted(part, aborted) : filling(part, last.leaderEpoch, aborted)
      last = endOf(chunk)
      yield chunk
    }
  } catch (cause) {
    if (!isLost(cause)) throw cause
    const advice = `${SKIP_ADVICE} Or restore an earlier time, or only the other topics. \`ottla archive verify\` lists all damage.`
    throw new EnvError('ECORRUPT', `${log.topic}-${log.partition} cannot be restored: ${cause.message}. ${advice}`, { cause })
  }
  // Compaction has removed the last records. Without a batch there, their offsets would be given to new ones.
  if (last.endOffset < endOffset) yield emptyBatch({ baseOffset: endOffset - 1, endOffset, leaderEpoch: last.leaderEpoch })
}

export interface NamedLog extends ArchivedPartition {
  readonly topic: string
}

/**
 * Reads a whole log, and a damaged one again.
 * @returns undefined if it is intact
 * @throws EnvError if the store does not answer
 */
export async function findDamage(archive: RestoreArchive, log: ArchivedPartition): Promise<DamagedLog | undefined> {
  const { store, isAuthenticated } = archive
  const parts: (Extent | Hole)[] = []
  let [offset, isDamaged] = [log.logStartOffset, !isCovered(log)]
  const skipTo = (endOffset: number): void => {
    const cause = `${store.address} has no object with these offsets`
    if (offset < endOffset) parts.push({ firstOffset: offset, lastOffset: endOffset - 1, cause, mayHideMarker: true })
  }
  for (const listed of log.extents) {
    const extent = { ...listed, baseOffset: Math.max(listed.baseOffset, log.logStartOffset) }
    skipTo(extent.baseOffset)
    offset = extent.endOffset
    const cause = await faultOf(store, extent)
    isDamaged ||= cause !== undefined
    if (cause === undefined) parts.push(extent)
    else parts.push(...partsOf(extent, await salvageExtent(store, extent, { epochs: log.epochs, isAuthenticated }), cause))
  }
  skipTo(log.endOffset)
  return isDamaged ? { parts, aborted: await cutTransactions(readParts(store, parts)) } : undefined
}

async function faultOf(store: ObjectReader, extent: Extent): Promise<string | undefined> {
  try {
    for await (const _ of readExtent(store, extent));
    return undefined
  } catch (error) {
    if (!isLost(error)) throw error
    return error.message
  }
}

/** Returns the intact parts of an extent with the holes between them. */
function* partsOf(extent: Extent, { intact, damagedSizes }: Salvage, cause: string): Generator<Extent | Hole> {
  let { position, baseOffset: offset } = extent
  for (const next of [...intact, undefined]) {
    const lostBytes = (next?.position ?? extent.position + extent.sizeBytes) - position
    const endOffset = next?.baseOffset ?? extent.endOffset
    const isOneDataBatch = damagedSizes.get(position) === lostBytes && (lostBytes < MARKER_BYTES.least || lostBytes > MARKER_BYTES.most)
    if (lostBytes > 0 && offset < endOffset) yield { firstOffset: offset, lastOffset: endOffset - 1, cause, mayHideMarker: !isOneDataBatch }
    if (next === undefined) return
    yield next
    ;[position, offset] = [next.position + next.sizeBytes, next.endOffset]
  }
}

async function* readParts(store: ObjectReader, parts: DamagedLog['parts']): AsyncGenerator<Buffer | Hole> {
  const reader = withFilledHoles(store)
  for (const part of parts) {
    if (isHole(part)) yield part
    else yield* readExtent(reader, part)
  }
}

interface OpenTransaction {
  readonly firstOffset: number
  readonly last: DataBatch
  /** The holes since its last batch. */
  readonly holes: Hole[]
}

async function cutTransactions(parts: AsyncIterable<Buffer | Hole>): Promise<CutTransaction[]> {
  const open = new Map<number, OpenTransaction>()
  const cut: CutTransaction[] = []
  const endAtHole = ({ firstOffset, last: { producerId, lastOffset }, holes }: OpenTransaction): void => {
    const hole = holes.find(({ mayHideMarker }) => mayHideMarker)
    if (hole === undefined) return
    cut.push({ producerId, firstOffset, lastOffset, hole })
    open.delete(producerId)
  }
  for await (const part of parts) {
    if (!Buffer.isBuffer(part)) {
      for (const { holes } of open.values()) holes.push(part)
      continue
    }
    for (let p = 0; p < part.length; p += batch.batchSize(part, p)) {
      const it = batch.isTransactional(part, p) ? readProducerBatch(part, p) : undefined
      if (it === undefined) continue
      const before = open.get(it.producerId)
      if (before !== undefined && !(it.type === 'data' && hasFilledHoles(before, it))) endAtHole(before)
      const firstOffset = open.get(it.producerId)?.firstOffset
      if (it.type === 'data') open.set(it.producerId, { firstOffset: firstOffset ?? it.baseOffset, last: it, holes: [] })
      else open.delete(it.producerId)
    }
  }
  for (const transaction of open.values()) endAtHole(transaction)
  return cut.sort((a, b) => a.firstOffset - b.firstOffset)
}

/** Whether the sequences show that every lost offset had a record of this producer, and so none had a marker. */
function hasFilledHoles({ last, holes }: OpenTransaction, next: DataBatch): boolean {
  const lostCount = holes.reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
  return last.lastSequence >= 0 && next.producerEpoch === last.producerEpoch && next.firstSequence === last.lastSequence + 1 + lostCount
}

/** Gives the batches of cut transactions to the aborted producer. The given buffer is not changed. */
function withAborted(chunk: Buffer, aborted: readonly CutTransaction[]): Buffer {
  let result = chunk
  for (let p = 0; aborted.length > 0 && p < chunk.length; p += batch.batchSize(chunk, p)) {
    const [producerId, offset] = [batch.producerId(chunk, p), batch.baseOffset(chunk, p)]
    const isCut = aborted.some(each => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset)
    if (!isCut || !batch.isTransactional(chunk, p) || batch.isControl(chunk, p)) continue
    if (result === chunk) result = Buffer.from(chunk)
    batch.setProducerId(result, p, ABORTED_PRODUCER.producerId)
    batch.setProducerEpoch(result, p, ABORTED_PRODUCER.producerEpoch)
    batch.setCrc(result, p)
  }
  return result
}

/** Returns the batches that take up the offsets of a hole. */
function filling(hole: Hole, leaderEpoch: number, aborted: readonly CutTransaction[]): Buffer {
  const { firstOffset: baseOffset, lastOffset } = hole
  if (!aborted.some(each => each.hole === hole)) return emptyBatch({ baseOffset, endOffset: lastOffset + 1, leaderEpoch })
  const abort = { ...ABORTED_PRODUCER, coordinatorEpoch: 0, committed: false }
  const marker = markerAt(abort, { offset: lastOffset, leaderEpoch, timestamp: -1 })
  return baseOffset === lastOffset ? marker : Buffer.concat([emptyBatch({ baseOffset, endOffset: lastOffset, leaderEpoch }), marker])
}

/** Returns the offset after the last of these batches, and its leader epoch. */
function endOf(chunk: Buffer): { readonly endOffset: number; readonly leaderEpoch: number } {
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
