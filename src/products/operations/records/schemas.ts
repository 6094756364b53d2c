// The schemas that one user can see: asked by the REST API of Confluent's registry, and kept parsed by their ids.
import type { ConsumedRecord } from '../../../client/api.ts'
import { type Clock, EnvError } from '../../../env/env.ts'
import { plainMessage } from '../../../util/quote.ts'
import type { ParsedSchema, Reference, SchemaType } from '../../registry/formats/format.ts'
import { failureOf, OperationError, unless } from '../failure.ts'
import type { FailureKind } from '../failure-kinds.ts'
import { sentence } from '../state/words.ts'
import { type Decoder, SCHEMA_PREFIX_BYTES, schemaIdOf } from './parts.ts'
import { SCHEMAS_TOPIC, type SchemaSource } from './schema-sources.ts'

export interface FoundSchema {
  readonly id: number
  readonly type: SchemaType
  /** The first version that has it; null if the registry does not tell. */
  readonly subject: string | null
  readonly version: number | null
  readonly parsed: ParsedSchema
}

/** A version as the registry sends it. */
export interface StoredSchema {
  readonly schema: string
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[]
  readonly id: number
  readonly version: number
  /** Missing for Avro. */
  readonly schemaType?: SchemaType
}

const MOST_KEPT = 1000
/** Ids can be given again after a registry was emptied. */
const KEPT_MS = 60_000
/** Numbers and other bytes may begin with 0 too. So after this many unknown ids, a request looks for no more. */
const MOST_MISSES = 20
const MOST_REFERENCES = 500
const KINDS_OF_STATUSES: Readonly<Record<number, FailureKind>> = {
  401: 'denied',
  403: 'denied',
  404: 'not-found',
  409: 'refused',
  422: 'invalid',
}

export const subjectPath = (subject: string): string => `/subjects/${encodeURIComponent(subject)}`

export class Schemas {
  readonly #clock: Clock
  readonly #source: SchemaSource
  readonly #byId = new Map<number, { readonly schema: FoundSchema; readonly foundAtMs: number }>()

  constructor(clock: Clock, source: SchemaSource) {
    this.#clock = clock
    this.#source = source
  }

