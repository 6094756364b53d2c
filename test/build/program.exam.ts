// The two scripts of the program (build/program.ts).
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { roundTrip } from '../../bench/load/round-trip.ts'
import { built } from '../../build/root.ts'
import { Kafka } from '../../src/index.ts'
import { startBroker } from '../harness/broker.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-program-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const SCRIPTS = 'Object.keys(require.cache).flatMap(file => /bundle.(\\w+)\\.cjs$/.exec(file)?.[1] ?? []).join()'
const run = (code: string) => execFileSync(process.execPath, ['-e', code], { cwd: built('.'), encoding: 'utf8' }).trim()

test('`ottla start` serves a record from the disk without the tools', async () => {
  const [hook, scripts] = [join(folder, 'hook.cjs'), join(folder, 'scripts')]
  writeFileSync(hook, `process.on('exit', () => require('fs').writeFileSync(${JSON.stringify(scripts)}, ${SCRIPTS}))`)
  const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(hook)}` }
  // Any connection loads the console, and other brokers of the machine probe its usual port when they start.
  const broker = await startBroker(['--port', '0', '--console', '0', '--data', join(folder, 'data')], undefined, { env })
  await roundTrip(new Kafka({ bootstrapServers: broker.bootstrap }), 'orders').finally(broker.stop)
  expect(readFileSync(scripts, 'utf8')).toBe('client,ottla')
})

test('`startNode` loads the tools only for an option that needs them', () => {
  const scriptsWith = (options: string) =>
    run(`require('./index.cjs').startNode(${options}).then(node => node.close()).then(() => console.log(${SCRIPTS}))`)
  expect(scriptsWith('{ memory: true }')).toBe('client,ottla')
  expect(scriptsWith(`{ dataDirectory: ${JSON.stringify(folder)}, port: 0 }`)).toBe('client,ottla')
  expect(scriptsWith('{ memory: true, tls: true }')).toBe('client,ottla,tools')
})

test.each(['ottla', 'tools'])('%s.cjs exports no variable that has its value only later', script => {
  const exported = run(`
    require('./bin/bundled.js').part('src/util/assert.ts')
    const fields = Object.entries(Object.getOwnPropertyDescriptors(require('./bundle/${script}.cjs')))
    console.log(JSON.stringify(fields.map(([name, { get, value }]) => [name, get === undefined ? typeof value : 'getter'])))`)
  const kinds: [string, string][] = JSON.parse(exported)
  expect(kinds.length).toBeGreaterThan(50)
  expect(kinds.filter(([, kind]) => kind === 'undefined')).toEqual([])
})

test('the tools require the script of a node once, because a later `require` fails in jest', () => {
  expect(readFileSync(built('bundle/tools.cjs'), 'utf8').match(/require\("\.\/ottla\.cjs"\)/g)).toHaveLength(1)
})

test('a server whose files were upgraded says why its console does not open, and goes on serving', async () => {
  const hook = join(folder, 'hook.cjs')
  writeFileSync(hook, `setImmediate(() => { require(${JSON.stringify(built('bundle/ottla.cjs'))}).buildId = 'the release before' })`)
  const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(hook)}` }
  const broker = await startBroker(['--port', '0', '--memory', '--console', '0'], undefined, { env })
  try {
    await expect(fetch(broker.console!)).rejects.toThrow()
    await roundTrip(new Kafka({ bootstrapServers: broker.bootstrap }), 'orders')
  } finally {
    await broker.stop()
  }
  expect(broker.log()).toMatch(/the console cannot be loaded.*start it again/)
})

test('a process refuses the tools of another build, which an upgrade has installed while it runs', () => {
  const failure = run(`
    const { startNode } = require('./index.cjs')
    require('./bundle/ottla.cjs').buildId = 'the release before'
    startNode({ memory: true, tls: true }).then(node => node.close(), error => console.log(error.message))`)
  expect(failure).toBe('the files of Ottla were replaced while this process was running: start it again')
})
