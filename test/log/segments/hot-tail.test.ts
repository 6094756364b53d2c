import { expect, test } from 'vitest'
import type { LogEvents } from '../../../src/log/partition-log.ts'
import { HotTail, HotTailBudget } from '../../../src/log/segments/hot-tail.ts'
import { setBaseOffset } from '../../../src/protocol/batch.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { BufferPool, type BufferRef } from '../../../src/util/buffer-pool.ts'

const CLOCK = { now: () => 60_000, wallTime: () => 0, setTimer: () => ({ cancel() {} }), turn() {} }
const pool = new BufferPool({ smallestBytes: 0, maxIdleBytes: 1 << 20, poisons: true })

function tailOf(budget: HotTailBudget, isAwaited: LogEvents['isAwaited']) {
  const tail = new HotTail(budget, { clock: CLOCK, isAwaited })
  let next = 0
  return {
    tail,
    /** Writes one batch with one record. */
    write(isCached = true): BufferRef {
      const batch = encodeBatch({ codec: 0, records: [{ key: null, value: Buffer.alloc(8192), timestamp: 0 }] })
      const bufferRef = pool.take(batch.length)!
      const chunk = bufferRef.bytes.subarray(0, batch.length)
      batch.copy(chunk)
      setBaseOffset(chunk, 0, next)
      bufferRef.retain()
      tail.wrote({ chunks: [chunk], bufferRefs: [bufferRef], isCached, baseOffset: next, endOffset: ++next })
      return bufferRef
    },
    read: (offset: number, withEmpty: boolean) => {
      const slice = tail.read({ offset, maxBytes: 1 << 20, endOffset: next, minOneBatch: true, withEmpty })
      for (const bufferRef of slice.bufferRefs ?? []) bufferRef.release()
      return tail.noteRead(slice, next)
    },
  }
}

/** True if no other holder of the buffer reference is left. Releases it. */
function isOurs(bufferRef: BufferRef): boolean {
  const before = pool.idleBytes
  bufferRef.release()
  return pool.idleBytes > before
}

test('the next write drops batches that all followers have, and frees their memory; others are kept', () => {
  let from = -1
  const { tail, write, read } = tailOf(new HotTailBudget(() => 1 << 20), () => ({ from }))
  const [first, second] = [write(), write()]
  expect(tail.holds(0)).toBe(true)
  expect(read(0, true).chunks.length).toBe(2)
  from = 1
  write()
  expect([tail.holds(0), tail.holds(1), tail.holds(2)]).toEqual([false, true, true])
  expect(isOurs(first)).toBe(true)
  expect(isOurs(second)).toBe(false)
  from = 3
  write()
  expect([tail.holds(1), tail.holds(2), tail.holds(3)]).toEqual([false, false, true])
})

test('batches that all followers have are kept if a consumer read the log end lately or waits there', () => {
  let awaited: boolean | { from: number } = { from: 0 }
  const { tail, write, read } = tailOf(new HotTailBudget(() => 1 << 20), () => awaited)
  write()
  read(0, false)
  awaited = { from: 1 }
  write()
  expect(tail.holds(0)).toBe(true)

  const other = tailOf(new HotTailBudget(() => 1 << 20), () => true)
  other.write()
  other.write()
  expect(other.tail.holds(0)).toBe(true)
})

test('chunks that a tail dropped early do not count in the budget', () => {
  let from = 0
  const budget = new HotTailBudget(() => 100_000)
  const quick = tailOf(budget, () => ({ from }))
  const slow = tailOf(budget, () => true)
  slow.write()
  for (let i = 0; i < 5000; i++) {
    from = i
    quick.write()
  }
  expect(slow.tail.holds(0)).toBe(true)
  expect(quick.tail.holds(4999)).toBe(true)
  // The budget has space for eight chunks of 12 KiB, so only the oldest one is dropped now.
  for (let i = 0; i < 7; i++) slow.write()
  expect([slow.tail.holds(0), quick.tail.holds(4999), slow.tail.holds(7)]).toEqual([false, true, true])
  expect(budget.bytes).toBeLessThanOrEqual(100_000)
})

test('the memory of small batches does not depend on what else the process allocates', () => {
  const bytesWith = (otherBytes: number) => {
    const budget = new HotTailBudget(() => 1e9)
    const tail = new HotTail(budget, { clock: CLOCK, isAwaited: undefined })
    for (let offset = 0; offset < 200; offset++) {
      Buffer.allocUnsafe(otherBytes)
      tail.push({ chunk: Buffer.allocUnsafe(100).fill(0) }, offset, offset + 1)
    }
    return budget.bytes
  }
  expect(bytesWith(3000)).toBe(bytesWith(0))
})
