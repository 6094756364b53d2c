// The decision of a node with a disk budget: which records go next, how many bytes the leaders may still append, and when writes are
// refused. A core: no I/O, no clock. disk-budget.ts calls it once a round. The same facts lead to the same plan, so a deletion that is
// planned again before it has taken effect deletes nothing more.
// - Whole segments go, the oldest first, across all topics. Read ones go as soon as less than the headroom is free.
// - Archived segments of topics with tiered storage go before all others, and from this disk alone. No other segment of such a topic goes.
// - An open segment is neither archived nor compacted. So one from before the budget is closed, and the leader of a tiered log, which may
//   have no budget, is asked to close its own.
// - Unread ones go only under the policy `delete`, when no read one is left and less than half of the headroom is free.
// - While the cleaner is at work, nothing unread goes and nothing is refused.
// - Writes are refused only when nothing is free and nothing can go. Until then they wait for the next round.
// - While a coordinator or a leader gives no answer, read records may be left, and closed segments may be about to be archived. For
//   DOUBT_MS nothing unread goes and nothing is refused.
import { DISK_BUDGET } from '../../limits/budgets.ts'
import { type Blockage, blockageOf } from './blockage.ts'
import type { BudgetSettings } from './settings.ts'
import { deletableEndOffset, type ReadLog } from './unread.ts'

/** This node's copy of a partition. */
export interface BudgetLog extends ReadLog {
  /** False for compacted and internal topics, which are counted and left alone, and for those with tiered storage. */
  readonly isDeletable: boolean
  readonly isCompacted?: boolean | undefined
  /** Set for a topic with tiered storage: segments that end here or before may leave the disk. */
  readonly archivedOffset?: number | undefined
  /** The partition has no leader, or its leader did not carry out the last deletion. */
  readonly isStuck: boolean
  /** The oldest open transaction. */
  readonly transaction?: { readonly producerId: number; readonly firstOffset: number } | undefined
  /** Set if the slowest group stands right before aborted transactions: the offset after them. */
  readonly abortedEndOffset?: number | undefined
}

export interface Usage<L extends BudgetLog = BudgetLog> {
  readonly logs: readonly L[]
  /** The databases, the reserve and all other files outside `logs`. */
  readonly ownBytes: number
  /** Files in `logs` that are no segments of open logs: those that are set aside or wait for their deletion. */
  readonly strayBytes: number
}

export interface BudgetState {
  readonly settings: BudgetSettings
  /** Since when answers are missing, in every round that needed them. Undefined: none was missing lately. */
  doubtSinceMs: number | undefined
}

/** The leader is to move the start of the log to `endOffset`. */
export interface Deletion<L> {
  readonly log: L
  readonly endOffset: number
  readonly takesUnread: boolean
}

export interface Plan<L> {
  readonly deletions: readonly Deletion<L>[]
  /** Archived segments that this node removes from its own disk. */
  readonly localDeletions: readonly Deletion<L>[]
  /** The leader is to close its segment with the records before `endOffset`, so that the archive takes them. */
  readonly closings: readonly { readonly log: L; readonly endOffset: number }[]
  /** Bytes that each broker may append to partitions with a copy on this node, until the next plan. 0: its writes wait. */
  readonly grantBytes: number
  /** Why writes are refused; undefined: they are not. */
  readonly full: Blockage<L> | undefined
  /** Bytes that this node may still copy from leaders. They run out only if a leader does not keep to its grant. */
  readonly copyBytes: number
  /** Segments close at this size. */
  readonly segmentBytes: number
  /** Time until the next round, unless appends use up the grants earlier. */
  readonly pauseMs: number
}

/** A segment that could go, with all segments before it. */
export interface Candidate<L> extends Deletion<L> {
  readonly sizeBytes: number
  /** The time of the newest record up to the segment's end. */
  readonly timestamp: number
}

