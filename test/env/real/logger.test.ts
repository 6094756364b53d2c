import { expect, test } from 'vitest'
import { jsonLine, realLogger, textLine } from '../../../src/env/real/logger.ts'

const time = Date.UTC(2026, 0, 2, 12, 34, 56, 789)

test('a text line holds time, level, event and fields', () => {
  expect(textLine(time, 'info', 'became leader', { topic: 'orders', partition: 0, leaderEpoch: 7 })).toBe(
    '12:34:56.789 INFO  became leader topic=orders partition=0 leaderEpoch=7\n',
  )
})

test('an entry is one line, whatever its fields contain', () => {
  const line = textLine(time, 'warn', 'closed a connection', {
    reason: 'two\nlines "quoted"',
    host: '',
    list: [1, 2],
    none: undefined,
    nothing: null,
  })
  expect(line).toBe('12:34:56.789 WARN  closed a connection reason="two\\nlines \\"quoted\\"" host="" list=[1,2] nothing=null\n')
  expect(textLine(time, 'error', 'failed', { error: new Error('broken') }).split('\n').length).toBe(2)
})

test('a JSON line holds the same as an object', () => {
  const parsed = JSON.parse(jsonLine(time, 'error', 'failed', { error: new Error('outer', { cause: new Error('inner') }), offset: 5n }))
  expect(parsed).toMatchObject({ time: '2026-01-02T12:34:56.789Z', level: 'error', event: 'failed', offset: '5' })
  expect(parsed.error).toContain('caused by Error: inner')
})

test('lines below the level are not written', () => {
  const lines: string[] = []
  const logger = realLogger({ level: 'warn', write: line => lines.push(line), wallTime: () => time })
  logger.log('info', 'opened')
  logger.log('warn', 'waited')
  logger.log('error', 'failed')
  expect(lines.length).toBe(2)
  const silent = realLogger({ level: 'silent', write: line => lines.push(line) })
  silent.log('error', 'failed')
  expect(lines.length).toBe(2)
})

test.each(['text', 'json'] as const)('a log line as %s has no control character, wherever a name from a client stands', format => {
  const name = '\u001b[2J\n\u009b\u202e'
  const lines: string[] = []
  realLogger({ format, write: line => lines.push(line) }).log('warn', `group ${name} left`, { name, all: [name], error: new Error(name) })
  expect(lines.join('')).toMatch(/^[ -~]+\n$/)
})

test.each([
  ['text', 'INFO  truncated a log to match its leader\n'],
  ['json', '"event":"cut a log to follow its leader"'],
] as const)('text logs reword an event that is hard to read, and JSON logs keep its name: %s', (format, expected) => {
  const lines: string[] = []
  realLogger({ format, write: line => lines.push(line) }).log('info', 'cut a log to follow its leader')
  expect(lines).toEqual([expect.stringContaining(expected)])
})
