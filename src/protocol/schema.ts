// The notation for Kafka's messages. A message is a plain object whose fields are in wire order. TypeScript infers its types from this
// object, and codecs are compiled from it (compile-decode.ts, compile-encode.ts), one per message version, at the first use. Sources:
// Kafka's message definitions (clients/src/main/resources/common/message), KIP-482 (flexible versions, tagged fields).
//
// Differences from Kafka:
// - A decoded object has every field in every version; absent ones have their default.
//   So all decoded objects of one message have the same shape.
// - An encoder silently omits fields that its version does not have. A client that must not lose a field checks the version itself.
import { assert } from '../util/assert.ts'
import { ZERO_UUID } from '../util/uuid.ts'
import type { ProducerId } from './batch.ts'
import { type Codec, CompiledCodec } from './codec.ts'

export type { Codec } from './codec.ts'

/** `'3+'` from version 3 on, `'-7'` up to 7, `'2-7'` from 2 to 7 inclusive, `'4'` only 4. */
export type VersionRange = `${number}+` | `-${number}` | `${number}-${number}` | `${number}`
/** Both bounds are inclusive. */
export interface Versions {
  readonly first: number
  readonly last: number
}

export type Kind =
  'bool' | 'i8' | 'i16' | 'u16' | 'i32' | 'u32' | 'i64' | 'big' | 'f64' | 'uuid' | 'str' | 'bytes' | 'records' | 'array' | 'struct'

export interface Layout {
  readonly kind: Kind
  /** Versions in which the field is on the wire. In others it decodes to `absent`. */
  readonly versions: Versions
  /** Versions in which the field may be null. */
  readonly nullable: Versions
  /** Number of a tagged field, or -1 for an ordinary field. A tagged field is written only if it differs from its default. */
  readonly tag: number
  /** The value of a field that is not on the wire or that the writer omits. `undefined` for a struct: the defaults of its fields. */
  readonly absent: unknown
  /** True if the writer may omit the field. */
  readonly optional: boolean
  /** True if a string keeps its int16 length in flexible versions. */
  readonly rigid: boolean
  /** How an int64 beyond 2^53 is decoded: not at all, as the largest or smallest int64, as the nearest number, or as a bigint. */
  readonly wide: 'refused' | 'clamped' | 'rounded' | 'exact'
  readonly element: Field<unknown, boolean, unknown> | undefined
  readonly fields: Fields | undefined
}

const ALWAYS: Versions = { first: 0, last: Number.MAX_SAFE_INTEGER }
const NEVER: Versions = { first: 0, last: -1 }
/** Used as the first flexible version of a message that has none. */
export const NO_FLEX = Number.MAX_SAFE_INTEGER
/** Long.MAX_VALUE in Kafka's definitions. It is encoded as exactly that value. */
export const MAX_I64 = 2 ** 63

/** Lowest tag of fields that only Ottla has. Clients and older releases skip them, so they can be added to any flexible version. */
export const FIRST_OWN_TAG = 100

/**
 * One field. T: its decoded type. O: whether the writer may omit it. I: the type that the writer accepts.
 * Every modifier returns a new field.
 */
export class Field<T, O extends boolean, I> {
  declare readonly $out: T
  declare readonly $optional: O
  declare readonly $in: I
  readonly layout: Layout

  constructor(layout: Layout) {
    this.layout = layout
  }

  /** The field exists only in these versions. In others it decodes to `absent` (or its existing default) and is not written. */
  in(versions: VersionRange, absent: T | undefined = this.layout.absent as T | undefined): Field<T, true, I> {
    return new Field({ ...this.layout, versions: parseVersions(versions), absent, optional: true })
  }

  /** Sets a default, so that the writer may omit the field. */
  def(absent: T): Field<T, true, I> {
    return new Field({ ...this.layout, absent, optional: true })
  }

  /** The field may be null (in these versions), and null is its default. */
  null(versions?: VersionRange): Field<T | null, true, I | null> {
    return new Field({
      ...this.layout,
      nullable: versions === undefined ? ALWAYS : parseVersions(versions),
      absent: null,
      optional: true,
    })
  }

