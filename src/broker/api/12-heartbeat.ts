// Heartbeat: a member of a classic group says that it is alive, and learns whether the group rebalances.
// While the group is still read from the log, every heartbeat succeeds, as in Kafka. A client that is no member learns it from the next
// one.
// We differ from Kafka: a broker that is cut off from the controller answers NOT_COORDINATOR, because another broker may have given the
// partitions to other members. The heartbeat counts all the same: if there is no other coordinator, no member is removed.
import { Heartbeat } from '../../protocol/api/12-heartbeat.ts'
import { COORDINATOR_LOAD_IN_PROGRESS, GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NONE } from '../../protocol/errors.ts'
import type { ResponseOf } from '../../protocol/schema.ts'
import { handler } from '../handler.ts'

export const heartbeat = handler(Heartbeat, {
  answer({ groups }, body, context) {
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
