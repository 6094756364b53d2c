// Appended batches stay in the memory of their produce requests. That memory is reused, and overwritten,
// once all references to it are released.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../src/env/env.ts'
import { BufferPool, type BufferRef } from '../../src/util/buffer-pool.ts'
import { batchOf, Lab, type LabOptions, values } from './lab.ts'

const EVERYTHING = { offset: 0, maxBytes: 1 << 20, endOffset: Number.MAX_SAFE_INTEGER, minOneBatch: true }

class Requests {
  readonly pool = new BufferPool({ smallestBytes: 0, maxIdleBytes: 1 << 24, poisons: true })
  readonly lab: Lab

  constructor(seed: number, o: LabOptions = {}) {
    this.lab = new Lab(seed, o)
    this.lab.awaited = false
  }

  /** Appends and releases the request at once, as for acks=0. */
  send(text: string): BufferRef {
    const b = batchOf([text])
    const bufferRef = this.pool.take(b.length)!
    b.copy(bufferRef.bytes)
    const result = this.lab.log.appendAsLeader(bufferRef.bytes.subarray(0, b.length), { leaderEpoch: 0, origin: 'client', bufferRef })
    expect(result.ok).toBe(true)
    bufferRef.release()
    return bufferRef
  }

  get idleBytes(): number {
    return this.pool.idleBytes
  }

  async readAll(): Promise<string[]> {
    return values(await this.lab.readAll())
  }
}

describe('the memory of a request', () => {
  test.each([1, 2, 3, 4, 5, 6, 7, 8])('is not reused before its batch is written (seed %i)', async seed => {
    const requests = new Requests(seed)
    const { lab } = requests
    await lab.run(async () => {
      await lab.open()
      const sent = Array.from({ length: 60 }, (_, i) => `${i}:${'x'.repeat([10, 5000, 70_000, 200_000][i % 4]!)}`)
      for (const [i, text] of sent.entries()) {
        requests.send(text)
        if (i % 7 === seed % 7) await sleep(lab.env.clock, 0.3)
      }
      await lab.acked()
      expect(requests.idleBytes).toBeGreaterThan(0)
      expect(await requests.readAll()).toEqual(sent)
    })
  })

  test('is free once the batch is written if there are no readers; later reads use the file', async () => {
    const requests = new Requests(1)
    const { lab } = requests
    await lab.run(async () => {
      await lab.open()
      const { bytes } = requests.send('x'.repeat(10_000))
      expect(requests.idleBytes).toBe(0)
      await lab.acked()
      expect(requests.idleBytes).toBe(bytes.length)
      expect(lab.log.read(EVERYTHING)).toBeInstanceOf(Promise)
      expect((await requests.readAll())[0]).toHaveLength(10_000)
    })
  })

  test('is kept for a waiting reader, and never reused once a reader has it', async () => {
    const requests = new Requests(2, { hotTailBytes: 40_000 })
    const { lab } = requests
    lab.awaited = true
    await lab.run(async () => {
      await lab.open()
      requests.send('a'.repeat(10_000))
      await lab.acked()
      const { chunks } = await lab.log.read(EVERYTHING)
      const copy = Buffer.concat(chunks)
      for (let i = 0; i < 10; i++) requests.send('b'.repeat(10_000))
      await lab.acked()
      // Evicted batches that were never read are free. The first one was read.
      expect(requests.idleBytes).toBeGreaterThan(60_000)
      expect(Buffer.concat(chunks)).toEqual(copy)
      expect((await requests.readAll()).map(text => text[0]).join('')).toBe('abbbbbbbbbb')
    })
  })

  test('is kept for a while after a read up to the log end', async () => {
    const requests = new Requests(3)
    const { lab } = requests
    await lab.run(async () => {
      await lab.open()
      requests.send('a'.repeat(10_000))
      await lab.acked()
      await requests.readAll()
      requests.send('b'.repeat(10_000))
      await lab.acked()
      expect(lab.log.read({ ...EVERYTHING, offset: 1 })).not.toBeInstanceOf(Promise)
      await sleep(lab.env.clock, 10_000)
      requests.send('c'.repeat(10_000))
      await lab.acked()
      expect(lab.log.read({ ...EVERYTHING, offset: 1 })).toBeInstanceOf(Promise)
      expect((await requests.readAll()).map(text => text[0])).toEqual(['a', 'b', 'c'])
    })
  })

  test('is not kept for a small batch, which the hot tail copies', async () => {
    const requests = new Requests(4)
    requests.lab.awaited = true
    await requests.lab.run(async () => {
      await requests.lab.open()
      requests.send('small')
      await requests.lab.acked()
      expect(requests.idleBytes).toBeGreaterThan(0)
      expect(await requests.readAll()).toEqual(['small'])
    })
  })

  test('counts as a whole in the budget of the hot tail, even if only a small part is kept', async () => {
    const requests = new Requests(7, { hotTailBytes: 3 << 20 })
    const { lab } = requests
    lab.awaited = true
    await lab.run(async () => {
      await lab.open()
      const b = batchOf(['x'.repeat(10_000)])
      const bufferRefs = Array.from({ length: 10 }, () => requests.pool.take(1 << 20)!)
      for (const bufferRef of bufferRefs) {
        b.copy(bufferRef.bytes, 500_000)
        lab.log.appendAsLeader(bufferRef.bytes.subarray(500_000, 500_000 + b.length), { leaderEpoch: 0, origin: 'client', bufferRef })
        bufferRef.release()
      }
      await lab.acked()
      expect(requests.idleBytes).toBeGreaterThanOrEqual(7 << 20)
      expect(lab.log.read({ ...EVERYTHING, offset: 9 })).not.toBeInstanceOf(Promise)
      expect(await requests.readAll()).toHaveLength(10)
    })
  })

  test('is free after the log is truncated or closed', async () => {
    const requests = new Requests(5)
    const { lab } = requests
    lab.awaited = true
    await lab.run(async () => {
      await lab.open()
      const lengths = [requests.send('a'.repeat(10_000)), requests.send('b'.repeat(10_000))].map(({ bytes }) => bytes.length)
      await lab.acked()
      await lab.log.truncateTo(1)
      expect(requests.idleBytes).toBe(lengths[1])
      await lab.close()
      expect(requests.idleBytes).toBe(lengths[0]! + lengths[1]!)
    })
  })

  test.each(['ENOSPC', 'EIO'] as const)('is free after a failed write: %s', async code => {
    const requests = new Requests(6)
    const { lab } = requests
    await lab.run(async () => {
      await lab.open()
      requests.send('a'.repeat(10_000))
      await lab.acked()
      const before = requests.idleBytes
      lab.world.host('a').storage.failNext({ operation: 'write', path: '.log', code })
      requests.send('b'.repeat(100_000))
      requests.send('c'.repeat(100_000))
      await lab.until(() => lab.log.refusal !== undefined)
      await sleep(lab.env.clock, 100)
      expect(requests.idleBytes).toBe(before)
    })
  })
})
