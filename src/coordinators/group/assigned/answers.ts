// The answers that consumer groups and share groups have in common: ConsumerGroupHeartbeat and ShareGroupHeartbeat have the same fields.
import type { ConsumerGroupHeartbeat } from '../../../protocol/api/68-consumer-group-heartbeat.ts'
import { NONE } from '../../../protocol/errors.ts'
import type { ResponseOf } from '../../../protocol/schema.ts'
import type { Uuid } from '../../../util/uuid.ts'
import { storedPartitions } from './records.ts'
import type { Partitions, Refusal, Topics } from './types.ts'

export type AssignmentResponse = ResponseOf<typeof ConsumerGroupHeartbeat>

/** @param o.assigned  null: the member knows its assignment */
export function partitionsAnswer(o: {
  readonly memberId: string
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  readonly assigned: Partitions | null
}): AssignmentResponse {
  const { memberId, memberEpoch, heartbeatIntervalMs, assigned } = o
  const assignment = assigned && { topicPartitions: storedPartitions(assigned) }
  return { errorCode: NONE, errorMessage: null, memberId, memberEpoch, heartbeatIntervalMs, assignment }
}

/** The answer to a member that leaves, with the epoch that it has sent. */
export function answerToLeave({ memberId, memberEpoch }: { readonly memberId: string; readonly memberEpoch: number }): AssignmentResponse {
  return partitionsAnswer({ memberId, memberEpoch, heartbeatIntervalMs: 0, assigned: null })
}

export function refusedHeartbeat({ errorCode, errorMessage }: Refusal): AssignmentResponse {
  return { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }
}

interface DescribedPartitions {
  readonly topicId: Uuid
  readonly topicName: string
  readonly partitions: readonly number[]
}

/** Partitions as the description of a group shows them. Deleted topics are left out. */
export function describePartitions(partitions: Partitions, { byId }: Topics): DescribedPartitions[] {
  return [...partitions].flatMap(([topicId, numbers]) => {
    const topic = byId.get(topicId)
    return topic === undefined ? [] : [{ topicId, topicName: topic.name, partitions: [...numbers].sort((a, b) => a - b) }]
  })
}
