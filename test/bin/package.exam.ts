// The package as users install it: packed, and installed from the npm registry's packages into projects outside the checkout.

import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../../build/root.ts'
import { ListTransactions } from '../../src/protocol/api/66-list-transactions.ts'
import { INVALID_REGULAR_EXPRESSION, NONE } from '../../src/protocol/errors.ts'
import { encodeRequest } from '../../src/protocol/message.ts'
import { packedFile } from '../harness/packed-file.ts'

const INSTALL_MS = 600_000
const RUN_MS = 120_000
const TOOLS = [
  'jest@30',
  'jest-environment-jsdom@30',
  // The other tests use the latest Vitest. Users may still have this one.
  'vitest@4',
  'typescript-5@npm:typescript@5',
  'typescript-7@npm:typescript@7',
  '@types/node@latest',
]

let folder: string
let installed: string

beforeAll(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-package-')))
  installed = join(folder, 'node_modules/ottla')
  const filename = packedFile(npm(ROOT, 'pack', '--ignore-scripts', '--json', '--pack-destination', folder))
  writeFileSync(join(folder, 'package.json'), '{ "private": true }')
  npm(folder, 'install', '--prefer-offline', '--no-audit', '--no-fund', `./${filename}`, ...TOOLS)
}, INSTALL_MS)
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** On Windows, npm is a script that only a shell can start. */
function npm(cwd: string, ...args: string[]): string {
  return execFileSync('npm', args, { cwd, encoding: 'utf8', shell: process.platform === 'win32', stdio: ['ignore', 'pipe', 'ignore'] })
}

/** Writes files, runs Node, and returns its exit code and output. */
function run(files: Readonly<Record<string, string>>, ...args: string[]): { status: number | null; output: string } {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  // Variables of this test run would change the colours and the mode of the runners.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(VITEST|TEST|NODE_|JEST|FORCE_COLOR)/.test(name)))
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, env, encoding: 'utf8', timeout: RUN_MS - 10_000 })
  return { status, output: `${stdout}${stderr}` }
}

describe('the installed package', () => {
  test('holds only the program, its types and licences, and brings no package of libp2p', () => {
    const files = readdirSync(installed, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile())
    const names = files.map(({ parentPath, name }) => join(parentPath, name))
    expect(names.filter(name => !/\.(?:[cm]?js|d\.[cm]ts|md|txt|json)$|LICENSE$/.test(name))).toEqual([])
    expect(names.filter(name => readFileSync(name).includes(ROOT))).toEqual([])
    expect(readdirSync(join(folder, 'node_modules')).filter(name => name.includes('libp2p'))).toEqual([])
  })

  test('has the licences of the bundled packages, and of the code of others in them', () => {
    const licences = readFileSync(join(installed, 'dist/bundle/LICENSES.txt'), 'utf8')
    for (const notice of [/^@chainsafe\/libp2p-gossipsub@/m, /^Snappy: Copyright/m, /TypeScript ThirdPartyNotices/])
      expect(licences).toMatch(notice)
  })

  test(
    'has the library for regular expressions, which a node evaluates at the first one',
    () => {
      const requests = ['orders-.*', '(orders'].map(transactionalIdPattern => {
        const body = { stateFilters: [], producerIdFilters: [], durationFilter: -1, transactionalIdPattern }
        return Buffer.concat(encodeRequest(ListTransactions, 2, 1, null, body)).toString('hex')
      })
      const program = `import { once } from 'node:events'
import { connect } from 'node:net'
import { startNode } from 'ottla'
const node = await startNode({ memory: true })
const [host, port] = String(node.bootstrapServers).split(':')
for (const request of ${JSON.stringify(requests)}) {
  const socket = connect(Number(port), host)
  socket.write(request, 'hex')
  const [answer] = await once(socket, 'data')
  // The error code follows the size, the header and the throttle time.
  console.log(answer.readInt16BE(13))
  socket.destroy()
}
await node.close()`
      expect(run({ 'pattern.mjs': program }, 'pattern.mjs')).toEqual({ status: 0, output: `${NONE}\n${INVALID_REGULAR_EXPRESSION}\n` })
    },
    RUN_MS,
  )

  test('shows the place of an error in its readable script', () => {
    const program = "import { startNode } from 'ottla'\nstartNode({ port: -1 }).catch(error => console.log(error.stack))\n"
    const { output } = run({ 'error.mjs': program }, 'error.mjs')
    expect(output).toContain('RangeError: startNode: port must be')
    expect(output).toMatch(/at startNode\w* \(.*node_modules[\\/]ottla[\\/]dist[\\/]bundle[\\/]ottla\.cjs:\d+:\d+\)/)
  })
})

