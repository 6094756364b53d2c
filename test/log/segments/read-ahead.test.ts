// Old records are read before a fast reader asks for them. The reader notices nothing but the time.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { LogSlice } from '../../../src/log/batches/walk.ts'
import { BufferPool } from '../../../src/util/buffer-pool.ts'
import { bound, FOLDER, Lab, recordsOf, values } from '../lab.ts'

const BATCHES = 400
const BOUNDS = { maxBytes: 8000, endOffset: Number.MAX_SAFE_INTEGER, minOneBatch: true }

/** A log of old records with one sequential reader. */
class Reading {
  readonly lab: Lab
  readonly memory = new BufferPool({ smallestBytes: 0, maxIdleBytes: 1 << 20, poisons: true })
  /** Number of reads of segment files. */
  fileReads = 0
  offset = 0

  constructor(seed: number) {
    this.lab = new Lab(seed, { hotTailBytes: 0 })
    this.lab.watch = disk => ({
      ...bound(disk),
      open: async (path, mode) => {
        const file = await disk.open(path, mode)
        const read = file.read.bind(file)
        file.read = (position, length, into) => {
          this.fileReads++
          return read(position, length, into)
        }
        return file
      },
    })
  }

  run(body: () => Promise<void>): Promise<void> {
    return this.lab.run(async () => {
      await this.lab.open()
      for (let i = 0; i < BATCHES; i++) this.lab.append([`${i} ${'x'.repeat(300)}`])
      await this.lab.acked()
      await body()
      expect(this.lab.failures).toEqual([])
    })
  }

  /** Reads on, and has done with the records after this time. */
  async next(workMs = 0): Promise<string[]> {
    const slice: LogSlice = await this.lab.log.read({ ...BOUNDS, offset: this.offset, memory: this.memory })
    this.offset = slice.nextOffset
    const found = values(recordsOf(slice)).map(value => value.split(' ')[0]!)
    for (const bufferRef of slice.bufferRefs ?? []) bufferRef.release()
    await sleep(this.lab.env.clock, workMs)
    return found
  }
}

test('a fast reader gets each record once, and its later reads wait for no file', async () => {
  const reading = new Reading(41)
  await reading.run(async () => {
    const found = [...(await reading.next(10)), ...(await reading.next(10))]
    while (reading.offset < BATCHES) {
      const before = reading.fileReads
      const slice = reading.next()
      await Promise.resolve()
      expect(reading.fileReads).toBe(before)
      found.push(...(await slice))
      await sleep(reading.lab.env.clock, 10)
    }
    expect(found).toEqual(Array.from({ length: BATCHES }, (_, i) => String(i)))
  })
})

test('nothing is read ahead for a slow reader', async () => {
  const reading = new Reading(42)
  await reading.run(async () => {
    await reading.next(400)
    for (let i = 0; i < 5; i++) {
      const before = reading.fileReads
      await reading.next(400)
      expect(reading.fileReads).toBe(before + 1)
    }
  })
})

test('records that were read ahead and then truncated are not returned', async () => {
  const reading = new Reading(43)
  await reading.run(async () => {
    for (let i = 0; i < 3; i++) await reading.next(10)
    await reading.lab.log.truncateTo(reading.offset + 1)
    for (let i = 0; i < 20; i++) reading.lab.append([`new${i} ${'z'.repeat(300)}`])
    await reading.lab.acked()
    expect((await reading.next()).slice(1, 3)).toEqual(['new0', 'new1'])
  })
})

test('memory of a reader that stays away is used again', async () => {
  const reading = new Reading(44)
  await reading.run(async () => {
    for (let i = 0; i < 3; i++) await reading.next(10)
    const held = reading.memory.idleBytes
    await sleep(reading.lab.env.clock, 1100)
    expect(reading.memory.idleBytes).toBeGreaterThan(held)
    expect(await reading.next()).toContain(String(reading.offset - 1))
  })
})

test('damage within a read is reported by the next one', async () => {
  const reading = new Reading(46)
  await reading.run(async () => {
    await reading.lab.damage(`${FOLDER}/${'0'.repeat(20)}.log`, bytes => {
      bytes[3000]! ^= 1
      return bytes
    })
    expect(await reading.next()).not.toContain('20')
    await expect(reading.next()).rejects.toThrow('cannot be read')
  })
})

test('damage that was met ahead is reported when the reader comes', async () => {
  const reading = new Reading(45)
  await reading.run(async () => {
    await reading.next(10)
    await reading.lab.damage(`${FOLDER}/${'0'.repeat(20)}.log`, bytes => bytes.fill(7, 40_000))
    await reading.next(10)
    expect(reading.lab.log.refusal).toBeUndefined()
    await expect(
      (async () => {
        while (reading.offset < BATCHES) await reading.next(10)
      })(),
    ).rejects.toThrow('cannot be read')
  })
})
