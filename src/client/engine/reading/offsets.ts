// Looks up offsets by name or by time, at each partition's leader.
// Facts (KIP-79): the request has -1 for the latest offset, -2 for the earliest, -3 for the record with the largest timestamp (version 7,
// KIP-734), or a timestamp, which finds the first record at or after it. Offset -1 in the answer: there is no such record. With
// read_committed the latest offset is the last stable one (version 2).

import { sleep } from '../../../env/env.ts'
import { ListOffsets } from '../../../protocol/api/02-list-offsets.ts'
import { isRetriable, KafkaError, NONE, UNKNOWN_TOPIC_OR_PARTITION, UNSUPPORTED_VERSION } from '../../../protocol/errors.ts'
import { formatAddress } from '../../../util/address.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { PartitionMetadata } from '../cluster/metadata.ts'
import { asFailure, type Deadline, mayWorkLater, refusal } from '../cluster/operation.ts'
import { asksForMetadata, backoffMs, UNKNOWN_GRACE_MS } from '../cluster/retry.ts'

/** A leader without a controller names no end. If the client has found no successor after this time, that leader's end is the best one. */
const SUCCESSOR_FOUND_MS = 3000

export type IsolationLevel = 'read_uncommitted' | 'read_committed'

/** `latest`: the offset the next record will get. A timestamp: the first record at or after it, in milliseconds since 1970. */
export type OffsetSpec = 'earliest' | 'latest' | 'maxTimestamp' | { readonly timestamp: number }

/**
 * Offsets of a partition with tiered storage. `earliestLocal`: the first one on the leader's disk. `latestTiered`: the last one that is
 * copied to the remote store. `earliestPendingUpload`: the first one that is not.
 */
export type TierSpec = 'earliestLocal' | 'latestTiered' | 'earliestPendingUpload'

/** The timestamp that stands for each name, and the first version of ListOffsets that knows it. */
export const NAMED_SPECS: Readonly<Record<Extract<OffsetSpec, string> | TierSpec, { timestamp: number; since: number; what: string }>> = {
  latest: { timestamp: -1, since: 0, what: 'the end' },
  earliest: { timestamp: -2, since: 0, what: 'the start' },
  maxTimestamp: { timestamp: -3, since: 7, what: 'the largest timestamp' },
  earliestLocal: { timestamp: -4, since: 8, what: 'the first local offset' },
  latestTiered: { timestamp: -5, since: 9, what: 'the last tiered offset' },
  earliestPendingUpload: { timestamp: -6, since: 11, what: 'the first offset that is not tiered' },
}

export interface OffsetQuery {
  readonly topic: string
  readonly partition: number
  readonly spec: OffsetSpec | TierSpec
}

export interface FoundOffset {
  readonly topic: string
  readonly partition: number
  /** -1: there is no such record. */
  readonly offset: number
  /** Timestamp of a record that was found by time, else -1. */
  readonly timestamp: number
  /** -1 when not known. */
  readonly leaderEpoch: number
}

interface LookupOptions {
  readonly isolationLevel: IsolationLevel
  readonly deadline: Deadline
}

interface Open {
  readonly index: number
  readonly query: OffsetQuery
  failure: Error | undefined
}

/** One result or error per query, in their order. Rejects when the client is closed. */
export function lookUpOffsets(cluster: Cluster, queries: readonly OffsetQuery[], options: LookupOptions): Promise<(FoundOffset | Error)[]> {
  return cluster.occupancy.during(() => lookUp(cluster, queries, options), options.deadline.signal)
}

/**
 * Where to begin reading: as `lookUpOffsets`, but the log's end when there is no such record. The end is looked up before the search:
 * records that arrive between the two would else be missed.
 */
export async function lookUpPositions(
  cluster: Cluster,
  queries: readonly OffsetQuery[],
  options: LookupOptions,
): Promise<(FoundOffset | Error)[]> {
  const mayFail = ({ spec }: OffsetQuery) => spec !== 'earliest' && spec !== 'latest'
  const ends = queries.filter(mayFail).map(({ topic, partition }): OffsetQuery => ({ topic, partition, spec: 'latest' }))
  const results = await lookUpOffsets(cluster, [...ends, ...queries], options)
  let endIndex = 0
  return queries.map((query, i) => {
    const found = results[ends.length + i]!
    const end = mayFail(query) ? results[endIndex++]! : found
    return found instanceof Error || found.offset >= 0 ? found : end
  })
}

async function lookUp(cluster: Cluster, queries: readonly OffsetQuery[], options: LookupOptions): Promise<(FoundOffset | Error)[]> {
  const { deadline } = options
  const results: (FoundOffset | Error)[] = []
  let open = queries.map((query, index): Open => ({ index, query, failure: undefined }))
  for (const { topic } of queries) cluster.want(topic)
  for (let attempts = 1; ; attempts++) {
    const { groups, unled } = byLeader(cluster, open)
    await Promise.all([...groups].map(([nodeId, group]) => askLeader(cluster, nodeId, group, options, results)))
    for (const { index, query } of unled) {
      const hopeless = whyHopeless(cluster, query, deadline)
      if (hopeless !== undefined) results[index] = hopeless
    }
    open = open.filter(({ index }) => results[index] === undefined)
    if (open.length === 0) return results
    const failed = open.some(({ failure }) => failure !== undefined)
    if (!failed && unled.length === 0 && deadline.elapsedMs < deadline.timeoutMs) continue
    const waitMs = backoffMs(cluster.options.backoff, attempts, cluster.env.random.fraction())
    if (waitMs >= deadline.leftMs) break
    if (unled.length > 0) cluster.stale()
    if (failed) await sleep(cluster.env.clock, waitMs)
    else await cluster.changed(waitMs)
  }
  for (const { index, query, failure } of open) {
    results[index] =
      failure ??
      cluster.unreachable(`the leader of ${query.topic}-${query.partition} was not found in ${deadline.timeoutMs} ms`).about(query)
  }
  return results
}

