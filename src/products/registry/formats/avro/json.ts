// JSON whose numbers keep their kind: Avro tells 1 from 1.0, and a `long` may be larger than any number of JavaScript.
import { parse } from 'lossless-json'

export type Json = null | boolean | string | JsonNumber | readonly Json[] | JsonObject
export type JsonObject = { readonly [name: string]: Json }

export class JsonNumber {
  readonly isWhole: boolean
  /** As Avro's own library for Java writes it. */
  readonly text: string
  readonly #literal: string

  /** @param literal  as in JSON */
  constructor(literal: string) {
    this.#literal = literal
    this.isWhole = /^-?\d+$/.test(literal)
    this.text = this.isWhole ? String(BigInt(literal)) : doubleText(Number(literal))
  }

  /** With all its digits. */
  get literal(): string {
    return this.#literal
  }

  /** Whether it fits a signed integer of this many bits. */
  fits(bits: number): boolean {
    return this.isWhole && BigInt.asIntN(bits, BigInt(this.text)) === BigInt(this.text)
  }
}

/** As `Double.toString` of Java: 1.0, 0.001, 1.0E7, "NaN". */
function doubleText(value: number): string {
  if (!Number.isFinite(value)) return JSON.stringify(String(value))
  const size = Math.abs(value)
  if (size === 0 || (size >= 1e-3 && size < 1e7)) {
    const plain = Object.is(value, -0) ? '-0' : String(value)
    return plain.includes('.') ? plain : `${plain}.0`
  }
  const [digits, exponent] = value.toExponential().split('e')
  return `${digits!.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`
}

/** @throws SyntaxError */
export function parseJson(text: string): Json {
  return parse(text, null, literal => new JsonNumber(literal)) as Json
}

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !(value instanceof JsonNumber) && !Array.isArray(value)
}

/** Returns compact JSON. */
export function jsonText(value: Json): string {
  if (value instanceof JsonNumber) return value.text
  if (Array.isArray(value)) return `[${value.map(jsonText).join()}]`
  if (!isObject(value)) return JSON.stringify(value)
  const fields = Object.entries(value).map(([name, field]) => `${JSON.stringify(name)}:${jsonText(field)}`)
  return `{${fields.join()}}`
}

/** Returns a copy in which the fields of all objects are in the order of their names. */
export function sortedJson<T extends Json>(value: T): T {
  if (Array.isArray(value)) return value.map(sortedJson) as Json as T
  if (!isObject(value)) return value
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))
  return Object.fromEntries(fields.map(([name, field]) => [name, sortedJson(field)])) as T
}
