// Completes a file descriptor whose names are those of its text: types get their full names, and options their values.
import { create, createFileRegistry, type DescMessage, type FileRegistry } from '@bufbuild/protobuf'
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import {
  type DescriptorProto,
  EnumOptionsSchema,
  EnumValueOptionsSchema,
  ExtensionRangeOptionsSchema,
  type FieldDescriptorProto,
  FieldOptionsSchema,
  type FileDescriptorProto,
  FileDescriptorSetSchema,
  FileOptionsSchema,
  MessageOptionsSchema,
  MethodOptionsSchema,
  OneofOptionsSchema,
  ServiceOptionsSchema,
  FieldDescriptorProto_Type as Type,
  type UninterpretedOption,
} from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError } from '../format.ts'
import { checkFile } from './checks.ts'
import type { Options } from './option-source.ts'
import { optionValue } from './option-source.ts'
import { join, type SymbolKind, Symbols } from './symbols.ts'
import { Extensions, readFields } from './text-format.ts'
import { Tokens } from './tokens.ts'

/**
 * Gives types their full names, and Protobuf's own options their values. Changes `file` in place.
 * @param imports  the complete files that it imports, and those that they import, each after its own imports
 * @returns the names that the file can use
 * @throws InvalidSchemaError if a name is unknown, or a rule of the language is broken
 */
export function link(file: FileDescriptorProto, imports: readonly FileDescriptorProto[]): Symbols {
  const symbols = new Symbols()
  for (const visible of visibleFrom(file, imports)) symbols.addFile(visible)
  symbols.addFile(file)
  nameTypes(file, symbols)
  interpretOptions(file, symbols, undefined)
  checkFile(file)
  return symbols
}

/** Gives options that are extensions their values. Changes the linked `file` in place. */
export function linkExtensions(file: FileDescriptorProto, imports: readonly FileDescriptorProto[], symbols: Symbols): FileRegistry {
  const registry = registryOf([...imports, file])
  interpretOptions(file, symbols, registry)
  return registry
}

function registryOf(files: readonly FileDescriptorProto[]): FileRegistry {
  try {
    return createFileRegistry(create(FileDescriptorSetSchema, { file: [...files] }))
  } catch (error) {
    throw new InvalidSchemaError((error as Error).message || 'the descriptor contradicts itself', { cause: error })
  }
}

/** Files whose names a file may use: those it imports, and their public imports. */
function visibleFrom(file: FileDescriptorProto, imports: readonly FileDescriptorProto[]): ReadonlySet<FileDescriptorProto> {
  const byPath = new Map(imports.map(each => [each.name, each]))
  const visible = new Set<FileDescriptorProto>()
  const open = [...file.dependency, ...file.optionDependency]
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    const found = byPath.get(path)!
    if (visible.has(found)) continue
    visible.add(found)
    for (const index of found.publicDependency) open.push(found.dependency[index]!)
  }
  return visible
}

function nameTypes(file: FileDescriptorProto, symbols: Symbols): void {
  const find = (name: string, scope: string, place: string, ...wanted: SymbolKind[]): string => {
    const found = symbols.find(name, scope, wanted)
    if (found === undefined) throw new InvalidSchemaError(`${place}: there is no ${wanted.join(' or ')} "${name}" here or in an import`)
    return found
  }
  const nameField = (field: FieldDescriptorProto, scope: string): void => {
    const place = join(scope, field.name)
    if (field.extendee !== '') field.extendee = `.${find(field.extendee, scope, place, 'message')}`
    if (field.typeName === '') return
    const type = find(field.typeName, scope, place, 'message', 'enum')
    field.typeName = `.${type}`
    if (symbols.kindOf(type) === 'enum') field.type = Type.ENUM
    else if (field.type !== Type.GROUP) field.type = Type.MESSAGE
    // The values of an enum stand beside it.
    const isValue =
      field.type === Type.ENUM && symbols.kindOf(join(type.slice(0, Math.max(type.lastIndexOf('.'), 0)), field.defaultValue)) === 'other'
    if (field.defaultValue !== '' && !isValue) throw new InvalidSchemaError(`${place}: "${field.defaultValue}" is not a value of "${type}"`)
  }
  const nameMessage = (message: DescriptorProto, scope: string): void => {
    const inside = join(scope, message.name)
    for (const field of [...message.field, ...message.extension]) nameField(field, inside)
    for (const nested of message.nestedType) nameMessage(nested, inside)
  }
  for (const message of file.messageType) nameMessage(message, file.package)
  for (const field of file.extension) nameField(field, file.package)
  for (const service of file.service)
    for (const method of service.method) {
      const place = join(join(file.package, service.name), method.name)
      method.inputType = `.${find(method.inputType, file.package, place, 'message')}`
      method.outputType = `.${find(method.outputType, file.package, place, 'message')}`
    }
}

