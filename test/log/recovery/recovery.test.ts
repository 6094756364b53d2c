// Verdicts (docs/internals/ARCHITECTURE.md, rule 3): how a damaged file is classified, what is truncated and what is kept.
import { describe, expect, test } from 'vitest'
import type { EnvError, KvStore } from '../../../src/env/env.ts'
import { EnvError as DoorError } from '../../../src/env/env.ts'
import type { Fault, SimStorage } from '../../../src/env/virtual/storage.ts'
import { DurableState, loadDurableStates, logId } from '../../../src/log/directory/durable-state.ts'
import { listIfThere } from '../../../src/log/directory/set-aside.ts'
import { LogStore } from '../../../src/log/log-store.ts'
import { Catalog } from '../../../src/log/segments/catalog.ts'
import { DIRECTORY, FOLDER, Lab, recordOf, TOPIC_ID, values } from '../lab.ts'

const FIRST = `${FOLDER}/00000000000000000000.log`

/** Twenty batches of 0.5 MiB, which is more than can be unflushed. */
async function appendLarge(lab: Lab): Promise<void> {
  for (let i = 0; i < 20; i++) {
    lab.append([recordOf(Buffer.alloc(512 * 1024, i))])
    await lab.acked()
  }
}

async function loseIndex(lab: Lab): Promise<void> {
  lab.world.crash('a', { power: false })
  lab.world.restart('a')
  await lab.env.disk.remove(`${DIRECTORY}/index`)
}

/** Removes the epochs from `meta`, as if a power cut had come before they were stored. */
async function forgetEpochs(lab: Lab): Promise<void> {
  const meta = await lab.env.kv.open(`${DIRECTORY}/meta`)
  const id = logId(TOPIC_ID, 0)
  const [state] = (await loadDurableStates(meta, id)).values()
  await new DurableState(meta, id).changeEpochs(
    [],
    state!.epochs.map(({ epoch }) => epoch),
  )
  await meta.close()
}

