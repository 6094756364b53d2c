// A partition that this broker leads, as one share group reads it. It reads its state from the share coordinator when it is first used, and
// stores it there after each change. One write is under way at a time; acknowledgements that arrive meanwhile share the next one.
// Records that have failed go to the dead letter topic, if the group has one, after they were stored as failed.
import type { ShareReading, ShareStart } from '../../config/config.ts'
import { ShardTimer } from '../../coordinators/runtime/shard-timer.ts'
import type { ShareCoordinator } from '../../coordinators/share-state/coordinator.ts'
import type { ShareKey, ShareState } from '../../coordinators/share-state/records.ts'
import type { ShareRequest } from '../../coordinators/share-state/shard.ts'
import { type Clock, nextTurn, sleep } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import {
  COORDINATOR_LOAD_IN_PROGRESS,
  COORDINATOR_NOT_AVAILABLE,
  errorMessage,
  FENCED_LEADER_EPOCH,
  FENCED_STATE_EPOCH,
  GROUP_ID_NOT_FOUND,
  KafkaError,
  NONE,
  NOT_COORDINATOR,
  NOT_LEADER_OR_FOLLOWER,
} from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { DeadLetters } from './dead-letters.ts'
import { type Acknowledgement, type AcquiredRange, type Acquisition, InFlight, type ShareLimits } from './in-flight.ts'

/** The settings of one share group for this broker. */
export interface SharePartitionSettings extends ShareLimits, ShareReading {
  readonly lockMs: number
}

export interface Verdict {
  readonly errorCode: number
  readonly errorMessage: string | null
}

const RETRY_MS = 100
/** Between tries to write to the dead letter topic. */
const LETTER_PAUSES = { firstMs: 100, longestMs: 10_000 }
/** Tries of a question to the share coordinator, which may be moving to another broker. */
const ATTEMPTS = 30
const MOVING: ReadonlySet<number> = new Set([NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS])
/** After these errors, the state here is worth nothing. */
const OVER: ReadonlySet<number> = new Set([FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, GROUP_ID_NOT_FOUND])

export class SharePartition {
  readonly key: ShareKey
  readonly replica: LocalReplica
  readonly leaderEpoch: number
  readonly #clock: Clock
  readonly #states: ShareCoordinator
  readonly #deadLetters: DeadLetters
  readonly #settings: () => SharePartitionSettings
  /** The state could not be read. */
  failure: Verdict | undefined
  #inFlight: InFlight | undefined
  #stateEpoch = -1
  #isClosed = false
  /** Set while no session reads the partition: called when its last record is given back and stored. */
  #retired: (() => void) | undefined
  /** Set while a fetch request reads the log: the members that have left since. Other requests wait, because they would read the same. */
  #reading: { readonly leftIds: string[] } | undefined
  /** Fetch requests that wait for records to become available again. */
  readonly #waiting = new Set<() => void>()
  readonly #lockTimer: ShardTimer
  #write = 1
  #isWriting = false
  #hasChanged = false
  #acknowledged: ((verdict: Verdict) => void)[] = []
  /** Records have failed: they are being written to the dead letter topic, or wait for it. */
  #burial: 'none' | 'writing' | 'waiting' = 'none'

  constructor(o: {
    key: ShareKey
    replica: LocalReplica
    clock: Clock
    states: ShareCoordinator
    deadLetters: DeadLetters
    settings: () => SharePartitionSettings
  }) {
    this.key = o.key
    this.replica = o.replica
    this.leaderEpoch = o.replica.leaderEpoch
    this.#clock = o.clock
    this.#states = o.states
    this.#deadLetters = o.deadLetters
    this.#settings = o.settings
    const deadline = () => {
      const next = this.#isClosed ? undefined : this.#inFlight?.nextExpiry
      return Number.isFinite(next) ? next : undefined
    }
    this.#lockTimer = new ShardTimer(o.clock, { deadline, due: () => this.#locksEnded() })
    void this.#load()
  }

