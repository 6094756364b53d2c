// The message by which a follower asks its leader where to begin, after a fetch got OFFSET_MOVED_TO_TIERED_STORAGE. KIP-405, KIP-1023.
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { KafkaError } from '../../protocol/errors.ts'
import { arr, bool, bytes, i32, i64, schema, uuid } from '../../protocol/schema.ts'
import type { Broker } from '../broker.ts'

const REQUEST = schema('request about the local start of a log', '0', {
  flex: 0,
  fields: { topicId: uuid, partition: i32, leaderEpoch: i32, skipsArchived: bool },
})
const RESPONSE = schema('local start of a log', '0', {
  flex: 0,
  fields: {
    /** At most one entry. Empty if this broker is not the leader in the requested epoch, or has no remote records. */
    starts: arr({ logStartOffset: i64, localStartOffset: i64, epochs: arr({ epoch: i32, startOffset: i64 }), producers: bytes }),
  },
})
export const LOCAL_START = codecOfSchemas(REQUEST, RESPONSE)

type Request = ReturnType<typeof LOCAL_START.request.decode>
type Response = ReturnType<typeof LOCAL_START.response.decode>

export async function handleLocalStart({ image, replicas }: Broker, request: Request): Promise<Response> {
  const topic = image.topicsById.get(request.topicId)
  const replica = topic && replicas.leaderOf(topic, request.partition, request.leaderEpoch)
  if (replica === undefined || typeof replica === 'number') return { starts: [] }
  const { tiers } = replica.log
  try {
    const start = await tiers.localStart(request.skipsArchived ? tiers.archivedOffset(replica.lastStableOffset) : -1)
    const isCurrent = start !== undefined && replica.leader?.leaderEpoch === request.leaderEpoch
    return { starts: isCurrent ? [{ ...start, epochs: [...start.epochs] }] : [] }
  } catch (error) {
    // The log is unreadable, and has already reported the error.
    if (error instanceof KafkaError) return { starts: [] }
    throw error
  }
}
