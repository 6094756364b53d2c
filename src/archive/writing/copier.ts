// Copies the records of the partitions that this broker leads, as plan.ts decides, and remembers each copy until a manifest names it.
// A round waits for its tail and its backlogs. Replacements run beside the rounds.
//
// A compacted copy replaces archived records only after a consistent manifest has all records that were committed when it was made.
// Example: the archive has offsets 0 to 4, and key A at 2. A gets a new value at 9, so compaction removes 2. If a new copy of 0 to 7
// entered a manifest without 9, a restore would have no value for A. An inconsistent manifest with 9 is not enough either: a restore
// aborts the transactions since the last consistent one. Only a repair accepts that, because the records that it replaces are damaged.
import { type Env, within } from '../../env/env.ts'
import type { ObjectStore } from '../../env/objects.ts'
import { COUNTS, TIME } from '../../limits/budgets.ts'
import { KafkaError, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE } from '../../protocol/errors.ts'
import { knowsLatest } from '../../replication/leader/leader.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import type { Uuid } from '../../util/uuid.ts'
import { type ArchivedPartition, type Extent, segmentsOf, withChange } from '../format/catalogue.ts'
import { randomId, type Stamp, segmentName, stampOf, tailName } from '../format/names.ts'
import { leadsForCertain, type PartitionEnd } from './cut.ts'
import { type Copied, partitionSetOf } from './messages.ts'
import {
  bytesBetween,
  type Copy,
  changeOf,
  closedSegmentFrom,
  fitForTail,
  isWorthCopyingAnew,
  type LedLog,
  nextOfBacklog,
  nextRepair,
  nextReplacement,
  segmentsEndOf,
} from './plan.ts'
import type { Problems } from './problems.ts'
import { type Destination, uploadPart, uploadSegment, uploadTail } from './uploads.ts'

/** Limits for the tails of one partition, between which they share `COUNTS.archiveTails`. */
const LEAST_TAILS = 30
const MOST_TAILS = 360
/** Replacements also become due by age and by compaction, in partitions without new records. */
const CHECK_ALL_MS = 60_000

export interface CopierOptions {
  readonly nodeId: number
  readonly store: ObjectStore
  readonly problems: Problems
  /** Returns the partition as the newest manifest has it. */
  readonly listedOf: (replica: LocalReplica) => ArchivedPartition | undefined
  /** Returns true if the newest manifest is consistent. */
  readonly isConsistent: () => boolean
  /** Returns the segments of a partition that were found by their names, and that no manifest has. */
  readonly foundOf: (replica: LocalReplica) => readonly Extent[]
  /** Rejects if the objects that were just stored are not in the writer's archive. */
  readonly checkStore: () => Promise<void>
  /** @param sizeBytes  undefined if the segment was not stored */
  readonly triedSegment: (replica: LocalReplica, sizeBytes: number | undefined) => void
}

/** The word of the writer at the beginning of a round. */
export interface RoundFacts {
  /** The manifest for which objects are named now. */
  readonly stamp: Stamp
  readonly writerId: string
  /** As in the newest manifest. */
  readonly acceptsFrom: number
  readonly removed: ReadonlySet<Uuid>
  /** The names of objects whose records are to be copied anew. */
  readonly damaged: ReadonlySet<string>
}

/** One leadership of a partition. */
interface Led {
  readonly replica: LocalReplica
  readonly leaderEpoch: number
  /** Stored, and not in the newest manifest. */
  copies: Extent[]
  /** By name of a compacted copy: the end offset that a consistent manifest must reach before the copy may replace archived records. */
  readonly awaitedEndOffsets: Map<string, number>
  /** The partition of a manifest, once it was found to agree with the log. It lets a round pass over an idle partition. */
  agreed: ArchivedPartition | undefined
  /** The base offset of the open segment at the last poll. */
  openBaseOffset: number
  /** The offset up to which the segments of a compacted log are copied anew; undefined if they are not being copied. */
  copiedAnewTo: number | undefined
}

interface Upload {
  readonly led: Led
  readonly copy: Copy
  readonly purpose: 'backlog' | 'replacement'
  readonly stamp: Stamp
}

