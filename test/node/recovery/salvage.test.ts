// A single node on a real disk whose metadata are damaged and have no copy, as after a kill of release 0.2.0.
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { realEnv } from '../../../src/env/real/env.ts'
import { startNode } from '../../../src/index/start-node.ts'
import { recoverQuorum } from '../../../src/node/recovery/recover.ts'
import { connect, readContents } from '../../system/promises/contents.ts'
import { batchOf, createTopic, fetchFrom, produce, type RawClient } from '../test-node.ts'

const logger = { log: () => {} }
const root = mkdtempSync(join(tmpdir(), 'ottla-salvage-'))
const [original, directory] = [join(root, 'original'), join(root, 'data')]
const recover = (executes: boolean) => recoverQuorum(realEnv({ logger }), { directory, keep: [], startsEmpty: false, executes })
const metaFile = (ending: string) => join(directory, 'meta', readdirSync(join(directory, 'meta')).find(name => name.endsWith(ending))!)

function flip(path: string, at: number): void {
  const bytes = readFileSync(path)
  bytes[at]! ^= 1
  writeFileSync(path, bytes)
}

async function withNode(dataDirectory: string, body: (client: RawClient) => Promise<void>): Promise<void> {
  await using node = await startNode({ dataDirectory, port: 0, logger })
  const client = await connect(node.bootstrapServers)
  await body(client).finally(() => client.close())
}

beforeAll(async () => {
  for (const topic of ['old', 'new']) {
    await withNode(original, async client => {
      await createTopic(client, topic)
      for (const name of new Set(['old', topic])) await produce(client, name, batchOf('a record'))
    })
  }
  rmSync(join(original, 'meta.copy'))
}, 120_000)
beforeEach(() => {
  rmSync(directory, { recursive: true, force: true })
  cpSync(original, directory, { recursive: true })
})
afterAll(() => rmSync(root, { recursive: true }))

test.each([
  ['a flipped bit in the log of meta', () => flip(metaFile('.log'), 20), false],
  ['a missing end of the log of meta', () => truncateSync(metaFile('.log'), 0), false],
  ['a lost file vote', () => rmSync(join(directory, 'vote')), true],
])('after %s the start is refused, and recover keeps every record', async (_, damage, keepsNew) => {
  damage()
  const start = () => startNode({ dataDirectory: directory, port: 0, logger })
  await expect(start()).rejects.toThrow(/ottla quorum recover/)
  expect(await recover(false)).toMatchObject({ isSalvaged: true, recoveryId: null })
  await expect(start()).rejects.toThrow(/ottla quorum recover/)

  await recover(true)
  await withNode(directory, async client => {
    expect(await fetchFrom(client, 'old', 0)).toMatchObject({ errorCode: 0, highWatermark: 2 })
    expect(await produce(client, 'old', batchOf('more'))).toMatchObject({ errorCode: 0, baseOffset: 2 })
  })
  expect(existsSync(join(directory, keepsNew ? 'logs/new-0' : 'logs/set-aside/1/new-0'))).toBe(true)
  expect(readdirSync(directory).filter(name => /damaged|salvage/.test(name))).toEqual(['meta.damaged-1'])
})

test('recover switches retention off, and can be run again if it was interrupted after meta was set aside', async () => {
  flip(metaFile('.log'), 20)
  renameSync(join(directory, 'meta'), join(directory, 'meta.damaged-1'))
  await recover(true)
  await using node = await startNode({ dataDirectory: directory, port: 0, logger })
  expect((await readContents(node.bootstrapServers)).topics).toMatchObject([
    { name: 'old', configs: { 'retention.ms': '-1', 'retention.bytes': '-1' }, partitions: [{ endOffset: 2 }] },
  ])
})

test('a damaged table is refused, and nothing is changed', async () => {
  flip(metaFile('.ldb'), 20)
  const before = readdirSync(directory)
  await expect(recover(true)).rejects.toThrow(/The metadata in .* is too damaged to recover/)
  expect(readdirSync(directory)).toEqual(before)
})
