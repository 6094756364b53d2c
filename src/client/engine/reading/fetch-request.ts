// Sends one Fetch request and translates the answer for the fetcher.
// Facts: from version 13 on a request names topics by id; a broker whose topics have no ids is asked with version 12 (KIP-516). An answer
// may name the new leader of a partition (KIP-951).
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import { groupByTopic } from '../../../protocol/assignment/topic-partition.ts'
import { KafkaError } from '../../../protocol/errors.ts'
import type { ResponseOut } from '../../../protocol/schema.ts'
import { ZERO_UUID } from '../../../util/uuid.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure } from '../cluster/operation.ts'
import type { FetcherEffect, FetcherEvent, PartitionFetch, PartitionFetched } from './fetcher.ts'
import type { IsolationLevel } from './offsets.ts'

export interface FetchOptions {
  /** How long a broker may hold a fetch back while it has fewer than `fetchMinBytes`. */
  readonly fetchMaxWaitMs: number
  readonly fetchMinBytes: number
  readonly fetchMaxBytes: number
  readonly partitionMaxBytes: number
  readonly isolationLevel: IsolationLevel
  /** Time for the answer beyond `fetchMaxWaitMs`. */
  readonly requestTimeoutMs: number
}

const LAST_VERSION_WITH_NAMES = 12

export async function sendFetch(
  cluster: Cluster,
  options: FetchOptions,
  { nodeId, requestId, partitions }: Extract<FetcherEffect, { type: 'fetch' }>,
): Promise<FetcherEvent> {
  const { fetchMaxWaitMs, fetchMinBytes, fetchMaxBytes, isolationLevel, requestTimeoutMs } = options
  try {
    const connection = await cluster.connection(nodeId, 'fetch')
    const topics = topicsOf(cluster, partitions, options.partitionMaxBytes)
    const version = topics.some(({ topicId }) => topicId === ZERO_UUID) ? { version: LAST_VERSION_WITH_NAMES } : {}
    const request = {
      maxWaitMs: fetchMaxWaitMs,
      minBytes: fetchMinBytes,
      maxBytes: fetchMaxBytes,
      isolationLevel: isolationLevel === 'read_committed' ? 1 : 0,
      topics,
      forgottenTopicsData: [],
      rackId: '',
    }
    const timeouts = { timeoutMs: fetchMaxWaitMs + requestTimeoutMs, heldBackMs: fetchMaxWaitMs }
    const answer = await connection.request(Fetch, request, { ...version, ...timeouts })
    return { type: 'fetched', requestId, errorCode: answer.errorCode, partitions: readAnswer(cluster, answer, topics) }
  } catch (error) {
    const failure = asFailure(error)
    // Nothing was sent: the broker supports no version of Fetch that this client does.
    const isRefused = failure instanceof KafkaError && !failure.retriable
    return isRefused
      ? { type: 'fetched', requestId, errorCode: failure.code, reason: failure.message, partitions: [] }
      : { type: 'unfetched', requestId }
  }
}

function topicsOf(cluster: Cluster, partitions: readonly PartitionFetch[], partitionMaxBytes: number) {
  return [...groupByTopic(partitions)].map(([topic, group]) => ({
    topic,
    topicId: cluster.metadata.topics.get(topic)?.topicId ?? ZERO_UUID,
    partitions: group.map(({ topic: _, ...fetch }) => ({ ...fetch, partitionMaxBytes })),
  }))
}

function readAnswer(
  cluster: Cluster,
  answer: ResponseOut<typeof Fetch>,
  requested: readonly { readonly topic: string; readonly topicId: string }[],
): PartitionFetched[] {
  const fetched: PartitionFetched[] = []
  for (const { topic, topicId, partitions } of answer.responses) {
    const name = topic === '' ? requested.find(candidate => candidate.topicId === topicId)?.topic : topic
    if (name === undefined) continue
    for (const { partitionIndex, errorCode, highWatermark, records, abortedTransactions, divergingEpoch, currentLeader } of partitions) {
      const { epoch, endOffset } = divergingEpoch
      const diverging = endOffset < 0 ? undefined : { leaderEpoch: epoch, endOffset }
      fetched.push({ topic: name, partition: partitionIndex, errorCode, highWatermark, records, aborted: abortedTransactions, diverging })
      if (currentLeader.leaderId < 0) continue
      cluster.leaderNamed(name, partitionIndex, { ...currentLeader, topicId, endpoints: answer.nodeEndpoints })
    }
  }
  return fetched
}
