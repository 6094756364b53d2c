// Partitions that a command works on: `orders` means all partitions of the topic, `orders:0,2` some of them.
import type { Admin } from '../../../src/index.ts'
import { UsageError, whole } from '../terminal/failure.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface ChosenPartitions {
  readonly topic: string
  /** Undefined: all partitions. */
  readonly partitions: readonly number[] | undefined
}

/** @throws UsageError */
export function parseTopicPartitions(texts: readonly string[]): ChosenPartitions[] {
  const seen = new Set<string>()
  return texts.map(text => {
    // Topic names cannot contain a colon.
    const [topic = '', list, ...rest] = text.split(':')
    if (topic === '' || rest.length > 0) throw new UsageError(`--topic is '${text}': expected NAME, or NAME:0,1 for some of its partitions`)
    if (seen.has(topic)) throw new UsageError(`--topic names ${topic} twice: give its partitions together, ${topic}:0,1`)
    seen.add(topic)
    return { topic, partitions: list?.split(',').map(number => whole(`a partition in --topic ${text}`, number, 0)) }
  })
}

/**
 * Returns the chosen partitions, topic by topic.
 * @throws Error for a partition that does not exist
 */
export async function findPartitions(admin: Admin, chosen: readonly ChosenPartitions[]): Promise<TopicPartition[]> {
  const described = await admin.describeTopics(chosen.map(({ topic }) => topic))
  return described.flatMap(({ name, partitions }, i) => {
    const wanted = chosen[i]!.partitions ?? partitions.map(({ partition }) => partition)
    const missing = wanted.find(partition => partition >= partitions.length)
    if (missing !== undefined) throw new Error(`${name} has no partition ${missing}: it has ${partitions.length}, numbered from 0`)
    return wanted.map(partition => ({ topic: name, partition }))
  })
}
