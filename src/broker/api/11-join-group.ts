// JoinGroup: a member joins a classic group, or joins again for a rebalance. KIP-62, KIP-394 (a member id first), KIP-345 (static members),
// KIP-814. The answer waits until the group is complete, at most for the longest rebalance timeout of its members. As in Kafka, other
// requests of the connection wait meanwhile; clients keep a separate connection for their coordinator.

import { newMemberId } from '../../coordinators/group/classic/classic-group.ts'
import { clientHostOf } from '../../coordinators/group/coordinator.ts'
import { JoinGroup } from '../../protocol/api/11-join-group.ts'
import { GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { uuidFromBytes, uuidToBytes } from '../../util/uuid.ts'
import { handler } from '../handler.ts'

type Answer = ResponseOf<typeof JoinGroup>

export const joinGroup = handler(JoinGroup, {
  answer({ env, groups }, body, context) {
    const { version, clientId, connection } = context
    const { groupId } = body
    if (!context.may('READ', 'GROUP', groupId)) return { ...refused(body, version, GROUP_AUTHORIZATION_FAILED), memberId: '' }
    if (groupId === '') return refused(body, version, INVALID_GROUP_ID)
    const memberId = newMemberId(clientId, body.groupInstanceId, freshUuid(env.random.bytes(16)))
    return groups.ask<Answer>(groupId, {
      decide: (shard, request, at) =>
        shard.request(
          {
            type: 'join',
            request,
            apiVersion: version,
            clientId,
            clientHost: clientHostOf(connection.clientHost),
            newMemberId: memberId,
            body,
          },
          at,
        ),
      refused: errorCode => refused(body, version, errorCode),
      parked: request => connection.onClose(() => groups.gone(groupId, request)),
    })
  },
  failed: (body, { errorCode }, { version }) => refused(body, version, errorCode),
})

/** In the notation of Java's `UUID.toString`. */
function freshUuid(bytes: Uint8Array): string {
  return uuidToBytes(uuidFromBytes(bytes))
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function refused(body: RequestOf<typeof JoinGroup>, version: number, errorCode: number): Answer {
  return { errorCode, protocolName: version >= 7 ? null : '', leader: '', memberId: body.memberId, members: [] }
}
