// Plans one round of a disk budget: which segments to delete, how many bytes leaders may append, and whether to refuse writes.
// Pure: no I/O, no clock. The same input gives the same plan, so planning again before a deletion takes effect deletes nothing extra.
//
// When free space falls below `headroomBytes`, whole segments are deleted across all topics, oldest first, in this order:
// 1. Local copies of archived segments of tiered topics. Other segments of tiered topics are never deleted.
// 2. Segments that all groups have read.
// 3. Unread segments, only with the policy `delete`, and only until half of `headroomBytes` is free.
// Example: the headroom is 100 MB, and 30 MB are free. A log has segments of 20 MB at offsets 0, 100 and 200, and the slowest group is at
// 150. Segment 0 is deleted. Segment 100 is partly unread and stays under either policy, because 50 MB are now free.
//
// Writes are refused only if no space is free and nothing can be deleted. Until then they wait for the next round.
// Step 3 and refusals are postponed while the cleaner runs. They are also postponed for up to GRACE_MS while a coordinator or leader does
// not respond, or while closed segments wait to be archived.
// An active segment cannot be archived or compacted. So an oversized one is rolled, and the leader of a tiered log is asked to roll too.
import { DISK_BUDGET } from '../../limits/budgets.ts'
import { type Blockage, blockageOf } from './blockage.ts'
import type { BudgetSettings } from './settings.ts'
import { deletableEndOffset, type ReadLog } from './unread.ts'

/** A local replica's log, with the properties that the disk budget needs. */
export interface BudgetLog extends ReadLog {
  /** Whether the budget may delete records. False for compacted, internal and tiered topics, whose size still counts. */
  readonly isDeletable: boolean
  readonly isCompacted?: boolean | undefined
  /** Only for tiered topics: segments that end at or below this offset are archived, and may be deleted locally. */
  readonly archivedOffset?: number | undefined
  /** True if the partition has no leader, or its leader did not delete the records that the disk budget last asked it to delete. */
  readonly isStuck: boolean
  /** The oldest open transaction. */
  readonly transaction?: { readonly producerId: number; readonly firstOffset: number } | undefined
  /** If the slowest group's next records belong to aborted transactions: the offset after those transactions. */
  readonly abortedEndOffset?: number | undefined
}

export interface Usage<L extends BudgetLog = BudgetLog> {
  readonly logs: readonly L[]
  /** Size of the data directory without its `logs` folder: mainly the databases, and the file that reserves space for a full disk. */
  readonly ownBytes: number
  /** Size of the files in `logs` that belong to no open log: those that recovery has set aside, or that wait for deletion. */
  readonly strayBytes: number
}

export interface BudgetState {
  readonly settings: BudgetSettings
  /** When the budget began waiting for a coordinator, a leader or the archive (see GRACE_MS). Undefined if it is not waiting. */
  waitingSinceMs: number | undefined
}

/** A planned deletion of a log's records below `endOffset`. */
export interface Deletion<L> {
  readonly log: L
  readonly endOffset: number
  readonly takesUnread: boolean
}

export interface Plan<L> {
  readonly deletions: readonly Deletion<L>[]
  /** Archived segments that this node removes from its own disk. */
  readonly localDeletions: readonly Deletion<L>[]
  /** Logs whose leader should roll its active segment, so that the records below `endOffset` can be archived. */
  readonly closings: readonly { readonly log: L; readonly endOffset: number }[]
  /** Bytes that each broker may append to partitions with a replica on this node, until the next plan. If 0, writes wait. */
  readonly grantBytes: number
  /** The reason why writes are refused; undefined if they are accepted. */
  readonly full: Blockage<L> | undefined
  /** Bytes that this node may still replicate as a follower. They run out only if a leader appends more than `grantBytes`. */
  readonly copyBytes: number
  /** Logs roll a new segment at this size. */
  readonly segmentBytes: number
  /** Time until the next plan is made. It is made earlier if leaders use up their `grantBytes` quickly. */
  readonly pauseMs: number
}

