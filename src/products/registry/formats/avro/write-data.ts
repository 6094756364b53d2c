// Turns JSON of the form that read-data.ts gives into Avro's binary encoding, as an edit of other bytes.
// - A value whose JSON is unchanged keeps its bytes. JSON does not show the branch of a union, blocks, or bytes that are no UTF-8.
// - A union takes the record that "@type" names, else the branch that it had if that fits, else the first one that fits.
// - Forms of other tools are taken too: a union as Avro's own JSON has it, a decimal as a number, and a time with an offset.
//   They count only if the value does not fit without them, so they never change the branch of a value in the usual form.
import { UnfitDataError, unlessUnfit } from '../format.ts'
import { sourcesOf } from '../list-edit.ts'
import { isObject, type Json, JsonNumber, type JsonObject, jsonText, parseJson, sortedJson } from './json.ts'
import { BRANCH_NAME, DataReader, MOST_DEPTH, type Piece, readData, scaleOf } from './read-data.ts'
import { offsetTimeValue, timeValue } from './times.ts'
import { type AvroType, nameOf, type RecordType, type UnionType } from './types.ts'

/** Unions within unions could make the search for branches endless. */
const MOST_MISFITS = 100_000
const BASE64 = /^[A-Za-z\d+/]*={0,2}$/

interface Place {
  /** Such as `value.items[0]`. */
  readonly path: string
  readonly depth: number
  /** Shared by all places of one value. */
  readonly search: { misfitCount: number; readonly takesOtherForms: boolean }
  /** The value that stood here before the edit. */
  readonly before: Piece | undefined
}

const STRING: AvroType = { kind: 'string', attributes: [] }

/**
 * @param like  the bytes before the edit. They are ignored if they do not fit the type
 * @throws UnfitDataError that names the first field that does not fit
 */
export function writeData(type: AvroType, value: Json, like: Buffer | undefined): Buffer {
  const before = like && unlessUnfit(() => ({ json: readData(type, like), bytes: like }))
  const attempt = (takesOtherForms: boolean) =>
    write(type, value, { path: 'value', depth: 0, search: { misfitCount: 0, takesOtherForms }, before })
  return unlessUnfit(() => attempt(false)) ?? attempt(true)
}

function write(type: AvroType, value: Json, place: Place): Buffer {
  if (place.depth > MOST_DEPTH) throw new UnfitDataError(`it is nested more than ${MOST_DEPTH} deep`)
  if (place.before !== undefined && meaningBefore(place.before) === meaningOf(value)) return place.before.bytes
  const bytes = bytesOf(type, value, place)
  if (bytes === undefined)
    throw new UnfitDataError(`${place.path} must be ${type.kind === 'enum' ? type.symbols.join(', ') : nameOf(type)}`)
  return bytes
}

/** Returns undefined if the value is of another type. */
function bytesOf(type: AvroType, value: Json, place: Place): Buffer | undefined {
  const { takesOtherForms } = place.search
  switch (type.kind) {
    case 'null':
      return value === null ? Buffer.alloc(0) : undefined
    case 'boolean':
      return typeof value === 'boolean' ? Buffer.of(Number(value)) : undefined
    case 'int':
    case 'long': {
      const time = typeof value === 'string' ? (takesOtherForms ? offsetTimeValue : timeValue)(type, value) : undefined
      const number = time === undefined ? value : new JsonNumber(String(time))
      return number instanceof JsonNumber && number.fits(type.kind === 'int' ? 32 : 64) ? long(BigInt(number.text)) : undefined
    }
    case 'float':
    case 'double':
      return floating(type.kind, value)
    case 'string':
      return typeof value === 'string' ? sized(Buffer.from(value)) : undefined
    case 'bytes':
    case 'fixed': {
      const text = takesOtherForms && value instanceof JsonNumber && scaleOf(type) !== undefined ? value.literal : value
      const bytes = typeof text === 'string' ? rawBytes(text, scaleOf(type), type.kind === 'fixed' ? type.size : undefined) : undefined
      return bytes !== undefined && type.kind === 'bytes' ? sized(bytes) : bytes
    }
    case 'enum':
      return typeof value === 'string' && type.symbols.includes(value) ? long(type.symbols.indexOf(value)) : undefined
    case 'union':
      return branchOf(type, value, place)
    case 'array':
      return Array.isArray(value) ? array(type.items, value, place) : undefined
    case 'map':
      return isObject(value) ? map(type.values, value, place) : undefined
    case 'record':
      return isObject(value) ? record(type, new Map(Object.entries(value)), place) : undefined
  }
}

const inside = ({ path, depth, search }: Place, step: string, before: Piece | undefined): Place => ({
  path: `${path}${step}`,
  depth: depth + 1,
  search,
  before,
})

