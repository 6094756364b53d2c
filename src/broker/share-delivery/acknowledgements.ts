// Checks the acknowledgements of a request and passes them to the partitions. Each partition succeeds or fails independently.
// Sources: KafkaApis.validateAcknowledgementBatches, handleAcknowledgements; KIP-1222 (renewed locks).
import {
  errorMessage,
  INVALID_REQUEST,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import type { RequestContext } from '../handler.ts'
import { type Acknowledgement, GAP, REJECT, RENEW } from './in-flight.ts'
import type { Outcome } from './share-partition-core.ts'
import type { ShareMemberId, ShareSessions, ShareTarget } from './share-sessions.ts'

export interface AcknowledgedTopic {
  readonly topicId: Uuid
  readonly partitions: readonly { readonly partitionIndex: number; readonly acknowledgementBatches: readonly Acknowledgement[] }[]
}

export interface AcknowledgeResult extends ShareTarget, Outcome {}

const FIRST_VERSION_THAT_RENEWS = 2

export function acknowledgeAll(
  broker: Broker,
  shares: ShareSessions,
  {
    member,
    topics,
    isRenewAck,
  }: { readonly member: ShareMemberId; readonly topics: readonly AcknowledgedTopic[]; readonly isRenewAck: boolean },
  context: RequestContext,
): Promise<readonly AcknowledgeResult[]> {
  const lastType = context.version >= FIRST_VERSION_THAT_RENEWS ? RENEW : REJECT
  const responses = topics.flatMap(({ topicId, partitions }) =>
    partitions.map(async ({ partitionIndex: partition, acknowledgementBatches: batches }): Promise<AcknowledgeResult> => {
      const target = { topicId, partition }
      const errorCode = areValid(batches, lastType, isRenewAck) ? checkPartition(broker, target, context) : INVALID_REQUEST
      if (errorCode !== NONE) return { ...target, errorCode, errorMessage: errorMessage(errorCode) }
      const share = shares.find(member.groupId, target)
      if (batches.length === 0) return { ...target, errorCode: NONE, errorMessage: null }
      if (share === undefined)
        return { ...target, errorCode: UNKNOWN_TOPIC_OR_PARTITION, errorMessage: errorMessage(UNKNOWN_TOPIC_OR_PARTITION) }
      return { ...target, ...(await share.acknowledge(member.memberId, batches)) }
    }),
  )
  return Promise.all(responses)
}

function checkPartition({ image, replicas }: Broker, { topicId, partition }: ShareTarget, context: RequestContext): number {
  const topic = image.topicsById.get(topicId)
  if (topic === undefined) return UNKNOWN_TOPIC_ID
  if (!context.may('READ', 'TOPIC', topic.name)) return TOPIC_AUTHORIZATION_FAILED
  if (topic.partitions[partition] === undefined) return UNKNOWN_TOPIC_OR_PARTITION
  return typeof replicas.leaderOf(topic, partition) === 'number' ? NOT_LEADER_OR_FOLLOWER : NONE
}

/** Checks that the offset ranges ascend, and that each has valid acknowledge types: one for the whole range, or one per offset. */
function areValid(batches: readonly Acknowledgement[], lastType: number, isRenewAck: boolean): boolean {
  let lastEnd = -1
  return batches.every(({ firstOffset, lastOffset, acknowledgeTypes: types }) => {
    const isInOrder = firstOffset <= lastOffset && firstOffset >= lastEnd
    lastEnd = lastOffset
    const fits = types.length === 1 || types.length === lastOffset - firstOffset + 1
    return isInOrder && fits && types.every(type => type >= GAP && type <= lastType && (type !== RENEW || isRenewAck))
  })
}
