// A slot is a field of a sample's record that gets an id: in its value, its key or a header, also within JSON that a text holds. Pure.
import { isLosslessNumber, LosslessNumber, stringify } from 'lossless-json'
import { nearestName } from '../../../../util/nearest.ts'
import { plainText } from '../../../../util/quote.ts'
import { some } from '../../../../util/words.ts'
import { jsonIn } from '../../state/fields.ts'
import { fittingForm, textId } from './ids.ts'
import { bytesOf, isMembers, type Members, SampleError, type SavedRecord } from './saved-records.ts'

/** True if a schema allows this text in the field of the value that the steps lead to. */
export type IdRules = (steps: readonly string[], id: string) => boolean

/** The steps from a `SavedRecord` to a field, such as `value`, `order`, `id`. */
export type Path = readonly string[]

export interface Slot {
  /** As the user has named it. */
  readonly field: string
  readonly path: Path
  /** The id that the sample has there. */
  readonly old: string
  /** False if its ids violate `IdRules`. */
  readonly isFit: boolean
  idOf(number: number): string
}

export const HEADER = /^headers\.(.+)$/s
const UNIQUE = /(\b|_)(u?u?id|key|number|email|transaction)$/i
/** A date, a time, a fraction, a URL, or a constant such as `EUR`. A program could not read it with an id in it. */
const HAS_FORMAT = /^\d{4}-\d\d-\d\d|^\d\d?:\d\d|^-?\d+(\.\d+)+$|:\/\/|^[A-Z_]+$/

/** A field of the value comes before the key or a header of the same name. Undefined if the record has no such field. */
export function pathOf(record: SavedRecord, field: string): Path | undefined {
  const steps = stepsOf(field)
  const header = record.headers.findLastIndex(({ key }) => field === `headers.${key}`)
  const isWhole = steps[0] === 'key' || (steps[0] === 'value' && steps.length > 1 && record.form === 'record' && !('value' in record.value))
  const paths = [['value', field], ['value', ...steps], ['headers', String(header), 'value'], ...(isWhole ? [steps] : [])]
  const path = paths.find(each => valueAt(record, each) !== undefined)
  const found = path && valueAt(record, path)
  // Avro's own JSON wraps the value of a union in the name of its type.
  const branch = isMembers(found) ? /^(string|int|long)$/.exec(Object.keys(found).join())?.[0] : undefined
  return branch === undefined ? path : [...path!, branch]
}

/** @throws SampleError if the field cannot hold an id */
export function slotAt(record: SavedRecord, { field, path }: Pick<Slot, 'field' | 'path'>, rules: IdRules): Slot {
  const [given, old] = [valueAt(record, path), idAt(record, path)]
  if (old === undefined)
    throw new SampleError(`the field ${plainText(field)} is ${plainText(stringify(given)!)}: an id must be a number or a string`)
  const form = given === old ? fittingForm(old, id => path[0] !== 'value' || rules(path.slice(1), id)) : String
  return { field, path, old, idOf: form ?? (number => textId(old, number)), isFit: form !== undefined }
}

/** Undefined if the field has neither a number nor a text. */
export function idAt(record: SavedRecord, path: Path): string | undefined {
  const [given, binary] = [valueAt(record, path), binaryAt(record, path)]
  if (binary !== undefined) return String(binary.length === 4 ? binary.readInt32BE() : binary.readBigInt64BE())
  return typeof given === 'string' || isLosslessNumber(given) ? String(given) : undefined
}

/** Returns a copy with a new id of the same type in the slot. */
export function filled(record: SavedRecord, { path, idOf }: Slot, number: number): SavedRecord {
  const binary = binaryAt(record, path)?.fill(0)
  binary?.writeInt32BE(number, binary.length - 4)
  const plain = isLosslessNumber(valueAt(record, path)) ? new LosslessNumber(String(number)) : idOf(number)
  return replaced(record, path, binary === undefined ? plain : { base64: binary.toString('base64') }) as SavedRecord
}

/** The bytes of a key or a header as Java's `IntegerSerializer` or `LongSerializer` writes it. Those of a small number are saved as text. */
function binaryAt(record: SavedRecord, path: Path): Buffer | undefined {
  const given = path.join() === 'key' || path[0] === 'headers' ? valueAt(record, path) : undefined
  const isBinary = typeof given === 'string' ? given.charCodeAt(0) < 0x20 : isMembers(given) && 'base64' in given
  const bytes = isBinary ? bytesOf(given)! : undefined
  return bytes?.length === 4 || bytes?.length === 8 ? bytes : undefined
}

/** The fields of the value that an id would not spoil. */
export function candidatesOf(record: SavedRecord, path: Path = ['value']): string[] {
  const inner = opened(valueAt(record, path))
  if (isMembers(inner)) return Object.keys(inner).flatMap(name => candidatesOf(record, [...path, name]))
  const [id, field] = [idAt(record, path), path.slice(1).join('.')]
  return inner !== undefined || id === undefined || HAS_FORMAT.test(id) || pathOf(record, field) === undefined ? [] : [field]
}

export const looksUnique = (field: string): boolean => UNIQUE.test(field.replace(/(?<=[a-z])(?=[A-Z])/g, '_'))

/** A sentence for a record that lacks the field. */
export function adviceOn(record: SavedRecord, field: string, option: '--id' | '--entity'): string {
  if (record.form === 'unknown export') return 'If the line is a saved record, keep only its "key", "value" and "headers"'
  const fields = candidatesOf(record)
  const unique = fields.filter(looksUnique)
  const likely = nearestName(field, looksUnique(field) ? unique : fields) ?? unique.find(each => /id$/i.test(each))
  if (likely !== undefined) return `Did you mean ${option} ${plainText(likely)}?`
  if (fields.length === 0) return `No field of the value can hold an id, but ${option} also takes key or headers.NAME`
  return `${option} names one of: ${some((unique.length > 0 ? unique : fields).map(plainText))}`
}

export function stepsOf(field: string): string[] {
  return field.replace(/^\$(?=[.[])/, '').match(/[^.[\]]+/g) ?? [field]
}

export function valueAt(record: SavedRecord, path: Path): unknown {
  return path.reduce<unknown>((outer, step) => Object.getOwnPropertyDescriptor(opened(outer) ?? {}, step)?.value, record)
}

function replaced(outer: unknown, [step, ...rest]: Path, id: unknown): unknown {
  if (step === undefined) return id
  const members = opened(outer)!
  const change = { [step]: replaced(members[step], rest, id) }
  const copy = Array.isArray(members) ? Object.assign([...members], change) : { ...members, ...change }
  return typeof outer === 'string' ? stringify(copy) : copy
}

/** The members of an object or a list, also if a text holds it. */
function opened(value: unknown): Members | undefined {
  const inner = typeof value === 'string' ? jsonIn(value) : value
  return isMembers(inner) || Array.isArray(inner) ? (inner as Members) : undefined
}
