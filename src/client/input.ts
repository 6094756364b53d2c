// Values and options that several clients take. Those of a single client stand in its folder, as in consumer/arguments.ts.

import type { TopicPartition } from '../protocol/assignment/topic-partition.ts'
import { type Given, option, optionsOf } from '../util/input/options.ts'
import { listOf, milliseconds, name, nullable, objectOf, oneOf, type Shape, text, whereObject, whole } from '../util/input/shape.ts'
import type { IsolationLevel, OffsetToCommit } from './api.ts'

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

export const KIB = 1024
export const MIB = 1024 * KIB

const CLOSE_OPTIONS = {
  /** Time limit for closing, in milliseconds. Default: 30 s. */
  timeoutMs: option(milliseconds, 30_000),
}

/** Options of `close` of a producer or consumer. */
export interface CloseOptions extends Given<typeof CLOSE_OPTIONS> {}

/** Other values than objects are ignored, because `process.once('SIGTERM', producer.close.bind(producer))` passes the signal's name. */
export const CLOSING = whereObject(optionsOf(CLOSE_OPTIONS))
