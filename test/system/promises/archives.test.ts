// The second promise, for archives: every later release verifies and restores them, and serves the tiered records in them.
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { type ArchivePlace, openArchive } from '../../../src/archive/format/open.ts'
import { verifyArchive } from '../../../src/archive/keeping/verify.ts'
import type { Logger } from '../../../src/env/env.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { startNodeBehind } from '../../../src/index/start-node.ts'
import { Kafka, restore, startNode } from '../../../src/index.ts'
import { series, testSeries } from '../../series.ts'
import { type Contents, readContents } from './contents.ts'
import { KEEP, onTheDay, withCopy } from './recorded.ts'
import { releasesWith } from './releases.ts'
import { readServices, type Services, WITH_ACLS } from './services.ts'
import { offsetOf, readCommitted, TIERING, type TieredFacts, writeTiered } from './tiered.ts'

/** The node lives on the day of the recording, and its client today. */
const TAKES_TODAY = { 'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER) }

interface Facts {
  readonly contents: Contents
  readonly services: Services
}

/** Long, because nodes on disk run beside other tests. */
const PATIENCE = { timeout: 90_000 }

async function expectIntact(place: ArchivePlace): Promise<void> {
  const archive = await openArchive(realEnv(), place)
  const { faults, noteCount, intactCount } = await verifyArchive(archive, { isNewestOnly: false }).finally(() => archive.store.close())
  expect([faults, noteCount > 1, intactCount]).toEqual([[], true, noteCount])
}

describe.each(series(releasesWith('archive.directory.gz')))('release %s', release => {
  test.each([
    ['archive', 'clusterSecretFile'],
    ['archive-encrypted', 'keyFile'],
  ])('its %s is intact, and restores whole with the %s', PATIENCE, async (name, option) => {
    await withCopy<Facts>(release, name, async (root, { contents, services }) => {
      const [archive, dataDirectory, secret] = [join(root, 'archive'), join(root, 'again'), { [option]: join(root, 'secret') }]
      await expectIntact({ address: archive, keyFile: secret['keyFile'] })
      const { clusterId, damagedMoments } = await restore({ archive, ...secret, dataDirectory, execute: true })
      expect(damagedMoments).toEqual([])
      await using node = await startNode({ dataDirectory, port: 0, config: { ...KEEP, ...WITH_ACLS } })
      expect(await readContents(node.bootstrapServers)).toEqual({ ...contents, clusterId })
      expect(await readServices(node.bootstrapServers)).toEqual(services)
    })
  })

  testSeries(['tiered', 'tiered-killed'])(
    'its directory %s serves every record from a copy of its archive, and goes on archiving',
    PATIENCE,
    async name => {
      await withCopy<TieredFacts>(release, name, async (root, facts) => {
        const archive = join(root, 'archive')
        const complaints: string[] = []
        const logger: Logger = { log: (level, event) => void (/warn|error/.test(level) && complaints.push(event)) }
        const config = { ...KEEP, ...TIERING, ...TAKES_TODAY, 'archive.address': archive }
        await using node = await startNodeBehind(onTheDay(facts), { dataDirectory: join(root, 'data'), port: 0, config, logger })
        const { bootstrapServers } = node
        await using kafka = new Kafka({ bootstrapServers })
        expect(await readCommitted(bootstrapServers)).toEqual(facts.committed)
        expect(await readContents(bootstrapServers)).toEqual(facts.contents)
        expect(await offsetOf(kafka, 'earliestLocal')).toBeGreaterThanOrEqual(facts.localStartOffset)

        const oldEndOffset = await offsetOf(kafka, 'latest')
        await writeTiered(kafka, 'later')
        await expect.poll(() => offsetOf(kafka, 'earliestLocal'), { timeout: 60_000 }).toBeGreaterThan(oldEndOffset)
        const committed = await readCommitted(bootstrapServers)
        expect(committed.slice(0, facts.committed.length)).toEqual(facts.committed)
        const again = { archive, dataDirectory: join(root, 'again') }
        const archivedEndOffset = async () => (await restore(again)).topics[0]!.partitions[0]!.endOffset
        await expect.poll(archivedEndOffset).toBe(await offsetOf(kafka, 'latest'))
        await kafka.close()
        await node.close()
        expect(complaints).toEqual([])

        await expectIntact({ address: archive })
        await restore({ ...again, execute: true })
        await using restored = await startNode({ dataDirectory: again.dataDirectory, port: 0 })
        expect(await readCommitted(restored.bootstrapServers)).toEqual(committed)
      })
    },
  )
})
