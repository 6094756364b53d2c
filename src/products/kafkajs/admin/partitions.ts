// The calls of the admin client that move partitions, and that delete their records.
// Difference from kafkajs: the results of `listPartitionReassignments` have the fields of kafkajs's types, and also those that it really
// returns.
import type { Cluster } from '../../../client/engine.ts'
import { DeleteRecords } from '../../../protocol/api/21-delete-records.ts'
import { AlterPartitionReassignments } from '../../../protocol/api/45-alter-partition-reassignments.ts'
import { ListPartitionReassignments } from '../../../protocol/api/46-list-partition-reassignments.ts'
import { NONE } from '../../../protocol/errors.ts'
import {
  KafkaJSAggregateError,
  KafkaJSAlterPartitionReassignmentsError,
  KafkaJSBrokerNotFound,
  KafkaJSDeleteTopicRecordsError,
  type KafkaJSDeleteTopicRecordsErrorPartition,
} from '../errors.ts'
import { protocolError } from '../failures.ts'
import { readPartition, toOffset } from '../options.ts'
import type { Admin, SeekEntry } from '../types.ts'
import { check, checkList, checkName, checkTopics } from './arguments.ts'
import { askMetadata, type Brokers, CHANGE_MS, connectionTo, failIf, NEW_TOPIC, partitionsOf, timeoutOf } from './brokers.ts'

type PartitionCalls = Pick<Admin, 'deleteTopicRecords' | 'alterPartitionReassignments' | 'listPartitionReassignments'>

export function partitionCalls(brokers: Brokers): PartitionCalls {
  return {
    async deleteTopicRecords({ topic, partitions: given }) {
      checkName('topic', topic)
      check(Array.isArray(given) && given.length > 0, 'partitions', given, 'a list that is not empty')
      // Null is no partition here, because records are deleted for good.
      const partitions = given.map(({ partition, offset }) => ({
        partition: readPartition(topic, partition ?? undefined).partition,
        offset,
      }))
      for (const { offset } of partitions) toOffset(offset)
      const known = await brokers.read(async cluster => partitionsOf((await askMetadata(cluster, [topic])).topics)[0]!, NEW_TOPIC)
      const unknown = partitions.filter(({ partition }) => !known.partitions.some(({ partitionId }) => partitionId === partition))
      if (unknown.length > 0) {
        const missing = ({ partition, offset }: SeekEntry) => {
          const error = new KafkaJSBrokerNotFound(`${topic}-${partition} has no leader, because there is no such partition`, {
            retriable: false,
          })
          return { partition, offset, error }
        }
        throw new KafkaJSDeleteTopicRecordsError({ topic, partitions: unknown.map(missing) })
      }
      let left = partitions
      await brokers.read(
        async cluster => {
          const refused = await deleteBefore(cluster, topic, left)
          left = refused
          if (refused.length > 0) throw new KafkaJSDeleteTopicRecordsError({ topic, partitions: refused })
        },
        ['KafkaJSDeleteTopicRecordsError'],
      )
    },

    async alterPartitionReassignments({ topics, timeout }) {
      const timeoutMs = brokers.changeMs(timeout)
      checkTopics('topics', topics)
      for (const { partitionAssignment } of topics) {
        checkList('partitionAssignment', partitionAssignment)
        for (const { partition, replicas } of partitionAssignment) {
          check(isIndex(partition), 'partition', partition, 'a number of 0 or more')
          check(Array.isArray(replicas) && replicas.every(isIndex), 'replicas', replicas, 'a list of node ids')
        }
      }
      await brokers.change(async (controller, cluster) => {
        const moved = topics.map(({ topic, partitionAssignment }) => ({
          name: topic,
          partitions: partitionAssignment.map(({ partition, replicas }) => ({ partitionIndex: partition, replicas })),
        }))
        const answer = await controller.request(AlterPartitionReassignments, { topics: moved, timeoutMs }, timeoutOf(cluster))
        if (answer.errorCode !== NONE)
          throw new KafkaJSAlterPartitionReassignmentsError(protocolError(answer.errorCode, answer.errorMessage ?? undefined))
        const errors = answer.responses.flatMap(({ name, partitions }) =>
          partitions
            .filter(({ errorCode }) => errorCode !== NONE)
            .map(({ partitionIndex, errorCode, errorMessage }) => {
              const refusal = protocolError(errorCode, errorMessage ?? undefined)
              return new KafkaJSAlterPartitionReassignmentsError(refusal, name, partitionIndex)
            }),
        )
        if (errors.length > 0) throw new KafkaJSAggregateError('Some partitions cannot be moved', errors)
      })
    },

    async listPartitionReassignments({ topics, timeout } = {}) {
      const timeoutMs = brokers.changeMs(timeout)
      if (topics) {
        checkTopics('topics', topics)
        for (const { partitions } of topics)
          check(Array.isArray(partitions) && partitions.every(isIndex), 'partitions', partitions, 'a list of numbers of 0 or more')
      }
      return brokers.change(async (controller, cluster) => {
        const wanted = topics ? topics.map(({ topic, partitions }) => ({ name: topic, partitionIndexes: partitions })) : null
        const answer = await controller.request(ListPartitionReassignments, { topics: wanted, timeoutMs }, timeoutOf(cluster))
        failIf(answer.errorCode, answer.errorMessage)
        return {
          topics: answer.topics.map(({ name, partitions }) => ({
            topic: name,
            name,
            partitions: partitions.map(moving => ({ ...moving, partition: moving.partitionIndex })),
          })),
        }
      })
    },
  }
}

/** Sends each leader the offsets of its partitions. Returns the partitions that were refused. */
async function deleteBefore(
  cluster: Cluster,
  topic: string,
  entries: readonly SeekEntry[],
): Promise<KafkaJSDeleteTopicRecordsErrorPartition[]> {
  const { topics, brokers: nodes } = await askMetadata(cluster, [topic])
  const leaders = new Map(topics[0]!.partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
  const refused = await Promise.all(
    [...new Set(entries.map(({ partition }) => leaders.get(partition)!))].map(async leader => {
      const led = entries.filter(({ partition }) => leaders.get(partition) === leader)
      const partitions = led.map(({ partition, offset }) => ({ partitionIndex: partition, offset: toOffset(offset) }))
      const connection = await connectionTo(cluster, nodes, leader)
      const answer = await connection.request(
        DeleteRecords,
        { topics: [{ name: topic, partitions }], timeoutMs: CHANGE_MS },
        timeoutOf(cluster),
      )
      const failed = answer.topics.flatMap(each => each.partitions).filter(({ errorCode }) => errorCode !== NONE)
      return failed.map(({ partitionIndex, errorCode }) => ({
        partition: partitionIndex,
        offset: led.find(({ partition }) => partition === partitionIndex)!.offset,
        error: protocolError(errorCode),
      }))
    }),
  )
  return refused.flat()
}

const isIndex = (value: unknown) => typeof value === 'number' && value >= 0