/** Longer than the election of a new coordinator or leader. */
const DOUBT_MS = 4000
/** An old doubt ends in a round that needs no answers, so that a later election gets its own DOUBT_MS. */
const OLD_DOUBT_MS = 30_000
const PAUSE_MS = { deleting: 25, full: 250, calm: 1000 }
/** Partly read segments take at most about one part in this many of the budget, however many logs there are. */
const SEGMENTS_PER_LOG = 8
const LEAST_SEGMENT_BYTES = 16 * 1024
/** A file system gives whole blocks to each file and folder. */
const BLOCK_BYTES = 4096

interface Round {
  /** Brokers that may lead partitions of this node. */
  readonly brokerCount: number
  /** Compaction or the removal of files is under way, and may free space. */
  readonly isCleaning: boolean
  /** Monotonic. */
  readonly now: number
  /** Milliseconds since 1970. */
  readonly wallTime: number
}

export function decide<L extends BudgetLog>(
  state: BudgetState,
  usage: Usage<L>,
  { brokerCount, isCleaning, now, wallTime }: Round,
): Plan<L> {
  const { settings } = state
  const { headroomBytes, overdraftBytes, maxBatchBytes, policy } = settings
  const freeBytes = freeBytesOf(settings, usage)
  const stored = isShort(settings, usage) ? usage.logs.filter(log => log.segments.length > 0) : []
  const archived = take(archivedOf(stored), headroomBytes - freeBytes)
  const logs = stored.filter(log => log.isDeletable)
  const candidates = candidatesOf(logs, { takesUnread: policy === 'delete', wallTime })
  const read = take(candidates.read, headroomBytes - freeBytes - archived.freedBytes)
  const freedBytes = archived.freedBytes + read.freedBytes

  const hasDoubt = read.taken.some(({ log }) => log.isStuck) || logs.some(({ positions }) => positions === undefined)
  const closings = stored.filter(isBeingArchived).map(log => ({ log, endOffset: log.segments.at(-2)!.endOffset }))
  const awaitsArchive = closings.length > 0
  if (archived.freedBytes > 0) state.doubtSinceMs = undefined
  if (logs.length > 0 || awaitsArchive) state.doubtSinceMs = hasDoubt || awaitsArchive ? (state.doubtSinceMs ?? now) : undefined
  else if (now - (state.doubtSinceMs ?? now) > OLD_DOUBT_MS) state.doubtSinceMs = undefined
  const waits = isCleaning || ((hasDoubt || awaitsArchive) && now - state.doubtSinceMs! < DOUBT_MS)
  const unread = take(waits ? [] : candidates.unread, headroomBytes / 2 - freeBytes - freedBytes)

  // Leaders may use the rest of their last grant until the new one arrives. With half of the free bytes each, the two fit together.
  const grantBytes = Math.max(0, Math.floor(freeBytes / 2 / brokerCount))
  const isFreeing = freedBytes + unread.freedBytes > 0
  const isFull = grantBytes === 0 && !isFreeing && !waits
  const lacksAnswers = hasDoubt || unread.taken.length > 0
  return {
    deletions: lastOfEachLog([...read.taken, ...unread.taken]),
    localDeletions: lastOfEachLog(archived.taken),
    closings,
    grantBytes,
    full: isFull ? blockageOf(settings, usage, lacksAnswers) : undefined,
    copyBytes: freeBytes + overdraftBytes + maxBatchBytes,
    segmentBytes: segmentBytesOf(settings, usage),
    pauseMs: isFreeing ? PAUSE_MS.deleting : grantBytes === 0 || hasDoubt || isCleaning ? PAUSE_MS.full : PAUSE_MS.calm,
  }
}

/** Whether records are to be deleted. Only then does `decide` need the positions of groups. */
export function isShort(settings: BudgetSettings, usage: Usage): boolean {
  return freeBytesOf(settings, usage) < settings.headroomBytes
}

/** The tiered and compacted logs whose open segment is larger than the budget lets one grow. Closing it can free space. */
export function oversizedOf<L extends BudgetLog>(settings: BudgetSettings, usage: Usage<L>): L[] {
  const segmentBytes = segmentBytesOf(settings, usage)
  const canShrink = (log: L) => log.archivedOffset !== undefined || log.isCompacted === true
  return usage.logs.filter(log => canShrink(log) && (log.segments.at(-1)?.sizeBytes ?? 0) > segmentBytes)
}

