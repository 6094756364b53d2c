// A log finds its remote segments without the notes.
import { expect, test } from 'vitest'
import { recoverWithMetaOf } from '../../../sim/operators/directories.ts'
import { encodeDescription, readDescription } from '../../../src/archive/format/description.ts'
import { descriptionName } from '../../../src/archive/format/names.ts'
import { openArchive } from '../../../src/archive/format/open.ts'
import { verifyArchive } from '../../../src/archive/keeping/verify.ts'
import { TIERED, type TieredCluster, withTiering } from '../../broker/tiering/tiered-cluster.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, type ArchivedCluster, numbers } from '../archived-cluster.ts'

const SHORT = { properties: { 'archive.retention.ms': '4000' } }
const NOTES = ['notes/', 'copies/notes/']

const segmentNames = async (archived: ArchivedCluster) => (await archived.names('segments/')).filter(name => name.endsWith('.log'))

/** Writes to another topic until the clean-up has run several times, and checks what it has left. */
async function outliveRetention({ archived, cluster }: TieredCluster): Promise<void> {
  for (let count = 0; count < 15; count++) await archived.produce('other', ['x']).then(() => archived.sleep(1000))
  const { faults } = await verifyArchive(await openArchive(cluster.clientEnv, { address: ADDRESS }), { isNewestOnly: false })
  expect(faults).toEqual([])
}

test.each<[string, (archived: ArchivedCluster) => Promise<unknown>]>([
  ['', async () => {}],
  [
    ', with descriptions of release 0.3.0',
    async archived => {
      for (const name of await segmentNames(archived)) {
        const { segment: _, ...description } = await readDescription(archived.store, { name })
        await archived.store.put(descriptionName(name), encodeDescription(description))
      }
    },
  ],
  [', and all descriptions too', async archived => archived.remove((await segmentNames(archived)).map(descriptionName))],
])('after a crash with all notes lost%s, the records are read and backed up again', (_, change) =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    cluster.kill(1)
    await change(archived)
    archived.remove(NOTES)
    await cluster.start(1)
    expect(await tiered.read(60)).toEqual(numbers(60))
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(60))
    await outliveRetention(tiered)
    await cluster.stop(1)
    await cluster.start(1)
    expect([await tiered.read(60), await archived.problems()]).toEqual([numbers(60), []])
  }, SHORT),
)

test('an old copy of the directory reads its records at once, and after a hand-over none of those that the original wrote later', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    const { storage } = cluster.world.host(hostOf(1))
    await tiered.fill()
    await cluster.stop(1)
    storage.putFolder('/copy', storage.copyFolder('/data'))
    await cluster.start(1)
    await archived.produce('t', numbers(60, 1000))
    await outliveRetention(tiered)
    await cluster.stop(1)
    const startCopy = () => cluster.startWith(1, cluster.propertiesOf(1), '/copy')
    await startCopy()
    expect(await tiered.read(60)).toEqual(numbers(60))
    await archived.handOver()
    await archived.produce('t', numbers(60, 60))
    await tiered.leftDisks(90)
    cluster.kill(1)
    archived.remove(NOTES)
    await startCopy()
    expect(await tiered.read(120)).toEqual(numbers(120))
  }, SHORT))

test('the segments of another history are not taken for those of the log', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    const { storage } = cluster.world.host(hostOf(1))
    await archived.createTopic('t', { configs: TIERED })
    await archived.whole()
    storage.putFolder('/copy', storage.copyFolder('/data'))
    await archived.produce('t', numbers(60))
    await tiered.leftDisks(30)
    await cluster.stop(1)
    await cluster.startWith(1, cluster.propertiesOf(1), '/copy')
    await archived.handOver()
    await archived.produce('t', numbers(60, 1000))
    await tiered.leftDisks(30)
    await cluster.stop(1)
    archived.remove(NOTES)
    await cluster.start(1)
    expect(await tiered.read(60)).toEqual(numbers(60))
  }))

test('while a log lacks a segment, the status names its offsets and the clean-up deletes nothing', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    const [first, second] = archived.partitionOf(await archived.whole(), 't').extents
    await cluster.stop(1)
    archived.remove(NOTES)
    const putBack = archived.remove([second!.name])
    const before = await archived.names('')
    await cluster.start(1)
    for (let count = 0; count < 15; count++) await archived.produce('other', ['x']).then(() => archived.sleep(1000))
    expect(await archived.problems()).toEqual([
      expect.stringContaining(`offsets ${first!.endOffset} to ${second!.endOffset - 1} of t-0 cannot`),
    ])
    expect(await archived.names('')).toEqual(expect.arrayContaining(before))
    expect(await tiered.read(60 - second!.endOffset, { offset: second!.endOffset })).toEqual(numbers(60).slice(second!.endOffset))
    putBack()
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(60))
    await outliveRetention(tiered)
    expect([await tiered.read(60), await archived.problems()]).toEqual([numbers(60), []])
  }, SHORT))

/** Both copies of `meta` lose all that `later` does, and `ottla quorum recover` is run. */
async function loseMetadata({ cluster }: TieredCluster, later: () => Promise<void>): Promise<void> {
  const earlier = cluster.world.host(hostOf(1)).storage.copyFolder('/data')
  await later()
  await cluster.stop(1)
  await recoverWithMetaOf(earlier, { world: cluster.world, host: hostOf(1), directory: '/data' })
}

test.each([
  ['some records have', {}, true],
  ['all records have', { 'local.retention.ms': '1000' }, true],
  ['the settings of the topic are lost too, and all records have', { 'local.retention.ms': '1000' }, false],
])('after a recovery of damaged metadata, a log takes its range from the archive if %s left the disk', (_, configs, isKnown) =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await archived.createTopic('t', { configs: isKnown ? { ...TIERED, ...configs } : {} })
    await loseMetadata(tiered, async () => {
      await tiered.alter({ ...TIERED, ...configs })
      await archived.produce('t', numbers(30))
      await cluster.stop(1)
      await cluster.start(1)
      await archived.produce('t', numbers(30, 30))
      await tiered.leftDisks('local.retention.ms' in configs ? 60 : 40)
    })
    await expect(cluster.start(1, { 'archive.address': 's3://empty' })).rejects.toThrow('only the archive can tell where t-0')
    await cluster.start(1)
    await archived.produce('t', numbers(5, 60))
    await outliveRetention(tiered)
    expect([await tiered.read(65), await archived.problems()]).toEqual([numbers(65), []])
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(65))
  }, SHORT),
)

test('if a recovery has lost a whole topic with tiered storage, the archive stays as it is', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await loseMetadata(tiered, () => tiered.fill())
    const before = await archived.names('')
    await cluster.start(1)
    await archived.sleep(20_000)
    expect([await archived.problems(), await archived.names('')]).toEqual([[expect.stringContaining('the recovery has lost (t)')], before])
  }, SHORT))
