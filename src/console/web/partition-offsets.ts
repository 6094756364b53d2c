import type { Admin, TopicDescription } from '../../client/api.ts'
import type { GroupOffset } from '../../client/internal.ts'

/** Offsets of partitions, by `nameOf`. Partitions without a leader are missing, because nobody can tell their offsets. */
export type PartitionOffsets = ReadonlyMap<string, number>

export function nameOf(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

export async function offsetsOf(admin: Admin, topics: readonly TopicDescription[], spec: 'earliest' | 'latest'): Promise<PartitionOffsets> {
  const asked = topics.flatMap(({ name: topic, partitions }) =>
    partitions.filter(({ leaderId }) => leaderId >= 0).map(({ partition }) => ({ topic, partition, spec })),
  )
  const found = await admin.listOffsets(asked)
  return new Map(found.map(({ topic, partition, offset }) => [nameOf(topic, partition), offset]))
}

/** Returns the lag of each group, in the partitions that have a leader. */
export async function lagsOfGroups(
  admin: Admin,
  groups: readonly (readonly GroupOffset[])[],
  { starts, ends }: { readonly starts: PartitionOffsets; readonly ends: PartitionOffsets },
): Promise<number[]> {
  const ranges = new Map([...ends].map(([name, end]) => [name, { start: starts.get(name) ?? 0, end }]))
  const lags = await admin.progress.lags(groups.flat(), ranges)
  return groups.map(offsets => offsets.reduce((sum, each) => sum + (lags.get(each) ?? 0), 0))
}
