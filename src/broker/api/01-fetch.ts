// Fetch: returns stored bytes unchanged, up to the high watermark, or for read_committed up to the last stable offset. KIP-74, KIP-98,
// KIP-227, KIP-320, KIP-392, KIP-516, KIP-595, KIP-951.
// - order: partitions are read in the order of the request (or of the session), each up to min(its maxBytes, the rest of the request's
//   maxBytes)
// - batches: whole ones only. The batch that holds the fetch offset may begin before it. The first batch of an answer comes even if it
//   exceeds every limit
// - answered at once: when nothing can arrive, enough bytes are there, or a partition has an error or diverges
// - otherwise parked until minBytes are there, a partition changes its leader or log, or maxWaitMs has passed; then everything is read
//   again
// - aborted transactions: their records are sent, with a list that tells consumers with read_committed what to leave out
// - `records` is empty, never null; `abortedTransactions` is null for read_uncommitted and for errors of a partition, and [] for errors of
//   a topic
// - from version 11 on consumers may read from a follower, up to the high watermark it knows; a leader sends them there
//   (src/broker/fetch/read-replica.ts)
// We differ from Kafka: an error of one topic ends the wait for the others, too. Followers have a listener of their own
// (src/replication/leader/follower-fetches.ts): a replica id on a client listener closes the connection.

