// Random failures of brokers, disks and links, and random decisions of the controller. No acknowledged record is lost, logs are equal below
// the high watermark, the high watermark never moves back within an epoch, and in the end all replicas are in sync.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { SeededRandom } from '../../../src/env/virtual/random.ts'
import { NONE } from '../../../src/protocol/errors.ts'
import { seriesLength } from '../../series.ts'
import { ReplicationLab } from '../lab.ts'
import { IDS, RandomFailures } from './random-failures.ts'

const SEEDS = Number(process.env['SEEDS'] ?? seriesLength(24))
const FIRST_SEED = Number(process.env['SEED'] ?? 1)
const ROUNDS = 60

class Story {
  readonly lab: ReplicationLab
  readonly #random: SeededRandom
  /** Acknowledged values by offset. */
  readonly #acked = new Map<number, string>()
  readonly #highWatermarks = new Map<string, number>()
  readonly #failures: RandomFailures
  #count = 0

  constructor(seed: number) {
    this.lab = new ReplicationLab(seed, { minInsyncReplicas: 2, config: { segmentBytes: 600 } })
    this.#random = this.lab.world.stream('story')
    this.#failures = new RandomFailures(this.lab, this.#random)
    this.lab.world.afterEvent = () => this.#checkHighWatermarks()
  }

  async tell(): Promise<void> {
    const { lab } = this
    await lab.start()
    await lab.createTopic([IDS])
    for (let round = 0; round < ROUNDS; round++) {
      await this.#something()
      await sleep(lab.clock, this.#random.fraction() * 40)
      lab.check()
    }
    for (const id of IDS) this.#host(id).diskSlowness = 1
    await this.#failures.end()
    await lab.until(() => this.#freeDisks() && lab.state().isr.length === IDS.length, 60_000)
    await lab.settled()
    const leader = lab.replica(lab.state().leader)
    await lab.until(() => this.#freeDisks() && leader.log.refusal === undefined)
    const end = lab.append(leader, 'end')
    expect(await lab.acked(leader, end)).toBe(NONE)
    await lab.until(() => IDS.every(id => lab.replica(id).highWatermark === end))
    const expected = await lab.values(leader)
    for (const id of IDS) expect(await lab.values(lab.replica(id))).toEqual(expected)
    for (const [offset, value] of this.#acked) expect([offset, expected[offset]]).toEqual([offset, value])
    lab.check()
  }

  get acked(): number {
    return this.#acked.size
  }

  #something(): Promise<void> | void {
    const dice = this.#random.integer(30)
    if (dice < 11) return this.#append()
    if (dice === 11) return this.#crash()
    if (dice <= 14) return this.#failures.restartOne()
    if (dice === 15) return this.#random.chance(0.5) ? this.#failures.isolateOne() : this.#deafenOne()
    if (dice <= 17) return this.#failures.healOne()
    if (dice === 18) return this.#failures.electAnother()
    if (dice === 19) return this.#failures.loseMessages()
    const host = this.#host(this.#random.pick(IDS))
    if (dice <= 22) host.storage.failNext({ operation: 'write', path: '.log', code: 'ENOSPC' })
    else if (dice <= 24) host.diskSlowness = this.#random.pick([1, 5, 40])
    else if (dice === 25) this.#freeDisks()
    else if (dice <= 27) this.#beginEpoch()
    else return this.#moveAway()
  }

  #host(id: number) {
    return this.lab.world.host(`b${id}`)
  }

  #freeDisks(): boolean {
    for (const id of IDS) this.#host(id).storage.heal()
    for (const { replicas } of this.lab.brokers.values()) replicas.resume()
    return true
  }

  /** The same leader gets a new epoch. */
  #beginEpoch(): void {
    const { leader } = this.lab.state()
    if (leader !== -1) this.lab.change({ leader })
  }

  /** A replica is removed, and added again with an empty log. */
  async #moveAway(): Promise<void> {
    const { leader, isr, replicas } = this.lab.state()
    const id = this.#random.pick(IDS)
    const left = isr.filter(member => member !== id)
    if (leader === -1 || leader === id || left.length < 2) return
    this.lab.change({ replicas: replicas.filter(replica => replica !== id), isr: left, leader })
    this.#append()
    await sleep(this.lab.clock, this.#random.fraction() * 30)
    this.lab.change({ replicas: [...this.lab.state().replicas, id] })
  }

  #append(): void {
    const { lab } = this
    for (const [id, broker] of lab.brokers) {
      const replica = [...broker.replicas.all()][0]
      if (replica?.leader === undefined || replica.acksAllRefusal !== NONE || replica.log.refusal !== undefined) continue
      const value = `${this.#count++} by ${id} in ${replica.leader.leaderEpoch}`
      const end = lab.append(replica, value)
      void lab.acked(replica, end).then(errorCode => {
        if (errorCode !== NONE) return
        const before = this.#acked.get(end - 1)
        if (before !== undefined) throw new Error(`offset ${end - 1} acknowledged twice: ${before}, ${value}`)
        this.#acked.set(end - 1, value)
      })
    }
  }

  async #crash(): Promise<void> {
    const id = this.#failures.crashOne()
    if (id === undefined) return
    if (this.#random.chance(0.5)) await sleep(this.lab.clock, this.#random.fraction() * 200)
    this.#failures.leaves(id)
  }

  /** The broker gets changes of the metadata log late; everything else goes on. */
  async #deafenOne(): Promise<void> {
    const id = 1 + this.#random.integer(3)
    if (!this.#failures.isReachable(id)) return
    this.lab.deaf.add(id)
    if (this.#random.chance(0.7)) this.#failures.electAnother()
    for (let i = 0; i < 3; i++) {
      this.#append()
      await sleep(this.lab.clock, this.#random.fraction() * 50)
    }
    this.lab.deaf.delete(id)
    this.lab.broker(id).catchUp()
  }

  #checkHighWatermarks(): void {
    for (const [id, broker] of this.lab.brokers) {
      if (broker.replicas === undefined) continue
      for (const { leader } of broker.replicas.all()) {
        if (leader === undefined) continue
        const key = `${id} ${leader.leaderEpoch}`
        const before = this.#highWatermarks.get(key) ?? 0
        if (leader.highWatermark < before) throw new Error(`high watermark of ${key} went from ${before} to ${leader.highWatermark}`)
        this.#highWatermarks.set(key, leader.highWatermark)
      }
    }
  }
}

test.each(Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i))('nothing acknowledged is lost (seed %i)', async seed => {
  const story = new Story(seed)
  await story.lab.run(() => story.tell())
})
