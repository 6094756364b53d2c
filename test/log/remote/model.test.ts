// A log with tiered storage must answer as one that has all its records on the disk, whatever happens: random transactions, copies,
// local retention, deleted records, power cuts, lost indexes, and a follower that begins at the local start.
import { expect, test } from 'vitest'
import type { SeededRandom } from '../../../src/env/virtual/random.ts'
import { encodeBatch } from '../../../src/protocol/records.ts'
import { encodeTxnMarker } from '../../../src/protocol/txn-marker.ts'
import { DIRECTORY, recordOf } from '../lab.ts'
import { readCommitted } from '../transactions/committed-reader.ts'
import { TieredLab } from './tiered-lab.ts'

const NOON = 1_767_225_600_000
const PRODUCERS = [11, 12, 13]
const STEPS = ['write', 'write', 'write', 'archive', 'archive', 'deleteRecords', 'crash', 'loseIndex', 'follow'] as const

interface Written {
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
  readonly producerId: number
  fate: 'open' | 'committed' | 'aborted' | 'marker'
}

class History {
  readonly #lab: TieredLab
  readonly #random: SeededRandom
  readonly #written: Written[] = []
  #startOffset = 0
  #leaderEpoch = 0
  readonly #sequences = new Map<number, number>()
  /** Then the log knows only the producers that have batches on the disk. */
  #hasLostIndex = false
  /** A follower has closed its segments at other offsets, and the lab copies only whole ones. */
  #copies = true
  remoteCount = 0

  constructor(lab: TieredLab) {
    this.#lab = lab
    this.#random = lab.world.stream('history')
  }

  async play(stepCount: number): Promise<void> {
    await this.#lab.open()
    for (let i = 0; i < stepCount; i++) {
      const step = this.#random.pick(STEPS)
      await this[step]()
      await this.#check(`step ${i} ${step}`)
    }
  }

