// Writes a record: a new one, or one that is in a topic already.
import { isUtf8 } from 'node:buffer'
import type { ConsumedRecord } from '../../../../client/api.ts'
import { counted } from '../../../../util/words.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import { LogReader } from '../../../operations/logs/log-reader.ts'
import { type KeyState, NewestValues } from '../../../operations/logs/newest-values.ts'
import { bufferOf, SCHEMA_PREFIX_BYTES, schemaIdOf } from '../../../operations/records/parts.ts'
import { encode, type FoundSchema } from '../../../operations/records/schemas.ts'
import type { Context } from '../context.ts'
import type { Bytes, RequestOf } from '../contract.ts'
import { HIDDEN } from '../records/export-line.ts'
import { readRecord } from '../records/records.ts'
import { CHANGING, ottla, type Plan, withJsonInput } from './change.ts'

interface Written {
  readonly topic: string
  readonly partition: number | undefined
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
}

/** The default limit of a producer's request, less some space for the batch around the record. */
const USUAL_RECORD_BYTES = 1_000_000
/** A preview reads a compacted topic for at most so long. */
const COMPARING_MS = 3000
const UNDOING: Readonly<Record<KeyState, string | undefined>> = {
  unchanged: undefined,
  replaced: 'This record replaces a newer value of its key.',
  deleted: 'This record brings back a key that was deleted.',
  unreadable: 'This record may replace a newer value of its key.',
}

export async function produce(context: Context, request: RequestOf<'produce'>): Promise<Plan> {
  const { topic, partition, key = null, value, headers = [], withSchema = false } = request
  const schemaOf = (part: 'key' | 'value', given: Bytes) =>
    typeof given === 'string' ? context.client.schemas.ofTopic(topic, part).catch(unless('denied', 'unsupported')) : undefined
  const [ofKey, ofValue] = withSchema ? await Promise.all([schemaOf('key', key), schemaOf('value', value)]) : []
  const part = (given: Bytes, schema: FoundSchema | undefined) => (schema === undefined ? bytesOf(given) : encode(schema, String(given)))
  const plan = await write(context, { topic, partition, key: part(key, ofKey), value: part(value, ofValue), headers: headersOf(headers) })
  const used = [ofKey ?? [], ofValue ?? []].flat().map(({ subject, version }) => `version ${version} of ${subject}`)
  if (withSchema) return used.length === 0 ? plan : { ...plan, text: `${plan.text.slice(0, -1)}, with ${used.join(' and ')}.` }
  const hasSchema = (await schemaOf('value', value)?.catch(() => undefined)) !== undefined
  return hasSchema ? { ...plan, warnings: [`The values of ${topic} have a schema, and this one is plain text.`] } : plan
}

export async function resend(context: Context, request: RequestOf<'resend'>): Promise<Plan> {
  const { topic, partition, offset, toTopic = topic } = request
  const record = await readRecord(context, request)
  const part = (name: 'key' | 'value') => (request[name] === undefined ? record[name] : likeBefore(context, request[name], record[name]))
  const written = {
    topic: toTopic,
    partition: toTopic === topic ? partition : undefined,
    key: await part('key'),
    value: await part('value'),
    headers:
      request.headers === undefined
        ? record.headers.map(({ key, value }) => ({ key, value: bufferOf(value) }))
        : headersOf(request.headers),
  }
  refuseHidden(record, request)
  const { warnings = [], ...plan } = await write(context, written)
  const stays = `The record at offset ${offset} of ${topic}-${partition} stays. Every group that reads ${toTopic} gets the new one.`
  const hasOtherKey = written.key !== null && !(record.key?.equals(written.key) ?? false)
  const isMisplaced = hasOtherKey && toTopic === topic && (await context.client.partitionsOf(topic)).length > 1
  const misplaced = isMisplaced
    ? [`The record stays in partition ${partition}, though other records with the new key may be in another partition.`]
    : []
  const undoing = await whatItUndoes(context, written, toTopic === topic && !hasOtherKey ? offset : null)
  // A command of `ottla produce` would show the whole record, and the caller may have hidden some of it.
  return { ...plan, command: undefined, warnings: [...undoing, stays, ...misplaced, ...warnings] }
}

/** A text that was copied from a view with hidden fields would overwrite them. */
function refuseHidden(record: ConsumedRecord, { key, value, headers = [] }: RequestOf<'resend'>): void {
  const isGiven = [key, value, ...headers.map(each => each.value)].some(part => typeof part === 'string' && part.includes(HIDDEN))
  if (isGiven && ![record.key, record.value, ...record.headers.map(each => bufferOf(each.value))].some(bytes => bytes?.includes(HIDDEN)))
    throw new OperationError('invalid', `The text has ${HIDDEN} in place of a field. Edit the record without hidden fields.`)
}

