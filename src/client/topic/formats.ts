// How keys and values become bytes and back. The schemas of Zod, Valibot, ArkType and others share one interface
// (https://standardschema.dev). Confluent's wire format: byte 0, the schema's id in four bytes (big-endian), then the payload.
import { nullable, objectOf, readInput, refuseUnknown, whole } from '../../util/input/shape.ts'

/**
 * Converts keys or values to bytes and back. `json`, `text` and `bytes` are ready-made; any object with these two functions is a format
 * too. They are never called with null: a null key or value stays null.
 */
export interface Format<T, Written = T> {
  encode(value: Written): string | Uint8Array
  /** @param schemaId  in Confluent's wire format, the id before the payload */
  decode(bytes: Buffer, schemaId?: number): T
}

/** A validator with the Standard Schema interface, such as a schema of Zod, Valibot or ArkType. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

/** The outcome of a validation: the value, or what is wrong with it. */
export type SchemaResult<Output> = { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] }

/** One reason why a value does not fit its schema. */
export interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/** JSON in UTF-8. */
// biome-ignore lint/suspicious/noExplicitAny: the type is the one that the topic names
export const json: Format<any> = {
  encode(value) {
    const encoded: string | undefined = JSON.stringify(value)
    if (encoded === undefined) throw new TypeError(`a value of type ${typeof value} cannot be written as JSON`)
    return encoded
  },
  decode: bytes => JSON.parse(bytes.toString()),
}

/** Text in UTF-8. */
export const text: Format<string> = { encode: value => value, decode: bytes => bytes.toString() }

/** Bytes as they are. */
export const bytes: Format<Buffer, Uint8Array> = { encode: value => value, decode: value => value }

const MAGIC_BYTE = 0
const HEADER_BYTES = 5
const CONFLUENT_OPTIONS = objectOf<{ schemaId: number }>({ schemaId: nullable(whole(0, 0xffff_ffff)) })

/**
 * Confluent's wire format: the id of a schema in the registry stands before the payload. No registry is asked. Records with other ids are
 * read as well; `decode` of a format of your own gets the id.
 * @param format  format of the payload, or a schema for JSON
 * @param options.schemaId  id to write. Needed only for writing
 * @example
 * ```ts
 * const orders = kafka.topic<Order>('orders', { value: confluent(json, { schemaId: 7 }) })
 * ```
 */
export function confluent<T, Written = T>(
  format: Format<T, Written> | StandardSchema<Written, T>,
  options: { readonly schemaId?: number } = {},
): Format<T, Written> {
  const { schemaId } = readInput({ call: 'confluent', name: 'options' }, CONFLUENT_OPTIONS, options, refuseUnknown)
  const payload = formatOf(format)
  return {
    encode(value) {
      if (schemaId == null) throw new TypeError('writing needs the id of a schema: confluent(format, { schemaId: 7 })')
      const header = Buffer.alloc(HEADER_BYTES)
      header.writeUInt32BE(schemaId, 1)
      return Buffer.concat([header, Buffer.from(payload.encode(value))])
    },
    decode(framed) {
      if (framed.length < HEADER_BYTES || framed[0] !== MAGIC_BYTE)
        throw new TypeError("the bytes do not begin with byte 0 and a schema id, as in Confluent's wire format")
      return payload.decode(framed.subarray(HEADER_BYTES), framed.readUInt32BE(1))
    },
  }
}

/** A schema stands for JSON that fits it. Values are written as given; reading returns the result of the validation. */
export function formatOf<T, Written>(format: Format<T, Written> | StandardSchema<Written, T>): Format<T, Written> {
  if (!('~standard' in format)) return format
  return {
    encode(value) {
      validate(format, value)
      return json.encode(value)
    },
    decode: encoded => validate(format, json.decode(encoded)),
  }
}

function validate<T>({ '~standard': schema }: StandardSchema<unknown, T>, value: unknown): T {
  const result = schema.validate(value)
  if (result instanceof Promise) {
    // Its outcome is not needed any more, and must not become an unhandled rejection.
    result.catch(() => undefined)
    throw new TypeError('the schema validates asynchronously, which would change the order of records: use a synchronous one')
  }
  if (result.issues === undefined) return result.value
  throw new TypeError(result.issues.map(issueText).join('; '))
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const steps = path.map(step => String(typeof step === 'object' ? step.key : step))
  return steps.length === 0 ? message : `${steps.join('.')}: ${message}`
}
