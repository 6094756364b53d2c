// Reads durations and sizes as people type them: 7d, 1h30m, 250ms, PT1H; 10GB, 512KiB.
import { parseSize } from '../../limits/sizes.ts'

const MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}

/** A number and its unit: `7d`, `1.5h`. */
const PART = /(\d+(?:\.\d+)?)(ms|min|[smhdw])/gi

/**
 * @returns milliseconds; undefined if the text is no duration, such as a number without a unit
 * @throws RangeError for `6M`, which some programs read as 6 months and others as 6 minutes
 */
export function durationMs(text: string): number | undefined {
  const iso = /^P(?:(\d+)D)?(?:T(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i.exec(text)
  if (iso !== null && text.length > 1) {
    const [days = 0, hours = 0, minutes = 0, seconds = 0] = iso.slice(1).map(part => Number(part ?? 0))
    return safe(Math.round(days * MS['d']! + hours * MS['h']! + minutes * MS['m']! + seconds * 1000))
  }
  if (text === '' || text.replace(PART, '') !== '') return undefined
  const parts = [...text.matchAll(PART)]
  const count = parts.find(([, , unit]) => unit === 'M')?.[1]
  // After hours or before seconds, as in 1H30M, the letter can only mean minutes.
  if (count !== undefined && !/H[\d.]+M|M[\d.]+S/i.test(text))
    throw new RangeError(
      `'${text}' is ambiguous: write ${count}m for minutes, or days for months, such as ${Math.round(Number(count) * 30)}d`,
    )
  return safe(Math.round(parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * MS[unit!.toLowerCase()]!, 0)))
}

/**
 * @returns bytes; undefined if the text is no size, such as a number without a unit
 * @throws RangeError for `10G`, which some programs read as 10 GB and others as 10 GiB
 */
export function sizeBytes(text: string): number | undefined {
  const [, count, letter] = /^(\d+(?:\.\d+)?) ?([KMGT])$/.exec(text.toUpperCase()) ?? []
  if (letter === undefined) return parseSize(text)
  throw new RangeError(`'${text}' is ambiguous: write ${count}${letter}B (powers of 1000) or ${count}${letter}iB (powers of 1024)`)
}

const TIME_KEY_MS: readonly (readonly [ending: string, unitMs: number])[] = [
  ['.ms', 1],
  ['.seconds', MS['s']!],
  ['.minutes', MS['m']!],
  ['.hours', MS['h']!],
]

/**
 * Converts a setting's value with a unit into the number that Kafka expects: `retention.ms=7d`, `retention.bytes=10GB`.
 * Other values stay as they are.
 * @throws RangeError if the setting cannot have this unit
 */
export function plainValue(key: string, value: string): string {
  const text = value.trim()
  if (key.endsWith('.bytes')) return String(sizeBytes(text) ?? value)
  const unitMs = TIME_KEY_MS.find(([ending]) => key.endsWith(ending))?.[1]
  const ms = unitMs === undefined ? undefined : durationMs(text)
  if (ms === undefined) return value
  if (ms % unitMs! !== 0) throw new RangeError(`${key} is '${text}': expected whole ${key.slice(key.lastIndexOf('.') + 1)}`)
  return String(ms / unitMs!)
}

function safe(value: number): number | undefined {
  return Number.isSafeInteger(value) ? value : undefined
}
