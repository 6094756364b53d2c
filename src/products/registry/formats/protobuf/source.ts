// Reads Protobuf source text into a file descriptor as the first half of protoc does: types are named as in the text, and options wait in
// `uninterpretedOption` until the imports are known (link.ts).
// Source: https://protobuf.dev/reference/protobuf/edition-2023-spec, google/protobuf/compiler/parser.cc.
import { create } from '@bufbuild/protobuf'
import type { GenMessage } from '@bufbuild/protobuf/codegenv2'
import {
  type DescriptorProto,
  DescriptorProto_ExtensionRangeSchema,
  DescriptorProto_ReservedRangeSchema,
  DescriptorProtoSchema,
  Edition,
  type EnumDescriptorProto,
  EnumDescriptorProto_EnumReservedRangeSchema,
  EnumDescriptorProtoSchema,
  EnumOptionsSchema,
  EnumValueDescriptorProtoSchema,
  EnumValueOptionsSchema,
  ExtensionRangeOptionsSchema,
  type FieldDescriptorProto,
  FieldDescriptorProtoSchema,
  FieldOptionsSchema,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileOptionsSchema,
  FieldDescriptorProto_Label as Label,
  MessageOptionsSchema,
  MethodDescriptorProtoSchema,
  MethodOptionsSchema,
  OneofDescriptorProtoSchema,
  OneofOptionsSchema,
  type ServiceDescriptorProto,
  ServiceDescriptorProtoSchema,
  ServiceOptionsSchema,
  SymbolVisibility,
  FieldDescriptorProto_Type as Type,
} from '@bufbuild/protobuf/wkt'
import { entryName, jsonName, MAX_DEPTH, MAX_FIELD_NUMBER, MAX_INT32, MIN_INT32, SCALARS } from './language.ts'
import { numberText, type Options, readOption, readOptionList } from './option-source.ts'
import { Tokens } from './tokens.ts'

const EDITIONS: ReadonlyMap<string, Edition> = new Map([
  ['2023', Edition.EDITION_2023],
  ['2024', Edition.EDITION_2024],
])

/** @throws InvalidSchemaError with line and column if the text is not in Protobuf's language */
export function readSource(text: string): FileDescriptorProto {
  return new SourceReader(text).readFile()
}

/** The place that fields, messages and enums are added to. */
interface Scope {
  readonly fields: FieldDescriptorProto[]
  readonly messages: DescriptorProto[]
  readonly depth: number
}

class SourceReader {
  readonly #tokens: Tokens
  #syntax = 'proto2'

  constructor(text: string) {
    this.#tokens = new Tokens(text)
  }

