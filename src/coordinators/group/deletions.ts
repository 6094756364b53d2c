// The records that delete offsets and groups: at the request of an administrator, or because they have expired. Pure functions.
// Facts: KIP-211, KIP-496; Kafka's OffsetMetadataManager, GroupCoordinatorShard.cleanupGroupMetadata.
import type { OffsetDelete } from '../../protocol/api/47-offset-delete.ts'
import { GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC, NON_EMPTY_GROUP, NONE } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { forgotten } from './committed-offsets.ts'
import type { ShardContent } from './loading.ts'
import type { RecordOfGroup } from './records.ts'

export type DeleteOffsetsRequest = RequestOf<typeof OffsetDelete>

/** Offsets of topics to which the group is subscribed stay. @returns a number: the error for the whole request */
export function decideOffsetDelete(
  { classic, assigned, offsets }: ShardContent,
  { groupId, topics: asked }: DeleteOffsetsRequest,
): { readonly records: readonly RecordOfGroup[]; readonly topics: ResponseOf<typeof OffsetDelete>['topics'] } | number {
  const classicGroup = classic.get(groupId)?.group
  const group = assigned.withOffsetsOf(groupId) ?? classicGroup
  if (group === undefined) return GROUP_ID_NOT_FOUND
  const verdict = group === classicGroup ? classicGroup.judgeOffsetDelete() : NONE
  if (verdict !== NONE) return verdict
  const records: RecordOfGroup[] = []
  const topics = asked.map(({ name, partitions }) => {
    const errorCode = group.isSubscribedTo(name) ? GROUP_SUBSCRIBED_TO_TOPIC : NONE
    for (const { partitionIndex: partition } of partitions) {
      if (errorCode === NONE && offsets.has(groupId, name, partition)) records.push(forgotten(groupId, name, { partition }))
    }
    return { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) }
  })
  return { records, topics }
}

/** The offsets are deleted before the group, so that a crash never leaves offsets without their group. @returns a number: the error */
export function decideGroupDelete({ classic, assigned, offsets }: ShardContent, groupId: string): readonly RecordOfGroup[] | number {
  const memberCount = assigned.memberCount(groupId)
  if (memberCount !== undefined)
    return memberCount > 0 ? NON_EMPTY_GROUP : [...offsets.deletionOf(groupId), ...assigned.deletionOf(groupId)]
  const verdict = classic.get(groupId)?.group.judgeDelete() ?? GROUP_ID_NOT_FOUND
  return verdict === NONE ? [...offsets.deletionOf(groupId), { type: 'group', groupId, value: null }] : verdict
}

/**
 * Deletes offsets that are older than their retention, and empty groups without offsets.
 * @returns `unstored`: the ids of such groups that have no record to delete
 */
export function decideExpiry(
  { classic, assigned, offsets }: ShardContent,
  time: { readonly wallTime: number; readonly retentionMsOf: (topic: string) => number },
): { readonly records: readonly RecordOfGroup[]; readonly unstored: readonly string[] } {
  const records: RecordOfGroup[] = []
  const unstored: string[] = []
  for (const { group } of classic.all()) {
    const { groupId } = group
    const { records: expired, isLast } = offsets.expired(group, time)
    records.push(...expired)
    if (!isLast || group.state !== 'Empty' || group.deadline !== undefined) continue
    if (group.isForgettable) unstored.push(groupId)
    else records.push({ type: 'group', groupId, value: null })
  }
  for (const group of assigned.withOffsets()) {
    const { records: expired, isLast } = offsets.expired(group, time)
    records.push(...expired)
    if (isLast && assigned.memberCount(group.groupId) === 0) records.push(...assigned.deletionOf(group.groupId))
  }
  return { records, unstored }
}