  /** A tagged field. It does not exist before `versions`. */
  tag(tag: number, versions: VersionRange, absent: T | undefined = this.layout.absent as T | undefined): Field<T, true, I> {
    return new Field({ ...this.layout, tag, versions: parseVersions(versions), absent, optional: true })
  }

  /** Keeps the int16 length in flexible versions. Only the client id of the request header needs this. */
  rigid(): Field<T, O, I> {
    return new Field({ ...this.layout, rigid: true })
  }

  /** For an int64 that is only compared, such as a time that a client sends in nanoseconds: all values beyond 2^53 then mean the same. */
  clamped(): Field<T, O, I> {
    return new Field({ ...this.layout, wide: 'clamped' })
  }

  /** For an int64 in an answer that other programs have filled, such as the time of a record. One odd value must not fail the answer. */
  rounded(): Field<T, O, I> {
    return new Field({ ...this.layout, wide: 'rounded' })
  }
}

export type AnyField = Field<unknown, boolean, unknown>
export type Fields = { readonly [name: string]: AnyField }

type OptionalNames<F extends Fields> = { [K in keyof F]: F[K]['$optional'] extends true ? K : never }[keyof F]

/** The decoded type of a field or of an object of fields. Every field is present. */
export type Out<F> = F extends AnyField ? F['$out'] : F extends Fields ? { -readonly [K in keyof F]: F[K]['$out'] } : never

/** The type that an encoder accepts. Fields with `.def`, `.in`, `.null` or `.tag` may be omitted. */
export type In<F> = F extends AnyField
  ? F['$in']
  : F extends Fields
    ? { readonly [K in Exclude<keyof F, OptionalNames<F>>]: F[K]['$in'] } & {
        readonly [K in OptionalNames<F>]?: F[K]['$in'] | undefined
      }
    : never

const EMPTY = Buffer.alloc(0)
const PLAIN = {
  versions: ALWAYS,
  nullable: NEVER,
  tag: -1,
  absent: undefined,
  optional: false,
  rigid: false,
  wide: 'refused',
  element: undefined,
  fields: undefined,
} as const

function primitive<T, I = T>(kind: Kind, absent: T): Field<T, false, I> {
  return new Field({ ...PLAIN, kind, absent })
}

export const bool = primitive<boolean>('bool', false)
export const i8 = primitive<number>('i8', 0)
export const i16 = primitive<number>('i16', 0)
export const u16 = primitive<number>('u16', 0)
export const i32 = primitive<number>('i32', 0)
export const u32 = primitive<number>('u32', 0)
/** A number that is exact below 2^53. Beyond that, only Long.MAX_VALUE and Long.MIN_VALUE are accepted on the wire. */
export const i64 = primitive<number>('i64', 0)
/** A producer id that a client receives. Other brokers may use all 64 bits. */
export const receivedProducerId = new Field<ProducerId, false, ProducerId>({ ...i64.layout, wide: 'exact' })
/** A producer id that a client sends back. Our broker gives out none beyond 2^53, so it decodes the field as `i64`. */
export const sentProducerId = new Field<number, false, ProducerId>(i64.layout)
/** An int64 that uses all 64 bits, such as a hash. Offsets, times and ids are `i64`. */
export const i64big = primitive<bigint>('big', 0n)
export const f64 = primitive<number>('f64', 0)
/** 22 characters of URL-safe base64. */
export const uuid = primitive<string>('uuid', ZERO_UUID)
/** At most 32767 bytes of UTF-8, as in Kafka. */
export const str = primitive<string>('str', '')
/** Decodes to a view of the frame. */
export const bytes = primitive<Buffer, Uint8Array>('bytes', EMPTY)
/** Decodes to a view of the frame. It is written from one or several chunks in order; large ones are not copied. */
export const records = primitive<Buffer, Uint8Array | readonly Uint8Array[]>('records', EMPTY)

