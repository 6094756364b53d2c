// Collects the positions (committed offsets and share start offsets) of all groups in some topics, from the leaders of all partitions of
// __consumer_offsets and __share_group_state.
// The result is all or nothing, and at most TIME.groupPositions old. All positions are unknown if any coordinator is loading, is slow, may
// have been replaced, or does not support the request.
// A committed offset counts once it is durable. A transactional offset counts only after its commit marker.

import { OFFSETS_TOPIC } from '../../coordinators/group/records.ts'
import type { Shard } from '../../coordinators/group/shard.ts'
import type { CoordinatorRuntime } from '../../coordinators/runtime/coordinator-runtime.ts'
import type { Shard as AnyShard } from '../../coordinators/runtime/shard.ts'
import type { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import { SHARE_TOPIC } from '../../coordinators/share-state/records.ts'
import { within } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import { codecOfSchemas } from '../../net/rpc/broker-message.ts'
import { KafkaError } from '../../protocol/errors.ts'
import { arr, bool, i32, i64, schema, str, uuid } from '../../protocol/schema.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { keyOf } from '../../replication/replication-world.ts'
import { ZERO_UUID } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import { type GroupPosition, type ReadLog, readEndOffset, slowestOf } from './unread.ts'

const REQUEST = schema('request about the positions of groups', '0', {
  flex: 0,
  fields: { topics: arr({ name: str, topicId: uuid }), offsetsPartitions: arr(i32), sharePartitions: arr(i32) },
})
const RESPONSE = schema('positions of groups', '0', {
  flex: 0,
  fields: {
    isComplete: bool,
    positions: arr({ groupId: str, topicId: uuid, partition: i32, offset: i64 }),
    idleGroups: arr({ groupId: str, idleMs: i64 }),
  },
})
export const GROUP_POSITIONS = codecOfSchemas(REQUEST, RESPONSE)

type Request = ReturnType<typeof GROUP_POSITIONS.request.decode>
type Response = ReturnType<typeof GROUP_POSITIONS.response.decode>

/** The positions of all groups in each partition, keyed by `keyOf(partition)`. */
export type Positions = ReadonlyMap<string, readonly GroupPosition[]>

/** Clients commit this to say that they have no position. */
const NO_OFFSET = -1
/** Maximum number of lookups with which `abortedEndOffset` skips over consecutive aborted transactions in one log. */
const MAX_ABORTED_LOOKUPS = 32
const INCOMPLETE: Response = { isComplete: false, positions: [], idleGroups: [] }

/** @returns the positions in all partitions of the replicas' topics; undefined: they are not known */
export async function fetchPositions(broker: Broker, replicas: readonly LocalReplica[]): Promise<Positions | undefined> {
  const topics = [...new Map(replicas.map(({ topic: name, topicId }) => [topicId, { name, topicId }])).values()]
  if (topics.length === 0) return new Map()
  const ofOffsets = broker.image.topics.get(OFFSETS_TOPIC)?.partitions ?? []
  const ofShares = broker.image.topics.get(SHARE_TOPIC)?.partitions ?? []
  const leaderIds = new Set([...ofOffsets, ...ofShares].map(({ leader }) => leader))
  if (leaderIds.has(-1)) return undefined
  const { clock } = broker.env
  const dueMs = clock.now() + TIME.groupPositions.size
  const responses: Response[] = []
  const requests = [...leaderIds].map(async leaderId => {
    const led = (partitions: typeof ofOffsets) => partitions.filter(({ leader }) => leader === leaderId).map(({ partition }) => partition)
    const response = await broker.request(leaderId, 'groupPositions', {
      topics,
      offsetsPartitions: led(ofOffsets),
      sharePartitions: led(ofShares),
    })
    if (response?.isComplete === true) responses.push(response)
  })
  await within(clock, TIME.groupPositions.size, Promise.all(requests))
  return responses.length === leaderIds.size && clock.now() <= dueMs ? joined(responses) : undefined
}

/** Combines a replica's offsets and segments with the groups' positions, as input for the functions of unread.ts. */
export function readLogOf(replica: LocalReplica, all: Positions | undefined): ReadLog {
  const { logStartOffset, logEndOffset, segments, config } = replica.log
  // A share group without a start offset may still read any record, so treat it as being at the log start offset.
  const placed = (position: GroupPosition) => (position.offset < 0 ? { ...position, offset: logStartOffset } : position)
  const positions = all && (all.get(keyOf(replica)) ?? []).map(placed)
  const log = { logStartOffset, lastStableOffset: replica.lastStableOffset, segments, keepUnreadMs: config.keepUnreadMs, positions }
  if (replica.leader === undefined) {
    // A restarted follower's last stable offset is too low. Groups read only replicated records, so raise it to the slowest group's offset.
    const readOffset = Math.min(slowestOf(positions)?.offset ?? 0, replica.log.firstUnstableOffset ?? logEndOffset)
    return { ...log, lastStableOffset: Math.max(log.lastStableOffset, readOffset) }
  }
  // A position beyond the log end is stale, as after an unclean election. The group may reset to earliest, so assume it has read nothing.
  const checked = (position: GroupPosition) => (position.offset > logEndOffset ? { ...position, offset: logStartOffset } : position)
  return { ...log, positions: positions?.map(checked) }
}

/**
 * If the slowest group's next records belong to aborted transactions, returns the offset after them. Otherwise returns undefined.
 * These records still count as unread: a read_uncommitted group would receive them, and deleting them would put any group's offset out of
 * range.
 */
export async function abortedEndOffset(replica: LocalReplica, all: Positions | undefined): Promise<number | undefined> {
  const read = readLogOf(replica, all)
  if (slowestOf(read.positions) === undefined) return undefined
  const readEnd = readEndOffset(read)
  let offset = readEnd
  try {
    for (let count = 0; count < MAX_ABORTED_LOOKUPS && offset < read.lastStableOffset; count++) {
      // Check both `offset` and `offset + 1`: the first may hold a commit marker, with an aborted transaction starting right after it.
      const aborted = await replica.log.abortedWithin({ startOffset: offset, endOffset: offset + 2 })
      if (aborted.length === 0) break
      offset = aborted.reduce((end, { lastOffset }) => Math.max(end, lastOffset + 1), offset)
    }
  } catch (error) {
    // The log was closed or deleted meanwhile.
    if (!(error instanceof KafkaError)) throw error
  }
  return offset > readEnd ? offset : undefined
}

function joined(responses: readonly Response[]): Positions {
  const idle = new Map(responses.flatMap(({ idleGroups }) => idleGroups.map(({ groupId, idleMs }) => [groupId, idleMs])))
  const positions = new Map<string, GroupPosition[]>()
  for (const { groupId, offset, ...partition } of responses.flatMap(response => response.positions)) {
    const key = keyOf(partition)
    if (!positions.has(key)) positions.set(key, [])
    positions.get(key)!.push({ groupId, offset, idleMs: idle.get(groupId) ?? 0 })
  }
  return positions
}

/** Returns the group positions that are stored in the requested partitions of __consumer_offsets and __share_group_state. */
export async function handlePositions(
  { broker, shareStates }: { readonly broker: Broker; readonly shareStates: ShareCoordinator },
  { topics, offsetsPartitions, sharePartitions }: Request,
): Promise<Response> {
  const groupShards = certainShards(broker.groups.runtime, offsetsPartitions)
  const shareShards = certainShards(shareStates.runtime, sharePartitions)
  if (groupShards === undefined || shareShards === undefined) return INCOMPLETE
  const idsByName = new Map(topics.map(({ name, topicId }) => [name, topicId]))
  const ids = new Set(idsByName.values())
  const wallTime = broker.env.clock.wallTime()
  return {
    isComplete: true,
    positions: [
      ...groupShards.flatMap(shard => committedIn(shard, idsByName)),
      ...shareShards.flatMap(shard => shard.startOffsets().filter(({ topicId }) => ids.has(topicId))),
    ],
    idleGroups: groupShards.flatMap(shard => broker.groups.idleGroups.of(shard, wallTime)),
  }
}

/** Returns the coordinator state of these partitions, or undefined if any is not loaded or may have moved to another broker. */
function certainShards<S extends AnyShard>(runtime: CoordinatorRuntime<S>, partitions: readonly number[]): S[] | undefined {
  const shards: S[] = []
  for (const partition of partitions) {
    const shard = runtime.read<S | undefined>(partition, { read: found => found, refused: () => undefined })
    if (shard === undefined || runtime.mayBeStale(partition)) return undefined
    shards.push(shard)
  }
  return shards
}

/**
 * Lists the committed offsets for these topics, skipping those of a deleted topic with the same name. Offsets that an early release stored
 * have no topic id, and are included.
 */
function committedIn({ offsets }: Shard, idsByName: ReadonlyMap<string, string>): Response['positions'] {
  return [...new Set(offsets.groupIds())].flatMap(groupId =>
    offsets.all(groupId).flatMap(({ topic, partitions }) => {
      const topicId = idsByName.get(topic)
      if (topicId === undefined) return []
      return partitions
        .filter(({ value }) => value.offset !== NO_OFFSET && (value.topicId === topicId || value.topicId === ZERO_UUID))
        .map(({ partition, value }) => ({ groupId, topicId, partition, offset: value.offset }))
    }),
  )
}