describe('a torn tail', () => {
  const tails: readonly [name: string, kept: number, change: (bytes: Buffer, lastStart: number) => Buffer][] = [
    ['no change', 3, bytes => bytes],
    ['20,000 zeros', 3, bytes => Buffer.concat([bytes, Buffer.alloc(20_000)])],
    ['one zero', 3, bytes => Buffer.concat([bytes, Buffer.alloc(1)])],
    ['60 zeros', 3, bytes => Buffer.concat([bytes, Buffer.alloc(60)])],
    ['garbage', 3, bytes => Buffer.concat([bytes, Buffer.alloc(5000, 0xa7)])],
    ['half a header', 3, bytes => Buffer.concat([bytes, bytes.subarray(0, 30)])],
    ['a header alone', 3, bytes => Buffer.concat([bytes, bytes.subarray(0, 61)])],
    ['a repeated batch', 3, (bytes, last) => Buffer.concat([bytes, bytes.subarray(last)])],
    ['a batch without its last byte', 2, bytes => bytes.subarray(0, bytes.length - 1)],
    ['half a batch', 2, (bytes, last) => bytes.subarray(0, last + 40)],
    ['one flipped bit in the last byte', 2, bytes => flip(bytes, bytes.length - 1)],
    ['one flipped bit in the length', 2, (bytes, last) => flip(bytes, last + 11)],
    ['one flipped bit in the base offset', 2, (bytes, last) => flip(bytes, last + 7)],
    ['one flipped bit in the magic', 2, (bytes, last) => flip(bytes, last + 16)],
    ['zeros in place of the last batch', 2, (bytes, last) => Buffer.concat([bytes.subarray(0, last), Buffer.alloc(bytes.length - last)])],
    ['zeros in place of the second batch, followed by the third', 1, (bytes, last) => bytes.fill(0, last / 2, last)],
    ['only zeros', 0, bytes => bytes.fill(0)],
  ]

  /** These may have been acknowledged before they were damaged. */
  const DOUBTFUL = /repeated|flipped|followed by/

  test.each(tails)('%s: the log is truncated at the exact byte and has %i batches left', async (name, kept, change) => {
    const lab = new Lab(1)
    await lab.run(async () => {
      await lab.open()
      for (const value of ['aaa', 'bbb', 'ccc']) {
        lab.append([value])
        await lab.acked()
      }
      const whole = await lab.bytesOf(FIRST)
      const batchBytes = whole.length / 3
      await loseIndex(lab)
      await lab.damage(FIRST, bytes => change(bytes, 2 * batchBytes))
      const rest = (await lab.bytesOf(FIRST)).subarray(kept * batchBytes)
      await lab.open()
      expect(lab.verdict).toBe(name === 'no change' ? 'clean' : 'torn')
      expect(lab.log.logEndOffset).toBe(kept)
      expect(values(await lab.readAll())).toEqual(['aaa', 'bbb', 'ccc'].slice(0, kept))
      if (kept > 0) expect(await lab.bytesOf(FIRST)).toEqual(whole.subarray(0, kept * batchBytes))
      expect(await Promise.all((await lab.setAside()).map(path => lab.bytesOf(path)))).toEqual(DOUBTFUL.test(name) ? [rest] : [])
      expect(lab.loose).toBe(DOUBTFUL.test(name))
      expect(lab.append(['ddd'])).toMatchObject({ ok: true, baseOffset: kept })
      await lab.acked()
      await lab.crash({ power: true })
      expect(values(await lab.readAll())).toEqual([...['aaa', 'bbb', 'ccc'].slice(0, kept), 'ddd'])
    })
  })

  test('is set aside together with the segments after it', async () => {
    const lab = new Lab(2, { config: { segmentBytes: 400 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 20; i++) lab.append([`value ${i}`])
      await lab.acked()
      const names = await lab.segmentFiles()
      expect(names.length).toBeGreaterThan(3)
      await loseIndex(lab)
      await lab.damage(`${FOLDER}/${names[1]}`, bytes => flip(bytes, 100))
      await lab.open()
      expect(lab.verdict).toBe('torn')
      expect(await lab.segmentFiles()).toEqual(names.slice(0, lab.log.segments.length))
      expect((await lab.setAside()).map(path => path.split('/').at(-1))).toEqual(expect.arrayContaining(names.slice(2)))
      expect(values(await lab.readAll())).toEqual(Array.from({ length: lab.log.logEndOffset }, (_, i) => `value ${i}`))
    })
  })

  test('is suspected of a loss until the replica has caught up, also if no record follows', async () => {
    const lab = new Lab(3)
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.acked()
      await loseIndex(lab)
      await lab.damage(FIRST, bytes => flip(bytes, bytes.length - 2))
      await lab.open()
      await lab.reopen()
      expect(lab.loose).toBe(true)
      lab.log.markUncompared(false)
      await lab.reopen()
      expect(lab.loose).toBe(false)
    })
  })

  test('may be longer than the limit of unflushed bytes if unflushed records were acknowledged', async () => {
    const lab = new Lab(3, { config: { flushMessages: 1000 } })
    await lab.run(async () => {
      await lab.open()
      await appendLarge(lab)
      await loseIndex(lab)
      await lab.damage(FIRST, bytes => flip(bytes, 600 * 1024))
      await lab.open()
      expect([lab.verdict, lab.loose, lab.log.logEndOffset]).toEqual(['torn', true, 1])
    })
  })
})

