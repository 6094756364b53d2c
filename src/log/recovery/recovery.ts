// Opens a log: checks its files and gives a verdict (docs/internals/ARCHITECTURE.md, rule 3).
// - new: the log has never had records.
// - clean: nothing is damaged. After an orderly close the checkpoint is trusted, else everything after it is read and checked.
// - torn: the first damage lies at or after the checkpoint, among bytes that may have been unflushed. The log ends before it. The rest is
//   deleted only if it is an unfinished end (torn-tail.ts). Else it is set aside, and the mark `loose` lets other replicas lead first.
// - corrupt: any other damage. The bytes from there on are set aside, and a mark in `meta` stays until somebody accepts the rest. Until
//   then the caller does not serve the log.
// The catalog is a cache and may be older than the files, so only its entries for their present edition are used (../segments/edition.ts).
// Missing entries cost time, because more is read. The catalog is never a reason to cut records.

import { isFullDisk } from '../../env/env.ts'
import { flushFile, isMissing, isOfOtherKind } from '../../env/files.ts'
import * as batch from '../../protocol/batch.ts'
import { BATCH_HEADER_BYTES } from '../../protocol/batch.ts'
import { UNFLUSHED_WINDOW_BYTES } from '../append/writer.ts'
import { readProducerBatch } from '../batches/producer-batch.ts'
import { DamagedLogError, headerFault, walkFile } from '../batches/walk.ts'
import { finishSwaps } from '../compaction/swap.ts'
import type { LogConfig } from '../config.ts'
import type { FoundCatalog, FoundFiles } from '../directory/checkpoints.ts'
import type { DurableLogState, Mark } from '../directory/durable-state.ts'
import type { LogDirectory } from '../directory/log-directory.ts'
import { SET_ASIDE_ADVICE } from '../directory/set-aside.ts'
import { decodeProducers } from '../producers/producer-snapshot.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { abortedFrom, UNKNOWN_COUNT } from '../segments/aborted-index.ts'
import { type CatalogContents, type Checkpoint, type ClosedSegment, entriesValidFor, type ValidEntries } from '../segments/catalog.ts'
import { FIRST_RELEASE_EDITION, UNKNOWN } from '../segments/edition.ts'
import { baseOffsetOf, type Segment } from '../segments/segment.ts'
import { type EpochEntry, LeaderEpochs } from '../state/epochs.ts'
import { rebuildProducers } from '../state/replay.ts'
import { mayHoldBatch } from './torn-tail.ts'

export type Verdict = 'new' | 'clean' | 'torn' | 'corrupt'

export interface RecoveredLog extends FoundCatalog, FoundFiles {
  readonly verdict: Verdict
  /** The log's state in `meta`, as it was found. */
  readonly state: DurableLogState
  readonly producers: ProducerState
  readonly epochs: readonly EpochEntry[]
  /** The catalog matches all of this. */
  readonly isCatalogCurrent: boolean
}

/** Number of files whose sizes are asked for at the same time. */
const CHECKED_AT_ONCE = 16
/** A leader epoch that is further ahead of the metadata than this is a flipped bit, and no sign of lost metadata. */
const MAX_LOST_EPOCHS = 2 ** 16

interface Damage {
  readonly segment: Segment
  readonly position: number
  /** End offset of the undamaged part of the log. */
  readonly offset: number
  readonly reason: string
}

export async function recoverLog(directory: LogDirectory, config: LogConfig, o: LoadedLog & RecoveryOptions): Promise<RecoveredLog> {
  const recovery = new Recovery(directory, config, o)
  try {
    return (await recovery.trust()) ?? (await recovery.scan())
  } catch (error) {
    // After a full disk the caller tries again, and opens the files anew.
    if (isFullDisk(error)) await recovery.closeAll()
    throw error
  }
}

/** The log's entries in both databases, as they were when the store was opened. */
export interface LoadedLog {
  readonly state: DurableLogState
  readonly contents: CatalogContents
}

export interface RecoveryOptions {
  /** The last shutdown was orderly. */
  readonly clean: boolean
  /** A batch of a later epoch is damaged. */
  readonly maxLeaderEpoch: number
}

