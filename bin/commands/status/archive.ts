// The archive in a status: how much of the cluster it lacks, and why. Does no I/O.
import type { ArchiveReport } from '../../../src/index/command-line/sizes.ts'
import { pasted, visible } from '../output.ts'
import type { Loads } from './facts.ts'

export interface ArchiveStatus {
  readonly address: string
  /** The node that writes the notes. */
  readonly writerId: number
  /** Milliseconds since the last moment of which the archive has the whole cluster; null if it has none. */
  readonly wholeAgeMs: number | null
  /** In the partitions of the brokers that have answered and have an archive. The size is an estimate. */
  readonly missingRecords: number
  readonly missingBytes: number
}

/** An archive counts as late after so many intervals, and no earlier than after a minute. */
const LATE_INTERVALS = 6
const LEAST_LATE_MS = 60_000

/** Undefined if no broker has reported an archive. */
export function archiveOf(loads: Loads): ArchiveStatus | undefined {
  const reports = reportsOf(loads)
  const [first] = reports
  if (first === undefined) return undefined
  const { address, writerId, wholeAgeMs } = reports.find(({ id }) => id === first.writerId) ?? first
  return {
    address,
    writerId,
    wholeAgeMs: wholeAgeMs === -1 ? null : wholeAgeMs,
    missingRecords: reports.reduce((sum, { missingRecords }) => sum + missingRecords, 0),
    missingBytes: reports.reduce((sum, { missingBytes }) => sum + missingBytes, 0),
  }
}

export function archiveWarnings(loads: Loads): string[] {
  const reports = reportsOf(loads)
  if (reports.length === 0) return []
  const warnings = reports.flatMap(({ id, problem }) => (problem === null ? [] : `The archive on node ${id}: ${visible(problem)}`))
  const without = [...loads].filter(([id, load]) => load !== null && !reports.some(report => report.id === id)).map(([id]) => id)
  for (const id of without.sort((a, b) => a - b))
    warnings.push(
      `Node ${id} has no archive, so the partitions that it leads are not backed up.\n  Start it with the same --archive as the others.`,
    )
  const isLate = reports.every(({ wholeAgeMs, intervalMs }) => wholeAgeMs > Math.max(LEAST_LATE_MS, LATE_INTERVALS * intervalMs))
  if (isLate && warnings.length === 0)
    warnings.push(
      `The archive is late: a partition has no leader, or the store is too slow.\n  To see which: ottla archive status ${pasted(reports[0]!.address)}`,
    )
  if (reports.some(({ lacksCredentials }) => lacksCredentials))
    warnings.push(
      'The credentials of users are not archived, because there is no key to encrypt them.\n  Begin an archive with --archive-key-file.',
    )
  return warnings
}

function reportsOf(loads: Loads): (ArchiveReport & { readonly id: number })[] {
  return [...loads].sort(([a], [b]) => a - b).flatMap(([id, load]) => (load?.report?.archives ?? []).map(report => ({ id, ...report })))
}
