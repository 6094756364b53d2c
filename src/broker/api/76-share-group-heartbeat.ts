// ShareGroupHeartbeat: a member joins a share group, stays in it, or leaves it, and gets its assignment. KIP-932.
// - epoch 0 joins, -1 leaves
// - a member may only name topics that it may describe
// - the first heartbeat in the cluster creates __share_group_state

import { type AssignmentResponse, refusedHeartbeat } from '../../coordinators/group/assigned/answers.ts'
import { LEAVES, type Refusal } from '../../coordinators/group/assigned/types.ts'
import { clientHostOf } from '../../coordinators/group/coordinator.ts'
import type { ShareHeartbeatRequest } from '../../coordinators/group/share-group/heartbeat.ts'
import { SHARE_TOPIC } from '../../coordinators/share-state/records.ts'
import { ShareGroupHeartbeat } from '../../protocol/api/76-share-group-heartbeat.ts'
import { GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST, TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'
import { isMemberId } from '../share-delivery/share-sessions.ts'

export const shareGroupHeartbeat = handler(ShareGroupHeartbeat, {
  async handle(broker, body, context) {
    const refusal = validate(broker, body, context)
    if (refusal !== undefined) return refusedHeartbeat(refusal)
    if (!broker.image.topics.has(SHARE_TOPIC)) await broker.topicCreation.make([{ name: SHARE_TOPIC }])
    const { clientId, connection } = context
    const mayHaveMissedAnswer = broker.groups.mayHaveMissedAnswer(body, connection.id)
    const heartbeat = { kind: 'share', body, clientId, clientHost: clientHostOf(connection.clientHost), mayHaveMissedAnswer } as const
    const askedAt = broker.env.clock.now()
    const response = await broker.groups.ask<AssignmentResponse>(body.groupId, {
      decide: (shard, request, at) => shard.heartbeat({ request, heartbeat }, at),
      isHeartbeat: true,
      refused: errorCode => refusedHeartbeat({ errorCode, errorMessage: null }),
    })
    return broker.groups.paced(heartbeat, response, { askedAt, connectionId: connection.id })
  },
  failed: (_request, refusal) => refusedHeartbeat(refusal),
})

function validate({ shares }: Broker, request: ShareHeartbeatRequest, context: RequestContext): Refusal | undefined {
  const refused = (errorCode: number) => ({ errorCode, errorMessage: null })
  const invalid = (problem: string) => ({ errorCode: INVALID_REQUEST, errorMessage: problem })
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames: names } = request
  if (shares === undefined) return refused(UNSUPPORTED_VERSION)
  if (!context.may('READ', 'GROUP', groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
  if (!isMemberId(memberId)) return invalid('Invalid member id in the request.')
  if (names?.every(name => context.may('DESCRIBE', 'TOPIC', name)) === false) return refused(TOPIC_AUTHORIZATION_FAILED)
  if (memberId.trim() === '') return invalid("MemberId can't be empty.")
  if (groupId.trim() === '') return invalid("GroupId can't be empty.")
  if (rackId?.trim() === '') return invalid("RackId can't be empty.")
  if (memberEpoch < LEAVES) return invalid('MemberEpoch is invalid.')
  if (memberEpoch === 0 && (names === null || names.length === 0)) return invalid('SubscribedTopicNames must be set in first request.')
  return undefined
}
