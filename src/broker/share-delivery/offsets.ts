// Reads and deletes the start offsets of share groups for the admin APIs, and computes their lag. Sources: KIP-932, KIP-1226 (lag); Kafka's
// GroupCoordinatorService.
import type { StartedTopic } from '../../coordinators/group/share-group/group.ts'
import { errorMessage, NONE } from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import { latestOffsets, type PartitionsOfTopic } from './latest-offsets.ts'

/** @returns the topics that the group has read, by id; or the error code of the coordinator */
export function startedTopics({ groups }: Broker, groupId: string): ReadonlyMap<Uuid, StartedTopic> | number {
  return groups.read<ReadonlyMap<Uuid, StartedTopic> | number>(groupId, {
    read: shard => shard.assigned.shares.held.get(groupId)?.started ?? new Map<Uuid, StartedTopic>(),
    refused: errorCode => errorCode,
  })
}

/** A share group's start offset and lag in one partition. */
export interface ShareOffset {
  readonly errorCode: number
  /** -1 if the group has not begun to read the partition. */
  readonly startOffset: number
  readonly leaderEpoch: number
  /** Number of offsets from `startOffset` on that are not yet acknowledged or archived; -1 if unknown. */
  readonly lag: number
}

/** Returns the group's start offset and lag for each partition, in the order of `topic.partitions`. */
export async function shareOffsets(broker: Broker, groupId: string, topic: PartitionsOfTopic): Promise<ShareOffset[]> {
  const { topicId, partitions } = topic
  const states = await broker.shares!.states.ask(
    partitions.map(partition => ({ key: { groupId, topicId, partition }, what: { type: 'read' } })),
  )
  const ends = await latestOffsets(broker, topic)
  return states.map(({ errorCode, state }, i) => {
    const { startOffset, leaderEpoch, doneCount } = state ?? { startOffset: -1, leaderEpoch: 0, doneCount: -1 }
    const isKnown = startOffset >= 0 && doneCount >= 0 && ends[i]! >= 0
    return { errorCode, startOffset, leaderEpoch, lag: isKnown ? Math.max(0, ends[i]! - startOffset - doneCount) : -1 }
  })
}

/** Deletes the stored delivery state of a share group without members. Does nothing for other groups. @returns the first error code */
export async function deleteStates(broker: Broker, groupId: string): Promise<number> {
  const { groups, shares } = broker
  const isEmpty = groups.read(groupId, { read: shard => shard.assigned.shares.held.get(groupId)?.members.size === 0, refused: () => false })
  const started = startedTopics(broker, groupId)
  if (!isEmpty || shares === undefined || typeof started === 'number') return NONE
  return deleteOf(broker, groupId, started)
}

/** Deletes a share group's stored delivery state for these topics. @returns the first error code, or NONE */
export async function deleteOf({ shares }: Broker, groupId: string, topics: ReadonlyMap<Uuid, StartedTopic>): Promise<number> {
  const keys = [...topics].flatMap(([topicId, { partitions }]) => partitions.map(partition => ({ groupId, topicId, partition })))
  const responses = await shares!.states.askWithRetries(keys.map(key => ({ key, what: { type: 'delete' } })))
  return responses.find(({ errorCode }) => errorCode !== NONE)?.errorCode ?? NONE
}

/** Builds the top-level error response of AlterShareGroupOffsets and DeleteShareGroupOffsets. */
export function refusedChange(errorCode: number, message = errorMessage(errorCode)) {
  return { errorCode, errorMessage: message, responses: [] }
}
