// The second promise: every later release opens the data directories of a release without loss.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { openArchive } from '../../src/archive/format/open.ts'
import { summaryOf } from '../../src/archive/keeping/summary.ts'
import { verifyArchive } from '../../src/archive/keeping/verify.ts'
import type { Env, Logger } from '../../src/env/env.ts'
import { MemoryObjects } from '../../src/env/memory/objects.ts'
import { realEnv } from '../../src/env/real/env.ts'
import { startNodeBehind } from '../../src/index/start-node.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import { unpackDirectory } from './archive.ts'
import { type Contents, goOnProducing, readContents, type UnfinishedProducer } from './contents.ts'
import { RELEASES, RELEASES_FOLDER } from './releases.ts'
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
/** The stored bytes are compared, so nothing may be compacted or expire during the test. */
const KEEP = { 'log.cleaner.enable': 'false', 'offsets.retention.minutes': '2000000000' }

async function withCopy(release: string, name: string, body: (directory: string, facts: Facts) => Promise<void>): Promise<void> {
  const file = (kind: string) => readFileSync(join(RELEASES_FOLDER, release, `${name}.${kind}.gz`))
  const directory = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  try {
    unpackDirectory(file('directory'), directory)
    await body(directory, JSON.parse(gunzipSync(file('contents')).toString()) as Facts)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Sets the clock to the day on which the data was written, so that producers and offsets have not expired. */
function onTheDay({ writtenAtMs }: Facts): (env: Env) => Env {
  const startedAtMs = Date.now()
  return env => {
    const real = env.clock
    const clock: Env['clock'] = {
      wallTime: () => writtenAtMs + real.wallTime() - startedAtMs,
      now: () => real.now(),
      setTimer: (delayMs, callback) => real.setTimer(delayMs, callback),
      turn: callback => real.turn(callback),
    }
    return { ...env, clock }
  }
}

describe.each(RELEASES)('release %s', release => {
  test.each([
    ['one-node', 'that was stopped'],
    ['one-node-killed', 'that was killed'],
  ])(
    'the directory of a node opens whole, also with a disk budget (%s, %s)',
    async name => {
      await withCopy(release, name, async (dataDirectory, facts) => {
        const complaints: string[] = []
        const logger: Logger = { log: (level, event) => void (/warn|error/.test(level) && complaints.push(event)) }
        const inFront = onTheDay(facts)
        for (const time of ['first', 'second']) {
          const budget = time === 'second' ? { 'disk.budget': '100MB' } : {}
          const node = await startNodeBehind(inFront, { dataDirectory, port: 0, config: { ...KEEP, ...WITH_ACLS, ...budget }, logger })
          try {
            expect(await readContents(node.bootstrapServers), `the ${time} time`).toEqual(facts.contents)
            if (time === 'first') continue
            if (facts.services !== undefined) expect(await readServices(node.bootstrapServers)).toEqual(facts.services)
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
      await withCopy(release, 'one-node-killed', async (dataDirectory, facts) => {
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
      await withCopy(release, 'three-nodes', async (directory, { contents }) => {
        await using cluster = await startCluster({ nodes: 3, directory, config: KEEP })
        await cluster.waitForAllInSync()
        expect(await readContents(cluster.bootstrapServers)).toEqual(contents)
      })
    },
    TIMEOUT_MS,
  )
})
