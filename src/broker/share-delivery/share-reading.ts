// Reads records for a member of a share group and locks them for it (KIP-932). Partitions are read in the order of the request, from the
// first record that is available. If there are too few bytes, the request waits until records arrive or are released by other members. A
// partition gets a successful response only after the group's start offset is stored, unless the group starts at the earliest offset. So
// the group receives every record that is produced after such a response.
// Sources: Kafka's DelayedShareFetch, ShareFetchUtils.
import { TIME } from '../../limits/budgets.ts'
import { releaseAll } from '../../limits/read-memory.ts'
import type { LogSlice } from '../../log/batches/walk.ts'
import type { RemoteLoad } from '../../log/remote/remote-log.ts'
import type { AbortedTransaction } from '../../log/segments/aborted-index.ts'
import * as batch from '../../protocol/batch.ts'
import {
  errorMessage,
  KafkaError,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_OUT_OF_RANGE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { FetchWatch } from '../../replication/purgatory.ts'
import type { Releasable } from '../../util/buffer-pool.ts'
import type { Broker } from '../broker.ts'
import { refusesEmptyFetch } from '../cut-off.ts'
import { type FetchLimits, type Parking, park, readOrPark } from '../fetch/park.ts'
import type { ReadBudget } from '../fetch/response-memory.ts'
import type { RequestContext } from '../handler.ts'
import { canBeReplaced } from '../leadership-proof.ts'
import type { AcquiredRange, OffsetRange } from './in-flight.ts'
import type { SharePartition } from './share-partition.ts'
import type { ShareMemberId, ShareSessions, ShareTarget } from './share-sessions.ts'

export interface ShareQuery extends ShareMemberId, FetchLimits {
  readonly targets: readonly ShareTarget[]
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

/** Records that a ShareFetch has read from one partition's log, and has not yet locked for the member. */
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

/** A readable partition, which the request watches if it has to wait for records. */
interface Awaited {
  readonly target: ShareTarget
  readonly partition: SharePartition
  readonly watch: FetchWatch
}

/** One attempt to read all partitions of a ShareFetch. Other fetches cannot read these partitions until `lock` or `giveUp` is called. */
interface Pass {
  readonly failed: ShareRead[]
  readonly slices: Slice[]
  readonly awaited: Awaited[]
  /** Downloads from remote storage that this request waits for. */
  readonly loads: RemoteLoad[]
}

/** The context for reading the partitions of one ShareFetch request. */
interface Reading {
  readonly broker: Broker
  readonly shares: ShareSessions
  readonly query: ShareQuery
  readonly context: RequestContext
  readonly isCommitted: boolean
  readonly budget: ReadBudget
}

/** The request checks whether to yield to other requests once per this many partitions. */
const PARTITIONS_PER_CHECK = 128

/** Reads and acquires records for a ShareFetch, waiting up to maxWaitMs. @returns undefined if the client has disconnected */
export function readShares(
  broker: Broker,
  shares: ShareSessions,
  query: ShareQuery,
  context: RequestContext,
): Promise<readonly ShareRead[] | undefined> {
  const { isCommitted, start } = shares.settingsOf(query.groupId)
  const { clock } = broker.env
  const { minBytes, maxWaitMs } = query
  const deadline = clock.now() + maxWaitMs
  return readOrPark<readonly ShareRead[]>(broker, query, context, async (budget, reason) => {
    const reading = { broker, shares, query, context, isCommitted, budget }
    let pass = await readPass(reading)
    const unstarted = () => (start === 'earliest' ? [] : pass.awaited.filter(({ partition }) => partition.startOffset === undefined))
    if (unstarted().length > 0) {
      giveUp(pass)
      budget.release()
      await park(broker, untilStarted(unstarted()), context)
      pass = await readPass(reading)
    }
    // Acquire nothing on a closing connection. The member could not acknowledge the records, but their delivery count would still rise.
    const isLeaving = context.connection.isEnding === true
    const isLast = isLeaving || reason === 'respond now'
    if (isLast || pass.failed.length > 0 || budget.responseBytes >= minBytes) {
      const response = [...pass.failed, ...lock(pass, isLeaving ? { ...query, maxRecords: 0 } : query, context)]
      if (response.length === 0 && isLast && refusesEmptyFetch(broker, context)) return { response: sentAway(pass) }
      if (response.length > 0 || isLast)
        return { response: [...response, ...unstarted().map(({ target }) => refused(target, NOT_LEADER_OR_FOLLOWER))] }
    } else giveUp(pass)
    const watches = pass.awaited.map(({ watch }) => watch)
    const events = [...pass.awaited.map(({ partition }) => partition), ...pass.loads]
    return { watches, events, minBytes, maxWaitMs: deadline - clock.now() }
  })
}

/** Refuses the partitions that other brokers may lead by now (../cut-off.ts). */
function sentAway({ awaited }: Pass): ShareRead[] {
  return awaited.filter(({ partition }) => canBeReplaced(partition.replica)).map(({ target }) => refused(target, NOT_LEADER_OR_FOLLOWER))
}

/** Returns the conditions for a fetch to wait until these share partitions have loaded their state. New records do not wake it. */
function untilStarted(awaited: readonly Awaited[]): Parking {
  const wait = (resume: () => void) => {
    let isWaiting = true
    const end = () => isWaiting && resume()
    void Promise.all(awaited.map(({ partition }) => partition.started)).then(end)
    return () => void (isWaiting = false)
  }
  const watches = awaited.map(({ watch }) => watch)
  return { watches, events: [{ wait }], minBytes: Number.MAX_SAFE_INTEGER, maxWaitMs: TIME.shareStart.size }
}

// --------------------------------------------------------------------------------------------------------------------------------- read

async function readPass(reading: Reading): Promise<Pass> {
  const { query, context } = reading
  const pass: Pass = { failed: [], slices: [], awaited: [], loads: [] }
  try {
    for (const [i, target] of query.targets.entries()) {
      if (i > 0 && i % PARTITIONS_PER_CHECK === 0 && context.slices.isOver(PARTITIONS_PER_CHECK)) await context.slices.next()
      const partition = open(reading, target)
      if (partition === undefined) continue
      if (typeof partition === 'number') pass.failed.push(refused(target, partition))
      else if (partition.failure !== undefined) pass.failed.push({ ...refused(target, partition.failure.errorCode), ...partition.failure })
      else {
        const source = reading.isCommitted ? partition.replica.committed : partition.replica
        const visibleBytesAtRead = source.visibleBytes
        const fetchOffset = beginRead(reading, pass, partition)
        const readBytes = fetchOffset === undefined ? 0 : await readSlice(reading, pass, { target, partition, fetchOffset })
        pass.awaited.push({ target, partition, watch: { source, visibleBytesAtRead, readBytes, maxBytes: Number.MAX_SAFE_INTEGER } })
      }
    }
    return pass
  } catch (error) {
    giveUp(pass)
    throw error
  }
}

/**
 * Starts a read. If remote storage is unreachable, the partition looks empty, because an error would make the member retry in a tight loop.
 * @returns the offset from which the partition is to be read; undefined: it has no records now, or the response has no space left
 */
function beginRead({ isCommitted, budget }: Reading, { slices, loads }: Pass, partition: SharePartition): number | undefined {
  const fetchOffset = partition.begin()
  if (fetchOffset === undefined) return undefined
  const isWanted = fetchOffset < endOffsetOf(partition, isCommitted) && (slices.length === 0 || budget.leftBytes > 0)
  const load = isWanted ? partition.replica.log.tiers.prepare(fetchOffset) : undefined
  if (isWanted && load === undefined) return fetchOffset
  if (load !== undefined && !(load instanceof KafkaError)) loads.push(load)
  partition.giveUp()
  return undefined
}

function endOffsetOf({ replica }: SharePartition, isCommitted: boolean): number {
  return isCommitted ? replica.lastStableOffset : replica.highWatermark
}

/** Reads a partition's available records into `pass.slices`, or adds its error to `pass.failed`. @returns the bytes read */
async function readSlice(
  { broker, isCommitted, budget }: Reading,
  pass: Pass,
  { target, partition, fetchOffset }: Pick<Slice, 'target' | 'partition' | 'fetchOffset'>,
): Promise<number> {
  const { replica } = partition
  const endOffset = endOffsetOf(partition, isCommitted)
  const maxBytes = budget.leftBytes
  const commitRead = budget.reserve(maxBytes)
  const minOneBatch = pass.slices.length === 0 && budget.allowsOneBatch
  let log: LogSlice | undefined
  try {
    log = await replica.log.read({ offset: fetchOffset, endOffset, maxBytes, minOneBatch, memory: broker.readMemory })
    const aborted = isCommitted ? await replica.log.abortedWithin({ startOffset: fetchOffset, endOffset: log.nextOffset }) : []
    const batches = log.chunks.flatMap(batchesOf)
    pass.slices.push({ target, partition, fetchOffset, log, batches, aborted: batches.filter(each => isAborted(each, aborted)) })
    commitRead(log.sizeBytes)
    return log.sizeBytes
  } catch (error) {
    commitRead(0)
    releaseAll(log?.bufferRefs ?? [])
    partition.giveUp()
    if (!(error instanceof KafkaError)) throw error
    // OFFSET_OUT_OF_RANGE is not reported: retention has deleted the records, and the next read begins at the new log start offset.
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
  for (let p = 0; p < chunk.length;) {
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
  const bufferRefs: Releasable[] = []
  const found: ShareRead[] = []
  let maxRecords = query.maxRecords
  for (const { target, partition, fetchOffset, log, batches, aborted } of slices) {
    const acquiredRecords = partition.lock({ memberId, fetchOffset, batches, aborted, maxRecords, isStrict, batchSize })
    const [first, last] = [acquiredRecords[0], acquiredRecords.at(-1)]
    if (first === undefined || last === undefined) {
      releaseAll(log.bufferRefs ?? [])
      continue
    }
    bufferRefs.push(...(log.bufferRefs ?? []))
    const records = batches.filter(it => it.lastOffset >= first.firstOffset && it.firstOffset <= last.lastOffset).map(({ bytes }) => bytes)
    found.push({ ...target, errorCode: NONE, errorMessage: null, records, acquiredRecords })
    for (const { firstOffset, lastOffset } of acquiredRecords) maxRecords -= lastOffset - firstOffset + 1
  }
  context.responseBuffers = bufferRefs
  return found
}

function giveUp({ slices }: Pass): void {
  for (const { partition, log } of slices) {
    partition.giveUp()
    releaseAll(log.bufferRefs ?? [])
  }
}
