// The schema in which inputs are written, as Confluent's serializers write them: the byte 0, the id of the schema, and the data.
import type { HttpHandler } from '../../../../env/http.ts'
import { plainMessage } from '../../../../util/quote.ts'
import { InvalidSchemaError, type ParsedSchema, type SchemaType, UnfitDataError } from '../../../registry/formats/format.ts'
import { FORMATS } from '../../../registry/formats/formats.ts'
import { SampleError, type SampleLine } from './sample.ts'

export interface InputSchema {
  /**
   * Registers the schema for the values of these topics.
   * @returns a function that turns the JSON of an input into its bytes
   */
  register(registry: HttpHandler, topics: readonly string[]): Promise<(json: string) => Buffer>
}

/** Only so many messages of a Protobuf file are tried. The index of each is then one byte. */
const MOST_MESSAGES = 64
/** An id as large as any other. */
const SOME_ID = 999_999_999

/**
 * Reads a schema of Avro, Protobuf or JSON. A Protobuf file uses its first message that all lines fit.
 * @throws SampleError if the schema is not valid, or a line does not fit it
 */
export function inputSchema(text: string, sample: readonly SampleLine[]): InputSchema {
  const schemaType = typeOf(text)
  const parsed = parsedAs(schemaType, text)
  const start = startFor(parsed, schemaType, sample)
  return {
    async register(registry, topics) {
      const prefix = Buffer.alloc(5)
      for (const topic of topics) {
        const url = `/subjects/${topic}-value/versions`
        const headers = { 'content-type': 'application/json', host: 'localhost' }
        const { status, body } = await registry({ method: 'POST', url, headers, body: JSON.stringify({ schemaType, schema: text }) })
        if (status !== 200) throw new Error(`the schema registry has refused the schema: ${plainMessage(body)}`)
        prefix.writeInt32BE(JSON.parse(body).id, 1)
      }
      return json => Buffer.concat([prefix, parsed.write(json, start)])
    },
  }
}

function typeOf(text: string): SchemaType {
  if (!/^\s*[[{]/.test(text)) return 'PROTOBUF'
  return /"type"\s*:\s*"record"/.test(text) && /"fields"\s*:/.test(text) ? 'AVRO' : 'JSON'
}

function parsedAs(type: SchemaType, text: string): ParsedSchema {
  try {
    return FORMATS[type].parse(text, [])
  } catch (cause) {
    if (!(cause instanceof InvalidSchemaError)) throw cause
    const name = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON' }[type]
    throw new SampleError(`it is no ${name} schema that stands alone: ${plainMessage(cause.message)}`, { cause })
  }
}

/** Returns the bytes before the data: for Protobuf they name the message. */
function startFor(schema: ParsedSchema, type: SchemaType, sample: readonly SampleLine[]): Buffer {
  const indexes = Array.from({ length: MOST_MESSAGES }, (_, index) => (index === 0 ? Buffer.of(0) : Buffer.of(2, 2 * index)))
  const reasons: string[] = []
  for (const start of type === 'PROTOBUF' ? indexes : [Buffer.alloc(0)]) {
    const reason = sample.map(line => whyUnfit(schema, start, line)).find(each => each !== undefined)
    if (reason === undefined) return start
    if (reasons.length > 0 && reason.endsWith('a message that the schema does not have')) break
    reasons.push(reason)
  }
  throw new SampleError(plainMessage(reasons.join('; ')))
}

function whyUnfit(schema: ParsedSchema, start: Buffer, line: SampleLine): string | undefined {
  try {
    schema.write(line.withId(SOME_ID).json, start)
    return undefined
  } catch (error) {
    if (!(error instanceof UnfitDataError)) throw error
    return `line ${line.lineNumber} of the sample does not fit it: ${error.message}`
  }
}
