// The processes before and behind produce and consume in a pipe may end first. Needs `npm run build`, which `npm test` runs first.

import { spawn } from 'node:child_process'
import { openSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CLI } from '../../harness/broker.ts'
import { type Broker, ottla, Running, startBroker } from '../processes.ts'

let broker: Broker
beforeAll(async () => {
  broker = await startBroker(['--port', '0', '--memory'])
})
afterAll(async () => void (await broker?.stop()))

const at = (...args: string[]): string[] => [...args, '-b', broker.bootstrap]

test.each(['SIGINT', 'SIGTERM'] as const)('produce sends the lines it has read when %s ends it', async signal => {
  const topic = `ended-by-${signal}`
  await ottla(at('topic', 'create', topic))
  const running = new Running(at('produce', topic, '--linger-ms', '600000', '--json'))
  running.child.stdin.write('{"value":"one"}\n{"value":"two"}\n{"value":"half a li')
  // Its signal handlers exist when it has connected, and it reads soon after that.
  await new Promise(resolve => setTimeout(resolve, 3000))
  running.child.kill(signal)
  expect(await running.exit).toBe(signal === 'SIGINT' ? 130 : 143)
  expect(JSON.parse(running.out)).toMatchObject({ topic, records: 2 })
  expect((await ottla(at('consume', topic, '--from-beginning', '-e'))).out).toBe('one\ntwo\n')
})

test('if the reader of its output ends, a group member leaves at once, and records that nobody read are read again', async () => {
  await ottla(at('topic', 'create', 'read-by-head'))
  const lines = Array.from({ length: 20_000 }, (_, i) => `${i}`.padStart(100, '0'))
  await ottla(at('produce', 'read-by-head'), { stdin: `${lines.join('\n')}\n` })
  const head = new Running(at('consume', 'read-by-head', '-g', 'heads', '--from-beginning'))
  await head.prints(lines[0]!)
  head.child.stdout.destroy()
  expect(await head.exit).toBe(0)
  // Another member does not have to wait for the end of the first one's session.
  const next = await ottla(at('consume', 'read-by-head', '-g', 'heads', '-n', '1'))
  expect(next.code).toBe(0)
  expect(Number(next.out)).toBeLessThan(lines.length)
})

test('output that cannot be written is reported in one line', async () => {
  const child = spawn(process.execPath, [CLI, ...at('topic', 'list')], { stdio: ['ignore', openSync('/dev/full', 'w'), 'pipe'] })
  let err = ''
  child.stderr!.on('data', chunk => {
    err += chunk
  })
  const code = await new Promise(resolve => child.on('close', resolve))
  expect(err).toBe('ottla: standard output: ENOSPC: no space left on device, write\n')
  expect(code).toBe(1)
})
