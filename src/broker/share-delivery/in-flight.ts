// The delivery state of one partition's records for a share group (KIP-932; Kafka's SharePartition). Pure: no I/O, no clock.
// - Records below `startOffset` are done, which means acknowledged or archived. Records from `endOffset` on were never delivered.
// - Each record in between is available, acquired (locked) by a member, waiting for the dead letter topic (archiving), or done.
// - An acknowledgement is validated at once, but takes effect only when it is stored. Until then no member can acquire the record.
// Example: member A acquires offsets 0-4, and B acquires 5-9. B accepts 5-9, but `startOffset` stays 0. A accepts 0-2 and releases 3-4.
// Once that is stored, `startOffset` is 3, and 3-4 are delivered again. When they are accepted, `startOffset` jumps to 10.
// We differ from Kafka: consecutive records with the same state form one "run", regardless of batch boundaries.
import { INVALID_RECORD_STATE, INVALID_REQUEST, NONE } from '../../protocol/errors.ts'

/** The delivery states of a record. The numbers are Kafka's, and are stored. */
export const AVAILABLE = 0
export const ACQUIRED = 1
export const ACKNOWLEDGED = 2
/** The record has failed, and is not in the dead letter topic yet (KIP-1191). */
export const ARCHIVING = 3
export const ARCHIVED = 4
type Settled = typeof AVAILABLE | typeof ACKNOWLEDGED | typeof ARCHIVING | typeof ARCHIVED

const SETTLED: readonly Settled[] = [AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED]

/** The acknowledge types of the protocol. GAP marks an offset without a record: it was compacted away, or is a transaction marker. */
export const GAP = 0
export const ACCEPT = 1
export const RELEASE = 2
export const REJECT = 3
export const RENEW = 4

/** A range of consecutive offsets with the same delivery state. */
interface Run {
  readonly first: number
  last: number
  state: Settled | typeof ACQUIRED
  deliveryCount: number
  /** Number of offsets in this range when it was first delivered or loaded. If the range is split, both parts keep the number. */
  originalCount: number
  /** The member that has the lock; '' if there is none. */
  memberId: string
  /** When the lock ends, on the clock of the broker. */
  lockedUntil: number
  /** A member's acknowledgement that the share coordinator has not stored yet: the new state, and the number of the write that has it. */
  decided: { readonly to: Settled; readonly isRejected: boolean; readonly write: number } | undefined
  /** The records wait for the dead letter topic because a member has rejected them. */
  isRejected: boolean
  /** Sequence number of the `acquire` call that last locked these records. That call uses it to find the records that it has locked. */
  acquisition: number
}

export interface OffsetRange {
  readonly firstOffset: number
  readonly lastOffset: number
}

export interface AcquiredRange extends OffsetRange {
  readonly deliveryCount: number
}

/** Records that have failed in the same way. */
export interface FailedRange extends AcquiredRange {
  /** True if a member rejected the records; false if they reached the delivery count limit. */
  readonly isRejected: boolean
}

export interface StoredRun extends OffsetRange {
  readonly deliveryState: number
  readonly deliveryCount: number
}

export interface InFlightState {
  readonly startOffset: number
  readonly doneCount: number
  readonly runs: readonly StoredRun[]
}

export interface ShareLimits {
  /** Maximum number of in-flight records (share.partition.max.record.locks). */
  readonly maxInFlight: number
  /** A record is archived when it was delivered this often without success. */
  readonly maxDeliveries: number
  /** Records that fail are kept until they are in the dead letter topic. */
  readonly hasDeadLetters: boolean
}

export interface Acquisition {
  readonly memberId: string
  readonly lockedUntil: number
  /** The offset from which the log was read, and the whole batches that were found there. */
  readonly fetchOffset: number
  readonly batches: readonly OffsetRange[]
  /** Batches of aborted transactions, which the group must not get. */
  readonly aborted: readonly OffsetRange[]
  readonly maxRecords: number
  /** If true, never acquire more than `maxRecords`. If false, round up to the end of the last batch. */
  readonly isStrict: boolean
  /** Preferred number of records per acquired range in the response. Ranges are split only at batch boundaries. */
  readonly batchSize: number
}

