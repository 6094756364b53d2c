// Turns Avro's binary encoding into JSON text. Source: the specification of Avro 1.12, "Binary Encoding" and "Logical Types".
// The JSON is for people, and differs from Avro's own JSON encoding:
// - a union is its value. If it has several records, the member "@type" names the one that it is; no field can have that name
// - bytes are Base64, a decimal is a text such as "12.50", and NaN and the infinities are texts
// - dates and times are texts of ISO 8601
import { UnfitDataError } from '../format.ts'
import { JsonNumber } from './json.ts'
import { timeText } from './times.ts'
import type { Attributes, AvroType, UnionType } from './types.ts'

export const MOST_DEPTH = 200
export const BRANCH_NAME = '@type'
/** Null and empty records take no bytes, so a few bytes could stand for any number of them. */
const MOST_VALUES = 1_000_000
const MOST_DECIMAL_BYTES = 128
const MOST_SCALE = 1000

/** @throws UnfitDataError */
export function readData(type: AvroType, bytes: Buffer): string {
  const reader = new DataReader(bytes)
  const text = reader.value(type, 0)
  if (reader.leftBytes > 0) throw new UnfitDataError(`${reader.leftBytes} bytes follow the value`)
  return text
}

/** Returns the number of digits behind the point; undefined if the type is no decimal. */
export function scaleOf({ attributes }: { readonly attributes: Attributes }): number | undefined {
  const { logicalType, scale } = Object.fromEntries(attributes)
  const digits = scale instanceof JsonNumber ? Number(scale.text) : 0
  return logicalType === 'decimal' && Number.isInteger(digits) && digits >= 0 && digits <= MOST_SCALE ? digits : undefined
}

/** A value as it was read. */
export interface Piece {
  readonly json: string
  readonly bytes: Buffer
}

export class DataReader {
  readonly #bytes: Buffer
  #at = 0
  #valueCount = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get leftBytes(): number {
    return this.#bytes.length - this.#at
  }

  value(type: AvroType, depth: number): string {
    if (depth > MOST_DEPTH) throw new UnfitDataError(`it is nested more than ${MOST_DEPTH} deep`)
    if (++this.#valueCount > MOST_VALUES) throw new UnfitDataError(`it has more than ${MOST_VALUES} values`)
    switch (type.kind) {
      case 'null':
        return 'null'
      case 'boolean':
        return String(this.#take(1)[0] !== 0)
      case 'int':
      case 'long': {
        const value = this.long()
        return JSON.stringify(timeText(type, value)) ?? String(value)
      }
      case 'float':
        return numberText(shortest(this.#take(4).readFloatLE()))
      case 'double':
        return numberText(this.#take(8).readDoubleLE())
      case 'string':
        return this.#string()
      case 'bytes':
        return bytesText(this.#take(Number(this.long())), scaleOf(type))
      case 'fixed':
        return bytesText(this.#take(type.size), scaleOf(type))
      case 'enum':
        return JSON.stringify(this.#oneOf(type.symbols))
      case 'union':
        return this.#branch(type, depth)
      case 'array':
        return `[${this.blocks(() => this.value(type.items, depth + 1)).join()}]`
      case 'map':
        return `{${this.blocks(() => `${this.#string()}:${this.value(type.values, depth + 1)}`).join()}}`
      case 'record':
        return `{${type.fields.map(field => `${JSON.stringify(field.name)}:${this.value(field.type, depth + 1)}`).join()}}`
    }
  }

  /** Reads a value, and returns it with its bytes. */
  piece(type: AvroType): Piece {
    const start = this.#at
    const json = this.value(type, 0)
    return { json, bytes: this.#bytes.subarray(start, this.#at) }
  }

  /** Reads the items of an array or a map. */
  blocks<T>(readItem: () => T): T[] {
    const items: T[] = []
    for (let count = Number(this.long()); count !== 0; count = Number(this.long())) {
      // A negative count is followed by the size of the block.
      if (count < 0) this.long()
      for (let i = Math.abs(count); i > 0; i--) items.push(readItem())
    }
    return items
  }

  /** Reads a number of variable length in zigzag encoding. */
  long(): bigint {
    let bits = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#bytes[this.#at++]
      if (byte === undefined) throw new UnfitDataError('it ends in the middle of a value')
      bits |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return (bits >> 1n) ^ -(bits & 1n)
    }
    throw new UnfitDataError('a number has more than 10 bytes')
  }

  #take(length: number): Buffer {
    if (length < 0 || length > this.leftBytes) throw new UnfitDataError(`a value has ${length} bytes, and ${this.leftBytes} are left`)
    return this.#bytes.subarray(this.#at, (this.#at += length))
  }

  #string(): string {
    return JSON.stringify(this.#take(Number(this.long())).toString())
  }

  #oneOf<T>(choices: readonly T[]): T {
    const index = Number(this.long())
    if (index < 0 || index >= choices.length)
      throw new UnfitDataError(`it has the union or enum index ${index}, but there are only ${choices.length} choices`)
    return choices[index]!
  }

  #branch({ branches }: UnionType, depth: number): string {
    const branch = this.#oneOf(branches)
    const json = this.value(branch, depth + 1)
    if (branch.kind !== 'record' || !branches.some(other => other.kind === 'record' && other !== branch)) return json
    return `{"${BRANCH_NAME}":${JSON.stringify(branch.name.full)}${json === '{}' ? '' : ','}${json.slice(1)}`
  }
}

const numberText = (value: number): string => (Number.isFinite(value) ? String(value) : `"${value}"`)

/** Returns the number with the fewest digits that is the same float: 0.1 in place of 0.10000000149011612. */
function shortest(float: number): number {
  return [6, 7, 8].map(digits => Number(float.toPrecision(digits))).find(near => Math.fround(near) === float) ?? float
}

function bytesText(bytes: Buffer, scale: number | undefined): string {
  if (scale === undefined) return `"${bytes.toString('base64')}"`
  if (bytes.length > MOST_DECIMAL_BYTES) throw new UnfitDataError(`a decimal has more than ${MOST_DECIMAL_BYTES} bytes`)
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`))
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `"${unscaled < 0n ? '-' : ''}${scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`}"`
}
