import { describe, expect, test } from 'vitest'
import { parsePosition } from '../../../bin/commands/records/position.ts'
import { UsageError } from '../../../bin/commands/terminal/failure.ts'
import { durationMs, durationOption, plainValue, sizeBytes, sizeOption } from '../../../bin/commands/typed/quantity.ts'

describe('durations', () => {
  test.each([
    ['250ms', 250],
    ['30s', 30_000],
    ['15m', 900_000],
    ['15min', 900_000],
    ['1h30m', 5_400_000],
    ['1.5h', 5_400_000],
    ['7d', 604_800_000],
    ['2W', 1_209_600_000],
    ['1H30M', 5_400_000],
    ['6M30S', 390_000],
    ['6MIN', 360_000],
    ['6MS', 6],
    ['PT6M', 360_000],
    ['PT1H', 3_600_000],
    ['P1DT2H', 93_600_000],
    ['PT0.5S', 500],
  ])('%s is %d ms', (text, ms) => {
    expect(durationMs(text)).toBe(ms)
  })

  test.each(['', '7', '-1', 'd', '7 days', 'P', 'PT', '1h!', '99999999999999999d'])('%j is no duration', text => {
    expect(durationMs(text)).toBeUndefined()
  })

  test.each(['6M', '1.5M', '6M2d'])('%s may mean months, and is refused wherever a duration is read', text => {
    for (const read of [
      durationMs,
      parsePosition,
      (typed: string) => durationOption('--idle', typed),
      (typed: string) => plainValue('retention.ms', typed),
    ]) {
      expect(() => read(text)).toThrow(UsageError)
      expect(() => read(text)).toThrow(`'${text}' is ambiguous`)
    }
  })

  test('an option takes a number without a unit as milliseconds, and names its form when it is refused', () => {
    expect(durationOption('--idle', '500')).toBe(500)
    expect(() => durationOption('--idle', 'soon')).toThrow("--idle is 'soon': expected a duration such as 30s, 15m, 12h or 7d")
  })
})

describe('sizes', () => {
  test.each([
    ['10GB', 10_000_000_000],
    ['10 GB', 10_000_000_000],
    ['1GiB', 1_073_741_824],
    ['512kb', 512_000],
    ['1.5MiB', 1_572_864],
    ['7B', 7],
  ])('%s is %d bytes', (text, bytes) => {
    expect(sizeBytes(text)).toBe(bytes)
  })

  test('a size with two meanings is refused with both', () => {
    expect(() => sizeBytes('10g')).toThrow("'10g' is ambiguous: write 10GB (powers of 1000) or 10GiB (powers of 1024)")
  })

  test('an option takes at least one byte', () => {
    expect(sizeOption('--throttle', '1000')).toBe(1000)
    expect(() => sizeOption('--throttle', '0')).toThrow("--throttle is '0': expected a size")
  })
})

describe('values of settings', () => {
  test.each([
    ['retention.ms', '7d', '604800000'],
    ['log.retention.hours', '7d', '168'],
    ['retention.bytes', '10GB', '10000000000'],
    ['retention.ms', '-1', '-1'],
    ['retention.bytes', '1000', '1000'],
    ['cleanup.policy', '7d', '7d'],
  ])('%s=%s means %s', (key, typed, value) => {
    expect(plainValue(key, typed)).toBe(value)
  })

  test('a duration that does not fit the unit of the setting is refused', () => {
    expect(() => plainValue('log.retention.hours', '90m')).toThrow("log.retention.hours is '90m': expected whole hours")
  })
})