import { type ReadMemory, releaseAll } from '../../limits/read-memory.ts'
import type { LogSlice } from '../../log/batches/walk.ts'
import type { AbortedTransaction } from '../../log/segments/aborted-index.ts'
import { Fetch } from '../../protocol/api/01-fetch.ts'
import {
  FENCED_LEADER_EPOCH,
  INCONSISTENT_TOPIC_ID,
  KAFKA_STORAGE_ERROR,
  KafkaError,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_OUT_OF_RANGE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { FetchSource, FetchWatch } from '../../replication/purgatory.ts'
import type { Held } from '../../util/buffer-pool.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import type { ReadBudget } from '../fetch/answer-memory.ts'
import type { FetchContext, FetchTarget, RequestedPartition } from '../fetch/fetch-sessions.ts'
import { checkIsolationLevel, READ_COMMITTED } from '../fetch/isolation-level.ts'
import { park } from '../fetch/park.ts'
import { readReplicaFor } from '../fetch/read-replica.ts'
import { CloseConnection, handler, type RequestContext } from '../handler.ts'
import type { Slices } from '../slices.ts'

/** From this version on consumers name their rack, and may read from followers. */
const FIRST_VERSION_OF_RACKS = 11
/** The field exists before, but only for followers. KIP-951 */
const FIRST_VERSION_OF_LEADERS = 16
/** When the node has less memory left for an answer, it gets no further partition: many small reads cost more than they bring. */
const SMALL_READ_BYTES = 512 * 1024
/** Most reads of segment files at the same time for one request. */
const READS_AT_ONCE = 4

type Request = RequestOf<typeof Fetch>
type Response = ResponseOf<typeof Fetch>
type PartitionAnswer = Response['responses'][number]['partitions'][number]

/** Result of reading one partition. */
interface PartitionRead {
  errorCode: number
  highWatermark: number
  lastStableOffset: number
  logStartOffset: number
  recordsBytes: number
  /** Counts towards minBytes. When more records follow, this is the client's limit, which whole batches rarely fill exactly. */
  availableBytes: number
  preferredReadReplica: number
  diverges: boolean
  chunks: readonly Buffer[]
  /** Leases on the memory of `chunks`. */
  leases: readonly Held[] | undefined
  /** Only for read_committed: aborted transactions that may have records in `chunks`. */
  abortedTransactions: readonly AbortedTransaction[]
  divergingEpoch: { epoch: number; endOffset: number } | undefined
  /** Sent with NOT_LEADER_OR_FOLLOWER and FENCED_LEADER_EPOCH, so that the client finds the leader. */
  currentLeader: { leaderId: number; leaderEpoch: number } | undefined
}

/** Facts about the client that decide what it may read. */
interface Reader {
  readonly context: RequestContext
  readonly rackId: string
  /** Whether it may read from a follower. */
  readonly mayFollow: boolean
  /** It reads up to the last stable offset (read_committed). */
  readonly isCommitted: boolean
}

interface Pass {
  readonly reads: PartitionRead[]
  /** The partitions to wait for, one for each read. Only for a pass in which nothing is urgent. */
  readonly watches: () => FetchWatch[]
  /** Sum of the reads' `availableBytes`. */
  readonly availableBytes: number
  /** A partition has an error, diverges or names another replica: the client must be answered now. */
  readonly urgent: boolean
}

export const fetch = handler(Fetch, {
  async answer(broker, request, context) {
    if (Math.max(request.replicaId, request.replicaState.replicaId) >= 0) {
      return new CloseConnection('a replica fetches on a client listener')
    }
    checkIsolationLevel(request.isolationLevel)
    const session = await beginSession(broker, request, context)
    const maxBytes = Math.min(request.maxBytes, broker.config['fetch.max.bytes'], context.allowance?.maxFetchBytes ?? request.maxBytes)
    const minBytes = Math.min(request.minBytes, maxBytes)
    const budget = broker.answerMemory.share()
    try {
      const isCommitted = request.isolationLevel === READ_COMMITTED
      const reader = { context, rackId: request.rackId, mayFollow: context.version >= FIRST_VERSION_OF_RACKS, isCommitted }
      let pass = await read(broker, session, { maxBytes, reader }, budget, context.slices)
      if (request.maxWaitMs > 0 && pass.reads.length > 0 && !pass.urgent && pass.availableBytes < minBytes) {
        releaseAll(leasesOf(pass))
        budget.giveBack()
        const after = await park(broker, { watches: pass.watches(), minBytes, maxWaitMs: request.maxWaitMs }, context)
        if (after === 'gone') return new CloseConnection('client closed')
        pass = await read(broker, session, { maxBytes, reader }, budget, context.slices)
      }
      context.answerLeases = leasesOf(pass)
      return await compose(broker, request, session, pass, context)
    } finally {
      budget.giveBack()
    }
  },
  failed: (request, { errorCode }, { version }) => ({
    errorCode,
    sessionId: 0,
    responses:
      version < 13
        ? request.topics.map(({ topic, partitions }) => ({ topic, partitions: partitions.map(requested => refused(requested, errorCode)) }))
        : [],
  }),
})

async function beginSession(broker: Broker, request: Request, { version, slices }: RequestContext): Promise<FetchContext> {
  const usesTopicIds = version >= 13
  const targets: FetchTarget[] = []
  for (const { topic, topicId, partitions } of request.topics) {
    if (slices.isOver(partitions.length)) await slices.next()
    for (const requested of partitions) targets.push({ topic, topicId, requested })
  }
  const forgotten = request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
    partitions.map(partition => ({ topic, topicId, partition })),
  )
  const { sessionId, sessionEpoch } = request
  return broker.fetchSessions.begin({ sessionId, sessionEpoch, usesTopicIds, targets, forgotten }, broker.env.clock.now())
}

// --------------------------------------------------------------------------------------------------------------------------------- read

/**
 * Reads all partitions of a request once, in order. Several files are read at the same time; the limits count the most that these reads may
 * return.
 */
