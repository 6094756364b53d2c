// package.json follows the table of the package's entry points. `UPDATE=1 npx vitest run test/build/entry-points.test.ts` writes it.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ENTRY_POINTS, type EntryPoint, entryFileOf, OTHER_PEERS, packageFields } from '../../build/entry-points.ts'
import { built, ROOT } from '../../build/root.ts'
import type { Kafka, RunningNode } from '../../src/index.ts'

const FILE = join(ROOT, 'package.json')

test('package.json names every entry point, its types and its test runner', () => {
  const found = JSON.parse(readFileSync(FILE, 'utf8'))
  const expected = packageFields(ENTRY_POINTS, OTHER_PEERS)
  if (process.env['UPDATE'] === '1') writeFileSync(FILE, `${JSON.stringify({ ...found, ...expected }, null, 2)}\n`)
  else expect(Object.fromEntries(Object.keys(expected).map(key => [key, found[key]]))).toEqual(expected)
})

// The other two change the process that loads them. `npm run prove -- runners` tries them.
test.each(ENTRY_POINTS.filter(({ path, runner }) => runner === undefined && path !== './global-setup' && path !== './simulation'))(
  'import and require of $path give the same objects',
  async (entryPoint: EntryPoint) => {
    // Node gives the default export a second name.
    const { default: required, 'module.exports': _, ...imported } = await import(built(entryFileOf(entryPoint)))
    expect(Object.keys(imported).length).toBeGreaterThan(3)
    expect(imported).toEqual({ ...required })
  },
)

test.each(ENTRY_POINTS.filter(({ isClient }) => isClient))(
  '$path loads the client library and nothing of the broker',
  (entryPoint: EntryPoint) => {
    const program = `require('./${entryFileOf(entryPoint)}'); console.log(Object.keys(require.cache).join())`
    const loaded = execFileSync(process.execPath, ['-e', program], { cwd: built('.'), encoding: 'utf8' })
    const files = [entryFileOf(entryPoint), 'bin/client-library.js', 'bin/compiled-script.js', 'bundle/client.cjs']
    expect(loaded.trim().split(',')).toEqual(files.map(built))
  },
)

test.each(['ottla.cjs', 'tools.cjs'])('%s loads only those modules of Node at its start that every node needs', script => {
  const atStart = readFileSync(built(`bundle/${script}`), 'utf8').matchAll(/^let \w+ = require\("node:(.*)"\)/gm)
  expect([...atStart].map(([, name]) => name).sort()).toEqual(['buffer', 'crypto', 'fs', 'net', 'os', 'path', 'util'])
})

test('all entry points share one client library, so an error is an instance of the `KafkaError` of each', async () => {
  const [ottla, client] = await Promise.all([import(built('index.cjs')), import(built('client.cjs'))])
  expect({ ...ottla }).toMatchObject({ ...client, default: expect.anything() })
  await using node: RunningNode = await ottla.startNode({ memory: true })
  await using kafka: Kafka = new client.Kafka({ bootstrapServers: node.bootstrapServers })
  await expect(kafka.admin().deleteTopics(['missing'])).rejects.toBeInstanceOf(ottla.KafkaError)
})

test('a test runner stays in the project of the user', () => {
  const entryPoint: EntryPoint = {
    path: './runner',
    source: 'src/index/runner.ts',
    runner: { module: 'runner', versions: '>=3', isModuleOnly: true },
  }
  const { exports, peerDependencies, peerDependenciesMeta } = packageFields([ENTRY_POINTS[0]!, entryPoint])
  expect(exports).toMatchObject({ './runner': { import: { types: './dist/runner.d.mts', default: './dist/runner.mjs' } } })
  expect({ peerDependencies, peerDependenciesMeta }).toEqual({
    peerDependencies: { runner: '>=3' },
    peerDependenciesMeta: { runner: { optional: true } },
  })
})

test('the global set-up is a function, which test runners call', () => {
  const setUp = createRequire(import.meta.url)(built('global-setup.cjs'))
  expect(setUp).toBeTypeOf('function')
  expect(setUp.default).toBe(setUp)
})
