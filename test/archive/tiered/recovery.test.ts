// Logs with tiered storage after `ottla quorum recover`.
import { expect, test } from 'vitest'
import { recoverWithMetaOf } from '../../../fuzz/operators/directories.ts'
import { openArchive } from '../../../src/archive/format/open.ts'
import { findTopic } from '../../../src/archive/keeping/remove-topic.ts'
import { recoverQuorum } from '../../../src/node/recovery/recover.ts'
import { TIERED, type TieredCluster, withTiering } from '../../broker/tiering/tiered-cluster.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, numbers } from '../archived-cluster.ts'

const SHORT = { properties: { 'archive.retention.ms': '4000' } }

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
    await expect(cluster.start(1, { 'archive.address': 's3://empty' })).rejects.toThrow('the node needs the archive')
    await cluster.start(1)
    await archived.sleep(2000)
    expect(await archived.problems()).toEqual(isKnown ? [] : [expect.stringContaining('its settings are lost')])
    const archive = await openArchive(cluster.clientEnv, { address: ADDRESS })
    await expect(findTopic(archive, 't')).rejects.toThrow('reads old records from this archive')
    await tiered.alter(TIERED)
    await archived.produce('t', numbers(5, 60))
    await tiered.outliveRetention()
    expect([await tiered.read(65), await archived.problems()]).toEqual([numbers(65), []])
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(65))
  }, SHORT),
)

test('a log that has no remote records left keeps its local ones, also those of an earlier leader epoch', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await archived.createTopic('t', { configs: { ...TIERED, 'local.retention.bytes': '-2' } })
    await archived.produce('t', numbers(30))
    await cluster.stop(1)
    await cluster.start(1)
    await archived.produce('t', numbers(5, 30))
    await loseMetadata(tiered, async () => {
      await tiered.admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 20 }])
      await archived.sleep(10_000)
    })
    await cluster.start(1)
    await archived.sleep(3000)
    expect(await tiered.read(15, { offset: 20 })).toEqual(numbers(15, 20))
  }, SHORT))

test('if a recovery has lost a whole topic, the archive stays as it is, also after an outage and with a second node', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await loseMetadata(tiered, () => tiered.fill())
    const before = await archived.names('')
    tiered.setStore({ refusalChance: 1 })
    await expect(cluster.start(1)).rejects.toThrow('the node needs the archive')
    tiered.setStore({})
    await cluster.start(1)
    await cluster.start(2)
    await archived.sleep(60_000)
    expect([await archived.problems(1), await archived.names('')]).toEqual([
      [expect.stringContaining('were lost in the recovery (t)')],
      before,
    ])
  }, SHORT))

test('so it does if only partitions are lost', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    await loseMetadata(tiered, () => tiered.admin.createPartitions([{ name: 't', count: 2 }]))
    await cluster.start(1)
    await archived.sleep(3000)
    expect(await archived.problems()).toEqual([expect.stringContaining('(t from partition 1 on)')])
  }))

test('and if a partition begins again without the records of its open segment', () =>
  withTiering(
    async tiered => {
      const { archived, cluster } = tiered
      await tiered.admin.createTopics([{ name: 't', assignments: [[2]], configs: TIERED }])
      await archived.produce('t', numbers(60))
      await archived.sleep(5000)
      for (const id of [1, 2, 3]) cluster.kill(id)
      await recoverQuorum(cluster.world.restart(hostOf(1)), { directory: '/data', keep: [], startsEmpty: true, executes: true })
      await cluster.start(1)
      await archived.sleep(3000)
      expect([await tiered.read(56), await archived.problems()]).toEqual([
        numbers(56),
        [expect.stringContaining('(t-0 from offset 56 on)')],
      ])
    },
    { voters: [1, 2, 3] },
  ))

test('a recovered node does not start at the copy that a move of the archive has left behind', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    await cluster.stop(1)
    archived.copyTo('s3://moved')
    await cluster.start(1, { 'archive.address': 's3://moved' })
    await archived.sleep(3000)
    await loseMetadata(tiered, () => archived.produce('t', numbers(60, 60)).then(() => tiered.leftDisks(90)))
    await expect(cluster.start(1)).rejects.toThrow('is not the archive that this cluster had')
    await cluster.start(1, { 'archive.address': 's3://moved' })
    expect(await tiered.read(120)).toEqual(numbers(120))
  }))
