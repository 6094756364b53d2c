// Turns JSON of the form that read-data.ts gives into Avro's binary encoding. A union takes its first branch that fits.
import { UnfitDataError } from '../format.ts'
import { isObject, type Json, JsonNumber } from './json.ts'
import { MOST_DEPTH, scaleOf } from './read-data.ts'
import { type AvroType, nameOf, type RecordType, type UnionType } from './types.ts'

/** Unions within unions could make the search for branches endless. */
const MOST_MISFITS = 100_000
const BASE64 = /^[A-Za-z\d+/]*={0,2}$/

interface Place {
  /** Such as `value.items[0]`. */
  readonly path: string
  readonly depth: number
  /** Shared by all places of one value. */
  readonly search: { misfitCount: number }
}

/** @throws UnfitDataError that names the first field that does not fit */
export function writeData(type: AvroType, value: Json): Buffer {
  return write(type, value, { path: 'value', depth: 0, search: { misfitCount: 0 } })
}

function write(type: AvroType, value: Json, place: Place): Buffer {
  if (place.depth > MOST_DEPTH) throw new UnfitDataError(`it is nested more than ${MOST_DEPTH} deep`)
  const bytes = bytesOf(type, value, place)
  if (bytes === undefined)
    throw new UnfitDataError(`${place.path} must be ${type.kind === 'enum' ? type.symbols.join(', ') : nameOf(type)}`)
  return bytes
}

/** Returns undefined if the value is of another type. */
function bytesOf(type: AvroType, value: Json, place: Place): Buffer | undefined {
  switch (type.kind) {
    case 'null':
      return value === null ? Buffer.alloc(0) : undefined
    case 'boolean':
      return typeof value === 'boolean' ? Buffer.of(Number(value)) : undefined
    case 'int':
    case 'long':
      return value instanceof JsonNumber && value.fits(type.kind === 'int' ? 32 : 64) ? long(BigInt(value.text)) : undefined
    case 'float':
    case 'double':
      return floating(type.kind, value)
    case 'string':
      return typeof value === 'string' ? sized(Buffer.from(value)) : undefined
    case 'bytes':
    case 'fixed': {
      const bytes = typeof value === 'string' ? rawBytes(value, scaleOf(type), type.kind === 'fixed' ? type.size : undefined) : undefined
      return bytes !== undefined && type.kind === 'bytes' ? sized(bytes) : bytes
    }
    case 'enum':
      return typeof value === 'string' && type.symbols.includes(value) ? long(type.symbols.indexOf(value)) : undefined
    case 'union':
      return branchOf(type, value, place)
    case 'array':
      return Array.isArray(value) ? block(value.map((item, i) => write(type.items, item, inside(place, `[${i}]`)))) : undefined
    case 'map': {
      const entry = ([key, item]: [string, Json]) =>
        Buffer.concat([sized(Buffer.from(key)), write(type.values, item, inside(place, `.${key}`))])
      return isObject(value) ? block(Object.entries(value).map(entry)) : undefined
    }
    case 'record':
      return isObject(value) ? record(type, new Map(Object.entries(value)), place) : undefined
  }
}

const inside = ({ path, depth, search }: Place, step: string): Place => ({ path: `${path}${step}`, depth: depth + 1, search })

function record({ fields }: RecordType, given: ReadonlyMap<string, Json>, place: Place): Buffer {
  const unknown = [...given.keys()].find(name => !fields.some(field => field.name === name))
  if (unknown !== undefined) throw new UnfitDataError(`the schema has no field ${place.path}.${unknown}`)
  return Buffer.concat(
    fields.map(({ name, type }) => {
      const value = given.get(name)
      if (value === undefined) throw new UnfitDataError(`${place.path}.${name} is missing`)
      return write(type, value, inside(place, `.${name}`))
    }),
  )
}

function branchOf({ branches }: UnionType, value: Json, place: Place): Buffer {
  let inner: UnfitDataError | undefined
  for (const [index, branch] of branches.entries()) {
    try {
      const bytes = bytesOf(branch, value, place)
      if (bytes !== undefined) return Buffer.concat([long(index), bytes])
    } catch (error) {
      if (!(error instanceof UnfitDataError) || ++place.search.misfitCount > MOST_MISFITS) throw error
      inner ??= error
    }
  }
  throw inner ?? new UnfitDataError(`${place.path} must be ${branches.map(nameOf).join(' or ')}`)
}

function floating(kind: 'float' | 'double', value: Json): Buffer | undefined {
  const text = value instanceof JsonNumber ? value.text : ['NaN', 'Infinity', '-Infinity'].find(word => word === value)
  if (text === undefined) return undefined
  const bytes = Buffer.alloc(kind === 'float' ? 4 : 8)
  if (kind === 'float') bytes.writeFloatLE(Number(text))
  else bytes.writeDoubleLE(Number(text))
  return bytes
}

function rawBytes(text: string, scale: number | undefined, size: number | undefined): Buffer | undefined {
  const bytes = scale !== undefined ? decimal(text, scale, size) : BASE64.test(text) ? Buffer.from(text, 'base64') : undefined
  return size === undefined || bytes?.length === size ? bytes : undefined
}

/** Two's complement, the high byte first, in at least `size` bytes. */
function decimal(text: string, scale: number, size = 1): Buffer | undefined {
  const [, whole, fraction = ''] = /^(-?\d{1,300})(?:\.(\d+))?$/.exec(text) ?? []
  if (whole === undefined || fraction.length > scale) return undefined
  const unscaled = BigInt(`${whole}${fraction.padEnd(scale, '0')}`)
  let length = size
  while (BigInt.asIntN(length * 8, unscaled) !== unscaled) length++
  const hex = BigInt.asUintN(length * 8, unscaled).toString(16)
  return Buffer.from(hex.padStart(length * 2, '0'), 'hex')
}

function long(value: bigint | number): Buffer {
  const bytes: number[] = []
  let bits = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
  for (; bits >= 0x80n; bits >>= 7n) bytes.push(Number(bits & 0x7fn) | 0x80)
  return Buffer.of(...bytes, Number(bits))
}

const sized = (bytes: Buffer): Buffer => Buffer.concat([long(bytes.length), bytes])
const block = (items: readonly Buffer[]): Buffer => (items.length === 0 ? long(0) : Buffer.concat([long(items.length), ...items, long(0)]))