export function struct<const F extends Fields>(fields: F): Field<Out<F>, false, In<F>> {
  return new Field({ ...PLAIN, kind: 'struct', fields })
}

export function arr<const F extends AnyField | Fields>(of: F): Field<Out<F>[], false, readonly In<F>[]> {
  const element = of instanceof Field ? of : struct(of as Fields)
  return new Field({ ...PLAIN, kind: 'array', absent: [], element })
}

/** Some hundred fields are defined at start, with few different ranges. */
const knownVersions = new Map<VersionRange, Versions>()

export function parseVersions(range: VersionRange): Versions {
  let versions = knownVersions.get(range)
  if (versions === undefined) knownVersions.set(range, (versions = readVersions(range)))
  return versions
}

function readVersions(range: VersionRange): Versions {
  const [, first, dash, last] = /^(\d*)([-+]?)(\d*)$/.exec(range) ?? []
  assert(first !== undefined && range.length > 0, `not a version range: ${range}`)
  if (dash === '+') return { first: Number(first), last: ALWAYS.last }
  if (dash === '-') return { first: Number(first || 0), last: Number(last) }
  return { first: Number(first), last: Number(first) }
}

/** A message that is not a request or response: a header, a stored record, or data inside another message. */
export interface Schema<F extends Fields = Fields> {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
  /** The first flexible version; NO_FLEX if there is none. */
  readonly flex: number
  readonly fields: F
  /** The codec of one version from minVersion to maxVersion. */
  at(version: number): Codec<Out<F>, In<F>>
}

/**
 * @param versions  versions whose layout is known
 * @param of.flex  the first flexible version; undefined if there is none
 */
export function schema<const F extends Fields>(name: string, versions: VersionRange, of: { flex?: number; fields: F }): Schema<F> {
  const { first, last } = parseVersions(versions)
  const { fields, flex = NO_FLEX } = of
  const codecs: Codec<Out<F>, In<F>>[] = []
  return {
    name,
    minVersion: first,
    maxVersion: last,
    flex,
    fields,
    at(version) {
      assert(version >= first && version <= last, `${name} has versions ${first}-${last}, not ${version}`)
      return (codecs[version - first] ??= new CompiledCodec(`${name} v${version}`, fields, version, version >= flex))
    },
  }
}

/** One of Kafka's APIs, in all versions whose layout is known. */
export interface Api<Req extends Fields = Fields, Res extends Fields = Fields> {
  readonly name: string
  readonly key: number
  readonly minVersion: number
  readonly maxVersion: number
  /** The first flexible version; NO_FLEX if there is none. */
  readonly flex: number
  readonly request: Req
  readonly response: Res
  /** The request codec of one version from minVersion to maxVersion. */
  req(version: number): Codec<Out<Req>, In<Req>>
  /** The response codec of one version from minVersion to maxVersion. */
  res(version: number): Codec<Out<Res>, In<Res>>
}

/** The request as a broker's handler receives it. */
export type RequestOf<A extends Api> = Out<A['request']>
/** The response as a broker's handler returns it. */
export type ResponseOf<A extends Api> = In<A['response']>
/** The request as a client sends it. */
export type RequestIn<A extends Api> = In<A['request']>
/** The response as a client receives it. */
export type ResponseOut<A extends Api> = Out<A['response']>

/**
 * @param versions  versions whose layout is known; a broker advertises fewer
 * @param of.flex  the first flexible version; undefined if there is none
 */
export function api<const Req extends Fields, const Res extends Fields>(
  name: string,
  key: number,
  versions: VersionRange,
  of: { flex?: number; request: Req; response: Res },
): Api<Req, Res> {
  const { flex = NO_FLEX } = of
  const request = schema(`${name} request`, versions, { flex, fields: of.request })
  const response = schema(`${name} response`, versions, { flex, fields: of.response })
  const { minVersion, maxVersion } = request
  return { name, key, minVersion, maxVersion, flex, request: of.request, response: of.response, req: request.at, res: response.at }
}