export function usedBytesOf({ logs, ownBytes, strayBytes }: Usage): number {
  return logs.reduce((sum, log) => sum + bytesOf(log), ownBytes + strayBytes)
}

/** With the log's folder and the file that names its topic. */
export function bytesOf({ segments }: ReadLog): number {
  return segments.length === 0 ? 0 : segments.reduce((sum, { sizeBytes }) => sum + sizeBytes + BLOCK_BYTES / 2, 2 * BLOCK_BYTES)
}

/** The segments that may go, in the order in which they do. */
export function candidatesOf<L extends BudgetLog>(
  logs: readonly L[],
  o: { readonly takesUnread: boolean; readonly wallTime: number },
): { readonly read: Candidate<L>[]; readonly unread: Candidate<L>[] } {
  const all = oldestFirst(logs, log => [deletableEndOffset(log, { ...o, takesUnread: false }), deletableEndOffset(log, o)])
  return { read: all.filter(({ takesUnread }) => !takesUnread), unread: all.filter(({ takesUnread }) => takesUnread) }
}

/** The archived segments that may leave the disk, in the order in which they do. */
export function archivedOf<L extends BudgetLog>(logs: readonly L[]): Candidate<L>[] {
  return oldestFirst(logs, ({ archivedOffset = -1 }) => [archivedOffset, archivedOffset])
}

function isBeingArchived({ archivedOffset, segments }: BudgetLog): boolean {
  return archivedOffset !== undefined && segments.length > 1 && segments.at(-2)!.endOffset > archivedOffset
}

/** The last segment of a log stands for those before it. */
function lastOfEachLog<L>(deletions: readonly Deletion<L>[]): Deletion<L>[] {
  return [...new Map(deletions.map(deletion => [deletion.log, deletion])).values()]
}

function oldestFirst<L extends BudgetLog>(logs: readonly L[], endsOf: (log: L) => [readEnd: number, deletableEnd: number]): Candidate<L>[] {
  const all: Candidate<L>[] = []
  for (const log of logs) {
    const [readEnd, deletableEnd] = endsOf(log)
    // Producers set the timestamps, so a segment may seem older than the one before it.
    let timestamp = -1
    for (const { endOffset, sizeBytes, maxTimestamp } of log.segments) {
      if (sizeBytes === 0 || endOffset > deletableEnd) break
      timestamp = Math.max(timestamp, maxTimestamp)
      all.push({ log, endOffset, takesUnread: endOffset > readEnd, sizeBytes, timestamp })
    }
  }
  return all.sort((a, b) => a.timestamp - b.timestamp)
}

/** Bytes that new records may still use; negative when the margin is in use. */
function freeBytesOf({ budgetBytes, marginBytes, baseBytes }: BudgetSettings, usage: Usage): number {
  return budgetBytes - marginBytes - usedBytesOf(usage) - Math.max(0, baseBytes - usage.ownBytes)
}

/**
 * Takes segments until they free enough. The leader of a stuck log is asked again, for no more than if it were not stuck, and other
 * segments make up for it.
 */
function take<L extends BudgetLog>(
  candidates: readonly Candidate<L>[],
  wantedBytes: number,
): { readonly taken: readonly Candidate<L>[]; readonly freedBytes: number } {
  const taken: Candidate<L>[] = []
  let [freedBytes, stuckBytes] = [0, 0]
  for (const candidate of candidates) {
    if (freedBytes >= wantedBytes) break
    if (!candidate.log.isStuck) freedBytes += candidate.sizeBytes
    else if (freedBytes + stuckBytes < wantedBytes) stuckBytes += candidate.sizeBytes
    else continue
    taken.push(candidate)
  }
  return { taken, freedBytes }
}

function segmentBytesOf({ budgetBytes, marginBytes, baseBytes }: BudgetSettings, { logs }: Usage): number {
  const logCount = logs.filter(({ segments }) => segments.length > 0).length
  const share = Math.min(DISK_BUDGET.segment.size, 1 / (SEGMENTS_PER_LOG * logCount))
  return Math.max(LEAST_SEGMENT_BYTES, Math.floor((budgetBytes - marginBytes - baseBytes) * share))
}
