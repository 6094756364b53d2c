// The records of one partition that a share group has in delivery (KIP-932). A core: no I/O, no clock. Facts: Kafka's SharePartition.
// - all records below `startOffset` are done; none from `endOffset` on was ever delivered
// - in between, each record is available, or locked for one member, or has failed and waits for the dead letter topic (archiving), or is
//   done (acknowledged or archived)
// - a member's acknowledgement is decided at once and takes effect when it is stored; until then nobody gets the record
// We differ from Kafka: records in a row with equal state are one run, whatever batches they came in.
import { INVALID_RECORD_STATE, INVALID_REQUEST, NONE } from '../../protocol/errors.ts'

/** Kafka's numbers, as they are stored. */
export const AVAILABLE = 0
export const ACQUIRED = 1
export const ACKNOWLEDGED = 2
/** The record has failed, and is not in the dead letter topic yet (KIP-1191). */
export const ARCHIVING = 3
export const ARCHIVED = 4
type Settled = typeof AVAILABLE | typeof ACKNOWLEDGED | typeof ARCHIVING | typeof ARCHIVED

const SETTLED: readonly Settled[] = [AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED]

/** Kinds of acknowledgement, by the numbers of the protocol. A gap has no record: compaction removed it, or it ended a transaction. */
export const GAP = 0
export const ACCEPT = 1
export const RELEASE = 2
export const REJECT = 3
export const RENEW = 4

/** Records in a row with the same state. */
interface Run {
  readonly first: number
  last: number
  state: Settled | typeof ACQUIRED
  deliveryCount: number
  /** The number of records with which these were first delivered, or loaded. It stays when the run is cut. */
  originalCount: number
  /** The member that has the lock; '' if there is none. */
  memberId: string
  /** When the lock ends, on the clock of the broker. */
  lockedUntil: number
  /** An acknowledgement that is not stored yet. */
  decided: { readonly to: Settled; readonly isRejected: boolean; readonly write: number } | undefined
  /** The records wait for the dead letter topic because a member has rejected them. */
  isRejected: boolean
  /** The call of `acquire` that locked the records last. */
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
  /** False: they were delivered too often. */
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
  /** The most records that are neither done nor untouched. */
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
  /** No record beyond `maxRecords`. Otherwise the last batch is given out whole. */
  readonly isStrict: boolean
  /** Ranges of the answer end with a batch once they have this many records. */
  readonly batchSize: number
}

export interface Acknowledgement extends OffsetRange {
  /** One for all records, or one for each. */
  readonly acknowledgeTypes: readonly number[]
}

export class InFlight {
  #startOffset: number
  /** Without gaps: each run begins where the one before ends. */
  #runs: Run[] = []
  #lastAcquisition = 0

