// The decision about a heartbeat of a member that joins or stays. update.ts has the steps that follow for the group.
// Facts: KIP-848; GroupMetadataManager.consumerGroupHeartbeat.
// We differ from Kafka: the topics of a regular expression are known at once. In Kafka the member gets them with a later heartbeat.
import { type AssignmentResponse, partitionsAnswer } from '../assigned/answers.ts'
import type { Admission, Decision } from '../assigned/held-groups.ts'
import { samePartitions } from '../assigned/reconcile.ts'
import { topicNamesAfter } from '../assigned/target.ts'
import type { Client } from '../assigned/types.ts'
import type { Expressions } from './group.ts'
import type { ConsumerFacts, ConsumerKind, HeartbeatRequest } from './types.ts'
import { updateMember } from './update.ts'

export interface ConsumerHeartbeat extends Client {
  readonly kind: 'consumer'
  readonly body: HeartbeatRequest
  /** Regular expressions whose topics were looked up for this request (see `expressionsToResolve`). */
  readonly resolved: Expressions
  /** The member gets its assignment again, and may be one epoch behind without naming its partitions. */
  readonly mayHaveMissedAnswer?: boolean
}

export function decideHeartbeat(
  admission: Admission<ConsumerKind>,
  heartbeat: ConsumerHeartbeat,
): Decision<ConsumerKind, AssignmentResponse> {
  const { body, resolved, mayHaveMissedAnswer } = heartbeat
  const { before } = admission.found
  const { records, current } = updateMember(admission, { facts: updated(before.facts, heartbeat), owned: body.topicPartitions, resolved })
  const isFull =
    body.rebalanceTimeoutMs !== -1 &&
    (body.subscribedTopicNames !== null || body.subscribedTopicRegex !== null) &&
    body.topicPartitions !== null
  const needsAssignment =
    body.memberEpoch === 0 || isFull || mayHaveMissedAnswer || !samePartitions(before.current.assigned, current.assigned)
  const assigned = needsAssignment
    ? new Map([...current.assigned].map(([topicId, epochs]) => [topicId, [...epochs.keys()].sort((a, b) => a - b)]))
    : null
  const { heartbeatIntervalMs } = admission.situation.settings
  return {
    records,
    answer: partitionsAnswer({ memberId: before.memberId, memberEpoch: current.memberEpoch, heartbeatIntervalMs, assigned }),
  }
}

/** Fields that the member leaves out keep their values. @returns `before` itself if nothing has changed */
function updated(before: ConsumerFacts, { body, clientId, clientHost }: ConsumerHeartbeat): ConsumerFacts {
  const after: ConsumerFacts = {
    instanceId: body.instanceId ?? before.instanceId,
    rackId: body.rackId ?? before.rackId,
    clientId,
    clientHost,
    topicNames: topicNamesAfter(before.topicNames, body.subscribedTopicNames),
    expression: body.subscribedTopicRegex ?? before.expression,
    assignor: body.serverAssignor ?? before.assignor,
    rebalanceTimeoutMs: body.rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : body.rebalanceTimeoutMs,
    classic: null,
  }
  const keys = Object.keys(after) as (keyof ConsumerFacts)[]
  return keys.every(key => after[key] === before[key]) ? before : after
}
