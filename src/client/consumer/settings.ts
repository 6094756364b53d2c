// The settings of `kafka.consumer()`. They have Kafka's names and defaults unless their comment says otherwise.
// The engine gets each of them under the name of its row.
import { type Given, option, optionsOf, type Settled } from '../../util/input/options.ts'
import { amount, flag, listOf, milliseconds, name, oneOf } from '../../util/input/shape.ts'
import type { AssignorName, AutoOffsetReset } from '../api.ts'
import { ASSIGNORS, type ClusterOptions, type GroupOptions, type ReaderOptions } from '../engine.ts'
import { INT32_MAX, ISOLATION_LEVEL, MIB } from '../input.ts'

const ASSIGNOR_NAMES = Object.keys(ASSIGNORS) as AssignorName[]
/** Also for clients that have no such setting. */
export const METADATA_MAX_AGE_MS = 300_000

const GROUP_SETTINGS = {
  /** Id of the consumer group. Needed for `subscribe` and for commits. */
  groupId: option(name),
  /**
   * Makes the consumer a static member (`group.instance.id`). It keeps its partitions while it restarts within the session timeout,
   * and does not leave the group when it closes. Must be different for each process.
   */
  groupInstanceId: option(name),
  /**
   * Time without a heartbeat after which the member counts as dead, in milliseconds.
   * Brokers have a lower bound of 6 s (`group.min.session.timeout.ms`). Default: 45 s.
   */
  sessionTimeoutMs: option(amount(INT32_MAX), 45_000),
  /** Time between two heartbeats, in milliseconds. Default: 3 s, but at most a third of the session timeout. */
  heartbeatIntervalMs: option(milliseconds),
  /**
   * Longest time between two calls of `poll`, in milliseconds. A member that takes longer loses its partitions.
   * A rebalance waits this long for each member. Default: 5 min.
   */
  maxPollIntervalMs: option(amount(INT32_MAX), 300_000),
  /**
   * Assignors that this member supports, preferred ones first. All members of a group need one in common. Default: range,
   * cooperative-sticky. With cooperative-sticky alone, a consumer keeps its partitions during a rebalance and loses only those that move.
   */
  partitionAssignors: option<readonly AssignorName[]>(listOf(oneOf(...ASSIGNOR_NAMES)), ['range', 'cooperative-sticky']),
  /**
   * Whether offsets are committed automatically: at intervals, before partitions are given up, and on `close`.
   * Commits cover the records of earlier polls, and on `close` also those of the last one. Default: true if there is a `groupId`.
   */
  autoCommit: option(flag, true),
  /** Time between two automatic commits, in milliseconds. Default: 5 s. */
  autoCommitIntervalMs: option(milliseconds, 5000),
  /** Time between two checks for new partitions, and for new topics that match a pattern, in milliseconds. Default: 5 min. */
  metadataMaxAgeMs: option(milliseconds, METADATA_MAX_AGE_MS),
}

/** Settings of a consumer that is a member of a consumer group. */
export interface GroupSettings extends Given<typeof GROUP_SETTINGS> {}

const CONSUMER_SETTINGS = {
  /**
   * Where to start if the group has no committed offset for a partition, or if the offset is no longer in the log.
   * With 'none', `poll` throws instead. Default: 'latest' with a `groupId`, 'none' without one (Kafka: 'latest').
   */
  autoOffsetReset: option<AutoOffsetReset>(oneOf('earliest', 'latest', 'none')),
  /** 'read_committed' skips records of aborted transactions and stops before open ones. Default: 'read_uncommitted'. */
  isolationLevel: option(ISOLATION_LEVEL, 'read_uncommitted'),
  /** Time for which a broker may delay its answer until `fetchMinBytes` are available, in milliseconds. Default: 500 ms. */
  fetchMaxWaitMs: option(amount(INT32_MAX), 500),
  /** Number of bytes that a broker waits for before it answers a fetch. Default: 1. */
  fetchMinBytes: option(amount(INT32_MAX), 1),
  /** Maximum size of a fetch response in bytes. Default: 50 MiB. */
  fetchMaxBytes: option(amount(INT32_MAX), 50 * MIB),
  /** Maximum number of bytes from one partition in a fetch response. A larger batch is still returned whole. Default: 1 MiB. */
  partitionMaxBytes: option(amount(INT32_MAX), MIB),
  /** Number of fetched bytes, not yet returned by `poll`, above which the consumer fetches no more. Default: 64 MiB. */
  maxBufferedBytes: option(amount(), 64 * MIB),
  /** Largest size to which a compressed batch may be unpacked, in bytes. Default: 128 MiB. */
  maxBatchBytes: option(amount(), 128 * MIB),
  /** Time limit for operations such as commits and looking up offsets, in milliseconds. Default: 60 s. */
  operationTimeoutMs: option(milliseconds, 60_000),
}

/** Settings of `kafka.consumer()`. */
export interface ConsumerSettings extends GroupSettings, Given<typeof CONSUMER_SETTINGS> {}

export const consumerSettings = optionsOf(
  { ...GROUP_SETTINGS, ...CONSUMER_SETTINGS },
  {
    instead: {
      fromBeginning: "Use autoOffsetReset: 'earliest'.",
      readUncommitted: "Use isolationLevel: 'read_uncommitted', which is the default.",
      partitionAssigners: 'Use partitionAssignors, with names.',
      rebalanceTimeout: 'Use maxPollIntervalMs.',
      maxWaitTimeInMs: 'Use fetchMaxWaitMs.',
      maxWaitTime: 'Use fetchMaxWaitMs.',
      minBytes: 'Use fetchMinBytes.',
      maxBytes: 'Use fetchMaxBytes.',
      maxBytesPerPartition: 'Use partitionMaxBytes.',
      allowAutoTopicCreation: 'A consumer creates no topics.',
      rackId: 'Records are read from the leaders.',
      retry: 'Requests are retried.',
    },
  },
)

/**
 * Adds the defaults that depend on other settings, in the form that the engine takes.
 * @throws RangeError if settings exclude each other
 */
export function readerOptions(
  settings: Settled<typeof GROUP_SETTINGS & typeof CONSUMER_SETTINGS>,
  { backoff, requestTimeoutMs }: ClusterOptions,
): ReaderOptions {
  const all = { ...settings, backoff, requestTimeoutMs }
  const { groupId, autoOffsetReset = groupId === undefined ? 'none' : 'latest' } = settings
  return { ...all, autoOffsetReset, group: groupId === undefined ? undefined : { ...all, groupId, ...memberOptions(settings) } }
}

function memberOptions(
  settings: Settled<typeof GROUP_SETTINGS>,
): Pick<GroupOptions, 'groupInstanceId' | 'heartbeatIntervalMs' | 'assignors'> {
  const { sessionTimeoutMs, groupInstanceId, partitionAssignors: assignors } = settings
  const heartbeatIntervalMs = settings.heartbeatIntervalMs ?? Math.min(3000, Math.floor(sessionTimeoutMs / 3))
  if (heartbeatIntervalMs >= sessionTimeoutMs) {
    throw new RangeError(`heartbeatIntervalMs ${heartbeatIntervalMs} must be less than sessionTimeoutMs ${sessionTimeoutMs}`)
  }
  if (assignors.length === 0) throw new RangeError(`kafka.consumer: partitionAssignors must name one of ${ASSIGNOR_NAMES.join(', ')}`)
  return { groupInstanceId: groupInstanceId ?? null, heartbeatIntervalMs, assignors }
}
