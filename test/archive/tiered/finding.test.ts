// A log finds its remote segments without the manifests.
import { expect, test } from 'vitest'
import { encodeDescription, readDescription } from '../../../src/archive/format/description.ts'
import { descriptionName } from '../../../src/archive/format/names.ts'
import { findSegments } from '../../../src/archive/tiered/search.ts'
import { TIERED, withTiering } from '../../broker/tiering/tiered-cluster.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { testSeries } from '../../series.ts'
import { type ArchivedCluster, numbers } from '../archived-cluster.ts'

const SHORT = { properties: { 'archive.retention.ms': '4000' } }
const MANIFESTS = ['notes/', 'copies/notes/']

const segmentNames = async (archived: ArchivedCluster) => (await archived.names('segments/')).filter(name => name.endsWith('.log'))

testSeries<[string, (archived: ArchivedCluster) => Promise<unknown>]>([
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
])('after a crash with all manifests lost%s, the records are read and backed up again', (_, change) =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    cluster.kill(1)
    await change(archived)
    archived.remove(MANIFESTS)
    await cluster.start(1)
    expect(await tiered.read(60)).toEqual(numbers(60))
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(60))
    await tiered.outliveRetention()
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
    await tiered.outliveRetention()
    await cluster.stop(1)
    const startCopy = () => cluster.startWith(1, cluster.propertiesOf(1), '/copy')
    await startCopy()
    expect(await tiered.read(60)).toEqual(numbers(60))
    await archived.handOver()
    await archived.produce('t', numbers(60, 60))
    await tiered.leftDisks(90)
    cluster.kill(1)
    archived.remove(MANIFESTS)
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
    archived.remove(MANIFESTS)
    await cluster.start(1)
    expect(await tiered.read(60)).toEqual(numbers(60))
  }))

test('a segment that is found by its name counts only as far as its leader epochs agree with those of the log', () =>
  withTiering(async tiered => {
    await tiered.fill()
    const { topicId, partition, log } = tiered.cluster
      .node(1)
      .broker.replicas.all()
      .find(({ topic }) => topic === 't')!
    const place = { topicId, partition, startOffset: 0, endOffset: 30, before: undefined, isOwnEpoch: () => true, nowMs: 0 }
    const foundUpTo = async (epochs: typeof log.epochs.entries) =>
      (await findSegments(tiered.archived.store, { ...place, epochs, examined: new Map() })).at(-1)?.extent.endOffset
    const [first] = log.epochs.entries
    expect(await foundUpTo([first!])).toBe(30)
    expect(await foundUpTo([first!, { epoch: first!.epoch + 1, startOffset: 7 }])).toBe(7)
    expect(await foundUpTo([{ epoch: first!.epoch + 1, startOffset: 0 }])).toBeUndefined()
  }))

test('while a log lacks a segment, the status names its offsets and the clean-up deletes nothing', () =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    await tiered.fill()
    const [first, second] = archived.partitionOf(await archived.whole(), 't').extents
    await cluster.stop(1)
    archived.remove(MANIFESTS)
    const putBack = archived.remove([second!.name])
    const before = await archived.names('')
    await cluster.start(1)
    await tiered.keepBusy()
    expect(await archived.problems()).toEqual([
      expect.stringContaining(`offsets ${first!.endOffset} to ${second!.endOffset - 1} of t-0 cannot`),
    ])
    expect(await archived.names('')).toEqual(expect.arrayContaining(before))
    expect(await tiered.read(60 - second!.endOffset, { offset: second!.endOffset })).toEqual(numbers(60).slice(second!.endOffset))
    putBack()
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(60))
    await tiered.outliveRetention()
    expect([await tiered.read(60), await archived.problems()]).toEqual([numbers(60), []])
  }, SHORT))

testSeries([
  ['after a hand-over to a copy, whose clean-up has deleted its segments', 'original'],
  ['when it gets the archive back after that', 'handed back'],
  ['at the copy of the archive with which a copy of it has run', 'staging'],
])('a node never serves the records of its copy %s', (_, place) =>
  withTiering(async tiered => {
    const { archived, cluster } = tiered
    const { storage } = cluster.world.host(hostOf(1))
    const address = place === 'staging' ? { 'archive.address': 's3://staging' } : {}
    await archived.createTopic('t', { configs: TIERED })
    await archived.whole()
    await cluster.stop(1)
    storage.putFolder('/copy', storage.copyFolder('/data'))
    archived.copyTo('s3://staging')
    await cluster.start(1)
    await archived.produce('t', numbers(60, 1000))
    await tiered.leftDisks(30)
    await cluster.stop(1)
    await cluster.startWith(1, { ...cluster.propertiesOf(1), ...address }, '/copy')
    if (place !== 'staging') await archived.handOver()
    await archived.produce('t', numbers(60, 2000))
    await tiered.leftDisks(30)
    await tiered.keepBusy()
    await cluster.stop(1)
    await cluster.start(1, address)
    if (place === 'handed back') await archived.handOver()
    await archived.sleep(10_000)
    await expect((async () => tiered.log(1)!.read({ offset: 0, endOffset: 1, maxBytes: 1000, minOneBatch: true }))()).rejects.toThrow(
      'cannot be read',
    )
    expect(await archived.problems()).toContainEqual(expect.stringMatching(/offsets 0 to \d+ of t-0 cannot be read/))
  }, SHORT),
)

test('after a move that has left out segments, these are stored again before they leave the disk', () =>
  withTiering(
    async tiered => {
      const { archived, cluster } = tiered
      await archived.createTopic('t', { configs: { ...TIERED, 'local.retention.bytes': '-2' } })
      await archived.produce('t', numbers(60))
      await archived.sleep(25_000)
      await cluster.stop(1)
      archived.remove((await segmentNames(archived)).slice(0, 2))
      await cluster.start(1)
      await tiered.alter(TIERED)
      await tiered.leftDisks(30)
      expect([await tiered.read(60), await archived.problems()]).toEqual([numbers(60), []])
    },
    { properties: { 'archive.interval.ms': '10000', 'archive.verify.bytes.per.second': '0' } },
  ))