  /** Whether the group may use it. A new leadership begins with a new object. */
  get isValid(): boolean {
    return !this.#isClosed && this.replica.isServing && this.replica.leaderEpoch === this.leaderEpoch
  }

  /** Where the group began, or goes on: all records below are done. Undefined until that is known. */
  get startOffset(): number | undefined {
    return this.#inFlight?.startOffset
  }

  /** Whether no records are locked or being written to the dead letter topic, and everything is stored. */
  get isIdle(): boolean {
    const isBusy = this.#isWriting || this.#hasChanged || this.#reading !== undefined || this.#burial === 'writing'
    return !isBusy && this.#inFlight?.nextExpiry === Number.POSITIVE_INFINITY
  }

  async #load(): Promise<void> {
    const { errorCode, state } = await this.#ask({ type: 'lead', leaderEpoch: this.leaderEpoch })
    if (errorCode !== NONE) {
      this.failure = this.#fail(errorCode)
      return
    }
    try {
      const startOffset = state!.startOffset < 0 ? await startOf(this.replica, this.#settings().start, this.#clock) : state!.startOffset
      this.#stateEpoch = state!.stateEpoch
      this.#inFlight = new InFlight({ startOffset, runs: state!.runs }, this.#settings())
      void this.#bury()
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.failure = this.#fail(error.code)
    }
    this.#wake()
  }

  async #ask(what: ShareRequest): Promise<{ readonly errorCode: number; readonly state: ShareState | null }> {
    for (let attempt = 1; ; attempt++) {
      const [answer] = await this.#states.ask([{ key: this.key, what }])
      if (!MOVING.has(answer!.errorCode) || attempt === ATTEMPTS || !this.isValid) return answer!
      await sleep(this.#clock, RETRY_MS)
    }
  }