  async write(): Promise<void> {
    const { log } = this.#lab
    if (this.#random.chance(0.3)) this.#leaderEpoch++
    for (let i = this.#random.integer(12); i >= 0; i--) {
      const producerId = this.#random.pick(PRODUCERS)
      const open = this.#written.filter(it => it.producerId === producerId && it.fate === 'open')
      const timestamp = NOON + this.#random.integer(1000)
      const own = { offset: log.logEndOffset, timestamp, leaderEpoch: this.#leaderEpoch, producerId }
      if (open.length > 0 && this.#random.chance(0.6)) this.#end(own, open)
      else this.#append(own)
    }
    await this.#lab.acked()
  }

  #append(own: Omit<Written, 'fate'>): void {
    const { offset, timestamp, producerId, leaderEpoch } = own
    const baseSequence = this.#sequences.get(producerId) ?? 0
    const records = [recordOf(`at ${offset}`, timestamp), recordOf(`at ${offset + 1}`, timestamp + 5)]
    const b = encodeBatch({ records, codec: 0, producerId, producerEpoch: 0, baseSequence, transactional: true })
    expect(this.#lab.log.appendAsLeader(b, { leaderEpoch, origin: 'client' })).toMatchObject({ ok: true, duplicate: false })
    this.#sequences.set(producerId, baseSequence + 2)
    this.#written.push({ ...own, fate: 'open' }, { ...own, offset: offset + 1, timestamp: timestamp + 5, fate: 'open' })
  }

  #end(own: Omit<Written, 'fate'>, open: readonly Written[]): void {
    const committed = this.#random.chance(0.5)
    const b = encodeTxnMarker({ producerId: own.producerId, producerEpoch: 0, coordinatorEpoch: 0, committed, timestamp: own.timestamp })
    expect(this.#lab.log.appendAsLeader(b, { leaderEpoch: own.leaderEpoch, origin: 'coordinator' }).ok).toBe(true)
    for (const record of open) record.fate = committed ? 'committed' : 'aborted'
    this.#written.push({ ...own, fate: 'marker' })
  }

  async archive(): Promise<void> {
    if (this.#copies) await this.#lab.copy()
    await this.#lab.expireLocal({ mayRoll: this.#random.chance(0.3) })
  }

  async deleteRecords(): Promise<void> {
    const { log } = this.#lab
    if (this.#copies) await this.#lab.copy()
    this.#startOffset = Math.min(this.#startOffset + this.#random.integer(8), this.#stableOffset)
    await log.setLogStartOffset(this.#startOffset)
    await log.deleteSegmentsBelowStart(Math.min(log.segments.at(-1)?.baseOffset ?? 0, this.#startOffset))
  }

  async crash(): Promise<void> {
    await (this.#random.chance(0.5) ? this.#lab.crash({ power: true }) : this.#lab.reopen())
  }

  async loseIndex(): Promise<void> {
    this.#hasLostIndex = true
    await this.#lab.close()
    await this.#lab.env.disk.remove(`${DIRECTORY}/index`)
    await this.#lab.open()
  }

  /** The log becomes a new follower of what it was. */
  async follow(): Promise<void> {
    const lab = this.#lab
    const start = await lab.log.tiers.localStart(-1)
    if (start === undefined) return
    const chunks: Buffer[] = []
    for (let offset = start.localStartOffset; offset < lab.log.logEndOffset;) {
      const slice = await lab.log.read({ offset, endOffset: lab.log.logEndOffset, maxBytes: 1 << 20, minOneBatch: true })
      chunks.push(...slice.chunks.map(chunk => Buffer.from(chunk)))
      offset = slice.nextOffset
    }
    const producersOf = () => [...lab.log.producers.producers].map(([id, it]) => [id, it.transactionFirstOffset, it.batches.at(-1)]).sort()
    const [producers, ends] = [producersOf(), lab.log.segments.map(({ endOffset }) => endOffset)]
    await lab.log.tiers.beginAt(start)
    if (this.#random.chance(0.5)) await lab.crash({ power: true })
    for (const chunk of chunks) lab.log.appendAsFollower(chunk)
    await lab.acked()
    if (!this.#hasLostIndex) expect(producersOf()).toEqual(producers)
    if (lab.log.segments.some(({ endOffset }, i) => endOffset !== ends[i])) this.#copies = false
  }

  get #stableOffset(): number {
    return this.#written.find(({ fate }) => fate === 'open')?.offset ?? this.#written.length
  }

  async #check(text: string): Promise<void> {
    const lab = this.#lab
    const { log } = lab
    const kept = this.#written.slice(this.#startOffset)
    expect([lab.failures, lab.world.failures, log.logStartOffset, log.logEndOffset], text).toEqual([
      [],
      [],
      this.#startOffset,
      this.#written.length,
    ])
    if (log.tiers.hasRemote) this.remoteCount++
    const from = this.#startOffset + this.#random.integer(kept.length + 1)
    const endOffset = this.#stableOffset
    const read = await readCommitted(log, { from, endOffset, maxBytes: this.#random.pick([1, 200, 5000]) })
    const committed = kept.filter(({ offset, fate }) => fate === 'committed' && offset >= from && offset < endOffset)
    expect(read, text).toEqual(committed.map(({ offset }) => ({ offset, value: `at ${offset}` })))
    expect(
      kept.map(({ offset }) => log.leaderEpochAt(offset)),
      text,
    ).toEqual(kept.map(({ leaderEpoch }) => leaderEpoch))

    const firstFrom = (least: number) =>
      kept.filter(({ timestamp }) => timestamp >= least).map(({ fate, producerId, ...found }) => found)[0]
    const timestamp = NOON + 700 + this.#random.integer(320)
    expect(await log.offsetForTimestamp(timestamp, log.logEndOffset), text).toEqual(firstFrom(timestamp))
    expect(await log.offsetOfMaxTimestamp(log.logEndOffset), text).toEqual(firstFrom(Math.max(...kept.map(it => it.timestamp))))
  }
}

test('a log with remote segments gives the same results as one without them', async () => {
  let remoteCount = 0
  for (let seed = 1; seed <= 8; seed++) {
    const lab = new TieredLab(seed, { cacheBytes: 300_000 })
    const history = new History(lab)
    await lab.run(() => history.play(40)).catch(error => Promise.reject(new Error(`seed ${seed}`, { cause: error })))
    remoteCount += history.remoteCount
  }
  expect(remoteCount).toBeGreaterThan(100)
})
