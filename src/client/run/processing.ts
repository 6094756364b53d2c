// Processes the records of one job: decodes them, calls the program's function, retries it, and puts aside records that fail for good.

import type { Logger } from '../../env/env.ts'
import { KafkaError, REBALANCE_IN_PROGRESS } from '../../protocol/errors.ts'
import { shown } from '../../util/quote.ts'
import type { ConsumedRecord } from '../api.ts'
import { backoffMs } from '../engine.ts'
import type { Observation } from '../observing/events.ts'
import type { Producer } from '../producer/producer.ts'
import { DecodeError } from '../topic/topic.ts'
import { putAside, SHORT_TEXT } from './dead-letters.ts'
import type { ProcessingOptions } from './options.ts'

export interface Processing<R> {
  readonly options: ProcessingOptions<R>
  readonly random: { fraction(): number }
  readonly logger: Logger
  readonly observation: Observation
  /** Undefined without a group. */
  readonly groupId: string | undefined
  /** Waits before a retry. Returns false if there should be none, because the run ends or the partition is given up. */
  pause(record: ConsumedRecord, waitMs: number): Promise<boolean>
  /** True if the record's partition was given up while it was processed. Absent in share groups. */
  isStale?(record: ConsumedRecord): boolean
  /** The producer for the dead-letter topic. */
  producer(): Producer
}

/**
 * @param records  one record for `each`, or some for `batch`
 * @returns true if the records count as processed, false if they have to come again
 * @throws any error that ends the run
 */
export async function processRecords<R>(processing: Processing<R>, records: readonly ConsumedRecord[]): Promise<boolean> {
  const { decode } = processing.options
  const decoded: Decoded<R>[] = []
  for (const record of records) {
    try {
      decoded.push({ record, input: decode === undefined ? (record as R) : decode(record) })
    } catch (error) {
      await giveUp(processing, record, error)
    }
  }
  return decoded.length === 0 || attempt(processing, decoded)
}

interface Decoded<R> {
  readonly record: ConsumedRecord
  readonly input: R
}

async function attempt<R>(processing: Processing<R>, decoded: readonly Decoded<R>[]): Promise<boolean> {
  const { retries, retryBackoffMs, retryBackoffMaxMs, onError, deadLetterTopic } = processing.options
  const [{ record }] = decoded as [Decoded<R>]
  for (let attempts = 1; ; attempts++) {
    try {
      await call(processing, decoded)
      return true
    } catch (error) {
      // A transaction has refused its offsets. The record is not to blame, and comes again.
      if (error instanceof KafkaError && error.code === REBALANCE_IN_PROGRESS && processing.isStale?.(record)) return false
      // Records that cannot be decoded would fail in the same way again.
      if (attempts > retries || error instanceof DecodeError) {
        if (decoded.length === 1 || (onError === undefined && deadLetterTopic === undefined)) {
          await giveUp(processing, record, error)
          return true
        }
        break
      }
      const waitMs = backoffMs({ initialMs: retryBackoffMs, maxMs: retryBackoffMaxMs }, attempts, processing.random.fraction())
      if (!(await processing.pause(record, waitMs))) return false
    }
  }
  // One by one, so that only the records that are to blame are given up.
  for (const one of decoded) if (!(await attempt(processing, [one]))) return false
  return true
}

function call<R>({ options, observation, groupId }: Processing<R>, decoded: readonly Decoded<R>[]): Promise<void> {
  const { each, batch } = options
  const { topic, partition, offset } = decoded[0]!.record
  const work = () => (each !== undefined ? each(decoded[0]!.input) : batch(decoded.map(({ input }) => input)))
  const { tracing } = observation
  const records = () => decoded.map(({ record }) => record)
  return observation.timed(
    'ottla.consumer.processed',
    () => ({ groupId, topic, partition, offset, recordCount: decoded.length }),
    tracing === undefined ? work : () => tracing.processing(records(), groupId, work),
  )
}

/**
 * The record has failed for good.
 * @throws the error, if the program does not say what to do with it
 */
async function giveUp<R>(processing: Processing<R>, record: ConsumedRecord, thrown: unknown): Promise<void> {
  const { onError, deadLetterTopic } = processing.options
  if (onError === undefined && deadLetterTopic === undefined) throw thrown
  const error = thrown instanceof Error ? thrown : new Error(shown(thrown))
  await onError?.(error, record)
  if (deadLetterTopic === undefined) return
  try {
    const { groupId, logger } = processing
    await putAside(processing.producer(), { deadLetterTopic, record, error, groupId }, logger)
  } catch (refused) {
    if (!(refused instanceof KafkaError)) throw refused
    const { topic, partition, offset } = record
    const message = `${topic}-${partition} at offset ${offset} failed (${String(error.message).slice(0, SHORT_TEXT)}) and could not be written to the dead letter topic: ${refused.message}`
    throw new KafkaError(refused.code, message, { cause: error }).about(refused)
  }
}
