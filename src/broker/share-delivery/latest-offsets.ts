// Gets the high watermarks of partitions from their leaders, to compute the lag of share groups.
// Metrics use the same request to have the leaders count the lag of groups. Brokers of older releases ignore that part.
import { LAG_LIMITS } from '../../metrics/lag.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { arr, FIRST_OWN_TAG, i32, i64, schema, uuid } from '../../protocol/schema.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import { localLags } from '../fetch/lag.ts'

export interface PartitionsOfTopic {
  readonly topicId: Uuid
  readonly partitions: readonly number[]
}

/** The next offset that a group will read in a partition. */
export interface GroupPosition {
  readonly topicId: Uuid
  readonly partition: number
  readonly offset: number
}

const REQUEST = schema('request about the ends of partitions', '0', {
  flex: 0,
  fields: { topicId: uuid, partitions: arr(i32), positions: arr({ topicId: uuid, partition: i32, offset: i64 }).tag(FIRST_OWN_TAG, '0+') },
})
const RESPONSE = schema('ends of partitions', '0', { flex: 0, fields: { offsets: arr(i64), lags: arr(i64).tag(FIRST_OWN_TAG, '0+') } })
export const LATEST_OFFSETS = codecOfSchemas(REQUEST, RESPONSE)

const UNKNOWN = -1
/** Maximum time that a broker spends reading logs to count lag for one request. */
const READING_MS = 500

/** @returns the high watermark of each partition; -1: not known */
export function latestOffsets(broker: Broker, { topicId, partitions }: PartitionsOfTopic): Promise<readonly number[]> {
  const targets = partitions.map(partition => ({ topicId, partition }))
  return fromLeaders(broker, targets, async (leader, own) => {
    const response = await broker.request(leader, 'latestOffsets', {
      topicId,
      partitions: own.map(({ partition }) => partition),
      positions: [],
    })
    return response?.offsets
  })
}

/** @returns the lag in records for each position; -1 if unknown */
export function lagsAt(broker: Broker, positions: readonly GroupPosition[]): Promise<readonly number[]> {
  return fromLeaders(broker, positions, async (leader, own) => {
    const response = await broker.request(leader, 'latestOffsets', { topicId: ZERO_UUID, partitions: [], positions: own })
    return response?.lags
  })
}

/** Sends one request to each leader, and returns the results in the order of `targets`. A missing result is -1. */
async function fromLeaders<T extends { readonly topicId: Uuid; readonly partition: number }>(
  { image }: Broker,
  targets: readonly T[],
  queryLeader: (leader: number, own: T[]) => Promise<readonly number[] | undefined>,
): Promise<readonly number[]> {
  const byLeader = new Map<number, T[]>()
  for (const target of targets) {
    const leader = image.topicsById.get(target.topicId)?.partitions[target.partition]?.leader ?? -1
    if (leader !== -1) (byLeader.get(leader) ?? byLeader.set(leader, []).get(leader)!).push(target)
  }
  const found = new Map<T, number | undefined>()
  const requests = [...byLeader].map(async ([leader, own]) => {
    const numbers = await queryLeader(leader, own)
    own.forEach((target, i) => void found.set(target, numbers?.[i]))
  })
  await Promise.all(requests)
  return targets.map(target => found.get(target) ?? UNKNOWN)
}

/** Returns the high watermarks and lags of the requested partitions, or -1 for those that this broker does not lead. */
export async function handleLatestOffsets(
  { env: { clock }, image, replicas }: Broker,
  { topicId, partitions, positions }: PartitionsOfTopic & { readonly positions: readonly GroupPosition[] },
): Promise<{ offsets: number[]; lags: number[] }> {
  const led = (id: Uuid, partition: number) => {
    const topic = image.topicsById.get(id)
    const replica = topic === undefined ? UNKNOWN : replicas.leaderOf(topic, partition)
    return typeof replica === 'number' ? undefined : replica
  }
  const offsets = partitions.map(partition => led(topicId, partition)?.highWatermark ?? UNKNOWN)
  const local = positions.flatMap((position, index) => {
    const replica = led(position.topicId, position.partition)
    return replica === undefined ? [] : [{ index, replica, offset: position.offset }]
  })
  const until = clock.now() + READING_MS
  // Yield before each read. Recent batches come from memory, so the reads alone would never let other requests run.
  const mayRead = async () => clock.now() < until && (await new Promise<true>(resolve => clock.turn(() => resolve(true))))
  const lags = positions.map(() => UNKNOWN)
  for (const [i, lag] of (await localLags(local, LAG_LIMITS, mayRead)).entries()) lags[local[i]!.index] = lag
  return { offsets, lags }
}