describe('corruption', () => {
  test('further from the end than any unflushed byte is set aside, and the log stays corrupt until the damage is accepted', async () => {
    const lab = new Lab(4)
    await lab.run(async () => {
      await lab.open()
      await appendLarge(lab)
      await loseIndex(lab)
      const position = (await lab.bytesOf(FIRST)).length / 20
      let damaged = Buffer.alloc(0)
      await lab.damage(FIRST, bytes => (damaged = flip(bytes, position + 1000) as Buffer<ArrayBuffer>))
      await lab.open()
      expect([lab.verdict, lab.loose, lab.log.logEndOffset]).toEqual(['corrupt', false, 1])
      const [kept] = await lab.setAside()
      expect(kept).toBe(`data/logs/set-aside/1/t-0/00000000000000000000.log.from-${position}`)
      expect((await lab.bytesOf(kept!)).equals(damaged.subarray(position))).toBe(true)

      await lab.crash({ power: true })
      expect(lab.verdict).toBe('corrupt')
      await lab.reopen()
      expect(lab.verdict).toBe('corrupt')
      await lab.log.acceptDamage()
      await lab.reopen()
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['clean', 1])
    })
  })

  test('includes any damage before the checkpoint, however near the end', async () => {
    const lab = new Lab(5)
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.acked()
      lab.append(['b'])
      await lab.acked()
      await lab.reopen()
      const size = (await lab.bytesOf(FIRST)).length
      lab.world.crash('a', { power: false })
      lab.world.restart('a')
      await lab.damage(FIRST, bytes => bytes.subarray(0, size - 1))
      await lab.open()
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', 1])
      expect((await lab.bytesOf((await lab.setAside())[0]!)).length).toBe(size / 2 - 1)
    })
  })

  test.each(['shorter', 'longer'])('includes a file that is %s than at its orderly close', async change => {
    const lab = new Lab(6)
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      lab.append(['b'])
      await lab.acked()
      await lab.close()
      await lab.damage(FIRST, bytes =>
        change === 'shorter' ? bytes.subarray(0, bytes.length - 1) : Buffer.concat([bytes, Buffer.alloc(9)]),
      )
      await lab.open({ clean: true })
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', change === 'shorter' ? 1 : 2])
    })
  })

  /** Batches 0…5 have the epochs 1 1 1 4 4 4. */
  const epochFlips: readonly [what: string, index: number, bit: number, known: boolean, kept: number][] = [
    ['later than any epoch of the partition', 5, 30, true, 5],
    ['negative', 1, 31, true, 1],
    ['earlier than that of the batch before it', 4, 2, true, 4],
    ['later than that of the next batch', 1, 2, false, 1],
    ['later than that of the next batch, in a new epoch', 4, 0, false, 4],
  ]

  test.each(epochFlips)('a batch whose leader epoch is %s is damaged', async (_, index, bit, known, kept) => {
    const lab = new Lab(10)
    lab.leaderEpoch = 6
    await lab.run(async () => {
      await lab.open()
      for (const leaderEpoch of [1, 1, 1, 4, 4, 4]) lab.append(['a record'], { leaderEpoch })
      await lab.acked()
      await loseIndex(lab)
      await lab.damage(FIRST, bytes => {
        const at = (bytes.length / 6) * index + 12
        bytes.writeInt32BE(bytes.readInt32BE(at) ^ (1 << bit), at)
        return bytes
      })
      if (!known) await forgetEpochs(lab)
      await lab.open()
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['torn', kept])
      await lab.log.beginEpoch(7)
    })
  })

  test('a missing first segment is corruption', async () => {
    const lab = new Lab(8, { config: { segmentBytes: 400 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 20; i++) lab.append([`value ${i}`])
      await lab.acked()
      const [first, second] = await lab.segmentFiles()
      await loseIndex(lab)
      await lab.env.disk.remove(`${FOLDER}/${first}`)
      await lab.open()
      expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['corrupt', Number(second!.slice(0, 20)), 20])
    })
  })

  test('a missing segment in the middle is corruption, and the segments after it are set aside', async () => {
    const lab = new Lab(9, { config: { segmentBytes: 400 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 20; i++) lab.append([`value ${i}`])
      await lab.acked()
      const names = await lab.segmentFiles()
      await lab.close()
      await lab.env.disk.remove(`${FOLDER}/${names[1]}`)
      await lab.open({ clean: false })
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', Number(names[1]!.slice(0, 20))])
      expect((await lab.setAside()).map(path => path.split('/').at(-1))).toEqual(expect.arrayContaining(names.slice(3)))
    })
  })
})

