// The archive in a status: how much of the cluster it lacks, and why. Does no I/O.
import type { ArchiveReport } from '../../../src/index/command-line/sizes.ts'
import { pasted, visible } from '../output.ts'
import type { Loads } from './facts.ts'

export interface ArchiveStatus {
  readonly address: string
  /** The node that writes the notes. */
  readonly writerId: number
  /** Milliseconds since the last moment of which the archive has the whole cluster; null if none was seen. */
  readonly wholeAgeMs: number | null
  /** 'seen'; 'unknown': the store has not answered since the start; 'damaged': objects of the newest moment are. */
  readonly wholeness: string
  /** In the partitions of the brokers that have answered and have an archive. The size is an estimate. */
  readonly missingRecords: number
  readonly missingBytes: number
}

/** An archive counts as late after so many intervals, and no earlier than after a minute. */
const LATE_INTERVALS = 6
const LEAST_LATE_MS = 60_000

/** Undefined if no broker has reported an archive. */
export function archiveOf(loads: Loads): ArchiveStatus | undefined {
  const reports = reportsOf(loads).filter(({ address }) => address !== '')
  const [first] = reports
  if (first === undefined) return undefined
  // A broker that stands aside takes itself for the writer, and has a problem.
  const named = reports.find(({ problem }) => problem === null) ?? first
  const { address, writerId, wholeAgeMs, wholeness } = reports.find(({ id }) => id === named.writerId) ?? named
  return {
    address,
    writerId,
    wholeAgeMs: wholeAgeMs === -1 ? null : wholeAgeMs,
    wholeness,
    missingRecords: reports.reduce((sum, { missingRecords }) => sum + missingRecords, 0),
    missingBytes: reports.reduce((sum, { missingBytes }) => sum + missingBytes, 0),
  }
}

export function archiveWarnings(loads: Loads): string[] {
  const reports = reportsOf(loads)
  if (reports.length === 0) return []
  const warnings = problemWarnings(reports)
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

/** A problem that several nodes have stands once. */
function problemWarnings(reports: ReturnType<typeof reportsOf>): string[] {
  const nodes = new Map<string, number[]>()
  for (const { id, problem, furtherProblems } of reports)
    for (const text of problem === null ? [] : [problem, ...furtherProblems]) nodes.set(text, [...(nodes.get(text) ?? []), id])
  return [...nodes].map(([text, ids]) => `The archive on ${ids.length === 1 ? 'node' : 'nodes'} ${ids.join(', ')}: ${visible(text)}`)
}

function reportsOf(loads: Loads): (ArchiveReport & { readonly id: number })[] {
  return [...loads].sort(([a], [b]) => a - b).flatMap(([id, load]) => (load?.report?.archives ?? []).map(report => ({ id, ...report })))
}
