// Sentences, tables and help on a narrow terminal.
import { expect, test } from 'vitest'
import { program } from '../../bin/commands/program.ts'
import { COMMAND_GROUPS } from '../../bin/commands/terminal/help.ts'
import { table } from '../../bin/commands/terminal/table.ts'
import { wrapped } from '../../bin/commands/terminal/wrap.ts'

const WORDS = 'one two three four five six seven eight nine ten'

test.each<[string, string, string]>([
  ['a sentence', `${WORDS}.\n`, 'one two three four five six seven eight\nnine ten.\n'],
  ['an indented one', `  ${WORDS}`, '  one two three four five six seven\n  eight nine ten'],
  ['an item of a list', `- ${WORDS}`, '- one two three four five six seven\n  eight nine ten'],
  ['a line with a first column', `  ok  ${WORDS}`, '  ok  one two three four five six seven\n      eight nine ten'],
  ['a word that is too long', `see ${'x'.repeat(50)} now`, `see\n${'x'.repeat(50)}\nnow`],
  ['a command', `    ottla consume ${WORDS}`, `    ottla consume ${WORDS}`],
  ['a sentence that ends with a command', `To see it: ottla consume ${WORDS}`, `To see it:\n  ottla consume ${WORDS}`],
  ['a message of failure', `ottla: ${WORDS}`, 'ottla: one two three four five six seven\neight nine ten'],
])('lines are broken between words, and commands stay whole: %s', (_, text, result) => {
  expect(wrapped(text, 40)).toBe(result)
  expect(wrapped(text, 0)).toBe(text)
})

const HEAD = ['TOPIC', 'MEMBER', 'HOST', 'LAG']
const ROWS = [['orders', 'consumer-billing-1-7f9c0a52-1d3e', '漢字漢字漢字漢字漢字', '1,200']]

test.each<[number, string[]]>([
  [
    0,
    [
      'TOPIC   MEMBER                            HOST                    LAG',
      'orders  consumer-billing-1-7f9c0a52-1d3e  漢字漢字漢字漢字漢字  1,200',
    ],
  ],
  [50, ['TOPIC   MEMBER            HOST                 LAG', 'orders  consumer-billin…  漢字漢字漢字漢字…  1,200']],
  [40, ['TOPIC   MEMBER                       LAG', 'orders  consumer-billing-1-7f9c0…  1,200', '(A wider terminal also shows HOST.)']],
])('a table for %i columns cuts texts, then leaves them out, and keeps its numbers', (width, lines) => {
  expect(table(HEAD, ROWS, width)).toBe(`${lines.join('\n')}\n`)
})

test('each command stands in one group of the help', () => {
  const ottla = program()
  const names = ottla
    .createHelp()
    .visibleCommands(ottla)
    .map(command => command.name())
  expect(Object.values(COMMAND_GROUPS).flatMap(Object.keys).sort()).toEqual(names.sort())
})
