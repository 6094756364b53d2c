// Reads logs with damaged objects, and checks their batches, their holes and the ends of their transactions.
import { describe, expect, test } from 'vitest'
import type { Extent, ExtentKind } from '../../../src/archive/format/catalogue.ts'
import { findDamage, isHole, readLog } from '../../../src/archive/restore/archived-log.ts'
import { markerAt, withEndedTransactions } from '../../../src/archive/restore/transactions.ts'
import { MemoryObjectStore, MemoryObjects } from '../../../src/env/memory/objects.ts'
import { realEnv } from '../../../src/env/real/env.ts'
import { readProducerBatch } from '../../../src/log/batches/producer-batch.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { encryptedObjects, STORED_BLOCK_BYTES } from '../../../src/security/encrypted-objects.ts'
import { series } from '../../series.ts'
import { grown, SmallArchive } from '../small-archive.ts'

const ID = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 0 }
const KEY = { id: '0123456789abcdef', secret: Buffer.alloc(32, 1) }

const plain = (baseOffset: number, value: Buffer = Buffer.alloc(30, baseOffset), more = {}): Buffer =>
  encodeBatch({ records: [{ key: null, value, timestamp: 1 }], codec: 0, baseOffset, leaderEpoch: 0, ...more })

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i)

/** Stores one object for each list of batches. */
async function archived(objects: readonly Buffer[][], { isEncrypted = false, kind = 'segment' as ExtentKind } = {}) {
  const { clock, random } = realEnv()
  const contents = new MemoryObjects(clock).contents('memory')
  const memory = new MemoryObjectStore(clock, 'memory', contents)
  const store = isEncrypted ? encryptedObjects(memory, { key: KEY, random }) : memory
  const archive = new SmallArchive(store)
  const extents: Extent[] = []
  for (const batches of objects) extents.push(await archive.extent(ID, batches, { kind }))
  const log = { ...grown(ID, extents), topic: 'orders' }
  const originals = await Promise.all(extents.map(({ name }) => memory.get(name)))
  return {
    sizeBytes: originals[0]!.length,
    lose: (index: number) => memory.delete(extents[index]!.name),
    cutAt: (length: number) => memory.put(extents[0]!.name, originals[0]!.subarray(0, length)),
    replace: (bytes: Buffer) => memory.put(extents[0]!.name, bytes),
    /** Only these bits of the first object are wrong afterwards. */
    flip(...bits: number[]) {
      const bytes = Buffer.from(originals[0]!)
      for (const bit of bits) bytes[bit >> 3]! ^= 1 << (bit & 7)
      return memory.put(extents[0]!.name, bytes)
    },
    async read() {
      const damage = await findDamage({ store, isAuthenticated: isEncrypted, removedTopics: new Set() }, log)
      const cut = { committing: new Set<number>(), consistentEndOffset: log.endOffset, endOffset: log.endOffset, leaderEpoch: 1, timeMs: 1 }
      const batches: Buffer[] = []
      for await (const chunk of withEndedTransactions(readLog(store, log, damage), cut))
        for (let p = 0; p < chunk.length; p += batch.batchSize(chunk, p)) batches.push(chunk.subarray(p, p + batch.batchSize(chunk, p)))
      const missing = damage?.parts.filter(isHole).flatMap(({ firstOffset, lastOffset }) => range(firstOffset, lastOffset + 1)) ?? []
      return { missing, batches, records: batches.filter(b => batch.recordCount(b, 0) > 0), aborted: damage?.aborted ?? [] }
    },
  }
}

/** The restored batches are exactly the written ones without the missing offsets. @returns these offsets */
async function missingOf(log: Awaited<ReturnType<typeof archived>>, written: readonly Buffer[]): Promise<number[]> {
  const { missing, records } = await log.read()
  expect(Buffer.concat(records).equals(Buffer.concat(written.filter(b => !missing.includes(batch.baseOffset(b, 0)))))).toBe(true)
  return missing
}

