// Finds the most complete replica after an election from outside the ISR and ELR. The controller does not know log end offsets: it elects
// the last known leader, which may have lost records, or any running replica in an unclean election. So the new leader first collects the
// fetch positions of its followers, and transfers the leadership if one has a better log. Meanwhile it serves neither clients nor
// followers, so no log grows or is truncated.
//
// Example: the leader's log ends at 8, in epoch 3. Follower A has the same records and ends at 10, in epoch 3. Follower B diverges at 5 and
// ends at 7, in epoch 4. After an unclean election B wins, with the later epoch. Otherwise A wins, because only A extends the leader's log.
import type { Clock, Timer } from '../../env/env.ts'
import type { EpochEntry, LeaderEpochs } from '../../log/state/epochs.ts'
import type { PartitionImage } from '../../metadata/image/image.ts'

/**
 * Why a new leader looks for a better log:
 * - doubted: its log may have lost its end. The remaining records may be committed, so only a log that extends them can win.
 * - unclean: it was elected uncleanly, so any log can win. The higher epoch of the last record decides, then the higher end offset.
 */
export type SearchReason = 'doubted' | 'unclean'

/** Returns why the new leader must look for a better log; undefined after a clean election from the ISR or ELR. */
export function searchReasonOf(
  before: PartitionImage,
  { leader, replicas, partitionEpoch }: PartitionImage,
  topic: { readonly electsUncleanly?: boolean },
): SearchReason | undefined {
  if (before.isr.includes(leader) || before.elr.includes(leader)) return undefined
  // The last step of a reassignment can add a replica to the ISR and elect it in one change. That is a clean election.
  if (before.removingReplicas.includes(before.leader) && !replicas.includes(before.leader)) return undefined
  // An operator can force an unclean election only if there is no leader. Here there was one, so it has handed over to a replica with a
  // longer log. A controller of release 0.5.0 writes that handover as a single change.
  if (before.leader !== -1 && topic.electsUncleanly !== true) return 'doubted'
  // A jump in the partition epoch means that a metadata snapshot skipped changes. The new leader may have joined the ISR in one of them, so
  // its election may have been clean.
  return before.lastKnownElr.includes(leader) || partitionEpoch > before.partitionEpoch + 1 ? 'doubted' : 'unclean'
}

/** True if the broker has won a search, and will lead the next epoch. Only that handover adds a replica from outside the ISR to the ELR. */
export function hasWonSearch(brokerId: number, before: PartitionImage, { elr, partitionEpoch }: PartitionImage): boolean {
  const wasEligible = before.isr.includes(brokerId) || before.elr.includes(brokerId)
  return !wasEligible && elr.includes(brokerId) && partitionEpoch === before.partitionEpoch + 1
}

/** A follower's log, as its fetch describes it. */
export interface LogEnd {
  readonly logStartOffset: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  /** The follower's leader epochs, starting with that of its last committed record. Empty if it runs release 0.4.0 or older. */
  readonly recentEpochs: readonly EpochEntry[]
}

export interface SearchOptions {
  readonly clock: Clock
  /** Deadline of the search. After it, replicas that have not fetched or are fenced are ignored. */
  readonly untilMs: number
  readonly reason: SearchReason
  /** True if the search also waits for replicas on fenced brokers, which may be about to start. */
  readonly awaitsFenced: boolean
  readonly log: { readonly logStartOffset: number; readonly logEndOffset: number; readonly epochs: Pick<LeaderEpochs, 'epochAt'> }
  readonly followers: ReadonlyMap<number, { readonly isLive: boolean }>
  /** Called once with the broker that has the best log, or with undefined if no log is better than the leader's. */
  readonly found: (brokerId: number | undefined) => void
}

/** Collects the followers' log ends in one leader epoch, and picks the best log. */
export class LongestLogSearch {
  readonly untilMs: number
  readonly #o: SearchOptions
  /** The log end of each follower that has fetched, by broker id. */
  readonly #ends = new Map<number, LogEnd>()
  /** Ends the search for the most complete log at its deadline; undefined when the search is over. */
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

  /** Ends the search if all expected followers have fetched, and the broker with the best log is live. */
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

  /**
   * The brokers whose logs are better than the leader's, the best first. A higher last epoch beats a higher end offset, because the leader
   * of that epoch had all records that were committed before it.
   */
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
    // A log that retention has emptied has no last epoch. Rank it above the logs with a lower end offset, so that no offset is reused.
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

/** The leader epoch of the follower's last record; -1 if its log is empty. Epochs without records are ignored. */
function lastEpochOf(end: LogEnd): number {
  return end.fetchOffset > end.logStartOffset ? epochAt(end, end.fetchOffset - 1) : -1
}

function epochAt({ recentEpochs, lastFetchedEpoch }: LogEnd, offset: number): number {
  return recentEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? lastFetchedEpoch
}
