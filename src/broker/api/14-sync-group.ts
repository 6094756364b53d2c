// SyncGroup: the leader of a classic group sends the assignments, and every member waits for its own. KIP-345, KIP-559 (v5 requires the
// protocol's name).
import { SyncGroup } from '../../protocol/api/14-sync-group.ts'
import { GROUP_AUTHORIZATION_FAILED, INCONSISTENT_GROUP_PROTOCOL, INVALID_GROUP_ID } from '../../protocol/errors.ts'
import type { ResponseOf } from '../../protocol/schema.ts'
import { handler } from '../handler.ts'

const FIRST_VERSION_WITH_PROTOCOL = 5
const NO_BYTES = Buffer.alloc(0)

export const syncGroup = handler(SyncGroup, {
  handle({ groups }, body, context) {
    const { version, connection } = context
    const { groupId } = body
    const names = body.protocolType !== null && body.protocolName !== null
    if (version >= FIRST_VERSION_WITH_PROTOCOL && !names) return refused(INCONSISTENT_GROUP_PROTOCOL)
    if (!context.may('READ', 'GROUP', groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
    if (groupId === '') return refused(INVALID_GROUP_ID)
    return groups.ask<ResponseOf<typeof SyncGroup>>(groupId, {
      decide: (shard, request, at) => shard.request({ type: 'sync', request, body }, at),
      refused,
      parked: request => connection.onClose(() => groups.gone(groupId, request)),
    })
  },
  failed: (_body, { errorCode }) => refused(errorCode),
})

function refused(errorCode: number): ResponseOf<typeof SyncGroup> {
  return { errorCode, assignment: NO_BYTES }
}
