// The options of `run`. The program's functions have generic types, which a table cannot give them, so their types stand beside it.

import { type Given, option, optionsOf, required, type Settled } from '../../util/input/options.ts'
import { callback, Mistake, milliseconds, name, oneOf, type Shape, whole } from '../../util/input/shape.ts'
import type { ConsumedRecord, SharedRecord } from '../api.ts'
import { SIGNAL } from '../signal.ts'

/** For consumers and share consumers. */
const RUN_OPTIONS = {
  /** Largest number of calls at the same time. Default: 1. */
  concurrency: option(whole(1), 1),
  /** How often a failed call is repeated. Default: 0. */
  retries: option(whole(0), 0),
  /** Wait before the first retry, in milliseconds. It doubles with each further retry. Default: 100 ms. */
  retryBackoffMs: option(milliseconds, 100),
  /** Longest wait between two retries, in milliseconds. Default: 10 s. */
  retryBackoffMaxMs: option(milliseconds, 10_000),
  /**
   * Topic for records that failed, in place of ending the run. They keep key, value and headers. Further headers name their origin and the
   * error: `dlq.topic`, `dlq.partition`, `dlq.offset`, `dlq.timestamp`, `dlq.group`, `dlq.error` and `dlq.message`. A copy that is too
   * large for the topic is cut, first the text of the error.
   */
  deadLetterTopic: option(name),
  /** Ends the run when it is aborted. The consumer stays open. */
  signal: option(SIGNAL),
}

/** Only for consumers: the records of a share group have no order. */
const ORDER_OPTIONS = {
  /**
   * Which records are processed one after another: those of the same 'partition', or only those with the same 'key'. Default: 'partition'.
   */
  order: option(oneOf('partition', 'key'), 'partition'),
  /** Largest number of records in a batch. Default: 500. */
  maxRecords: option(whole(1), 500),
}

/** Options of `consumer.run()`. Either `each` or `batch` is needed. */
export type RunOptions<R = ConsumedRecord> = RunSettings<R> &
  (
    | {
        /** Processes one record. */
        readonly each: (record: R) => unknown
        readonly batch?: undefined
      }
    | {
        /** Processes some records of one partition, in order. If they fail for good, they are given again one by one. */
        readonly batch: (records: readonly R[]) => unknown
        readonly each?: undefined
      }
  )

/** Options of `consumer.run()` that do not depend on the form of the function. */
export interface RunSettings<R = ConsumedRecord> extends Given<typeof RUN_OPTIONS>, Given<typeof ORDER_OPTIONS> {
  /** Converts each record first, such as `orders.decode` of a typed topic. Default: records have bytes. */
  readonly decode?: (record: ConsumedRecord) => R
  /**
   * Called with a record that failed after all retries, or that cannot be decoded. If it returns, the record is skipped; if it throws, the
   * run ends with that error. Default: the run ends with the error of the record, unless there is a `deadLetterTopic`.
   */
  readonly onError?: (error: Error, record: ConsumedRecord) => unknown
}

/** Options of `run()` of a share consumer. */
export interface ShareRunOptions<R = SharedRecord> extends Given<typeof RUN_OPTIONS> {
  /** Processes one record. The group delivers it again if the process ends before the call does. */
  readonly each: (record: R) => unknown
  /** Converts each record first, such as `orders.decode` of a typed topic. Default: records have bytes. */
  readonly decode?: (record: SharedRecord) => R
  /**
   * Called with a record that failed after all retries, or that cannot be decoded. If it returns, the group does not deliver the record
   * again, and puts it into the dead letter topic of the group, if there is one; if it throws, the run ends with that error. Default: the
   * run ends with the error of the record, unless there is a `deadLetterTopic`.
   */
  readonly onError?: (error: Error, record: SharedRecord) => unknown
}

/** The options of any run after their check. */
export type ProcessingOptions<R> = RunOptions<R> & Settled<typeof RUN_OPTIONS>
export type CheckedRunOptions<R> = ProcessingOptions<R> & Settled<typeof ORDER_OPTIONS>
export type CheckedShareRunOptions<R> = ShareRunOptions<R> & Settled<typeof RUN_OPTIONS>

const FUNCTIONS = { decode: option(callback), onError: option(callback) }
const expected = 'options such as { each: record => { … } }'

const eachOrBatch = optionsOf(
  { each: option(callback), batch: option(callback), ...FUNCTIONS, ...ORDER_OPTIONS, ...RUN_OPTIONS },
  {
    expected,
    instead: {
      eachMessage: 'Use the option `each`, whose argument is the record.',
      eachBatch: 'Use the option `batch`, whose argument is a list of records.',
      partitionsConsumedConcurrently: 'Use concurrency.',
      autoCommit: 'It is a setting of kafka.consumer().',
    },
  },
)

export const runOptions: Shape = (value, unknown) => {
  const read = eachOrBatch(value, unknown)
  if (read instanceof Mistake || (read.each === undefined) !== (read.batch === undefined)) return read
  return new Mistake(value, 'options with a function each, or with a function batch')
}

export const shareRunOptions: Shape = optionsOf(
  { each: required(callback), ...FUNCTIONS, ...RUN_OPTIONS },
  { expected, instead: { order: 'The records of a share group have no order.' } },
)
