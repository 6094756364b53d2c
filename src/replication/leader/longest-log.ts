// When no replica is in sync or eligible, the last known leader is elected, although it may have lost the end of its log.
// A replica that left the in-sync set a moment earlier may still have that end. So the leader first asks for the longest log.
// Meanwhile it serves neither clients nor followers: no log grows, and none is cut.
import type { Clock, Timer } from '../../env/env.ts'

export interface SearchOptions {
  readonly clock: Clock
  /** After this time, replicas that have not fetched, or whose brokers are fenced, are passed over. */
  readonly untilMs: number
  readonly followers: ReadonlyMap<number, { readonly isLive: boolean }>
  /** Called once. @param brokerId  undefined: no log goes on behind the leader's */
  readonly found: (brokerId: number | undefined) => void
}

/** The search of one leader epoch. */
export class LongestLogSearch {
  readonly untilMs: number
  readonly #o: SearchOptions
  /** By broker id: how many offsets its log has behind the end of the leader's. */
  readonly #surplus = new Map<number, number>()
  /** Undefined when the search is over. */
  #timer: Timer | undefined

  constructor(o: SearchOptions) {
    this.untilMs = o.untilMs
    this.#o = o
    this.#timer = o.clock.setTimer(Math.max(0, o.untilMs - o.clock.now()), () => this.#end(this.#longer().find(id => this.#isLive(id))))
  }

  heard(brokerId: number, surplus: number): void {
    this.#surplus.set(brokerId, surplus)
    this.review()
  }

  /** Ends the search if all replicas were heard, and the one with the longest log can lead. */
  review(): void {
    if (this.#timer === undefined || [...this.#o.followers.keys()].some(id => !this.#surplus.has(id))) return
    const [longest] = this.#longer()
    if (longest === undefined || this.#isLive(longest)) this.#end(longest)
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** The longest first. */
  #longer(): number[] {
    return [...this.#surplus]
      .filter(([, surplus]) => surplus > 0)
      .sort((a, b) => b[1] - a[1])
      .map(([id]) => id)
  }

  #isLive(brokerId: number): boolean {
    return this.#o.followers.get(brokerId)?.isLive === true
  }

  #end(brokerId: number | undefined): void {
    this.cancel()
    this.#o.found(brokerId)
  }
}
