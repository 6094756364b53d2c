import { describe, expect, test } from 'vitest'
import { partitionsIn } from '../../../src/archive/format/catalogue.ts'
import {
  encodeManifest,
  findRestorePoint,
  hasManifest,
  type ManifestHeader,
  manifestNamesOf,
} from '../../../src/archive/format/manifests.ts'
import { copyName, descriptionName, manifestName } from '../../../src/archive/format/names.ts'
import { openArchive } from '../../../src/archive/format/open.ts'
import { deleteExpired, expiredOf } from '../../../src/archive/keeping/clean-up.ts'
import { findTopic, removeTopic } from '../../../src/archive/keeping/remove-topic.ts'
import { summaryOf } from '../../../src/archive/keeping/summary.ts'
import { type VerifyResult, verifyArchive } from '../../../src/archive/keeping/verify.ts'
import { HEALTHY_STORE } from '../../../src/env/virtual/objects.ts'
import { ADDRESS, type ArchivedCluster, numbers, ONE_NODE, SMALL_SEGMENTS, withArchive } from '../archived-cluster.ts'

const open = ({ cluster }: ArchivedCluster) => openArchive(cluster.clientEnv, { address: ADDRESS })

async function verify(archived: ArchivedCluster, isNewestOnly = false): Promise<VerifyResult> {
  return verifyArchive(await open(archived), { isNewestOnly })
}

async function holds(archived: ArchivedCluster, text: string): Promise<boolean> {
  const objects = await Promise.all((await archived.names('')).map(name => archived.store.get(name).catch(() => Buffer.alloc(0))))
  return objects.some(bytes => bytes.includes(text))
}

