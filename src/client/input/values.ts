// Shapes of the values that several calls of the client take.

import type { TopicPartition } from '../../protocol/assignment/topic-partition.ts'
import { listOf, name, nullable, objectOf, oneOf, type Shape, text, whole } from '../../util/shape.ts'
import type { IsolationLevel, OffsetToCommit } from '../api.ts'

/**
 * Fields of the client's own results, which are accepted and ignored.
 * So a program can pass a consumed record as a partition, or send it to another topic.
 */
export const OF_RESULTS: ReadonlySet<string> = new Set([
  ...['topic', 'partition', 'offset', 'timestamp', 'key', 'value', 'headers', 'leaderEpoch', 'metadata', 'position', 'spec'],
  ...['logStartOffset', 'error', 'elected', 'replicas', 'addingReplicas', 'removingReplicas', 'leaderId', 'isr'],
])

export const INT16_MAX = 0x7fff
export const INT32_MAX = 0x7fff_ffff

export const NODE_ID = whole(0, INT32_MAX)
export const ISOLATION_LEVEL: Shape<IsolationLevel> = oneOf('read_uncommitted', 'read_committed')

/** The fields of an object that names a partition. */
export const PARTITION_FIELDS = { topic: name, partition: whole(0, INT32_MAX) }
export const TOPIC_PARTITION = objectOf<TopicPartition>(PARTITION_FIELDS, { tolerated: OF_RESULTS })
export const TOPIC_PARTITIONS = listOf(TOPIC_PARTITION)

export const OFFSETS_TO_COMMIT = listOf(
  objectOf<OffsetToCommit>(
    { ...PARTITION_FIELDS, offset: whole(0), leaderEpoch: nullable(whole(-1, INT32_MAX)), metadata: nullable(text) },
    { tolerated: OF_RESULTS },
  ),
  'a list of { topic, partition, offset }',
)
