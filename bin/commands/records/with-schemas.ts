// `consume --decode` and `produce --encode`: keys and values that have a schema, as JSON.
import type { Part, RecordCodec } from '../../../src/index/command-line/schemas.ts'
import { visible } from '../../../src/util/quote.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { UsageError } from '../terminal/failure.ts'
import { warn } from '../terminal/output.ts'
import { registryUrl } from '../typed/registry-url.ts'
import type { InputFormat } from './record-input.ts'
import type { Format, PrintedRecord } from './record-lines.ts'

export interface SchemaOptions extends ClientOptions {
  readonly schemaRegistry?: string
}

const MOST_WARNINGS = 10

/** Calls `use` with a format that decodes records first, if `--decode` asks for it. */
export function decoding(
  format: Format,
  options: SchemaOptions & { readonly decode?: true },
  use: (format: Format) => Promise<void>,
): Promise<void> {
  if (options.decode === undefined) return withoutSchemas('--decode', options, () => use(format))
  const told = new Set<string>()
  const bytesOf = ({ schema, text, bytes, problem }: Part, { topic, partition, offset }: PrintedRecord): Buffer | null => {
    if (problem !== undefined && !told.has(problem) && told.size < MOST_WARNINGS) {
      told.add(problem)
      warn(`ottla: offset ${offset} of ${topic}-${partition} is not decoded. ${visible(problem)}`)
    }
    // JSON of a JSON schema may have several lines.
    return schema === undefined ? bytes : Buffer.from(text.replace(/[\r\n][\r\n\t ]*/g, ' '))
  }
  return withSchemas(options, codec => {
    const prepare = async (records: readonly PrintedRecord[]): Promise<PrintedRecord[]> =>
      (await codec.decode(records)).map(({ key, value }, i) => {
        const record = records[i]!
        const isJson = { key: key.schema !== undefined, value: value.schema !== undefined }
        return { ...record, key: bytesOf(key, record), value: bytesOf(value, record), isJson }
      })
    return use({ ...format, prepare })
  })
}

/** Calls `use` with a format that writes keys and values with the newest schemas of the topic, if `--encode` asks for it. */
export function encoding(
  { topic, format }: { readonly topic: string; readonly format: InputFormat },
  options: SchemaOptions & { readonly encode?: true },
  use: (format: InputFormat) => Promise<void>,
): Promise<void> {
  if (options.encode === undefined) return withoutSchemas('--encode', options, () => use(format))
  return withSchemas(options, async codec => {
    const [ofKey, ofValue] = await Promise.all([codec.encoderOf(topic, 'key'), codec.encoderOf(topic, 'value')])
    if (ofKey === undefined && ofValue === undefined)
      throw new Error(`--encode: the schema registry has neither ${visible(topic)}-value nor ${visible(topic)}-key. Nothing was sent.`)
    const encoded = (bytes: string | Uint8Array | null | undefined, encode: typeof ofKey) =>
      bytes == null || encode === undefined ? (bytes ?? null) : encode(utf8(bytes))
    const parse: InputFormat['parse'] = line => {
      const record = /^\s*$/.test(line.toString()) ? undefined : format.parse(line)
      return record && { ...record, key: encoded(record.key, ofKey), value: encoded(record.value, ofValue) }
    }
    return use({ isText: true, parse })
  })
}

function utf8(bytes: string | Uint8Array): string {
  return typeof bytes === 'string' ? bytes : new TextDecoder('utf-8', { fatal: true }).decode(bytes)
}

function withoutSchemas(flag: string, { schemaRegistry }: SchemaOptions, use: () => Promise<void>): Promise<void> {
  if (schemaRegistry !== undefined) throw new UsageError(`--schema-registry needs ${flag}`)
  return use()
}

async function withSchemas(options: SchemaOptions, use: (codec: RecordCodec) => Promise<void>): Promise<void> {
  const registry = registryUrl(options.schemaRegistry)
  const { withCodec } = await import('../../../src/index/command-line/schemas.ts')
  return withKafka(options, (_kafka, _admin, connection) => withCodec(connection, registry, use))
}
