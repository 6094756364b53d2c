import { expect, test } from 'vitest'
import { openBrokerArchive } from '../../../src/archive/broker-archive.ts'
import { findRestorePoint } from '../../../src/archive/format/manifests.ts'
import { writerEpochName } from '../../../src/archive/format/names.ts'
import { openArchive } from '../../../src/archive/format/open.ts'
import { encodeWriterEpoch, newestWriterEpoch } from '../../../src/archive/format/writer-epochs.ts'
import { handOver } from '../../../src/archive/writing/fencing.ts'
import { parseConfig } from '../../../src/config/config.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { Node } from '../../../src/node/node.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, type ArchivedCluster, numbers, ONE_NODE, withArchive, writeFile } from '../archived-cluster.ts'

const KEY = 'a key of at least thirty-two characters'

/** Starts a node alone on a host of its own, with the same archive. */
function startOther({ cluster }: ArchivedCluster, host: string): Promise<Node> {
  const config = parseConfig({ listeners: `PLAINTEXT://${host}:9092`, 'archive.address': ADDRESS, 'archive.interval.ms': '1000' })
  return Node.open(cluster.world.env(host), { config, directory: '/data', archive: openBrokerArchive })
}

async function handOverTo({ cluster: { clientEnv } }: ArchivedCluster, clusterId: string): Promise<void> {
  await handOver(clientEnv, await openArchive(clientEnv, { address: ADDRESS }), clusterId)
}

async function problemOf(node: Node): Promise<string | null> {
  return (await node.broker.report()).archives[0]!.problem
}

test('another cluster writes nothing until the archive is handed over, and then the first one stops', async () => {
  await withArchive(async archived => {
    const { cluster } = archived
    await archived.createTopic('t')
    const first = await archived.whole()
    const names = await archived.names('')
    const other = await startOther(archived, 'other')
    await archived.sleep(5000)
    expect(await problemOf(other)).toContain(`ottla archive hand-over ${ADDRESS} --to ${other.clusterId}`)
    expect(await archived.names('')).toEqual(names)

    await handOverTo(archived, other.clusterId)
    await archived.until('the other cluster writes', ({ manifest }) => manifest.clusterId === other.clusterId)
    await archived.produce('t', numbers(3))
    await archived.sleep(5000)
    expect(await problemOf(cluster.node(1))).toContain(`is the archive of another cluster, ${other.clusterId}`)
    const { restorePoint } = await findRestorePoint(archived.store)
    expect([restorePoint!.manifest.clusterId, restorePoint!.catalogue.size]).toEqual([other.clusterId, 0])
    expect((await findRestorePoint(archived.store, first.manifest.timeMs)).restorePoint).toEqual(first)
    await other.close()
  }, ONE_NODE)
})

test('a cluster that gets its archive back goes on with the objects that it had there', async () => {
  await withArchive(async archived => {
    const { cluster } = archived
    const { clusterId } = cluster.node(1)
    await archived.createTopic('t')
    await archived.produce('t', numbers(5))
    const before = archived.partitionOf(await archived.whole(), 't')
    const other = await startOther(archived, 'other')
    await handOverTo(archived, other.clusterId)
    await archived.until('the other cluster writes', ({ manifest }) => manifest.clusterId === other.clusterId)
    await other.close()
    await cluster.stop(1)
    await cluster.start(1)
    await handOverTo(archived, clusterId)
    expect(archived.partitionOf(await archived.whole(), 't').extents).toEqual(before.extents)
  }, ONE_NODE)
})

