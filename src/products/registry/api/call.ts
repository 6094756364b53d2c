// A request as the routes see it, and the checks of its parts.

import { isObject } from '../../../util/input/shape.ts'
import type { GivenSchema } from '../decide/register.ts'
import type { ConfigRequest } from '../decide/settings.ts'
import { errors, RegistryError } from '../errors.ts'
import type { SchemaType } from '../formats/format.ts'
import { FORMATS } from '../formats/formats.ts'
import { contextOf, DEFAULT_CONTEXT, storedName, withoutContext } from '../state/contexts.ts'
import type { SchemaValue, SubjectVersion } from '../state/records.ts'
import type { Which } from '../state/state.ts'

export interface Call {
  /** Id of the Kafka cluster. */
  readonly clusterId: string
  /** Removed schemas that can still be read by their ids, and as references. */
  readonly former: readonly SchemaValue[]
  /** Values of the names in braces in the path. */
  readonly path: Readonly<Record<string, string>>
  readonly query: URLSearchParams
  readonly body: Readonly<Record<string, unknown>>
  /** Whether the client allows fields that only newer registries have. */
  readonly takesNewFields: boolean
  /** Whether the request may name this context beside the default one. */
  readonly mayUse: (context: string) => boolean
}

const MOST_VERSION = 2 ** 31 - 1
const ALL_CONTEXTS = ':*:'
const RESERVED: ReadonlySet<string> = new Set(['__GLOBAL', '__EMPTY'])

/** @throws RegistryError if the subject is not valid */
export function subjectOf({ path, mayUse }: Call): string {
  const subject = storedName(path['subject']!)
  if (contextOf(subject) !== DEFAULT_CONTEXT && !mayUse(contextOf(subject)))
    throw errors.invalidSubject(subject, "contexts are not supported, except for reading those that Confluent's registry has written")
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters that are refused
  if (subject === '' || /[\0-\x1f\x7f]/.test(subject)) throw errors.invalidSubject(subject, 'it is empty, or has control characters')
  if (RESERVED.has(subject)) throw errors.invalidSubject(subject, 'it is reserved')
  return subject
}

/** Returns undefined for the latest version. */
export function versionOf({ path }: Call): number | undefined {
  const text = path['version']!
  if (text === 'latest' || text === '-1') return undefined
  const version = Number(text)
  if (!/^\d+$/.test(text) || version < 1 || version > MOST_VERSION) throw errors.invalidVersion(text)
  return version
}

export function idOf({ path }: Call): number {
  const text = path['id']!
  // As for a path that does not exist, because the server of Confluent has a path for numbers alone.
  if (!/^\d+$/.test(text)) throw new RegistryError(404, 'HTTP 404 Not Found')
  return Number(text)
}

export function flag({ query }: Call, name: string): boolean {
  return query.get(name)?.toLowerCase() === 'true'
}

export function whichOf(call: Call): Which {
  return flag(call, 'deletedOnly') ? 'deleted' : flag(call, 'deleted') ? 'all' : 'present'
}

/** Applies `offset` and `limit`. A limit that is not positive has no effect. */
export function page<T>({ query }: Call, items: readonly T[]): readonly T[] {
  const offset = Math.max(0, Number(query.get('offset') ?? 0) || 0)
  const limit = Number(query.get('limit') ?? 0)
  return items.slice(offset, limit > 0 ? offset + limit : undefined)
}

/**
 * Returns the subjects that begin with `subjectPrefix`. It names a context, or `:*:` for all, or else means the default context.
 * @param o.inAllContexts  the meaning of a request without the parameter
 */
export function withPrefix({ query }: Call, subjects: readonly string[], o: { readonly inAllContexts: boolean }): readonly string[] {
  const prefix = query.get('subjectPrefix') ?? (o.inAllContexts ? ALL_CONTEXTS : '')
  if (prefix.startsWith(ALL_CONTEXTS)) return subjects.filter(each => withoutContext(each).startsWith(prefix.slice(ALL_CONTEXTS.length)))
  return subjects.filter(each => contextOf(each) === contextOf(prefix) && each.startsWith(storedName(prefix)))
}

