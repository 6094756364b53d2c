// The index is only a cache: a log must open with the contents of its segment files, whatever the index says. Each random history of a log
// is opened with all indexes that existed during it, with some of their keys, with keys of different times, and with an empty index.
import { describe, expect, test } from 'vitest'
import { type Disk, EnvError, type Kv } from '../../../src/env/env.ts'
import type { SeededRandom } from '../../../src/env/virtual/random.ts'
import type { TimestampedOffset } from '../../../src/log/reading/time-lookup.ts'
import { Catalog } from '../../../src/log/segments/catalog.ts'
import * as batch from '../../../src/protocol/batch.ts'
import type { DecodedRecord } from '../../../src/protocol/records.ts'
import { crc32c } from '../../../src/util/crc32c.ts'
import { seriesLength } from '../../series.ts'
import { batchOf, DIRECTORY, FOLDER, Lab, type LabOptions, TOPIC_ID } from '../lab.ts'

type Entries = readonly (readonly [key: Buffer, value: Buffer])[]

const NOON = 1_767_225_600_000
const PRODUCERS = [70, 71, 72]
const LIMITS = { mapBytes: 1 << 20, mapLoadFactor: 0.9, maxBytesPerSecond: Number.MAX_SAFE_INTEGER, leaveFreeBytes: 0 }
const STEPS = ['append', 'append', 'append', 'append', 'clean', 'cut', 'retain', 'restart', 'crash', 'loseDatabase'] as const

/** The results that must be the same after every open. */
interface View {
  readonly bounds: readonly [start: number, end: number]
  readonly records: readonly string[]
  readonly epochs: readonly { epoch: number; startOffset: number }[]
  readonly times: readonly (TimestampedOffset | undefined)[]
}

class History {
  readonly #lab: Lab
  readonly #random: SeededRandom
  readonly #compacts: boolean
  readonly indexes: Entries[] = []
  /** The files are compacted up to this offset. The log itself may forget that in a crash. */
  cleanedTo = 0
  /** True after a cut below the high watermark of a compaction, which may have removed what is now a producer's last batch. */
  hasLostCommitted = false
  #highWatermark = 0
  #epoch = 0
  #sequences = PRODUCERS.map(() => 0)

  constructor(lab: Lab, o: { compacts: boolean }) {
    this.#lab = lab
    this.#compacts = o.compacts
    this.#random = lab.world.stream('history')
  }