const ROUND_TRIP = `
async function roundTrip() {
  const node = await startNode({ memory: true })
  const kafka = new Kafka({ bootstrapServers: node.bootstrapServers })
  await kafka.producer().send({ topic: 'orders', key: 'alice', value: '3 apples' })
  const consumer = kafka.consumer()
  await consumer.assign([{ topic: 'orders', partition: 0, position: 'earliest' }])
  const [record] = await consumer.poll({ maxWaitMs: 10_000 })
  const error = await kafka.admin().deleteTopics(['missing']).catch(error => error)
  await kafka.close()
  await node.close()
  return { value: String(record.value), error }
}`

const CHECKS = `
  const { value, error } = await roundTrip()
  expect(value).toBe('3 apples')
  expect(error).toBeInstanceOf(KafkaError)
  expect(error).toBeInstanceOf(Error)
  const cluster = await startCluster({ nodes: 3 })
  expect(cluster.nodes).toHaveLength(3)
  await cluster.close()`

const IMPORTS = "import { Kafka, KafkaError, startNode } from 'ottla'\nimport { startCluster } from 'ottla/testing'\n"
const REQUIRES = "const { Kafka, KafkaError, startNode } = require('ottla')\nconst { startCluster } = require('ottla/testing')\n"

describe('programs and tests', () => {
  test(
    'a program that imports it and a library that requires it share one copy',
    () => {
      const files = {
        'node_modules/some-library/index.js': `${REQUIRES}${ROUND_TRIP}\nmodule.exports = { KafkaError, roundTrip }`,
        'program.mjs': `${IMPORTS}import { KafkaError as ErrorOfClient } from 'ottla/client'
import library from 'some-library'
const { value, error } = await library.roundTrip()
console.log(value, error instanceof KafkaError, error instanceof ErrorOfClient, library.KafkaError === KafkaError)`,
      }
      expect(run(files, 'program.mjs')).toEqual({ status: 0, output: '3 apples true true true\n' })
    },
    RUN_MS,
  )

  test(
    'jest runs it in its default mode, in which each test file has global objects of its own, and ends by itself',
    () => {
      const files = {
        'jest.config.js': 'module.exports = {}',
        'in-jest/a.test.js': `${REQUIRES}${ROUND_TRIP}\ntest('a', async () => {${CHECKS}\n}, 60_000)`,
      }
      const { status, output } = run(files, 'node_modules/jest/bin/jest.js', 'in-jest')
      expect(output).toMatch(/Tests: +1 passed, 1 total/)
      expect(output).not.toContain('did not exit')
      expect(status).toBe(0)
    },
    RUN_MS,
  )

  test.each([
    ['native', []],
    ['portable', ['--require', './no-codecs.js']],
  ])(
    'in jest, the cluster of the first test file serves the later ones in that worker, also with %s codecs that it has not used before',
    (_, flags) => {
      const imports = "const { expect, test } = require('ottla/jest')\nconst { Kafka } = require('ottla')\n"
      const files = {
        'jest.config.js': 'module.exports = {}',
        // Jest has native code of its own, so `--no-addons` would stop it.
        'no-codecs.js': `const { dlopen } = process
process.dlopen = (module, file, ...rest) => {
  if (/snappy|lz4|zstd/.test(file)) throw new Error('no binary')
  return dlopen(module, file, ...rest)
}`,
        'by-name.js': `const Sequencer = require('@jest/test-sequencer').default
module.exports = class extends Sequencer { sort = tests => [...tests].sort((a, b) => (a.path < b.path ? -1 : 1)) }`,
        'in-one-worker/1.test.js': `${imports}test('starts it', async ({ kafka, topic }) => {
  await kafka.send(topic, 'x')
  expect(await kafka.next(topic)).toBe('x')
}, 30_000)`,
        'in-one-worker/2.test.js': `${imports}for (const compression of ['gzip', 'snappy', 'lz4', 'zstd']) test(compression, async ({ kafka, topic }) => {
  const client = new Kafka({ bootstrapServers: kafka.brokers })
  await client.producer({ compression }).send({ topic, value: 'x'.repeat(1000) })
  expect(await kafka.next(topic)).toBe('x'.repeat(1000))
  await client.close()
}, 30_000)`,
      }
      const args = ['--runInBand', '--testSequencer', './by-name.js', 'in-one-worker']
      const { status, output } = run(files, ...flags, 'node_modules/jest/bin/jest.js', ...args)
      expect(output).toMatch(/Tests: +5 passed, 5 total/)
      expect(output).not.toMatch(/torn down|did not exit/)
      expect(status).toBe(0)
    },
    RUN_MS,
  )

  test(
    'after `jest.resetModules()`, a node with an archive, a cluster on the disk and a schema registry still use one copy of the program',
    () => {
      const files = {
        'jest.config.js': 'module.exports = { resetModules: true }',
        'after-reset/node.test.js': `const { startNode } = require('ottla')
test('node', async () => {
  const node = await startNode({ dataDirectory: 'reset/node', port: 0, tls: true, config: { 'archive.address': require('path').resolve('reset/archive') } })
  await node.close()
}, 30_000)`,
        'after-reset/cluster.test.js': `const { startCluster } = require('ottla/testing')
test('cluster', async () => {
  const cluster = await startCluster({ directory: 'reset/cluster' })
  await cluster.close()
}, 30_000)`,
        'after-reset/registry.test.js': `const { kafkaTest } = require('ottla/jest')
kafkaTest({ schemaRegistry: true })('registry', async ({ kafka }) => {
  expect(await (await fetch(kafka.schemaRegistry + '/subjects')).json()).toEqual([])
}, 30_000)`,
      }
      const { status, output } = run(files, 'node_modules/jest/bin/jest.js', 'after-reset')
      expect(output).toMatch(/Tests: +3 passed, 3 total/)
      expect(status).toBe(0)
    },
    RUN_MS,
  )

  test.each([
    ['jest', "const { expect, kafkaTest } = require('ottla/jest')", 'each', ['node_modules/jest/bin/jest.js', '--env=jsdom']],
    [
      'vitest',
      "import { kafkaTest } from 'ottla/vitest'\nimport { expect } from 'vitest'",
      'for',
      ['node_modules/vitest/vitest.mjs', 'run', '--environment=jsdom'],
    ],
  ])(
    'in %s with jsdom, a cluster with a schema registry serves the tests of a table, and bytes stay bytes',
    (runner, imports, each, args) => {
      const text = `${imports}
const test = kafkaTest({ nodes: 2, schemaRegistry: true })
test.${each}([Buffer.from('abc'), Uint8Array.of(97, 98, 99), Uint8Array.of(97, 98, 99).buffer])('bytes %#', async (bytes, { kafka, topic }) => {
  await kafka.send(topic, bytes)
  expect(await kafka.next(topic)).toBe('abc')
}, 60_000)
test('protobuf', async ({ kafka }) => {
  const response = await new Promise(resolve => process.getBuiltinModule('http')
    .request(kafka.schemaRegistry + '/subjects/a/versions', { method: 'POST', headers: { 'content-type': 'application/json' } }, resolve)
    .end(JSON.stringify({ schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message A { bytes b = 1; }' })))
  expect(response.resume().statusCode).toBe(200)
}, 60_000)`
      const { status, output } = run(
        { 'jest.config.js': 'module.exports = {}', [`${runner}-dom/a.test.js`]: text },
        ...args,
        `${runner}-dom`,
      )
      expect(output).toMatch(/4 passed/)
      expect(status).toBe(0)
    },
    RUN_MS,
  )

  test(
    'vitest runs it',
    () => {
      const text = `${IMPORTS}import { expect, test } from 'vitest'\n${ROUND_TRIP}\ntest('a', async () => {${CHECKS}\n}, 60_000)`
      const { status, output } = run({ 'in-vitest/a.test.mjs': text }, 'node_modules/vitest/vitest.mjs', 'run', 'in-vitest')
      expect(output).toMatch(/1 passed/)
      expect(status).toBe(0)
    },
    RUN_MS,
  )

  test(
    'node:test runs it',
    () => {
      const text = `${IMPORTS}import { test } from 'node:test'\nimport assert from 'node:assert'\n${ROUND_TRIP}
test('a', async () => assert.equal((await roundTrip()).value, '3 apples'))`
      const { status, output } = run({ 'in-node/a.test.mjs': text }, '--test', 'in-node/a.test.mjs')
      expect(output).toMatch(/pass 1\b/)
      expect(status).toBe(0)
    },
    RUN_MS,
  )
})