test('an older copy of the directory writes nothing, also after a restart, and after a hand-over only its own records', async () => {
  await withArchive(async archived => {
    const { cluster } = archived
    const { storage } = cluster.world.host(hostOf(1))
    await archived.createTopic('t')
    await archived.produce('t', numbers(5))
    await cluster.stop(1)
    storage.putFolder('/copy', storage.copyFolder('/data'))
    await cluster.start(1)
    await archived.produce('t', numbers(5, 100))
    const { manifest } = await archived.whole()
    for (const values of [numbers(5, 5), numbers(5, 10)]) {
      cluster.kill(1)
      await cluster.startWith(1, cluster.propertiesOf(1), '/copy')
      await archived.produce('t', values)
      await archived.sleep(3000)
      expect((await archived.report(1)).problem).toContain("another copy of this cluster's data directories")
    }
    await handOverTo(archived, manifest.clusterId)
    await archived.until('the copy writes', each => each.manifest.epoch > manifest.epoch)
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(15))
  }, ONE_NODE)
})

test('while the first broker cannot use the archive the next one writes the manifests, and gives way afterwards', async () => {
  await withArchive(async archived => {
    const { cluster } = archived
    await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[3]] }])
    await archived.whole()
    await writeFile(cluster.world.env(hostOf(1)).disk, '/key', Buffer.from(KEY))
    await cluster.stop(1)
    await cluster.start(1, { 'archive.key.file': '/key' })
    await archived.sleep(3000)
    await archived.produce('t', numbers(5))
    await archived.until('t goes on', each => archived.partitionOf(each, 't').endOffset === 5)
    expect([(await archived.report(1)).problem, (await archived.report(3)).writerId]).toEqual([expect.stringContaining('encrypted'), 2])
    cluster.kill(1)
    await cluster.start(1)
    await archived.sleep(5000)
    expect((await newestWriterEpoch(archived.store)).writerEpoch!.broker!.nodeId).toBe(1)
  })
})

test('after the store was away for all brokers, they agree on one writer again', async () => {
  await withArchive(
    async archived => {
      await archived.createTopic('t')
      archived.server.faults = { ...HEALTHY_STORE, refusalChance: 1 }
      await archived.produce('t', numbers(5))
      await archived.sleep(80_000)
      expect((await archived.report(3)).writerId).toBe(3)
      archived.server.faults = HEALTHY_STORE
      await archived.sleep(15_000)
      const { manifest } = await archived.whole()
      await archived.produce('t', numbers(5, 5))
      expect((await archived.whole()).manifest.epoch).toBe(manifest.epoch)
      for (const id of [1, 2, 3]) expect(await archived.report(id)).toMatchObject({ writerId: 1, problem: null })
    },
    { properties: { 'archive.interval.ms': '3000' } },
  )
})

test('a writer that was cut off from its cluster cannot replace the manifests of the next one', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t')
    await archived.whole()
    archived.cluster.isolate(1)
    await archived.produce('t', numbers(20))
    await archived.sleep(20_000)
    const { highestEpoch } = await newestWriterEpoch(archived.store)
    await archived.sleep(20_000)
    expect((await newestWriterEpoch(archived.store)).highestEpoch).toBe(highestEpoch)
    const { restorePoint } = await findRestorePoint(archived.store)
    expect([restorePoint!.manifest.isConsistent, [...restorePoint!.catalogue.values()][0]!.get(0)!.endOffset]).toEqual([true, 20])
    archived.cluster.heal()
    await archived.produce('t', numbers(20, 20))
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(40))
  })
})

test('a node writes nothing after a registration that its metadata do not have, also after a restart', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t')
    const { manifest } = await archived.whole()
    const writerEpoch = (await newestWriterEpoch(archived.store)).writerEpoch!
    const broker = { ...writerEpoch.broker!, incarnationId: 'of the copy' }
    // The copy runs release 0.3.0, which stores no interval. So only its registration tells it from this node.
    const { intervalMs: _, ...ofCopy } = { ...writerEpoch, writerId: '00000000', broker }
    await archived.store.put(writerEpochName(writerEpoch.epoch + 1), encodeWriterEpoch(ofCopy))
    for (const restarts of [false, true]) {
      if (restarts) await archived.cluster.stop(1).then(() => archived.cluster.start(1))
      await archived.produce('t', numbers(3))
      await archived.sleep(20_000)
      expect((await archived.report(1)).problem).toContain("another copy of this cluster's data directories")
      expect((await findRestorePoint(archived.store)).restorePoint!.manifest).toEqual(manifest)
    }
  }, ONE_NODE)
})

