// Reads a date or a time that a person wrote, such as 2026-01-31, 2026-01-31 12:00 or 2026-01-31T12:00:00Z.
// `Date.parse` alone has two traps: it reads a date in UTC but a date with a time in the local zone, and it takes 30 February for 2 March.

const BEGINNING = /^(\d{4})-(\d\d)(?:-(\d\d?))?/
const ENDS_WITH_ZONE = /(?:Z|UTC|GMT|[ T].*[+-]\d\d(?::?\d\d)?)$/i

/**
 * A date without a time means the beginning of that day.
 * @param zone  for a text that names none
 * @returns milliseconds since 1970, and 0 for earlier times; undefined if the text is no time
 */
export function parseTime(text: string, zone: 'local' | 'UTC'): number | undefined {
  const [date, year, month, day = '1'] = BEGINNING.exec(text) ?? []
  if (date === undefined || new Date(Date.UTC(Number(year), Number(month) - 1, Number(day))).getUTCDate() !== Number(day)) return undefined
  const whole = text === date ? `${year}-${month}-${day.padStart(2, '0')}T00:00` : text
  const timeMs = Date.parse(zone === 'UTC' && !ENDS_WITH_ZONE.test(whole) ? `${whole}Z` : whole)
  return Number.isNaN(timeMs) ? undefined : Math.max(0, timeMs)
}
