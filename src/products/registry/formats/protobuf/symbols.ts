// The names that a Protobuf file declares, and the rules by which a name in its text finds one of them.
// Source: DescriptorBuilder::LookupSymbol in google/protobuf/descriptor.cc.
import type { DescriptorProto, EnumDescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError } from '../format.ts'
import { MAX_DEPTH } from './language.ts'

export type SymbolKind = 'package' | 'message' | 'enum' | 'extension' | 'other'

/** Kinds that have names inside. */
const OUTER: ReadonlySet<SymbolKind> = new Set(['package', 'message', 'enum'])
const MAX_PACKAGE_PARTS = 100

export class Symbols {
  readonly #kinds = new Map<string, SymbolKind>()
  /** Results of looking names up in a package, by package and name. */
  readonly #found = new Map<string, string | undefined>()

  /** @throws InvalidSchemaError if a name is taken */
  addFile(file: FileDescriptorProto): void {
    if (file.package.split('.').length > MAX_PACKAGE_PARTS)
      throw new InvalidSchemaError(`the name of the package has more than ${MAX_PACKAGE_PARTS} parts`)
    for (let end = file.package.indexOf('.'); end !== -1; end = file.package.indexOf('.', end + 1))
      this.#addPackage(file.package.slice(0, end))
    if (file.package !== '') this.#addPackage(file.package)
    for (const message of file.messageType) this.#addMessage(file.package, message, 1)
    for (const type of file.enumType) this.#addEnum(file.package, type)
    for (const { name } of file.extension) this.#add(file.package, name, 'extension')
    for (const service of file.service) {
      this.#add(file.package, service.name, 'other')
      for (const { name } of service.method) this.#add(`${file.package}.${service.name}`, name, 'other')
    }
  }

  kindOf(fullName: string): SymbolKind | undefined {
    return this.#kinds.get(fullName)
  }

  /**
   * @param name    as in the text; with a dot at its start it is a full name
   * @param scope   full name of the message around it, or the package
   * @param wanted  kinds that it may be
   * @returns the full name
   */
  find(name: string, scope: string, wanted: readonly SymbolKind[]): string | undefined {
    const isWanted = (fullName: string): boolean => wanted.includes(this.#kinds.get(fullName)!)
    if (name.startsWith('.')) return isWanted(name.slice(1)) ? name.slice(1) : undefined
    const key = `${scope} ${name} ${wanted[0]}`
    if (this.#found.has(key)) return this.#found.get(key)
    const [first] = name.split('.', 1) as [string]
    let found: string | undefined
    for (let outer = scope; ; outer = outer.slice(0, Math.max(outer.lastIndexOf('.'), 0))) {
      const candidate = join(outer, first)
      const kind = this.#kinds.get(candidate)
      if (first === name ? isWanted(candidate) : kind !== undefined && OUTER.has(kind)) {
        // The innermost name decides, even if the rest is not in it.
        const fullName = join(outer, name)
        found = isWanted(fullName) ? fullName : undefined
        break
      }
      if (outer === '') break
    }
    this.#found.set(key, found)
    return found
  }

  #addMessage(scope: string, message: DescriptorProto, depth: number): void {
    if (depth > MAX_DEPTH) throw new InvalidSchemaError(`messages are nested more than ${MAX_DEPTH} deep`)
    this.#add(scope, message.name, 'message')
    const inside = join(scope, message.name)
    for (const { name } of [...message.field, ...message.oneofDecl]) this.#add(inside, name, 'other')
    for (const { name } of message.extension) this.#add(inside, name, 'extension')
    for (const nested of message.nestedType) this.#addMessage(inside, nested, depth + 1)
    for (const type of message.enumType) this.#addEnum(inside, type)
  }

  #addEnum(scope: string, type: EnumDescriptorProto): void {
    this.#add(scope, type.name, 'enum')
    // As in C++, the values of an enum stand beside it.
    for (const { name } of type.value) this.#add(scope, name, 'other')
  }

  #addPackage(name: string): void {
    if ((this.#kinds.get(name) ?? 'package') !== 'package') throw new InvalidSchemaError(`"${name}" is a package and something else`)
    this.#kinds.set(name, 'package')
  }

  #add(scope: string, name: string, kind: SymbolKind): void {
    if (!/^[A-Za-z_]\w*$/.test(name)) throw new InvalidSchemaError(`"${name.slice(0, 100)}" in "${scope}" is not a valid name`)
    const fullName = join(scope, name)
    if (this.#kinds.has(fullName)) throw new InvalidSchemaError(`"${fullName}" is defined twice`)
    this.#kinds.set(fullName, kind)
  }
}

export function join(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`
}
