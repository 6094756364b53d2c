// Avro's dates and times as texts of ISO 8601. Source: the specification of Avro 1.12, "Logical Types".
import type { Attributes } from './types.ts'

interface TimeType {
  readonly kind: 'int' | 'long'
  /** Digits behind the seconds; undefined for a date. */
  readonly digits?: number
  readonly form: 'date' | 'time' | 'utc' | 'local'
}

const TIME_TYPES: ReadonlyMap<unknown, TimeType> = new Map<string, TimeType>([
  ['date', { kind: 'int', form: 'date' }],
  ['time-millis', { kind: 'int', digits: 3, form: 'time' }],
  ['time-micros', { kind: 'long', digits: 6, form: 'time' }],
  ...Object.entries({ millis: 3, micros: 6, nanos: 9 }).flatMap(([unit, digits]): [string, TimeType][] => [
    [`timestamp-${unit}`, { kind: 'long', digits, form: 'utc' }],
    [`local-timestamp-${unit}`, { kind: 'long', digits, form: 'local' }],
  ]),
])
const DAY_SECONDS = 86_400n
/** The years 1 to 9999. */
const [FIRST_SECOND, END_SECOND] = [-62_135_596_800n, 253_402_300_800n]

interface Typed {
  readonly kind: string
  readonly attributes: Attributes
}

/** Returns undefined if the type is no time, or the value is out of its range. */
export function timeText(type: Typed, value: bigint): string | undefined {
  const { digits, form } = timeTypeOf(type) ?? {}
  if (form === undefined) return undefined
  const unit = 10n ** BigInt(digits ?? 0)
  const fraction = ((value % unit) + unit) % unit
  const seconds = form === 'date' ? value * DAY_SECONDS : (value - fraction) / unit
  if (form === 'time' ? seconds < 0n || seconds >= DAY_SECONDS : seconds < FIRST_SECOND || seconds >= END_SECOND) return undefined
  const whole = new Date(Number(seconds) * 1000).toISOString()
  if (digits === undefined) return whole.slice(0, 10)
  return `${whole.slice(form === 'time' ? 11 : 0, 19)}.${String(fraction).padStart(digits, '0')}${form === 'utc' ? 'Z' : ''}`
}

/** The reverse of `timeText`. The fraction of a second may be shorter. */
export function timeValue(type: Typed, text: string): bigint | undefined {
  const { digits = 0, form } = timeTypeOf(type) ?? {}
  const [, start = '', fraction = '', zone = ''] = /^([\d:T-]+)(?:\.(\d+))?(Z?)$/.exec(text) ?? []
  const ms = Date.parse(form === 'date' ? start : `${form === 'time' ? '1970-01-01T' : ''}${start}Z`)
  if (form === undefined || Number.isNaN(ms) || fraction.length > digits) return undefined
  const seconds = BigInt(ms) / 1000n
  const value = form === 'date' ? seconds / DAY_SECONDS : seconds * 10n ** BigInt(digits) + BigInt(fraction.padEnd(digits, '0'))
  // Date.parse takes 30 February for a day in March.
  return timeText(type, value) === (form === 'date' ? text : `${start}.${fraction.padEnd(digits, '0')}${zone}`) ? value : undefined
}

function timeTypeOf({ kind, attributes }: Typed): TimeType | undefined {
  const found = attributes.length === 0 ? undefined : TIME_TYPES.get(attributes.find(([name]) => name === 'logicalType')?.[1])
  return found?.kind === kind ? found : undefined
}

/** As `timeValue`, but an offset such as +01:00 may stand for Z. */
export function offsetTimeValue(type: Typed, text: string): bigint | undefined {
  const [, local, sign, hours, minutes] = /^(.+T.+)([+-])([01]\d):?([0-5]\d)$/.exec(text) ?? []
  const asUtc = local === undefined ? undefined : timeValue(type, `${local}Z`)
  if (asUtc === undefined) return timeValue(type, text)
  return asUtc - BigInt(`${sign}${Number(hours) * 3600 + Number(minutes) * 60}`) * 10n ** BigInt(timeTypeOf(type)?.digits ?? 0)
}
