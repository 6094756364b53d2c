// The I/O around the state machine in share-partition-core.ts. This class calls the share coordinator, writes dead letters, and owns the
// lock timer and the waiting requests.
import type { ShareStart } from '../../config/config.ts'
import { ShardTimer } from '../../coordinators/runtime/shard-timer.ts'
import type { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import type { ShareKey } from '../../coordinators/share-state/records.ts'
import type { ShareRequest, ShareResponse } from '../../coordinators/share-state/shard.ts'
import { type Clock, nextTurn, sleep, within } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import { KafkaError, NONE } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { DeadLetters } from './dead-letters.ts'
import type { Acknowledgement, AcquiredRange, Acquisition, FailedRange, InFlightState } from './in-flight.ts'
import {
  isValid,
  lockDeadline,
  newSharePartition,
  type Outcome,
  type SharePartitionEffect,
  type SharePartitionEvent,
  type SharePartitionSettings,
  type SharePartitionState,
  step,
} from './share-partition-core.ts'

export interface SharePartitionOptions {
  readonly key: ShareKey
  readonly replica: LocalReplica
  readonly clock: Clock
  readonly states: ShareCoordinator
  readonly deadLetters: DeadLetters
  readonly settings: () => SharePartitionSettings
  /**
   * Whether a new group's start offset must be stored at once. Disk budgets and retention.keep.unread protect a group's unread records only
   * if its offset is stored. If false, a group that starts at the earliest offset stores nothing until a record changes its state.
   */
  readonly needsStart: () => boolean
  /** Drops this share partition from the broker's memory. Called when it is closed, and no share session reads it. */
  readonly forget: () => void
}

const RETRY_MS = 100

export class SharePartition {
  readonly replica: LocalReplica
  /** Resolves when loading the state has succeeded or failed, or after TIME.shareStart. */
  readonly started: Promise<void>
  readonly #o: SharePartitionOptions
  readonly #state: SharePartitionState
  readonly #lockTimer: ShardTimer
  /** Fetch requests that wait for records to become available again. */
  readonly #waiting = new Set<() => void>()
  /** The callbacks of acknowledgement requests that wait for their result, by request id. */
  readonly #pendingAcknowledgements = new Map<number, (verdict: Outcome) => void>()
  #requestCount = 0
  /** The state epoch from the share coordinator. It is sent with every write, so that stale writes are fenced. */
  #stateEpoch = -1
  /** True if this broker has chosen the initial start offset, and has not yet written it to the share coordinator. */
  #hasUnstoredStart = false

  constructor(o: SharePartitionOptions) {
    this.replica = o.replica
    this.#o = o
    this.#state = newSharePartition(o.replica)
    this.#lockTimer = new ShardTimer(o.clock, {
      deadline: () => lockDeadline(this.#state),
      due: () => this.#step({ type: 'lockTimer', now: o.clock.now(), settings: o.settings() }),
    })
    this.started = within(o.clock, TIME.shareStart.size, this.#load())
  }

  /** False once this object is closed or the leadership has changed. The caller must then create a new SharePartition. */
  get isValid(): boolean {
    return isValid(this.#state)
  }

  /** The error for clients if loading the delivery state from the share coordinator has failed. */
  get failure(): Outcome | undefined {
    return this.#state.failure
  }

  /** The group's start offset: all records below it are done. Undefined until the state is loaded. */
  get startOffset(): number | undefined {
    return this.#state.records?.startOffset
  }

  // ------------------------------------------------------------------------------------------------------------------------------ requests

  /**
   * The offset from which a fetch request may read. It must call `lock` or `giveUp` afterwards.
   * @returns undefined when there is nothing to read now
   */
  begin(): number | undefined {
    if (this.#hasUnstoredStart && this.#o.needsStart()) this.#step({ type: 'startNeeded' })
    return this.#step({ type: 'fetch', settings: this.#o.settings() }).find(effect => effect.type === 'read')?.offset
  }

  /** Locks records that were read for the member. */
  lock(found: Omit<Acquisition, 'lockedUntil'>): readonly AcquiredRange[] {
    const effects = this.#step({ type: 'recordsRead', found, now: this.#o.clock.now(), settings: this.#o.settings() })
    return effects.find(effect => effect.type === 'locked')?.ranges ?? []
  }

  giveUp(): void {
    this.#step({ type: 'readGivenUp' })
  }

  /** Calls the function once, when records may have become available. @returns a function that ends the wait */
  wait(resume: () => void): () => void {
    this.#waiting.add(resume)
    return () => void this.#waiting.delete(resume)
  }

  /** Resolves when the acknowledgements are stored. */
  acknowledge(memberId: string, ranges: readonly Acknowledgement[]): Promise<Outcome> {
    const request = ++this.#requestCount
    const result = new Promise<Outcome>(resolve => this.#pendingAcknowledgements.set(request, resolve))
    this.#step({ type: 'acknowledge', request, memberId, ranges, now: this.#o.clock.now(), settings: this.#o.settings() })
    return result
  }

  // ------------------------------------------------------------------------------------------------------------------------------ sessions

  sessionOpened(): void {
    this.#step({ type: 'sessionOpened' })
  }

  use(): void {
    this.#step({ type: 'used' })
  }

  /** Releases all records that the member has acquired. */
  release(memberId: string): void {
    this.#step({ type: 'memberLeft', memberId, settings: this.#o.settings() })
  }

  /** Closes the share partition once no lock, read or write is pending, unless `use` is called first. Call it when no session reads it. */
  retire(): void {
    this.#step({ type: 'retired' })
  }

  close(): void {
    this.#step({ type: 'close' })
  }

  // ------------------------------------------------------------------------------------------------------------------------------- effects

  #step(event: SharePartitionEvent): readonly SharePartitionEffect[] {
    const effects = step(this.#state, event)
    for (const effect of effects) this.#perform(effect)
    return effects
  }

  #perform(effect: SharePartitionEffect): void {
    switch (effect.type) {
      case 'respond':
        this.#pendingAcknowledgements.get(effect.request)!(effect.verdict)
        this.#pendingAcknowledgements.delete(effect.request)
        break
      case 'wake':
        this.#wake()
        break
      case 'setLockTimer':
        this.#lockTimer.arm()
        break
      case 'store':
        void this.#store(effect.state)
        break
      case 'writeDeadLetters':
        void this.#writeDeadLetters(effect.failed)
        break
      case 'pause':
        void sleep(this.#o.clock, effect.ms).then(() => this.#step({ type: 'pauseEnded' }))
        break
      case 'forget':
        this.#o.forget()
        break
      case 'read':
      case 'locked':
        // Nothing to do here: the methods `begin` and `lock` return the values of these two effects to the fetch request.
        break
    }
  }

  #wake(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const resume of waiting) resume()
  }

  async #load(): Promise<void> {
    const { replica, clock, settings } = this.#o
    const { log, highWatermark } = replica
    const { errorCode, state } = await this.#callCoordinator({ type: 'lead', leaderEpoch: this.#state.leaderEpoch })
    if (errorCode !== NONE) {
      this.#step({ type: 'loadFailed', errorCode })
      return
    }
    try {
      const { start } = settings()
      const isNew = state!.startOffset < 0
      const startOffset = isNew ? await startOf({ log, highWatermark }, start, clock) : state!.startOffset
      this.#stateEpoch = state!.stateEpoch
      // Store the start offset before serving. Example: `latest` is 100 now, and the leader fails at 120. Without the stored 100, the next
      // leader would start at 120 and skip 20 records.
      if (isNew && start !== 'earliest' && this.isValid) {
        const written = await this.#write({ startOffset, runs: [], doneCount: 0 })
        if (written !== NONE) throw new KafkaError(written)
      }
      this.#hasUnstoredStart = isNew && start === 'earliest'
      this.#step({ type: 'loaded', startOffset, runs: state!.runs, settings: settings() })
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.#step({ type: 'loadFailed', errorCode: error.code })
    }
  }

  async #store(records: InFlightState): Promise<void> {
    const isFirst = this.#hasUnstoredStart
    this.#hasUnstoredStart = false
    const errorCode = await this.#write(records)
    this.#step({ type: 'stored', errorCode })
    if (!isFirst || errorCode === NONE || !this.#o.needsStart()) return
    await sleep(this.#o.clock, RETRY_MS)
    this.#hasUnstoredStart = true
  }

  /** Writes the state to the share coordinator. @returns the error code */
  async #write(records: InFlightState): Promise<number> {
    const state = { ...records, stateEpoch: this.#stateEpoch, leaderEpoch: this.#state.leaderEpoch }
    return (await this.#callCoordinator({ type: 'write', state })).errorCode
  }

  async #callCoordinator(what: ShareRequest): Promise<ShareResponse> {
    const { states, key } = this.#o
    const [response] = await states.askWithRetries([{ key, what }], () => this.isValid)
    return response!
  }

  /** Writes one range of dead letters. Always yields to the event loop, so that many ranges in a row cannot starve other work. */
  async #writeDeadLetters(failed: FailedRange): Promise<void> {
    const { deadLetters, key, replica, clock } = this.#o
    const [lastOffset] = await Promise.all([deadLetters.write({ key, replica }, failed), nextTurn(clock)])
    this.#step({ type: 'deadLettersWritten', lastOffset })
  }
}

/** Returns the initial start offset for a group that has not read the partition yet (share.auto.offset.reset). */
async function startOf(
  { log, highWatermark }: Pick<LocalReplica, 'log' | 'highWatermark'>,
  start: ShareStart,
  clock: Clock,
): Promise<number> {
  if (start === 'earliest') return log.logStartOffset
  if (start === 'latest') return highWatermark
  const found = await log.offsetForTimestamp(clock.wallTime() - start.ageMs, highWatermark)
  return found?.offset ?? highWatermark
}
