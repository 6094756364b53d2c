// Log recovery: checks a log's files when it is opened, and returns a verdict (docs/internals/ARCHITECTURE.md, rule 3).
// - new: the log has never had records.
// - clean: nothing is damaged. After a clean shutdown the checkpoint is trusted. Otherwise everything after it is scanned.
// - torn: the first damage is at or after the checkpoint, in bytes that may have been unflushed. The log is truncated there. A tail that
//   may hold acknowledged records (torn-tail.ts) is moved to `logs/set-aside`, and the flag `loose` lets other replicas lead first.
// - corrupt: any other damage. The bytes from there on are set aside, and the log is not served until `PartitionLog.acceptDamage`.
//
// Example: a node crashes with its checkpoint and stored high watermark at offset 100, followed by the small batches 100-109 and 110-119.
// - The file ends inside 110-119: torn. The partial batch is deleted, and the log ends at 110.
// - 100-109 has a wrong checksum: torn, but both batches may have been acknowledged. They are set aside, and the log ends at 100.
// - The file ends at offset 90: corrupt, because the checkpoint proves that 90-99 were flushed.
//
// The log's catalog, its part of the index database, is a cache that may be older than the files. Stale entries are ignored
// (../segments/edition.ts). Missing entries only make the scan longer, and never cause a truncation.

import { isFullDisk } from '../../env/env.ts'
import { flushFile, isMissing, isOfOtherKind } from '../../env/files.ts'
import * as batch from '../../protocol/batch.ts'
import { UNFLUSHED_WINDOW_BYTES } from '../append/writer.ts'
import { readProducerBatch } from '../batches/producer-batch.ts'
import { DamagedLogError, nextHeader, walkFile } from '../batches/walk.ts'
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
  /** The log's state from the `meta` database, including flags that recovery has set. */
  readonly state: DurableLogState
  readonly producers: ProducerState
  readonly epochs: readonly EpochEntry[]
  /** True if the index database already matches the recovered log, and needs no update. */
  readonly isCatalogCurrent: boolean
}

/** Number of files whose sizes are read concurrently. */
const CHECKED_AT_ONCE = 16
/**
 * If a batch's leader epoch exceeds the epoch in the cluster metadata by at most this much, recovery assumes that the metadata is stale. If
 * it exceeds it by more, recovery assumes that the batch is damaged.
 */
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
    // Close the files, because the caller retries after a full disk and opens them again.
    if (isFullDisk(error)) await recovery.closeAll()
    throw error
  }
}

/** The log's entries in the `meta` and `index` databases, as loaded at startup. */
export interface LoadedLog {
  readonly state: DurableLogState
  readonly contents: CatalogContents
}

export interface RecoveryOptions {
  /** True if the last shutdown was clean. */
  readonly clean: boolean
  /** The partition's leader epoch in the metadata. A batch with a higher epoch is treated as damaged. */
  readonly maxLeaderEpoch: number
}

/** The state and the steps of one recovery of one log. */
class Recovery {
  readonly #directory: LogDirectory
  readonly #config: LogConfig
  readonly #state: DurableLogState
  readonly #contents: CatalogContents
  /** The log's entries in the index database (`#contents`), without those that are stale. */
  #known: ValidEntries
  readonly #clean: boolean
  readonly #maxLeaderEpoch: number
  #checkpoint: Checkpoint | undefined
  #segments: Segment[] = []
  /** Segments that recovery has scanned. They may hold unflushed bytes, so recovery flushes them at its end. */
  readonly #scanned = new Set<Segment>()
  /** File sizes by base offset. Empty if there is no checkpoint, because all files are scanned then. */
  #sizes: ReadonlyMap<number, number> = new Map()
  /** True if a segment file differs from its entry in the index database. */
  #differsFromCatalog = false
  readonly #epochs: LeaderEpochs
  #epochsChanged = false
  /** The producer state at the current position of the scan; undefined after batches were skipped. */
  #producers: ProducerState | undefined
  #scanning = false
  /** The base offset of the segment after the one that is scanned. */
  #nextBase: number | undefined
  #damage: Damage | undefined
  /** If set, the reason why the log is corrupt and not merely torn: flushed records are missing, or the metadata is older than the log. */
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

  /** The fast path after a clean shutdown: skips the scan if each file has its recorded size. @returns undefined if a scan is needed */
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
   * Whether the log continues past the checkpoint, which makes the checkpoint stale. It looks for a segment file whose base offset is the
   * checkpoint's offset. If the log was empty, any segment file counts, because a follower's first batch may start below that offset.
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