async function read(
  broker: Broker,
  session: FetchContext,
  { maxBytes, reader }: { maxBytes: number; reader: Reader },
  budget: ReadBudget,
  slices: Slices,
): Promise<Pass> {
  const { targets } = session
  const { isCommitted } = reader
  const reads: PartitionRead[] = []
  /** Each partition as this reader sees it, and its visible bytes before the read. Complete unless a partition has an error. */
  const sources: FetchSource[] = []
  const visibleBytes: number[] = []
  const underWay: { readonly bytes: number; readonly settled: Promise<void> }[] = []
  let mayComeBytes = 0
  let totalBytes = 0
  /** @param isLate  other requests ran since the partition was checked, so it is checked again */
  const took = (i: number, errorCode: number, isLate: boolean) => {
    const now = isLate || errorCode !== NONE ? causeOf(broker, session, targets[i]!, reader) : undefined
    if (now !== undefined || errorCode !== NONE) {
      releaseAll(reads[i]!.leases ?? [])
      reads[i] = now ?? refusal(broker, session, targets[i]!, errorCode)
    }
    totalBytes += reads[i]!.recordsBytes
  }
  const oldestSettled = async () => {
    const { bytes, settled } = underWay.shift()!
    await settled
    mayComeBytes -= bytes
  }
  for (let i = 0; i < targets.length; i++) {
    if (slices.isOver()) await slices.next()
    const target = targets[i]!
    const { requested } = target
    const replica = replicaFor(broker, session, target, reader)
    if (typeof replica === 'number') {
      reads.push(refusal(broker, session, target, replica))
      continue
    }
    const source = isCommitted ? replica.committed : replica
    sources.push(source)
    visibleBytes.push(source.visibleBytes)
    const found = check(replica, requested)
    reads.push(found)
    if (reader.mayFollow && found.errorCode === NONE && !found.diverges)
      found.preferredReadReplica = readReplicaFor(broker, replica, { rackId: reader.rackId, fetchOffset: requested.fetchOffset })
    const endOffset = isCommitted ? found.lastStableOffset : found.highWatermark
    if (mustBeHeard(found) || requested.fetchOffset >= endOffset) continue
    // Wait for earlier reads when there are too many of them, or when the bytes they may return leave too little for this partition.
    let isLate = false
    while (
      underWay.length > 0 &&
      (underWay.length >= READS_AT_ONCE || requested.partitionMaxBytes > maxBytes - totalBytes - mayComeBytes)
    ) {
      await oldestSettled()
      isLate = true
    }
    const isFirst = totalBytes === 0 && underWay.length === 0
    const { leftBytes } = budget
    if (!isFirst && leftBytes < Math.min(requested.partitionMaxBytes, SMALL_READ_BYTES)) continue
    const mayTake = Math.min(requested.partitionMaxBytes, maxBytes - totalBytes - mayComeBytes, leftBytes)
    const bounds = { maxBytes: Math.max(0, mayTake), minOneBatch: isFirst && broker.answerMemory.allowsOneBatch, memory: broker.readMemory }
    if (bounds.maxBytes === 0 && !bounds.minOneBatch) continue
    const brought = budget.reserve(bounds.maxBytes)
    const reading = readLog(replica, requested, found, { ...bounds, endOffset, isCommitted })
    if (!(reading instanceof Promise)) {
      brought(found.recordsBytes)
      took(i, reading, isLate)
      continue
    }
    mayComeBytes += bounds.maxBytes
    const settled = reading.then(errorCode => {
      brought(found.recordsBytes)
      took(i, errorCode, true)
    })
    // `settled` is awaited later. Without this handler, a failure until then would end the process.
    settled.catch(() => {})
    underWay.push({ bytes: bounds.maxBytes, settled })
  }
  while (underWay.length > 0) await oldestSettled()
  let availableBytes = 0
  let urgent = false
  for (const found of reads) {
    availableBytes += found.availableBytes
    urgent ||= mustBeHeard(found)
  }
  const watches = () =>
    sources.map((source, i) => ({
      source,
      visibleBytesAtRead: visibleBytes[i]!,
      readBytes: reads[i]!.availableBytes,
      maxBytes: targets[i]!.requested.partitionMaxBytes,
    }))
  return { reads, watches, availableBytes, urgent }
}

function mustBeHeard(found: PartitionRead): boolean {
  return found.errorCode !== NONE || found.diverges || found.preferredReadReplica >= 0
}

/** Leases on the memory that the answer refers to. */
function leasesOf({ reads }: Pass): Held[] {
  const leases: Held[] = []
  for (const found of reads) if (found.leases !== undefined) leases.push(...found.leases)
  return leases
}

