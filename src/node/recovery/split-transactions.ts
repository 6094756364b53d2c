// After a split of the metadata, the cluster takes over each log by itself (split-logs.ts). So it may get the records of a transaction
// without their marker, and without a coordinator that would write one. Consumers with read_committed would stop there for ever.
// The broker that gave up its history stores these transactions, and asks the leaders to end them (src/broker/transactions/orphans.ts).
import { type ExpiredMarkers, NO_EXPIRED_MARKERS } from '../../broker/between-brokers/expired-markers.ts'
import type { Broker } from '../../broker/broker.ts'
import type { Orphan } from '../../broker/transactions/orphans.ts'
import type { Kv, Timer } from '../../env/env.ts'
import { readProducerBatch } from '../../log/batches/producer-batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import * as batch from '../../protocol/batch.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { newerError, pack, unpack } from '../../util/pack.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Lifetime } from '../lifetime.ts'

const KEY = Buffer.from('node/orphans')
const ORPHANS = 7
const VERSION = 1
const READ_BYTES = 1024 * 1024
const POLL_MS = 1000

/**
 * One entry for each transactional producer, if the cluster gets this log only up to `endOffset`. A transaction that is open there commits
 * if the rest of the log commits it, and aborts if its marker may have expired. Producers without one count too, because their
 * coordinator may have lost their epoch.
 */
export async function orphansOf({ topicId, partition, log }: LocalReplica, endOffset: number): Promise<Orphan[]> {
  const results = new Map<number, boolean>()
  const { keptProducerIds } = await expiredMarkersOf(log, endOffset)
  /** The producers whose next marker is certain to be that of the transaction that is open at `endOffset`. */
  const certain = new Set(keptProducerIds)
  let [nextOffset, mayLackMarker] = [endOffset, false]
  for await (const b of batchesOf(log, endOffset, log.logEndOffset)) {
    mayLackMarker ||= nextOffset < Math.min(batch.baseOffset(b, 0), log.removals.endOffset)
    nextOffset = batch.lastOffset(b, 0) + 1
    const it = readProducerBatch(b, 0)
    if (it === undefined || results.has(it.producerId)) continue
    if (!mayLackMarker) certain.add(it.producerId)
    if (it.type === 'marker') results.set(it.producerId, !it.aborts && certain.has(it.producerId))
  }
  for (const { producerId, transactionFirstOffset, coordinatorEpoch } of log.producers.producers.values())
    if ((transactionFirstOffset >= 0 || coordinatorEpoch >= 0) && !results.has(producerId)) results.set(producerId, false)
  return [...results].map(([producerId, commits]) => ({ topicId, partition, producerId, endOffset, commits }))
}

/** Reads the whole log up to `splitOffset`, but only if compaction has removed a marker or a tombstone after it. */
export async function expiredMarkersOf(log: PartitionLog, splitOffset: number): Promise<ExpiredMarkers> {
  if (log.removals.endOffset <= splitOffset) return NO_EXPIRED_MARKERS
  const kept = new Set<number>()
  for await (const b of batchesOf(log, 0, splitOffset)) {
    if (batch.isControl(b, 0)) kept.delete(batch.producerId(b, 0))
    else if (batch.isTransactional(b, 0)) kept.add(batch.producerId(b, 0))
  }
  return { splitOffset, keptProducerIds: [...kept] }
}

async function* batchesOf(log: PartitionLog, startOffset: number, endOffset: number): AsyncGenerator<Buffer> {
  for (let offset = Math.max(startOffset, log.localStartOffset); offset < endOffset;) {
    const slice = await log.read({ offset, endOffset, maxBytes: READ_BYTES, minOneBatch: true, withEmpty: true })
    if (slice.sizeBytes === 0) return
    const bytes = Buffer.concat(slice.chunks)
    for (let p = 0; p < bytes.length;) yield bytes.subarray(p, (p += batch.batchSize(bytes, p)))
    offset = slice.nextOffset
  }
}

/** Those of an interrupted start stay, and come first: their markers may be cut by now. */
export async function storeOrphans(meta: Kv, orphans: readonly Orphan[]): Promise<void> {
  const earlier = await readOrphans(meta)
  const keyOf = ({ topicId, partition, producerId, endOffset }: Orphan) => [topicId, partition, producerId, endOffset]
  const known = new Set(earlier.map(each => keyOf(each).join()))
  const rows = [...earlier, ...orphans.filter(each => !known.has(keyOf(each).join()))].map(each => [...keyOf(each), each.commits])
  if (rows.length > 0) await meta.batch([{ type: 'put', key: KEY, value: pack(ORPHANS, VERSION, rows) }], { sync: true })
}

/** @throws PackError if only a newer release can read them */
export async function readOrphans(meta: Kv): Promise<Orphan[]> {
  const bytes = await meta.get(KEY)
  if (bytes === undefined) return []
  const unpacked = unpack(bytes, 'transactions of a split history')
  if (unpacked.type !== ORPHANS || unpacked.version !== VERSION) throw newerError('transactions of a split history', unpacked)
  const rows = unpacked.fields as readonly (readonly [Uuid, number, number, number, boolean])[]
  return rows.map(([topicId, partition, producerId, endOffset, commits]) => ({ topicId, partition, producerId, endOffset, commits }))
}

/** Asks the leaders again and again, until all these transactions have ended. */
export function endOrphans(
  broker: Broker,
  { meta, lifetime }: { readonly meta: Kv; readonly lifetime: Lifetime },
  orphans: readonly Orphan[],
): void {
  const left = new Set(orphans)
  let timer: Timer | undefined
  const poll = async (): Promise<void> => {
    for (const orphan of left) if (!lifetime.closing && (await isEnded(broker, orphan))) left.delete(orphan)
    if (lifetime.closing) return
    if (left.size > 0) timer = broker.env.clock.setTimer(POLL_MS, begin)
    else await meta.batch([{ type: 'delete', key: KEY }], { sync: true })
  }
  const begin = (): void => void poll().catch((error: Error) => lifetime.closing || lifetime.fail(error))
  lifetime.owns('orphaned transactions', () => void timer?.cancel())
  if (left.size > 0) begin()
}

async function isEnded(broker: Broker, orphan: Orphan): Promise<boolean> {
  const state = broker.image.topicsById.get(orphan.topicId)?.partitions[orphan.partition]
  if (state === undefined) return true
  // The leader may lack records that have stayed in an eligible replica.
  if (state.leader === -1 || state.elr.includes(broker.nodeId)) return false
  return (await broker.request(state.leader, 'endOrphan', orphan))?.isEnded === true
}