  /** The file's size in bytes; -1 if the file does not exist. */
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
      this.#nextBase = bases[i + 1]
      await this.#openSegment(segment, closed.get(base), this.#nextBase)
      expected = segment.endOffset
    }
    const flushed = this.#flushedTo
    if (this.#damage === undefined && expected < flushed)
      this.#lossReason ??= `the log ends at offset ${expected}, but was flushed up to ${flushed}`
    return this.#judge(names.length === 0)
  }

  /** Finishes compaction's interrupted file swaps, and lists the log's files. The list is empty if the log has no folder of its own. */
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

  /** Moves an unexpected subfolder to `logs/set-aside`. If it has a segment's name, that segment's records count as lost. */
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
   * Scans as much of the segment as needed. A closed segment before the checkpoint is skipped if its recorded size matches the file, and
   * its recorded end offset matches the next segment. Otherwise the scan starts at the recorded size: the segment may have become active
   * again after an earlier recovery found the next file lost.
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
    // The scan skips this segment's first `from` bytes, and would miss their producers. So the producer state is rebuilt after the scan.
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
    if (baseOffset > segment.endOffset && !this.#isGapPlausible(segment, b, p))
      return `found offset ${baseOffset} where ${segment.endOffset} was expected, and no compaction explains the gap`
    return this.#epochFault(b, p)
  }

  /**
   * The checksum does not cover the offset, so a gap before the batch at `p` may be a flipped bit. Example: a batch with one record has
   * the offset 179 instead of 147. The next batch or segment, which starts at 148, shows it. So does a stored high watermark of 148, unless
   * this replica has compacted these offsets.
   */
  #isGapPlausible({ endOffset }: Segment, b: Buffer, p: number): boolean {
    const next = nextHeader(b, p)
    const nextOffset = next === undefined ? this.#nextBase : batch.baseOffset(b, next)
    const baseOffset = batch.baseOffset(b, p)
    // A next batch that goes back before the gap is itself the damaged one.
    if (nextOffset !== undefined && nextOffset > endOffset) return batch.lastOffset(b, p) < nextOffset
    const isCompacted = baseOffset < (this.#state.comparedTo ?? 0)
    return isCompacted || this.#highWatermark <= endOffset || this.#highWatermark > baseOffset
  }

  /**
   * Checks a batch's leader epoch, which the checksum does not cover. It must match the stored epoch for that offset, or be a plausible new
   * epoch that was not stored before the crash.
   * Example: the latest stored epoch is 4, and the partition's epoch in the metadata is 6. A batch with epoch 5 is accepted, unless the
   * next batch goes back to 4. A batch with epoch 7 is rejected.
   */
  #epochFault(b: Buffer, p: number): string | undefined {
    const epoch = batch.leaderEpoch(b, p)
    const lastOffset = batch.lastOffset(b, p)
    const known = this.#epochs.epochAt(lastOffset)
    if (epoch === known || lastOffset < this.#state.localStartOffset) return undefined
    const nextEpoch = batch.leaderEpoch(b, nextHeader(b, p) ?? p)
    const goesBack = nextEpoch >= known && nextEpoch < epoch
    if (epoch >= this.#epochs.latestEpoch && epoch <= this.#maxLeaderEpoch && !goesBack) return undefined
    const fault = `the batch at offset ${batch.baseOffset(b, p)} has leader epoch ${epoch}`
    if (!goesBack && epoch > this.#maxLeaderEpoch && epoch <= this.#maxLeaderEpoch + MAX_LOST_EPOCHS)
      this.#lossReason ??= `${fault} and is intact, but the latest epoch in the metadata is ${this.#maxLeaderEpoch}: the metadata has lost changes, or is an old copy`
    return `${fault}, expected ${known}`
  }

  /** Adds the batch's leader epoch if it is missing. Batches below the local start offset are skipped: their epochs may be deleted. */
  #noteEpoch(b: Buffer, p: number): void {
    const { localStartOffset } = this.#state
    if (batch.lastOffset(b, p) < localStartOffset) return
    const epoch = batch.leaderEpoch(b, p)
    const offset = Math.max(batch.baseOffset(b, p), localStartOffset)
    if (epoch >= 0 && this.#epochs.epochAt(offset) !== epoch && this.#epochs.assign(epoch, offset)) this.#epochsChanged = true
  }

  /** Loads the producer state for the offset at which the scan starts, if it is known. The scan then applies each batch to it. */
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
    if (this.#endOffset < this.#highWatermark) await this.#lowerHighWatermark(this.#endOffset)
    return this.#finish(this.#state.marks.has('damaged') ? 'corrupt' : verdict)
  }

  /** The remaining records are still committed. A high watermark beyond them would be ignored, and a diverged log could replace them. */
  #lowerHighWatermark(offset: number): Promise<void> {
    this.#state.highWatermark = { offset, leaderEpoch: this.#epochs.epochAt(offset - 1) }
    return this.#directory.durable.setHighWatermark(this.#state.highWatermark)
  }

  /** Flags the log as damaged. The flag is set in memory first, so that the caller sees it even if a full disk fails the write. */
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

  /** Whether acknowledged records may be lost: the log ends below its stored high watermark, or the damaged tail may hold whole batches. */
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

  /** The stored high watermark. It is 0 if none is stored, or if its leader epoch shows that the log was truncated since. */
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
    // A read or an interrupted recovery has already flagged this log as damaged, so this is not a torn write.
    if (this.#state.marks.has('damaged')) return false
    if (this.#clean || this.#lossReason !== undefined || damage.offset < this.#flushedTo) return false
    return this.#state.marks.has('loose') || tailBytes <= Math.max(UNFLUSHED_WINDOW_BYTES, this.#config.maxMessageBytes)
  }

  async #tailBytes(damage: Damage): Promise<number> {
    let bytes = -damage.position
    for (const segment of this.#segments.slice(this.#segments.indexOf(damage.segment))) bytes += await this.#fileSize(segment)
    return bytes
  }

  /** Truncates the log at the damage. @param o.keepsRest  whether the removed bytes are saved in `logs/set-aside` */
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

  /** The last step of a scan: removes empty segments, flushes the scanned files, and trims the leader epochs to the log end offset. */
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
    // Sync the folder too, so that file creations and deletions are durable.
    if (this.#directory.exists) await this.#directory.syncDirectory(kept.length > 0 && !this.#state.marks.has('created'))
    for (const segment of kept) await segment.close()
    // The `+ 1` keeps a leader epoch that starts exactly at the log end offset, and so has no records yet.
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
 * Returns the index entries that Ottla's first release wrote at shutdown, with only the newest producer snapshot. These entries do not say
 * which version of the segment files they describe, so the caller must check that they match the files exactly.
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
