// An input as a line of JSON, which `--show-input` prints and the command of `--encode` reads, and that command's response. Pure.
import { isUtf8 } from 'node:buffer'
import { jsonIn } from '../../state/fields.ts'
import type { SampleRecord } from './sample.ts'
import { bytesOf, headersOf, isMembers, SampleError } from './saved-records.ts'

export interface EncodedRecord extends Pick<SampleRecord, 'key' | 'headers'> {
  readonly value: Buffer | null
}

/** Calls resolve in their order, and the same record gives the same bytes each time. */
export type Encode = (record: SampleRecord, topic: string) => Promise<EncodedRecord>

export const AS_JSON: Encode = async ({ key, json, headers }) => ({ key, value: Buffer.from(json), headers })

/** `--sample` takes such a line too. */
export function recordLine({ key, json, headers }: SampleRecord, topic: string | undefined): string {
  const isText = (bytes: Buffer) => isUtf8(bytes) && bytes.every(byte => byte >= 0x20)
  const shown = (bytes: Buffer | null) => bytes && (isText(bytes) ? bytes.toString() : { base64: bytes.toString('base64') })
  const pairs = headers.length === 0 ? '' : `,"headers":${JSON.stringify(headers.map(header => [header.key, shown(header.value)]))}`
  return `${JSON.stringify({ topic, key: shown(key) }).slice(0, -1)},"value":${json}${pairs}}`
}

/** A key or headers that the line lacks stay as they were given. @throws SampleError */
export function encodedIn(line: string, given: SampleRecord): EncodedRecord {
  const fields = jsonIn(line)
  if (!isMembers(fields) || !('value' in fields) || Object.keys(fields).some(name => !/^(topic|key|value|headers)$/.test(name)))
    throw new SampleError('expected a record on one line of at most 64 KiB, such as {"value": {"base64": "CBE="}}')
  const { key, value, headers } = fields
  return {
    key: key === undefined ? given.key : bytesOf(key),
    value: bytesOf(value),
    headers: headers === undefined ? given.headers : headersOf(headers).map(header => ({ ...header, value: bytesOf(header.value) })),
  }
}