describe('after an open that failed on a full disk, the next one', () => {
  const refusals: readonly [doing: string, fault: Fault][] = [
    ['wrote metadata', { operation: 'batch', path: 'meta', code: 'ENOSPC' }],
    ['truncated the file', { operation: 'truncate', path: 't-0', code: 'EDQUOT' }],
  ]

  test.each(refusals)('recognises a torn log as torn, if the first one failed when it %s', async (_, fault) => {
    const lab = new Lab(14, { config: { flushMessages: 1000 } })
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.acked()
      lab.world.crash('a', { power: false })
      lab.world.restart('a')
      await lab.damage(FIRST, bytes => Buffer.concat([bytes, Buffer.alloc(9)]))
      await lab.openStore({ clean: false })
      lab.world.host('a').storage.failNext(fault)
      await expect(lab.openLog()).rejects.toMatchObject({ code: fault.code, isDamaged: false, loose: true })
      await lab.openLogAgain()
      expect([lab.verdict, lab.loose, lab.log.logEndOffset]).toEqual(['torn', true, 1])
      expect(await lab.setAside()).toEqual([])
    })
  })

  test('still reports the damage that the first one found but could not record', async () => {
    const lab = new Lab(15)
    await lab.run(async () => {
      await flushedAndDamaged(lab)
      lab.world.host('a').storage.failNext({ operation: 'batch', path: 'meta', code: 'ENOSPC' })
      await expect(lab.openLog()).rejects.toMatchObject({ code: 'ENOSPC', isDamaged: true })
      await lab.openLogAgain()
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', 1])
      expect(await lab.setAside()).toHaveLength(1)
    })
  })

  test.each(['an orderly close', 'the index'])(
    'still knows from %s which bytes were flushed, and does not mistake damage there for a torn end',
    async source => {
      const lab = new Lab(16)
      await lab.run(async () => {
        await flushedAndDamaged(lab)
        if (source === 'an orderly close') {
          await lab.close()
          await lab.env.disk.remove(`${DIRECTORY}/index`)
          await lab.openStore({ clean: true })
        }
        // A folder inside the log's folder is moved away before the files are read.
        await lab.env.disk.makeDirectory(`${FOLDER}/strange`)
        lab.world.host('a').storage.failNext({ operation: 'makeDirectory', path: 'set-aside', code: 'ENOSPC' })
        await expect(lab.openLog()).rejects.toMatchObject({ code: 'ENOSPC', isDamaged: false })
        await lab.openLogAgain()
        expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', 1])
      })
    },
  )

  const shortages: readonly [when: string, limit: (storage: SimStorage) => void, code: string][] = [
    ['has no space', storage => void (storage.full = 'files'), 'ENOSPC'],
    ['refuses new files', storage => void (storage.full = storage.hasQuota = true), 'EDQUOT'],
    ['refuses the bytes', storage => storage.failNext({ operation: 'write', path: 'set-aside', code: 'ENOSPC', count: 3 }), 'ENOSPC'],
    [
      'refuses a folder',
      storage => storage.failNext({ operation: 'makeDirectory', path: 'set-aside', code: 'EDQUOT', count: 3 }),
      'EDQUOT',
    ],
  ]

  test.each(shortages)('leaves nothing in set-aside and the damaged bytes in the log while the disk %s', async (_, limit, code) => {
    const lab = new Lab(17)
    await lab.run(async () => {
      await flushedAndDamaged(lab)
      // The damage is already known, so that `meta` needs no space.
      lab.world.host('a').storage.failNext({ operation: 'makeDirectory', path: 'set-aside', code: 'ENOSPC' })
      await expect(lab.openLog()).rejects.toMatchObject({ code: 'ENOSPC', isDamaged: true })
      const damaged = await lab.bytesOf(FIRST)
      limit(lab.world.host('a').storage)
      for (let i = 0; i < 3; i++) {
        await expect(lab.openLogAgain()).rejects.toMatchObject({ code, isDamaged: true })
        expect(await listIfThere(lab.env.disk, `${DIRECTORY}/logs/set-aside`)).toEqual([])
        expect(await lab.bytesOf(FIRST)).toEqual(damaged)
      }
      lab.world.host('a').storage.heal()
      await lab.openLogAgain()
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['corrupt', 1])
      expect(await lab.setAside()).toHaveLength(1)
    })
  })

  /** Writes two records and removes the last byte of the second, which the index has as flushed. */
  async function flushedAndDamaged(lab: Lab): Promise<void> {
    await lab.open()
    for (const value of ['a', 'b']) {
      lab.append([value])
      await lab.acked()
    }
    await lab.close()
    await lab.damage(FIRST, bytes => bytes.subarray(0, bytes.length - 1))
    await lab.openStore({ clean: false })
  }
})

