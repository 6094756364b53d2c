// ElectLeaders (43): an operator makes the preferred replicas leaders again, or requests an unclean election.
// The function returns the response body of that API.
// Facts: KIP-183, KIP-460, org.apache.kafka.controller.ReplicationControlManager.electLeaders.
// A request for all partitions is answered without the partitions that need no election, but with their topics.
import type { ElectLeaders } from '../../protocol/api/43-elect-leaders.ts'
import {
  ELECTION_NOT_NEEDED,
  ELIGIBLE_LEADERS_NOT_AVAILABLE,
  INVALID_REQUEST,
  NONE,
  PREFERRED_LEADER_NOT_AVAILABLE,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { type MetadataImage, type PartitionImage, partitionOf } from '../image/image.ts'
import type { MetadataRecord, PartitionState } from '../image/records.ts'
import { type ApiError, apiError, type Decision, type DecisionContext, minInsyncReplicas, SUCCESS } from './decision.ts'
import { changePartition, isPreferable, ledBy, presence } from './partitions.ts'

export const PREFERRED = 0
const UNCLEAN = 1

export function decideElectLeaders(
  image: MetadataImage,
  request: RequestOf<typeof ElectLeaders>,
  context: DecisionContext,
): Decision<ResponseOf<typeof ElectLeaders>> {
  const { electionType, topicPartitions } = request
  const records: MetadataRecord[] = []
  if (electionType !== PREFERRED && electionType !== UNCLEAN) return { records, response: unknownType(request) }
  const elected = new Set<string>()
  const asked =
    topicPartitions ?? [...image.topics.values()].map(({ name, partitions }) => ({ topic: name, partitions: [...partitions.keys()] }))
  const replicaElectionResults = asked.map(({ topic, partitions }) => {
    const answers = partitions.map(partitionId => {
      if (!image.topics.has(topic)) return { partitionId, ...apiError(UNKNOWN_TOPIC_OR_PARTITION, `No such topic as ${topic}`) }
      const before = partitionOf(image, topic, partitionId)
      if (before === undefined)
        return { partitionId, ...apiError(UNKNOWN_TOPIC_OR_PARTITION, `No such partition as ${topic}-${partitionId}`) }
      const after = electionType === PREFERRED ? electPreferred(image, before) : electUnclean(image, context, { topic, before })
      if ('errorCode' in after) return { partitionId, ...after }
      // If the request names a partition twice, there is one election, and two answers.
      if (!elected.has(`${topic}/${partitionId}`))
        records.push({ type: 'partitionChanged', topicId: image.topics.get(topic)!.topicId, state: after })
      elected.add(`${topic}/${partitionId}`)
      return { partitionId, ...SUCCESS }
    })
    const partitionResult = topicPartitions === null ? answers.filter(({ errorCode }) => errorCode !== ELECTION_NOT_NEEDED) : answers
    return { topic, partitionResult }
  })
  return { records, response: { throttleTimeMs: 0, errorCode: NONE, replicaElectionResults } }
}

/** Returns true if the preferred replica is not the leader but could be. */
export function isUnbalanced({ leader, replicas, isr }: PartitionImage, isPreferable: (brokerId: number) => boolean): boolean {
  const preferred = replicas[0]!
  return leader !== -1 && leader !== preferred && isr.includes(preferred) && isPreferable(preferred)
}

/**
 * Returns leaderships to preferred replicas that are in sync again.
 * Facts: ReplicationControlManager.maybeBalancePartitionLeaders; leader.imbalance.per.broker.percentage is ignored, as in KRaft.
 * @param maxElections  largest number of elections in this decision
 * @param isAvoided  true for a broker that has failed, stalled or been slow of late
 * @returns true if more elections are needed
 */
export function decideBalance(image: MetadataImage, maxElections: number, isAvoided: (brokerId: number) => boolean): Decision<boolean> {
  const mayLead = isPreferable(image)
  const preferable = (id: number) => mayLead(id) && !isAvoided(id)
  const records: MetadataRecord[] = []
  for (const { topicId, partitions } of image.topics.values()) {
    for (const before of partitions) {
      if (!isUnbalanced(before, preferable)) continue
      if (records.length === maxElections) return { records, response: true }
      records.push({ type: 'partitionChanged', topicId, state: ledBy(before, before.replicas[0]!) })
    }
  }
  return { records, response: false }
}

function unknownType({ electionType, topicPartitions }: RequestOf<typeof ElectLeaders>): ResponseOf<typeof ElectLeaders> {
  const error = apiError(INVALID_REQUEST, `Unknown election type ${electionType}: expected 0 (preferred) or 1 (unclean)`)
  const asked = topicPartitions ?? []
  return {
    throttleTimeMs: 0,
    errorCode: topicPartitions?.length === 0 ? NONE : INVALID_REQUEST,
    replicaElectionResults: asked.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map(partitionId => ({ partitionId, ...error })),
    })),
  }
}

function electPreferred(image: MetadataImage, before: PartitionImage): PartitionState | ApiError {
  const preferred = before.replicas[0]!
  if (before.leader === preferred) return apiError(ELECTION_NOT_NEEDED)
  if (!before.isr.includes(preferred) || !isPreferable(image)(preferred)) return apiError(PREFERRED_LEADER_NOT_AVAILABLE)
  return ledBy(before, preferred)
}

function electUnclean(
  image: MetadataImage,
  context: DecisionContext,
  { topic, before }: { readonly topic: string; readonly before: PartitionImage },
): PartitionState | ApiError {
  if (before.leader !== -1) return apiError(ELECTION_NOT_NEEDED)
  const after = changePartition(before, {
    ...presence(image),
    minInsyncReplicas: minInsyncReplicas(image, context, topic),
    uncleanElectionEnabled: false,
    uncleanRequested: true,
  })
  return after === undefined || after.leader === -1 ? apiError(ELIGIBLE_LEADERS_NOT_AVAILABLE) : after
}