describe('how long things are kept', () => {
  test('the records of a deleted topic stay for archive.retention.ms, and then no byte of them', async () => {
    await withArchive(
      async archived => {
        await archived.createTopic('gone', { configs: SMALL_SEGMENTS })
        await archived.produce('gone', Array(40).fill('a record of the deleted topic'))
        const before = await archived.whole()
        const partition = archived.partitionOf(before, 'gone')
        await archived.cluster.kafka.admin().deleteTopics(['gone'])
        await archived.sleep(100_000)
        expect((await findRestorePoint(archived.store, before.manifest.timeMs)).restorePoint).toBeDefined()
        expect(await archived.valuesOf(partition)).toHaveLength(40)
        await archived.sleep(470_000)
        expect(await holds(archived, 'deleted topic')).toBe(false)
      },
      { ...ONE_NODE, properties: { 'archive.retention.ms': '120000', 'archive.interval.ms': '10000' } },
    )
  })

  test('under load, with changing writers and late listings, every kept restore point stays intact and old ones go', async () => {
    await withArchive(
      async archived => {
        const { cluster } = archived
        archived.server.faults = { ...HEALTHY_STORE, latencyMs: [5, 150], listingDelayMs: 2000 }
        await archived.createTopic('t', { configs: SMALL_SEGMENTS })
        for (let round = 0; round < 16; round++) {
          await archived.produce('t', numbers(10, 10 * round))
          await archived.sleep(1500)
          if (round % 6 === 2) cluster.kill(1)
          if (round % 6 === 4) await cluster.start(1)
        }
        archived.server.faults = HEALTHY_STORE
        const newest = await archived.whole()
        expect(await archived.valuesOf(archived.partitionOf(newest, 't'))).toEqual(numbers(160))
        await cluster.stopAll()
        await archived.sleep(2000)
        expect(await verify(archived)).toMatchObject({ faults: [] })
        const ageMs = newest.manifest.timeMs - (await manifestNamesOf(archived.store)).at(-1)!.timeMs
        expect([ageMs >= 3000, ageMs < 20_000]).toEqual([true, true])
      },
      { properties: { 'archive.retention.ms': '3000' } },
    )
  })

  test('the objects of the newest restore point stay, also if its manifest is not listed yet', async () => {
    await withArchive(async archived => {
      await archived.createTopic('t')
      await archived.produce('t', numbers(5))
      const { manifest, catalogue } = await archived.whole()
      await archived.cluster.stop(1)
      const other = { ...manifest, epoch: 2, sequence: 0, chain: [], changed: [], dropped: [] }
      await archived.store.put(manifestName(other), encodeManifest(other))
      await deleteExpired(
        archived.store,
        { manifest: { ...manifest, epoch: 3, timeMs: manifest.timeMs + 2 }, catalogue },
        manifest.timeMs + 1,
      )
      expect(await archived.names('notes/')).toEqual([manifestName(other)])
      expect(await archived.valuesOf([...partitionsIn(catalogue)][0]!)).toEqual(numbers(5))
    }, ONE_NODE)
  })

  test('the copy of an expired manifest is deleted, also if it is not listed yet', () =>
    withArchive(async archived => {
      const { store, server } = archived
      const { manifest, catalogue } = await archived.whole()
      await archived.cluster.stop(1)
      const expired = { ...manifest, epoch: 2, sequence: 0, chain: [], changed: [], dropped: [] }
      const kept = { ...expired, sequence: 1 }
      for (const each of [expired, kept]) await store.put(manifestName(each), encodeManifest(each))
      server.faults = { ...HEALTHY_STORE, listingDelayMs: 3_600_000 }
      await store.put(copyName(manifestName(expired)), encodeManifest(expired))
      await deleteExpired(store, { manifest: { ...kept, epoch: 3, timeMs: kept.timeMs + 2 }, catalogue }, kept.timeMs + 1)
      expect(await hasManifest(store, expired)).toBe(false)
    }, ONE_NODE))

  test('a manifest that a late request brings back without its chain is deleted again', () =>
    withArchive(
      async archived => {
        const { store } = archived
        const write = async (rounds: number): Promise<void> => {
          for (let round = 0; round < rounds; round++) {
            await archived.produce('t', numbers(1))
            await archived.sleep(1000)
          }
        }
        await archived.createTopic('t')
        let late = (await archived.whole()).manifest
        while (late.chain.length === 0) {
          await write(1)
          late = (await archived.whole()).manifest
        }
        const bytes = await store.get(manifestName(late))
        await write(15)
        expect(await hasManifest(store, late)).toBe(false)
        await store.put(manifestName(late), bytes)
        expect((await verify(archived)).faults).toEqual([expect.stringContaining('has no object notes/')])
        // For a minute, the gap after it may be a late listing.
        await write(70)
        expect(await hasManifest(store, late)).toBe(false)
        expect(await verify(archived)).toMatchObject({ faults: [] })
      },
      { ...ONE_NODE, properties: { 'archive.retention.ms': '3000' } },
    ))

  test('a refused deletion leaves no manifest without its chain', async () => {
    await withArchive(async archived => {
      const { store } = archived
      await archived.createTopic('t')
      let newest = await archived.whole()
      while (newest.manifest.chain.length === 0) {
        await archived.produce('t', numbers(5))
        newest = await archived.whole()
      }
      await archived.cluster.stop(1)
      const { manifest, catalogue } = newest
      const full = { ...manifest, epoch: 2, sequence: 0, chain: [], changed: [...partitionsIn(catalogue)], dropped: [] }
      await store.put(manifestName(full), encodeManifest(full))
      const remove = store.delete.bind(store)
      store.delete = name => (name === manifestName(manifest) ? Promise.reject(new Error('refused')) : remove(name))
      await expect(deleteExpired(store, { manifest: full, catalogue }, manifest.timeMs + 1)).rejects.toThrow('refused')
      await archived.sleep(2000)
      expect(await verify(archived)).toMatchObject({ faults: [] })
    }, ONE_NODE)
  })

  test.each([
    { next: 'the same writer', ageMs: 0, stays: true },
    { next: 'another writer', ageMs: 0, stays: true },
    { next: 'the same writer', ageMs: 61_000, stays: false },
  ])('the chain of an unlisted manifest stays for a minute: $next follows, $ageMs ms', ({ next, ageMs, stays }) =>
    withArchive(async archived => {
      const { store } = archived
      const { manifest, catalogue } = await archived.whole()
      await archived.cluster.stop(1)
      const base = { ...manifest, epoch: 2, sequence: 0, chain: [], changed: [], dropped: [] }
      const unlisted = { ...base, sequence: 1 }
      const full = { ...base, ...(next === 'the same writer' ? { sequence: 2 } : { epoch: 3 }), lastConsistent: unlisted }
      for (const each of [base, full]) await store.put(manifestName(each), encodeManifest(each))
      await deleteExpired(store, { manifest: { ...full, epoch: 4, timeMs: full.timeMs + ageMs }, catalogue }, full.timeMs + 1)
      expect(await archived.names('notes/')).toEqual((stays ? [full, base] : [full]).map(manifestName))
    }, ONE_NODE),
  )

  const manifests = (...times: number[]) => times.map((timeMs, i) => ({ epoch: 1, sequence: times.length - i, timeMs, writerId: '' }))
  const expiredTimes = (all: ReturnType<typeof manifests>, newest: Partial<ManifestHeader>) =>
    expiredOf(all, { ...all[0], isConsistent: true, ...newest } as ManifestHeader, 50).map(({ timeMs }) => timeMs)

  test('a manifest with a clock that was set back is kept as long as an older one is', () => {
    expect(expiredTimes(manifests(70, 10, 60, 40, 30), {})).toEqual([40, 30])
  })

  test('a manifest with a clock that was far ahead is kept as long as the next one', () => {
    expect(expiredTimes(manifests(70, 60, 9000, 40, 9000, 30), {})).toEqual([40, 9000, 30])
  })

  test('the last consistent manifest is kept however old it is', () => {
    const all = manifests(70, 40, 30, 20)
    expect(expiredTimes(all, { isConsistent: false, lastConsistent: all[2]! })).toEqual([30, 20])
  })
})