/** One opening of a log; its steps share the state below. */
class Recovery {
  readonly #directory: LogDirectory
  readonly #config: LogConfig
  readonly #state: DurableLogState
  readonly #contents: CatalogContents
  /** The entries of `contents` that are valid for the present files. */
  #known: ValidEntries
  readonly #clean: boolean
  readonly #maxLeaderEpoch: number
  #checkpoint: Checkpoint | undefined
  #segments: Segment[] = []
  /** Segments that were read, because the catalog does not have them as closed. Their bytes may not be durable yet. */
  readonly #scanned = new Set<Segment>()
  /** File sizes by base offset. Empty when all files are read anyway. */
  #sizes: ReadonlyMap<number, number> = new Map()
  /** A file differs from its entry in the catalog. */
  #differsFromCatalog = false
  readonly #epochs: LeaderEpochs
  #epochsChanged = false
  /** The producer state at the present position of the scan; undefined after batches were skipped. */
  #producers: ProducerState | undefined
  #scanning = false
  #damage: Damage | undefined
  /** Why the log is corrupt wherever its damage lies: records are missing without a trace, or the metadata are older than the log. */
  #lossReason: string | undefined

  constructor(directory: LogDirectory, config: LogConfig, o: LoadedLog & RecoveryOptions) {
    this.#directory = directory
    this.#config = config
    this.#state = o.state
    this.#contents = o.contents
    this.#clean = o.clean
    this.#maxLeaderEpoch = o.maxLeaderEpoch
    const { catalog } = directory
    catalog.edition = o.state.edition ?? (o.state.marks.has('created') ? FIRST_RELEASE_EDITION : catalog.edition)
    this.#known = entriesValidFor(catalog.edition, o.contents)
    this.#checkpoint = this.#known.checkpoint
    this.#epochs = new LeaderEpochs(o.state.epochs)
  }

  // ------------------------------------------------------------------------------------------------------------------------------ trust