/** A segment that could be deleted, together with all earlier segments of its log. */
export interface Candidate<L> extends Deletion<L> {
  readonly sizeBytes: number
  /** The largest record timestamp in this segment and all earlier ones. */
  readonly timestamp: number
}

/** How long to wait for an unresponsive coordinator or leader before deleting unread records or refusing writes. Covers an election. */
const GRACE_MS = 4000
/** An old `waitingSinceMs` is cleared after this long if nothing is awaited any more. The next wait then gets the full GRACE_MS again. */
const GRACE_RESET_MS = 30_000
const PAUSE_MS = { deleting: 25, full: 250, calm: 1000 }
/**
 * Segments are sized so that the budget holds this many per log. A log's one partly read segment cannot be deleted, and all of those
 * together then take at most about 1/8 of the budget.
 */
const SEGMENTS_PER_LOG = 8
const MIN_SEGMENT_BYTES = 16 * 1024
/** A file system gives whole blocks to each file and folder. */
const BLOCK_BYTES = 4096

interface Round {
  /** Number of brokers that may lead this node's partitions. The free space is divided among them. */
  readonly brokerCount: number
  /** Compaction or the removal of files is in progress, and may free space. */
  readonly isCleaning: boolean
  /** The monotonic clock, in milliseconds. */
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
  const stored = isLowOnSpace(settings, usage) ? usage.logs.filter(log => log.segments.length > 0) : []
  const archived = take(archivedOf(stored), headroomBytes - freeBytes)
  const logs = stored.filter(log => log.isDeletable)
  const candidates = candidatesOf(logs, { takesUnread: policy === 'delete', wallTime })
  const read = take(candidates.read, headroomBytes - freeBytes - archived.freedBytes)
  const freedBytes = archived.freedBytes + read.freedBytes

  const isUncertain = read.taken.some(({ log }) => log.isStuck) || logs.some(({ positions }) => positions === undefined)
  const closings = stored.filter(isBeingArchived).map(log => ({ log, endOffset: log.segments.at(-2)!.endOffset }))
  const awaitsArchive = closings.length > 0
  if (archived.freedBytes > 0) state.waitingSinceMs = undefined
  if (logs.length > 0 || awaitsArchive) state.waitingSinceMs = isUncertain || awaitsArchive ? (state.waitingSinceMs ?? now) : undefined
  else if (now - (state.waitingSinceMs ?? now) > GRACE_RESET_MS) state.waitingSinceMs = undefined
  const waits = isCleaning || ((isUncertain || awaitsArchive) && now - state.waitingSinceMs! < GRACE_MS)
  const unread = take(waits ? [] : candidates.unread, headroomBytes / 2 - freeBytes - freedBytes)

  // Divide only half of the free bytes among the leaders: they may still use up their previous `grantBytes` before the new value arrives.
  const grantBytes = Math.max(0, Math.floor(freeBytes / 2 / brokerCount))
  const isFreeing = freedBytes + unread.freedBytes > 0
  const isFull = grantBytes === 0 && !isFreeing && !waits
  const lacksResponses = isUncertain || unread.taken.length > 0
  return {
    deletions: lastOfEachLog([...read.taken, ...unread.taken]),
    localDeletions: lastOfEachLog(archived.taken),
    closings,
    grantBytes,
    full: isFull ? blockageOf(settings, usage, lacksResponses) : undefined,
    copyBytes: freeBytes + overdraftBytes + maxBatchBytes,
    segmentBytes: segmentBytesOf(settings, usage),
    pauseMs: isFreeing ? PAUSE_MS.deleting : grantBytes === 0 || isUncertain || isCleaning ? PAUSE_MS.full : PAUSE_MS.calm,
  }
}

/** Whether free space is low enough to start deleting records. Only then does `decide` need the groups' offsets. */
export function isLowOnSpace(settings: BudgetSettings, usage: Usage): boolean {
  return freeBytesOf(settings, usage) < settings.headroomBytes
}

