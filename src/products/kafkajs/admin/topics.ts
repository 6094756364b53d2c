// The calls of the admin client about topics and their partitions.
import { type Cluster, Deadline } from '../../../client/engine.ts'
import { sleep } from '../../../env/env.ts'
import { CreateTopics } from '../../../protocol/api/19-create-topics.ts'
import { DeleteTopics } from '../../../protocol/api/20-delete-topics.ts'
import { CreatePartitions } from '../../../protocol/api/37-create-partitions.ts'
import { NONE, NOT_CONTROLLER, TOPIC_ALREADY_EXISTS } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../util/uuid.ts'
import { KafkaJSAggregateError, KafkaJSCreateTopicError, KafkaJSTimeout } from '../errors.ts'
import { protocolError } from '../failures.ts'
import { toNumber } from '../options.ts'
import type { Admin, ITopicConfig } from '../types.ts'
import { check, checkList, checkName, checkTopics } from './arguments.ts'
import { askMetadata, type Brokers, failIf, partitionsOf, timeoutOf } from './brokers.ts'

type TopicCalls = Pick<Admin, 'listTopics' | 'createTopics' | 'deleteTopics' | 'createPartitions' | 'fetchTopicMetadata'>

/** Time for which a call waits for the leaders of new topics, in milliseconds. */
const LEADERS_MS = 10_000
const POLL_MS = 100

export function topicCalls(brokers: Brokers): TopicCalls {
  return {
    listTopics: () =>
      brokers.read(async cluster => {
        const { topics } = await askMetadata(cluster, null)
        return topics.map(({ name }) => name!)
      }),

    async createTopics({ topics, validateOnly = false, timeout, waitForLeaders = true }) {
      const timeoutMs = brokers.changeMs(timeout)
      checkTopics('topics', topics)
      for (const { configEntries } of topics) if (configEntries != null) checkEntries(configEntries)
      const creatables = topics.map(creatable)
      return brokers.change(async (controller, cluster) => {
        const request = { topics: creatables, validateOnly, timeoutMs }
        const answer = await controller.request(CreateTopics, request, timeoutOf(cluster))
        const refused = answer.topics.filter(({ errorCode }) => errorCode !== NONE).sort((a, b) => a.name.localeCompare(b.name))
        if (refused.some(({ errorCode }) => errorCode === NOT_CONTROLLER)) throw protocolError(NOT_CONTROLLER)
        if (refused.length > 0 && refused.every(({ errorCode }) => errorCode === TOPIC_ALREADY_EXISTS)) return false
        const errors = refused.map(
          ({ name, errorCode, errorMessage }) => new KafkaJSCreateTopicError(protocolError(errorCode, errorMessage ?? undefined), name),
        )
        if (errors.length > 0) throw new KafkaJSAggregateError('Some topics were not created', errors)
        const names = topics.map(({ topic }) => topic)
        if (waitForLeaders && !validateOnly) await untilLed(cluster, names, Math.max(timeoutMs, LEADERS_MS))
        return true
      })
    },

    async deleteTopics({ topics, timeout }) {
      const timeoutMs = brokers.changeMs(timeout)
      checkList('topics', topics)
      for (const topic of topics) checkName('topic', topic)
      let left = topics
      await brokers.change(
        async (controller, cluster) => {
          const request = { topics: left.map(name => ({ name, topicId: ZERO_UUID })), topicNames: left, timeoutMs }
          const { responses } = await controller.request(DeleteTopics, request, timeoutOf(cluster))
          const refused = responses.filter(({ errorCode }) => errorCode !== NONE).sort((a, b) => a.name!.localeCompare(b.name!))
          left = refused.map(({ name }) => name!)
          for (const { errorCode, errorMessage } of refused) failIf(errorCode, errorMessage)
        },
        ['UNKNOWN_TOPIC_OR_PARTITION'],
      )
    },

    async createPartitions({ topicPartitions, validateOnly = false, timeout }) {
      const timeoutMs = brokers.changeMs(timeout)
      checkTopics('topicPartitions', topicPartitions)
      check(topicPartitions.length > 0, 'topicPartitions', topicPartitions, 'a list that is not empty')
      for (const { assignments } of topicPartitions) if (assignments) checkList('assignments', assignments)
      return brokers.change(async (controller, cluster) => {
        const resized = topicPartitions.map(({ topic, count, assignments }) => ({
          name: topic,
          count: countOf('count', count),
          assignments: assignments && assignments.length > 0 ? assignments.map(brokerIds => ({ brokerIds })) : null,
        }))
        const { results } = await controller.request(CreatePartitions, { topics: resized, validateOnly, timeoutMs }, timeoutOf(cluster))
        for (const { errorCode, errorMessage } of results) failIf(errorCode, errorMessage)
        return true
      })
    },

    async fetchTopicMetadata({ topics = [] }: { topics?: string[] } = {}) {
      checkList('topics', topics || [])
      for (const topic of topics || []) checkName('topic', topic)
      return brokers.read(
        async cluster => {
          const answer = await askMetadata(cluster, (topics || []).length === 0 ? null : topics)
          return { topics: partitionsOf(answer.topics) }
        },
        ['LEADER_NOT_AVAILABLE'],
      )
    },
  }
}

function checkEntries(entries: unknown): void {
  checkList('configEntries', entries)
  for (const entry of entries) {
    const { name, value } = (entry ?? {}) as { name?: unknown; value?: unknown }
    check(
      typeof name === 'string' && typeof value === 'string',
      'entry of configEntries',
      entry,
      'an object with the strings name and value',
    )
  }
}

/** The brokers say whether the number is too small or too large. */
function countOf(name: string, given: unknown): number {
  const count = Math.trunc(toNumber(given))
  check(Math.abs(count) < 2 ** 31, name, given, 'a number')
  return count
}

function creatable({ topic, numPartitions, replicationFactor, replicaAssignment = [], configEntries = [] }: ITopicConfig) {
  if (replicaAssignment) checkList('replicaAssignment', replicaAssignment)
  return {
    name: topic,
    numPartitions: countOf('numPartitions', numPartitions ?? -1),
    replicationFactor: countOf('replicationFactor', replicationFactor ?? -1),
    assignments: (replicaAssignment || []).map(({ partition, replicas }) => ({ partitionIndex: partition, brokerIds: replicas })),
    configs: configEntries ?? [],
  }
}

/** Brokers learn of new topics a moment after the controller has created them. */
async function untilLed(cluster: Cluster, names: readonly string[], timeoutMs: number): Promise<void> {
  const deadline = new Deadline(cluster.env.clock, timeoutMs)
  for (;;) {
    const { topics } = await askMetadata(cluster, names)
    if (topics.every(({ errorCode, partitions }) => errorCode === NONE && partitions.every(({ leaderId }) => leaderId >= 0))) return
    if (deadline.leftMs <= POLL_MS) throw new KafkaJSTimeout(`After ${timeoutMs} ms, some partitions of the new topics have no leader`)
    await sleep(cluster.env.clock, POLL_MS)
  }
}
