// Finds every schema in a JSON document and in its references, checks it, and resolves `$ref`.
import { InvalidSchemaError, type Reference } from '../format.ts'
import { type Draft, draftOf, keywordsOf, type PlainShape, problemWith, type SchemaShape } from './keywords.ts'
import { compactJson } from './text.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/** A schema as it stands in a document. */
export interface Found {
  readonly value: JsonObject | boolean
  readonly draft: Draft
  /** JSON pointer with the name of the document, for people. */
  readonly place: string
  /** The URI against which its references are resolved. */
  readonly base: string
}

/** Ids may be relative, and then they need one. */
const NO_BASE = 'schema:///'

export class Documents {
  readonly root: Found
  readonly #byValue = new Map<JsonObject, Found>()
  /** Schemas with a URI of their own, and those with an anchor behind `#`. */
  readonly #byUri = new Map<string, Found>()

  /** @throws InvalidSchemaError if a schema in them is invalid, or a `$ref` leads nowhere */
  constructor(schema: string, references: readonly Reference[]) {
    const pending: Found[] = []
    this.root = this.#addDocument(schema, '', NO_BASE, pending)
    const names = new Set<string>()
    // References of references count too, and the nearest one has a name. A set can grow while it is read.
    const seen = new Set(references)
    for (const reference of seen) {
      for (const next of reference.references) seen.add(next)
      if (names.has(reference.name)) continue
      names.add(reference.name)
      const found = this.#addDocument(reference.schema, reference.name, resolve(reference.name, this.root.base), pending)
      this.#addUri(resolve(reference.name, NO_BASE), found)
      this.#addUri(found.base, found)
    }
    // A `$ref` can lead to a place that is no schema by itself, such as `#/components/schemas/A`, and so to more of them.
    for (const found of pending) for (const [keyword, target] of refsOf(found)) this.target(found, keyword, target, pending)
  }

  /** The schema at a place where the keywords say that there is one. */
  at(value: unknown, parent: Found, path: string): Found {
    return (
      (typeof value === 'object' ? this.#byValue.get(value as JsonObject) : undefined) ?? {
        ...parent,
        value: value as boolean,
        place: `${parent.place}/${path}`,
      }
    )
  }

  /** The schema to which a reference leads. */
  target(from: Found, keyword: string, target: string, pending: Found[] = []): Found {
    const fail = (reason: string): never => {
      throw new InvalidSchemaError(`${from.place}/${keyword}: ${reason}`)
    }
    const uri = resolve(target, from.base)
    const known = this.#byUri.get(uri)
    if (known !== undefined) return known
    const [resource, fragment = ''] = splitUri(uri)
    const start = this.#byUri.get(resource)
    if (start === undefined) return fail(`neither the schema nor a reference has the id or name "${shown(target)}"`)
    if (fragment === '') return start
    let value: unknown = start.value
    for (const step of fragment.startsWith('/') ? fragment.slice(1).split('/') : ['#']) {
      const key = unescapeStep(step)
      if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return fail(`there is no "${shown(target)}"`)
      value = (value as JsonObject)[key]
    }
    const found = typeof value === 'object' ? this.#byValue.get(value as JsonObject) : undefined
    if (found !== undefined) return found
    const place = `${start.place.slice(0, start.place.indexOf('#') + 1)}${fragment}`
    return this.#addSchema({ value: value as JsonObject, draft: start.draft, place, base: start.base }, pending)
  }

  #addDocument(schema: string, name: string, base: string, pending: Found[]): Found {
    const text = naming(name, () => compactJson(schema))
    const value = JSON.parse(text) as JsonObject
    const found = { value, draft: draftOf(value === null ? undefined : value['$schema']), place: `${name}#`, base }
    return this.#addSchema(found, pending)
  }

  /** Checks a schema with all that is inside, and finds their ids. */
  #addSchema(start: Found, pending: Found[]): Found {
    const open = [start]
    let first: Found | undefined
    for (const candidate of open) {
      const found = this.#withId(candidate)
      first ??= found
      checkSchema(found)
      if (typeof found.value === 'boolean') continue
      this.#byValue.set(found.value, found)
      pending.push(found)
      for (const [path, value] of checkKeywords(found)) open.push({ ...found, value: value as JsonObject, place: `${found.place}/${path}` })
    }
    return first!
  }

  #withId(found: Found): Found {
    const { value, draft } = found
    if (typeof value !== 'object' || value === null) return found
    const id = value[draft === 4 ? 'id' : '$id']
    // Before 2019-09 nothing beside a `$ref` counts. The id of the whole document still does, because references start there.
    const isAlone = draft < 2019 && typeof value['$ref'] === 'string' && !found.place.endsWith('#')
    const base = typeof id === 'string' && !isAlone && !id.startsWith('#') ? splitUri(resolve(id, found.base))[0] : found.base
    const owner = { ...found, base }
    if (base !== found.base || found.place.endsWith('#')) this.#addUri(base, owner)
    const anchors = [value['$anchor'], value['$dynamicAnchor'], typeof id === 'string' && id.startsWith('#') ? id.slice(1) : undefined]
    for (const anchor of anchors) if (typeof anchor === 'string') this.#addUri(`${base}#${anchor}`, owner)
    return owner
  }

  #addUri(uri: string, found: Found): void {
    if (!this.#byUri.has(uri)) this.#byUri.set(uri, found)
  }
}

