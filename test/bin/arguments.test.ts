import { describe, expect, test } from 'vitest'
import { parsePosition } from '../../bin/commands/records/position.ts'
import { explain, FAILED, settings, UNREACHABLE, USAGE, UsageError, whole } from '../../bin/commands/terminal/failure.ts'
import { table } from '../../bin/commands/terminal/table.ts'

describe('positions', () => {
  test.each([
    ['0', { type: 'offset', offset: 0 }],
    ['1234', { type: 'offset', offset: 1234 }],
    ['-10', { type: 'beforeEnd', count: 10 }],
    ['beginning', { type: 'earliest' }],
    ['latest', { type: 'latest' }],
    ['@1700000000000', { type: 'time', timestamp: 1_700_000_000_000 }],
    ['2026-01-31T12:00:00Z', { type: 'time', timestamp: Date.UTC(2026, 0, 31, 12) }],
    ['2026-01-31', { type: 'time', timestamp: new Date(2026, 0, 31).getTime() }],
  ])('%s', (text, position) => {
    expect(parsePosition(text)).toEqual(position)
  })

  test.each(['', 'soon', '1.5', '--3', '2026-99-99', '2026-02-30', '99999999999999999999'])(
    '%j is refused, and the error lists all forms of a position',
    text => {
      expect(() => parsePosition(text)).toThrow(/expected an offset .* beginning, end, or a time/)
    },
  )
})

describe('numbers and settings', () => {
  test('a number that is out of range is refused with the allowed range', () => {
    expect(whole('-n', '5', 1)).toBe(5)
    expect(() => whole('--port', '70000', 0, 65_535)).toThrow("--port is '70000': expected a whole number from 0 to 65535")
    expect(() => whole('-n', 'x', 1)).toThrow("-n is 'x': expected a whole number of 1 or more")
  })

  test('settings have the form key=value, and a value may contain any characters', () => {
    expect(settings('-X', ['a.b=1', 'c=x=y', 'd='])).toEqual({ 'a.b': '1', c: 'x=y', d: '' })
    expect(() => settings('-X', ['retention'])).toThrow("-X is 'retention': expected key=value")
  })
})

describe('errors', () => {
  const coded = (message: string, fields: object) => Object.assign(new Error(message), fields)

  test.each<[string, Error, number, RegExp]>([
    ['wrong usage', new UsageError('-n is x'), USAGE, /-n is x/],
    [
      'a refused connection',
      coded('connect to localhost:1 failed', { code: 'ECONNREFUSED' }),
      UNREACHABLE,
      /To start a broker: ottla start/,
    ],
    ['a connection error inside', new Error('outer', { cause: coded('inner', { code: 'ENOTFOUND' }) }), UNREACHABLE, /the name is unknown/],
    [
      'a Kafka error',
      coded('it exists', { code: 36, codeName: 'TOPIC_ALREADY_EXISTS' }),
      FAILED,
      /TOPIC_ALREADY_EXISTS: it exists\nChoose another name/,
    ],
    ['a used port', coded('listen failed', { code: 'EADDRINUSE' }), FAILED, /any free one with --port 0/],
    ['anything else', new Error('strange'), FAILED, /^strange$/],
  ])('%s: exit code and advice', (_what, error, exitCode, message) => {
    const explained = explain(error)
    expect(explained.exitCode).toBe(exitCode)
    expect(explained.message).toMatch(message)
  })
})

test('a table has aligned columns, with numbers to the right and no trailing spaces', () => {
  expect(
    table(
      ['topic', 'partitions'],
      [
        ['a', '1'],
        ['a-longer-one', '128'],
      ],
    ),
  ).toBe('topic         partitions\na                      1\na-longer-one         128\n')
})

test('a table counts wide characters as two columns, and takes any number of rows', () => {
  expect(table(['group', 'lag'], [['注文', '1']])).toBe('group  lag\n注文     1\n')
  expect(table(['n'], Array(200_000).fill(['1']))).toHaveLength(400_002)
})