export interface Acknowledgement extends OffsetRange {
  /** Either one type for the whole range, or one type per offset. */
  readonly acknowledgeTypes: readonly number[]
}

export class InFlight {
  #startOffset: number
  /** The in-flight offset ranges, ascending and without gaps. */
  #runs: Run[] = []
  #lastAcquisition = 0

  constructor({ startOffset, runs }: Pick<InFlightState, 'startOffset' | 'runs'>, { maxDeliveries }: Pick<ShareLimits, 'maxDeliveries'>) {
    this.#startOffset = startOffset
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of runs) {
      if (lastOffset < this.endOffset) continue
      if (firstOffset > this.endOffset) this.#push(firstOffset - 1, AVAILABLE, 0)
      const run = this.#push(lastOffset, SETTLED.find(state => state === deliveryState) ?? AVAILABLE, deliveryCount)
      // The stored state does not say why a record is a dead letter. If it had delivery attempts left, a member must have rejected it.
      run.isRejected = run.state === ARCHIVING && deliveryCount < maxDeliveries
    }
    this.#advance()
  }

  /** The share-partition start offset: all records below it are acknowledged or archived. */
  get startOffset(): number {
    return this.#startOffset
  }

  /** No record from here on was ever delivered. */
  get endOffset(): number {
    return (this.#runs.at(-1)?.last ?? this.#startOffset - 1) + 1
  }

  /** Returns the first offset that can be acquired, or undefined if the limit of in-flight records is reached. */
  fetchOffset({ maxInFlight }: ShareLimits): number | undefined {
    const free = this.#runs.find(isFree)
    if (free !== undefined) return free.first
    return this.#countedOffsets() < maxInFlight ? this.endOffset : undefined
  }

  /**
   * Returns the number of offsets that count against `maxInFlight`. While the first record waits for the dead letter topic, completed
   * records after it are not counted. Otherwise an unavailable dead letter topic would block the partition.
   */
  #countedOffsets(): number {
    if (this.#runs[0]?.state !== ARCHIVING) return this.endOffset - this.#startOffset
    return this.#runs.reduce((sum, run) => (isDone(run) ? sum : sum + run.last - run.first + 1), 0)
  }

  /** The time at which the next acquisition lock expires; Infinity if no lock can expire. */
  get nextExpiry(): number {
    let next = Number.POSITIVE_INFINITY
    for (const { state, decided, lockedUntil } of this.#runs)
      if (state === ACQUIRED && decided === undefined) next = Math.min(next, lockedUntil)
    return next
  }

  /** The first records that wait for the dead letter topic. */
  get failed(): FailedRange | undefined {
    const run = this.#runs.find(({ state }) => state === ARCHIVING)
    return run && { firstOffset: run.first, lastOffset: run.last, deliveryCount: run.deliveryCount, isRejected: run.isRejected }
  }

  /** Archives the failed records in this range, now that they are in the dead letter topic. */
  deadLettersWritten({ firstOffset, lastOffset }: OffsetRange): void {
    this.#archive(firstOffset, lastOffset, ({ state }) => state === ARCHIVING)
    this.#advance()
  }

  // -------------------------------------------------------------------------------------------------------------------------- acquisitions

  /** Locks records for a member. */
  acquire(o: Acquisition, limits: ShareLimits): AcquiredRange[] {
    const { batches, fetchOffset } = o
    const acquisition = ++this.#lastAcquisition
    const first = batches[0]?.firstOffset
    const last = batches.at(-1)?.lastOffset
    if (first === undefined || last === undefined || last < this.#startOffset) return []
    this.#skipMissing(fetchOffset, first)
    let count = 0
    const take = (run: Run) => {
      run.state = ACQUIRED
      run.deliveryCount++
      run.memberId = o.memberId
      run.lockedUntil = o.lockedUntil
      run.acquisition = acquisition
      count += run.last - run.first + 1
    }
    this.#splitAt(last + 1)
    for (let i = this.#splitAt(first); i < this.#runs.length && this.#runs[i]!.first <= last && count < o.maxRecords; i++) {
      const run = this.#runs[i]!
      if (!isFree(run)) continue
      const most = redeliveryLimit(run, limits)
      if (most !== undefined && count > 0) break
      const wanted = Math.min(run.last, lastWithin(o, run.first, o.maxRecords - count, o.isStrict))
      this.#splitAt(Math.min(wanted + 1, run.first + (most ?? Number.POSITIVE_INFINITY)))
      take(run)
      if (most !== undefined) count = Number.POSITIVE_INFINITY
    }
    const free = Math.min(o.maxRecords - count, limits.maxInFlight - this.#countedOffsets())
    if (free > 0 && last >= this.endOffset) take(this.#push(Math.min(last, lastWithin(o, this.endOffset, free, o.isStrict)), AVAILABLE, 0))
    for (const { firstOffset, lastOffset } of o.aborted) this.#archive(firstOffset, lastOffset, run => run.acquisition === acquisition)
    const acquired = this.#runs.filter(run => run.acquisition === acquisition && run.state === ACQUIRED).flatMap(run => inBatches(run, o))
    this.#advance()
    return acquired
  }

  /** Archives the offsets between `fetchOffset` and the first batch that the read found. Compaction has removed their records. */
  #skipMissing(fetchOffset: number, found: number): void {
    if (found <= fetchOffset) return
    this.#archive(fetchOffset, found - 1, isFree)
    if (found <= this.endOffset) return
    if (this.#runs.length === 0) this.#startOffset = found
    else this.#push(found - 1, ARCHIVED, 0)
  }

  #archive(firstOffset: number, lastOffset: number, isWanted: (run: Run) => boolean): void {
    this.#splitAt(lastOffset + 1)
    for (let i = this.#splitAt(firstOffset); i < this.#runs.length && this.#runs[i]!.first <= lastOffset; i++)
      if (isWanted(this.#runs[i]!)) settle(this.#runs[i]!, ARCHIVED)
  }

  // ---------------------------------------------------------------------------------------------------------------------- acknowledgements

  /**
   * Validates a request's acknowledgements, and accepts all or none of them. They take effect when `stored` is called.
   * @param o.write  the sequence number of the state write that will store them
   * @param o.renewedUntil  the new expiry time of renewed locks; undefined if renewal is disabled
   */
  acknowledge(
    acknowledgements: readonly Acknowledgement[],
    o: { readonly memberId: string; readonly write: number; readonly renewedUntil: number | undefined },
    limits: ShareLimits,
  ): { readonly errorCode: number; readonly errorMessage: string | null; readonly hasChanged: boolean } {
    const found: { readonly run: Run; readonly type: number }[] = []
    const refused = (errorCode: number, errorMessage: string) => ({ errorCode, errorMessage, hasChanged: false })
    for (const { firstOffset, lastOffset, acknowledgeTypes } of acknowledgements) {
      if (lastOffset < this.#startOffset) continue
      if (lastOffset >= this.endOffset)
        return refused(INVALID_REQUEST, 'Batch record not found. The last offset in request is past acquired records.')
      for (let from = Math.max(firstOffset, this.#startOffset); from <= lastOffset;) {
        const type = acknowledgeTypes[acknowledgeTypes.length > 1 ? from - firstOffset : 0]!
        let to = from
        if (acknowledgeTypes.length === 1) to = lastOffset
        else while (to < lastOffset && acknowledgeTypes[to + 1 - firstOffset] === type) to++
        this.#splitAt(to + 1)
        for (let i = this.#splitAt(from); i < this.#runs.length && this.#runs[i]!.first <= to; i++) {
          const run = this.#runs[i]!
          if (run.state !== ACQUIRED) return refused(INVALID_RECORD_STATE, 'The offset cannot be acknowledged. The offset is not acquired.')
          if (run.memberId !== o.memberId) return refused(INVALID_RECORD_STATE, 'Member is not the owner of batch record')
          if (run.decided !== undefined)
            return refused(INVALID_RECORD_STATE, 'The record state is invalid. The acknowledgement of delivery could not be completed.')
          if (type === RENEW && o.renewedUntil === undefined)
            return refused(INVALID_RECORD_STATE, 'Renewing acquisition locks is not enabled for the group.')
          found.push({ run, type })
        }
        from = to + 1
      }
    }
    for (const { run, type } of found) {
      if (type === RENEW) run.lockedUntil = o.renewedUntil!
      else run.decided = { to: outcomeOf(run, type, limits), isRejected: type === REJECT, write: o.write }
    }
    return { errorCode: NONE, errorMessage: null, hasChanged: found.some(({ type }) => type !== RENEW) }
  }

  /** Applies the acknowledgements of a completed state write. If the write failed, they are discarded and the members keep their locks. */
  stored(write: number, isStored: boolean): void {
    for (const run of this.#runs) {
      if (run.decided?.write !== write) continue
      const { to, isRejected } = run.decided
      run.decided = undefined
      if (isStored) settle(run, to, isRejected)
    }
    this.#advance()
  }

  /** Releases either all locks of one member, or all expired locks. @returns whether any lock was released */
  release(which: { readonly memberId: string } | { readonly now: number }, limits: ShareLimits): boolean {
    let hasChanged = false
    for (const run of this.#runs) {
      const isOver = 'now' in which ? run.lockedUntil <= which.now : run.memberId === which.memberId
      if (run.state !== ACQUIRED || run.decided !== undefined || !isOver) continue
      settle(run, outcomeOf(run, RELEASE, limits))
      hasChanged = true
    }
    this.#advance()
    return hasChanged
  }

  /** Advances the start offset, because the log's records below `offset` were deleted. */
  startAt(offset: number): void {
    if (offset <= this.#startOffset) return
    this.#splitAt(offset)
    this.#runs = this.#runs.filter(({ first }) => first >= offset)
    this.#startOffset = offset
    this.#advance()
  }

  /**
   * Returns the state to persist, with pending acknowledgements applied. Acquired records are stored as available, because locks do not
   * survive a leader change.
   */
  toStore(): InFlightState {
    const runs: { firstOffset: number; lastOffset: number; deliveryState: number; deliveryCount: number }[] = []
    let startOffset = this.#startOffset
    let doneCount = 0
    for (const { first: firstOffset, last: lastOffset, state, deliveryCount: count, decided } of this.#runs) {
      const isLocked = state === ACQUIRED && decided === undefined
      const deliveryState = isLocked ? AVAILABLE : (decided?.to ?? state)
      const deliveryCount = isLocked ? count - 1 : count
      const willBeDone = deliveryState === ACKNOWLEDGED || deliveryState === ARCHIVED
      if (willBeDone && firstOffset === startOffset) {
        startOffset = lastOffset + 1
        continue
      }
      if (willBeDone) doneCount += lastOffset - firstOffset + 1
      const before = runs.at(-1)
      const goesOn =
        before?.lastOffset === firstOffset - 1 && before.deliveryState === deliveryState && before.deliveryCount === deliveryCount
      if (goesOn) before.lastOffset = lastOffset
      else if (deliveryState !== AVAILABLE || deliveryCount > 0) runs.push({ firstOffset, lastOffset, deliveryState, deliveryCount })
    }
    return { startOffset, doneCount, runs }
  }

  // ---------------------------------------------------------------------------------------------------------------------------------- runs

  #push(last: number, state: Settled, deliveryCount: number): Run {
    const unlocked = { memberId: '', lockedUntil: 0, decided: undefined, isRejected: false, acquisition: 0 }
    const run = { first: this.endOffset, last, state, deliveryCount, originalCount: last - this.endOffset + 1, ...unlocked }
    this.#runs.push(run)
    return run
  }

  /** Splits the run that contains `offset`, so that a run starts there. @returns the index of the first run at or after `offset` */
  #splitAt(offset: number): number {
    let [low, high] = [0, this.#runs.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#runs[middle]!.last < offset) low = middle + 1
      else high = middle
    }
    const run = this.#runs[low]
    if (run === undefined || run.first >= offset) return low
    this.#runs.splice(low + 1, 0, { ...run, first: offset })
    run.last = offset - 1
    return low + 1
  }

  /** Advances the start offset past completed records, and merges adjacent runs with equal state. */
  #advance(): void {
    const done = this.#runs.findIndex(run => !isDone(run))
    const left = done === -1 ? [] : this.#runs.slice(done)
    this.#startOffset = left[0]?.first ?? this.endOffset
    this.#runs = []
    for (const run of left) {
      const before = this.#runs.at(-1)
      if (before !== undefined && isEqual(before, run)) {
        before.last = run.last
        before.originalCount = Math.max(before.originalCount, run.originalCount)
      } else this.#runs.push(run)
    }
  }
}

function isFree({ state, decided }: Run): boolean {
  return state === AVAILABLE && decided === undefined
}

function isDone({ state, decided }: Run): boolean {
  return (state === ACKNOWLEDGED || state === ARCHIVED) && decided === undefined
}

function isEqual(a: Run, b: Run): boolean {
  const isSameLock = a.memberId === b.memberId && a.lockedUntil === b.lockedUntil && a.decided === b.decided
  return a.state === b.state && a.deliveryCount === b.deliveryCount && a.isRejected === b.isRejected && isSameLock
}

function settle(run: Run, to: Settled, isRejected = false): void {
  run.state = to
  run.memberId = ''
  run.lockedUntil = 0
  run.isRejected = isRejected && to === ARCHIVING
}

function outcomeOf({ deliveryCount }: Run, type: number, { maxDeliveries, hasDeadLetters }: ShareLimits): Settled {
  if (type === ACCEPT) return ACKNOWLEDGED
  if (type === GAP) return ARCHIVED
  if (type === RELEASE && deliveryCount < maxDeliveries) return AVAILABLE
  return hasDeadLetters ? ARCHIVING : ARCHIVED
}

/**
 * Limits how many records are redelivered together, so that one poison record does not use up the delivery attempts of its neighbours.
 * Example: with a limit of 5 deliveries, 100 records are delivered together three times, then 50 at a time, and finally one by one.
 * @returns undefined if the records have not failed often enough to be limited
 */
function redeliveryLimit({ originalCount, deliveryCount }: Run, { maxDeliveries }: ShareLimits): number | undefined {
  const limit = Math.max(2, Math.ceil(maxDeliveries / 2))
  if (deliveryCount < limit) return undefined
  if (deliveryCount === maxDeliveries - 1 && maxDeliveries > 2) return 1
  return Math.max(1, originalCount >>> (deliveryCount - limit + 1))
}

/** Returns the last of `count` offsets that start at `first`. Unless `isStrict`, it is rounded up to the end of its batch. */
function lastWithin({ batches }: Acquisition, first: number, count: number, isStrict: boolean): number {
  const last = first + count - 1
  if (isStrict) return last
  return batches.find(({ firstOffset, lastOffset }) => firstOffset <= last && last <= lastOffset)?.lastOffset ?? last
}

/** Splits a run at batch boundaries, into ranges of at least `batchSize` records. The last range may be smaller. */
function inBatches({ first, last, deliveryCount }: Run, { batches, batchSize, isStrict }: Acquisition): AcquiredRange[] {
  const ranges: AcquiredRange[] = []
  let firstOffset = first
  if (!isStrict && last - first >= batchSize) {
    for (const { firstOffset: next } of batches) {
      if (next <= firstOffset || next > last || next - firstOffset < batchSize) continue
      ranges.push({ firstOffset, lastOffset: next - 1, deliveryCount })
      firstOffset = next
    }
  }
  return [...ranges, { firstOffset, lastOffset: last, deliveryCount }]
}
