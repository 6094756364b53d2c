// The calls of the admin client about offsets: those of topics, and those that groups have committed.
// Facts: kafkajs commits the numbers -1 and -2 for the end and the beginning of a partition. `resolveOffsets` replaces them by offsets.
// Difference from kafkajs: offsets of a group are set without joining it, so no rebalance is awaited.
import type { OffsetSpec } from '../../../client/api.ts'
import { type Cluster, Deadline, GroupCoordinator, lookUpPositions } from '../../../client/engine.ts'
import { OffsetFetch } from '../../../protocol/api/09-offset-fetch.ts'
import { KafkaJSNonRetriableError } from '../errors.ts'
import { readPartition, toOffset } from '../options.ts'
import type { Admin, FetchOffsetsPartition, PartitionMetadata, SeekEntry } from '../types.ts'
import { check, checkList, checkName } from './arguments.ts'
import { askMetadata, type Brokers, failIf, NEW_TOPIC, partitionsOf, withNewTopic } from './brokers.ts'
import { COORDINATOR_MOVES, describeGroups } from './groups.ts'

type OffsetCalls = Pick<Admin, 'fetchTopicOffsets' | 'fetchTopicOffsetsByTimestamp' | 'fetchOffsets' | 'setOffsets' | 'resetOffsets'>
type CommittedTopic = Awaited<ReturnType<Admin['fetchOffsets']>>[number]

const END = -1
const BEGINNING = -2
/** The last version of OffsetFetch that asks for one group. */
const LAST_FOR_ONE_GROUP = { version: 7 }

export function offsetCalls(brokers: Brokers): OffsetCalls {
  const fetchTopicOffsets: Admin['fetchTopicOffsets'] = async topic => {
    checkName('topic', topic)
    return brokers.read(async cluster => {
      const partitions = await partitionIds(cluster, topic)
      const [low, high] = [await lookUp(cluster, topic, partitions, 'earliest'), await lookUp(cluster, topic, partitions, 'latest')]
      return partitions.map((partition, i) => ({ partition, offset: high[i]!, high: high[i]!, low: low[i]! }))
    }, NEW_TOPIC)
  }

  const setOffsets: Admin['setOffsets'] = async ({ groupId, topic, partitions }) => {
    checkName('groupId', groupId)
    checkName('topic', topic)
    check(Array.isArray(partitions) && partitions.length > 0, 'partitions', partitions, 'a list that is not empty')
    const offsets = partitions.map(({ partition, offset }) => ({ ...readPartition(topic, partition), offset: toOffset(offset) }))
    const { groups } = await describeGroups(brokers, [groupId])
    const { state } = groups[0]!
    if (state !== 'Empty' && state !== 'Dead')
      throw new KafkaJSNonRetriableError(`The offsets of group "${groupId}" can be set only while it has no members. Its state is ${state}`)
    await brokers.read(cluster => {
      const deadline = deadlineOf(cluster)
      return withNewTopic(cluster, () => new GroupCoordinator(cluster, groupId).setOffsets(offsets, deadline))
    }, COORDINATOR_MOVES)
  }

  /** Replaces the numbers for the ends of the partitions, and commits the result. */
  const resolve = async (groupId: string, { topic, partitions }: CommittedTopic): Promise<CommittedTopic> => {
    const ends = new Map((await fetchTopicOffsets(topic)).map(each => [each.partition, each]))
    const resolved = partitions.map((each): FetchOffsetsPartition => {
      const position = Number(each.offset)
      const { low, high } = ends.get(each.partition)!
      return { ...each, offset: position === BEGINNING ? low : position === END ? high : each.offset }
    })
    await setOffsets({ groupId, topic, partitions: resolved })
    return { topic, partitions: resolved }
  }

  return {
    fetchTopicOffsets,
    setOffsets,

    async fetchTopicOffsetsByTimestamp(topic, timestamp) {
      checkName('topic', topic)
      const spec = timestamp == null ? 'latest' : { timestamp: Math.floor(Number(timestamp)) }
      check(spec === 'latest' || Number.isFinite(spec.timestamp), 'timestamp', timestamp, 'a time in milliseconds since 1970')
      return brokers.read(async cluster => {
        const partitions = await partitionIds(cluster, topic)
        const offsets = await lookUp(cluster, topic, partitions, spec)
        return partitions.map((partition, i): SeekEntry => ({ partition, offset: offsets[i]! }))
      }, NEW_TOPIC)
    },

    async fetchOffsets({ groupId, topics = [], resolveOffsets = false }) {
      checkName('groupId', groupId)
      checkList('topics', topics || [])
      for (const topic of topics || []) checkName('topic', topic)
      const committed = await brokers.read(async cluster => fetchCommitted(cluster, groupId, topics || []), COORDINATOR_MOVES)
      return resolveOffsets ? Promise.all(committed.map(topic => resolve(groupId, topic))) : committed
    },

    async resetOffsets({ groupId, topic, earliest = false }) {
      checkName('groupId', groupId)
      checkName('topic', topic)
      const partitions = await brokers.read(cluster => withNewTopic(cluster, () => partitionIds(cluster, topic)), ['LEADER_NOT_AVAILABLE'])
      const offset = String(earliest ? BEGINNING : END)
      await setOffsets({ groupId, topic, partitions: partitions.map(partition => ({ partition, offset })) })
    },
  }
}

async function fetchCommitted(cluster: Cluster, groupId: string, topics: readonly string[]): Promise<CommittedTopic[]> {
  const wanted = await Promise.all(
    topics.map(async name => ({ name, partitionIndexes: await withNewTopic(cluster, () => partitionIds(cluster, name)) })),
  )
  const request = { groupId, topics: wanted.length === 0 ? null : wanted, groups: [], requireStable: false }
  const answer = await new GroupCoordinator(cluster, groupId).request(OffsetFetch, request, LAST_FOR_ONE_GROUP)
  failIf(answer.errorCode)
  for (const { partitions } of answer.topics) for (const { errorCode } of partitions) failIf(errorCode)
  return answer.topics.map(({ name, partitions }) => ({
    topic: name,
    partitions: partitions.map(({ partitionIndex, committedOffset, metadata }) => ({
      partition: partitionIndex,
      offset: String(committedOffset),
      metadata: metadata || null,
    })),
  }))
}

/** Returns the numbers of a topic's partitions, in their order. */
async function partitionIds(cluster: Cluster, topic: string): Promise<number[]> {
  const { topics } = await askMetadata(cluster, [topic])
  return partitionsOf(topics)
    .flatMap(({ partitions }) => partitions)
    .map(({ partitionId }: PartitionMetadata) => partitionId)
    .sort((a, b) => a - b)
}

/** Returns the offsets at one position in the order of `partitions`. */
async function lookUp(cluster: Cluster, topic: string, partitions: readonly number[], spec: OffsetSpec): Promise<string[]> {
  const queries = partitions.map(partition => ({ topic, partition, spec }))
  const found = await lookUpPositions(cluster, queries, { isolationLevel: 'read_committed', deadline: deadlineOf(cluster) })
  return found.map(result => {
    if (result instanceof Error) throw result
    return String(result.offset)
  })
}

function deadlineOf({ env, options }: Cluster): Deadline {
  return new Deadline(env.clock, options.requestTimeoutMs)
}
