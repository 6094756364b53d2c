// A partition by topic and number, and the forms in which maps and requests hold partitions.

/** A partition of a topic. */
export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Returns the partition as text, for use as a key of maps. */
export function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

/** Requests name each topic once. */
export function groupByTopic<P extends { readonly topic: string }>(places: readonly P[]): Map<string, P[]> {
  const topics = new Map<string, P[]>()
  for (const place of places) {
    const group = topics.get(place.topic)
    if (group === undefined) topics.set(place.topic, [place])
    else group.push(place)
  }
  return topics
}

/** Returns the numbers of the partitions for each topic. */
export function byTopic(partitions: readonly TopicPartition[]): { topic: string; partitions: number[] }[] {
  return [...groupByTopic(partitions)].map(([topic, group]) => ({ topic, partitions: group.map(({ partition }) => partition) }))
}