  /**
   * @param o.body  makes it a POST
   * @throws OperationError with the registry's reason
   */
  async ask<T>(path: string, o: { readonly body?: object; readonly writes?: boolean } = {}): Promise<T> {
    const headers = { 'content-type': 'application/vnd.schemaregistry.v1+json' }
    const request = { method: o.body === undefined ? 'GET' : 'POST', url: path, headers, body: JSON.stringify(o.body) ?? '' }
    const { status, body } = await this.#source[o.writes === true ? 'write' : 'read'](request).catch((cause: unknown) => {
      if (cause instanceof EnvError && this.#source.isRemote)
        throw new OperationError('unreachable', sentence(`the schema registry at ${cause.message}`), { cause })
      if (o.writes === true || failureOf(cause).kind !== 'denied') throw cause
      throw new OperationError('denied', `Reading schemas requires the permission read on topic ${SCHEMAS_TOPIC}.`, { cause })
    })
    const answer = parsed(body)
    if (status === 200 && answer !== undefined) return answer as T
    const reason = (answer as { message?: unknown } | null | undefined)?.message
    const message =
      typeof reason === 'string' ? plainMessage(reason) : `the schema registry has responded with status ${status}, and no reason`
    throw new OperationError(KINDS_OF_STATUSES[status] ?? 'unreachable', sentence(message))
  }

  /** Adds the schemas of these records to the view, or the reasons why they are missing. */
  async prepare(view: Decoder, records: readonly ConsumedRecord[]): Promise<void> {
    const ids = new Set<number | undefined>()
    for (const { key, value } of records) {
      if (view.keyFormat === 'auto') ids.add(schemaIdOf(key))
      if (view.valueFormat === 'auto') ids.add(schemaIdOf(value))
    }
    for (const id of ids) {
      if (id === undefined || view.schemas.has(id)) continue
      if (view.schemas.size >= MOST_KEPT) return
      if ([...view.schemas.values()].filter(each => typeof each === 'string').length >= MOST_MISSES && !this.#byId.has(id)) continue
      view.schemas.set(id, await this.withId(id).catch((error: unknown) => whyMissing(id, error)))
    }
  }

  /** Returns the newest schema of the keys or values of a topic; undefined if they have none. */
  async ofTopic(topic: string, part: 'key' | 'value'): Promise<FoundSchema | undefined> {
    const subject = `${topic}-${part}`
    const stored = await this.ask<StoredSchema>(`${subjectPath(subject)}/versions/latest`).catch(unless('not-found'))
    return stored && { ...(await this.withId(stored.id)), subject, version: stored.version }
  }

  async withId(id: number): Promise<FoundSchema> {
    const kept = this.#byId.get(id)
    if (kept !== undefined && this.#clock.now() - kept.foundAtMs < KEPT_MS) return kept.schema
    const { schemaType: type = 'AVRO', schema: text, references } = await this.ask<StoredSchema>(`/schemas/ids/${id}`)
    const [{ FORMATS }, used, places] = await Promise.all([
      import('../../registry/registry.ts'),
      this.#resolve(references, new Map()),
      this.ask<readonly { subject: string; version: number }[]>(`/schemas/ids/${id}/versions`).catch(unless('not-found', 'denied')),
    ])
    const schema = {
      id,
      type,
      subject: places?.[0]?.subject ?? null,
      version: places?.[0]?.version ?? null,
      parsed: FORMATS[type].parse(text, used),
    }
    if (this.#byId.size >= MOST_KEPT) this.#byId.delete(this.#byId.keys().next().value!)
    this.#byId.set(id, { schema, foundAtMs: this.#clock.now() })
    return schema
  }

  /** @param known  by path; undefined while the version is being resolved */
  async #resolve(
    references: StoredSchema['references'] = [],
    known: Map<string, Omit<Reference, 'name'> | undefined>,
  ): Promise<Reference[]> {
    const resolved: Reference[] = []
    for (const { name, subject, version } of references) {
      const path = `${subjectPath(subject)}/versions/${version}?deleted=true`
      if (!known.has(path) && known.size < MOST_REFERENCES) {
        known.set(path, undefined)
        const stored = await this.ask<StoredSchema>(path)
        known.set(path, { schema: stored.schema, references: await this.#resolve(stored.references, known) })
      }
      const found = known.get(path)
      if (found === undefined)
        throw new OperationError('refused', `Its references form a cycle, or there are more than ${MOST_REFERENCES} of them.`)
      resolved.push({ name, ...found })
    }
    return resolved
  }
}

/**
 * Writes JSON with a schema, as Confluent's serializers do. A text that is no JSON is taken as a string.
 * @param like  the bytes, with the same schema, of which the text is an edit
 * @throws OperationError if the text does not fit
 */
export function encode({ id, parsed: schema }: FoundSchema, text: string, like?: Buffer): Buffer {
  const prefix = Buffer.alloc(SCHEMA_PREFIX_BYTES)
  prefix.writeInt32BE(id, 1)
  const isString = like === undefined && !/^\s*["[{]/.test(text) && (parsed(text) === undefined || schema.text === '"string"')
  try {
    return Buffer.concat([prefix, schema.write(isString ? JSON.stringify(text) : text, like?.subarray(SCHEMA_PREFIX_BYTES))])
  } catch (cause) {
    if ((cause as Error).name !== 'UnfitDataError') throw cause
    throw new OperationError('invalid', `The text does not match schema ${id}: ${(cause as Error).message}.`, { cause })
  }
}

function whyMissing(id: number, error: unknown): string {
  const { kind, error: reason } = failureOf(error)
  return kind === 'not-found'
    ? `The first bytes refer to schema ${id}, which the registry does not have.`
    : `Schema ${id} cannot be read. ${reason}`
}

function parsed(body: string): unknown {
  try {
    return JSON.parse(body)
  } catch {
    return undefined
  }
}
