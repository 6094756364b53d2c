// The groups of a restored cluster. Their logs are not copied: the last state is read from them and written anew.
// - Members are left out. Their processes belong to the old cluster, and a new member would wait for the end of their sessions.
// - A position stays only in a partition that is restored, and never lies behind its end.
// - Positions count as committed at the time of the restore. Otherwise those of an old backup would expire at the first start.
import { CommittedOffsets } from '../../coordinators/group/committed-offsets.ts'
import {
  type AssignedRecord,
  type CommittedOffset,
  GroupLogReader,
  type OffsetRecord,
  type RecordOfGroup,
} from '../../coordinators/group/records.ts'
import { readShareRecords, type ShareRecord, type ShareState, textOf } from '../../coordinators/share-state/records.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'

/** The restored topics, as far as groups need them. */
export interface GroupTargets {
  /** Ids by the names that the topics had at the cut of the groups. */
  readonly topicIds: ReadonlyMap<string, Uuid>
  /** The end offset of each partition, by topic id. */
  readonly endOffsets: ReadonlyMap<Uuid, readonly number[]>
  /** The time of the restore, in milliseconds since 1970. */
  readonly nowMs: number
}

/** Returns the records that a partition of __consumer_offsets begins with. @param log  its batches, without an open transaction */
export async function restoredGroups(log: AsyncIterable<Buffer>, targets: GroupTargets): Promise<RecordOfGroup[]> {
  const offsets = new CommittedOffsets()
  const groups = new Map<string, RecordOfGroup>()
  // A group that changes its kind deletes its old records, but the archive may have lost that batch.
  const kinds = new Map<string, string>()
  const kindOf = (record: RecordOfGroup): string => ('kind' in record ? record.kind : 'classic')
  const keep = (key: string, record: RecordOfGroup): void => {
    if (record.value === null) return void groups.delete(key)
    groups.set(key, record)
    kinds.set(record.groupId, kindOf(record))
  }
  const memberless = { members: [], protocol: null, leader: null, currentStateTimestamp: targets.nowMs }
  const reader = new GroupLogReader({
    offset: record => offsets.replay(record),
    ended: marker => offsets.replayEnd(marker),
    group: (groupId, value) => keep(`classic ${groupId}`, { type: 'group', groupId, value: value && { ...value, ...memberless } }),
    member: record => outlivesMembers(record) && keep(`${record.kind} ${record.type} ${record.groupId}`, limitedTopics(record, targets)),
  })
  for await (const chunk of log) reader.read(chunk)
  const current = [...groups.values()].filter(record => kindOf(record) === kinds.get(record.groupId))
  return [...current, ...offsets.groupIds().flatMap(groupId => positionsOf(groupId, offsets, targets))]
}

/** The record `topics` of a consumer group is the regular expression of a member. */
function outlivesMembers({ kind, type }: AssignedRecord): boolean {
  return type === 'epoch' || type === 'target' || (type === 'topics' && kind !== 'consumer')
}

function limitedTopics(record: AssignedRecord, { endOffsets }: GroupTargets): AssignedRecord {
  if (record.kind !== 'share' || record.type !== 'topics' || record.value === null) return record
  return { ...record, value: new Map([...record.value].filter(([topicId]) => endOffsets.has(topicId))) }
}

function positionsOf(groupId: string, offsets: CommittedOffsets, { topicIds, endOffsets, nowMs }: GroupTargets): OffsetRecord[] {
  return offsets.all(groupId).flatMap(({ topic, partitions }) =>
    partitions.flatMap(({ partition, value }): OffsetRecord[] => {
      const topicId = value.topicId === ZERO_UUID ? topicIds.get(topic) : value.topicId
      const endOffset = endOffsets.get(topicId ?? '')?.[partition]
      return endOffset === undefined
        ? []
        : [{ type: 'offset', groupId, topic, partition, value: limitedOffset(value, { endOffset, nowMs }) }]
    }),
  )
}

function limitedOffset(value: CommittedOffset, { endOffset, nowMs }: { endOffset: number; nowMs: number }): CommittedOffset {
  const { offset, commitTimestampMs, expireTimestampMs } = value
  return {
    ...value,
    ...(offset > endOffset ? { offset: endOffset, leaderEpoch: -1 } : {}),
    commitTimestampMs: nowMs,
    expireTimestampMs: expireTimestampMs === -1 ? -1 : nowMs + expireTimestampMs - commitTimestampMs,
  }
}

/** Returns the records that a partition of __share_group_state begins with. */
export async function restoredShares(log: AsyncIterable<Buffer>, { endOffsets }: GroupTargets): Promise<ShareRecord[]> {
  const states = new Map<string, ShareRecord>()
  for await (const chunk of log) {
    for (const record of readShareRecords(chunk)) {
      const endOffset = endOffsets.get(record.topicId)?.[record.partition]
      if (record.value === null || endOffset === undefined) states.delete(textOf(record))
      else states.set(textOf(record), { ...record, value: limitedShare(record.value, endOffset) })
    }
  }
  return [...states.values()]
}

/** New records will get the offsets from `endOffset` on, so none of these may count as delivered. */
function limitedShare(state: ShareState, endOffset: number): ShareState {
  if (state.startOffset <= endOffset && state.runs.every(({ lastOffset }) => lastOffset < endOffset)) return state
  const runs = state.runs
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map(run => ({ ...run, lastOffset: Math.min(run.lastOffset, endOffset - 1) }))
  return { ...state, startOffset: Math.min(state.startOffset, endOffset), doneCount: -1, runs }
}
