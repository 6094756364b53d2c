// Parses a position in a partition: `consume -o`, `topic delete-records --before`, `group reset-offsets --to-datetime`.
import { parseTime } from '../../../src/index/command-line/written-time.ts'
import { UsageError } from '../failure.ts'
import { durationMs } from '../typed/quantity.ts'

export type Position =
  | { readonly type: 'earliest' }
  | { readonly type: 'latest' }
  | { readonly type: 'offset'; readonly offset: number }
  | { readonly type: 'beforeEnd'; readonly count: number }
  | { readonly type: 'time'; readonly timestamp: number }

/**
 * @param option  name of the option, for error messages
 * @throws UsageError
 */
export function parsePosition(text: string, option = '-o'): Position {
  if (text === 'beginning' || text === 'earliest') return { type: 'earliest' }
  if (text === 'end' || text === 'latest') return { type: 'latest' }
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return { type: 'offset', offset: Number(text) }
  if (/^-\d+$/.test(text)) return { type: 'beforeEnd', count: -Number(text) }
  if (/^@\d+$/.test(text)) return { type: 'time', timestamp: Number(text.slice(1)) }
  const timestamp = parseTime(text.replace(/^@/, ''), 'local')
  if (timestamp !== undefined) return { type: 'time', timestamp }
  const ageMs = durationMs(text)
  if (ageMs !== undefined) return { type: 'time', timestamp: Math.max(0, Date.now() - ageMs) }
  throw new UsageError(
    `${option} is '${text}': expected an offset (1234), the last records (-10), beginning, end, or a time (15m for 15 minutes ago, @1700000000000, 2026-01-31, 2026-01-31T12:00:00Z)`,
  )
}
