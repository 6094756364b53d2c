// A topic whose records have types: two functions that convert records. They know no connection, so they fit each way to produce and to
// consume.
import { type Given, option, optionsOf, required } from '../../util/input/options.ts'
import { either, flag, having, matching } from '../../util/input/shape.ts'
import { plainMessage, shown } from '../../util/quote.ts'
import type { ConsumedRecord } from '../api.ts'
import type { ProducerRecord } from '../record-input.ts'
import { type Format, formatOf, type StandardSchema, text } from './formats.ts'

const TOPIC_OPTIONS = {
  /** Whether values may be null, which deletes the key in a compacted topic. Default: false, and a null value is an error. */
  tombstones: option(flag, false),
}

/** How the records of a topic are written and read. */
export interface TopicFormats<Value, Key = string, Written = Value> extends Given<typeof TOPIC_OPTIONS> {
  /** Format of the values: `json`, `text`, `bytes`, one of your own, or a schema for JSON. */
  readonly value: Format<Value, Written> | StandardSchema<Written, Value>
  /** Format of the keys. Default: `text`. */
  readonly key?: Format<Key> | StandardSchema<Key>
}

const FORMAT = 'json, text, bytes, an object with encode and decode, or a schema with the Standard Schema interface'
const format = either(FORMAT, having('decode', FORMAT), matching(FORMAT, isSchema))

export const topicFormats = optionsOf(
  { value: required(format), key: option(format), ...TOPIC_OPTIONS },
  { expected: 'formats such as { value: json }', instead: { schema: 'Use value.', nullable: 'Use tombstones.' } },
)

/** Schemas may be functions, as those of ArkType are. */
function isSchema(value: unknown): boolean {
  return ((typeof value === 'object' && value !== null) || typeof value === 'function') && '~standard' in value
}

/** A topic whose keys and values have types. Created by `kafka.topic()`. */
export interface TypedTopic<Value, Key = string, Written = Value> {
  readonly name: string
  /**
   * Converts a record for `producer.send`, `sendBatch` and transactions.
   * @throws TypeError if the key or value does not fit its format
   */
  readonly encode: (record: TypedInput<Written, Key>) => ProducerRecord
  /**
   * Converts a consumed record.
   * @throws DecodeError if the key or value does not fit its format
   */
  readonly decode: (record: ConsumedRecord) => TypedRecord<Value, Key>
}

/** A record to write to a typed topic. */
export interface TypedInput<Value, Key = string> extends Pick<ProducerRecord, 'partition' | 'headers' | 'timestamp'> {
  readonly key?: Key | null
  readonly value: Value
}

/** A consumed record of a typed topic. */
export interface TypedRecord<Value, Key = string> extends Omit<ConsumedRecord, 'key' | 'value'> {
  readonly key: Key | null
  readonly value: Value
}

/** A record that cannot be decoded. To skip it, catch the error and go on, or use `onError` of `consumer.run()`. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError'
  readonly topic: string
  readonly partition: number
  readonly offset: number

  /** @internal */
  constructor({ topic, partition, offset }: ConsumedRecord, part: 'key' | 'value', cause: unknown) {
    super(plainMessage(`the ${part} of ${topic}-${partition} at offset ${offset} cannot be decoded: ${reasonOf(cause)}`), { cause })
    this.topic = topic
    this.partition = partition
    this.offset = offset
  }
}

export function typedTopic<Value, Key, Written>(name: string, formats: TopicFormats<Value, Key, Written>): TypedTopic<Value, Key, Written> {
  const value = nullable(formatOf(formats.value), formats.tombstones === true)
  const key = nullable((formats.key === undefined ? text : formatOf(formats.key)) as Format<Key>, true)
  return {
    name,
    // Without other fields, the producer reads the record on its fast path.
    encode: record => ({
      topic: name,
      partition: record.partition,
      key: encodePart(name, 'key', () => key.encode(record.key ?? null)),
      value: encodePart(name, 'value', () => value.encode(record.value)),
      headers: record.headers,
      timestamp: record.timestamp,
    }),
    decode: record => ({
      ...record,
      key: decodePart(record, 'key', () => key.decode(record.key)),
      value: decodePart(record, 'value', () => value.decode(record.value) as Value),
    }),
  }
}

function nullable<T, Written>(format: Format<T, Written>, mayBeNull: boolean) {
  const nothing = () => {
    if (mayBeNull) return null
    throw new TypeError('it is null. If this topic has deleted keys, give kafka.topic() the option tombstones: true')
  }
  return {
    encode: (value: Written | null) => (value === null ? nothing() : format.encode(value)),
    decode: (bytes: Buffer | null) => (bytes === null ? nothing() : format.decode(bytes)),
  }
}

function encodePart<T>(topic: string, part: 'key' | 'value', encode: () => T): T {
  try {
    return encode()
  } catch (cause) {
    throw new TypeError(`topic ${topic}: the ${part} cannot be encoded: ${reasonOf(cause)}`, { cause })
  }
}

function decodePart<T>(record: ConsumedRecord, part: 'key' | 'value', decode: () => T): T {
  try {
    return decode()
  } catch (cause) {
    throw new DecodeError(record, part, cause)
  }
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : shown(cause)
}
