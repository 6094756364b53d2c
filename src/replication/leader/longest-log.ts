// The controller knows no log ends. When no replica is in sync or eligible, it elects the last known leader, which may have lost the end of
// its log, or any running replica in an unclean election. So such a leader first searches for the best log, and hands over to its replica.
// Meanwhile it serves neither clients nor followers: no log grows, and none is cut.
import type { Clock, Timer } from '../../env/env.ts'
import type { EpochEntry, LeaderEpochs } from '../../log/state/epochs.ts'
import type { PartitionImage } from '../../metadata/image/image.ts'

/**
 * The reason for a search.
 * - doubted: the log may lack its end. Its records may be committed, so only a log that continues it can replace it.
 * - unclean: the log counts no more than any other. The later epoch of the last record wins, and then the later end offset.
 */
export type SearchReason = 'doubted' | 'unclean'

/** @returns undefined unless this change elects a replica that was neither in sync nor eligible */
export function searchReasonOf(
  before: PartitionImage,
  { leader, replicas, partitionEpoch }: PartitionImage,
  topic: { readonly electsUncleanly?: boolean },
): SearchReason | undefined {
  if (before.isr.includes(leader) || before.elr.includes(leader)) return undefined
  // The change that completes a move takes the new replica into the ISR, and may elect it too.
  if (before.removingReplicas.includes(before.leader) && !replicas.includes(before.leader)) return undefined
  // An operator elects only where no replica leads. So this is the end of a search, which a controller of 0.5.0 writes as one change.
  if (before.leader !== -1 && topic.electsUncleanly !== true) return 'doubted'
  // A snapshot skips changes, in which the replica may have joined the ISR.
  return before.lastKnownElr.includes(leader) || partitionEpoch > before.partitionEpoch + 1 ? 'doubted' : 'unclean'
}

/** A follower's log, as its fetch describes it. */
export interface LogEnd {
  readonly logStartOffset: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  /** From the epoch of its last committed record on. Followers of 0.4.0 and before send none. */
  readonly recentEpochs: readonly EpochEntry[]
}

export interface SearchOptions {
  readonly clock: Clock
  /** After this time, replicas that have not fetched, or whose brokers are fenced, are passed over. */
  readonly untilMs: number
  readonly reason: SearchReason
  /** True if the search also waits for replicas whose brokers do not serve, because they may be about to start. */
  readonly awaitsFenced: boolean
  readonly log: { readonly logStartOffset: number; readonly logEndOffset: number; readonly epochs: Pick<LeaderEpochs, 'epochAt'> }
  readonly followers: ReadonlyMap<number, { readonly isLive: boolean }>
  /** Called once. @param brokerId  undefined: no log is better than the leader's */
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

  /** Ends the search if all awaited replicas were heard, and the one with the longest log can lead. */
  review(): void {
    const { followers, awaitsFenced } = this.#o
    if (this.#timer === undefined || [...followers].some(([id, { isLive }]) => (isLive || awaitsFenced) && !this.#ends.has(id))) return
    const [longest] = this.#longer()
    if (longest === undefined || this.#isLive(longest)) this.#end(longest)
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** The logs that beat the leader's, the best first. A later epoch beats a later offset: its leader had all that was committed before. */
  #longer(): number[] {
    const { log, reason } = this.#o
    const own = {
      id: -1,
      endOffset: log.logEndOffset,
      epoch: log.logEndOffset > log.logStartOffset ? log.epochs.epochAt(log.logEndOffset - 1) : -1,
    }
    const others = [...this.#ends]
      .filter(([, end]) => reason === 'unclean' || continues(end, log))
      .map(([id, end]) => ({ id, endOffset: end.fetchOffset, epoch: lastEpochOf(end) }))
    const logs = [own, ...others]
    // A log that retention has emptied has no last record. It beats the logs that end before it, so that no offset is used twice.
    const epochOf = ({ epoch, endOffset }: typeof own) =>
      epoch >= 0 ? epoch : Math.max(-1, ...logs.filter(other => other.endOffset < endOffset).map(other => other.epoch))
    const ranked = logs.toSorted((a, b) => epochOf(b) - epochOf(a) || b.endOffset - a.endOffset)
    return ranked.slice(0, ranked.indexOf(own)).map(({ id }) => id)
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

/** An epoch that has begun and has no records does not count. -1: the log is empty. */
function lastEpochOf(end: LogEnd): number {
  return end.fetchOffset > end.logStartOffset ? epochAt(end, end.fetchOffset - 1) : -1
}

function epochAt({ recentEpochs, lastFetchedEpoch }: LogEnd, offset: number): number {
  return recentEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? lastFetchedEpoch
}
