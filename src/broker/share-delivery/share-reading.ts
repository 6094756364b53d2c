// Reads records for a member of a share group and locks them for it (KIP-932). Partitions are read in the order of the request, from the
// first record that is available. If there are too few bytes, the request waits until records arrive or are given back by other members.
// Facts: Kafka's DelayedShareFetch, ShareFetchUtils.
import { releaseAll } from '../../limits/read-memory.ts'
import type { LogSlice } from '../../log/batches/walk.ts'
import type { AbortedTransaction } from '../../log/segments/aborted-index.ts'
import * as batch from '../../protocol/batch.ts'
import {
  errorMessage,
  KafkaError,
  NONE,
  OFFSET_OUT_OF_RANGE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { FetchWatch } from '../../replication/purgatory.ts'
import type { Held } from '../../util/buffer-pool.ts'
import type { Broker } from '../broker.ts'
import type { ReadBudget } from '../fetch/answer-memory.ts'
import { type AfterParking, park } from '../fetch/park.ts'
import type { RequestContext } from '../handler.ts'
import type { AcquiredRange, OffsetRange } from './in-flight.ts'
import type { SharePartition } from './share-partition.ts'
import type { ShareMemberId, ShareSessions, ShareTarget } from './share-sessions.ts'

export interface ShareQuery extends ShareMemberId {
  readonly targets: readonly ShareTarget[]
  readonly minBytes: number
  readonly maxBytes: number
  readonly maxWaitMs: number
  readonly maxRecords: number
  readonly batchSize: number
  readonly isStrict: boolean
}

export interface ShareRead extends ShareTarget {
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly records: readonly Buffer[]
  readonly acquiredRecords: readonly AcquiredRange[]
}

/** Records that were read and are not locked yet. */
interface Slice {
  readonly target: ShareTarget
  readonly partition: SharePartition
  readonly fetchOffset: number
  readonly log: LogSlice
  readonly batches: readonly StoredBatch[]
  readonly aborted: readonly OffsetRange[]
}

interface StoredBatch extends OffsetRange {
  readonly bytes: Buffer
}

/** A partition that can be read, with or without new records. */
interface Awaited {
  readonly partition: SharePartition
  readonly watch: FetchWatch
}

/** One look at all partitions of a request. Each slice must be locked or given up. */
interface Pass {
  readonly failed: ShareRead[]
  readonly slices: Slice[]
  readonly awaited: Awaited[]
  /** Size of all slices. */
  sizeBytes: number
}

/** A request as it is read. */
interface Reading {
  readonly broker: Broker
  readonly shares: ShareSessions
  readonly query: ShareQuery
  readonly context: RequestContext
  readonly isCommitted: boolean
  readonly budget: ReadBudget
}

/** Number of partitions between two chances for other requests. */
const PART = 128

/** @returns undefined when the client has gone */
export async function readShares(
  broker: Broker,
  shares: ShareSessions,
  query: ShareQuery,
  context: RequestContext,
): Promise<readonly ShareRead[] | undefined> {
  const { isCommitted } = shares.settingsOf(query.groupId)
  const { clock } = broker.env
  const { minBytes, maxWaitMs } = query
  const deadline = clock.now() + maxWaitMs
  const budget = broker.answerMemory.share()
  try {
    let next: AfterParking = maxWaitMs > 0 && minBytes > 0 ? 'look again' : 'answer now'
    while (next !== 'gone') {
      const pass = await look({ broker, shares, query, context, isCommitted, budget })
      // A member that cannot acknowledge records gets none: each delivery counts towards the limit of a record.
      const isLeaving = context.connection.isEnding === true
      const isLast = isLeaving || next === 'answer now'
      if (isLast || pass.failed.length > 0 || pass.sizeBytes >= minBytes) {
        const found = [...pass.failed, ...lock(pass, isLeaving ? { ...query, maxRecords: 0 } : query, context)]
        if (found.length > 0 || isLast) return found
      } else giveUp(pass)
      budget.giveBack()
      const watches = pass.awaited.map(({ watch }) => watch)
      const events = pass.awaited.map(({ partition }) => partition)
      next = await park(broker, { watches, events, minBytes, maxWaitMs: deadline - clock.now() }, context)
    }
    return undefined
  } finally {
    budget.giveBack()
  }
}

// --------------------------------------------------------------------------------------------------------------------------------- read

async function look(reading: Reading): Promise<Pass> {
  const { query, context } = reading
  const pass: Pass = { failed: [], slices: [], awaited: [], sizeBytes: 0 }
  try {
    for (const [i, target] of query.targets.entries()) {
      if (i > 0 && i % PART === 0 && context.slices.isOver(PART)) await context.slices.next()
      const partition = open(reading, target)
      if (partition === undefined) continue
      if (typeof partition === 'number') pass.failed.push(refused(target, partition))
      else if (partition.failure !== undefined) pass.failed.push({ ...refused(target, partition.failure.errorCode), ...partition.failure })
      else {
        const source = reading.isCommitted ? partition.replica.committed : partition.replica
        const visibleBytesAtRead = source.visibleBytes
        const readBytes = await readSlice(reading, pass, { target, partition })
        pass.sizeBytes += readBytes
        pass.awaited.push({ partition, watch: { source, visibleBytesAtRead, readBytes, maxBytes: Number.MAX_SAFE_INTEGER } })
      }
    }
    return pass
  } catch (error) {
    giveUp(pass)
    throw error
  }
}

/** Adds the available records of a partition to the pass, or its error. @returns the number of bytes that were read */
async function readSlice(
  { broker, query, isCommitted, budget }: Reading,
  pass: Pass,
  { target, partition }: Pick<Slice, 'target' | 'partition'>,
): Promise<number> {
  const { replica } = partition
  const fetchOffset = partition.begin()
  if (fetchOffset === undefined) return 0
  const endOffset = isCommitted ? replica.lastStableOffset : replica.highWatermark
  const isFirst = pass.slices.length === 0
  const maxBytes = Math.min(query.maxBytes - pass.sizeBytes, budget.leftBytes)
  if (fetchOffset >= endOffset || (maxBytes <= 0 && !isFirst)) {
    partition.giveUp()
    return 0
  }
  const brought = budget.reserve(maxBytes)
  const minOneBatch = isFirst && broker.answerMemory.allowsOneBatch
  let log: LogSlice | undefined
  try {
    log = await replica.log.read({ offset: fetchOffset, endOffset, maxBytes, minOneBatch, memory: broker.readMemory })
    const aborted = isCommitted ? await replica.log.abortedWithin({ startOffset: fetchOffset, endOffset: log.nextOffset }) : []
    const batches = log.chunks.flatMap(batchesOf)
    pass.slices.push({ target, partition, fetchOffset, log, batches, aborted: batches.filter(each => isAborted(each, aborted)) })
    brought(log.sizeBytes)
    return log.sizeBytes
  } catch (error) {
    brought(0)
    releaseAll(log?.leases ?? [])
    partition.giveUp()
    if (!(error instanceof KafkaError)) throw error
    // Retention has deleted the records. The next try begins at the new start of the log.
    if (error.code !== OFFSET_OUT_OF_RANGE) pass.failed.push(refused(target, error.code))
    return 0
  }
}

/** @returns undefined if the member has stopped reading the partition; a number is an error code */
function open({ broker: { image, replicas }, shares, query, context }: Reading, target: ShareTarget): SharePartition | number | undefined {
  const topic = image.topicsById.get(target.topicId)
  if (topic === undefined) return UNKNOWN_TOPIC_ID
  if (!context.may('READ', 'TOPIC', topic.name)) return TOPIC_AUTHORIZATION_FAILED
  if (topic.partitions[target.partition] === undefined) return UNKNOWN_TOPIC_OR_PARTITION
  const replica = replicas.leaderOf(topic, target.partition)
  return typeof replica === 'number' ? replica : shares.open(query, replica)
}

function refused(target: ShareTarget, errorCode: number): ShareRead {
  return { ...target, errorCode, errorMessage: errorMessage(errorCode), records: [], acquiredRecords: [] }
}

function batchesOf(chunk: Buffer): StoredBatch[] {
  const found: StoredBatch[] = []
  for (let p = 0; p < chunk.length; ) {
    const bytes = chunk.subarray(p, p + batch.batchSize(chunk, p))
    found.push({ firstOffset: batch.baseOffset(chunk, p), lastOffset: batch.lastOffset(chunk, p), bytes })
    p += bytes.length
  }
  return found
}

function isAborted({ bytes, firstOffset }: StoredBatch, aborted: readonly AbortedTransaction[]): boolean {
  if (aborted.length === 0 || !batch.isTransactional(bytes, 0) || batch.isControl(bytes, 0)) return false
  const producerId = batch.producerId(bytes, 0)
  return aborted.some(it => it.producerId === producerId && it.firstOffset <= firstOffset && firstOffset < it.lastOffset)
}

// --------------------------------------------------------------------------------------------------------------------------------- lock

function lock({ slices }: Pass, query: ShareQuery, context: RequestContext): ShareRead[] {
  const { memberId, isStrict, batchSize } = query
  const leases: Held[] = []
  const found: ShareRead[] = []
  let maxRecords = query.maxRecords
  for (const { target, partition, fetchOffset, log, batches, aborted } of slices) {
    const acquiredRecords = partition.lock({ memberId, fetchOffset, batches, aborted, maxRecords, isStrict, batchSize })
    const [first, last] = [acquiredRecords[0], acquiredRecords.at(-1)]
    if (first === undefined || last === undefined) {
      releaseAll(log.leases ?? [])
      continue
    }
    leases.push(...(log.leases ?? []))
    const records = batches.filter(it => it.lastOffset >= first.firstOffset && it.firstOffset <= last.lastOffset).map(({ bytes }) => bytes)
    found.push({ ...target, errorCode: NONE, errorMessage: null, records, acquiredRecords })
    for (const { firstOffset, lastOffset } of acquiredRecords) maxRecords -= lastOffset - firstOffset + 1
  }
  context.answerLeases = leases
  return found
}

function giveUp({ slices }: Pass): void {
  for (const { partition, log } of slices) {
    partition.giveUp()
    releaseAll(log.leases ?? [])
  }
}