export class Copier {
  readonly #env: Env
  readonly #o: CopierOptions
  readonly #led = new Map<LocalReplica, Led>()
  /** Partitions with a large backlog, and the offset that they are to reach. */
  readonly #backlogs = new Map<Led, number>()
  /** Partitions for which a replacement may be due. */
  readonly #unchecked = new Set<Led>()
  readonly #uploads = new Set<Upload>()
  #round: RoundFacts = { stamp: { epoch: 0, sequence: 0 }, writerId: '', acceptsFrom: 0, removed: new Set(), damaged: new Set() }
  #tail: { readonly stamp: Stamp; readonly stored: Promise<unknown> } | undefined
  #checkAllAt = 0
  #backlogsEnded: (() => void) | undefined

  constructor(env: Env, options: CopierOptions) {
    this.#env = env
    this.#o = options
  }

  /**
   * Forgets the copies that a manifest names, or that no manifest will accept.
   * @returns the lowest sequence among the other ones, and among the uploads under way
   */
  begin(round: RoundFacts): number {
    const { stamp, removed, damaged } = round
    // An archive that was emptied counts its epochs anew, so stamps do not tell its copies from those before.
    const isAnother = stamp.epoch === this.#round.stamp.epoch && round.writerId !== this.#round.writerId
    this.#round = round
    if (damaged.size > 0) this.#checkAllAt = 0
    const pending = [...this.#uploads, ...(this.#tail === undefined ? [] : [this.#tail])].map(upload => upload.stamp)
    for (const led of this.#led.values()) if (isAnother || !isStillLed(led) || removed.has(led.replica.topicId)) this.#forget(led)
    for (const led of this.#led.values()) {
      if (led.copies.length === 0) continue
      this.#reviewCopies(led)
      pending.push(...led.copies.map(({ name }) => stampOf(name)!))
    }
    return pending.filter(each => this.#isAccepted(each)).reduce((least, { sequence }) => Math.min(least, sequence), stamp.sequence)
  }

  /** Stores the records up to the ends of a cut. Never rejects: a partition that could not be copied is not `whole`. */
  async copy(ends: readonly PartitionEnd[]): Promise<Copied> {
    while (this.#tail !== undefined) await this.#tail.stored
    const cut = ends.filter(end => this.#mayCopy(end)).map(end => ({ ...end, led: this.#ledOf(end) }))
    const backlogs = cut.flatMap(({ led, endOffset }) => {
      const baseOffset = this.#isListed(led, endOffset) ? endOffset : this.#changeOf(led, endOffset).endOffset
      // Remote records that the archive lacks leave a hole, behind which nothing can enter a manifest.
      return baseOffset >= endOffset || baseOffset < led.replica.log.localStartOffset
        ? []
        : [{ led, baseOffset, endOffset, sizeBytes: bytesBetween(led.replica.log, baseOffset, endOffset) }]
    })
    const small = new Set(fitForTail(backlogs))
    for (const backlog of backlogs) if (!small.has(backlog)) this.#backlogs.set(backlog.led, backlog.endOffset)
    if (this.#backlogs.size === 0) this.#o.problems.forget('copying a backlog')
    const backlogsEnded = new Promise<void>(resolve => void (this.#backlogsEnded = resolve))
    this.#startUploads()
    await Promise.all([this.#storeTail([...small]), within(this.#env.clock, TIME.archiveBacklog.size, backlogsEnded)])
    const copied = this.#resultOf(cut.filter(end => this.#mayCopy(end)))
    const now = this.#env.clock.now()
    for (const { led } of now >= this.#checkAllAt ? cut : backlogs) this.#unchecked.add(led)
    if (now >= this.#checkAllAt) this.#checkAllAt = now + CHECK_ALL_MS
    this.#startUploads()
    if (this.#uploads.size === 0) this.#o.problems.forget('copying segments')
    return copied
  }

  /** Copies the segments that were closed since the last poll, without waiting for a round. */
  lookForClosedSegments(): void {
    for (const led of this.#led.values()) {
      const { highWatermark, log } = led.replica
      const baseOffset = log.segments.at(-1)?.baseOffset ?? 0
      if (baseOffset === led.openBaseOffset || baseOffset > highWatermark) continue
      led.openBaseOffset = baseOffset
      this.#unchecked.add(led)
    }
    this.#startUploads()
  }

  /** No further upload begins. */
  close(): void {
    for (const led of this.#led.values()) this.#forget(led)
    this.#backlogsEnded?.()
  }

  /** Drops the copies that no later manifest needs, and ends the waits of compacted copies that the newest manifest satisfies. */
  #reviewCopies(led: Led): void {
    const listed = this.#o.listedOf(led.replica)
    const damaged = listed?.extents.filter(({ name }) => this.#round.damaged.has(name)) ?? []
    const repairs = new Set(led.copies.filter(copy => damaged.some(extent => isWithin(copy, extent))).map(({ name }) => name))
    for (const [name, endOffset] of led.awaitedEndOffsets)
      if (endOffset <= (listed?.endOffset ?? -1) && (this.#o.isConsistent() || repairs.has(name))) led.awaitedEndOffsets.delete(name)
    const listedNames = new Set(listed?.extents.map(({ name }) => name))
    led.copies = led.copies.filter(({ name }) => !listedNames.has(name) && this.#isAccepted(stampOf(name)!))
    const needed = new Set(
      [this.#changeOf(led), this.#changeWith(led, led.copies)].flatMap(({ extents }) => extents.map(({ name }) => name)),
    )
    led.copies = led.copies.filter(({ name }) => needed.has(name))
  }

  #mayCopy({ replica, leaderEpoch }: PartitionEnd): boolean {
    const listedEpoch = this.#o.listedOf(replica)?.epochs.at(-1)?.epoch ?? -1
    return leadsForCertain(replica) && replica.leaderEpoch === leaderEpoch && listedEpoch <= leaderEpoch
  }

  #ledOf({ replica, leaderEpoch }: PartitionEnd): Led {
    const known = this.#led.get(replica)
    if (known?.leaderEpoch === leaderEpoch) return known
    if (known !== undefined) this.#forget(known)
    const led: Led = {
      replica,
      leaderEpoch,
      copies: [],
      awaitedEndOffsets: new Map(),
      agreed: undefined,
      openBaseOffset: -1,
      copiedAnewTo: undefined,
    }
    this.#led.set(replica, led)
    return led
  }

  #forget(led: Led): void {
    this.#led.delete(led.replica)
    this.#backlogs.delete(led)
    this.#unchecked.delete(led)
  }

  /** Returns true if the newest manifest is known to have the partition as it is up to this offset. */
  #isListed({ replica, copies, agreed }: Led, endOffset: number): boolean {
    const isSame = agreed?.endOffset === endOffset && agreed.logStartOffset >= replica.log.logStartOffset
    return isSame && copies.length === 0 && agreed === this.#o.listedOf(replica) && this.#o.foundOf(replica).length === 0
  }

  /** The copies that may enter the next manifest. A compacted copy that only adds records need not wait. */
  #readyCopiesOf(led: Led): readonly Extent[] {
    if (led.awaitedEndOffsets.size === 0) return led.copies
    const { endOffset } = this.#changeWith(led, [])
    return led.copies.filter(({ name, baseOffset }) => baseOffset >= endOffset || !led.awaitedEndOffsets.has(name))
  }

  /** The change for the next manifest. */
  #changeOf(led: Led, maxEndOffset?: number): ArchivedPartition {
    return this.#changeWith(led, this.#readyCopiesOf(led), maxEndOffset)
  }

  #changeWith(led: Led, copies: readonly Extent[], maxEndOffset?: number): ArchivedPartition {
    return changeOf(this.#o.listedOf(led.replica), logOf(led), [...this.#o.foundOf(led.replica), ...copies], maxEndOffset)
  }

  /** The partition as it will be when a manifest names these copies. */
  #archivedOf(led: Led, copies: readonly Extent[] = led.copies): ArchivedPartition {
    return withChange(this.#o.listedOf(led.replica), this.#changeWith(led, copies))
  }

  #resultOf(cut: readonly (PartitionEnd & { readonly led: Led })[]): Copied {
    const changed: ArchivedPartition[] = []
    const whole: LocalReplica[] = []
    for (const { led, replica, endOffset, isExact, compactedCount } of cut) {
      if (this.#isListed(led, endOffset)) {
        if (isExact) whole.push(replica)
        continue
      }
      const [listed, change] = [this.#o.listedOf(replica), this.#changeOf(led, endOffset)]
      const hasCopies = change.extents.length > 0
      if (hasCopies || change.logStartOffset !== listed?.logStartOffset || change.endOffset !== listed.endOffset) changed.push(change)
      else led.agreed = listed
      const mayLackRecords = hasCopies && replica.log.compaction.replacedCount !== compactedCount
      if (isExact && change.endOffset >= endOffset && !mayLackRecords) whole.push(replica)
    }
    return { changed, whole: partitionSetOf(whole) }
  }

  async #storeTail(backlogs: readonly { readonly led: Led; readonly baseOffset: number; readonly endOffset: number }[]): Promise<void> {
    if (backlogs.length === 0) return this.#o.problems.forget('copying new records')
    const { stamp } = this.#round
    const ranges = backlogs.map(({ led: { replica, leaderEpoch }, baseOffset, endOffset }) => ({
      replica,
      leaderEpoch,
      baseOffset,
      endOffset,
    }))
    const stored = this.#o.problems.watch('copying new records', async () => {
      const results = await uploadTail(this.#destination(tailName(this.#o.nodeId, { ...stamp, nonce: randomId(this.#env.random) })), ranges)
      await this.#o.checkStore()
      for (const [i, result] of results.entries()) if (!(result instanceof KafkaError)) this.#keep(backlogs[i]!.led, result)
      const failedAt = results.findIndex(result => result instanceof KafkaError && !isOvertaken(result))
      if (failedAt !== -1) throw inPartition(ranges[failedAt]!.replica, results[failedAt] as KafkaError)
    })
    this.#tail = { stamp, stored: stored.then(() => (this.#tail = undefined)) }
    await this.#tail.stored
  }

  #startUploads(): void {
    for (const [led, endOffset] of [...this.#backlogs]) {
      const uploads = this.#uploadsOf(led)
      if (uploads.some(({ purpose }) => purpose === 'backlog') || this.#isFull('backlog')) continue
      // A compacted copy waits until the backlog is archived. Later segments cannot enter a manifest before it, so copy parts instead.
      const ready = this.#readyCopiesOf(led)
      const mayCopySegment = uploads.length === 0 && ready.length === led.copies.length
      const copy = isStillLed(led) ? nextOfBacklog(this.#archivedOf(led, ready), logOf(led), { endOffset, mayCopySegment }) : undefined
      if (copy === undefined) this.#backlogs.delete(led)
      else void this.#upload({ led, copy, purpose: 'backlog', stamp: this.#round.stamp })
    }
    if (this.#backlogs.size === 0) this.#backlogsEnded?.()
    for (const led of this.#unchecked) {
      if (this.#isFull('replacement')) break
      if (this.#backlogs.has(led) || this.#uploadsOf(led).length > 0) continue
      this.#unchecked.delete(led)
      const copy = isStillLed(led) ? this.#nextReplacement(led) : undefined
      if (copy !== undefined && copy.baseOffset >= led.replica.log.localStartOffset)
        void this.#upload({ led, copy, purpose: 'replacement', stamp: this.#round.stamp })
    }
  }

  #nextReplacement(led: Led): Copy | undefined {
    const [archived, log, nowMs] = [this.#archivedOf(led), logOf(led), this.#env.clock.wallTime()]
    const { highWatermark } = led.replica
    const repair = nextRepair(archived, led.replica.log.localStartOffset, this.#round.damaged)
    if (repair !== undefined) {
      led.copiedAnewTo = undefined
      return repair
    }
    const { config, removals } = led.replica.log
    const expiry = { removedTo: removals.endOffset, deleteRetentionMs: config.deleteRetentionMs }
    const maxTails = Math.max(LEAST_TAILS, Math.min(MOST_TAILS, COUNTS.archiveTails.size / this.#led.size))
    const due = nextReplacement(archived, log, { highWatermark, nowMs, maxTails })
    // A busy log may be worth copying anew after each pass. Its new segments and tails must not wait for ever.
    if (due === undefined && config.cleanupPolicy.includes('compact') && isWorthCopyingAnew(archived, log, nowMs, expiry))
      led.copiedAnewTo ??= archived.logStartOffset
    const from = Math.max(led.copiedAnewTo ?? Number.POSITIVE_INFINITY, archived.logStartOffset)
    const anew = from < segmentsEndOf(archived) ? closedSegmentFrom(log, from, highWatermark) : undefined
    if (anew !== undefined) return anew
    led.copiedAnewTo = undefined
    return due
  }

  async #upload(upload: Upload): Promise<void> {
    const { led, copy, purpose } = upload
    this.#uploads.add(upload)
    const extent = await this.#o.problems.watch(purpose === 'backlog' ? 'copying a backlog' : 'copying segments', () =>
      this.#store(upload).catch((error: unknown) => {
        if (!(error instanceof KafkaError)) throw error
        if (!isOvertaken(error)) throw inPartition(led.replica, error)
        return undefined
      }),
    )
    this.#uploads.delete(upload)
    // After a failure, the next round tries again.
    if (extent === undefined || !this.#keep(led, extent)) {
      if (purpose === 'backlog') this.#backlogs.delete(led)
      this.#checkAllAt = 0
    } else {
      if (led.copiedAnewTo !== undefined && purpose === 'replacement') led.copiedAnewTo = copy.endOffset
      this.#unchecked.add(led)
    }
    if (copy.kind === 'segment') this.#o.triedSegment(led.replica, extent?.sizeBytes)
    this.#startUploads()
  }

  async #store({ led, copy, stamp }: Upload): Promise<Extent> {
    const { replica, leaderEpoch } = led
    const range = { replica, leaderEpoch, baseOffset: copy.baseOffset, endOffset: copy.endOffset }
    const destination = this.#destination(segmentName(replica, copy.baseOffset, { ...stamp, nonce: randomId(this.#env.random) }))
    const before = segmentsOf(this.#archivedOf(led)).find(({ endOffset }) => endOffset === copy.baseOffset)
    const { extent, isCompacted } = await (copy.kind === 'part'
      ? uploadPart(destination, range)
      : uploadSegment(destination, range, before))
    await this.#o.checkStore()
    if (isCompacted) led.awaitedEndOffsets.set(extent.name, committedBoundOf(replica))
    return extent
  }

  /** @returns false if no manifest will accept the copy */
  #keep(led: Led, extent: Extent): boolean {
    const isWanted = this.#led.get(led.replica) === led && this.#isAccepted(stampOf(extent.name)!)
    if (isWanted) led.copies.push(extent)
    return isWanted
  }

  #isAccepted({ epoch, sequence }: Stamp): boolean {
    return epoch === this.#round.stamp.epoch && sequence >= this.#round.acceptsFrom
  }

  #uploadsOf(led: Led): Upload[] {
    return [...this.#uploads].filter(upload => upload.led === led)
  }

  #isFull(purpose: Upload['purpose']): boolean {
    return [...this.#uploads].filter(upload => upload.purpose === purpose).length >= COUNTS.archiveUploads.size
  }

  #destination(name: string): Destination {
    return { store: this.#o.store, name, copiedAtMs: this.#env.clock.wallTime() }
  }
}

function isStillLed({ replica, leaderEpoch }: Led): boolean {
  return replica.leader?.leaderEpoch === leaderEpoch
}

/** No committed record lies at or above this offset. The high watermark of a new leader may still be lower than its predecessor's. */
function committedBoundOf({ leader, highWatermark, log }: LocalReplica): number {
  return leader !== undefined && knowsLatest(leader) ? highWatermark : log.logEndOffset
}

function isWithin(inner: Extent, outer: Extent): boolean {
  return outer.baseOffset <= inner.baseOffset && inner.endOffset <= outer.endOffset
}

function logOf({ replica: { topicId, partition, log } }: Led): LedLog {
  const { logStartOffset, logEndOffset, segments } = log
  return { topicId, partition, logStartOffset, logEndOffset, epochs: log.epochs.entries, segments }
}

/** Another leader or retention was faster. That is no fault, and the next round goes on from there. */
function isOvertaken({ code }: KafkaError): boolean {
  return code === NOT_LEADER_OR_FOLLOWER || code === OFFSET_OUT_OF_RANGE
}

function inPartition({ topic, partition }: LocalReplica, error: KafkaError): KafkaError {
  return new KafkaError(error.code, `${topic}-${partition} cannot be read: ${error.message}`)
}