describe('batches', () => {
  const written = range(0, 4).map(offset => plain(offset))
  const size = written[0]!.length

  test('an intact log has no holes', async () => expect(await missingOf(await archived([written]), written)).toEqual([]))

  test('any flipped bit costs exactly its batch', async () => {
    const log = await archived([written])
    for (const bit of series(range(0, 8 * log.sizeBytes))) {
      await log.flip(bit)
      expect(await missingOf(log, written), `bit ${bit}`).toEqual([Math.floor(bit / 8 / size)])
    }
  })

  test('in a compacted log no flipped bit moves a record, and one in a record costs only its batch', async () => {
    const compacted = [0, 1, 3, 5, 6, 9].map(offset => plain(offset))
    const log = await archived([compacted])
    for (const bit of range(0, 8 * log.sizeBytes).filter(bit => (bit >> 3) % size < 24)) {
      await log.flip(bit)
      expect((await missingOf(log, compacted)).length).toBeGreaterThan(0)
    }
    await log.flip(8 * (2 * size + 70))
    expect(await missingOf(log, compacted)).toEqual([2, 3, 4])
  })

  test('an object that is cut off keeps its whole batches', async () => {
    const log = await archived([written])
    for (const length of range(0, log.sizeBytes)) {
      await log.cutAt(length)
      expect(await missingOf(log, written)).toEqual(range(Math.floor(length / size), 4))
    }
  })

  test('a missing object costs its offsets, and the log ends where it did', async () => {
    const log = await archived([written.slice(0, 1), written.slice(1, 2), written.slice(2)])
    await Promise.all([log.lose(0), log.lose(2)])
    expect(await missingOf(log, written)).toEqual([0, 2, 3])
    expect(batch.lastOffset((await log.read()).batches.at(-1)!, 0)).toBe(3)
  })

  test('the batches of another object are not taken', async () => {
    const log = await archived([written])
    await log.replace(Buffer.concat(range(0, 4).map(offset => plain(offset, Buffer.alloc(30, 'x')))))
    expect(await missingOf(log, written)).toEqual([0, 1, 2, 3])
  })

  test('batches in the value of a damaged record are not taken for records', async () => {
    const nested = [plain(0), plain(1, Buffer.concat([plain(1), plain(2)])), plain(2), plain(3)]
    const log = await archived([nested])
    for (const bit of range(8 * size, 8 * (size + 61))) {
      await log.flip(bit)
      expect(await missingOf(log, nested)).toEqual([1])
    }
  })

  test.each([1, 2])('damaged blocks of an encrypted segment cost the batches in them (offsets %i apart)', async step => {
    const large = range(0, 60).map(i => plain(i * step, Buffer.alloc(10_000 - 72, i)))
    expect(large[0]!.length).toBe(10_000)
    const log = await archived([large], { isEncrypted: true })
    const lostBatches = async () =>
      [...new Set((await missingOf(log, large)).filter(offset => offset % step === 0))].map(offset => offset / step)
    await log.flip(8 * (STORED_BLOCK_BYTES + 1000), 8 * (6 * STORED_BLOCK_BYTES + 20))
    expect(await lostBatches()).toEqual([...range(6, 14), ...range(39, 46)])
    await log.cutAt(8 * STORED_BLOCK_BYTES + 5)
    expect(await lostBatches()).toEqual(range(52, 60))
  })
})

describe('transactions', () => {
  /** `a` is a record of producer a, `a+` its commit, `a-` its abort, and `.` another record. Objects end at `|`. */
  function objectsOf(story: string): Buffer[][] {
    const sequences = new Map<number, number>()
    let offset = -1
    const batchOf = (word: string): Buffer => {
      const producer = { producerId: word.charCodeAt(0), producerEpoch: 0 }
      if (word === '.') return plain(++offset)
      if (word.length > 1)
        return markerAt(
          { ...producer, coordinatorEpoch: 0, committed: word[1] === '+' },
          { offset: ++offset, leaderEpoch: 0, timestamp: 1 },
        )
      const baseSequence = sequences.get(producer.producerId) ?? 0
      sequences.set(producer.producerId, baseSequence + 1)
      return plain(++offset, undefined, { ...producer, baseSequence, transactional: true })
    }
    return story.split('|').map(object => object.trim().split(' ').map(batchOf))
  }

  /** Returns the offsets that a `read_committed` consumer gets. No transaction may stay open. */
  function committedOf(batches: readonly Buffer[]): number[] {
    const [open, committed]: [Map<number, number[]>, number[]] = [new Map(), []]
    for (const b of batches) {
      const it = readProducerBatch(b, 0)
      if (it === undefined) committed.push(batch.baseOffset(b, 0))
      else if (it.type === 'data') open.set(it.producerId, [...(open.get(it.producerId) ?? []), it.baseOffset])
      else {
        if (!it.aborts) committed.push(...(open.get(it.producerId) ?? []))
        open.delete(it.producerId)
      }
    }
    expect(open.size).toBe(0)
    return committed.sort((a, b) => a - b)
  }

  test.each([
    ['a lost abort is not made a commit by the next one', 'a | a- | a a+', [2], [0]],
    ['a lost commit aborts, and the next transaction stays', 'a | a+ | a a+', [2], [0]],
    ['a commit right after a hole does not count for the records before it', 'a | a- a | a+', [], [0]],
    ['one lost offset ends many transactions', 'a b c . | b- | a+ b b+ c+', [3, 6], [0, 1, 2]],
    ['a transaction at the end of the log is aborted', '. a | a+', [0], [1]],
    ['transactions that end before a hole or begin after it stay', 'a a+ b b- | . | a a+ b b-', [0, 5], []],
    ['a transaction keeps its end if the sequences show that only its records are lost', 'a | a a | a a+', [0, 3], []],
    ['an aborted transaction stays so if its beginning is lost', '. | a | a a-', [0], []],
  ])('%s', async (_, story, committed, abortedFrom) => {
    const log = await archived(objectsOf(story), { kind: 'tail' })
    await log.lose(1)
    const { records, aborted } = await log.read()
    expect([committedOf(records), aborted.map(({ firstOffset }) => firstOffset)]).toEqual([committed, abortedFrom])
  })

  test('no flipped bit shows an aborted record, and one in a record costs no other record', async () => {
    const [written] = objectsOf('a b a a- . b a b+ a a+ b b-') as [Buffer[]]
    const [log, committed] = [await archived([written]), committedOf(written)]
    let position = 0
    for (const [offset, b] of written.entries()) {
      for (const at of range(0, b.length)) {
        await log.flip(8 * (position + at) + (at % 8))
        const found = committedOf((await log.read()).records)
        expect(committed).toEqual(expect.arrayContaining(found))
        const isLength = at >= 8 && at < 12
        if (!batch.isControl(b, 0) && !isLength) expect(found).toEqual(committed.filter(each => each !== offset))
      }
      position += b.length
    }
  })
})