/** The same text for JSON that differs only in spaces, escapes and the order of members. */
const meaningOf = (value: Json): string => jsonText(sortedJson(value))

/** Returns '' for a map that has a key twice, which the parser refuses. */
function meaningBefore({ json }: Piece): string {
  try {
    return meaningOf(parseJson(json))
  } catch (error) {
    if (error instanceof SyntaxError) return ''
    throw error
  }
}

const readerOf = ({ before }: Place): DataReader | undefined => before && new DataReader(before.bytes)

function array(type: AvroType, items: readonly Json[], place: Place): Buffer {
  const reader = readerOf(place)
  const before = reader?.blocks(() => reader.piece(type)) ?? []
  const sources = sourcesOf(before.map(meaningBefore), items.map(meaningOf))
  return block(items.map((item, i) => write(type, item, inside(place, `[${i}]`, before[sources[i] ?? -1]))))
}

/** The entries keep their order, which an object of JavaScript does not do for keys that are numbers. */
function map(type: AvroType, value: JsonObject, place: Place): Buffer {
  const reader = readerOf(place)
  const entries = reader?.blocks(() => ({ key: reader.piece(STRING), item: reader.piece(type) })) ?? []
  const before = new Map(entries.map(entry => [JSON.parse(entry.key.json) as string, entry]))
  const keys = [...new Set([...before.keys(), ...Object.keys(value)])].filter(key => Object.hasOwn(value, key))
  const entry = (key: string) => [
    before.get(key)?.key.bytes ?? sized(Buffer.from(key)),
    write(type, value[key]!, inside(place, `.${key}`, before.get(key)?.item)),
  ]
  return block(keys.map(key => Buffer.concat(entry(key))))
}

function record({ fields }: RecordType, given: ReadonlyMap<string, Json>, place: Place): Buffer {
  const unknown = [...given.keys()].find(name => !fields.some(field => field.name === name))
  if (unknown !== undefined) throw new UnfitDataError(`the schema has no field ${place.path}.${unknown}`)
  const reader = readerOf(place)
  return Buffer.concat(
    fields.map(({ name, type, default: fallback }) => {
      const value = given.has(name) || reader !== undefined ? given.get(name) : usable(type, fallback)
      if (value === undefined) throw new UnfitDataError(`${place.path}.${name} is missing`)
      return write(type, value, inside(place, `.${name}`, reader?.piece(type)))
    }),
  )
}

/** A new value may leave out a field with a default. Bytes and values with parts are left to the user, because schemas write them otherwise. */
function usable(type: AvroType, fallback: Json | undefined): Json | undefined {
  const { kind } = type.kind === 'union' ? (type.branches[0] ?? type) : type
  const isEmpty = fallback !== undefined && ['""', '[]', '{}', 'null'].includes(jsonText(fallback))
  return isEmpty || !['bytes', 'fixed', 'array', 'map', 'record'].includes(kind) ? fallback : undefined
}

function branchOf({ branches }: UnionType, value: Json, place: Place): Buffer {
  const reader = readerOf(place)
  const was = reader && branches[Number(reader.long())]!
  const before = was && reader?.piece(was)
  const { [BRANCH_NAME]: name, ...fields } = isObject(value) ? value : {}
  const named = branches.find(branch => branch.kind === 'record' && branch.name.full === name)
  let inner: UnfitDataError | undefined
  for (const branch of named === undefined ? new Set([was ?? [], branches].flat()) : [named]) {
    try {
      const bytes = bytesOf(branch, named === undefined ? value : fields, { ...place, before: branch === was ? before : undefined })
      if (bytes !== undefined) return Buffer.concat([long(branches.indexOf(branch)), bytes])
    } catch (error) {
      if (!(error instanceof UnfitDataError) || ++place.search.misfitCount > MOST_MISFITS) throw error
      inner ??= error
    }
  }
  const wrapping = branches.find(branch => nameOf(branch) === Object.keys(fields).join())
  if (wrapping !== undefined && place.search.takesOtherForms)
    return Buffer.concat([long(branches.indexOf(wrapping)), write(wrapping, fields[nameOf(wrapping)]!, inside(place, '', undefined))])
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

export function long(value: bigint | number): Buffer {
  const bytes: number[] = []
  let bits = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
  for (; bits >= 0x80n; bits >>= 7n) bytes.push(Number(bits & 0x7fn) | 0x80)
  return Buffer.of(...bytes, Number(bits))
}

const sized = (bytes: Buffer): Buffer => Buffer.concat([long(bytes.length), bytes])
const block = (items: readonly Buffer[]): Buffer => (items.length === 0 ? long(0) : Buffer.concat([long(items.length), ...items, long(0)]))
