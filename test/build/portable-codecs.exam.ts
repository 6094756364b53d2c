// The package without the native binaries of the codecs (build/portable-codecs.ts).
import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { built, ROOT } from '../../build/root.ts'
import { startBroker } from '../harness/broker.ts'

const WARNING = 'native code did not load'
const ALL = 'snappy,lz4,crc32c'

let folder: string
/** Only dist/, with no package beside it. */
let bare: string

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-bare-'))
  bare = join(folder, 'dist')
  for (const path of ['bundle', 'bin', 'index.cjs', 'client.cjs', 'kafkajs.cjs']) cpSync(built(path), join(bare, path), { recursive: true })
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Writes a record in each codec and reads all, with two clients. Prints how many are unchanged. */
const ROUND_TRIP = `
async function roundTrip(bootstrapServers, codecs = ['gzip', 'snappy', 'lz4', 'zstd']) {
  const { Kafka } = require('./client.cjs')
  const [writing, reading] = [new Kafka({ bootstrapServers }), new Kafka({ bootstrapServers })]
  const topic = 'orders-' + process.pid
  const value = Array.from({ length: 30000 }, (_, i) => 'order ' + i).join()
  for (const compression of codecs) await writing.producer({ compression }).send({ topic, value })
  const consumer = reading.consumer()
  await consumer.assign([{ topic, partition: 0, position: 'earliest' }])
  const values = []
  while (values.length < codecs.length) for (const record of await consumer.poll({ maxWaitMs: 10000 })) values.push(String(record.value))
  await Promise.all([writing.close(), reading.close()])
  console.log(values.filter(each => each === value).length)
}
async function embedded(codecs) {
  const node = await require('./index.cjs').startNode({ memory: true })
  await roundTrip(node.bootstrapServers, codecs).catch(error => console.log(error.message))
  await node.close()
}
`

/** Vitest sets NODE_PATH, by which the packages of the checkout could be found. */
const env = { ...process.env, NODE_PATH: '' }

function run(cwd: string, program: string, ...flags: string[]): { stdout: string; warnings: string[] } {
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, '-e', `${ROUND_TRIP}${program}`], { cwd, env, encoding: 'utf8' })
  return { stdout, warnings: warningsIn(stderr) }
}

const warningsIn = (log: string) => log.split('\n').filter(line => line.includes(WARNING))

test('a broker and its clients work in every codec, and each process warns once', async () => {
  const broker = await startBroker(['--port', '0', '--memory', '--console', 'off'], undefined, { cli: join(bare, 'bin/ottla.js'), env })
  try {
    const program = `roundTrip('${broker.bootstrap}')`
    expect(run(bare, program)).toEqual({ stdout: '4\n', warnings: [expect.stringContaining(`slower=${ALL} `)] })
    expect(run(built('.'), program)).toEqual({ stdout: '4\n', warnings: [] })
  } finally {
    await broker.stop()
  }
  expect(warningsIn(broker.log())).toEqual([expect.stringContaining(ALL)])
})

test('a node and its clients in one process warn once, and name the cause', () => {
  const warnings = [expect.stringContaining('snappy: Cannot load native addon')]
  expect(run(built('.'), 'embedded()', '--no-addons')).toEqual({ stdout: '4\n', warnings })
})

test('the warning goes to the log of the node that is open, and not to a closed one', () => {
  const program = `(async () => {
    const { startNode } = require('./index.cjs')
    const logger = name => ({ log: (level, event) => event.includes('${WARNING}') && console.log(name, level) })
    await (await startNode({ memory: true, logger: logger('closed') })).close()
    const node = await startNode({ memory: true, logger: logger('open') })
    await roundTrip(node.bootstrapServers)
    await node.close()
  })()`
  expect(run(bare, program)).toEqual({ stdout: 'open warn\n4\n', warnings: [] })
})

test('a process that needs no binary does not warn', () => {
  expect(run(bare, "embedded(['none', 'gzip'])")).toEqual({ stdout: '2\n', warnings: [] })
})

test('the checksums of many bytes warn too', () => {
  expect(run(bare, "embedded(Array(8).fill('none'))")).toEqual({ stdout: '8\n', warnings: [expect.stringContaining('crc32c')] })
})

test('with its binaries, a process does not load the portable codecs', () => {
  const program = "embedded().then(() => console.log(Object.keys(require.cache).some(file => file.endsWith('codecs.cjs'))))"
  expect(run(built('.'), program)).toEqual({ stdout: '4\nfalse\n', warnings: [] })
})

test('the warning names only the binaries that are missing', () => {
  const partly = join(folder, 'partly')
  cpSync(bare, join(partly, 'dist'), { recursive: true })
  cpSync(join(ROOT, 'node_modules/snappy'), join(partly, 'node_modules/snappy'), { recursive: true })
  for (const name of ['lz4-napi', '@node-rs']) symlinkSync(join(ROOT, 'node_modules', name), join(partly, 'node_modules', name), 'junction')
  const warnings = [expect.stringMatching(/slower=snappy .*Cannot find module '@napi-rs\/snappy-/)]
  expect(run(join(partly, 'dist'), 'embedded()')).toEqual({ stdout: '4\n', warnings })
})

test('without WebAssembly too, a send fails with the cause', () => {
  const { stdout } = run(bare, "delete globalThis.WebAssembly; embedded(['snappy'])")
  expect(stdout).toMatch(/snappy is not available: its native binary did not load, and neither did its WebAssembly/)
})

test('the licences of the libraries are shipped, also with ottla-kafkajs', () => {
  for (const dist of [built('.'), join(ROOT, 'packages/kafkajs/dist')]) {
    expect(readFileSync(join(dist, 'bundle/LICENSES.txt'), 'utf8')).toMatch(/hysnappy@.*Snappy: Copyright/s)
    expect(readFileSync(join(dist, 'bundle/codecs.cjs')).length).toBeGreaterThan(0)
  }
})
