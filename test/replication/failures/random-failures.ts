// Failures of brokers and links at random, and the controller's answers to them. Two tests share them.
import { sleep } from '../../../src/env/env.ts'
import type { SeededRandom } from '../../../src/env/virtual/random.ts'
import type { ReplicationLab } from '../lab.ts'

export const IDS = [1, 2, 3]

export class RandomFailures {
  readonly #lab: ReplicationLab
  readonly #random: SeededRandom
  readonly #down = new Set<number>()
  readonly #isolated = new Set<number>()

  constructor(lab: ReplicationLab, random: SeededRandom) {
    this.#lab = lab
    this.#random = random
  }

  isDown(id: number): boolean {
    return this.#down.has(id)
  }

  isReachable(id: number): boolean {
    return !this.#down.has(id) && !this.#isolated.has(id)
  }

  /** Ends one of several running brokers. The controller does not know it yet: see `leaves`. */
  crashOne(): number | undefined {
    const up = IDS.filter(id => !this.#down.has(id))
    if (up.length < 2) return undefined
    const id = up[this.#random.integer(up.length)]!
    this.#down.add(id)
    this.#lab.crash(id, { power: this.#random.chance(0.5) })
    return id
  }

  /** The controller fences the broker. The last member stays in the ISR until it returns. */
  leaves(id: number): void {
    const { isr, leader } = this.#lab.state()
    const left = isr.filter(member => member !== id)
    if (left.length === 0) this.#lab.change({ leader: -1 })
    else if (leader === id) this.#lab.change({ isr: left, leader: this.#someAlive(left) })
    else if (isr.includes(id)) this.#lab.change({ isr: left })
    this.#electIfNone()
  }

  async restartOne(): Promise<void> {
    const [id] = this.#down
    if (id !== undefined) await this.#restart(id)
  }

  isolateOne(): void {
    const ids = IDS.filter(id => this.isReachable(id))
    const id = ids[this.#random.integer(Math.max(1, ids.length))]
    if (id === undefined || this.#isolated.size > 0) return
    this.#isolated.add(id)
    this.#lab.isolate(id)
    const { leader, isr } = this.#lab.state()
    const others = isr.filter(member => member !== id && !this.#down.has(member))
    if (leader === id && others.length > 0) this.#lab.change({ isr: others, leader: others[0]! })
  }

  healOne(): void {
    for (const id of this.#isolated) {
      this.#isolated.delete(id)
      if (!this.#down.has(id)) this.#lab.isolate(id, false)
    }
  }

  electAnother(): void {
    const { leader, isr } = this.#lab.state()
    const others = isr.filter(id => id !== leader && !this.#down.has(id))
    if (others.length > 0) this.#lab.change({ leader: others[this.#random.integer(others.length)]! })
  }

  /** One broker does not reach another for a moment. */
  async loseMessages(): Promise<void> {
    const [from, to] = [1 + this.#random.integer(3), 1 + this.#random.integer(3)]
    this.#lab.cut.add(`${from}>${to}`)
    await sleep(this.#lab.clock, this.#random.fraction() * 100)
    if (!this.#isolated.has(from) && !this.#isolated.has(to)) this.#lab.cut.delete(`${from}>${to}`)
  }

  /** All links work, all brokers run, and the partition has a leader. */
  async end(): Promise<void> {
    for (const id of this.#isolated) this.#lab.isolate(id, false)
    this.#isolated.clear()
    this.#lab.cut.clear()
    for (const id of [...this.#down]) await this.#restart(id)
    this.#electIfNone()
  }

  async #restart(id: number): Promise<void> {
    this.#down.delete(id)
    await this.#lab.restart(id)
    if (this.#lab.state().leader === id) this.#lab.change({ leader: id })
    this.#electIfNone()
  }

  #someAlive(ids: readonly number[]): number {
    const alive = ids.filter(id => !this.#down.has(id))
    return alive.length === 0 ? -1 : alive[this.#random.integer(alive.length)]!
  }

  #electIfNone(): void {
    const { leader, isr } = this.#lab.state()
    const next = this.#someAlive(isr)
    if (leader === -1 && next !== -1) this.#lab.change({ leader: next })
  }
}
