// Rules of the Protobuf language beyond its grammar and its names.
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FileDescriptorProto,
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
} from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError } from '../format.ts'
import { MAX_FIELD_NUMBER, oneofIndex } from './language.ts'
import { join } from './symbols.ts'

/** @throws InvalidSchemaError with the name of the message or enum */
export function checkFile(file: FileDescriptorProto): void {
  const isProto3 = file.syntax === 'proto3'
  for (const message of file.messageType) checkMessage(message, file.package, isProto3)
  for (const type of file.enumType) checkEnum(type, file.package, isProto3)
}

function checkMessage(message: DescriptorProto, scope: string, isProto3: boolean): void {
  const name = join(scope, message.name)
  const ranges = [
    ...message.reservedRange.map(range => ({ ...range, use: 'reserved' })),
    ...message.extensionRange.map(range => ({ ...range, use: 'for extensions' })),
    { start: 19_000, end: 20_000, use: 'reserved for Protobuf itself' },
  ].sort((a, b) => a.start - b.start)
  for (const [index, range] of ranges.entries()) {
    if (range.start < 1 || range.end <= range.start)
      throw new InvalidSchemaError(`${name}: a range from ${range.start} to ${range.end - 1}`)
    const before = ranges[index - 1]
    // protoc too allows ranges that reach across its own numbers.
    if (before !== undefined && before.end > range.start && before.start !== 19_000 && range.start !== 19_000)
      throw new InvalidSchemaError(`${name}: two ranges have the number ${range.start}`)
  }
  const reservedNames = new Set(message.reservedName)
  const fields = [...message.field].sort((a, b) => a.number - b.number)
  let next = 0
  for (const [index, field] of fields.entries()) {
    const place = `${name}.${field.name}`
    if (field.number < 1 || field.number > MAX_FIELD_NUMBER) throw new InvalidSchemaError(`${place}: ${field.number} is not a field number`)
    if (fields[index - 1]?.number === field.number)
      throw new InvalidSchemaError(`${place}: the field "${fields[index - 1]!.name}" has the number ${field.number} too`)
    while (next < ranges.length && ranges[next]!.end <= field.number) next++
    const range = ranges[next]
    if (range !== undefined && range.start <= field.number)
      throw new InvalidSchemaError(`${place}: the number ${field.number} is ${range.use}`)
    if (reservedNames.has(field.name)) throw new InvalidSchemaError(`${place}: the name is reserved`)
    if ((oneofIndex(field) ?? 0) < 0 || (oneofIndex(field) ?? 0) >= Math.max(message.oneofDecl.length, 1))
      throw new InvalidSchemaError(`${place}: the oneof does not exist`)
    if (field.label === Label.REPEATED && field.defaultValue !== '')
      throw new InvalidSchemaError(`${place}: a repeated field cannot have a default value`)
    if (isProto3 && (field.label === Label.REQUIRED || field.type === Type.GROUP))
      throw new InvalidSchemaError(`${place}: proto3 has neither required fields nor groups`)
  }
  // Older versions of Confluent's serializer write maps in this form.
  if (message.options?.mapEntry && fields.map(({ number }) => number).join() !== '1,2')
    throw new InvalidSchemaError(`${name}: a map entry must have a key with number 1 and a value with number 2`)
  for (const nested of message.nestedType) checkMessage(nested, name, isProto3)
  for (const type of message.enumType) checkEnum(type, name, isProto3)
}

function checkEnum(type: EnumDescriptorProto, scope: string, isProto3: boolean): void {
  const name = join(scope, type.name)
  if (type.value.length === 0) throw new InvalidSchemaError(`${name}: an enum must have at least one value`)
  if (isProto3 && type.value[0]!.number !== 0) throw new InvalidSchemaError(`${name}: the first value of an enum must be 0 in proto3`)
  const names = new Map<number, string>()
  const reservedNames = new Set(type.reservedName)
  const ranges = [...type.reservedRange].sort((a, b) => a.start - b.start)
  for (const value of type.value) {
    const other = names.get(value.number)
    if (other !== undefined && !type.options?.allowAlias)
      throw new InvalidSchemaError(`${name}: "${other}" and "${value.name}" are both ${value.number}, without the option allow_alias`)
    names.set(value.number, value.name)
    if (reservedNames.has(value.name)) throw new InvalidSchemaError(`${name}: the name "${value.name}" is reserved`)
  }
  let next = 0
  for (const number of [...names.keys()].sort((a, b) => a - b)) {
    while (next < ranges.length && ranges[next]!.end < number) next++
    const range = ranges[next]
    if (range !== undefined && range.start <= number) throw new InvalidSchemaError(`${name}: the number ${number} is reserved`)
  }
}
