// The settings of `kafka.producer()`. They have Kafka's names and defaults unless their comment says otherwise.
import { CODEC_NAMES, type Codec } from '../../protocol/compression.ts'
import { type Given, option, optionsOf, type Settled } from '../../util/input/options.ts'
import { amount, callback, flag, matching, milliseconds, name, oneOf, whole } from '../../util/input/shape.ts'
import type { Partitioner } from '../api.ts'
import { REMEMBERED_BATCHES, stepTimeoutMs } from '../engine.ts'
import { KIB, MIB } from '../input.ts'

/** Compression of record batches. */
export type Compression = (typeof CODEC_NAMES)[number]

const acks = matching<-1 | 0 | 1>('-1 (all in-sync replicas), 0 or 1', value => value === -1 || value === 0 || value === 1)

const PRODUCER_SETTINGS = {
  /** When a record counts as written. -1: all in-sync replicas have it. 1: the leader has it. 0: it was sent. Default: -1. */
  acks: option(acks, -1),
  /** Whether each record is written exactly once and in order, even after retries. Needs `acks` -1. Default: true if `acks` is -1. */
  idempotent: option(flag),
  /**
   * Time for which a batch that is not full waits for more records, in milliseconds.
   * Default: 0; records given in the same turn of the event loop still share a batch.
   */
  lingerMs: option(milliseconds, 0),
  /** Maximum size of a batch in bytes, uncompressed. Default: 256 KiB; in transactions and with acks 0, 64 KiB (Kafka: 16 KiB). */
  batchBytes: option(amount()),
  /** Maximum size of a request in bytes. Default: 1 MiB. */
  maxRequestBytes: option(amount(), MIB),
  /** Compression of batches: 'none', 'gzip', 'snappy', 'lz4' or 'zstd'. Default: 'none'. */
  compression: option<Compression>(oneOf(...CODEC_NAMES), 'none'),
  /** Chooses the partition of each record that names none. Default: by the hash of the key, as in Kafka's Java client. */
  partitioner: option(callback<Partitioner>),
  /**
   * Time limit from `send` to the acknowledgement, in milliseconds, with retries and the wait for the topic.
   * Default: 2 min; in transactions no more than `transactionTimeoutMs`.
   */
  deliveryTimeoutMs: option(milliseconds),
  /** Time for which a record waits for an unknown topic or partition to appear, in milliseconds. Default: 10 s (Kafka: 60 s). */
  metadataTimeoutMs: option(milliseconds, 10_000),
  /** Maximum number of unanswered requests per broker, 1 to 5. Default: 5. */
  maxInFlightRequests: option(whole(1, REMEMBERED_BATCHES), REMEMBERED_BATCHES),
  /** Number of buffered bytes from which on `ready()` waits. Default: 32 MiB. */
  bufferBytes: option(amount(), 32 * MIB),
  /** Whether brokers may create unknown topics, if their `auto.create.topics.enable` is true. Default: true. */
  allowAutoTopicCreation: option(flag, true),
  /**
   * Name under which the producer writes transactions. It has to stay the same after a restart of the program, and only one producer may
   * use it at a time: a new one fences the one before.
   */
  transactionalId: option(name),
  /** Time after which the brokers abort a transaction that is still open, in milliseconds. Default: 60 s. */
  transactionTimeoutMs: option(amount(), 60_000),
}

/** Settings of `kafka.producer()`. */
export interface ProducerSettings extends Given<typeof PRODUCER_SETTINGS> {}

export const producerSettings = optionsOf(PRODUCER_SETTINGS, {
  instead: {
    createPartitioner: 'Use partitioner.',
    transactionTimeout: 'Use transactionTimeoutMs.',
    retry: 'Requests are retried until deliveryTimeoutMs expires.',
    retries: 'Requests are retried until deliveryTimeoutMs expires.',
    autocreateTopics: 'Use allowAutoTopicCreation.',
    metadataMaxAge: 'The client refreshes its metadata automatically.',
  },
})

/**
 * Adds the defaults that depend on other settings, in the form that the engine takes.
 * @throws RangeError if settings exclude each other
 */
export function senderSettings(settings: Settled<typeof PRODUCER_SETTINGS>) {
  const { acks, idempotent = acks === -1, transactionalId, transactionTimeoutMs } = settings
  if (idempotent && acks !== -1) throw new RangeError(`an idempotent producer needs acks -1, not ${acks}`)
  if (transactionalId !== undefined && !idempotent) throw new RangeError('a producer with a transactionalId must be idempotent')
  const codec = CODEC_NAMES.indexOf(settings.compression) as Codec
  const transactions = transactionalId === undefined ? undefined : { transactionalId, transactionTimeoutMs }
  // The brokers abort a transaction after its time, so its records need not wait for longer.
  const deliveryTimeoutMs =
    settings.deliveryTimeoutMs ?? Math.min(120_000, transactions ? stepTimeoutMs(transactions) : Number.POSITIVE_INFINITY)
  return {
    ...settings,
    idempotent,
    // A topic may allow less than a large batch. Batches are divided then, but not in transactions, nor if nothing is acknowledged.
    batchBytes: settings.batchBytes ?? (transactionalId === undefined && acks !== 0 ? 256 : 64) * KIB,
    deliveryTimeoutMs,
    metadataTimeoutMs: Math.min(settings.metadataTimeoutMs, deliveryTimeoutMs),
    partitioner: settings.partitioner,
    codecOf: () => codec,
    transactions,
  }
}
