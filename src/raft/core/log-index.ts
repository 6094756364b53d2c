// The core's view of its log: start, end, the part that is on disk, and the start of each epoch. The driver has the entries themselves.
import { assert } from '../../util/assert.ts'

export interface EpochStart {
  readonly epoch: number
  readonly startOffset: number
}

export interface EpochEnd {
  readonly epoch: number
  /** The offset after the last entry of the epoch. */
  readonly endOffset: number
}

export interface LogIndex {
  startOffset: number
  /** Epoch of the entry before `startOffset`; 0 if there is none. */
  startEpoch: number
  /** The offset after the last entry, including entries that are not on disk yet. */
  endOffset: number
  /** All entries before this offset are on disk. At most `endOffset`. */
  flushedOffset: number
  /** Counts truncations and installed snapshots. A read or flush that started under an older generation is ignored. */
  generation: number
  /** Where each epoch starts among the entries from `startOffset` on, in ascending order. */
  epochs: EpochStart[]
}

export function lastEpochOf(log: LogIndex): number {
  return log.epochs.at(-1)?.epoch ?? log.startEpoch
}

/** Epoch of the entry at `offset`. The offset may also be `startOffset - 1`. */
export function epochAt(log: LogIndex, offset: number): number {
  assert(
    offset >= log.startOffset - 1 && offset < log.endOffset,
    `offset ${offset} is outside the metadata log (${log.startOffset} to ${log.endOffset})`,
  )
  for (let i = log.epochs.length - 1; i >= 0; i--) if (log.epochs[i]!.startOffset <= offset) return log.epochs[i]!.epoch
  return log.startEpoch
}

/** The largest epoch in the log that is not above `epoch`, with its end offset. Undefined if the log starts with a higher epoch. */
export function endOfEpoch(log: LogIndex, epoch: number): EpochEnd | undefined {
  for (let i = log.epochs.length - 1; i >= 0; i--) {
    if (log.epochs[i]!.epoch > epoch) continue
    return { epoch: log.epochs[i]!.epoch, endOffset: log.epochs[i + 1]?.startOffset ?? log.endOffset }
  }
  if (log.startEpoch > epoch) return undefined
  return { epoch: log.startEpoch, endOffset: log.epochs[0]?.startOffset ?? log.endOffset }
}

export function appendTo(log: LogIndex, o: { readonly baseOffset: number; readonly epoch: number; readonly count: number }): void {
  assert(o.baseOffset === log.endOffset, `cannot append at offset ${o.baseOffset}: the metadata log ends at ${log.endOffset}`)
  const lastEpoch = lastEpochOf(log)
  assert(o.epoch >= lastEpoch, `cannot append entries of epoch ${o.epoch}: the metadata log already has epoch ${lastEpoch}`)
  if (log.epochs.length === 0 || o.epoch > lastEpoch) log.epochs.push({ epoch: o.epoch, startOffset: o.baseOffset })
  log.endOffset += o.count
}

export function truncateTo(log: LogIndex, endOffset: number): void {
  assert(
    endOffset >= log.startOffset && endOffset <= log.endOffset,
    `cannot truncate to offset ${endOffset}: it is outside the metadata log (${log.startOffset} to ${log.endOffset})`,
  )
  while (log.epochs.length > 0 && log.epochs.at(-1)!.startOffset >= endOffset) log.epochs.pop()
  log.endOffset = endOffset
  log.flushedOffset = Math.min(log.flushedOffset, endOffset)
  log.generation++
}

/** Advances the log start offset, because a snapshot now covers the entries before it. */
export function moveStart(log: LogIndex, startOffset: number, startEpoch: number): void {
  assert(startOffset <= log.endOffset, `new start offset ${startOffset} is above the metadata log end offset ${log.endOffset}`)
  if (startOffset <= log.startOffset) return
  const inside = log.epochs.filter(({ startOffset: start }) => start >= startOffset)
  const across = log.epochs.findLast(({ startOffset: start }) => start < startOffset)
  const continues = across !== undefined && startOffset < (inside[0]?.startOffset ?? log.endOffset)
  log.epochs = continues ? [{ epoch: across.epoch, startOffset }, ...inside] : inside
  log.startOffset = startOffset
  log.startEpoch = startEpoch
  // The entries before `startOffset` count as flushed, because the snapshot that covers them is on disk.
  log.flushedOffset = Math.max(log.flushedOffset, startOffset)
}

/** Empties the log, and restarts it at the end offset of a snapshot. The snapshot is not on disk yet, so nothing counts as flushed. */
export function restartAt(log: LogIndex, offset: number, epoch: number): void {
  log.startOffset = log.endOffset = offset
  log.startEpoch = epoch
  log.flushedOffset = 0
  log.epochs = []
  log.generation++
}
