// LeaveGroup: members leave a classic group: one up to v2, several from v3 on, each with an error code of its own. KIP-345 (an
// administrator removes static members by their instance ids), KIP-800 (reasons).
import { LeaveGroup } from '../../protocol/api/13-leave-group.ts'
import { GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID } from '../../protocol/errors.ts'
import type { ResponseOf } from '../../protocol/schema.ts'
import { handler } from '../handler.ts'

export const leaveGroup = handler(LeaveGroup, {
  handle({ groups }, body, context) {
    if (!context.may('READ', 'GROUP', body.groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
    if (body.groupId === '') return refused(INVALID_GROUP_ID)
    return groups.ask<ResponseOf<typeof LeaveGroup>>(body.groupId, {
      decide: (shard, request, at) => shard.request({ type: 'leave', request, apiVersion: context.version, body }, at),
      refused,
    })
  },
  failed: (_body, { errorCode }) => refused(errorCode),
})

function refused(errorCode: number): ResponseOf<typeof LeaveGroup> {
  return { errorCode, members: [] }
}