/** Ids count in the context of the parameter `subject`. */
export function contextOfId({ query }: Call): string {
  return contextOf(query.get('subject') ?? '')
}

/** Reads a schema from the body. */
export function schemaOf({ body }: Call): GivenSchema {
  const { schema, schemaType, references, metadata, ruleSet, id, version } = body
  if (schema != null && typeof schema !== 'string') throw malformed('schema must be a string')
  if (schemaType != null && !isType(schemaType)) throw errors.invalidSchema(`Invalid schema type ${String(schemaType)}`)
  if (metadata != null && !isMetadata(metadata))
    throw malformed(
      'in metadata, tags must map to lists of strings, properties must map to strings, and sensitive must be a list of strings',
    )
  if (ruleSet != null && !isObject(ruleSet)) throw malformed('ruleSet must be an object')
  const given = wholeOf('id', id)
  const number = wholeOf('version', version)
  return {
    schema: schema ?? '',
    references: referencesOf(references),
    ...(schemaType == null ? {} : { schemaType }),
    ...(metadata == null ? {} : { metadata }),
    ...(ruleSet == null ? {} : { ruleSet }),
    // Clients may send -1 and 0 for values that they do not have.
    ...(given === undefined || given < 0 ? {} : { id: given }),
    ...(number === undefined || number < 1 ? {} : { version: number }),
  }
}

function isType(value: unknown): value is SchemaType {
  return typeof value === 'string' && Object.hasOwn(FORMATS, value)
}

/** Others cannot read metadata of another form, and no GUID could be computed. */
function isMetadata(value: unknown): boolean {
  if (!isObject(value)) return false
  const { tags, properties, sensitive } = value
  const areTexts = (list: unknown) => Array.isArray(list) && list.every(each => typeof each === 'string')
  return (
    (tags == null || (isObject(tags) && Object.values(tags).every(areTexts))) &&
    (properties == null || (isObject(properties) && areTexts(Object.values(properties)))) &&
    (sensitive == null || areTexts(sensitive))
  )
}

function wholeOf(name: string, value: unknown): number | undefined {
  if (value == null) return undefined
  if (!Number.isSafeInteger(value)) throw malformed(`${name} must be a whole number`)
  return value as number
}

function referencesOf(value: unknown): readonly SubjectVersion[] {
  if (value == null) return []
  if (!Array.isArray(value)) throw malformed('references must be a list')
  return value.map(reference => {
    const { name, subject, version } = isObject(reference) ? reference : {}
    if (typeof name !== 'string' || typeof subject !== 'string' || typeof version !== 'number' || !Number.isSafeInteger(version))
      throw malformed('a reference needs name, subject and version')
    return { name, subject, version }
  })
}

export function malformed(message: string): RegistryError {
  return new RegistryError(400, `The body is not valid: ${message}`)
}

/** Keys of Confluent's registry that change the answers to other requests. Without effect, they would deceive. */
const UNSUPPORTED_CONFIGS = [
  'alias',
  'compatibilityGroup',
  'compatibilityPolicy',
  'defaultMetadata',
  'overrideMetadata',
  'defaultRuleSet',
  'overrideRuleSet',
]

export function configRequestOf({ body }: Call): ConfigRequest {
  const { compatibility, compatibilityLevel, normalize } = body
  const level = compatibility ?? compatibilityLevel
  const unsupported = UNSUPPORTED_CONFIGS.find(key => body[key] != null)
  if (unsupported !== undefined) throw errors.notPermitted(`The configuration ${unsupported} is not supported.`)
  if (normalize != null && typeof normalize !== 'boolean') throw malformed('normalize must be true or false')
  if (level == null && normalize == null) throw errors.invalidCompatibility()
  return { ...(level == null ? {} : { compatibility: String(level) }), ...(normalize == null ? {} : { normalize }) }
}
