// The arguments of each method of the consumer. Its settings are in settings.ts.

import { type Calls, lenient, strict } from '../../util/input/calls.ts'
import { type Given, option, optionsOf, required } from '../../util/input/options.ts'
import {
  amount,
  callback,
  either,
  listOf,
  Mistake,
  matching,
  milliseconds,
  name,
  objectOf,
  optional,
  type Shape,
  time,
  whole,
} from '../../util/input/shape.ts'
import type { RebalanceListener } from '../api.ts'
import { CLOSING, OF_RESULTS, OFFSETS_TO_COMMIT, PARTITION_FIELDS, TOPIC_PARTITION, TOPIC_PARTITIONS } from '../input.ts'
import { runOptions } from '../run/options.ts'
import { SIGNAL, WAITING } from '../signal.ts'
import type { Assignment, Consumer } from './consumer.ts'

/** Programs without types may leave it out, and then wait without a limit. */
const maxWaitMs: Shape<number> = (value, unknown) => (value === undefined ? Number.POSITIVE_INFINITY : milliseconds(value, unknown))

const POLL_OPTIONS = {
  /** Time after which `poll` returns an empty list, in milliseconds. */
  maxWaitMs: required(maxWaitMs),
  /** Largest number of records that `poll` returns. Default: 500. */
  maxRecords: option(amount(), 500),
  /** Ends the wait when it is aborted. No record is lost: the next `poll` returns them. */
  signal: option<AbortSignal | undefined>(SIGNAL),
}

/** Options of `consumer.poll()`. */
export interface PollOptions extends Given<typeof POLL_OPTIONS> {}

/** Times before 1970 are refused: no record is older, and brokers give -1 and -2 a special meaning. */
const readTime: Shape = value => {
  const timestamp = time(value, [])
  return (timestamp as number) < 0 ? new Mistake(value, 'a time in milliseconds since 1970', { isRange: true }) : timestamp
}

const POSITION = "'earliest', 'latest', 'committed', { offset } or { timestamp }"
const position = either(
  POSITION,
  matching(POSITION, value => ['earliest', 'latest', 'maxTimestamp', 'committed'].includes(value as string)),
  objectOf<{ offset: number }>({ offset: whole(0) }, { tolerated: OF_RESULTS }),
  objectOf<{ timestamp: number }>({ timestamp: readTime }, { tolerated: OF_RESULTS }),
)
const assignment = objectOf<Assignment>({ ...PARTITION_FIELDS, position }, { tolerated: OF_RESULTS })

const SUBSCRIPTION = "a list of topics or a pattern, such as ['orders'] or /^orders-/"
const topics = either<readonly string[] | RegExp>(SUBSCRIPTION, matching(SUBSCRIPTION, isPattern), listOf(name))
const listener = objectOf<RebalanceListener>(
  { onPartitionsAssigned: optional(callback), onPartitionsRevoked: optional(callback), onPartitionsLost: optional(callback) },
  { instead: { fromBeginning: "Use autoOffsetReset: 'earliest' of kafka.consumer()." } },
)

export const CONSUMER_CALLS = {
  subscribe: lenient({ topics, listener }),
  commit: lenient({ offsets: optional(OFFSETS_TO_COMMIT), options: WAITING }),
  commitAsync: lenient({ offsets: optional(OFFSETS_TO_COMMIT), options: WAITING }),
  committed: lenient({ partitions: TOPIC_PARTITIONS, options: WAITING }),
  assign: lenient({ assignments: listOf(assignment, 'a list of { topic, partition, position }') }),
  seek: lenient({ target: assignment }),
  pause: lenient({ partitions: TOPIC_PARTITIONS }),
  resume: lenient({ partitions: TOPIC_PARTITIONS }),
  position: lenient({ target: TOPIC_PARTITION, options: WAITING }),
  endOffsets: lenient({ partitions: TOPIC_PARTITIONS, options: WAITING }),
  lag: strict({ options: WAITING }),
  poll: lenient({ options: optionsOf(POLL_OPTIONS, { expected: 'options such as { maxWaitMs: 1000 }' }) }),
  run: strict({ options: runOptions }),
  close: lenient({ options: CLOSING }),
} satisfies Calls<Omit<Consumer, 'metadataForTransaction'>>

/** True for regular expressions, also those of another realm, which `instanceof` does not recognize. */
function isPattern(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object RegExp]'
}
