// Asks a leader where leader epochs end in its log (KIP-320).
// Facts: before version 3 this request needs rights that a consumer does not need for reading, so older brokers are not asked.
import { OffsetForLeaderEpoch } from '../../../protocol/api/23-offset-for-leader-epoch.ts'
import { byTopic } from '../../../protocol/assignment/topic-partition.ts'
import { KafkaError, UNSUPPORTED_VERSION } from '../../../protocol/errors.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure } from '../cluster/operation.ts'
import type { EpochQuestion, FetcherEvent } from './fetcher.ts'

const FIRST_VERSION_FOR_CONSUMERS = 3

/** One try. @returns the result, as an event for the fetcher */
export async function askEpochEnds(
  cluster: Cluster,
  o: { readonly requestId: number; readonly nodeId: number; readonly partitions: readonly EpochQuestion[] },
): Promise<FetcherEvent> {
  const { requestId } = o
  const questions = new Map(o.partitions.map(question => [`${question.topic}-${question.partition}`, question]))
  try {
    const connection = await cluster.connection(o.nodeId)
    if ((connection.versionOf(OffsetForLeaderEpoch) ?? 0) < FIRST_VERSION_FOR_CONSUMERS) {
      return { type: 'validated', requestId, errorCode: UNSUPPORTED_VERSION, partitions: [] }
    }
    const topics = byTopic(o.partitions).map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(partition => {
        const { currentLeaderEpoch, leaderEpoch } = questions.get(`${topic}-${partition}`)!
        return { partition, currentLeaderEpoch, leaderEpoch }
      }),
    }))
    const answer = await connection.request(
      OffsetForLeaderEpoch,
      { replicaId: -1, topics },
      { timeoutMs: cluster.options.requestTimeoutMs },
    )
    const partitions = answer.topics.flatMap(({ topic, partitions }) => partitions.map(end => ({ topic, ...end })))
    return { type: 'validated', requestId, errorCode: 0, partitions }
  } catch (error) {
    const failure = asFailure(error)
    const isRefused = failure instanceof KafkaError && !failure.retriable
    return isRefused
      ? { type: 'validated', requestId, errorCode: failure.code, reason: failure.message, partitions: [] }
      : { type: 'unfetched', requestId }
  }
}