/**
 * Returns a warning if the record undoes a newer one in a compacted topic.
 * @param offset  of the record that it is a copy of; null if that has another key or topic
 */
async function whatItUndoes({ env, client, signal }: Context, written: Written, offset: number | null): Promise<string[]> {
  const { topic, partition = null, key, value } = written
  if (key === null) return []
  const late = new AbortController()
  const timer = env.clock.setTimer(COMPARING_MS, () => late.abort())
  await using logs = new LogReader(client.kafka, AbortSignal.any([signal, late.signal]))
  const newest = new NewestValues(logs)
  let isCompacted = false
  let state: KeyState = 'unreadable'
  try {
    isCompacted = await newest.isCompacted(topic)
    if (!isCompacted) return []
    await newest.announce({ topic, partition, offset, key })
    state = await newest.stateOf({ topic, partition, offset, key, value })
  } catch (error) {
    if (!late.signal.aborted) throw error
  } finally {
    timer.cancel()
  }
  const harm = offset === null && state === 'replaced' ? 'This record replaces the current value of its key.' : UNDOING[state]
  return isCompacted && harm !== undefined ? [`Topic ${topic} is compacted. ${harm}`] : []
}

/** Text in place of bytes that have a schema is written with that schema. */
async function likeBefore({ client }: Context, given: Bytes, before: Buffer | null): Promise<Buffer | null> {
  if (typeof given !== 'string' || before === null) return bytesOf(given)
  const id = schemaIdOf(before)
  const schema = id === undefined ? undefined : await client.schemas.withId(id).catch(unless('not-found'))
  const text = schema === undefined ? before : schema.type === 'JSON' ? before.subarray(SCHEMA_PREFIX_BYTES) : undefined
  if (text !== undefined && !isUtf8(text) && given.includes('\ufffd'))
    throw new OperationError('invalid', 'The record has bytes that are not text, and editing it as text would change them. Edit it as hex.')
  return schema === undefined ? bytesOf(given) : encode(schema, given, before)
}

async function write({ client, setup }: Context, { topic, partition, key, value, headers }: Written): Promise<Plan> {
  await client.partitionsOf(topic, partition === undefined ? [] : [partition])
  const parts = [key, value, ...headers.flatMap(each => [Buffer.from(each.key), each.value])]
  const sizeBytes = parts.reduce((sum, bytes) => sum + (bytes?.length ?? 0), 0)
  const maxRequestBytes = sizeBytes > USUAL_RECORD_BYTES ? 2 * sizeBytes : undefined
  const pairs = headers.length === 0 ? undefined : headers.map(each => [each.key, jsonOf(each.value)])
  const command = ottla(setup, 'produce', { names: [topic], options: { '--json': true, '--max-request-bytes': maxRequestBytes } })
  const what = value === null ? 'A tombstone' : `A record of ${counted(sizeBytes, 'byte')}`
  return {
    text: `${what} is written to ${partition === undefined ? '' : `partition ${partition} of `}topic ${topic}.`,
    warnings: value === null ? ['In a compacted topic it deletes the earlier records with its key.'] : [],
    command: withJsonInput({ key: jsonOf(key), value: jsonOf(value), headers: pairs, partition }, command),
    async execute() {
      const settings = { allowAutoTopicCreation: false, deliveryTimeoutMs: CHANGING.timeoutMs, ...(maxRequestBytes && { maxRequestBytes }) }
      await using producer = client.kafka.producer(settings)
      await producer.send({ topic, key, value, headers, ...(partition !== undefined && { partition }) })
    },
  }
}

function headersOf(headers: NonNullable<RequestOf<'produce'>['headers']>): Written['headers'] {
  return headers.map(({ name, value }) => ({ key: name, value: bytesOf(value) }))
}

function bytesOf(given: Bytes): Buffer | null {
  if (given === null || typeof given === 'string') return given === null ? null : Buffer.from(given)
  if (!/^[\w+/\s-]*={0,2}$/.test(given.base64.trimEnd())) throw new OperationError('invalid', 'base64 has characters that are not Base64.')
  return Buffer.from(given.base64, 'base64')
}

/** As `ottla produce --json` reads it. */
function jsonOf(bytes: Buffer | null): Bytes {
  return bytes === null ? null : isUtf8(bytes) && !bytes.includes(0) ? bytes.toString() : { base64: bytes.toString('base64') }
}
