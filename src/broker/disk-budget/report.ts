// The state of a disk budget for people and monitors: what it holds, what goes next, and which groups hold it up. No I/O, no clock.
import type { DiskBudgetReport } from '../../metrics/node-report.ts'
import { type BudgetLog, bytesOf, candidatesOf, type FullCause, type Usage, usedBytesOf } from './plan.ts'
import type { BudgetSettings } from './settings.ts'
import { slowestOf } from './unread.ts'

interface NamedLog extends BudgetLog {
  readonly topic: string
  readonly partition: number
}

/** The longest list in a report. */
const MOST_LISTED = 20

/** @param o.wallTime  milliseconds since 1970 */
export function reportOf(
  { budgetBytes, policy }: BudgetSettings,
  usage: Usage<NamedLog>,
  { full, wallTime }: { readonly full: FullCause | undefined; readonly wallTime: number },
): DiskBudgetReport {
  const logs = usage.logs.filter(log => log.isDeletable && bytesOf(log) > 0)
  const { read, unread } = candidatesOf(logs, { takesUnread: policy === 'delete', wallTime })
  const unreadBytes = new Map(logs.map(log => [log, sum(log.segments.map(({ sizeBytes }) => sizeBytes))]))
  for (const { log, sizeBytes } of read) unreadBytes.set(log, unreadBytes.get(log)! - sizeBytes)
  const next = read[0] ?? unread[0]
  return {
    budgetBytes,
    policy,
    full: full ?? null,
    usedBytes: usedBytesOf(usage),
    readBytes: sum(read.map(({ sizeBytes }) => sizeBytes)),
    unreadBytes: sum([...unreadBytes.values()]),
    keptBytes: sum(usage.logs.filter(({ isDeletable }) => !isDeletable).map(bytesOf)),
    arePositionsKnown: logs.every(({ positions }) => positions !== undefined),
    next: next ? [{ topic: next.log.topic, partition: next.log.partition, endOffset: next.endOffset, isRead: !next.takesUnread }] : [],
    holders: holdersOf(unreadBytes),
    losses: usage.logs.flatMap(lossesIn).slice(0, MOST_LISTED),
  }
}

/** The unread bytes of a partition count for its slowest group. */
function holdersOf(unreadBytes: ReadonlyMap<NamedLog, number>): DiskBudgetReport['holders'] {
  const holders = new Map<string, { groupId: string | null; topic: string; bytes: number }>()
  for (const [{ topic, positions }, bytes] of unreadBytes) {
    if (bytes === 0 || positions === undefined) continue
    const groupId = slowestOf(positions)?.groupId ?? null
    const key = JSON.stringify([topic, groupId])
    holders.set(key, { groupId, topic, bytes: bytes + (holders.get(key)?.bytes ?? 0) })
  }
  return [...holders.values()].sort((a, b) => b.bytes - a.bytes).slice(0, MOST_LISTED)
}

function lossesIn({ topic, partition, logStartOffset, positions = [] }: NamedLog): DiskBudgetReport['losses'] {
  return positions
    .filter(({ offset }) => offset < logStartOffset)
    .map(({ groupId, offset }) => ({ groupId, topic, partition, offset, logStartOffset }))
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