  async play(steps: number): Promise<void> {
    await this.#lab.open()
    for (let i = 0; i < steps; i++) {
      await this[this.#random.pick(STEPS)]()
      await this.#lab.acked()
      this.indexes.push(entriesOf(this.#lab, 'index'))
      expect(this.#lab.failures).toEqual([])
    }
  }

  async append(): Promise<void> {
    for (let count = this.#random.integer(8); count >= 0; count--) {
      const records = Array.from({ length: 1 + this.#random.integer(4) }, () => ({
        key: Buffer.from(`key ${this.#random.integer(12)}`),
        value: this.#random.chance(0.1) ? null : this.#random.bytes(20 * this.#random.integer(8)),
        timestamp: NOON + this.#random.integer(100_000),
      }))
      const i = this.#random.integer(PRODUCERS.length + 1)
      const producer = i === PRODUCERS.length ? {} : { producerId: PRODUCERS[i]!, producerEpoch: 0, baseSequence: this.#sequences[i]! }
      expect(this.#lab.append(records, { ...producer, leaderEpoch: this.#epoch })).toMatchObject({ ok: true, duplicate: false })
      if (i < PRODUCERS.length) this.#sequences[i]! += records.length
    }
  }

  async clean(): Promise<void> {
    if (!this.#compacts) return
    await this.#lab.acked()
    const { compaction, logEndOffset } = this.#lab.log
    this.#highWatermark = logEndOffset
    await compaction.clean({ ...LIMITS, highWatermark: logEndOffset })
    this.cleanedTo = Math.max(this.cleanedTo, compaction.dirtiness(logEndOffset).firstDirtyOffset)
  }

  async cut(): Promise<void> {
    if (this.#random.chance(0.5)) return
    const { log } = this.#lab
    await log.truncateTo(log.logEndOffset - this.#random.integer((log.logEndOffset - log.logStartOffset) / 2 + 1))
    this.hasLostCommitted ||= log.logEndOffset < this.#highWatermark
    this.cleanedTo = Math.min(this.cleanedTo, log.logEndOffset)
    this.#newLeader()
  }

  async retain(): Promise<void> {
    if (this.#random.chance(0.5)) return
    const { log } = this.#lab
    await log.setLogStartOffset(log.logStartOffset + this.#random.integer((log.writtenOffset - log.logStartOffset) / 2 + 1))
    await log.deleteExpiredSegments(log.writtenOffset, NOON)
  }

  async restart(): Promise<void> {
    await this.#lab.reopen()
    this.#newLeader()
  }

  async crash(): Promise<void> {
    await this.#lab.acked()
    await this.#lab.crash({ power: this.#random.chance(0.5) })
    this.#newLeader()
  }

  /** Replaces the index during the history too, so that later entries do not rely on earlier ones. */
  async loseDatabase(): Promise<void> {
    if (this.#random.chance(0.7)) return
    await this.#lab.close()
    await replace(this.#lab, 'index', this.#random.chance(0.5) ? [] : (this.#random.pick([...this.indexes, []]) as Entries))
    await this.#lab.open({ clean: this.#random.chance(0.5) })
    this.#newLeader()
  }

  #newLeader(): void {
    this.#epoch++
    const { producers } = this.#lab.log.producers
    this.#sequences = PRODUCERS.map(id => (producers.get(id)?.batches.at(-1)?.lastSequence ?? -1) + 1)
  }
}

function entriesOf(lab: Lab, name: string): Entries {
  return lab.world.host('a').storage.store(`${DIRECTORY}/${name}`).contents.range({})
}

async function replace(lab: Lab, name: string, entries: Entries): Promise<void> {
  const kv: Kv = await lab.env.kv.open(`${DIRECTORY}/${name}`)
  await kv.clear({ gte: Buffer.alloc(0), lt: Buffer.alloc(64, 0xff) })
  await kv.batch(
    entries.map(([key, value]) => ({ type: 'put', key, value })),
    { sync: true },
  )
  await kv.close()
}

async function viewOf(lab: Lab): Promise<View> {
  const { log } = lab
  const records = await lab.readAll(2000)
  const times = [0, 10_000, 40_000, 70_000, 99_000].map(after => log.offsetForTimestamp(NOON + after, log.logEndOffset))
  return {
    bounds: [log.logStartOffset, log.logEndOffset],
    records: records.map(({ offset, key, value, timestamp }) => `${offset} ${key} ${digest(value)} ${timestamp}`),
    epochs: log.epochs.entries,
    times: await Promise.all([...times, log.offsetOfMaxTimestamp(log.logEndOffset)]),
  }
}

async function filesOf(lab: Lab): Promise<Map<string, string>> {
  const files = new Map<string, string>()
  for (const name of await lab.segmentFiles().catch(() => []))
    files.set(name, (await lab.bytesOf(`${DIRECTORY}/logs/t-0/${name}`)).toString('hex'))
  return files
}

function digest(value: Buffer | null): string {
  return value === null ? 'null' : crc32c(value, 0, value.length).toString(16)
}

/** Indexes that might be found beside the present log. */
function variants(indexes: readonly Entries[], random: SeededRandom): { name: string; entries: Entries }[] {
  const last = indexes.at(-1)!
  const found = indexes
    .map((entries, i) => ({ name: `as after step ${i}`, entries }))
    .filter((_, i) => i > indexes.length - 3 || random.chance(0.5))
  for (const share of [0.1, 0.5, 0.9])
    found.push({ name: `without ${share} of its keys`, entries: last.filter(() => !random.chance(share)) })
  for (let i = 0; i < 6; i++) {
    const older = random.pick(indexes)
    const mixed = new Map(
      [...last, ...older.filter(() => random.chance(0.5))].map(([key, value]) => [key.toString('hex'), [key, value] as const]),
    )
    found.push({ name: `with older values and deleted keys (${i})`, entries: [...mixed.values()] })
  }
  return [...found, { name: 'empty', entries: [] }]
}

const SEEDS = Number(process.env['SEEDS'] ?? seriesLength(8))
const FIRST = Number(process.env['SEED'] ?? 1)
/** A crash loses the end of a compaction, which an older index still has. */
const FORGETFUL_SEED = 196_538_548

test.each([...Array.from({ length: SEEDS }, (_, i) => FIRST + i), FORGETFUL_SEED])(
  'a log opens with the contents of its files, whatever the index says (seed %i)',
  async seed => {
    const compacts = seed % 3 !== 0
    const config: LabOptions['config'] = {
      segmentBytes: [700, 1500, 4000][seed % 3]!,
      indexIntervalBytes: 200,
      cleanupPolicy: compacts ? ['compact', 'delete'] : ['delete'],
      retentionMs: -1,
    }
    const lab = new Lab(seed, { config, hotTailBytes: 0 })
    await lab.run(async () => {
      const history = new History(lab, { compacts })
      await history.play(24)
      const expected = await viewOf(lab)
      const known = new Map([...lab.log.producers.producers].map(([id, { batches }]) => [id, batches.at(-1)!]))
      const firstDirtyOffset = Math.max(history.cleanedTo, lab.log.logStartOffset)
      await lab.close()
      const files = await filesOf(lab)
      const meta = entriesOf(lab, 'meta')
      history.indexes.push(entriesOf(lab, 'index'))
      const firstBase = Number([...files.keys()][0]?.slice(0, 20) ?? 0)
      for (const { name, entries } of variants(history.indexes, lab.world.stream('variants'))) {
        for (const clean of lab.world.stream('variants').chance(0.5) ? [true] : [true, false]) {
          const text = `${name}, after ${clean ? 'an orderly close' : 'a crash'}`
          await replace(lab, 'index', entries)
          await replace(lab, 'meta', meta)
          const log = await lab.open({ clean })
          expect(files.size === 0 ? ['new', 'clean'] : ['clean'], text).toContain(lab.verdict)
          expect(await viewOf(lab), text).toEqual(expected)
          expect(log.compaction.dirtiness(log.logEndOffset).firstDirtyOffset, text).toBeLessThanOrEqual(firstDirtyOffset)
          for (const [id, { timestamp: _, ...last }] of known) {
            if (history.hasLostCommitted && last.lastOffset < history.cleanedTo) continue
            const found = log.producers.producers.get(id)?.batches.at(-1)
            if (last.lastOffset >= firstBase) expect(found, text).toMatchObject(last)
            else expect([undefined, last.lastSequence], text).toContain(found?.lastSequence)
          }
          await lab.close()
          expect(await filesOf(lab), text).toEqual(files)
          expect(lab.failures, text).toEqual([])
        }
      }
    })
  },
  120_000,
)

/** Appends single batches until there are four segments. */
async function fourSegments(lab: Lab): Promise<void> {
  await lab.open()
  for (let i = 0; i < 12; i++) {
    lab.append([`value ${i}`], { producerId: 70, producerEpoch: 0, baseSequence: i })
    await lab.acked()
  }
  expect(lab.log.segments.length).toBeGreaterThanOrEqual(4)
}

/** The same entries in the format of the first release. */
function asOfFirstRelease(entries: Entries): Entries {
  return entries.map(([key, value]) => {
    const kind = String.fromCharCode(key[0]!)
    if (kind === 'p') return [key, value.subarray(9)]
    if (kind === 'x') return [key, Buffer.concat([Buffer.of(1), value.subarray(17)])]
    if (kind === 'c' || kind === 's') return [key, Buffer.concat([Buffer.of(1), value.subarray(17, -16)])]
    return kind === 'd' ? [key, Buffer.concat([Buffer.of(1), value.subarray(17)])] : [key, value]
  })
}

const EDITION_KEY = /^log\/.{20}[fku]$/s

describe('a directory of the first release', () => {
  const small = { config: { segmentBytes: 300, indexIntervalBytes: 100 } }

  async function released(lab: Lab): Promise<void> {
    await fourSegments(lab)
    await lab.close()
    await replace(lab, 'index', asOfFirstRelease(entriesOf(lab, 'index')))
    const meta = entriesOf(lab, 'meta').filter(([key]) => !EDITION_KEY.test(key.toString('latin1')))
    expect(meta.length).toBeLessThan(entriesOf(lab, 'meta').length)
    await replace(lab, 'meta', meta)
  }

  test.each([true, false])('opens completely, and later opens read no segments (clean: %s)', async clean => {
    const lab = new Lab(1, small)
    await lab.run(async () => {
      await released(lab)
      const opened: string[] = []
      lab.watch = disk =>
        new Proxy(disk, {
          get(_, name: keyof Disk) {
            return (path: string, ...more: never[]) => {
              if (name === 'open') opened.push(path)
              return (disk[name] as (path: string, ...more: never[]) => unknown)(path, ...more)
            }
          },
        })
      for (const [i, isRead] of [!clean, false, false].entries()) {
        opened.length = 0
        await lab.open({ clean: clean || i > 0 })
        expect([lab.verdict, lab.log.logEndOffset]).toEqual(['clean', 12])
        expect(
          opened.some(path => path.endsWith('.log')),
          `opening ${i}`,
        ).toBe(isRead)
        expect(lab.log.producers.producers.get(70)?.batches.at(-1)).toMatchObject({ lastSequence: 11, baseOffset: 11 })
        expect(await lab.readAll()).toHaveLength(12)
        await lab.close()
      }
    })
  })

  test.each([true, false])('whose index is older than a compaction is read, not truncated (clean: %s)', async clean => {
    const lab = new Lab(2, { config: { ...small.config, cleanupPolicy: ['compact'] } })
    await lab.run(async () => {
      const { before, records } = await compacted(lab)
      await replace(lab, 'index', asOfFirstRelease(before))
      await replace(
        lab,
        'meta',
        entriesOf(lab, 'meta').filter(([key]) => !EDITION_KEY.test(key.toString('latin1'))),
      )
      await lab.open({ clean })
      expect([lab.verdict, lab.log.logEndOffset]).toEqual(['clean', 40])
      expect(await lab.readAll()).toEqual(records)
    })
  })

  test('whose log is deleted while the index refuses writes leaves no data for a new log of the same name', async () => {
    const lab = new Lab(3)
    await lab.run(async () => {
      await lab.open()
      lab.append(['a'])
      await lab.acked()
      await lab.log.truncateFullyAndStartAt(7)
      await lab.close()
      await replace(lab, 'index', asOfFirstRelease(entriesOf(lab, 'index')))
      const meta = entriesOf(lab, 'meta').filter(([key]) => !EDITION_KEY.test(key.toString('latin1')))
      await replace(lab, 'meta', meta)
      await lab.open({ clean: true })
      expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['clean', 7, 7])
      lab.world.host('a').storage.failNext({ operation: 'batch', path: '/index', code: 'ENOSPC', count: 100 })
      await lab.store.deletePartition(TOPIC_ID, 0)
      await lab.reopen()
      expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['new', 0, 0])
      expect(lab.failures).toEqual([])
    })
  })
})

/** A closed log, and its index from before its only compaction. */
async function compacted(lab: Lab): Promise<{ before: Entries; records: readonly DecodedRecord[] }> {
  await lab.open()
  for (let i = 0; i < 40; i++) lab.append([{ key: Buffer.from(`key ${i % 3}`), value: Buffer.from(`value ${i}`), timestamp: NOON + i }])
  await lab.acked()
  await lab.reopen()
  const before = entriesOf(lab, 'index')
  expect((await lab.log.compaction.clean({ ...LIMITS, highWatermark: 40 })).outcome).toBe('done')
  const records = await lab.readAll()
  expect(records.length).toBeLessThan(20)
  await lab.close()
  return { before, records }
}

test('a log truncated below the end of a compaction is emptied, even if the index does not have that compaction', async () => {
  const lab = new Lab(3, { config: { segmentBytes: 300, cleanupPolicy: ['compact'] } })
  await lab.run(async () => {
    const { before } = await compacted(lab)
    await replace(lab, 'index', before)
    await lab.open({ clean: true })
    await lab.log.truncateTo(5)
    expect([lab.log.logStartOffset, lab.log.logEndOffset]).toEqual([0, 0])
  })
})

test("compaction keeps a producer's last committed batch, because a later one may be truncated", async () => {
  const lab = new Lab(3, { config: { segmentBytes: 300, cleanupPolicy: ['compact'] } })
  const records = [{ key: Buffer.from('key'), value: Buffer.from('value'), timestamp: NOON }]
  await lab.run(async () => {
    await lab.open()
    for (const baseSequence of [0, 1]) lab.append(records, { producerId: 70, producerEpoch: 0, baseSequence })
    for (let i = 0; i < 20; i++) lab.append(records)
    lab.append(records, { producerId: 70, producerEpoch: 0, baseSequence: 2 })
    await lab.acked()
    await lab.reopen()
    await lab.log.compaction.clean({ ...LIMITS, highWatermark: 22 })
    await lab.log.truncateTo(22)
    await lab.close()
    await replace(lab, 'index', [])
    await lab.open({ clean: true })
    expect(lab.log.producers.producers.get(70)?.batches.at(-1)).toMatchObject({ lastSequence: 1 })
  })
})

test('a follower whose log starts in the middle of a batch still has it, even if the index describes an empty log', async () => {
  const lab = new Lab(4)
  await lab.run(async () => {
    await lab.open()
    lab.append(['a'])
    await lab.acked()
    await lab.log.truncateFullyAndStartAt(7)
    await lab.reopen()
    const before = entriesOf(lab, 'index')
    const sent = batchOf([...'abcdefg'])
    batch.setBaseOffset(sent, 0, 3)
    batch.setLeaderEpoch(sent, 0, 1)
    lab.log.appendAsFollower(sent)
    await lab.acked()
    await lab.close()
    await replace(lab, 'index', before)
    await lab.open({ clean: true })
    expect([lab.verdict, lab.log.logStartOffset, lab.log.logEndOffset]).toEqual(['clean', 7, 10])
  })
})

test('damage in bytes flushed before a truncation is set aside, not taken for a torn end, even if the index is lost', async () => {
  const lab = new Lab(5)
  await lab.run(async () => {
    await lab.open()
    for (const value of ['a', 'b', 'c']) lab.append([value])
    await lab.acked()
    await lab.log.truncateTo(2)
    lab.world.crash('a', { power: false })
    lab.world.restart('a')
    await replace(lab, 'index', [])
    await lab.damage(`${DIRECTORY}/logs/t-0/00000000000000000000.log`, bytes => {
      bytes[bytes.length - 1]! ^= 1
      return bytes
    })
    await lab.open()
    expect([lab.verdict, lab.log.logEndOffset, (await lab.setAside()).length]).toEqual(['corrupt', 1, 1])
  })
})

test.each(['ENOSPC', 'EDQUOT', 'ECORRUPT'] as const)(
  'a close is orderly even if writes to the index fail (%s): later damage is set aside, not taken for a torn end',
  async code => {
    const lab = new Lab(7)
    await lab.run(async () => {
      await lab.open()
      for (const value of ['a', 'b', 'c']) lab.append([value])
      await lab.acked()
      lab.world.host('a').storage.failNext({ operation: 'batch', path: '/index', code, count: 100 })
      await lab.close()
      expect(lab.failures).toEqual([])
      lab.world.host('a').storage.heal()
      await lab.damage(`${FOLDER}/00000000000000000000.log`, bytes => {
        bytes[bytes.length - 1]! ^= 1
        return bytes
      })
      await lab.open({ clean: true })
      expect([lab.verdict, lab.log.logEndOffset, (await lab.setAside()).length]).toEqual(['corrupt', 2, 1])
    })
  },
)

test('a close during which the disk fails is not clean', async () => {
  const lab = new Lab(8)
  await lab.run(async () => {
    await lab.open()
    lab.world.host('a').storage.failNext({ operation: 'batch', path: '/index', code: 'EIO' })
    await expect(lab.close()).rejects.toMatchObject({ code: 'EIO' })
  })
})

test.each(['ECORRUPT', 'EIO'] as const)('an index that cannot be opened (%s) is set aside, and the logs are read', async code => {
  const lab = new Lab(6)
  await lab.run(async () => {
    await lab.open()
    lab.append(['a'])
    await lab.close()
    lab.world.host('a').storage.failNext({ operation: 'openStore', path: `${DIRECTORY}/index`, code })
    await lab.open({ clean: true })
    expect([lab.verdict, lab.log.logEndOffset]).toEqual(['clean', 1])
    expect((await lab.env.disk.list(DIRECTORY)).map(({ name }) => name)).toContain('index.damaged-1')
  })
})

test('a damaged index behaves like an empty one', async () => {
  const damaged = {
    // biome-ignore lint/correctness/useYield: it fails before the first one
    async *entries() {
      throw new EnvError('ECORRUPT', 'a block is damaged')
    },
    clear: () => Promise.reject(new EnvError('EIO', 'a table is empty')),
  }
  const catalog = new Catalog(damaged as unknown as Kv, Buffer.alloc(20))
  expect((await catalog.loadIndex(0, 1000, catalog.edition)).count).toBe(0)
  expect(await catalog.loadProducerState(10)).toBeUndefined()
  expect(await catalog.deletePages(0)).toEqual([])
  await catalog.clear()
})
