// The schema in which inputs are written, alone or in the frame of Confluent's serializers: the byte 0 and the id of the schema.
import type { HttpHandler } from '../../../../env/http.ts'
import { plainMessage } from '../../../../util/quote.ts'
import { InvalidSchemaError, type ParsedSchema, type SchemaType, UnfitDataError, unlessUnfit } from '../../../registry/formats/format.ts'
import { FORMATS } from '../../../registry/formats/formats.ts'
import { linesOf, type SampleLine } from './sample.ts'
import { SampleError } from './saved-records.ts'
import type { IdRules } from './slots.ts'

export interface InputSchema {
  /** Turns the JSON of an input into its bytes, without a frame. */
  unframed(json: string): Buffer
  /**
   * Registers the schema for the values of these topics.
   * @returns a function that turns the JSON of an input into its bytes
   */
  register(registry: HttpHandler, topics: readonly string[]): Promise<(json: string) => Buffer>
}

type Keywords = Readonly<Record<string, unknown>>

/** Only so many messages of a Protobuf file are tried. The index of each is then one byte. */
const MOST_MESSAGES = 64
/** References may form a circle. */
const MOST_DEPTH = 16
/** An id as large as any other. */
const SOME_ID = 999_999_999

/**
 * Reads a schema of Avro, Protobuf or JSON. A Protobuf file uses its first message that all lines fit, or else the first that each fits.
 * @throws SampleError if the schema is not valid, or a line does not fit it
 */
export function inputSchema(saved: string, sample: readonly SampleLine[]): InputSchema {
  const text = schemaIn(saved)
  const schemaType = typeOf(text)
  const parsed = parsedAs(schemaType, text)
  const starts = startsFor(parsed, schemaType, sample.flatMap(linesOf))
  const startOf = (json: string) => starts.find((start, i) => i === starts.length - 1 || unlessUnfit(() => parsed.write(json, start)))!
  return {
    unframed: json => parsed.write(json, startOf(json)).subarray(startOf(json).length),
    async register(registry, topics) {
      const prefix = Buffer.alloc(5)
      for (const topic of topics) {
        const url = `/subjects/${topic}-value/versions`
        const headers = { 'content-type': 'application/json', host: 'localhost' }
        const { status, body } = await registry({ method: 'POST', url, headers, body: JSON.stringify({ schemaType, schema: text }) })
        if (status !== 200) throw new Error(`the schema registry has refused the schema: ${plainMessage(body)}`)
        prefix.writeInt32BE(JSON.parse(body).id, 1)
      }
      return json => Buffer.concat([prefix, parsed.write(json, startOf(json))])
    },
  }
}

/** The pattern and the lengths that a JSON Schema gives a text. Other kinds of schemas have none. */
export function idRulesOf(saved: string): IdRules {
  const text = schemaIn(saved)
  const root = typeOf(text) === 'JSON' ? objectIn(text) : {}
  const allows = (schema: unknown, steps: readonly string[], id: string, depth: number): boolean => {
    if (typeof schema !== 'object' || schema === null || depth > MOST_DEPTH) return true
    const {
      $ref,
      allOf = [],
      oneOf,
      anyOf = oneOf,
      properties,
      items,
      type,
      pattern,
      minLength = 0,
      maxLength = Infinity,
    } = schema as Keywords
    const here = (other: unknown) => allows(other, steps, id, depth + 1)
    const target =
      typeof $ref === 'string'
        ? $ref
            .split('/')
            .slice(1)
            .reduce((outer, step) => Object(outer)[step], root)
        : undefined
    if (type === 'null' || ![target, allOf].flat().every(here) || ![anyOf].flat().some(here)) return false
    if (steps.length > 0) return allows(Object(properties)[steps[0]!] ?? items, steps.slice(1), id, depth + 1)
    return id.length >= Number(minLength) && id.length <= Number(maxLength) && matches(pattern, id)
  }
  return (steps, id) => allows(root, steps, id, 0)
}

/** A pattern that only Java knows allows everything. */
function matches(pattern: unknown, id: string): boolean {
  try {
    return typeof pattern !== 'string' || new RegExp(pattern, /\\p\{/.test(pattern) ? 'u' : '').test(id)
  } catch {
    return true
  }
}

/** Avro's parser for Java allows comments, and a registry responds with the schema as a text within JSON. */
function schemaIn(saved: string): string {
  const bare = saved.replace(/("(?:[^"\\]|\\.)*")|\/\/[^\r\n]*|\/\*.*?\*\//gs, (_, text = ' ') => text)
  if (typeOf(bare) === 'PROTOBUF') return saved
  const { schema, type, properties } = objectIn(bare)
  return typeof schema === 'string' && (type ?? properties) === undefined ? schemaIn(schema) : bare
}

/** Empty if the text is no JSON, which `parsedAs` reports. */
function objectIn(text: string): Keywords {
  try {
    return JSON.parse(text)
  } catch {
    return {}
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
    throw new SampleError(`it is not a self-contained ${name} schema: ${plainMessage(cause.message)}`, { cause })
  }
}

/** Returns the bytes before the data: for Protobuf they name the message. */
function startsFor(schema: ParsedSchema, type: SchemaType, sample: readonly SampleLine[]): Buffer[] {
  const indexes = Array.from({ length: MOST_MESSAGES }, (_, index) => (index === 0 ? Buffer.of(0) : Buffer.of(2, 2 * index)))
  const starts = type === 'PROTOBUF' ? indexes : [Buffer.alloc(0)]
  const common = starts.find(start => sample.every(line => whyUnfit(schema, start, line) === undefined))
  if (common !== undefined) return [common]
  const firsts = sample.map(line => {
    const reasons = starts.map(start => whyUnfit(schema, start, line))
    if (reasons.includes(undefined)) return reasons.indexOf(undefined)
    const telling = reasons.filter((reason, i) => i === 0 || !reason!.endsWith('a message that the schema does not have'))
    // Most messages of a file lack some field of the line. The one that is meant has another reason.
    const meant = telling.filter(reason => !reason!.endsWith('is unknown'))
    throw new SampleError(
      plainMessage(`line ${line.lineNumber} of the sample does not fit it: ${(meant.length > 0 ? meant : telling).join('; ')}`),
    )
  })
  return starts.filter((_, i) => firsts.includes(i))
}

function whyUnfit(schema: ParsedSchema, start: Buffer, line: SampleLine): string | undefined {
  try {
    schema.write(line.withId(SOME_ID).json, start)
    return undefined
  } catch (error) {
    if (!(error instanceof UnfitDataError)) throw error
    return error.message
  }
}
