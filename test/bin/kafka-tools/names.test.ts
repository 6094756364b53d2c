// The names of Kafka's tools, here and in the image. Needs `npm run build`, which `npm test` runs first.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { INSTEAD, TOOL_NAMES } from '../../../bin/commands/kafka-tools/tools.ts'
import { program } from '../../../bin/commands/program.ts'
import { ottla } from '../processes.ts'

test('the image has a link for each name', () => {
  const script = readFileSync(new URL('../../../image/files/opt/ottla/set-up', import.meta.url), 'utf8')
  const linked = [...script.matchAll(/^(?:tools|others)='([^']*)'/gm)].flatMap(([, names]) => names!.split(/\s+/))
  // The image has a script of its own for kafka-server-start.
  expect([...linked, 'server-start'].map(name => `kafka-${name}`).sort()).toEqual([...TOOL_NAMES, ...Object.keys(INSTEAD)].sort())
})

test('a tool that is missing names the command that does its work', async () => {
  const { code, err } = await ottla(['kafka-reassign-partitions.sh', '--verify'])
  expect(err).toContain('Use ottla partition reassign')
  expect(code).toBe(2)
})

test.each(Object.entries(INSTEAD))('the commands in the advice for %s exist', (_, advice) => {
  for (const [, first, second] of advice.matchAll(/ottla (\w+) ([\w-]+)/g)) {
    const command = program().commands.find(each => each.name() === first)!
    expect([...command.commands.map(each => each.name()), ...command.options.map(({ long }) => long)]).toContain(second)
  }
})

test('kafka-configs does not take an empty name for the default of all users', async () => {
  const args = ['kafka-configs', '--bootstrap-server', '127.0.0.1:1', '--alter', '--user', '', '--add-config', 'producer_byte_rate=1']
  expect(await ottla(args)).toMatchObject({ code: 1, err: expect.stringContaining('cannot be empty') })
})
