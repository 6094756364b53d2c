import { expect, test } from 'vitest'
import { segmentsOf, sizeOf } from '../../../src/archive/format/catalogue.ts'
import { readDescription } from '../../../src/archive/format/description.ts'
import { findRestorePoint, readRestorePoint } from '../../../src/archive/format/manifests.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { hostOf } from '../../node/cluster/test-cluster.ts'
import { ADDRESS, numbers, ONE_NODE, SMALL_SEGMENTS, withArchive } from '../archived-cluster.ts'

test('three nodes copy their records, and a new leader and a new writer go on where the dead one stopped', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t', { configs: SMALL_SEGMENTS })
    for (const [round, id] of [1, 2, 3].entries()) {
      await archived.produce('t', numbers(30, 60 * round))
      archived.cluster.kill(id)
      await archived.produce('t', numbers(30, 60 * round + 30))
      await archived.whole()
      await archived.cluster.start(id)
    }
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(180))
  })
})

test('closed segments replace the tails, byte for byte, and are described with the transactions of earlier ones', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t', { configs: SMALL_SEGMENTS })
    const producer = archived.cluster.kafka.producer({ transactionalId: 'x' })
    const aborted = producer.transaction(async transaction => {
      for (const value of numbers(30)) await transaction.send({ topic: 't', value })
      await archived.sleep(2000)
      throw new Error('aborts')
    })
    await expect(aborted).rejects.toThrow('aborts')
    await producer.close()
    await archived.produce('t', numbers(30))
    const { log } = archived.cluster
      .node(1)
      .broker.replicas.all()
      .find(({ topic }) => topic === 't')!
    const closed = log.segments.slice(0, -1)
    const restorePoint = await archived.until(
      'all are copied',
      each => segmentsOf(archived.partitionOf(each, 't')).length === closed.length,
    )
    const segments = segmentsOf(archived.partitionOf(restorePoint, 't'))
    const { disk } = archived.cluster.world.env(hostOf(1))
    for (const { name, baseOffset } of segments) {
      const file = await disk.open(`/data/logs/t-0/${String(baseOffset).padStart(20, '0')}.log`, 'read')
      expect(await archived.store.get(name)).toEqual(await file.read(0, file.size))
    }
    const descriptions = await Promise.all(segments.map(segment => readDescription(archived.store, segment)))
    expect(descriptions.flatMap(each => each.aborted)).toMatchObject([{ firstOffset: 0, lastOffset: 30 }])
  }, ONE_NODE)
})

test('a backlog that is too large for a tail is copied once, as segments and a part', async () => {
  await withArchive(
    async archived => {
      const { cluster } = archived
      await cluster.start(1, { 'archive.address': '' })
      await archived.createTopic('t', { configs: { 'segment.bytes': '15000000' } })
      await archived.produce('t', Array(36).fill('x'.repeat(1_000_000)))
      await cluster.stop(1)
      await cluster.start(1)
      const { extents } = archived.partitionOf(await archived.whole(), 't')
      expect(extents.map(({ kind, endOffset }) => `${kind} ${endOffset}`)).toEqual(['segment 14', 'segment 28', 'part 36'])
      expect([await archived.names('tails/'), (await archived.names('segments/')).length]).toEqual([[], 5])
      await cluster.stop(1)
      await cluster.start(1, { 'archive.address': '' })
      expect(cluster.world.host(hostOf(1)).lines.join()).toContain('started without the archive that this node had')
    },
    { ...ONE_NODE, starts: false },
  )
})

test('a large backlog is copied while its first segment is compacted, and so may not yet replace the archived records', async () => {
  await withArchive(
    async archived => {
      const { cluster, server } = archived
      await archived.createTopic('t', { configs: { 'cleanup.policy': 'compact', 'segment.bytes': '15000000' } })
      await archived.produce('t', ['old'])
      await archived.whole()
      server.faults = { ...HEALTHY_STORE, refusalChance: 1 }
      await archived.produce('t', Array(60).fill('x'.repeat(1_000_000)))
      await cluster.until('it is compacted', () => cluster.node(1).broker.replicas.all()[0]!.log.compaction.replacedCount > 0)
      server.faults = HEALTHY_STORE
      await archived.whole()
      const replaced = await archived.until('it has segments', each => segmentsOf(archived.partitionOf(each, 't')).length === 4)
      expect((await archived.valuesOf(archived.partitionOf(replaced, 't'))).map(({ length }) => length)).toEqual(Array(60).fill(1_000_000))
    },
    { ...ONE_NODE, properties: { 'log.cleaner.backoff.ms': '1000' } },
  )
})

