// Checks and converts the records that a program passes to the producer.
// Checking here means that only the faulty record fails; a broker would refuse the whole batch.

import type { RecordHeader, RecordInput } from '../protocol/records.ts'
import {
  Mistake,
  matching,
  name,
  nullable,
  objectOf,
  optional,
  type Parameter,
  readInput,
  type TellUnknown,
  time,
} from '../util/input/shape.ts'
import { plainText } from '../util/quote.ts'
import { OF_RESULTS } from './input.ts'

/** A record to write. */
export interface ProducerRecord {
  readonly topic: string
  /** Partition number, 0 or more. Default: chosen by the hash of the key, or at random if there is no key. */
  readonly partition?: number | undefined
  /** Determines the partition, and the record that this one replaces in a compacted topic. Text is stored as UTF-8. */
  readonly key?: string | Uint8Array | null | undefined
  /** Text is stored as UTF-8. Null is a tombstone: it deletes the key in a compacted topic. */
  readonly value: string | Uint8Array | null
  /**
   * Headers as an object, as pairs (a `Map`, or the `Headers` of a request), or as a list of `{ key, value }`.
   * Use a list if a key occurs more than once or the order matters.
   */
  readonly headers?:
    | Readonly<Record<string, string | Uint8Array | null>>
    | readonly RecordHeader[]
    | Iterable<readonly [key: string, value: string | Uint8Array | null]>
    | undefined
  /** Milliseconds since 1970; fractions are dropped. Default: the current time. */
  readonly timestamp?: number | undefined
}

const RECORD = objectOf<ProducerRecord>(
  {
    topic: name,
    partition: optional(matching('a whole number of 0 or more', isPartition)),
    key: nullable(value => bytesOf(value) ?? new Mistake(value, BYTES)),
    value: value => (value === null ? null : (bytesOf(value) ?? new Mistake(value, BYTES))),
    headers: optional(headersOf),
    timestamp: optional(time),
  },
  {
    expected: "a record such as { topic: 'orders', value: '3 apples' }",
    tolerated: OF_RESULTS,
    instead: {
      messages: 'Give each record its own topic; sendBatch([...]) sends many.',
      acks: 'It is a setting of kafka.producer().',
      compression: 'It is a setting of kafka.producer().',
    },
  },
)
const BYTES = 'a string, a Uint8Array or null'

/**
 * Converts records. Plain ones take a fast path; only others are checked against the table of shapes, which costs more.
 * @param now  timestamp for records that have none, in milliseconds since 1970
 * @param parameter  returns the place of a record, for messages
 */
export function readRecords(
  records: readonly ProducerRecord[],
  now: number,
  parameter: (index: number) => Parameter,
  tell: TellUnknown,
): RecordInput[] {
  const inputs: RecordInput[] = []
  for (let index = 0; index < records.length; index++) {
    const record = records[index]!
    inputs.push(plainInput(record, now) ?? checkedInput(record, now, parameter(index), tell))
  }
  return inputs
}

function plainInput(record: ProducerRecord, now: number): RecordInput | undefined {
  if (!isPlain(record)) return undefined
  const headers = record.headers === undefined ? undefined : headersOf(record.headers)
  return headers instanceof Mistake ? undefined : inputOf(record, headers, now)
}

function checkedInput(record: ProducerRecord, now: number, parameter: Parameter, tell: TellUnknown): RecordInput {
  const read = readInput(parameter, RECORD, record, tell)
  return inputOf(read, read.headers as readonly RecordHeader[] | undefined, now)
}

/** True if all fields but the headers have the usual types. */
function isPlain(record: ProducerRecord): boolean {
  if (typeof record !== 'object' || record === null) return false
  // Comparing strings here takes a fifth of the time of a lookup in a set.
  for (const field in record) {
    if (field !== 'topic' && field !== 'value' && field !== 'key' && field !== 'partition' && field !== 'headers' && field !== 'timestamp')
      return false
  }
  const { topic, partition, key, value, timestamp } = record
  return (
    typeof topic === 'string' &&
    topic !== '' &&
    (partition === undefined || isPartition(partition)) &&
    (key === undefined || isBytes(key)) &&
    isBytes(value) &&
    (timestamp === undefined || Number.isSafeInteger(timestamp))
  )
}

/**
 * The sender's form of a record. It has a class, because V8 moves what an object literal creates to the old generation if much of it
 * lives long. The values of records would then stay in memory until a full garbage collection.
 */
class CheckedRecord implements RecordInput {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly timestamp: number
  declare headers?: readonly RecordHeader[]

  constructor(key: Uint8Array | null, value: Uint8Array | null, timestamp: number) {
    this.key = key
    this.value = value
    this.timestamp = timestamp
  }
}

/** Builds the sender's form of a record that has been checked. */
function inputOf({ key = null, value, timestamp }: ProducerRecord, headers: readonly RecordHeader[] | undefined, now: number): RecordInput {
  const input: RecordInput = new CheckedRecord(
    typeof key === 'string' ? Buffer.from(key) : key,
    typeof value === 'string' ? Buffer.from(value) : value,
    timestamp ?? now,
  )
  if (headers !== undefined) input.headers = headers
  return input
}

function isPartition(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0
}

function isBytes(value: unknown): boolean {
  return typeof value === 'string' || value === null || value instanceof Uint8Array
}

/**
 * Returns the bytes of a string or view; undefined for other values.
 * Views of other types (DataView, Uint16Array, or a Uint8Array of another realm) count by their bytes.
 */
function bytesOf(value: unknown): Uint8Array | undefined {
  if (typeof value === 'string') return Buffer.from(value)
  if (value instanceof Uint8Array) return value
  return ArrayBuffer.isView(value) ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength) : undefined
}

function headersOf(headers: unknown): RecordHeader[] | Mistake {
  const refused = new Mistake(headers, 'an object, a Map, or a list of { key, value }')
  if (typeof headers !== 'object' || headers === null) return refused
  const isIterable = typeof (headers as Partial<Iterable<unknown>>)[Symbol.iterator] === 'function'
  const entries: readonly unknown[] = isIterable ? [...(headers as Iterable<unknown>)] : Object.entries(headers)
  // Refuses class instances that hide their content: they have no own fields, and would be sent as no headers.
  if (!isIterable && entries.length === 0 && Object.getPrototypeOf(Object.getPrototypeOf(headers) ?? Object.prototype) !== null)
    return refused
  const read: RecordHeader[] = []
  for (const entry of entries) {
    if (typeof entry !== 'object' || entry === null) return refused
    const [key, value]: readonly unknown[] = Array.isArray(entry) ? entry : [Reflect.get(entry, 'key'), Reflect.get(entry, 'value')]
    if (typeof key !== 'string') return new Mistake(key, 'a string', { path: `[${read.length}].key` })
    const bytes = value === null ? null : bytesOf(value)
    if (bytes === undefined) return new Mistake(value, BYTES, { path: `['${plainText(key)}']` })
    read.push({ key, value: bytes })
  }
  return read
}
