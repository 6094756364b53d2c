// Builds the status report of a disk budget: its usage, the next segment to delete, and the groups that block deletion. No I/O.
import type { DiskBudgetReport } from '../../metrics/node-report.ts'
import type { Blockage } from './blockage.ts'
import { archivedOf, type BudgetLog, bytesOf, candidatesOf, type Usage, usedBytesOf } from './plan.ts'
import type { BudgetSettings } from './settings.ts'
import { slowestOf } from './unread.ts'

interface NamedLog extends BudgetLog {
  readonly topic: string
  readonly partition: number
}

/** Maximum number of entries in each list of a report. */
const MAX_LISTED = 20

/** @param o.wallTime  milliseconds since 1970 */
export function reportOf(
  { budgetBytes, policy }: BudgetSettings,
  usage: Usage<NamedLog>,
  { full, wallTime }: { readonly full: Blockage<NamedLog> | undefined; readonly wallTime: number },
): DiskBudgetReport {
  const logs = usage.logs.filter(log => log.isDeletable && bytesOf(log) > 0)
  const { read, unread } = candidatesOf(logs, { takesUnread: policy === 'delete', wallTime })
  const unreadBytes = new Map(logs.map(log => [log, sum(log.segments.map(({ sizeBytes }) => sizeBytes))]))
  for (const { log, sizeBytes } of read) unreadBytes.set(log, unreadBytes.get(log)! - sizeBytes)
  // For tiered topics, archived segments are reported as read (deletable), and all other segments as unread.
  const archived = archivedOf(usage.logs)
  const archivedBytes = sum(archived.map(({ sizeBytes }) => sizeBytes))
  const tieredBytes = sum(usage.logs.flatMap(log => (log.archivedOffset === undefined ? [] : log.segments.map(it => it.sizeBytes))))
  const next = archived[0] ?? read[0] ?? unread[0]
  return {
    budgetBytes,
    policy,
    ...fullOf(full),
    usedBytes: usedBytesOf(usage),
    readBytes: archivedBytes + sum(read.map(({ sizeBytes }) => sizeBytes)),
    unreadBytes: tieredBytes - archivedBytes + sum([...unreadBytes.values()]),
    keptBytes: sum(usage.logs.filter(log => !log.isDeletable && log.archivedOffset === undefined).map(bytesOf)),
    arePositionsKnown: logs.every(({ positions }) => positions !== undefined),
    next: next ? [{ topic: next.log.topic, partition: next.log.partition, endOffset: next.endOffset, isRead: !next.takesUnread }] : [],
    holders: holdersOf(unreadBytes),
    losses: usage.logs.flatMap(lossesIn).slice(0, MAX_LISTED),
  }
}

export function fullOf(blockage: Blockage<NamedLog> | undefined): Pick<DiskBudgetReport, 'full' | 'fullAt'> {
  if (blockage?.at === undefined) return { full: blockage?.cause ?? null, fullAt: [] }
  const { log, offset } = blockage.at
  const producerId = blockage.cause === 'transaction' ? (log.transaction?.producerId ?? -1) : -1
  return { full: blockage.cause, fullAt: [{ topic: log.topic, partition: log.partition, offset, producerId }] }
}

/** Attributes each partition's unread bytes to its slowest group, unless that group is blocked by an open transaction. */
function holdersOf(unreadBytes: ReadonlyMap<NamedLog, number>): DiskBudgetReport['holders'] {
  const holders = new Map<string, { groupId: string | null; topic: string; bytes: number }>()
  for (const [{ topic, positions, transaction }, bytes] of unreadBytes) {
    if (bytes === 0 || positions === undefined) continue
    const slowest = slowestOf(positions)
    if (slowest !== undefined && transaction !== undefined && slowest.offset >= transaction.firstOffset) continue
    const groupId = slowest?.groupId ?? null
    const key = JSON.stringify([topic, groupId])
    holders.set(key, { groupId, topic, bytes: bytes + (holders.get(key)?.bytes ?? 0) })
  }
  return [...holders.values()].sort((a, b) => b.bytes - a.bytes).slice(0, MAX_LISTED)
}

function lossesIn({ topic, partition, logStartOffset, positions = [] }: NamedLog): DiskBudgetReport['losses'] {
  return positions
    .filter(({ offset }) => offset < logStartOffset)
    .map(({ groupId, offset }) => ({ groupId, topic, partition, offset, logStartOffset }))
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
