// Heartbeat: a member of a classic group says that it is alive, and learns whether the group is rebalancing.
// While the coordinator is loading, every heartbeat succeeds, as in Kafka. An unknown member gets its error after the load.
// We differ from Kafka: a broker that is cut off from the controller returns NOT_COORDINATOR, because a new coordinator may have reassigned
// the partitions. The heartbeat still renews the member's session, so no member is removed if this broker stays coordinator.
import { Heartbeat } from '../../protocol/api/12-heartbeat.ts'
import { COORDINATOR_LOAD_IN_PROGRESS, GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NONE } from '../../protocol/errors.ts'
import type { ResponseOf } from '../../protocol/schema.ts'
import { handler } from '../handler.ts'

export const heartbeat = handler(Heartbeat, {
  handle({ groups }, body, context) {
    if (!context.may('READ', 'GROUP', body.groupId)) return { errorCode: GROUP_AUTHORIZATION_FAILED }
    if (body.groupId === '') return { errorCode: INVALID_GROUP_ID }
    return groups.ask<ResponseOf<typeof Heartbeat>>(body.groupId, {
      decide: (shard, request, at) => shard.request({ type: 'heartbeat', request, body }, at),
      isHeartbeat: true,
      refused: errorCode => ({ errorCode: errorCode === COORDINATOR_LOAD_IN_PROGRESS ? NONE : errorCode }),
    })
  },
  failed: (_body, { errorCode }) => ({ errorCode }),
})
