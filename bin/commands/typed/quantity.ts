// Reads the durations and sizes in options and settings.
import * as written from '../../../src/products/operations/written-quantity.ts'
import { settings, UsageError } from '../terminal/failure.ts'

/** @throws UsageError for a duration with two meanings, such as `6M` */
export const durationMs = (text: string): number | undefined => asUsage(() => written.durationMs(text))

/** @throws UsageError for a size with two meanings, such as `10G` */
export const sizeBytes = (text: string): number | undefined => asUsage(() => written.sizeBytes(text))

/** @throws UsageError if the setting cannot have this unit */
export const plainValue = (key: string, value: string): string => asUsage(() => written.plainValue(key, value))

/** Parses an option's duration; a number without a unit counts milliseconds. */
export function durationOption(option: string, text: string): number {
  const ms = /^\d+$/.test(text) ? durationMs(`${text}ms`) : durationMs(text)
  if (ms === undefined) throw new UsageError(`${option} is '${text}': expected a duration such as 30s, 15m, 12h or 7d`)
  return ms
}

/** Parses an option's size; a number without a unit counts bytes. */
export function sizeOption(option: string, text: string): number {
  const bytes = /^\d+$/.test(text) ? sizeBytes(`${text}b`) : sizeBytes(text)
  if (bytes === undefined || bytes < 1) throw new UsageError(`${option} is '${text}': expected a size such as 500kB, 10MB or 1GiB`)
  return bytes
}

/**
 * Parses settings, whose values may have units: `retention.ms=7d`.
 * @throws UsageError
 */
export function settingsWithUnits(option: string, texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(Object.entries(settings(option, texts)).map(([key, value]) => [key, plainValue(key, value)]))
}

/** Turns the refusal of a text into a UsageError. */
export function asUsage<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw error instanceof RangeError ? new UsageError(error.message) : error
  }
}
