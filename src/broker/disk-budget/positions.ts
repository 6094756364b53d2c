// The positions of all groups in some partitions. They are spread over the partitions of __consumer_offsets and __share_group_state, so the
// leaders of all of these are asked. The result is complete and at most TIME.groupPositions old, or there is none: a broker that is
// loading, may have lost its leadership, is slow, or does not know the message leaves all positions unknown.
// A committed offset counts when it is durable, and that of a transaction only after its marker.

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

const QUESTION = schema('question about the positions of groups', '0', {
  flex: 0,
  fields: { topics: arr({ name: str, topicId: uuid }), offsetsPartitions: arr(i32), sharePartitions: arr(i32) },
})
const ANSWER = schema('positions of groups', '0', {
  flex: 0,
  fields: {
    isComplete: bool,
    positions: arr({ groupId: str, topicId: uuid, partition: i32, offset: i64 }),
    idleGroups: arr({ groupId: str, idleMs: i64 }),
  },
})
export const GROUP_POSITIONS = codecOfSchemas(QUESTION, ANSWER)

type Question = ReturnType<typeof GROUP_POSITIONS.request.decode>
type Answer = ReturnType<typeof GROUP_POSITIONS.response.decode>

/** By `keyOf` of the partition. */
export type Positions = ReadonlyMap<string, readonly GroupPosition[]>

/** Clients commit this to say that they have no position. */
const NO_OFFSET = -1
/** Aborted transactions in a row that are looked up in one round. */
const MOST_ABORTED = 32
const INCOMPLETE: Answer = { isComplete: false, positions: [], idleGroups: [] }

/** @returns the positions in all partitions of the replicas' topics; undefined: they are not known */
export async function askPositions(broker: Broker, replicas: readonly LocalReplica[]): Promise<Positions | undefined> {
  const topics = [...new Map(replicas.map(({ topic: name, topicId }) => [topicId, { name, topicId }])).values()]
  if (topics.length === 0) return new Map()
  const ofOffsets = broker.image.topics.get(OFFSETS_TOPIC)?.partitions ?? []
  const ofShares = broker.image.topics.get(SHARE_TOPIC)?.partitions ?? []
  const leaderIds = new Set([...ofOffsets, ...ofShares].map(({ leader }) => leader))
  if (leaderIds.has(-1)) return undefined
  const { clock } = broker.env
  const dueMs = clock.now() + TIME.groupPositions.size
  const answers: Answer[] = []
  const asked = [...leaderIds].map(async leaderId => {
    const led = (partitions: typeof ofOffsets) => partitions.filter(({ leader }) => leader === leaderId).map(({ partition }) => partition)
    const answer = await broker.ask(leaderId, 'groupPositions', {
      topics,
      offsetsPartitions: led(ofOffsets),
      sharePartitions: led(ofShares),
    })
    if (answer?.isComplete === true) answers.push(answer)
  })
  await within(clock, TIME.groupPositions.size, Promise.all(asked))
  return answers.length === leaderIds.size && clock.now() <= dueMs ? joined(answers) : undefined
}

/** The replica's log as the rules of unread.ts see it now. */
export function readLogOf(replica: LocalReplica, all: Positions | undefined): ReadLog {
  const { logStartOffset, logEndOffset, segments, config } = replica.log
  // A share group without a start offset may still begin with any record that is there, and has lost none.
  const placed = (position: GroupPosition) => (position.offset < 0 ? { ...position, offset: logStartOffset } : position)
  const positions = all && (all.get(keyOf(replica)) ?? []).map(placed)
  const log = { logStartOffset, lastStableOffset: replica.lastStableOffset, segments, keepUnreadMs: config.keepUnreadMs, positions }
  if (replica.leader === undefined) {
    // After a start a follower knows an old high watermark. Records that a group has read are below the leader's.
    const readOffset = Math.min(slowestOf(positions)?.offset ?? 0, replica.log.firstUnstableOffset ?? logEndOffset)
    return { ...log, lastStableOffset: Math.max(log.lastStableOffset, readOffset) }
  }
  // A position beyond the leader's end is one in other records, such as those before an unclean election. The group may start again.
  const checked = (position: GroupPosition) => (position.offset > logEndOffset ? { ...position, offset: logStartOffset } : position)
  return { ...log, positions: positions?.map(checked) }
}

/**
 * The offset after the aborted transactions before which the slowest group stands; undefined: there are none.
 * Their records stay unread: a group with read_uncommitted gets them, and any group would lose its place in the log with them.
 */
export async function abortedEndOffset(replica: LocalReplica, all: Positions | undefined): Promise<number | undefined> {
  const read = readLogOf(replica, all)
  if (slowestOf(read.positions) === undefined) return undefined
  const readEnd = readEndOffset(read)
  let offset = readEnd
  try {
    for (let count = 0; count < MOST_ABORTED && offset < read.lastStableOffset; count++) {
      // The marker of a committed transaction may lie between.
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

function joined(answers: readonly Answer[]): Positions {
  const idle = new Map(answers.flatMap(({ idleGroups }) => idleGroups.map(({ groupId, idleMs }) => [groupId, idleMs])))
  const positions = new Map<string, GroupPosition[]>()
  for (const { groupId, offset, ...partition } of answers.flatMap(answer => answer.positions)) {
    const key = keyOf(partition)
    if (!positions.has(key)) positions.set(key, [])
    positions.get(key)!.push({ groupId, offset, idleMs: idle.get(groupId) ?? 0 })
  }
  return positions
}

/** Answers for the partitions of the two internal topics that the question names. */
export async function answerPositions(
  { broker, shareStates }: { readonly broker: Broker; readonly shareStates: ShareCoordinator },
  { topics, offsetsPartitions, sharePartitions }: Question,
): Promise<Answer> {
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

/** @returns undefined unless all of them are loaded, and no other broker can be their coordinator */
function certainShards<S extends AnyShard>(runtime: CoordinatorRuntime<S>, partitions: readonly number[]): S[] | undefined {
  const shards: S[] = []
  for (const partition of partitions) {
    const shard = runtime.read<S | undefined>(partition, { read: found => found, refused: () => undefined })
    if (shard === undefined || runtime.mayBeStale(partition)) return undefined
    shards.push(shard)
  }
  return shards
}

/** Offsets of a deleted topic with the same name are left out. Those that an early release stored have no topic id. */
function committedIn({ offsets }: Shard, idsByName: ReadonlyMap<string, string>): Answer['positions'] {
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
