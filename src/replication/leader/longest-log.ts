// When no replica is in sync or eligible, the last known leader is elected, although it may have lost the end of its log.
// A replica that left the in-sync set a moment earlier may still have that end. So the leader first asks for the longest log.
// Meanwhile it serves neither clients nor followers: no log grows, and none is cut.
import type { Clock, Timer } from '../../env/env.ts'
import type { EpochEntry, LeaderEpochs } from '../../log/state/epochs.ts'

/** A follower's log, as its fetch describes it. */
export interface LogEnd {
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  /** From the epoch of its last committed record on. Followers of 0.4.0 and before send none. */
  readonly recentEpochs: readonly EpochEntry[]
}

export interface SearchOptions {
  readonly clock: Clock
  /** After this time, replicas that have not fetched, or whose brokers are fenced, are passed over. */
  readonly untilMs: number
  readonly log: { readonly logStartOffset: number; readonly logEndOffset: number; readonly epochs: Pick<LeaderEpochs, 'epochAt'> }
  readonly followers: ReadonlyMap<number, { readonly isLive: boolean }>
  /** Called once. @param brokerId  undefined: no log goes on behind the leader's */
  readonly found: (brokerId: number | undefined) => void
}

/** The search of one leader epoch. */
export class LongestLogSearch {
  readonly untilMs: number
  readonly #o: SearchOptions
  /** By broker id. */
  readonly #ends = new Map<number, LogEnd>()
  /** Undefined when the search is over. */
  #timer: Timer | undefined

  constructor(o: SearchOptions) {
    this.untilMs = o.untilMs
    this.#o = o
    this.#timer = o.clock.setTimer(Math.max(0, o.untilMs - o.clock.now()), () => this.#end(this.#longer().find(id => this.#isLive(id))))
  }

  heard(brokerId: number, end: LogEnd): void {
    this.#ends.set(brokerId, end)
    this.review()
  }

  /** Ends the search if all replicas were heard, and the one with the longest log can lead. */
  review(): void {
    if (this.#timer === undefined || [...this.#o.followers.keys()].some(id => !this.#ends.has(id))) return
    const [longest] = this.#longer()
    if (longest === undefined || this.#isLive(longest)) this.#end(longest)
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** The best first. A later epoch beats a later offset: its leader had all that was committed before. */
  #longer(): number[] {
    return [...this.#ends]
      .filter(([, end]) => continues(end, this.#o.log))
      .sort(([, a], [, b]) => lastEpochOf(b) - lastEpochOf(a) || b.fetchOffset - a.fetchOffset)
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

/** True if the follower has the leader's last record, and more. A former leader may have a longer log that diverges earlier. */
function continues(end: LogEnd, { logStartOffset, logEndOffset, epochs }: SearchOptions['log']): boolean {
  if (end.fetchOffset <= logEndOffset) return false
  if (logEndOffset === logStartOffset) return true
  const epoch = epochs.epochAt(logEndOffset - 1)
  const [committed] = end.recentEpochs
  if (committed !== undefined && committed.startOffset >= logEndOffset) return committed.epoch >= epoch
  return epochAt(end, logEndOffset - 1) === epoch
}

/** An epoch that has begun and has no records does not count. */
function lastEpochOf(end: LogEnd): number {
  return epochAt(end, end.fetchOffset - 1)
}

function epochAt({ recentEpochs, lastFetchedEpoch }: LogEnd, offset: number): number {
  return recentEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? lastFetchedEpoch
}