  constructor({ startOffset, runs }: Pick<InFlightState, 'startOffset' | 'runs'>, { maxDeliveries }: Pick<ShareLimits, 'maxDeliveries'>) {
    this.#startOffset = startOffset
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of runs) {
      if (lastOffset < this.endOffset) continue
      if (firstOffset > this.endOffset) this.#push(firstOffset - 1, AVAILABLE, 0)
      const run = this.#push(lastOffset, SETTLED.find(state => state === deliveryState) ?? AVAILABLE, deliveryCount)
      // The reason is not stored.
      run.isRejected = run.state === ARCHIVING && deliveryCount < maxDeliveries
    }
    this.#advance()
  }

  /** All records below it are done. */
  get startOffset(): number {
    return this.#startOffset
  }

  /** No record from here on was ever delivered. */
  get endOffset(): number {
    return (this.#runs.at(-1)?.last ?? this.#startOffset - 1) + 1
  }

  /** The next offset from which records can be given out. Undefined: too many are in delivery. */
  fetchOffset({ maxInFlight }: ShareLimits): number | undefined {
    const free = this.#runs.find(isFree)
    if (free !== undefined) return free.first
    return this.#countedOffsets() < maxInFlight ? this.endOffset : undefined
  }

  /**
   * Offsets that count as in delivery. While the first record waits for the dead letter topic, those that are done do not count, or it
   * would stop the partition.
   */
  #countedOffsets(): number {
    if (this.#runs[0]?.state !== ARCHIVING) return this.endOffset - this.#startOffset
    return this.#runs.reduce((sum, run) => (isDone(run) ? sum : sum + run.last - run.first + 1), 0)
  }

  /** When the next lock ends. Infinity: there is none. */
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

  /** The records of `failed`, or the first of them, are in the dead letter topic. Others may have failed since. */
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
    this.#cut(last + 1)
    for (let i = this.#cut(first); i < this.#runs.length && this.#runs[i]!.first <= last && count < o.maxRecords; i++) {
      const run = this.#runs[i]!
      if (!isFree(run)) continue
      const most = mostOf(run, limits)
      if (most !== undefined && count > 0) break
      const wanted = Math.min(run.last, lastWithin(o, run.first, o.maxRecords - count, o.isStrict))
      this.#cut(Math.min(wanted + 1, run.first + (most ?? Number.POSITIVE_INFINITY)))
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

  /** Compaction has removed the records between the offset that was read and the first batch that was found. */
  #skipMissing(fetchOffset: number, found: number): void {
    if (found <= fetchOffset) return
    this.#archive(fetchOffset, found - 1, isFree)
    if (found <= this.endOffset) return
    if (this.#runs.length === 0) this.#startOffset = found
    else this.#push(found - 1, ARCHIVED, 0)
  }

  #archive(firstOffset: number, lastOffset: number, isWanted: (run: Run) => boolean): void {
    this.#cut(lastOffset + 1)
    for (let i = this.#cut(firstOffset); i < this.#runs.length && this.#runs[i]!.first <= lastOffset; i++)
      if (isWanted(this.#runs[i]!)) settle(this.#runs[i]!, ARCHIVED)
  }

  // ---------------------------------------------------------------------------------------------------------------------- acknowledgements

  /**
   * Decides all acknowledgements of a request, or none of them. They take effect with `stored`.
   * @param o.write  the number of the write that will store them
   * @param o.renewedUntil  the end of renewed locks; undefined: locks cannot be renewed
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
      for (let from = Math.max(firstOffset, this.#startOffset); from <= lastOffset; ) {
        const type = acknowledgeTypes[acknowledgeTypes.length > 1 ? from - firstOffset : 0]!
        let to = from
        if (acknowledgeTypes.length === 1) to = lastOffset
        else while (to < lastOffset && acknowledgeTypes[to + 1 - firstOffset] === type) to++
        this.#cut(to + 1)
        for (let i = this.#cut(from); i < this.#runs.length && this.#runs[i]!.first <= to; i++) {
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

  /** A write has ended. If it failed, its members still have their locks. */
  stored(write: number, isStored: boolean): void {
    for (const run of this.#runs) {
      if (run.decided?.write !== write) continue
      const { to, isRejected } = run.decided
      run.decided = undefined
      if (isStored) settle(run, to, isRejected)
    }
    this.#advance()
  }

  /** Ends locks: those of one member, or those that are over. @returns whether there were any */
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

  /** Records below the offset were deleted. */
  startAt(offset: number): void {
    if (offset <= this.#startOffset) return
    this.#cut(offset)
    this.#runs = this.#runs.filter(({ first }) => first >= offset)
    this.#startOffset = offset
    this.#advance()
  }

  /** The state to store: as it will be when all acknowledgements have taken effect. A lock is not stored, because it ends with the leader. */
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

  /** Lets a run begin at the offset, if there are records. @returns the index of the first run that does not end before the offset */
  #cut(offset: number): number {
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

  /** Forgets records at the beginning that are done, and joins equal runs. */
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
 * Records that have failed often are given out in ever smaller numbers, and alone for the last time, so that one bad record does not take
 * others with it. @returns undefined for other records
 */
function mostOf({ originalCount, deliveryCount }: Run, { maxDeliveries }: ShareLimits): number | undefined {
  const limit = Math.max(2, Math.ceil(maxDeliveries / 2))
  if (deliveryCount < limit) return undefined
  if (deliveryCount === maxDeliveries - 1 && maxDeliveries > 2) return 1
  return Math.max(1, originalCount >>> (deliveryCount - limit + 1))
}

/** The last of `count` records from `first` on, or the end of its batch. */
function lastWithin({ batches }: Acquisition, first: number, count: number, isStrict: boolean): number {
  const last = first + count - 1
  if (isStrict) return last
  return batches.find(({ firstOffset, lastOffset }) => firstOffset <= last && last <= lastOffset)?.lastOffset ?? last
}

/** Cuts the records of a run where a batch begins, whenever there are `batchSize` of them. */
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
