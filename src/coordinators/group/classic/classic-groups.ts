// The classic groups of one partition of __consumer_offsets, and groups that only have offsets: their memory and their deadlines.

import type { AppendOwner } from '../../runtime/appends.ts'
import type { Instant } from '../../runtime/shard.ts'
import type { MemberMemory } from '../member-memory.ts'
import { ClassicGroup } from './classic-group.ts'
import type { GroupMetadataValue, GroupSettings } from './types.ts'

export interface HeldGroup extends AppendOwner {
  readonly group: ClassicGroup
  /** The part of `MemberMemory.heldBytes` that belongs to this group. */
  heldBytes: number
}

export class ClassicGroups {
  readonly #settings: () => GroupSettings
  readonly #memory: MemberMemory
  readonly #groups = new Map<string, HeldGroup>()
  /** Groups that have a deadline. */
  readonly #timed = new Set<ClassicGroup>()
  /** Not later than the earliest deadline of a group, as `Instant.now`. Infinity: there is none. */
  deadline = Number.POSITIVE_INFINITY

  constructor(settings: () => GroupSettings, memory: MemberMemory) {
    this.#settings = settings
    this.#memory = memory
  }

  get size(): number {
    return this.#groups.size
  }
  get(groupId: string): HeldGroup | undefined {
    return this.#groups.get(groupId)
  }
  all(): HeldGroup[] {
    return [...this.#groups.values()]
  }

  hold(groupId: string): HeldGroup {
    const held: HeldGroup = { group: ClassicGroup.create(groupId, this.#settings()), pendingCount: 0, heldBytes: 0 }
    this.#groups.set(groupId, held)
    return held
  }

  holdRecord(groupId: string, value: GroupMetadataValue, at: Instant): void {
    const group = ClassicGroup.fromRecord(groupId, value, at, this.#settings())
    this.#groups.set(groupId, { group, pendingCount: 0, heldBytes: group.heldBytes })
    this.#memory.heldBytes += group.heldBytes
    this.time(group)
  }

  drop(groupId: string): void {
    const held = this.#groups.get(groupId)
    if (held === undefined) return
    this.#groups.delete(groupId)
    this.#timed.delete(held.group)
    this.#memory.heldBytes -= held.heldBytes
  }

  /** @returns the groups that there were */
  clear(): HeldGroup[] {
    const held = this.all()
    for (const { heldBytes } of held) this.#memory.heldBytes -= heldBytes
    this.#groups.clear()
    this.#timed.clear()
    this.deadline = Number.POSITIVE_INFINITY
    return held
  }

  /** To be called after each event of a group. */
  changed(held: HeldGroup): void {
    this.time(held.group)
    const { heldBytes } = held.group
    this.#memory.heldBytes += heldBytes - held.heldBytes
    held.heldBytes = heldBytes
  }

  /** To be called when the deadline of a group may have changed. */
  time(group: ClassicGroup): void {
    const { deadline } = group
    if (deadline === undefined) {
      this.#timed.delete(group)
      if (this.#timed.size === 0) this.deadline = Number.POSITIVE_INFINITY
      return
    }
    this.#timed.add(group)
    this.deadline = Math.min(this.deadline, deadline)
  }

  /** Groups whose deadline is over. Call `rearm` when they have had their tick. */
  due({ now }: Instant): HeldGroup[] {
    return [...this.#timed].flatMap(group => {
      const held = this.#groups.get(group.groupId)
      return group.deadline !== undefined && group.deadline <= now && held?.group === group ? [held] : []
    })
  }

  rearm(): void {
    this.deadline = Number.POSITIVE_INFINITY
    for (const group of this.#timed) this.time(group)
  }
}