test('an idle cluster writes nothing for minutes, and its status says that nothing is missing', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t')
    await archived.produce('t', numbers(3))
    await archived.whole()
    const { put } = archived.server.requests
    await archived.sleep(120_000)
    expect(archived.server.requests.put).toBe(put)
    const report = await archived.report(1)
    expect(report).toMatchObject({ address: ADDRESS, writerId: 1, missingRecords: 0, missingBytes: 0, problem: null })
    expect(report.wholeAgeMs).toBeLessThan(2000)
  }, ONE_NODE)
})

test('while the store is away the broker goes on and says what is missing; afterwards the archive catches up', async () => {
  await withArchive(async archived => {
    await archived.createTopic('t', { configs: SMALL_SEGMENTS })
    await archived.whole()
    archived.server.faults = { ...HEALTHY_STORE, refusalChance: 1 }
    await archived.produce('t', numbers(50))
    await archived.sleep(60_000)
    const report = await archived.report(1)
    expect(report).toMatchObject({ missingRecords: 50, problem: expect.stringContaining(ADDRESS) })
    expect(report.wholeAgeMs).toBeGreaterThan(60_000)
    archived.server.faults = HEALTHY_STORE
    expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(50))
    await archived.sleep(3000)
    expect(await archived.report(1)).toMatchObject({ missingRecords: 0, problem: null })
  }, ONE_NODE)
})

test.each([1, 2])('a store that refuses, loses answers, keeps halves and lists late still gets every record (seed %i)', async seed => {
  await withArchive(
    async archived => {
      await archived.createTopic('t', { configs: SMALL_SEGMENTS })
      const chances = { refusalChance: 0.03, lostResponseChance: 0.03, lateEffectChance: 0.1, halfWriteChance: 0.1 }
      archived.server.faults = { ...HEALTHY_STORE, ...chances, listingDelayMs: 5000 }
      for (let round = 0; round < 12; round++) {
        await archived.produce('t', numbers(10, 10 * round))
        await archived.sleep(700)
        if (round % 4 === 1) archived.cluster.kill(1 + (round % 3))
        if (round % 4 === 2) await archived.cluster.start(1 + ((round - 1) % 3))
      }
      archived.server.faults = HEALTHY_STORE
      expect(await archived.valuesOf(archived.partitionOf(await archived.whole(), 't'))).toEqual(numbers(120))
    },
    { seed },
  )
})

test('an orderly stop archives the last records', async () => {
  await withArchive(
    async archived => {
      await archived.createTopic('t')
      const { topicId } = archived.partitionOf(await archived.whole(), 't')
      await archived.produce('t', numbers(5))
      await archived.cluster.stopAll()
      const { restorePoint } = await findRestorePoint(archived.store)
      expect([restorePoint!.manifest.isConsistent, restorePoint!.catalogue.get(topicId)!.get(0)!.endOffset]).toEqual([true, 5])
    },
    { properties: { 'archive.interval.ms': '20000' } },
  )
})

test('a partition without a leader is listed as behind, with the last consistent manifest, and the others go on', async () => {
  await withArchive(async archived => {
    await archived.cluster.kafka.admin().createTopics([{ name: 'lonely', assignments: [[3]] }])
    await archived.createTopic('t')
    await archived.whole()
    archived.cluster.kill(3)
    await archived.produce('t', numbers(5))
    const restorePoint = await archived.until('t goes on', each => archived.partitionOf(each, 't').endOffset === 5)
    expect(restorePoint.manifest.isConsistent).toBe(false)
    expect(archived.partitionOf(restorePoint, 'lonely').behindSinceMs).toBeGreaterThan(0)
    expect((await readRestorePoint(archived.store, restorePoint.manifest.lastConsistent!)).manifest.isConsistent).toBe(true)
    await archived.cluster.start(3)
    await archived.whole()
  })
})