describe('the index database', () => {
  test.each([true, false])('is rebuilt when lost, with the same results of reads and lookups (clean: %s)', async clean => {
    const lab = new Lab(10, { config: { segmentBytes: 4000, indexIntervalBytes: 500 }, hotTailBytes: 0 })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 100; i++) lab.append([recordOf(`value ${i}`, 1000 + i)], { producerId: 3, producerEpoch: 0, baseSequence: i })
      await lab.acked()
      await lab.close()
      await lab.env.disk.remove(`${DIRECTORY}/index`)
      await lab.open({ clean })
      expect(lab.verdict).toBe('clean')
      expect(values(await lab.readAll(300))).toEqual(Array.from({ length: 100 }, (_, i) => `value ${i}`))
      expect(await lab.log.offsetForTimestamp(1050, 100)).toMatchObject({ offset: 50 })
      expect(lab.append(['again'], { producerId: 3, producerEpoch: 0, baseSequence: 99 })).toMatchObject({
        duplicate: true,
        baseOffset: 99,
      })
    })
  })

  test('is set aside when damaged, and a new one is created', async () => {
    const lab = new Lab(11)
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.acked()
      await lab.store.close()
      let opened = 0
      const kv: KvStore = {
        open: path => (opened++ === 0 ? Promise.reject(new DoorError('ECORRUPT', 'checksum mismatch')) : lab.env.kv.open(path)),
      }
      lab.store = await LogStore.open(
        { ...lab.env, kv },
        { directory: DIRECTORY, meta: lab.meta, clean: true, fail: error => void lab.failures.push(error) },
      )
      await lab.openLog()
      expect(lab.verdict).toBe('clean')
      expect(values(await lab.readAll())).toEqual(['a'])
      const names = (await lab.env.disk.list(DIRECTORY)).map(({ name }) => name)
      expect(names).toEqual(expect.arrayContaining(['index', 'index.damaged-1']))
    })
  })

  test('is not changed when locked', async () => {
    const lab = new Lab(12)
    await lab.run(async () => {
      await lab.open()
      const again = LogStore.open(lab.env, { directory: DIRECTORY, meta: lab.meta, clean: true, fail: () => {} })
      await expect(again).rejects.toMatchObject({ code: 'ELOCKED' } satisfies Partial<EnvError>)
    })
  })
})

describe('identity', () => {
  test('a folder with the same name but another topic id is set aside, and its records are not read', async () => {
    const lab = new Lab(13)
    await lab.run(async () => {
      await lab.open()
      lab.append(['old'])
      await lab.acked()
      await lab.close()
      await lab.openStore({ clean: true })
      const other = `B${TOPIC_ID.slice(1)}`
      await lab.openLog(other)
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['new', 0])
      lab.append(['new'])
      await lab.acked()
      expect(values(await lab.readAll())).toEqual(['new'])
      expect(await lab.setAside()).toEqual([
        'data/logs/set-aside/1/t-0/00000000000000000000.log',
        'data/logs/set-aside/1/t-0/partition.metadata',
      ])
    })
  })

  test('a closed segment that is shorter than the index says is corrupt', async () => {
    const lab = new Lab(12, { config: { segmentBytes: 300 } })
    await lab.run(async () => {
      await lab.open()
      for (let i = 0; i < 6; i++) lab.append([`value ${i}`])
      await lab.acked()
      await lab.reopen()
      lab.world.crash('a', { power: false })
      lab.world.restart('a')
      await lab.damage(FIRST, bytes => bytes.subarray(0, bytes.length / 2))
      await lab.open({ clean: false })
      expect([lab.verdict, lab.log.logEndOffset < 4]).toEqual(['corrupt', true])
    })
  })

  test('producers are known even if the index lost a segment before the checkpoint', async () => {
    const lab = new Lab(11, { config: { segmentBytes: 300 } })
    await lab.run(async () => {
      await lab.open()
      for (let baseSequence = 0; baseSequence < 6; baseSequence++) {
        lab.append([`value ${baseSequence}`], { producerId: 7, producerEpoch: 0, baseSequence })
        await lab.acked()
      }
      const bases = lab.log.segments.map(({ baseOffset }) => baseOffset)
      expect(bases.at(-1)).toBeLessThan(5)
      await lab.close()
      const index = await lab.env.kv.open(`${DIRECTORY}/index`)
      const catalog = new Catalog(index, logId(TOPIC_ID, 0))
      await catalog.write([catalog.deleteSegment(bases.at(-2)!)], { sync: true })
      await index.close()
      await lab.open({ clean: false })
      expect(lab.append(['value 5'], { producerId: 7, producerEpoch: 0, baseSequence: 5 })).toMatchObject({ ok: true, duplicate: true })
    })
  })

  test('a kill before the file names are durable loses no acknowledged record', async () => {
    for (let seed = 0; seed < 40; seed++) {
      const lab = new Lab(seed)
      await lab.run(async () => {
        await lab.open()
        lab.append(['a'])
        await lab.until(() => lab.log.writtenOffset === 1)
        const acked = lab.log.ackableOffset
        await lab.crash({ power: false })
        expect(lab.log.logEndOffset).toBe(1)
        await lab.crash({ power: true })
        expect(lab.log.logEndOffset).toBe(1)
        expect(acked).toBeLessThanOrEqual(1)
      })
    }
  })
})

function flip(bytes: Buffer, position: number): Buffer {
  bytes[position] = bytes[position]! ^ 0x04
  return bytes
}
