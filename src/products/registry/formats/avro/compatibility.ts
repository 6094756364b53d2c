// Whether a reader with one schema can read data of a writer with another. Source: org.apache.avro.SchemaCompatibility 1.12.
import { reasonsUnlessTooComplex, TooComplexError } from '../format.ts'
import { type AvroType, type EnumType, isNamed, type NamedType, nameOf, type RecordType, type UnionType } from './types.ts'

/** The types from which Avro converts, by the type of the reader. */
const PROMOTED: Readonly<Record<string, readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
}

/** The largest schemas have 50,000 types. Only unions of many types with the same name have more pairs. */
const MAX_PAIRS = 200_000

/** A record may contain itself, so each pair of types is compared once, and counts as readable meanwhile. */
interface Verdicts {
  readonly byReader: Map<AvroType, Map<AvroType, readonly string[]>>
  /** The named types in unions of the reader. */
  readonly byName: Map<UnionType, Map<string, NamedType[]>>
  pairs: number
}

/** Returns a sentence for each reason; none if all data of the writer can be read. */
export function whyUnreadable(reader: AvroType, writer: AvroType): readonly string[] {
  return reasonsUnlessTooComplex(() => compare(reader, writer, '', { byReader: new Map(), byName: new Map(), pairs: 0 }))
}

/** @param path  place in the schema of the reader, such as /fields/0/type */
function compare(reader: AvroType, writer: AvroType, path: string, verdicts: Verdicts): readonly string[] {
  const ofReader = verdicts.byReader.get(reader) ?? new Map<AvroType, readonly string[]>()
  verdicts.byReader.set(reader, ofReader)
  const known = ofReader.get(writer)
  if (known !== undefined) return known
  if (++verdicts.pairs > MAX_PAIRS) throw new TooComplexError()
  ofReader.set(writer, [])
  const reasons = compareOnce(reader, writer, path, verdicts)
  ofReader.set(writer, reasons)
  return reasons
}

function compareOnce(reader: AvroType, writer: AvroType, path: string, verdicts: Verdicts): readonly string[] {
  if (writer.kind === 'union') return writer.branches.flatMap((branch, i) => compareBranch(reader, branch, `${path}/${i}`, verdicts))
  if (reader.kind === 'union') {
    if (candidates(reader, writer, verdicts).some(branch => compare(branch, writer, path, verdicts).length === 0)) return []
    return [`MISSING_UNION_BRANCH: the union of the reader at ${shown(path)} has no type for ${nameOf(writer)} of the writer`]
  }
  if (reader.kind === 'array' && writer.kind === 'array') return compare(reader.items, writer.items, `${path}/items`, verdicts)
  if (reader.kind === 'map' && writer.kind === 'map') return compare(reader.values, writer.values, `${path}/values`, verdicts)
  if (reader.kind === 'record' && writer.kind === 'record')
    return [...compareNames(reader, writer, path), ...compareFields(reader, writer, path, verdicts)]
  if (reader.kind === 'enum' && writer.kind === 'enum')
    return [...compareNames(reader, writer, path), ...compareSymbols(reader, writer, path)]
  if (reader.kind === 'fixed' && writer.kind === 'fixed') {
    const reasons = compareNames(reader, writer, path)
    if (reader.size === writer.size) return reasons
    return [
      ...reasons,
      `FIXED_SIZE_MISMATCH: ${nameOf(reader)} at ${shown(path)} has ${reader.size} bytes, but ${writer.size} in the writer`,
    ]
  }
  if (reader.kind === writer.kind || PROMOTED[reader.kind]?.includes(writer.kind)) return []
  return [`TYPE_MISMATCH: the type at ${shown(path)} is ${reader.kind}, but ${writer.kind} in the writer`]
}

function compareBranch(reader: AvroType, branch: AvroType, path: string, verdicts: Verdicts): readonly string[] {
  const reasons = compare(reader, branch, path, verdicts)
  if (reader.kind !== 'union' || reasons.length === 0) return reasons
  return [`MISSING_UNION_BRANCH: the union of the reader has no type for ${nameOf(branch)} of the writer at ${shown(path)}`]
}

/** Returns the branches that may read a type. A named type is read by one with its name, and a union may have thousands of them. */
function candidates(union: UnionType, writer: AvroType, { byName }: Verdicts): readonly AvroType[] {
  if (!isNamed(writer)) return union.branches.filter(branch => !isNamed(branch))
  const known = byName.get(union) ?? new Map<string, NamedType[]>()
  if (!byName.has(union))
    for (const branch of union.branches.filter(isNamed))
      for (const name of [branch.name.name, ...branch.aliases.map(({ full }) => `alias ${full}`)])
        known.set(name, [...(known.get(name) ?? []), branch])
  byName.set(union, known)
  return [...(known.get(writer.name.name) ?? []), ...(known.get(`alias ${writer.name.full}`) ?? [])]
}

/** The namespaces may differ. */
function compareNames(reader: NamedType, writer: NamedType, path: string): readonly string[] {
  if (reader.name.name === writer.name.name || reader.aliases.some(({ full }) => full === writer.name.full)) return []
  return [`NAME_MISMATCH: the type at ${shown(path)} is ${reader.name.full}, but ${writer.name.full} in the writer`]
}

function compareFields(reader: RecordType, writer: RecordType, path: string, verdicts: Verdicts): readonly string[] {
  const written = new Map(writer.fields.map(field => [field.name, field]))
  return reader.fields.flatMap((field, i) => {
    const place = `${path}/fields/${i}`
    const found = [...new Set([field.name, ...field.aliases])].flatMap(name => written.get(name) ?? [])
    if (found.length > 1) return [`TYPE_MISMATCH: the field ${field.name} at ${place} matches several fields of the writer`]
    if (found.length === 1) return compare(field.type, found[0]!.type, `${place}/type`, verdicts)
    return field.default !== undefined
      ? []
      : [`READER_FIELD_MISSING_DEFAULT_VALUE: the field ${field.name} at ${place} has no default value, and the writer does not have it`]
  })
}

function compareSymbols(reader: EnumType, writer: EnumType, path: string): readonly string[] {
  const known = new Set(reader.symbols)
  const missing = writer.symbols.filter(symbol => !known.has(symbol))
  if (missing.length === 0 || reader.default !== undefined) return []
  return [`MISSING_ENUM_SYMBOLS: ${reader.name.full} at ${shown(path)} lacks ${missing.join(', ')} of the writer`]
}

function shown(path: string): string {
  return path === '' ? '/' : path
}
