// Reads an Avro schema. Source: org.apache.avro.Schema.Parser 1.12, which Confluent's registry uses.
// Differs from it: a name must be defined before its use, as Avro's specification says.
import { InvalidSchemaError } from '../format.ts'
import { compactJson } from '../json/text.ts'
import { isValidDefault } from './defaults.ts'
import { isObject, type Json, JsonNumber, type JsonObject, jsonText, parseJson } from './json.ts'
import { type Attributes, type AvroType, type Field, isPrimitiveName, type Name, type NamedType, nameOf, UNREAD } from './types.ts'

const RESERVED: ReadonlySet<string> = new Set([
  'doc',
  'fields',
  'items',
  'name',
  'namespace',
  'size',
  'symbols',
  'values',
  'type',
  'aliases',
])
const RESERVED_IN_ENUMS: ReadonlySet<string> = new Set([...RESERVED, 'default'])
const RESERVED_IN_FIELDS: ReadonlySet<string> = new Set(['default', 'doc', 'name', 'order', 'type', 'aliases'])
const ORDERS = ['ascending', 'descending', 'ignore'] as const
const MAX_FIXED_BYTES = 2 ** 31 - 1

/** The named types so far, by their full names. */
export type NamedTypes = Map<string, NamedType>

/**
 * @param known  types that the schema may use. Those that it defines are added
 * @throws InvalidSchemaError
 */
export function parseAvro(text: string, known: NamedTypes): AvroType {
  const compact = compactJson(text)
  let value: Json
  try {
    value = parseJson(compact)
  } catch (error) {
    throw new InvalidSchemaError(`it is not valid JSON: ${(error as Error).message}`)
  }
  return readType(value, undefined, known)
}

function readType(value: Json | undefined, space: string | undefined, known: NamedTypes): AvroType {
  if (typeof value === 'string') return find(value, space, known)
  if (Array.isArray(value)) return readUnion(value, space, known)
  if (!isObject(value)) throw new InvalidSchemaError(`${jsonText(value ?? null)} is not a type`)
  const kind = textOf(value, 'type')
  if (kind === undefined) throw new InvalidSchemaError(`no type: ${jsonText(value)}`)
  if (isPrimitiveName(kind)) return { kind, attributes: attributesOf(value, RESERVED) }
  switch (kind) {
    case 'record':
    case 'error':
      return readRecord(value, space, known)
    case 'enum':
      return readEnum(value, space, known)
    case 'fixed':
      return readFixed(value, space, known)
    case 'array':
      if (value['items'] === undefined) throw new InvalidSchemaError(`the array has no items: ${jsonText(value)}`)
      return { kind, items: readType(value['items'], space, known), attributes: attributesOf(value, RESERVED) }
    case 'map':
      if (value['values'] === undefined) throw new InvalidSchemaError(`the map has no values: ${jsonText(value)}`)
      return { kind, values: readType(value['values'], space, known), attributes: attributesOf(value, RESERVED) }
    default:
      return find(kind, space, known)
  }
}

function find(name: string, space: string | undefined, known: NamedTypes): AvroType {
  if (isPrimitiveName(name)) return { kind: name, attributes: [] }
  const local = space === undefined || name.includes('.') ? name : `${space}.${name}`
  const found = known.get(local) ?? known.get(name)
  if (found === undefined) throw new InvalidSchemaError(`the type ${local} is not defined`)
  return found
}

function readUnion(values: readonly Json[], space: string | undefined, known: NamedTypes): AvroType {
  const branches = values.map(value => readType(value, space, known))
  const names = new Set<string>()
  for (const branch of branches) {
    if (branch.kind === 'union') throw new InvalidSchemaError(`a union contains another union: ${jsonText(values)}`)
    if (names.has(nameOf(branch))) throw new InvalidSchemaError(`a union contains ${nameOf(branch)} twice`)
    names.add(nameOf(branch))
  }
  return { kind: 'union', branches }
}

function readRecord(value: JsonObject, space: string | undefined, known: NamedTypes): AvroType {
  const isError = value['type'] === 'error'
  const type = { kind: 'record' as const, isError, fields: UNREAD, ...namedParts(value, space, RESERVED) }
  define(type, known)
  const { fields } = value
  if (!Array.isArray(fields)) throw new InvalidSchemaError(`the record ${type.name.full} has no fields`)
  const read = fields.map(field => readField(field, type.name, known))
  const twice = firstTwice(read.map(({ name }) => name))
  if (twice !== undefined) throw new InvalidSchemaError(`the record ${type.name.full} has the field ${twice} twice`)
  type.fields = read
  return type
}

