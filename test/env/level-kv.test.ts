// `LevelKv` over a simulated LevelDB that loses the same records as the real one.
import { describe, expect, test } from 'vitest'
import type { Env, Kv, KvOperation } from '../../src/env/env.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { series } from '../series.ts'

const SEEDS = Array.from({ length: 80 }, (_, i) => i + 1)
const PATH = '/data/store'

const keyOf = (i: number) => Buffer.from(String(i).padStart(6, '0'))
const put = (key: Buffer): KvOperation => ({ type: 'put', key, value: Buffer.from([1]) })

/** The numbers of the batches in the store. Each batch wrote two keys, so half a batch fails the test. */
async function batchesIn(env: Env): Promise<Set<number>> {
  const kv = await env.kv.open(PATH)
  const counts = new Map<number, number>()
  for await (const [key] of kv.entries({})) counts.set(Number(key.subarray(0, 6)), (counts.get(Number(key.subarray(0, 6))) ?? 0) + 1)
  expect([...counts.values()].every(count => count === 2)).toBe(true)
  return new Set(counts.keys())
}

async function batchUntilCrash(seed: number, power: boolean) {
  const world = new SimWorld(seed)
  const random = world.stream('test')
  const settled = { all: new Set<number>(), lastSynced: -1 }
  const body = async (kv: Kv) => {
    for (let i = 0; ; i++) {
      const sync = random.chance(0.1)
      const written = kv.batch([put(keyOf(i)), put(Buffer.concat([keyOf(i), Buffer.from('+')]))], { sync }).then(() => {
        settled.all.add(i)
        if (sync) settled.lastSynced = Math.max(settled.lastSynced, i)
      })
      if (random.chance(0.5)) await written
    }
  }
  void world.env('alpha').kv.open(PATH).then(body)
  await world.runFor(10 + random.integer(100))
  world.crash('alpha', { power })
  const found = await world.run(() => batchesIn(world.restart('alpha')))
  return { ...settled, found }
}

describe('a store', () => {
  test('keeps after a power cut every batch up to the last synced one, and may lose any other', async () => {
    let lost = 0
    let holes = 0
    for (const seed of SEEDS) {
      const { found, all, lastSynced } = await batchUntilCrash(seed, true)
      for (let i = 0; i <= lastSynced; i++) expect(found.has(i), `seed ${seed}: batch ${i}, synced up to ${lastSynced}`).toBe(true)
      const missing = [...all].filter(i => !found.has(i))
      if (missing.length > 0) lost++
      if (missing.some(i => i < Math.max(...found))) holes++
    }
    expect(lost).toBeGreaterThan(5)
    expect(holes).toBeGreaterThan(5)
  })

  test('keeps every settled batch when only the process dies', async () => {
    for (const seed of series(SEEDS)) {
      const { found, all } = await batchUntilCrash(seed, false)
      expect([...all].filter(i => !found.has(i))).toEqual([])
    }
  })

  test.each(['ENOSPC', 'EDQUOT', 'EIO'] as const)('keeps what it accepts after a failed write (%s)', async code => {
    for (const seed of series(SEEDS)) {
      const world = new SimWorld(seed)
      const random = world.stream('test')
      const accepted = new Set<number>()
      const write = (kv: Kv, i: number) =>
        kv.batch([put(keyOf(i)), put(Buffer.concat([keyOf(i), Buffer.from('+')]))], { sync: random.chance(0.5) }).then(
          () => void accepted.add(i),
          () => {},
        )
      await world.run(async () => {
        const kv = await world.env('alpha').kv.open(PATH)
        const { storage } = world.host('alpha')
        for (let i = 0; i < 60; i++) {
          if (random.chance(0.1)) storage.failNext({ operation: 'batch', code, count: random.integerBetween(1, 3) })
          await write(kv, i)
        }
        storage.heal()
        // After a failed write, at most one more is refused.
        await write(kv, 60)
        await write(kv, 61)
        expect(accepted.has(61)).toBe(true)
        // Reads find everything that was accepted, and so does the next opening.
        for (const i of accepted) expect(await kv.get(keyOf(i))).toBeDefined()
        await kv.batch([], { sync: true })
      })
      world.crash('alpha', { power: true })
      const found = await world.run(() => batchesIn(world.restart('alpha')))
      expect([...accepted].filter(i => !found.has(i))).toEqual([])
    }
  })

  test('serves reads on a full disk, refuses writes, and accepts them again when there is space', async () => {
    for (const seed of series(SEEDS)) {
      const world = new SimWorld(seed)
      await world.run(async () => {
        const kv = await world.env('alpha').kv.open(PATH)
        await kv.batch([put(keyOf(1))], { sync: true })
        const { storage } = world.host('alpha')
        storage.full = true
        for (let i = 0; i < 5; i++) {
          await expect(kv.batch([put(keyOf(2))], { sync: true })).rejects.toMatchObject({ code: 'ENOSPC' })
          expect(await kv.get(keyOf(1))).toBeDefined()
        }
        storage.full = false
        await kv.batch([put(keyOf(3))], { sync: true })
        expect(await kv.get(keyOf(3))).toBeDefined()
      })
    }
  })

  test('is not reopened during an iteration', async () => {
    const world = new SimWorld(1)
    await world.run(async () => {
      const kv = await world.env('alpha').kv.open(PATH)
      await kv.batch([put(keyOf(1)), put(keyOf(2))], { sync: true })
      const { storage } = world.host('alpha')
      storage.full = true
      const refused = expect.objectContaining({ code: 'ENOSPC' })
      for (let i = 0; i < 3; i++) await expect(kv.batch([put(keyOf(3))], { sync: true })).rejects.toEqual(refused)
      storage.full = false
      const keys: string[] = []
      for await (const [key] of kv.entries({})) {
        keys.push(key.toString())
        if (keys.length === 1) await expect(kv.batch([put(keyOf(4))], { sync: true })).rejects.toEqual(refused)
      }
      expect(keys).toEqual(['000001', '000002'])
      await kv.batch([put(keyOf(4))], { sync: true })
    })
  })
})