describe('TypeScript', () => {
  const program = `import { Kafka, KafkaError, startNode, type ProducerSettings, type RunningNode } from 'ottla'
import { Kafka as Client, type KafkaOptions } from 'ottla/client'
import { type Cluster, startCluster } from 'ottla/testing'

const options: KafkaOptions = { bootstrapServers: 'localhost:9092' }
export const sameClass: Kafka = new Client(options)
const settings: ProducerSettings = { acks: -1 }
export async function main(): Promise<number> {
  const node: RunningNode = await startNode({ memory: true })
  const cluster: Cluster = await startCluster({ nodes: 3 })
  const kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
  const { offset } = await kafka.producer(settings).send({ topic: 'orders', value: Buffer.from('3 apples') })
  // @ts-expect-error a port is a number
  await startNode({ port: '9092' })
  // @ts-expect-error there is no such setting
  kafka.producer({ colour: 'red' })
  await Promise.all([node.close(), cluster.close(), kafka.close()]).catch((error: unknown) => error instanceof KafkaError && error.code)
  return offset
}
`
  // Each file is checked as the kind of module that its ending names. TypeScript 7 has no node10.
  const cases: readonly (readonly [version: string, moduleResolution: string, module: string, endings: readonly string[]])[] = [
    ['5', 'node10', 'commonjs', ['ts']],
    ['5', 'node16', 'node16', ['cts', 'mts']],
    ['5', 'nodenext', 'nodenext', ['cts', 'mts']],
    ['5', 'bundler', 'esnext', ['ts']],
    ['7', 'node16', 'node16', ['cts', 'mts']],
    ['7', 'nodenext', 'nodenext', ['cts', 'mts']],
    ['7', 'bundler', 'esnext', ['ts']],
  ]

  // Later releases of Vitest 3 have declarations that clash with those of their own dependency.
  test.each(['3.0', '4', '5'])(
    'the matchers fit the declarations of Vitest %s',
    version => {
      // Within the other project, the declarations of its Vitest would be found too.
      const project = mkdtempSync(join(tmpdir(), 'ottla-types-'))
      onTestFinished(() => rmSync(project, { recursive: true }))
      const text = `import { test } from 'ottla/vitest'
import { expect } from 'vitest'
test('a', async ({ kafka, topic }) => {
  await expect(kafka).not.toHaveRecords(topic, []).then(() => {})
  // @ts-expect-error a lag is a number
  await expect(kafka).toHaveLag('billing', '0')
})`
      writeFileSync(join(project, 'package.json'), '{ "private": true }')
      npm(project, 'install', '--prefer-offline', '--no-audit', '--no-fund', `vitest@${version}`, '@types/node@26')
      cpSync(installed, join(project, 'node_modules/ottla'), { recursive: true })
      const compilerOptions = { strict: true, noEmit: true, target: 'esnext', types: ['node'], module: 'nodenext' }
      writeFileSync(join(project, 'a.mts'), text)
      writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['a.mts'] }))
      expect(run({}, 'node_modules/typescript-7/lib/tsc.js', '-p', project)).toEqual({ status: 0, output: '' })
    },
    INSTALL_MS,
  )

  test.each(cases)(
    'version %s finds the types with moduleResolution %s',
    (version, moduleResolution, module, endings) => {
      const compilerOptions = {
        strict: true,
        skipLibCheck: false,
        // Only TypeScript's own declarations, such as those of the DOM.
        skipDefaultLibCheck: true,
        noEmit: true,
        target: 'es2022',
        types: ['node'],
        module,
        moduleResolution,
      }
      const names = endings.map(ending => `in-typescript/program.${ending}`)
      const files = {
        ...Object.fromEntries(names.map(name => [name, program])),
        'tsconfig.json': JSON.stringify({ compilerOptions, files: names }),
      }
      expect(run(files, `node_modules/typescript-${version}/lib/tsc.js`, '-p', 'tsconfig.json')).toEqual({ status: 0, output: '' })
    },
    RUN_MS,
  )
})
