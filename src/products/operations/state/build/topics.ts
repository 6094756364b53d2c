// Makes the rows of topics and dead letter topics from the facts. Pure.
import type { TopicPartition } from '../../../../client/api.ts'
import { decodeBookmark, redriveGroupOf } from '../../redrive/bookmark.ts'
import type { DeadLetterTopic, Health, PartitionState, TopicState } from '../cluster-state.ts'
import {
  type ClusterFacts,
  changePerSecond,
  entriesNamed,
  type PartitionFacts,
  plus,
  type ReadPartition,
  sumOfAll,
  type TopicFacts,
} from '../facts.ts'
import { recordsAfter, waitingIn } from '../lag.ts'

/** The worst first. */
const HEALTH: readonly Health[] = ['offline', 'under-min-isr', 'under-replicated', 'healthy']
const SCHEMAS_TOPIC = '_schemas'
const RATE_MS = 2000

/** @param stuck  its partitions whose writes are stuck, if there are any */
export function topicRow(topic: TopicFacts, groups: TopicState['groups'], stuck?: readonly TopicPartition[]): TopicState {
  const stuckNumbers = stuck && new Set(stuck.map(({ partition }) => partition))
  const partitions = topic.partitions.map(partition =>
    partitionRow(partition, topic.minIsr?.value ?? 1, stuckNumbers?.has(partition.partition) === true),
  )
  const rate = changePerSecond(topic.ends, RATE_MS)
  let health: Health = 'healthy'
  let sizeBytes: number | null = 0
  for (const partition of partitions) {
    if (HEALTH.indexOf(partition.health) < HEALTH.indexOf(health)) health = partition.health
    sizeBytes = plus(sizeBytes, sizeOf(partition))
  }
  return {
    name: topic.name,
    isInternal: topic.isInternal || topic.name === SCHEMAS_TOPIC,
    health,
    isStuck: stuck !== undefined,
    recordCount: sumOfAll(topic.partitions.map((partition, i) => recordCountOf(partition, topic.unread[i]))),
    recordsPerSecond: rate === null ? null : rounded(Math.max(0, rate)),
    sizeBytes,
    groups,
    partitions,
    updatedAt: topic.updatedAt === 0 ? null : topic.updatedAt,
  }
}

/** To one decimal place. */
export function rounded(value: number): number {
  return Math.round(value * 10) / 10
}

function partitionRow(facts: PartitionFacts, minIsr: number, isStuck: boolean): PartitionState {
  const { partition, leaderId, leaderEpoch, replicas, isr, copies, logStartOffset, highWatermark, lastStableOffset } = facts
  const isBelowMinIsr = isr.length < Math.min(minIsr, replicas.length)
  return {
    partition,
    health: leaderId < 0 ? 'offline' : isBelowMinIsr ? 'under-min-isr' : isr.length < replicas.length ? 'under-replicated' : 'healthy',
    isStuck,
    leaderId: leaderId < 0 ? null : leaderId,
    leaderEpoch,
    logStartOffset,
    highWatermark,
    lastStableOffset,
    replicas: replicas.map(nodeId => {
      const { endOffset, sizeBytes = null } = copies.get(nodeId) ?? {}
      const end = endOffset === undefined ? null : Math.min(endOffset, highWatermark ?? endOffset)
      return { nodeId, isInSync: isr.includes(nodeId), endOffset: end, sizeBytes }
    }),
  }
}

function recordCountOf(partition: PartitionFacts, whole: ReadPartition | undefined): number | null {
  const { logStartOffset, highWatermark } = partition
  if (logStartOffset === null || highWatermark === null) return null
  return whole === undefined ? highWatermark - logStartOffset : recordsAfter(whole, partition)
}

/** That of the leader's copy, or else of the first one that is known. */
function sizeOf({ leaderId, replicas }: PartitionState): number | null {
  let size: number | null = null
  for (const { nodeId, sizeBytes } of replicas) if (size === null || nodeId === leaderId) size = sizeBytes ?? size
  return size
}

export function deadLetterRows(facts: ClusterFacts): DeadLetterTopic[] {
  const topics = entriesNamed(facts.topics, facts.deadLetterTopics).filter(({ lastRecord }) => lastRecord?.isDeadLetter)
  return topics
    .map(({ name: topic, unread, lastRecord }) => {
      const positions = [...(facts.groups.get(redriveGroupOf(topic))?.partitions.values() ?? [])]
      const waiting = unread.map(partition => {
        const read = positions.find(each => each.topic === topic && each.partition === partition.partition)
        if (read?.times.offset == null) return waitingIn(facts, partition)
        const behind = waitingIn(facts, read)
        return behind && Math.max(0, behind - decodeBookmark({ offset: read.times.offset, metadata: read.metadata }).sentCount)
      })
      return { topic, waiting: sumOfAll(waiting), lastRecordAt: lastRecord!.timestamp || null }
    })
    .sort((a, b) => (a.topic < b.topic ? -1 : 1))
}