type Led = { readonly entry: Open; readonly leader: PartitionMetadata }

/** A request must not name a partition twice: a second query for it waits until the first is answered. */
function byLeader(cluster: Cluster, open: readonly Open[]): { groups: Map<number, Led[]>; unled: Open[] } {
  const groups = new Map<number, Led[]>()
  const seen = new Set<string>()
  const unled: Open[] = []
  for (const entry of open) {
    const { topic, partition } = entry.query
    const leader = cluster.leaderOf(topic, partition)
    if (leader === undefined) {
      unled.push(entry)
    } else if (!seen.has(`${topic}-${partition}`)) {
      seen.add(`${topic}-${partition}`)
      const group = groups.get(leader.leaderId)
      if (group === undefined) groups.set(leader.leaderId, [{ entry, leader }])
      else group.push({ entry, leader })
    }
  }
  return { groups, unled }
}

async function askLeader(
  cluster: Cluster,
  nodeId: number,
  group: readonly Led[],
  options: LookupOptions,
  results: (FoundOffset | Error)[],
): Promise<void> {
  const byName = new Map<string, Open>()
  const topics = new Map<string, { partitionIndex: number; currentLeaderEpoch: number; timestamp: number }[]>()
  for (const { entry, leader } of group) {
    const { topic, partition, spec } = entry.query
    byName.set(`${topic}-${partition}`, entry)
    const partitions = topics.get(topic) ?? []
    topics.set(topic, partitions)
    partitions.push({ partitionIndex: partition, currentLeaderEpoch: leader.leaderEpoch, timestamp: timestampOf(spec) })
  }
  try {
    const connection = await cluster.inTime(options.deadline, cluster.connection(nodeId))
    const named = group.flatMap(({ entry: { query } }) => (typeof query.spec === 'string' ? [NAMED_SPECS[query.spec]] : []))
    const tooNew = named.find(({ since }) => (connection.versionOf(ListOffsets) ?? 0) < since)
    if (tooNew !== undefined) throw new KafkaError(UNSUPPORTED_VERSION, `${formatAddress(connection)} is too old to look up ${tooNew.what}`)
    const timeoutMs = Math.ceil(Math.min(cluster.options.requestTimeoutMs, options.deadline.leftMs))
    const answer = await connection.request(
      ListOffsets,
      {
        replicaId: -1,
        isolationLevel: options.isolationLevel === 'read_committed' ? 1 : 0,
        topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
        timeoutMs,
        acceptsOldEnd: options.deadline.elapsedMs >= SUCCESSOR_FOUND_MS,
      },
      { timeoutMs },
    )
    for (const { name, partitions } of answer.topics) {
      for (const { partitionIndex, errorCode, offset, timestamp, leaderEpoch } of partitions) {
        const entry = byName.get(`${name}-${partitionIndex}`)
        if (entry === undefined) continue
        if (errorCode === NONE) {
          results[entry.index] = { topic: name, partition: partitionIndex, offset, timestamp, leaderEpoch }
          continue
        }
        if (asksForMetadata(errorCode)) cluster.stale()
        entry.failure = refusal(errorCode, `offset of ${name}-${partitionIndex}`, null).about({ topic: name, partition: partitionIndex })
        if (!isRetriable(errorCode)) results[entry.index] = entry.failure
      }
    }
  } catch (error) {
    const failure = asFailure(error)
    for (const { entry } of group) {
      entry.failure = failure
      if (!mayWorkLater(failure)) results[entry.index] = failure
    }
    cluster.stale()
  }
}

function timestampOf(spec: OffsetQuery['spec']): number {
  return (typeof spec === 'string' ? NAMED_SPECS[spec] : spec).timestamp
}

/** The error of a query whose partition will get no leader, however long one waits. */
function whyHopeless(cluster: Cluster, { topic, partition }: OffsetQuery, deadline: Deadline): KafkaError | undefined {
  const refused = cluster.metadata.topicErrors.get(topic)
  const code = refused?.errorCode ?? NONE
  if (refused !== undefined && !isRetriable(code)) return refusal(code, `topic '${topic}'`, refused.reason).about({ topic })
  if (deadline.elapsedMs < UNKNOWN_GRACE_MS) return undefined
  if (code === UNKNOWN_TOPIC_OR_PARTITION) return new KafkaError(code, `topic '${topic}' does not exist`).about({ topic })
  const count = cluster.metadata.topics.get(topic)?.partitions.length
  if (count === undefined || partition < count) return undefined
  const message = `topic '${topic}' has partitions 0 to ${count - 1}, not ${partition}`
  return new KafkaError(UNKNOWN_TOPIC_OR_PARTITION, message).about({ topic, partition })
}
