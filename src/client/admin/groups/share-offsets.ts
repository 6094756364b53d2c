// Requests of the admin client about the offsets of share groups. KIP-932, KIP-1226 (lag).
// Facts: a share group commits no offsets, but has a start offset in each partition. It can be changed only while the group has no members.
import { DescribeShareGroupOffsets } from '../../../protocol/api/90-describe-share-group-offsets.ts'
import { AlterShareGroupOffsets } from '../../../protocol/api/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsets } from '../../../protocol/api/92-delete-share-group-offsets.ts'
import { groupByTopic, type TopicPartition } from '../../../protocol/assignment/topic-partition.ts'
import { COORDINATOR_LOAD_IN_PROGRESS, NONE } from '../../../protocol/errors.ts'
import { coordinatorIsAway, GroupCoordinator, refusal } from '../../engine.ts'
import type { AdminCall } from '../call.ts'
import type { GroupOffset } from './progress.ts'

interface Outcome {
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** Sorted by topic and partition. Partitions that the group has not begun to read are left out. */
export function listShareOffsets({ cluster, deadline }: AdminCall, groupId: string): Promise<GroupOffset[]> {
  const coordinator = new GroupCoordinator(cluster, groupId)
  return coordinator.retrying(deadline, async () => {
    const { groups } = await coordinator.request(DescribeShareGroupOffsets, { groups: [{ groupId, topics: null }] })
    const topics = groups.flatMap(group => group.topics)
    throwFirst(groupId, [...groups, ...topics.flatMap(({ partitions }) => partitions)])
    return topics
      .flatMap(({ topicName: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, startOffset: offset, lag }) => ({
          topic,
          partition,
          offset,
          metadata: '',
          reportedLag: lag,
        })),
      )
      .filter(({ offset }) => offset >= 0)
      .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
  })
}

/** @throws KafkaError NON_EMPTY_GROUP, UNKNOWN_TOPIC_OR_PARTITION …: the first refusal */
export async function alterShareOffsets(
  { cluster, deadline }: AdminCall,
  groupId: string,
  offsets: readonly (TopicPartition & { readonly offset: number })[],
): Promise<void> {
  const topics = [...groupByTopic(offsets)].map(([topicName, own]) => ({
    topicName,
    partitions: own.map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset })),
  }))
  const coordinator = new GroupCoordinator(cluster, groupId)
  const outcomes = await coordinator.retrying(deadline, async () => {
    const answer = await coordinator.request(AlterShareGroupOffsets, { groupId, topics })
    return finalOutcomes(
      groupId,
      answer,
      answer.responses.flatMap(({ partitions }) => partitions),
    )
  })
  throwFirst(groupId, outcomes)
}

/** @throws KafkaError NON_EMPTY_GROUP, UNKNOWN_TOPIC_OR_PARTITION …: the first refusal */
export async function deleteShareOffsets({ cluster, deadline }: AdminCall, groupId: string, topics: readonly string[]): Promise<void> {
  const coordinator = new GroupCoordinator(cluster, groupId)
  const outcomes = await coordinator.retrying(deadline, async () => {
    const answer = await coordinator.request(DeleteShareGroupOffsets, { groupId, topics: topics.map(topicName => ({ topicName })) })
    return finalOutcomes(groupId, answer, answer.responses)
  })
  throwFirst(groupId, outcomes)
}

/**
 * Throws what another attempt may mend: a refusal of the whole request, or of a part whose share coordinator is away.
 * An unknown topic is final, because the caller named it.
 */
function finalOutcomes(groupId: string, whole: Outcome, parts: readonly Outcome[]): readonly Outcome[] {
  const isPassing = ({ errorCode }: Outcome) => coordinatorIsAway(errorCode) || errorCode === COORDINATOR_LOAD_IN_PROGRESS
  throwFirst(groupId, [whole, ...parts.filter(isPassing)])
  return parts
}

function throwFirst(groupId: string, outcomes: readonly Outcome[]): void {
  const refused = outcomes.find(({ errorCode }) => errorCode !== NONE)
  if (refused !== undefined) throw refusal(refused.errorCode, `offsets of group '${groupId}'`, refused.errorMessage)
}