/** Returns the tiered and compacted logs whose active segment exceeds the budget's segment size. Rolling it lets space be freed. */
export function oversizedOf<L extends BudgetLog>(settings: BudgetSettings, usage: Usage<L>): L[] {
  const segmentBytes = segmentBytesOf(settings, usage)
  const canShrink = (log: L) => log.archivedOffset !== undefined || log.isCompacted === true
  return usage.logs.filter(log => canShrink(log) && (log.segments.at(-1)?.sizeBytes ?? 0) > segmentBytes)
}

export function usedBytesOf({ logs, ownBytes, strayBytes }: Usage): number {
  return logs.reduce((sum, log) => sum + bytesOf(log), ownBytes + strayBytes)
}

/** Estimates a log's disk usage, including partly used blocks, its folder, and the file that identifies its topic. */
export function bytesOf({ segments }: ReadLog): number {
  return segments.length === 0 ? 0 : segments.reduce((sum, { sizeBytes }) => sum + sizeBytes + BLOCK_BYTES / 2, 2 * BLOCK_BYTES)
}

/** Returns the segments that may be deleted, oldest first, split into read and unread. */
export function candidatesOf<L extends BudgetLog>(
  logs: readonly L[],
  o: { readonly takesUnread: boolean; readonly wallTime: number },
): { readonly read: Candidate<L>[]; readonly unread: Candidate<L>[] } {
  const all = oldestFirst(logs, log => [deletableEndOffset(log, { ...o, takesUnread: false }), deletableEndOffset(log, o)])
  return { read: all.filter(({ takesUnread }) => !takesUnread), unread: all.filter(({ takesUnread }) => takesUnread) }
}

/** Returns the archived segments whose local copy may be deleted, oldest first. */
export function archivedOf<L extends BudgetLog>(logs: readonly L[]): Candidate<L>[] {
  return oldestFirst(logs, ({ archivedOffset = -1 }) => [archivedOffset, archivedOffset])
}

function isBeingArchived({ archivedOffset, segments }: BudgetLog): boolean {
  return archivedOffset !== undefined && segments.length > 1 && segments.at(-2)!.endOffset > archivedOffset
}

/** Keeps only the last deletion of each log, since it includes all earlier segments. */
function lastOfEachLog<L>(deletions: readonly Deletion<L>[]): Deletion<L>[] {
  return [...new Map(deletions.map(deletion => [deletion.log, deletion])).values()]
}

function oldestFirst<L extends BudgetLog>(logs: readonly L[], endsOf: (log: L) => [readEnd: number, deletableEnd: number]): Candidate<L>[] {
  const all: Candidate<L>[] = []
  for (const log of logs) {
    const [readEnd, deletableEnd] = endsOf(log)
    // Producers set the timestamps, so they can go backwards. The running maximum keeps a log's segments in offset order when sorted.
    let timestamp = -1
    for (const { endOffset, sizeBytes, maxTimestamp } of log.segments) {
      if (sizeBytes === 0 || endOffset > deletableEnd) break
      timestamp = Math.max(timestamp, maxTimestamp)
      all.push({ log, endOffset, takesUnread: endOffset > readEnd, sizeBytes, timestamp })
    }
  }
  return all.sort((a, b) => a.timestamp - b.timestamp)
}

/** Bytes that new records may still use. Negative if usage has grown into the safety margin. */
function freeBytesOf({ budgetBytes, marginBytes, baseBytes }: BudgetSettings, usage: Usage): number {
  return budgetBytes - marginBytes - usedBytesOf(usage) - Math.max(0, baseBytes - usage.ownBytes)
}

/**
 * Picks segments in order until they free `wantedBytes`. A stuck log (no leader, or its last deletion failed) is tried again, but its bytes
 * do not count as freed, so segments of other logs are picked as well.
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
  return Math.max(MIN_SEGMENT_BYTES, Math.floor((budgetBytes - marginBytes - baseBytes) * share))
}