/** Keywords that lead to another schema. */
export function refsOf({ value, draft }: Found): [keyword: string, target: string][] {
  if (typeof value === 'boolean') return []
  return ['$ref', '$recursiveRef', '$dynamicRef'].flatMap((keyword): [string, string][] => {
    const target = keywordsOf(draft).has(keyword) ? value[keyword] : undefined
    return typeof target === 'string' ? [[keyword, target]] : []
  })
}

function checkSchema({ value, draft, place }: Found): void {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return
  if (typeof value === 'boolean' && (draft > 4 || /\/additional(Properties|Items)$/.test(place))) return
  const found = JSON.stringify(value)?.slice(0, 50)
  throw new InvalidSchemaError(`${place}: a schema must be an object${draft > 4 ? ' or a boolean' : ''}, but found ${found}`)
}

/** @returns the schemas in a schema, with their paths */
function checkKeywords({ value, draft, place }: Found): [path: string, schema: unknown][] {
  const shapes = keywordsOf(draft)
  const inside: [string, unknown][] = []
  for (const [keyword, held] of Object.entries(value)) {
    const shape = shapes.get(keyword)
    if (shape === undefined) continue
    const fail = (problem: string): never => {
      throw new InvalidSchemaError(`${place}/${keyword}: ${problem}`)
    }
    const addAll = (schemas: Iterable<[string | number, unknown]>): void => {
      for (const [key, schema] of schemas) inside.push([`${keyword}/${escapeStep(String(key))}`, schema])
    }
    switch (shape satisfies SchemaShape | PlainShape) {
      case 'schema':
      case 'schema or boolean':
        inside.push([keyword, held])
        break
      case 'schema or schemas':
        if (Array.isArray(held)) addAll(held.entries())
        else inside.push([keyword, held])
        break
      case 'schemas':
        if (!Array.isArray(held) || held.length === 0) return fail('is not a list of schemas')
        addAll(held.entries())
        break
      case 'schemas by name':
      case 'schemas or names by name':
        if (typeof held !== 'object' || held === null || Array.isArray(held)) return fail('is not an object with schemas')
        for (const [key, schema] of Object.entries(held)) {
          const isNames = shape === 'schemas or names by name' && Array.isArray(schema)
          if (!isNames) addAll([[key, schema]])
          else if (problemWith(schema, 'names') !== undefined) fail(`"${shown(key)}" has neither a schema nor a list of names`)
        }
        break
      default: {
        const problem = problemWith(held, shape as PlainShape)
        if (problem !== undefined) fail(problem)
      }
    }
  }
  return inside
}

function resolve(uri: string, base: string): string {
  try {
    return new URL(uri, base).href
  } catch {
    return uri
  }
}

function splitUri(uri: string): [resource: string, fragment: string | undefined] {
  const hash = uri.indexOf('#')
  return hash === -1 ? [uri, undefined] : [uri.slice(0, hash), uri.slice(hash + 1)]
}

function escapeStep(key: string): string {
  return key.replaceAll('~', '~0').replaceAll('/', '~1')
}

function unescapeStep(step: string): string {
  let decoded = step
  try {
    decoded = decodeURIComponent(step)
  } catch {
    // It has a percent sign that stands for itself.
  }
  return decoded.replaceAll('~1', '/').replaceAll('~0', '~')
}

function shown(text: string): string {
  return text.length > 200 ? `${text.slice(0, 200)}…` : text
}

function naming<T>(name: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (name === '' || !(error instanceof InvalidSchemaError)) throw error
    throw new InvalidSchemaError(`in "${name}": ${error.message}`, { cause: error })
  }
}
