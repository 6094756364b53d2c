// A cluster at an address that is not that of its archive.
import { describe, expect, test } from 'vitest'
import { newestWriterEpoch } from '../../../src/archive/format/writer-epochs.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { TIERED, type TieredCluster, withTiering } from '../../broker/tiering/tiered-cluster.ts'
import { series, testSeries } from '../../series.ts'
import { type ArchivedCluster, numbers, ONE_NODE, withArchive } from '../archived-cluster.ts'

const OTHER = 's3://bucket/mistyped'
const THREE = { voters: [1, 2, 3] }
const isNotOurs = expect.stringContaining('is not the archive that this cluster had')

async function restartAll({ cluster }: ArchivedCluster, properties: Record<string, string> = {}): Promise<void> {
  await cluster.stopAll()
  await Promise.all(cluster.voters.map(id => cluster.start(id, properties)))
}

/** Fills a new topic with tiered storage. @returns whether any of its records has left a disk after 15 s */
async function leavesDisks(tiered: TieredCluster, topic: string): Promise<boolean> {
  await tiered.archived.createTopic(topic, { configs: TIERED })
  await tiered.archived.produce(topic, numbers(60))
  await tiered.archived.sleep(15_000)
  return tiered.cluster.nodes.some(({ nodeId }) => (tiered.log(nodeId, topic)?.localStartOffset ?? 0) > 0)
}

describe.each(
  series([
    ['one node', ONE_NODE],
    ['three nodes', THREE],
  ]),
)('%s', (_, options) => {
  test('at an empty address no record leaves a disk, and back at the right one all are there', () =>
    withTiering(async tiered => {
      const { archived } = tiered
      await tiered.fill()
      await restartAll(archived, { 'archive.address': OTHER })
      expect(await leavesDisks(tiered, 'new')).toBe(false)
      expect(await archived.problems()).toEqual(
        expect.arrayContaining([isNotOurs, expect.stringMatching(/offsets 0 to \d+ of t-0 cannot be read/)]),
      )
      await restartAll(archived, { 'archive.address': OTHER })
      expect(await leavesDisks(tiered, 'newer')).toBe(false)

      await restartAll(archived)
      await archived.whole()
      expect([await tiered.read(60), await tiered.read(60, { topic: 'new' })]).toEqual([numbers(60), numbers(60)])
      expect([await leavesDisks(tiered, 'newest'), await archived.problems()]).toEqual([true, []])
    }, options))

  test('a hand-over confirms a new archive, and the one before is then not the right one', () =>
    withTiering(async tiered => {
      const { archived } = tiered
      await archived.createTopic('t')
      await archived.whole()
      await restartAll(archived, { 'archive.address': OTHER })
      expect(await leavesDisks(tiered, 'a')).toBe(false)
      await archived.handOver(OTHER)
      expect([await leavesDisks(tiered, 'b'), await archived.problems()]).toEqual([true, []])
      await restartAll(archived)
      expect(await leavesDisks(tiered, 'c')).toBe(false)
      expect(await archived.problems()).toContainEqual(isNotOurs)
    }, options))

  test('an archive that was moved stays the right one, and the copy that is left behind is not', () =>
    withTiering(async tiered => {
      const { archived, cluster } = tiered
      await tiered.fill()
      await cluster.stopAll()
      archived.copyTo(OTHER)
      await restartAll(archived, { 'archive.address': OTHER })
      expect([await leavesDisks(tiered, 'a'), await archived.problems(), await tiered.read(60)]).toEqual([true, [], numbers(60)])
      await restartAll(archived)
      expect(await leavesDisks(tiered, 'b')).toBe(false)
      expect(await archived.problems()).toContainEqual(isNotOurs)
    }, options))

  test('a drive that is gone under an idle cluster is named within three intervals, and nothing is lost when it is back', () =>
    withTiering(async tiered => {
      const { archived } = tiered
      await tiered.fill()
      await archived.sleep(5000)
      const mount = archived.remove()
      await archived.sleep(3000)
      expect(await archived.problems(1)).toContainEqual(isNotOurs)
      expect((await archived.report(1)).wholeAgeMs).toBe(-1)
      expect(await leavesDisks(tiered, 'new')).toBe(false)
      mount()
      await archived.whole()
      await archived.sleep(10_000)
      expect([await tiered.read(60), await tiered.read(60, { topic: 'new' }), await archived.problems()]).toEqual([
        numbers(60),
        numbers(60),
        [],
      ])
    }, options))
})

