// JoinGroup: a member joins a classic group, or joins again for a rebalance. KIP-62, KIP-394 (a member id first), KIP-345 (static members),
// KIP-814. The response waits until the group is complete, at most for the longest rebalance timeout of its members. As in Kafka, other
// requests of the connection wait meanwhile; clients keep a separate connection for their coordinator.

import { newMemberId } from '../../coordinators/group/classic/classic-group.ts'
import { clientHostOf } from '../../coordinators/group/coordinator.ts'
import { JoinGroup } from '../../protocol/api/11-join-group.ts'
import { GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, INVALID_SESSION_TIMEOUT } from '../../protocol/errors.ts'
import type { ResponseOf } from '../../protocol/schema.ts'
import { uuidFromBytes, uuidToBytes } from '../../util/uuid.ts'
import { handler } from '../handler.ts'

type Response = ResponseOf<typeof JoinGroup>

export const joinGroup = handler(JoinGroup, {
  handle({ env, groups, config }, body, context) {
    const { version, clientId, connection } = context
    const { groupId, sessionTimeoutMs } = body
    if (!context.may('READ', 'GROUP', groupId)) return refused(version, GROUP_AUTHORIZATION_FAILED)
    if (groupId === '') return refused(version, INVALID_GROUP_ID, body.memberId)
    if (sessionTimeoutMs < config['group.min.session.timeout.ms'] || sessionTimeoutMs > config['group.max.session.timeout.ms'])
      return refused(version, INVALID_SESSION_TIMEOUT, body.memberId)
    const memberId = newMemberId(clientId, body.groupInstanceId, freshUuid(env.random.bytes(16)))
    return groups.ask<Response>(groupId, {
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
      refused: errorCode => refused(version, errorCode),
      parked: request => connection.onClose(() => groups.gone(groupId, request)),
    })
  },
  failed: (_body, { errorCode }, { version }) => refused(version, errorCode),
})

/** Formats random bytes as a UUID, like Java's `UUID.toString`. */
function freshUuid(bytes: Uint8Array): string {
  return uuidToBytes(uuidFromBytes(bytes))
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function refused(version: number, errorCode: number, memberId = ''): Response {
  return { errorCode, protocolName: version >= 7 ? null : '', leader: '', memberId, members: [] }
}
