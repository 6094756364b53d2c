// Commits and reads the offsets of a group.
// Facts: OffsetCommit and OffsetFetch use topic names up to version 9. Answers have an error for each partition; an error of the whole
// group is repeated in each of them. A commit with generation -1 comes from outside the group, and is accepted while the group has no
// members. Offsets are kept for 7 days after the last member has left (KIP-211). Offset -1 means that nothing is committed.
import { OffsetCommit } from '../../../protocol/api/08-offset-commit.ts'
import { OffsetFetch } from '../../../protocol/api/09-offset-fetch.ts'
import { byTopic, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import * as errors from '../../../protocol/errors.ts'
import { refusal } from '../cluster/operation.ts'
import type { GroupCoordinator } from './coordinator.ts'

/** An offset to commit for one partition. */
export interface OffsetToCommit extends TopicPartition {
  /** Offset of the next record to read. */
  readonly offset: number
  /** Leader epoch of the last record that was read. It lets a consumer notice that the log was truncated. Default: not known. */
  readonly leaderEpoch?: number
  /** Any text, up to the brokers' `offset.metadata.max.bytes` (4 KiB). */
  readonly metadata?: string | null
}

/** A committed offset of one partition. */
export interface CommittedOffset extends TopicPartition {
  /** Offset of the next record to read. */
  readonly offset: number
  /** Leader epoch of the record before; -1 if not known. */
  readonly leaderEpoch: number
  /** Text that was stored with the commit; '' if there was none. */
  readonly metadata: string
}

/** Identity of the member that commits. */
export interface Committer {
  readonly memberId: string
  readonly generationId: number
  readonly groupInstanceId: string | null
}

/** Identity for commits from outside the group: by an admin client, or by a consumer that assigns its own partitions. */
export const OUTSIDER: Committer = { memberId: '', generationId: -1, groupInstanceId: null }

const LAST_VERSION_WITH_NAMES = 9
const FIRST_VERSION_WITH_GROUPS = 8

/**
 * Commits offsets. Makes one attempt.
 * @returns the partitions that were refused, with their errors
 * @throws if the request as a whole failed
 */
export async function commitOffsets(
  coordinator: GroupCoordinator,
  committer: Committer,
  offsets: readonly OffsetToCommit[],
): Promise<(TopicPartition & { readonly error: errors.KafkaError })[]> {
  const found = new Map(offsets.map(offset => [`${offset.topic}-${offset.partition}`, offset]))
  const request = {
    groupId: coordinator.groupId,
    generationIdOrMemberEpoch: committer.generationId,
    memberId: committer.memberId,
    groupInstanceId: committer.groupInstanceId,
    topics: byTopic(offsets).map(({ topic, partitions }) => ({
      name: topic,
      partitions: partitions.map(partition => {
        const { offset, leaderEpoch, metadata } = found.get(`${topic}-${partition}`)!
        return {
          partitionIndex: partition,
          committedOffset: offset,
          committedLeaderEpoch: leaderEpoch ?? -1,
          committedMetadata: metadata ?? '',
        }
      }),
    })),
  }
  const answer = await coordinator.request(OffsetCommit, request, { version: LAST_VERSION_WITH_NAMES })
  return answer.topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ errorCode }) => errorCode !== errors.NONE)
      .map(({ partitionIndex, errorCode }) => ({
        topic: name,
        partition: partitionIndex,
        error: refusal(errorCode, `commit of ${name}-${partitionIndex} by group '${coordinator.groupId}'`, null).about({
          topic: name,
          partition: partitionIndex,
        }),
      })),
  )
}

/**
 * Reads committed offsets. Makes one attempt.
 * @param partitions  null: all partitions that have a committed offset
 * @returns the committed offsets; partitions without one are left out
 * @throws KafkaError the error of the group, or of the first partition that has one
 */
export async function fetchCommitted(
  coordinator: GroupCoordinator,
  partitions: readonly TopicPartition[] | null,
  options: { readonly requireStable: boolean },
): Promise<CommittedOffset[]> {
  const { groupId } = coordinator
  const topics = partitions && byTopic(partitions).map(entry => ({ name: entry.topic, partitionIndexes: entry.partitions }))
  const isList = ((await coordinator.connection()).versionOf(OffsetFetch) ?? 0) >= FIRST_VERSION_WITH_GROUPS
  const request = { groupId, topics, groups: [{ groupId, memberId: null, memberEpoch: -1, topics }], requireStable: options.requireStable }
  const answer = await coordinator.request(OffsetFetch, request, { version: LAST_VERSION_WITH_NAMES })
  const found = isList ? answer.groups[0] : answer
  if (found === undefined)
    throw new errors.KafkaError(errors.UNKNOWN_SERVER_ERROR, `offsets of group '${groupId}': the broker returned none`)
  if (found.errorCode !== errors.NONE) throw refusal(found.errorCode, `offsets of group '${groupId}'`, null)
  const committed: CommittedOffset[] = []
  for (const { name: topic, partitions: answered } of found.topics) {
    for (const { partitionIndex: partition, committedOffset, committedLeaderEpoch, metadata, errorCode } of answered) {
      if (errorCode !== errors.NONE)
        throw refusal(errorCode, `committed offset of ${topic}-${partition} in group '${groupId}'`, null).about({ topic, partition })
      if (committedOffset >= 0) {
        committed.push({ topic, partition, offset: committedOffset, leaderEpoch: committedLeaderEpoch, metadata: metadata ?? '' })
      }
    }
  }
  return committed
}