/**
 * Gives options their values. Without a registry, only those that Protobuf itself defines.
 * An unknown option stays as it is, as in Confluent's server: no data depends on it.
 */
function interpretOptions(file: FileDescriptorProto, symbols: Symbols, registry: FileRegistry | undefined): void {
  forEachOptions(file, (options, schema, scope) => {
    const extensions = new Extensions(name => registry?.getExtension(symbols.find(name, scope, ['extension']) ?? ''))
    const message = reflect(schema, options)
    options.uninterpretedOption = options.uninterpretedOption.filter(option => {
      const [{ namePart, isExtension }] = option.name as [UninterpretedOption['name'][number]]
      const isKnown = isExtension ? extensions.find(namePart) !== undefined : schema.fields.some(({ name }) => name === namePart)
      if (isKnown) readOption(option, message, extensions, scope)
      return !isKnown
    })
    extensions.store()
  })
}

function readOption(option: UninterpretedOption, message: ReflectMessage, extensions: Extensions, scope: string): void {
  try {
    readFields(new Tokens(asField(option)), message, extensions)
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    const name = option.name.map(({ namePart }) => namePart).join('.')
    // The place in the message is one in the text that was made of the option.
    throw new InvalidSchemaError(
      `${scope === '' ? '' : `${scope}: `}option "${name}": ${error.message.replace(/^line \d+, column \d+: /, '')}`,
      { cause: error },
    )
  }
}

/** The option `(a.b).c = 5` is the field `[a.b] { c: 5 }` of the options. */
function asField({ name, ...value }: UninterpretedOption): string {
  const names = name.map(({ namePart, isExtension }) => (isExtension ? `[${namePart.replace(/^\./, '')}]` : namePart))
  return `${names.join(' { ')}: ${optionValue(value)}${' }'.repeat(names.length - 1)}`
}

type Visit = (options: Options, schema: DescMessage, scope: string) => void

function forEachOptions(file: FileDescriptorProto, visit: Visit): void {
  const maybeVisit = (owner: { readonly options?: Options | undefined }, schema: DescMessage, scope: string): void => {
    if (owner.options !== undefined) visit(owner.options, schema, scope)
  }
  const visitEnum = (type: DescriptorProto['enumType'][number], scope: string): void => {
    maybeVisit(type, EnumOptionsSchema, scope)
    for (const value of type.value) maybeVisit(value, EnumValueOptionsSchema, scope)
  }
  const visitMessage = (message: DescriptorProto, scope: string): void => {
    const inside = join(scope, message.name)
    maybeVisit(message, MessageOptionsSchema, inside)
    for (const field of [...message.field, ...message.extension]) maybeVisit(field, FieldOptionsSchema, inside)
    for (const oneof of message.oneofDecl) maybeVisit(oneof, OneofOptionsSchema, inside)
    for (const range of message.extensionRange) maybeVisit(range, ExtensionRangeOptionsSchema, inside)
    for (const type of message.enumType) visitEnum(type, inside)
    for (const nested of message.nestedType) visitMessage(nested, inside)
  }
  maybeVisit(file, FileOptionsSchema, file.package)
  for (const message of file.messageType) visitMessage(message, file.package)
  for (const type of file.enumType) visitEnum(type, file.package)
  for (const field of file.extension) maybeVisit(field, FieldOptionsSchema, file.package)
  for (const service of file.service) {
    maybeVisit(service, ServiceOptionsSchema, file.package)
    for (const method of service.method) maybeVisit(method, MethodOptionsSchema, file.package)
  }
}