test('a restarted node goes on from its newest manifest and writer epoch, also if the store does not list them yet', async () => {
  await withArchive(async archived => {
    archived.server.faults = { ...HEALTHY_STORE, listingDelayMs: 100_000 }
    await archived.createTopic('t')
    await archived.produce('t', numbers(5))
    await archived.sleep(2000)
    archived.cluster.kill(1)
    await archived.cluster.start(1)
    await archived.sleep(100_000)
    const restorePoint = await archived.whole()
    expect([restorePoint.manifest.epoch, archived.partitionOf(restorePoint, 't').extents[0]!.name]).toEqual([
      2,
      expect.stringContaining('-e1-'),
    ])
  }, ONE_NODE)
})

test('a node whose archive was emptied fills it again', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t')
    await archived.produce('t', numbers(5))
    await archived.whole()
    for (const name of await archived.names('')) await archived.store.delete(name)
    await archived.produce('t', numbers(5, 5))
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(10))
  })
})

test('a node with another address, or another key, says so and copies nothing', async () => {
  await withArchive(
    async archived => {
      const { cluster } = archived
      await writeFile(cluster.world.env(hostOf(3)).disk, '/key', Buffer.from(KEY))
      await Promise.all([1, 2, 3].map(id => cluster.start(id, id === 1 ? {} : { 'archive.address': '' })))
      await archived.until('the first manifest', () => true)
      for (const [id, slip] of [
        [2, { 'archive.address': 's3://other' }],
        [3, { 'archive.key.file': '/key' }],
      ] as const) {
        await cluster.stop(id)
        await cluster.start(id, slip)
      }
      await archived.createTopic('t', { partitions: 3 })
      await archived.produce('t', numbers(20))
      await archived.sleep(10_000)
      expect((await archived.report(2)).problem).toContain('All nodes must use the same bucket or folder')
      expect((await archived.report(3)).problem).toContain('is not encrypted')
      expect((await archived.names('tails/')).filter(name => !name.startsWith('tails/node1-'))).toEqual([])
    },
    { starts: false },
  )
})

test('with a key file nothing but the writer epochs can be read, and a reader is told which key it lacks', async () => {
  await withArchive(
    async archived => {
      const { cluster } = archived
      const { clientEnv } = cluster
      for (const { disk } of [cluster.world.env(hostOf(1)), clientEnv]) await writeFile(disk, '/key', Buffer.from(KEY))
      await writeFile(clientEnv.disk, '/other-key', Buffer.from(`not ${KEY}`))
      await cluster.start(1, { 'archive.key.file': '/key' })
      await archived.createTopic('secret-name')
      await archived.produce('secret-name', ['secret value'])
      await cluster.stop(1)
      for (const name of await archived.names('')) expect((await archived.store.get(name)).includes('secret')).toBe(false)
      const { store, keyId } = await openArchive(clientEnv, { address: ADDRESS, keyFile: '/key' })
      expect([...(await findRestorePoint(store)).restorePoint!.catalogue.values()][0]!.get(0)!.endOffset).toBe(1)
      await expect(openArchive(clientEnv, { address: ADDRESS })).rejects.toThrow(`encrypted with the key ${keyId}. Pass the key file`)
      await expect(openArchive(clientEnv, { address: ADDRESS, keyFile: '/other-key' })).rejects.toThrow('but the key file holds the key')
      await expect(cluster.start(1, { 'archive.key.file': '/missing' })).rejects.toThrow('/missing does not exist')
    },
    { ...ONE_NODE, starts: false },
  )
})