/** Reads into `found`. @returns the error code, without a promise when the bytes are in memory */
function readLog(
  { log }: LocalReplica,
  { fetchOffset, partitionMaxBytes }: RequestedPartition,
  found: PartitionRead,
  { isCommitted, ...bounds }: { maxBytes: number; minOneBatch: boolean; memory: ReadMemory; endOffset: number; isCommitted: boolean },
): number | Promise<number> {
  const take = ({ chunks, sizeBytes, nextOffset, leases }: LogSlice): number | Promise<number> => {
    found.chunks = chunks
    found.leases = leases
    found.recordsBytes = sizeBytes
    found.availableBytes = nextOffset < bounds.endOffset ? Math.max(sizeBytes, partitionMaxBytes) : sizeBytes
    if (!isCommitted || sizeBytes === 0) return NONE
    const aborted = log.abortedWithin({ startOffset: fetchOffset, endOffset: nextOffset })
    return aborted instanceof Promise ? aborted.then(know, codeOf) : know(aborted)
  }
  const know = (aborted: readonly AbortedTransaction[]): number => {
    found.abortedTransactions = aborted
    return NONE
  }
  try {
    const slice = log.read({ offset: fetchOffset, ...bounds })
    return slice instanceof Promise ? slice.then(take, codeOf) : take(slice)
  } catch (error) {
    return codeOf(error)
  }
}

function codeOf(error: unknown): number {
  if (error instanceof KafkaError) return error.code
  throw error
}

/**
 * Checks a partition again after its read. Meanwhile its topic may have been deleted, retention may have removed its files, or a new leader
 * may have truncated it.
 * @returns the answer instead of the bytes that were read; undefined when these are still right
 */
function causeOf(broker: Broker, session: FetchContext, target: FetchTarget, reader: Reader): PartitionRead | undefined {
  const replica = replicaFor(broker, session, target, reader)
  if (typeof replica === 'number') return refusal(broker, session, target, replica)
  const found = check(replica, target.requested)
  return mustBeHeard(found) ? found : undefined
}

function replicaFor(broker: Broker, session: FetchContext, target: FetchTarget, { context, mayFollow }: Reader): LocalReplica | number {
  const { topic, topicId, requested } = target
  const found = session.usesTopicIds ? broker.image.topicsById.get(topicId) : broker.image.topics.get(topic)
  if (found === undefined && session.usesTopicIds) return lostTopicId(broker, target)
  if (!context.may('READ', 'TOPIC', found?.name ?? topic)) return TOPIC_AUTHORIZATION_FAILED
  if (found === undefined) return UNKNOWN_TOPIC_OR_PARTITION
  if (session.usesTopicIds) target.topicName = found.name
  const { replicas } = broker
  const knownEpoch = Math.max(-1, requested.currentLeaderEpoch)
  return mayFollow ? replicas.readableOf(found, requested.partition, knownEpoch) : replicas.leaderOf(found, requested.partition, knownEpoch)
}

/** As in Kafka, the name that the id had in this session decides: either the topic is deleted, or another topic has its name now. */
function lostTopicId({ image }: Broker, { topicName, requested }: FetchTarget): number {
  if (topicName === undefined) return UNKNOWN_TOPIC_ID
  return image.topics.get(topicName)?.partitions[requested.partition] === undefined ? UNKNOWN_TOPIC_OR_PARTITION : INCONSISTENT_TOPIC_ID
}

/** Checks divergence and offset, before anything is read. */
function check(replica: LocalReplica, requested: RequestedPartition): PartitionRead {
  const { log } = replica
  if (requested.lastFetchedEpoch >= 0) {
    const { epoch, endOffset } = log.epochs.endOffsetFor(requested.lastFetchedEpoch)
    if (epoch < 0 || endOffset < 0 || requested.fetchOffset < log.logStartOffset) return failure(OFFSET_OUT_OF_RANGE)
    if (epoch < requested.lastFetchedEpoch || endOffset < requested.fetchOffset) {
      return { ...nothing(replica), diverges: true, divergingEpoch: { epoch, endOffset } }
    }
  }
  if (requested.fetchOffset < log.logStartOffset || requested.fetchOffset > log.logEndOffset) return failure(OFFSET_OUT_OF_RANGE)
  return nothing(replica)
}