test('nodes gain the archive one by one, with the records that they have', async () => {
  await withArchive(
    async archived => {
      const { cluster } = archived
      await Promise.all([1, 2, 3].map(id => cluster.start(id, { 'archive.address': '' })))
      await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[1], [2], [3]], configs: SMALL_SEGMENTS }])
      await archived.produce('t', numbers(90))
      for (const id of [3, 2, 1]) {
        await cluster.stop(id)
        await cluster.start(id)
        const restorePoint = await archived.until('it is whole', each => archived.partitionOf(each, 't', id - 1).behindSinceMs === null)
        expect(restorePoint.manifest.isConsistent).toBe(id === 1)
      }
      const restorePoint = await archived.whole()
      const values = await Promise.all([0, 1, 2].map(partition => archived.valuesOf(archived.partitionOf(restorePoint, 't', partition))))
      expect(values.flat().sort()).toEqual(numbers(90).sort())
    },
    { starts: false },
  )
})

test('after an unclean election the newest manifest has the new history, and an earlier manifest the old one', async () => {
  await withArchive(async archived => {
    const { cluster } = archived
    const configs = { ...SMALL_SEGMENTS, 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' }
    await Promise.all([4, 5].map(id => cluster.start(id)))
    await cluster.kafka.admin().createTopics([{ name: 't', assignments: [[4, 5]], configs }])
    await archived.produce('t', numbers(20))
    await cluster.stop(5)
    await archived.produce('t', numbers(40, 20))
    await archived.sleep(3000)
    const before = await archived.whole()
    cluster.kill(4)
    await cluster.start(5)
    await archived.produce('t', numbers(25, 100))
    await archived.sleep(3000)
    const after = archived.partitionOf(await archived.whole(), 't')
    expect(await archived.valuesOf(after)).toEqual([...numbers(20), ...numbers(25, 100)])
    expect(await archived.valuesOf(archived.partitionOf(before, 't'))).toEqual(numbers(60))
  })
})

test('a compacted topic is copied anew when most of it is gone, and an earlier manifest keeps the earlier values', async () => {
  await withArchive(
    async archived => {
      const configs = { 'cleanup.policy': 'compact', 'internal.segment.bytes': '200000', 'min.compaction.lag.ms': '10000' }
      await archived.createTopic('t', { configs })
      const values = numbers(40).map(value => value.padEnd(50_000))
      await archived.produce('t', values, () => 'the only key')
      const before = archived.partitionOf(await archived.whole(), 't')
      const after = await archived.until('it has shrunk', each => {
        const segments = segmentsOf(archived.partitionOf(each, 't'))
        return segments.at(-1)?.endOffset === 39 && sizeOf(segments) < 1_000_000
      })
      expect((await archived.valuesOf(archived.partitionOf(after, 't'))).at(-1)?.trim()).toBe('39')
      expect((await archived.valuesOf(before)).length).toBe(40)
    },
    { ...ONE_NODE, properties: { 'log.cleaner.backoff.ms': '1000' } },
  )
})

test('deleted records and topics leave the newest manifest, and a topic of the same name begins empty', async () => {
  await withArchive(async archived => {
    const admin = archived.cluster.kafka.admin()
    await archived.createTopic('t', { configs: SMALL_SEGMENTS })
    await archived.produce('t', numbers(40))
    await archived.whole()
    await admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 25 }])
    const shortened = archived.partitionOf(
      await archived.until('it starts later', m => archived.partitionOf(m, 't').logStartOffset === 25),
      't',
    )
    expect(await archived.valuesOf(shortened)).toEqual(numbers(15, 25))
    await admin.deleteTopics(['t'])
    await archived.createTopic('t')
    await archived.produce('t', ['new'])
    const restorePoint = await archived.whole()
    expect([restorePoint.catalogue.has(shortened.topicId), await archived.valuesOf(archived.partitionOf(restorePoint, 't'))]).toEqual([
      false,
      ['new'],
    ])
  }, ONE_NODE)
})