function readField(value: Json, record: Name, known: NamedTypes): Field {
  const name = isObject(value) ? textOf(value, 'name') : undefined
  if (!isObject(value) || name === undefined) throw new InvalidSchemaError(`a field of ${record.full} has no name: ${jsonText(value)}`)
  const place = `the field ${name} of ${record.full}`
  checkName(name)
  if (value['type'] === undefined) throw new InvalidSchemaError(`${place} has no type`)
  const type = readType(value['type'], record.space, known)
  const order = ORDERS.find(each => each === textOf(value, 'order')?.toLowerCase())
  if (value['order'] !== undefined && order === undefined)
    throw new InvalidSchemaError(`${place} has the order ${jsonText(value['order'])}: expected ${ORDERS.join(', ')}`)
  const given = value['default']
  const isTextForNumber = typeof given === 'string' && (type.kind === 'float' || type.kind === 'double')
  const fallback = isTextForNumber ? numberIn(given, place) : given
  if (fallback !== undefined && !isValidDefault(type, fallback))
    throw new InvalidSchemaError(`${place} has the default ${jsonText(fallback)}, which is not of the type ${nameOf(type)}`)
  return {
    name,
    type,
    doc: textOf(value, 'doc'),
    default: fallback,
    order: order ?? 'ascending',
    aliases: aliasesOf(value),
    attributes: attributesOf(value, RESERVED_IN_FIELDS),
  }
}

/** Numbers may be written as text, because JSON has no NaN. */
function numberIn(text: string, place: string): Json {
  const value = Number(text)
  if (text.trim() === '' || (Number.isNaN(value) && text.trim() !== 'NaN'))
    throw new InvalidSchemaError(`${place} has the default ${JSON.stringify(text)}, which is not a number`)
  return new JsonNumber(/^-?\d+$/.test(text.trim()) ? `${text.trim()}.0` : text.trim())
}

function readEnum(value: JsonObject, space: string | undefined, known: NamedTypes): AvroType {
  const parts = namedParts(value, space, RESERVED_IN_ENUMS)
  const { symbols, default: fallback } = value
  if (!Array.isArray(symbols)) throw new InvalidSchemaError(`the enum ${parts.name.full} has no symbols`)
  for (const symbol of symbols) {
    if (typeof symbol !== 'string') throw new InvalidSchemaError(`the enum ${parts.name.full} has the symbol ${jsonText(symbol)}`)
    checkName(symbol)
  }
  const twice = firstTwice(symbols)
  if (twice !== undefined) throw new InvalidSchemaError(`the enum ${parts.name.full} has the symbol ${twice} twice`)
  if (typeof fallback === 'string' && !symbols.includes(fallback))
    throw new InvalidSchemaError(`the enum ${parts.name.full} has the default ${fallback}, which is not one of its symbols`)
  const type = { kind: 'enum' as const, symbols, default: typeof fallback === 'string' ? fallback : undefined, ...parts }
  define(type, known)
  return type
}

function firstTwice(names: readonly string[]): string | undefined {
  const seen = new Set<string>()
  return names.find(name => seen.size === seen.add(name).size)
}

function readFixed(value: JsonObject, space: string | undefined, known: NamedTypes): AvroType {
  const parts = namedParts(value, space, RESERVED)
  const { size } = value
  if (!(size instanceof JsonNumber) || !size.isWhole || Number(size.text) < 0 || Number(size.text) > MAX_FIXED_BYTES)
    throw new InvalidSchemaError(`${parts.name.full} has no valid size: ${jsonText(size ?? null)}`)
  const type = { kind: 'fixed' as const, size: Number(size.text), ...parts }
  define(type, known)
  return type
}

function namedParts(value: JsonObject, outerSpace: string | undefined, reserved: ReadonlySet<string>) {
  const text = textOf(value, 'name')
  if (text === undefined) throw new InvalidSchemaError(`no name: ${jsonText(value)}`)
  const name = readName(text, textOf(value, 'namespace') ?? outerSpace)
  if (isPrimitiveName(name.full)) throw new InvalidSchemaError(`a type has the name of a primitive type: ${name.full}`)
  const aliases = new Map(aliasesOf(value).map(alias => [readName(alias, name.space).full, readName(alias, name.space)]))
  return { name, doc: textOf(value, 'doc'), aliases: [...aliases.values()], attributes: attributesOf(value, reserved) }
}

function readName(text: string, outerSpace: string | undefined): Name {
  const dot = text.lastIndexOf('.')
  const name = text.slice(dot + 1)
  const space = (dot < 0 ? outerSpace : text.slice(0, dot)) || undefined
  checkName(name)
  for (const part of space?.split('.') ?? []) checkName(part)
  return { name, space, full: space === undefined ? name : `${space}.${name}` }
}

function checkName(name: string): void {
  if (!/^[\p{L}_][\p{L}\p{Nd}_]*$/u.test(name))
    throw new InvalidSchemaError(`${JSON.stringify(name)} is not a valid name: use letters, digits and _, and begin with no digit`)
}

function define(type: NamedType, known: NamedTypes): void {
  const { full } = type.name
  if (known.has(full)) throw new InvalidSchemaError(`the type ${full} is defined twice`)
  known.set(full, type)
}

function aliasesOf({ aliases }: JsonObject): string[] {
  if (aliases === undefined) return []
  if (!Array.isArray(aliases) || aliases.some(alias => typeof alias !== 'string'))
    throw new InvalidSchemaError(`aliases must be a list of names: ${jsonText(aliases)}`)
  return [...new Set(aliases as readonly string[])]
}

function attributesOf(value: JsonObject, reserved: ReadonlySet<string>): Attributes {
  return Object.entries(value).filter(([name]) => !reserved.has(name))
}

function textOf(value: JsonObject, name: string): string | undefined {
  const text = value[name]
  return typeof text === 'string' ? text : undefined
}