  readFile(): FileDescriptorProto {
    const tokens = this.#tokens
    const file = create(FileDescriptorProtoSchema)
    this.#readSyntax(file)
    while (tokens.next.kind !== 'end') {
      if (tokens.maybeTake(';')) continue
      const statement = tokens.next
      switch (tokens.takeName()) {
        case 'package':
          if (file.package !== '') tokens.fail('the file has two packages', statement)
          file.package = this.#readPath()
          tokens.expect(';')
          break
        case 'import':
          this.#readImport(file)
          break
        case 'option':
          file.options = this.#readOption(FileOptionsSchema, file.options)
          break
        case 'message':
          file.messageType.push(this.#readMessage(1))
          break
        case 'enum':
          file.enumType.push(this.#readEnum())
          break
        case 'export':
        case 'local':
          if (this.#syntax !== 'editions') tokens.fail('only editions have "export" and "local"', statement)
          this.#readVisible(statement.text, file.messageType, file.enumType, 1)
          break
        case 'extend':
          this.#readExtend({ fields: file.extension, messages: file.messageType, depth: 0 })
          break
        case 'service':
          file.service.push(this.#readService())
          break
        default:
          tokens.fail('expected a statement such as "message"', statement)
      }
    }
    return file
  }

  #readSyntax(file: FileDescriptorProto): void {
    const tokens = this.#tokens
    while (tokens.maybeTake(';'));
    const keyword = tokens.next.text
    if (keyword !== 'syntax' && keyword !== 'edition') return
    tokens.take()
    tokens.expect('=')
    const version = tokens.next
    const name = tokens.takeText()
    if (keyword === 'edition') {
      file.edition =
        EDITIONS.get(name) ?? tokens.fail(`the edition "${name}" is not known; there are ${[...EDITIONS.keys()].join(', ')}`, version)
      this.#syntax = 'editions'
    } else {
      if (name !== 'proto2' && name !== 'proto3') tokens.fail('the syntax is neither "proto2" nor "proto3"', version)
      this.#syntax = name
    }
    // protoc leaves the default out.
    if (this.#syntax !== 'proto2') file.syntax = this.#syntax
    tokens.expect(';')
  }

  #readImport(file: FileDescriptorProto): void {
    const tokens = this.#tokens
    if (this.#syntax === 'editions' && tokens.maybeTake('option')) file.optionDependency.push(tokens.takeText())
    else {
      if (tokens.maybeTake('public')) file.publicDependency.push(file.dependency.length)
      else if (tokens.maybeTake('weak')) file.weakDependency.push(file.dependency.length)
      file.dependency.push(tokens.takeText())
    }
    tokens.expect(';')
  }

  #readVisible(visibility: string, messages: DescriptorProto[], enums: EnumDescriptorProto[], depth: number): void {
    const kind = this.#tokens.next
    const type = this.#tokens.maybeTake('message')
      ? this.#readMessage(depth)
      : this.#tokens.maybeTake('enum')
        ? this.#readEnum()
        : undefined
    if (type === undefined) this.#tokens.fail('expected "message" or "enum"', kind)
    type.visibility = visibility === 'export' ? SymbolVisibility.VISIBILITY_EXPORT : SymbolVisibility.VISIBILITY_LOCAL
    if (type.$typeName === 'google.protobuf.DescriptorProto') messages.push(type)
    else enums.push(type)
  }

  #readMessage(depth: number): DescriptorProto {
    const message = create(DescriptorProtoSchema, { name: this.#tokens.takeName() })
    this.#readMessageBody(message, depth)
    return message
  }

  #readMessageBody(message: DescriptorProto, depth: number): void {
    const tokens = this.#tokens
    if (depth > MAX_DEPTH) tokens.fail(`messages are nested more than ${MAX_DEPTH} deep`)
    const scope: Scope = { fields: message.field, messages: message.nestedType, depth }
    tokens.expect('{')
    while (!tokens.maybeTake('}')) {
      if (tokens.maybeTake(';')) continue
      if (tokens.maybeTake('message')) message.nestedType.push(this.#readMessage(depth + 1))
      else if (tokens.maybeTake('enum')) message.enumType.push(this.#readEnum())
      else if (tokens.maybeTake('option')) message.options = this.#readOption(MessageOptionsSchema, message.options)
      else if (tokens.maybeTake('oneof')) this.#readOneof(message, scope)
      else if (tokens.maybeTake('extend')) this.#readExtend({ ...scope, fields: message.extension })
      else if (tokens.maybeTake('extensions')) this.#readExtensionRanges(message)
      else if (tokens.maybeTake('reserved')) this.#readReserved(message, MAX_FIELD_NUMBER, 1)
      else if (this.#syntax === 'editions' && (tokens.next.text === 'export' || tokens.next.text === 'local'))
        this.#readVisible(tokens.take().text, message.nestedType, message.enumType, depth + 1)
      else this.#readField(scope, this.#readLabel())
    }
    // As in protoc: proto3 `optional` is a oneof of its own, after all others.
    const optional = message.field.filter(field => field.proto3Optional)
    if (optional.length === 0) return
    const names = new Set([...message.field, ...message.oneofDecl].map(({ name }) => name))
    for (const field of optional) {
      let name = field.name.startsWith('_') ? field.name : `_${field.name}`
      while (names.has(name)) name = `X${name}`
      names.add(name)
      field.oneofIndex = message.oneofDecl.push(create(OneofDescriptorProtoSchema, { name })) - 1
    }
  }

  #readLabel(): Label | undefined {
    const tokens = this.#tokens
    const label = tokens.next
    if (tokens.maybeTake('repeated')) return Label.REPEATED
    if (tokens.maybeTake('optional')) {
      if (this.#syntax === 'editions') tokens.fail('editions have no "optional"; use option features.field_presence', label)
      return Label.OPTIONAL
    }
    if (!tokens.maybeTake('required')) return undefined
    if (this.#syntax !== 'proto2') tokens.fail('only proto2 has "required"', label)
    return Label.REQUIRED
  }

  /** Reads a field after its label. */
  #readField(scope: Scope, label: Label | undefined, oneofIndex?: number): void {
    const tokens = this.#tokens
    const start = tokens.next
    if (start.kind !== 'name' && start.text !== '.') tokens.fail('expected a field')
    const type = this.#readPath()
    if (type === 'map' && tokens.next.text === '<') {
      if (label !== undefined || oneofIndex !== undefined) tokens.fail('a map cannot have a label or be in a oneof', start)
      this.#readMap(scope)
      return
    }
    if (label === undefined && oneofIndex === undefined && this.#syntax === 'proto2')
      tokens.fail('expected "required", "optional" or "repeated"', start)
    const name = tokens.takeName()
    const field = create(FieldDescriptorProtoSchema, { name, label: label ?? Label.OPTIONAL })
    if (oneofIndex !== undefined) field.oneofIndex = oneofIndex
    if (label === Label.OPTIONAL && this.#syntax === 'proto3') field.proto3Optional = true
    tokens.expect('=')
    field.number = this.#readInteger(1, MAX_FIELD_NUMBER)
    if (type === 'group') {
      if (this.#syntax !== 'proto2') tokens.fail('only proto2 has groups', start)
      if (!/^[A-Z]/.test(name)) tokens.fail('the name of a group must start with a capital letter', start)
      field.name = name.toLowerCase()
      field.type = Type.GROUP
      field.typeName = name
    } else setType(field, type)
    field.jsonName = jsonName(field.name)
    this.#readFieldOptions(field)
    scope.fields.push(field)
    if (type !== 'group') {
      tokens.expect(';')
      return
    }
    const group = create(DescriptorProtoSchema, { name })
    this.#readMessageBody(group, scope.depth + 1)
    scope.messages.push(group)
  }

  #readMap(scope: Scope): void {
    const tokens = this.#tokens
    tokens.expect('<')
    const keyToken = tokens.next
    const keyType = tokens.takeName()
    if (!SCALARS.has(keyType) || /^(float|double|bytes)$/.test(keyType))
      tokens.fail('a map key must be a string, a bool or an integer', keyToken)
    tokens.expect(',')
    const valueType = this.#readPath()
    tokens.expect('>')
    const field = create(FieldDescriptorProtoSchema, { name: tokens.takeName(), label: Label.REPEATED })
    tokens.expect('=')
    field.number = this.#readInteger(1, MAX_FIELD_NUMBER)
    const entry = entryName(field.name)
    field.type = Type.MESSAGE
    field.typeName = entry
    field.jsonName = jsonName(field.name)
    this.#readFieldOptions(field)
    tokens.expect(';')
    scope.fields.push(field)
    const [key, value] = ['key', 'value'].map((name, index) =>
      create(FieldDescriptorProtoSchema, { name, jsonName: name, number: index + 1, label: Label.OPTIONAL }),
    )
    setType(key!, keyType)
    setType(value!, valueType)
    scope.messages.push(create(DescriptorProtoSchema, { name: entry, field: [key!, value!], options: { mapEntry: true } }))
  }

  #readFieldOptions(field: FieldDescriptorProto): void {
    const options = readOptionList(this.#tokens, FieldOptionsSchema, {
      default: () => {
        if (this.#syntax === 'proto3') this.#tokens.fail('proto3 has no default values')
        field.defaultValue = this.#readDefault(field.type)
      },
      json_name: () => {
        field.jsonName = this.#tokens.takeText()
      },
    })
    if (options !== undefined) field.options = options
  }

  /** The value as a descriptor has it: numbers in decimal, escapes only in bytes. */
  #readDefault(type: Type | undefined): string {
    const tokens = this.#tokens
    if (type === Type.STRING) return tokens.takeText()
    if (type === Type.BYTES) return tokens.takeString().replace(/[^ -~]|["'\\]/g, escapeByte)
    const sign = tokens.maybeTake('-') ? '-' : ''
    const value = tokens.take()
    if (value.kind === 'name') return sign + value.text
    if (value.kind === 'integer') return sign + (/^0[0-7]+$/.test(value.text) ? BigInt(`0o${value.text}`) : BigInt(value.text))
    if (value.kind === 'float') return decimal(Number(sign + value.text.replace(/f$/i, '')), type === Type.FLOAT)
    return tokens.fail('expected a default value', value)
  }

  #readOneof(message: DescriptorProto, scope: Scope): void {
    const tokens = this.#tokens
    const oneof = create(OneofDescriptorProtoSchema, { name: tokens.takeName() })
    const index = message.oneofDecl.push(oneof) - 1
    const before = message.field.length
    tokens.expect('{')
    while (!tokens.maybeTake('}')) {
      if (tokens.maybeTake(';')) continue
      if (tokens.maybeTake('option')) oneof.options = this.#readOption(OneofOptionsSchema, oneof.options)
      else this.#readField(scope, undefined, index)
    }
    if (message.field.length === before) tokens.fail(`the oneof "${oneof.name}" has no field`)
  }

  #readExtend(scope: Scope): void {
    const tokens = this.#tokens
    const extendee = this.#readPath()
    tokens.expect('{')
    while (!tokens.maybeTake('}')) {
      if (tokens.maybeTake(';')) continue
      const before = scope.fields.length
      this.#readField(scope, this.#readLabel())
      for (const field of scope.fields.slice(before)) field.extendee = extendee
    }
  }

  #readExtensionRanges(message: DescriptorProto): void {
    if (this.#syntax === 'proto3') this.#tokens.fail('proto3 has no extension ranges')
    const ranges = this.#readRanges(1, MAX_FIELD_NUMBER)
    const options = readOptionList(this.#tokens, ExtensionRangeOptionsSchema)
    this.#tokens.expect(';')
    for (const { start, end } of ranges)
      message.extensionRange.push(create(DescriptorProto_ExtensionRangeSchema, { start, end: end + 1, ...(options && { options }) }))
  }

  /** @param beyond  1 where the end of a range is exclusive in the descriptor (messages), 0 where it is not (enums) */
  #readReserved(type: DescriptorProto | EnumDescriptorProto, max: number, beyond: 0 | 1): void {
    const tokens = this.#tokens
    if (tokens.next.kind === 'string' || (this.#syntax === 'editions' && tokens.next.kind === 'name')) {
      do type.reservedName.push(tokens.next.kind === 'name' ? tokens.take().text : tokens.takeText())
      while (tokens.maybeTake(','))
    } else {
      const ranges = this.#readRanges(beyond === 1 ? 1 : MIN_INT32, max)
      if (type.$typeName === 'google.protobuf.DescriptorProto')
        for (const { start, end } of ranges)
          type.reservedRange.push(create(DescriptorProto_ReservedRangeSchema, { start, end: end + beyond }))
      else for (const { start, end } of ranges) type.reservedRange.push(create(EnumDescriptorProto_EnumReservedRangeSchema, { start, end }))
    }
    tokens.expect(';')
  }

  #readRanges(min: number, max: number): { start: number; end: number }[] {
    const ranges: { start: number; end: number }[] = []
    do {
      const start = this.#readInteger(min, max)
      const end = !this.#tokens.maybeTake('to') ? start : this.#tokens.maybeTake('max') ? max : this.#readInteger(min, max)
      if (end < start) this.#tokens.fail('a range ends before it starts')
      ranges.push({ start, end })
    } while (this.#tokens.maybeTake(','))
    return ranges
  }

  #readEnum(): EnumDescriptorProto {
    const tokens = this.#tokens
    const type = create(EnumDescriptorProtoSchema, { name: tokens.takeName() })
    tokens.expect('{')
    while (!tokens.maybeTake('}')) {
      if (tokens.maybeTake(';')) continue
      if (tokens.maybeTake('option')) type.options = this.#readOption(EnumOptionsSchema, type.options)
      else if (tokens.maybeTake('reserved')) this.#readReserved(type, MAX_INT32, 0)
      else {
        const name = tokens.takeName()
        tokens.expect('=')
        const number = this.#readInteger(MIN_INT32, MAX_INT32)
        const options = readOptionList(tokens, EnumValueOptionsSchema)
        tokens.expect(';')
        type.value.push(create(EnumValueDescriptorProtoSchema, { name, number, ...(options && { options }) }))
      }
    }
    if (type.value.length === 0) tokens.fail(`the enum "${type.name}" has no value`)
    return type
  }

  #readService(): ServiceDescriptorProto {
    const tokens = this.#tokens
    const service = create(ServiceDescriptorProtoSchema, { name: tokens.takeName() })
    tokens.expect('{')
    while (!tokens.maybeTake('}')) {
      if (tokens.maybeTake(';')) continue
      if (tokens.maybeTake('option')) service.options = this.#readOption(ServiceOptionsSchema, service.options)
      else service.method.push(this.#readMethod())
    }
    return service
  }

  #readMethod(): ServiceDescriptorProto['method'][number] {
    const tokens = this.#tokens
    tokens.expect('rpc')
    const name = tokens.takeName()
    const input = this.#readMessageOfMethod()
    tokens.expect('returns')
    const output = this.#readMessageOfMethod()
    const method = create(MethodDescriptorProtoSchema, { name, inputType: input.type, outputType: output.type })
    if (input.streaming) method.clientStreaming = true
    if (output.streaming) method.serverStreaming = true
    if (tokens.maybeTake(';')) return method
    tokens.expect('{')
    while (!tokens.maybeTake('}')) {
      if (tokens.maybeTake(';')) continue
      tokens.expect('option')
      method.options = this.#readOption(MethodOptionsSchema, method.options)
    }
    return method
  }

  #readMessageOfMethod(): { type: string; streaming: boolean } {
    this.#tokens.expect('(')
    const streaming = this.#tokens.maybeTake('stream')
    const type = this.#readPath()
    this.#tokens.expect(')')
    return { type, streaming }
  }

  /** A name with dots, as in the text. */
  #readPath(): string {
    const tokens = this.#tokens
    const parts = [tokens.maybeTake('.') ? '.' : '', tokens.takeName()]
    while (tokens.maybeTake('.')) parts.push('.', tokens.takeName())
    return parts.join('')
  }

  #readInteger(min: number, max: number): number {
    const start = this.#tokens.next
    const negative = min < 0 && this.#tokens.maybeTake('-')
    const token = this.#tokens.next
    const size =
      token.kind === 'integer' ? (/^0[0-7]+$/.test(token.text) ? Number.parseInt(token.text, 8) : Number(token.text)) : Number.NaN
    const value = negative ? -size : size
    if (!(value >= min && value <= max)) this.#tokens.fail(`expected an integer from ${min} to ${max}`, start)
    this.#tokens.take()
    return value + 0
  }

  #readOption<T extends Options>(schema: GenMessage<T>, options: T | undefined): T {
    const extended = readOption(this.#tokens, schema, options)
    this.#tokens.expect(';')
    return extended
  }
}

function setType(field: FieldDescriptorProto, type: string): void {
  const scalar = SCALARS.get(type)
  if (scalar !== undefined) field.type = scalar
  else field.typeName = type
}

/** The shortest text that gives the same number again. */
function decimal(value: number, isFloat: boolean): string {
  if (!isFloat) return numberText(value)
  const rounded = Math.fround(value)
  for (let digits = 6; digits < 9; digits++) {
    const short = Number(rounded.toPrecision(digits))
    if (Math.fround(short) === rounded) return numberText(short)
  }
  return numberText(Number(rounded.toPrecision(9)))
}

function escapeByte(byte: string): string {
  const known = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '"': '\\"', "'": "\\'", '\\': '\\\\' }[byte]
  return known ?? `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`
}
