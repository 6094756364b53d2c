// ListOffsets: where a partition begins and ends, and the first record at or after a time. KIP-79, KIP-734, KIP-405, KIP-1023.
// - read_committed: only offsets below the last stable offset are found, and latest is that offset. KIP-98
// - timestamps below zero have a meaning of their own: -1 latest (the high watermark), -2 earliest, -3 (v7) the record with the largest
//   timestamp, -4 (v8) earliest on local disk, -5 (v9) latest tiered, -6 (v11) earliest not tiered yet. All but -3 return timestamp -1
// - replica id -2, for tools: a follower responds too, and latest is the end of this broker's own log. Other ids count as a consumer's.
//   If the partition has no leader, the response also has the epoch of the last record. Tools compare replicas by this epoch and offset
//   before an unclean election
// - a search by time that waits too long for remote records: REQUEST_TIMED_OUT. KIP-1075
// - nothing found: offset -1 without an error
// - just after an election the high watermark may be below the previous leader's: OFFSET_NOT_AVAILABLE (below v5:
//   LEADER_NOT_AVAILABLE)
// - a leader that may have been replaced returns NOT_LEADER_OR_FOLLOWER in place of the latest offset or "nothing found". Some clients
//   reset their position if it is beyond the latest offset (src/broker/leadership-proof.ts)

