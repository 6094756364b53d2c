// DeleteRecords: moves the log start offset forward. KIP-107, kafka.server.ReplicaManager.deleteRecordsOnLocalLog.
// - offset -1: up to the high watermark
// - above the high watermark or below -1: OFFSET_OUT_OF_RANGE
// - at or below the log start: changes nothing and returns the log start offset
// - topics without the delete policy and internal topics: refused
// - the response waits until all live replicas have the new start on disk, or until the timeout
// We differ from Kafka: segments that lie wholly below the new start are deleted at once, because the client wants the space. Kafka deletes
// them in its next retention run, and then waits for file.delete.delay.ms.

import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { SPACE_TO_DELETE_BYTES } from '../../limits/disk-space.ts'
import { DeleteRecords } from '../../protocol/api/21-delete-records.ts'
import {
  INVALID_TOPIC_EXCEPTION,
  KafkaError,
  NONE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_OUT_OF_RANGE,
  POLICY_VIOLATION,
  REQUEST_TIMED_OUT,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Broker } from '../broker.ts'
import { handler } from '../handler.ts'
import { LeadershipProof } from '../leadership-proof.ts'

const HIGH_WATERMARK = -1
const NO_LOW_WATERMARK = -1

export const deleteRecords = handler(DeleteRecords, {
  async handle(broker, { topics, timeoutMs }, context) {
    await broker.diskSpace.require(SPACE_TO_DELETE_BYTES)
    const results = [...merged(topics)].map(async ([name, offsets]) => ({
      name,
      partitions: await Promise.all(
        [...offsets].map(async ([partitionIndex, offset]) => ({
          partitionIndex,
          ...(context.may('DELETE', 'TOPIC', name)
            ? await deleteBefore(broker, name, { partition: partitionIndex, offset, timeoutMs })
            : refused(TOPIC_AUTHORIZATION_FAILED)),
        })),
      ),
    }))
    return { topics: await Promise.all(results) }
  },
  failed: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode, lowWatermark: NO_LOW_WATERMARK })),
    })),
  }),
})

/** The offsets by topic and partition. If a partition is named twice, the last offset counts, as in Kafka. */
function merged(
  topics: readonly { name: string; partitions: readonly { partitionIndex: number; offset: number }[] }[],
): Map<string, Map<number, number>> {
  const wanted = new Map<string, Map<number, number>>()
  for (const { name, partitions } of topics) {
    if (partitions.length === 0) continue
    let offsets = wanted.get(name)
    if (offsets === undefined) wanted.set(name, (offsets = new Map()))
    for (const { partitionIndex, offset } of partitions) offsets.set(partitionIndex, offset)
  }
  return wanted
}

interface Deleted {
  readonly errorCode: number
  readonly lowWatermark: number
}

async function deleteBefore(broker: Broker, name: string, o: { partition: number; offset: number; timeoutMs: number }): Promise<Deleted> {
  const topic = broker.image.topics.get(name)
  if (topic?.partitions[o.partition] === undefined) return refused(UNKNOWN_TOPIC_OR_PARTITION)
  if (isInternalTopic(name)) return refused(INVALID_TOPIC_EXCEPTION)
  const replica = broker.replicas.leaderOf(topic, o.partition)
  if (typeof replica === 'number') return refused(replica)
  const { cleanupPolicy } = replica.log.config
  if (cleanupPolicy.includes('compact') && !cleanupPolicy.includes('delete')) return refused(POLICY_VIOLATION)
  const { highWatermark } = replica.leader!
  const offset = o.offset === HIGH_WATERMARK ? highWatermark : o.offset
  if (offset < 0 || offset > highWatermark)
    return refused((await new LeadershipProof(broker).holdsFor(replica)) ? OFFSET_OUT_OF_RANGE : NOT_LEADER_OR_FOLLOWER)
  return advanceLogStart(broker, replica, { offset, timeoutMs: o.timeoutMs })
}

/** Advances the log start offset. Resolves when all live replicas have it on disk, or after the timeout. */
async function advanceLogStart(
  broker: Broker,
  replica: LocalReplica,
  { offset, timeoutMs }: { offset: number; timeoutMs: number },
): Promise<Deleted> {
  try {
    await replica.log.setLogStartOffset(offset)
  } catch (error) {
    if (error instanceof KafkaError) return refused(error.code)
    throw error
  }
  broker.replicas.dropBelowStart(replica)
  replica.logStartMoved()
  const errorCode = replica.leader === undefined ? NOT_LEADER_OR_FOLLOWER : await awaitLowWatermark(broker, replica, { offset, timeoutMs })
  return errorCode === NONE ? { errorCode, lowWatermark: replica.lowWatermark } : refused(errorCode)
}

/** Waits for the followers, which send their log start offset with each fetch request. */
function awaitLowWatermark(
  broker: Broker,
  replica: LocalReplica,
  { offset, timeoutMs }: { offset: number; timeoutMs: number },
): Promise<number> | number {
  if (replica.lowWatermark >= offset) return NONE
  return new Promise(resolve => {
    const timer = broker.env.clock.setTimer(Math.max(0, timeoutMs), () => resolve(REQUEST_TIMED_OUT))
    const settle = (_: number, errorCode: number) => {
      timer.cancel()
      resolve(errorCode)
    }
    replica.lowWatermarkWaits.add(offset, { settle }, 0)
  })
}

function refused(errorCode: number): Deleted {
  return { errorCode, lowWatermark: NO_LOW_WATERMARK }
}