test('without tiered topics the backup goes on at a new address, and the warning stays until a hand-over', () =>
  withArchive(
    async archived => {
      await archived.createTopic('t')
      await archived.produce('t', numbers(5))
      await archived.whole()
      await archived.cluster.stop(1)
      archived.remove()
      await archived.cluster.start(1)
      expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(5))
      expect(await archived.problems()).toEqual([isNotOurs])
      await archived.sleep(70_000)
      expect(await archived.problems()).toEqual([isNotOurs])
      await archived.handOver()
      await archived.sleep(3000)
      expect(await archived.problems()).toEqual([])
    },
    { ...ONE_NODE, properties: { 'archive.retention.ms': '30000' } },
  ))

test.each([
  ['a mistyped address', { 'archive.address': OTHER }],
  ['no archive', { 'archive.address': '' }],
])('the first node with %s lets another one write the manifests, and lead the partition with remote records', (_, slip) =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.admin.createTopics([{ name: 't', assignments: [[1, 2, 3]], configs: TIERED }])
    await archived.produce('t', numbers(60))
    await tiered.leftDisks(30)
    for (const id of [2, 1]) {
      await cluster.stop(id)
      await cluster.start(id, slip)
      await cluster.until('it is in sync', () => cluster.partition('t')!.isr.length === 3)
    }
    await tiered.admin.electLeaders('preferred', [{ topic: 't', partition: 0 }])
    await cluster.until('node 1 leads', () => tiered.leaderId === 1)
    await cluster.until('node 3 leads', () => tiered.leaderId === 3, 3000)
    expect(await tiered.read(60)).toEqual(numbers(60))
    await archived.sleep(3000)
    expect((await newestWriterEpoch(archived.store)).writerEpoch!.broker!.nodeId).toBe(3)
    expect([(await archived.problems(1)).length > 0, await archived.problems(3)]).toEqual([true, []])
    expect(cluster.world.objects.store(OTHER).sizeBytes).toBe(0)
  }, THREE),
)

test('while the store is away for all nodes, no leader gives way', () =>
  withTiering(async tiered => {
    await tiered.fill({ replicationFactor: 3 })
    const { leaderEpoch } = tiered.cluster.partition('t')!
    tiered.setStore({ refusalChance: 1 })
    const reading = tiered.read(60)
    await tiered.archived.sleep(20_000)
    expect(tiered.cluster.partition('t')!.leaderEpoch).toBe(leaderEpoch)
    tiered.setStore({})
    expect(await reading).toEqual(numbers(60))
  }, THREE))

test('a node that starts while the store is away says that it does not know', () =>
  withArchive(async archived => {
    await archived.whole()
    archived.server.faults = { ...HEALTHY_STORE, refusalChance: 1 }
    await restartAll(archived)
    await archived.sleep(2000)
    expect(await archived.report(1)).toMatchObject({
      wholeness: 'unknown',
      wholeAgeMs: -1,
      problem: expect.stringContaining('not available'),
    })
  }, ONE_NODE))

test('an idle cluster writes nothing and lists nothing in its intervals', () =>
  withArchive(
    async archived => {
      await archived.whole()
      await archived.sleep(20_000)
      const before = { ...archived.server.requests }
      await archived.sleep(200_000)
      expect(archived.server.requests).toEqual({ ...before, get: before.get + 3 * 20 })
    },
    { properties: { 'archive.interval.ms': '10000' } },
  ))

testSeries([1, 2, 3, 4])('a node that was down during a hand-over learns of it, also if it becomes the writer first (seed %i)', seed =>
  withArchive(
    async archived => {
      const { cluster } = archived
      const moved = { 'archive.address': OTHER }
      await archived.whole()
      await restartAll(archived, moved)
      await cluster.stop(1)
      await archived.sleep(5000)
      await archived.handOver(OTHER)
      await archived.sleep(5000)
      await restartAll(archived, moved)
      await archived.sleep(15_000)
      expect(await archived.problems()).toEqual([])
    },
    { seed },
  ),
)
