// The syntax of RE2, as far as it matters for names of topics and transactional ids.
import { describe, expect, test } from 'vitest'
import { compilePattern, PatternError } from '../../src/coordinators/name-pattern.ts'

const NAMES = ['orders', 'orders-eu', 'Orders.v2', 'users_1', 'a', 'aa', 'aab', 'x9', '']
const WORDS = ['Größe', 'ΑΒΓ', 'λόγος', '日本', '🎉', 'a b']

test.each([
  ['orders', 'orders'],
  ['orders.*', 'orders orders-eu'],
  ['(?i)orders.*', 'orders orders-eu Orders.v2'],
  ['(?i:O)rders', 'orders'],
  ['(?i:O)RDERS', ''],
  ['orders|users_\\d', 'orders users_1'],
  ['^(orders|a)$', 'orders a'],
  ['a+', 'a aa'],
  ['a*?b?', "a aa aab ''"],
  ['a{2}', 'aa'],
  ['a{2,}b{0,1}', 'aa aab'],
  ['(a|b){1,3}', 'a aa aab'],
  ['(?:a*)*', "a aa ''"],
  ['[a-x]{1,2}', 'a aa'],
  ['[^a-x]*', "''"],
  ['[[:alpha:]]+', 'orders a aa aab'],
  ['[[:^digit:]a]+', 'orders orders-eu a aa aab'],
  ['[]a]+', 'a aa'],
  ['[\\w.-]*[\\d]', 'Orders.v2 users_1 x9'],
  ['\\pL+', 'orders a aa aab'],
  ['\\p{Lu}.*', 'Orders.v2'],
  ['\\P{Lu}.*', 'orders orders-eu users_1 a aa aab x9'],
  ['\\p{Greek}*', "''"],
  ['.*\\b-\\b.*', 'orders-eu'],
  ['\\Qorders-eu\\E', 'orders-eu'],
  ['\\Qa\\E+', 'a aa'],
  ['Orders\\.v2', 'Orders.v2'],
  ['\\x61\\x{61}b', 'aab'],
  ['(?P<name>x)9', 'x9'],
  ['x{', ''],
  ['a{01}', ''],
  ['', "''"],
  ['ö*', "''"],
  ['.*é?.*', "orders orders-eu Orders.v2 users_1 a aa aab x9 ''"],
])('%s matches: %s', (expression, names) => {
  const pattern = compilePattern(expression)
  expect(NAMES.filter(name => pattern.matches(name)).map(name => name || "''")).toEqual(names.split(' ').filter(name => name !== ''))
})

test.each([
  ['.{2}', '日本'],
  ['.', '🎉'],
  ['größe', ''],
  ['(?i)GRÖßE', 'Größe'],
  ['\\p{Greek}+', 'ΑΒΓ λόγος'],
  ['\\p{Lu}+', 'ΑΒΓ'],
  ['[α-ωό]+', 'λόγος'],
  ['[^\\x00-\\x7f]+', 'ΑΒΓ λόγος 日本 🎉'],
  ['\\W+', 'ΑΒΓ λόγος 日本 🎉'],
  ['[日x]本', '日本'],
  ['\\x{1F389}', '🎉'],
])('%s matches, in all languages: %s', (expression, names) => {
  const pattern = compilePattern(expression)
  expect(WORDS.filter(name => pattern.matches(name))).toEqual(names.split(' ').filter(name => name !== ''))
})

describe('an expression is refused', () => {
  test.each([
    ['(a', 'missing closing )'],
    ['a)', 'unexpected )'],
    ['[a', 'missing closing ]'],
    ['*a', 'missing argument to repetition operator: `*`'],
    ['a**', 'invalid nested repetition operator: `*`'],
    ['a{1001}', 'invalid repeat count: `{1001}`'],
    ['a{2,1}', 'invalid repeat count: `{2,1}`'],
    ['(?=a)', 'invalid or unsupported Perl syntax'],
    ['(a)\\1', 'invalid escape sequence: `\\1`'],
    ['a\\', 'trailing backslash at end of expression'],
    ['[z-a]', 'invalid character class range: `z-a`'],
    ['[[:constructor:]]', 'invalid character class range: `[:constructor:]`'],
    ['\\p{Nothing}', 'invalid character class range: `\\p{Nothing}`'],
    ['(.{0,999}){0,999}', 'expression too large'],
    ['('.repeat(2000), 'expression nests too deeply'],
    ['(?<=a)', 'invalid or unsupported Perl syntax'],
    ['a{2}?+', 'invalid nested repetition operator: `+`'],
    ['(a{100}){11}', 'invalid repeat count: `{11}`'],
    ['(?P<n>a)(?P<n>b)', 'duplicate capture group name: `n`'],
    ['\\p{Letter}', 'invalid character class range: `\\p{Letter}`'],
    ['\\é', 'invalid escape sequence: `\\é`'],
  ])('%s: %s', (expression, problem) => {
    expect(() => compilePattern(expression)).toThrow(new PatternError(problem))
  })

  test.each([
    ['characters', 5000, (count: number) => 'a'.repeat(count)],
    ['repeated characters', 5, (count: number) => `(?:${'.'.repeat(count)}){1000}`],
    ['repetitions', 5, (count: number) => 'a{1000}'.repeat(count)],
    ['classes with a name', 500, (count: number) => `[${'\\pN'.repeat(count)}]`],
    ['wide ranges in any case', 15, (count: number) => `(?i)${'[b-\\x{1e942}]'.repeat(count)}`],
  ])('with more %s than %d, because it would cost too much time or memory', (_what, most, make) => {
    expect(compilePattern(make(most)).matches('')).toBe(false)
    expect(() => compilePattern(make(most + 1))).toThrow('expression too large')
  })
})

test('an expression that takes other engines for ever is matched in time', () => {
  expect(compilePattern('(a*)*(a|aa)*(.*.*.*)*b').matches('a'.repeat(249))).toBe(false)
})

test('random expressions match as in JavaScript', () => {
  let state = 7
  const next = (below: number) => (state = (state * 48271) % 0x7fffffff) % below
  const make = (depth: number): string => {
    const atoms = ['a', 'b', '.', '[ab]', '[^a]', '\\w', '\\b', '-']
    if (depth === 0) return atoms[next(atoms.length)]!
    const [one, two] = [make(depth - 1), make(depth - 1)]
    return [`${one}${two}`, `(?:${one}|${two})`, `(?:${one})*`, `(?:${one})+?`, `(?:${one})?`, `(?:${one}){1,2}`][next(6)]!
  }
  for (let i = 0; i < 2000; i++) {
    const expression = make(1 + next(4))
    const name = Array.from({ length: next(6) }, () => 'ab-'[next(3)]).join('')
    expect(compilePattern(expression).matches(name), `${expression} and "${name}"`).toBe(new RegExp(`^(?:${expression})$`).test(name))
  }
})