describe('verify', () => {
  test('it finds a changed byte in every kind of object, and a missing one, and names the newest intact restore point', async () => {
    await withArchive(async archived => {
      const { store } = archived
      const first = await archived.whole()
      await archived.createTopic('t', { configs: SMALL_SEGMENTS })
      await archived.produce('t', numbers(20))
      await archived.sleep(3000)
      const { manifest, catalogue } = await archived.whole()
      await archived.cluster.stop(1)
      const intact = await verify(archived)
      expect(intact).toMatchObject({ faults: [], intactCount: intact.noteCount, newestIntactMs: manifest.timeMs })
      const { extents } = [...partitionsIn(catalogue)][0]!
      expect([extents[0]!.kind, extents.at(-1)!.kind]).toEqual(['segment', 'tail'])
      const second = (await manifestNamesOf(store)).at(-2)!
      for (const name of [
        extents[0]!.name,
        descriptionName(extents[0]!.name),
        extents.at(-1)!.name,
        manifest.metadata,
        manifestName(second),
      ]) {
        const bytes = await store.get(name)
        await store.delete(copyName(name))
        const changes = [
          () =>
            store.put(
              name,
              bytes.map((byte, i) => (i === bytes.length - 9 ? byte ^ 1 : byte)),
            ),
          () => store.delete(name),
        ]
        for (const change of changes) {
          await change()
          const verdict = await verify(archived)
          expect(verdict.faults).toEqual([expect.stringContaining(name)])
          expect(verdict.newestIntactMs).toBeGreaterThanOrEqual(first.manifest.timeMs)
          expect(verdict.newestIntactMs).toBeLessThan(manifest.timeMs)
          expect(await verify(archived, true)).toMatchObject({ noteCount: 1, intactCount: 0, faults: verdict.faults })
        }
        await store.put(name, bytes)
      }
    }, ONE_NODE)
  })
})

describe('removing a topic', () => {
  test('no byte of its records is left, it is not copied again, and all restore points of the others are intact', async () => {
    await withArchive(async archived => {
      for (const name of ['kept', 'private', 'too']) await archived.createTopic(name, { configs: SMALL_SEGMENTS })
      const produceAll = async () => {
        await Promise.all(['kept', 'private', 'too'].map(topic => archived.produce(topic, Array(20).fill(`a record of ${topic}`))))
        await archived.sleep(3000)
      }
      await produceAll()
      await produceAll()
      const archive = await open(archived)
      const { topicIds, exists } = await findTopic(archive, 'private')
      const removal = await removeTopic(archived.cluster.clientEnv, archive, { topicIds })
      expect([exists, removal.isStillNoted, removal.rewrittenCount > 0]).toEqual([true, false, true])
      await produceAll()
      expect(await holds(archived, 'record of private')).toBe(false)
      expect(await verify(archived)).toMatchObject({ faults: [] })
      const { newest } = await summaryOf(await open(archived))
      expect(newest!.wholeAtMs).toBe(newest!.timeMs)
      expect(newest!.topics.map(({ name, offsetCount, isRemoved }) => [name, offsetCount, isRemoved])).toEqual([
        ['kept', 60, false],
        ['private', 0, true],
        ['too', 60, false],
      ])
      await expect(findTopic(archive, '__consumer_offsets')).rejects.toThrow('internal topic')
    }, ONE_NODE)
  })
})
