// The shell of share-partition-core.ts, which has the rules and says when a share partition closes. This class asks the share coordinator,
// writes dead letters, and keeps the timer and the requests that wait.
import type { ShareStart } from '../../config/config.ts'
import { ShardTimer } from '../../coordinators/runtime/shard-timer.ts'
import type { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import type { ShareKey } from '../../coordinators/share-state/records.ts'
import type { ShareAnswer, ShareRequest } from '../../coordinators/share-state/shard.ts'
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
  /** Whether records are deleted by the positions of groups. Otherwise a start at the earliest offset is stored with the first change. */
  readonly needsStart: () => boolean
  /** Called when the partition is closed, and no session reads it. */
  readonly forget: () => void
}

const RETRY_MS = 100

export class SharePartition {
  readonly replica: LocalReplica
  /** Settles when the state is loaded or could not be, or when fetch requests have waited long enough for that. */
  readonly started: Promise<void>
  readonly #o: SharePartitionOptions
  readonly #state: SharePartitionState
  readonly #lockTimer: ShardTimer
  /** Fetch requests that wait for records to become available again. */
  readonly #waiting = new Set<() => void>()
  /** Acknowledgements that are not answered yet, by their numbers. */
  readonly #unanswered = new Map<number, (verdict: Outcome) => void>()
  #requestCount = 0
  /** The epoch that the share coordinator gave the state. Each write repeats it. */
  #stateEpoch = -1
  /** The start offset was chosen here, and no write has taken it to the share coordinator. */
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

  /** Whether the group may use it. A new leadership begins with a new object. */
  get isValid(): boolean {
    return isValid(this.#state)
  }

  /** Why the state could not be loaded. */
  get failure(): Outcome | undefined {
    return this.#state.failure
  }

  /** Where the group began, or goes on: all records below are done. Undefined until that is known. */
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
  wait(goOn: () => void): () => void {
    this.#waiting.add(goOn)
    return () => void this.#waiting.delete(goOn)
  }

  /** Settles when the acknowledgements are stored. */
  acknowledge(memberId: string, ranges: readonly Acknowledgement[]): Promise<Outcome> {
    const request = ++this.#requestCount
    const answered = new Promise<Outcome>(resolve => this.#unanswered.set(request, resolve))
    this.#step({ type: 'acknowledge', request, memberId, ranges, now: this.#o.clock.now(), settings: this.#o.settings() })
    return answered
  }

  // ------------------------------------------------------------------------------------------------------------------------------ sessions

  sessionOpened(): void {
    this.#step({ type: 'sessionOpened' })
  }

  use(): void {
    this.#step({ type: 'used' })
  }

  /** Gives back all records that the member has locked. */
  release(memberId: string): void {
    this.#step({ type: 'memberLeft', memberId, settings: this.#o.settings() })
  }

  /** No session reads the partition any more. `use` revokes it. */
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
      case 'answer':
        this.#unanswered.get(effect.request)!(effect.verdict)
        this.#unanswered.delete(effect.request)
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
        // `begin` and `lock` return these to the fetch request.
        break
    }
  }

  #wake(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const goOn of waiting) goOn()
  }

  async #load(): Promise<void> {
    const { replica, clock, settings } = this.#o
    const { log, highWatermark } = replica
    const { errorCode, state } = await this.#ask({ type: 'lead', leaderEpoch: this.#state.leaderEpoch })
    if (errorCode !== NONE) {
      this.#step({ type: 'loadFailed', errorCode })
      return
    }
    try {
      const { start } = settings()
      const isNew = state!.startOffset < 0
      const startOffset = isNew ? await startOf({ log, highWatermark }, start, clock) : state!.startOffset
      this.#stateEpoch = state!.stateEpoch
      // The next leader, or the next session, would choose a later start and skip the records in between.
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

  /** @returns the error code */
  async #write(records: InFlightState): Promise<number> {
    const state = { ...records, stateEpoch: this.#stateEpoch, leaderEpoch: this.#state.leaderEpoch }
    return (await this.#ask({ type: 'write', state })).errorCode
  }

  async #ask(what: ShareRequest): Promise<ShareAnswer> {
    const { states, key } = this.#o
    const [answer] = await states.askWithRetries([{ key, what }], () => this.isValid)
    return answer!
  }

  /** Takes at least one turn of the event loop, so that many ranges in a row hold up no other work. */
  async #writeDeadLetters(failed: FailedRange): Promise<void> {
    const { deadLetters, key, replica, clock } = this.#o
    const [lastOffset] = await Promise.all([deadLetters.write({ key, replica }, failed), nextTurn(clock)])
    this.#step({ type: 'deadLettersWritten', lastOffset })
  }
}

/** Where a group begins that has not read the partition yet. */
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