import { within } from '../../env/env.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { ListOffsets } from '../../protocol/api/02-list-offsets.ts'
import {
  INVALID_REQUEST,
  KafkaError,
  LEADER_NOT_AVAILABLE,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_NOT_AVAILABLE,
  REQUEST_TIMED_OUT,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import { knowsLatest } from '../../replication/leader/leader.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'
import { checkIsolationLevel, READ_COMMITTED } from '../fetch/isolation-level.ts'
import { handler } from '../handler.ts'
import { canBeReplaced, LeadershipProof } from '../leadership-proof.ts'
import { isLedElsewhere } from '../partition-view.ts'
import type { TimeSlices } from '../time-slices.ts'

type Query = RequestOf<typeof ListOffsets>['topics'][number]['partitions'][number]

interface LookupOptions {
  readonly version: number
  /** True if the isolation level is `read_committed`. */
  readonly isCommitted: boolean
  /** True if the client wants the offsets of this broker's replica, even if it is a follower (replica id -2). */
  readonly isDebugReplica: boolean
  /** Total timeout for the request's searches in remote storage. 0 means remote.list.offsets.request.timeout.ms. */
  readonly timeoutMs: number
  readonly proof: LeadershipProof
  readonly acceptsOldEnd: boolean
  /** The deadline for searches in remote storage, on the monotonic clock. Set when the first search starts. */
  dueMs?: number
}

interface Found {
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

const DEBUGGING_REPLICA_ID = -2
const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6
const FIRST_VERSION_OF: Readonly<Record<number, number>> = {
  [LATEST]: 1,
  [EARLIEST]: 1,
  [MAX_TIMESTAMP]: 7,
  [EARLIEST_LOCAL]: 8,
  [LATEST_TIERED]: 9,
  [EARLIEST_PENDING_UPLOAD]: 11,
}
const NOT_FOUND: Found = { offset: -1, timestamp: -1, leaderEpoch: -1 }

export const listOffsets = handler(ListOffsets, {
  async handle(broker, request, context) {
    checkIsolationLevel(request.isolationLevel)
    const isCommitted = request.isolationLevel === READ_COMMITTED
    const { timeoutMs, replicaId, acceptsOldEnd } = request
    const isDebugReplica = replicaId === DEBUGGING_REPLICA_ID
    const options: LookupOptions = {
      version: context.version,
      isCommitted,
      isDebugReplica,
      timeoutMs,
      acceptsOldEnd,
      proof: new LeadershipProof(broker),
    }
    const { slices } = context
    await broker.departures.newLeaders(() =>
      request.topics.some(({ name, partitions }) =>
        partitions.some(({ partitionIndex }) => isLedElsewhere(broker, broker.image.topics.get(name), partitionIndex)),
      ),
    )
    const duplicates = await duplicatesIn(request.topics, slices)
    const responded = new Set<string>()
    const topics = []
    for (const { name, partitions } of request.topics) {
      const mayDescribe = context.may('DESCRIBE', 'TOPIC', name)
      const responses = []
      for (const query of partitions) {
        if (slices.isOver()) await slices.next()
        const key = `${name}/${query.partitionIndex}`
        if (responded.has(key)) continue
        const isDuplicate = duplicates.has(key)
        if (isDuplicate) responded.add(key)
        const refusal = !mayDescribe ? TOPIC_AUTHORIZATION_FAILED : isDuplicate ? INVALID_REQUEST : undefined
        const result = refusal ?? lookUp(broker, name, query, options)
        const found = result instanceof Promise ? await result : result
        responses.push({
          partitionIndex: query.partitionIndex,
          ...(typeof found === 'number' ? { errorCode: found, offset: -1, timestamp: -1, leaderEpoch: -1 } : { errorCode: NONE, ...found }),
        })
      }
      if (responses.length > 0) topics.push({ name, partitions: responses })
    }
    return { topics }
  },
  failed: (request, { errorCode }) => ({
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }),
})

/** Looks up the requested offset in one partition. A plain number as the result is an error code. */
function lookUp(
  broker: Broker,
  name: string,
  query: Query,
  options: LookupOptions,
  isProven = false,
): Found | number | Promise<Found | number> {
  const { version } = options
  if (query.timestamp < 0 && version < (FIRST_VERSION_OF[query.timestamp] ?? Number.POSITIVE_INFINITY)) return UNSUPPORTED_VERSION
  const topic = broker.image.topics.get(name)
  if (topic === undefined) return UNKNOWN_TOPIC_OR_PARTITION
  if (options.isDebugReplica && (query.timestamp === LATEST || query.timestamp === EARLIEST)) {
    const idle =
      topic.partitions[query.partitionIndex]?.leader === -1 ? broker.replicas.replicaOf(topic.topicId, query.partitionIndex) : undefined
    if (idle !== undefined && query.timestamp === LATEST)
      return { ...at(idle.log, idle.log.logEndOffset - 1), offset: idle.log.logEndOffset }
    const local = broker.replicas.readableOf(topic, query.partitionIndex, query.currentLeaderEpoch)
    if (typeof local === 'number') return local
    return at(local.log, query.timestamp === LATEST ? local.log.logEndOffset : local.log.logStartOffset)
  }
  const replica = broker.replicas.leaderOf(topic, query.partitionIndex, query.currentLeaderEpoch)
  if (typeof replica === 'number') return replica
  if ((query.timestamp === LATEST || query.timestamp === MAX_TIMESTAMP) && !options.acceptsOldEnd && !isProven && canBeReplaced(replica))
    return options.proof.holdsFor(replica).then(holds => (holds ? lookUp(broker, name, query, options, true) : NOT_LEADER_OR_FOLLOWER))
  const response = offsetFor(replica, query.timestamp, options)
  return response instanceof Promise && replica.log.tiers.hasRemote ? withRemoteTimeout(broker, response, options) : response
}

async function withRemoteTimeout(
  { env: { clock }, config }: Broker,
  search: Promise<Found | number>,
  options: LookupOptions,
): Promise<Found | number> {
  options.dueMs ??= clock.now() + (options.timeoutMs > 0 ? options.timeoutMs : config['remote.list.offsets.request.timeout.ms'])
  let response: Found | number = REQUEST_TIMED_OUT
  const responded = search.then(found => (response = found))
  await within(clock, Math.max(0, options.dueMs - clock.now()), responded)
  return response
}

function at(log: PartitionLog, offset: number): Found {
  return { offset, timestamp: -1, leaderEpoch: log.leaderEpochAt(offset) }
}

function offsetFor(
  replica: LocalReplica,
  timestamp: number,
  { version, isCommitted, proof }: LookupOptions,
): Found | number | Promise<Found | number> {
  const { log } = replica
  const { leaderEpoch } = replica.leader!
  const endOffset = isCommitted ? replica.lastStableOffset : replica.highWatermark
  const unavailable = version < 5 ? LEADER_NOT_AVAILABLE : OFFSET_NOT_AVAILABLE
  switch (timestamp) {
    case LATEST:
      return knowsLatest(replica.leader!) ? { offset: endOffset, timestamp: -1, leaderEpoch } : unavailable
    case EARLIEST:
      return at(log, log.logStartOffset)
    case EARLIEST_LOCAL:
      return at(log, log.localStartOffset)
    case LATEST_TIERED:
      return log.tiers.copiedOffset > log.logStartOffset ? at(log, log.tiers.copiedOffset - 1) : NOT_FOUND
    case EARLIEST_PENDING_UPLOAD:
      return log.config.tiering === undefined ? NOT_FOUND : at(log, log.tiers.copiedOffset)
    default: {
      // "No such record" is reliable only if the search ends at an up-to-date high watermark. A new leader's high watermark may catch up
      // during the search, so check it first.
      const isComplete = knowsLatest(replica.leader!)
      return search(log, timestamp, endOffset).then(async found => {
        if (found !== undefined || !isComplete) return found ?? unavailable
        return (await proof.holdsFor(replica)) && replica.leader?.leaderEpoch === leaderEpoch ? NOT_FOUND : NOT_LEADER_OR_FOLLOWER
      })
    }
  }
}

/** @returns the error code when the log cannot be read */
async function search(log: PartitionLog, timestamp: number, endOffset: number): Promise<Found | undefined | number> {
  try {
    return await (timestamp === MAX_TIMESTAMP ? log.offsetOfMaxTimestamp(endOffset) : log.offsetForTimestamp(timestamp, endOffset))
  } catch (error) {
    if (error instanceof KafkaError) return error.code
    throw error
  }
}

/** Returns the partitions that appear more than once in the request. Each gets a single error entry in the response. */
async function duplicatesIn(topics: RequestOf<typeof ListOffsets>['topics'], slices: TimeSlices): Promise<Set<string>> {
  const seen = new Set<string>()
  const duplicates = new Set<string>()
  for (const { name, partitions } of topics) {
    for (const { partitionIndex } of partitions) {
      if (slices.isOver()) await slices.next()
      const key = `${name}/${partitionIndex}`
      if (seen.has(key)) duplicates.add(key)
      seen.add(key)
    }
  }
  return duplicates
}
