// Fills a shard from its log. Offsets and assigned groups follow record by record. A classic group is made from its last record alone.
import type { Instant } from '../runtime/shard.ts'
import type { AssignedGroups } from './assigned-groups.ts'
import type { ClassicGroups } from './classic/classic-groups.ts'
import type { GroupMetadataValue } from './classic/types.ts'
import type { CommittedOffsets } from './committed-offsets.ts'
import { type AssignedRecord, GroupLogReader, type GroupReplay, type OffsetRecord } from './records.ts'

/** The content of one partition of __consumer_offsets. */
export interface ShardContent {
  /** Classic groups, and groups that only have offsets. */
  readonly classic: ClassicGroups
  readonly assigned: AssignedGroups
  readonly offsets: CommittedOffsets
}

export class Loading implements GroupReplay {
  readonly reader = new GroupLogReader(this)
  readonly #content: ShardContent
  /** The last record of each classic group so far. */
  readonly #classic = new Map<string, GroupMetadataValue>()

  constructor(content: ShardContent) {
    this.#content = content
  }

  offset(record: OffsetRecord): void {
    this.#content.offsets.replay(record)
  }

  ended(marker: { readonly producerId: number; readonly committed: boolean }): void {
    this.#content.offsets.replayEnd(marker)
  }

  group(groupId: string, value: GroupMetadataValue | null): void {
    if (value === null) this.#classic.delete(groupId)
    else this.#classic.set(groupId, value)
  }

  member(record: AssignedRecord): void {
    this.#content.assigned.apply(record)
  }

  /** The log is read. The sessions of all members begin now. */
  finish(at: Instant): void {
    for (const [groupId, value] of this.#classic) this.#content.classic.holdRecord(groupId, value, at)
    this.#content.assigned.loaded(at)
  }
}