  /** After an orderly close the files are not read, provided that the catalog has each of them with the right size. */
  async trust(): Promise<RecoveredLog | undefined> {
    if (!this.#clean) return undefined
    const isOfFirstRelease = this.#state.edition === undefined && this.#contents.checkpoint?.edition === UNKNOWN
    const known = isOfFirstRelease ? firstReleaseEntries(this.#contents) : this.#known
    const { checkpoint } = known
    if (checkpoint === undefined || !checkpoint.closed) return undefined
    const closed = known.segments.filter(({ baseOffset }) => baseOffset < checkpoint.segmentBase)
    if (!this.#isWhole(closed, checkpoint) || (await this.#continuesPast(checkpoint, closed.length > 0))) return undefined
    for (const known of closed) {
      const segment = this.#directory.segment(known.baseOffset)
      segment.restore({ ...known, indexedFrom: known.sizeBytes })
      this.#segments.push(segment)
    }
    const sizes = await this.#sizesOf(this.#segments)
    if (this.#segments.some(segment => sizes.get(segment.baseOffset) !== segment.sizeBytes)) {
      await this.closeAll()
      return undefined
    }
    if (checkpoint.position > 0) {
      const active = this.#directory.segment(checkpoint.segmentBase)
      active.restore({ ...restoredFrom(checkpoint), indexedFrom: checkpoint.position })
      this.#segments.push(active)
      if ((await this.#fileSize(active)) !== checkpoint.position) {
        await this.closeAll()
        return undefined
      }
    }
    if (this.#segments.length > 0) this.#directory.trustFolder()
    this.#known = known
    this.#checkpoint = checkpoint
    this.#differsFromCatalog = isOfFirstRelease
    return this.#result(checkpoint.nextOffset, this.#state.marks.has('damaged') ? 'corrupt' : 'clean', !isOfFirstRelease)
  }

  /**
   * Whether there are segments after the checkpoint, because the catalog is older than the files. The next segment begins where the log
   * ended then. In an empty log it may begin before that, because a follower appends whole batches.
   */
  async #continuesPast({ nextOffset, position }: Checkpoint, hasClosed: boolean): Promise<boolean> {
    if (nextOffset < this.#state.localStartOffset) return true
    if (position > 0 || hasClosed) return (await this.#fileSize(this.#directory.segment(nextOffset))) !== -1
    const found = await this.#directory.identify()
    return found !== 'missing' && (this.#directory.fileNames ?? []).some(name => baseOffsetOf(name) !== undefined)
  }

  /** Whether the closed segments reach from the log start to the checkpoint without a gap. */
  #isWhole(closed: readonly ClosedSegment[], checkpoint: Checkpoint): boolean {
    const starts = [...closed.map(({ baseOffset }) => baseOffset), checkpoint.segmentBase]
    if (starts[0]! > this.#state.localStartOffset) return false
    return closed.every(({ endOffset }, i) => endOffset === starts[i + 1])
  }

  /** File sizes are cheap to check, and show at once when a closed segment was truncated. */
  async #sizesOf(segments: readonly { readonly baseOffset: number; readonly path: string }[]): Promise<Map<number, number>> {
    const sizes = new Map<number, number>()
    for (let i = 0; i < segments.length; i += CHECKED_AT_ONCE) {
      const some = segments.slice(i, i + CHECKED_AT_ONCE)
      const found = await Promise.all(some.map(segment => this.#fileSize(segment)))
      for (const [j, size] of found.entries()) sizes.set(some[j]!.baseOffset, size)
    }
    return sizes
  }

  /** -1: there is no such file. */
  async #fileSize({ path }: { readonly path: string }): Promise<number> {
    try {
      return await this.#directory.disk.size(path)
    } catch (error) {
      if (isMissing(error) || isOfOtherKind(error)) return -1
      throw error
    }
  }

  /** Closes the segments found so far, and forgets them. */
  async closeAll(): Promise<void> {
    for (const segment of this.#segments.splice(0)) await segment.close()
  }

  // ------------------------------------------------------------------------------------------------------------------------------- scan

  async scan(): Promise<RecoveredLog> {
    const names = await this.#openFolder()
    const bases = await this.#withoutDeleted(names.map(baseOffsetOf).filter(base => base !== undefined))
    const closed = new Map(this.#known.segments.map(segment => [segment.baseOffset, segment]))
    if (this.#checkpoint !== undefined) this.#sizes = await this.#sizesOf(bases.map(base => this.#directory.segment(base)))
    let expected = bases[0] ?? this.#state.localStartOffset
    if (expected > this.#state.localStartOffset) {
      this.#lossReason = `the first segment starts at offset ${expected}, but the log should start at ${this.#state.localStartOffset}`
      this.#state.localStartOffset = expected
      this.#state.marks.add('startLost')
    }
    for (const [i, base] of bases.entries()) {
      const segment = this.#directory.segment(base)
      segment.exists = true
      this.#segments.push(segment)
      if (this.#damage !== undefined) continue
      // Compaction leaves gaps only within segments. A gap between two segments means that the first one lost its end.
      if (base !== expected) {
        this.#damage = { segment, position: 0, offset: expected, reason: `the segment starts at offset ${base}, expected ${expected}` }
        continue
      }
      await this.#openSegment(segment, closed.get(base), bases[i + 1])
      expected = segment.endOffset
    }
    const flushed = this.#flushedTo
    if (this.#damage === undefined && expected < flushed)
      this.#lossReason ??= `the log ends at offset ${expected}, but was flushed up to ${flushed}`
    return this.#judge(names.length === 0)
  }

  /** Returns the names of the files in this log's folder; none without a folder of this log. */
  async #openFolder(): Promise<readonly string[]> {
    const directory = this.#directory
    const found = await directory.identify()
    if (found === 'ours' || (found === 'foreign' && this.#state.marks.has('created') && (await directory.repairIdentity()))) {
      for (const name of directory.folderNames) await this.#setAsideFolder(name)
      return finishSwaps(directory.disk, directory.path, directory.fileNames ?? [])
    }
    if (found === 'foreign') await directory.setAsideFolder()
    if (this.#state.marks.has('created'))
      this.#lossReason = found === 'missing' ? 'the folder is missing' : 'the folder does not have the id of this topic'
    return []
  }

  /** Sets aside a folder in the log's folder. If it has the name of a segment, the records of that segment are lost. */
  async #setAsideFolder(name: string): Promise<void> {
    const to = await this.#directory.setAside.moveDirectory(`${this.#directory.path}/${name}`)
    this.#directory.logger.log('warn', 'set aside a folder in a log', { ...this.#directory.name, folder: name, to })
    if (baseOffsetOf(name) !== undefined) this.#lossReason = `the segment ${name} is a folder`
  }

  /** Finishes a deletion that a crash interrupted: deletes the segments that lie wholly below the log start. */
  async #withoutDeleted(bases: readonly number[]): Promise<readonly number[]> {
    const kept = bases.filter((_, i) => i + 1 === bases.length || bases[i + 1]! > this.#state.localStartOffset)
    for (const base of bases) if (!kept.includes(base)) await this.#directory.disk.remove(this.#directory.segment(base).path)
    return kept
  }

  /**
   * A closed segment is not read if the next one begins where the catalog says that it ends. If not, it was appended to after the catalog's
   * last durable write (this happens when an opening finds the next file lost). Then the catalog says from where on to read.
   */
  async #openSegment(segment: Segment, closed: ClosedSegment | undefined, nextBase: number | undefined): Promise<void> {
    const checkpoint = this.#checkpoint
    if (checkpoint === undefined || segment.baseOffset > checkpoint.segmentBase) return this.#scanSegment(segment, undefined)
    if (segment.baseOffset === checkpoint.segmentBase) return this.#scanSegment(segment, restoredFrom(checkpoint))
    if (closed === undefined || closed.endOffset !== nextBase) return this.#scanSegment(segment, closed)
    if (this.#sizes.get(segment.baseOffset) !== closed.sizeBytes) return this.#scanSegment(segment, closed)
    segment.restore({ ...closed, indexedFrom: closed.sizeBytes })
    this.#producers = undefined
  }

  /** Reads and checks the segment, except for the part that is known to be flushed. */
  async #scanSegment(segment: Segment, known: KnownPart | undefined): Promise<void> {
    this.#scanned.add(segment)
    const fileSize = (await segment.open()).size
    if (fileSize !== known?.sizeBytes) this.#differsFromCatalog = true
    const knownBytes = known?.sizeBytes ?? 0
    const isShort = knownBytes > fileSize
    const from = isShort ? 0 : knownBytes
    if (known !== undefined && from > 0) segment.restore({ ...known, indexedFrom: from })
    // Skipped batches are missing in the producer state.
    if (this.#scanning && from > 0) this.#producers = undefined
    this.#startReplay(segment.endOffset)
    let hasUnknownAborts = false
    const visit = (b: Buffer, p: number, position: number) => {
      const fault = this.#batchFault(segment, b, p)
      if (fault !== undefined) {
        this.#damage = { segment, position, offset: segment.endOffset, reason: fault }
        return false
      }
      segment.append(b, p, batch.batchSize(b, p))
      this.#noteEpoch(b, p)
      const ended = this.#producers?.replay(b, p)
      if (ended?.aborted === true) segment.aborted.add(abortedFrom(ended))
      else if (this.#producers === undefined && isAbortMarker(b, p)) hasUnknownAborts = true
      return true
    }
    const walk = await segment.use(file => walkFile(file, { from, to: fileSize, whole: true }, visit))
    segment.writtenBytes = segment.flushedBytes = segment.sizeBytes
    this.#producers?.replicatedUpTo(this.#highWatermark)
    if (hasUnknownAborts) segment.aborted.restore({ count: UNKNOWN_COUNT, endOffset: segment.endOffset })
    let reason = walk.fault
    if (isShort) reason ??= `the segment has ${fileSize} bytes, but ${knownBytes} were flushed`
    if (reason !== undefined) this.#damage ??= { segment, position: walk.position, offset: segment.endOffset, reason }
  }

  #batchFault(segment: Segment, b: Buffer, p: number): string | undefined {
    const baseOffset = batch.baseOffset(b, p)
    const isNext = baseOffset === segment.endOffset || (baseOffset > segment.endOffset && this.#state.marks.has('gaps'))
    if (!isNext) return `found offset ${baseOffset} where ${segment.endOffset} was expected`
    if (!batch.crcIsValid(b, p)) return `the batch at offset ${baseOffset} has a wrong checksum`
    if (!segment.canHold(batch.lastOffset(b, p))) return `offset ${baseOffset} is too far beyond the segment's base offset`
    return this.#epochFault(b, p)
  }

  /**
   * The checksum does not cover the leader epoch, so it is compared with `meta`, the metadata log and the next batch. An epoch later than
   * all known ones may have begun here before `meta` was written; then the next batch has no earlier epoch.
   */
  #epochFault(b: Buffer, p: number): string | undefined {
    const epoch = batch.leaderEpoch(b, p)
    const lastOffset = batch.lastOffset(b, p)
    const known = this.#epochs.epochAt(lastOffset)
    if (epoch === known || lastOffset < this.#state.localStartOffset) return undefined
    const next = p + batch.batchSize(b, p)
    const nextEpoch = next + BATCH_HEADER_BYTES <= b.length && headerFault(b, next) === undefined ? batch.leaderEpoch(b, next) : epoch
    const goesBack = nextEpoch >= known && nextEpoch < epoch
    if (epoch >= this.#epochs.latestEpoch && epoch <= this.#maxLeaderEpoch && !goesBack) return undefined
    const fault = `the batch at offset ${batch.baseOffset(b, p)} has leader epoch ${epoch}`
    if (!goesBack && epoch > this.#maxLeaderEpoch && epoch <= this.#maxLeaderEpoch + MAX_LOST_EPOCHS)
      this.#lossReason ??= `${fault} and is intact, but the latest epoch in the metadata is ${this.#maxLeaderEpoch}: the metadata has lost changes, or is an old copy`
    return `${fault}, expected ${known}`
  }

  /** Batches below the local start may be deleted ones, whose epochs are not kept. */
  #noteEpoch(b: Buffer, p: number): void {
    const { localStartOffset } = this.#state
    if (batch.lastOffset(b, p) < localStartOffset) return
    const epoch = batch.leaderEpoch(b, p)
    const offset = Math.max(batch.baseOffset(b, p), localStartOffset)
    if (epoch >= 0 && this.#epochs.epochAt(offset) !== epoch && this.#epochs.assign(epoch, offset)) this.#epochsChanged = true
  }

  /** The scan updates the producer state if the state at its first offset is known. */
  #startReplay(offset: number): void {
    if (this.#scanning) return
    this.#scanning = true
    const stored = this.#known.producerStates.find(candidate => candidate.offset === offset)
    if (stored !== undefined) this.#producers = decodeProducers(stored.bytes)
    else if (offset === this.#segments[0]!.baseOffset) this.#producers = new ProducerState()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ judge

  async #judge(nothingThere: boolean): Promise<RecoveredLog> {
    const damage = this.#damage
    const tailBytes = damage === undefined ? 0 : await this.#tailBytes(damage)
    let verdict: Verdict = 'clean'
    if (damage !== undefined) verdict = this.#isTorn(damage, tailBytes) ? 'torn' : 'corrupt'
    else if (nothingThere) verdict = 'new'
    if (this.#lossReason !== undefined) verdict = 'corrupt'
    const place = damage && { segment: damage.segment.baseOffset, position: damage.position, bytes: tailBytes }
    const fields = {
      ...this.#directory.name,
      reason: this.#lossReason ?? damage?.reason ?? 'the log ends below its last high watermark',
      ...place,
    }
    const isDoubtful = verdict !== 'corrupt' && (await this.#mayLackAcknowledged())
    if (verdict === 'corrupt') {
      this.#directory.logger.log('error', 'found a corrupt log', fields)
      await this.#markDamaged()
    } else if (isDoubtful) {
      const offsets = { logEndOffset: this.#endOffset, highWatermark: this.#highWatermark }
      this.#directory.logger.log('warn', 'found a log that may have lost acknowledged records at its end', { ...fields, ...offsets })
      await this.#mark('loose')
    } else if (verdict === 'torn') this.#directory.logger.log('info', 'cut a torn log', fields)
    if (damage !== undefined) {
      if (verdict === 'torn') await this.#directory.beginHistory(damage.offset, { flushedTo: this.#flushedTo })
      this.#differsFromCatalog = true
      await this.#truncate(damage, { keepsRest: verdict === 'corrupt' || isDoubtful })
    }
    return this.#finish(this.#state.marks.has('damaged') ? 'corrupt' : verdict)
  }

  /** Marks are set in memory first: if a full disk makes the opening fail, the caller must still know them. */
  async #markDamaged(): Promise<void> {
    this.#state.marks.add('damaged')
    this.#checkpoint = undefined
    if (this.#state.marks.has('startLost')) await this.#mark('startLost')
    await this.#directory.markDamaged(this.#state.localStartOffset)
  }

  #mark(mark: Mark): Promise<void> {
    this.#state.marks.add(mark)
    return this.#directory.durable.setMark(mark, true)
  }

  /** End offset of the undamaged part of the log. */
  get #endOffset(): number {
    return Math.max(this.#state.localStartOffset, this.#damage?.offset ?? this.#segments.at(-1)?.endOffset ?? 0)
  }

  /** The log ends below its last high watermark, or whole batches may lie in or behind the damage. */
  async #mayLackAcknowledged(): Promise<boolean> {
    if (this.#endOffset < this.#highWatermark) return true
    const damage = this.#damage
    if (damage === undefined) return false
    for (const segment of this.#segments.slice(this.#segments.indexOf(damage.segment))) {
      const from = segment === damage.segment ? damage : { position: 0, offset: segment.baseOffset }
      if (await segment.use(file => mayHoldBatch(file, from))) return true
    }
    return false
  }

  /** The last high watermark that this replica knew, if the log still has the record before it; else 0. */
  get #highWatermark(): number {
    const { highWatermark } = this.#state
    return highWatermark !== undefined && this.#epochs.epochAt(highWatermark.offset - 1) === highWatermark.leaderEpoch
      ? highWatermark.offset
      : 0
  }

  /** Everything below this offset is known to have been flushed. */
  get #flushedTo(): number {
    return Math.max(this.#checkpoint?.nextOffset ?? 0, this.#state.flushedTo ?? 0)
  }

  #isTorn(damage: Damage, tailBytes: number): boolean {
    // The damage was found before, by a read or by an opening that a crash interrupted, and the bytes were not set aside yet.
    if (this.#state.marks.has('damaged')) return false
    if (this.#clean || this.#lossReason !== undefined || damage.offset < this.#flushedTo) return false
    return this.#state.marks.has('loose') || tailBytes <= Math.max(UNFLUSHED_WINDOW_BYTES, this.#config.maxMessageBytes)
  }

  async #tailBytes(damage: Damage): Promise<number> {
    let bytes = -damage.position
    for (const segment of this.#segments.slice(this.#segments.indexOf(damage.segment))) bytes += await this.#fileSize(segment)
    return bytes
  }

  /** Cuts the log before the damage. @param o.keepsRest  the bytes from there on go to `set-aside` first */
  async #truncate({ segment, position, offset }: Damage, o: { readonly keepsRest: boolean }): Promise<void> {
    const directory = this.#directory
    const folder = o.keepsRest ? await directory.setAside.copyEnd(directory.folderName, [segment], position) : undefined
    const later = this.#segments.splice(this.#segments.indexOf(segment) + 1)
    await segment.use(async file => {
      await file.truncate(position)
      await flushFile(file)
    })
    segment.fileEdition = directory.catalog.edition
    for (const gone of later) {
      await gone.close()
      if (folder !== undefined) await directory.setAside.moveFile(gone.path, folder)
      else await directory.disk.remove(gone.path)
    }
    if (folder === undefined) return
    await directory.setAside.finish(folder)
    directory.logger.log('warn', 'set aside the end of a log', {
      ...directory.name,
      fromOffset: offset,
      to: folder,
      advice: SET_ASIDE_ADVICE,
    })
  }

  // ----------------------------------------------------------------------------------------------------------------------------- finish

  /** The files are in order now: makes them durable, and updates everything that depends on the log's end. */
  async #finish(verdict: Verdict): Promise<RecoveredLog> {
    const { localStartOffset } = this.#state
    const last = this.#segments.at(-1)
    const beyondStart = last === undefined || last.endOffset >= localStartOffset
    const kept = this.#segments.filter(segment => segment.sizeBytes > 0 && beyondStart)
    for (const segment of this.#segments) if (!kept.includes(segment)) await segment.remove()
    this.#segments = kept
    if (!beyondStart) this.#producers = new ProducerState()
    const endOffset = kept.at(-1)?.endOffset ?? localStartOffset
    for (const segment of kept) if (this.#scanned.has(segment)) await segment.use(flushFile)
    // File names as well: those of new files, and the removal of others.
    if (this.#directory.exists) await this.#directory.syncDirectory(kept.length > 0 && !this.#state.marks.has('created'))
    for (const segment of kept) await segment.close()
    // An epoch that begins exactly at the end stays, although it has no records yet.
    if (this.#epochs.truncateFromEnd(endOffset + 1) || this.#epochsChanged) await this.#storeEpochs()
    return this.#result(endOffset, verdict, false)
  }

  #storeEpochs(): Promise<void> {
    const now = new Set(this.#epochs.entries.map(({ epoch }) => epoch))
    const gone = this.#state.epochs.filter(({ epoch }) => !now.has(epoch)).map(({ epoch }) => epoch)
    return this.#directory.durable.changeEpochs(this.#epochs.entries, gone)
  }

  async #result(endOffset: number, verdict: Verdict, trusted: boolean): Promise<RecoveredLog> {
    const { segments, producerStates } = this.#contents
    const { compacted } = this.#known
    let producers = this.#producers
    try {
      producers ??= await rebuildProducers(this.#segments, endOffset, this.#known.producerStates)
    } catch (error) {
      if (!(error instanceof DamagedLogError)) throw error
      this.#directory.logger.log('error', 'found a corrupt log', { ...this.#directory.name, error })
      await this.#markDamaged()
      verdict = 'corrupt'
      producers = new ProducerState()
    }
    const bases = new Set(this.#segments.map(({ baseOffset }) => baseOffset))
    const isNeeded = (offset: number) => offset === endOffset || (offset < endOffset && bases.has(offset))
    const stale = {
      segmentBases: segments.map(({ baseOffset }) => baseOffset).filter(base => !bases.has(base)),
      producerStates: producerStates.map(({ offset }) => offset).filter(offset => !isNeeded(offset)),
    }
    const isEmpty = stale.segmentBases.length === 0 && stale.producerStates.length === 0
    const isRight = this.#checkpoint?.nextOffset === endOffset && !this.#differsFromCatalog && isEmpty
    return {
      verdict,
      state: this.#state,
      segments: this.#segments,
      endOffset,
      producers,
      epochs: this.#epochs.entries,
      checkpoint: this.#checkpoint,
      comparedTo: this.#state.comparedTo ?? compacted?.comparedTo ?? (this.#state.marks.has('gaps') ? endOffset : 0),
      cleanedTo: verdict === 'corrupt' || compacted === undefined || compacted.cleanedTo > endOffset ? 0 : compacted.cleanedTo,
      isCatalogCurrent: (trusted || isRight) && verdict !== 'corrupt',
      stale,
    }
  }
}

/**
 * The entries that the first release wrote at its last close, with only the newest producer state. They are valid if they match the
 * existing files exactly.
 */
function firstReleaseEntries(contents: CatalogContents): ValidEntries {
  const known = entriesValidFor(UNKNOWN, contents)
  return { ...known, producerStates: known.producerStates.filter(({ offset }) => offset === known.checkpoint?.nextOffset) }
}

function isAbortMarker(b: Buffer, p: number): boolean {
  const marker = batch.isControl(b, p) ? readProducerBatch(b, p) : undefined
  return marker?.type === 'marker' && marker.aborts
}

/** The part of a segment that is known to be flushed and indexed. */
type KnownPart = Omit<ClosedSegment, 'baseOffset'>

function restoredFrom(checkpoint: Checkpoint): KnownPart {
  const { position: sizeBytes, nextOffset: endOffset, maxTimestamp, firstTimestamp, fileEdition, abortedCount } = checkpoint
  return { sizeBytes, endOffset, maxTimestamp, firstTimestamp, fileEdition, abortedCount }
}