  #fail(errorCode: number): Verdict {
    this.close()
    const code = errorCode === FENCED_LEADER_EPOCH || errorCode === FENCED_STATE_EPOCH ? NOT_LEADER_OR_FOLLOWER : errorCode
    return { errorCode: code, errorMessage: errorMessage(code) }
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#lockTimer.cancel()
    this.#wake()
    this.#retired?.()
  }

  // ------------------------------------------------------------------------------------------------------------------------------- fetches

  /**
   * The offset from which a fetch request may read. It must call `read` afterwards.
   * @returns undefined when there is nothing to read now
   */
  begin(): number | undefined {
    if (this.#reading !== undefined || this.#inFlight === undefined || !this.isValid) return undefined
    this.#inFlight.startAt(this.replica.log.logStartOffset)
    const offset = this.#inFlight.fetchOffset(this.#settings())
    if (offset !== undefined) this.#reading = { leftIds: [] }
    return offset
  }

  /** Ends what `begin` began. A member that has left since gets no records. @param o  undefined: the request takes none */
  read(o: Omit<Acquisition, 'lockedUntil'> | undefined): AcquiredRange[] {
    const leftIds = this.#reading?.leftIds ?? []
    this.#reading = undefined
    const settings = this.#settings()
    const mayTake = o !== undefined && this.isValid && !leftIds.includes(o.memberId)
    const acquired = mayTake ? this.#inFlight!.acquire({ ...o, lockedUntil: this.#clock.now() + settings.lockMs }, settings) : []
    if (acquired.length > 0) this.#lockTimer.arm()
    // A request that found too few bytes wakes no other one, or two of them would wake each other without end.
    if (o !== undefined || leftIds.length > 0) this.#wake()
    this.#closeIfUnused()
    return acquired
  }

  /** Calls the function once, when records may have become available. @returns a function that ends the wait */
  wait(goOn: () => void): () => void {
    this.#waiting.add(goOn)
    return () => void this.#waiting.delete(goOn)
  }

  #wake(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const goOn of waiting) goOn()
  }

  // ---------------------------------------------------------------------------------------------------------------------- acknowledgements

  /** Settles when the acknowledgements are stored. */
  acknowledge(memberId: string, acknowledgements: readonly Acknowledgement[]): Promise<Verdict> | Verdict {
    if (!this.isValid || this.#inFlight === undefined) return this.#fail(NOT_LEADER_OR_FOLLOWER)
    const settings = this.#settings()
    const renewedUntil = settings.mayRenew ? this.#clock.now() + settings.lockMs : undefined
    const { hasChanged, ...verdict } = this.#inFlight.acknowledge(
      acknowledgements,
      { memberId, write: this.#write, renewedUntil },
      settings,
    )
    if (verdict.errorCode === NONE) this.#lockTimer.arm()
    if (!hasChanged) return verdict
    return new Promise(resolve => {
      this.#acknowledged.push(resolve)
      this.#store()
    })
  }

  /** Closes the partition when no records are locked any more, and calls back. `use` revokes it. */
  retire(ended: () => void): void {
    this.#retired = ended
    this.#closeIfUnused()
  }

  use(): void {
    this.#retired = undefined
  }

  #closeIfUnused(): void {
    if (this.#retired === undefined || (this.isValid && !(this.isIdle && this.#burial === 'none'))) return
    if (this.#isClosed) this.#retired()
    else this.close()
  }

  /** Gives back all records that the member has locked. */
  release(memberId: string): void {
    this.#reading?.leftIds.push(memberId)
    if (this.#inFlight?.release({ memberId }, this.#settings()) === true) this.#store()
  }

  #locksEnded(): void {
    if (!this.isValid) this.close()
    else if (this.#inFlight!.release({ now: this.#clock.now() }, this.#settings())) this.#store()
    this.#lockTimer.arm()
  }

  #store(): void {
    this.#hasChanged = true
    this.#wake()
    if (!this.#isWriting) void this.#storeAll()
  }

  async #storeAll(): Promise<void> {
    this.#isWriting = true
    while (this.#hasChanged) {
      this.#hasChanged = false
      const write = this.#write++
      const acknowledged = this.#acknowledged
      this.#acknowledged = []
      const state = { ...this.#inFlight!.toStore(), stateEpoch: this.#stateEpoch, leaderEpoch: this.leaderEpoch }
      const { errorCode } = await this.#ask({ type: 'write', state })
      this.#inFlight!.stored(write, errorCode === NONE)
      const verdict = OVER.has(errorCode)
        ? this.#fail(errorCode)
        : { errorCode, errorMessage: errorCode === NONE ? null : errorMessage(errorCode) }
      for (const settle of acknowledged) settle(verdict)
      void this.#bury()
      this.#lockTimer.arm()
      this.#wake()
    }
    this.#isWriting = false
    this.#closeIfUnused()
  }

  // -------------------------------------------------------------------------------------------------------------------------- dead letters

  /** Writes all records that have failed to the dead letter topic, for as long as that takes. */
  async #bury(): Promise<void> {
    if (this.#burial !== 'none') return
    const pause = new GrowingPause(LETTER_PAUSES)
    while (this.isValid) {
      this.#inFlight!.startAt(this.replica.log.logStartOffset)
      const { failed } = this.#inFlight!
      if (failed === undefined) break
      this.#burial = 'writing'
      const [lastOffset] = await Promise.all([this.#deadLetters.write(this, failed), nextTurn(this.#clock)])
      if (!this.isValid) break
      if (lastOffset === undefined) {
        this.#burial = 'waiting'
        await sleep(this.#clock, pause.next())
        continue
      }
      pause.reset()
      this.#inFlight!.buried({ firstOffset: failed.firstOffset, lastOffset })
      this.#store()
    }
    this.#burial = 'none'
    this.#closeIfUnused()
  }
}

/** Where a group begins that has not read the partition yet. */
async function startOf({ log, highWatermark }: LocalReplica, start: ShareStart, clock: Clock): Promise<number> {
  if (start === 'earliest') return log.logStartOffset
  if (start === 'latest') return highWatermark
  const found = await log.offsetForTimestamp(clock.wallTime() - start.ageMs, highWatermark)
  return found?.offset ?? highWatermark
}