function nothing({ highWatermark, lastStableOffset, log: { logStartOffset } }: Offsets): PartitionRead {
  return {
    errorCode: NONE,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    recordsBytes: 0,
    availableBytes: 0,
    preferredReadReplica: -1,
    diverges: false,
    chunks: [],
    leases: undefined,
    abortedTransactions: [],
    divergingEpoch: undefined,
    currentLeader: undefined,
  }
}

interface Offsets {
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly log: { readonly logStartOffset: number }
}

const UNKNOWN_OFFSETS: Offsets = { highWatermark: -1, lastStableOffset: -1, log: { logStartOffset: -1 } }

function failure(errorCode: number): PartitionRead {
  return { ...nothing(UNKNOWN_OFFSETS), errorCode }
}

/** The answer with an error. After some errors, clients look for the leader. */
function refusal(broker: Broker, session: FetchContext, { topic, topicId, requested }: FetchTarget, errorCode: number): PartitionRead {
  const found = failure(errorCode)
  if (errorCode !== NOT_LEADER_OR_FOLLOWER && errorCode !== FENCED_LEADER_EPOCH) return found
  const image = session.usesTopicIds ? broker.image.topicsById.get(topicId) : broker.image.topics.get(topic)
  const state = image?.partitions[requested.partition]
  if (state !== undefined) found.currentLeader = { leaderId: state.leader, leaderEpoch: state.leaderEpoch }
  return found
}

// ------------------------------------------------------------------------------------------------------------------------------- answer

async function compose(
  broker: Broker,
  request: Request,
  session: FetchContext,
  pass: Pass,
  { version, connection, slices }: RequestContext,
): Promise<Response> {
  const { sessionId, errorCode, sent } = broker.fetchSessions.finish(session, pass.reads, broker.env.clock.now())
  const responses: { topic: string; topicId: string; partitions: PartitionAnswer[] }[] = []
  const leadersElsewhere = new Set<number>()
  for (const i of sent) {
    if (slices.isOver()) await slices.next()
    const { topic, topicId, requested } = session.targets[i]!
    const found = pass.reads[i]!
    let last = responses.at(-1)
    if (last === undefined || last.topic !== topic || last.topicId !== topicId)
      responses.push((last = { topic, topicId: topicId || ZERO_UUID, partitions: [] }))
    last.partitions.push(partitionAnswer(requested.partition, found, request.isolationLevel, version))
    if (found.currentLeader !== undefined && found.currentLeader.leaderId >= 0) leadersElsewhere.add(found.currentLeader.leaderId)
  }
  return { errorCode, sessionId, responses, nodeEndpoints: broker.endpointsOf(leadersElsewhere, connection.listenerName) }
}

function partitionAnswer(partitionIndex: number, found: PartitionRead, isolationLevel: number, version: number): PartitionAnswer {
  return {
    partitionIndex,
    // Clients of v5 and below do not know KAFKA_STORAGE_ERROR.
    errorCode: found.errorCode === KAFKA_STORAGE_ERROR && version <= 5 ? NOT_LEADER_OR_FOLLOWER : found.errorCode,
    highWatermark: found.highWatermark,
    lastStableOffset: found.lastStableOffset,
    logStartOffset: found.logStartOffset,
    abortedTransactions: hasAborted(found.errorCode, isolationLevel) ? found.abortedTransactions : null,
    preferredReadReplica: found.preferredReadReplica,
    records: found.chunks,
    divergingEpoch: found.divergingEpoch,
    currentLeader: version >= FIRST_VERSION_OF_LEADERS ? found.currentLeader : undefined,
  }
}

function hasAborted(errorCode: number, isolationLevel: number): boolean {
  if (errorCode === NONE) return isolationLevel === READ_COMMITTED
  return errorCode === UNKNOWN_TOPIC_ID || errorCode === UNKNOWN_TOPIC_OR_PARTITION || errorCode === TOPIC_AUTHORIZATION_FAILED
}

/** The answer for a partition when the whole request failed. */
function refused({ partition: partitionIndex }: RequestedPartition, errorCode: number): PartitionAnswer {
  return { partitionIndex, errorCode, highWatermark: -1, abortedTransactions: [], records: [] }
}
