// The second promise: every later release opens the data directories of a release without loss.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { openArchive } from '../../../src/archive/format/open.ts'
import { summaryOf } from '../../../src/archive/keeping/summary.ts'
import { verifyArchive } from '../../../src/archive/keeping/verify.ts'
import type { Env, Logger } from '../../../src/env/env.ts'
import { MemoryObjects } from '../../../src/env/memory/objects.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { startNodeBehind } from '../../../src/index/start-node.ts'
import { startCluster } from '../../../src/products/testing/cluster.ts'
import { series } from '../../series.ts'
import { type Contents, goOnProducing, readContents, type UnfinishedProducer } from './contents.ts'
import { KEEP, onTheDay, withCopy } from './recorded.ts'
import { RELEASES } from './releases.ts'
import { readServices, type Services, WITH_ACLS } from './services.ts'

interface Facts {
  readonly writtenAtMs: number
  readonly contents: Contents
  readonly producer: UnfinishedProducer
  /** From release 0.2.0 on. */
  readonly services?: Services
}

/** Long, because three nodes on disk run beside other tests. */
const TIMEOUT_MS = 60_000

describe.each(series(RELEASES))('release %s', release => {
  test.each([
    ['one-node', 'that was stopped'],
    ['one-node-killed', 'that was killed'],
  ])(
    'the directory of a node opens whole, also with a disk budget (%s, %s)',
    async name => {
      await withCopy<Facts>(release, name, async (dataDirectory, facts) => {
        const complaints: string[] = []
        const logger: Logger = { log: (level, event) => void (/warn|error/.test(level) && complaints.push(event)) }
        const inFront = onTheDay(facts)
        for (const time of ['first', 'second']) {
          const budget = time === 'second' ? { 'disk.budget': '100MB' } : {}
          const node = await startNodeBehind(inFront, { dataDirectory, port: 0, config: { ...KEEP, ...WITH_ACLS, ...budget }, logger })
          try {
            expect(await readContents(node.bootstrapServers), `the ${time} time`).toEqual(facts.contents)
            if (time === 'first') continue
            if (facts.services !== undefined) {
              // The facts of release 0.2.0 lack the transactional id of the schema registry.
              const transactions = expect.arrayContaining(facts.services['transactions'] as unknown[])
              expect(await readServices(node.bootstrapServers)).toEqual({ ...facts.services, transactions })
            }
            const { endOffset } = facts.contents.topics.find(topic => topic.name === facts.producer.topic)!.partitions[0]!
            expect(await goOnProducing(node.bootstrapServers, facts.producer)).toEqual([facts.producer.lastOffset, endOffset])
          } finally {
            await node.close()
          }
        }
        expect(complaints).toEqual([])
        expect(existsSync(join(dataDirectory, 'logs/set-aside'))).toBe(false)
      })
    },
    TIMEOUT_MS,
  )

  test(
    'the directory of a node gains an archive, which then has all its partitions',
    async () => {
      await withCopy<Facts>(release, 'one-node-killed', async (dataDirectory, facts) => {
        const [address, memory] = ['memory', new MemoryObjects(realEnv().clock)]
        const inFront = (env: Env): Env => ({ ...onTheDay(facts)(env), objects: memory })
        const config = { ...KEEP, 'archive.address': address, 'archive.interval.ms': '200' }
        await using _ = await startNodeBehind(inFront, { dataDirectory, port: 0, config })
        const open = () => openArchive(inFront(realEnv()), { address })
        const wholeAtMs = async () => (await summaryOf(await open())).newest?.wholeAtMs
        await vi.waitFor(async () => expect(await wholeAtMs()).toBeGreaterThan(0), { timeout: TIMEOUT_MS - 10_000 })
        const { faults, sizeBytes } = await verifyArchive(await open(), { isNewestOnly: true })
        expect([faults, sizeBytes > 0]).toEqual([[], true])
      })
    },
    TIMEOUT_MS,
  )

  test(
    'the directories of three nodes open without loss, although one node was killed earlier',
    async () => {
      await withCopy<Facts>(release, 'three-nodes', async (directory, { contents }) => {
        await using cluster = await startCluster({ nodes: 3, directory, config: KEEP })
        await cluster.waitForAllInSync()
        expect(await readContents(cluster.bootstrapServers)).toEqual(contents)
      })
    },
    TIMEOUT_MS,
  )
})
