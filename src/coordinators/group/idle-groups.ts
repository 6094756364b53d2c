// For how long groups have been without a member, for retention.keep.unread. A commit counts like a member, because programs that choose
// their own partitions commit without being one.
// The log says when a classic group became empty. For the other kinds it does not: their time begins when this coordinator is first asked
// about them, and again whenever their epoch has changed. So they count for longer than they must after a restart, and never for less.
import type { Shard } from './shard.ts'

interface SeenEmpty {
  readonly epoch: number
  /** Milliseconds since 1970. */
  readonly sinceMs: number
}

export class IdleGroups {
  readonly #seen = new WeakMap<Shard, ReadonlyMap<string, SeenEmpty>>()

  /** @returns the groups without members */
  of(shard: Shard, wallTime: number): { readonly groupId: string; readonly idleMs: number }[] {
    const before = this.#seen.get(shard)
    const seen = new Map<string, SeenEmpty>()
    this.#seen.set(shard, seen)
    const empty = shard.list().filter(({ groupState }) => groupState === 'Empty')
    return empty.map(({ groupId }) => {
      const epoch = shard.assigned.epochOf(groupId)
      const earlier = before?.get(groupId)
      if (epoch !== undefined) seen.set(groupId, earlier?.epoch === epoch ? earlier : { epoch, sinceMs: wallTime })
      let sinceMs = seen.get(groupId)?.sinceMs ?? shard.classicStateSinceMs(groupId)
      for (const { partitions } of shard.offsets.all(groupId))
        for (const { value } of partitions) sinceMs = Math.max(sinceMs, value.commitTimestampMs)
      return { groupId, idleMs: Math.max(0, Math.floor(wallTime - sinceMs)) }
    })
  }
}
