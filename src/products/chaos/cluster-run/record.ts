// The data of a finished `ottla chaos run`. All times are milliseconds since the start of the load.
import type { Fault } from '../../testing/faults/table.ts'
import type { Anomaly } from '../judge/anomalies.ts'
import type { ScheduledFault } from './schedule.ts'

export interface RunRecord {
  /** Command line that repeats the run. */
  readonly command: string
  /** Number of brokers. */
  readonly nodes: number
  /** The id of the separate controller, if the run has one. */
  readonly controller?: number | undefined
  readonly durationMs: number
  readonly sent: number
  /** Time at which each record was acknowledged, in this order. */
  readonly acks: readonly number[]
  readonly faults: readonly Struck[]
  /** Ordered by time. Leaderships from before the load have the time 0 or less. */
  readonly leads: readonly Lead[]
  /** Its `timeMs` also counts from the start of the load. */
  readonly anomalies: readonly Anomaly[]
  /** Says why a run without anomalies has shown nothing, as a clause. */
  readonly undecided?: string | undefined
}

/** A fault that was caused. */
export interface Struck extends ScheduledFault {
  /** Actual start; on a busy machine later than planned. */
  readonly fromMs: number
  /** Time at which the node served again. */
  readonly overMs: number
  /** Longest time without an acknowledged record between this fault and the next one. */
  readonly stalledMs: number
  /** The longest stall that began between this fault and the next one. Other partitions may have taken writes meanwhile. */
  readonly longestStall: Stall
}

/** A time in which one partition acknowledged no record. */
export interface Stall {
  readonly partition: number
  readonly fromMs: number
  readonly lastsMs: number
}

/** A node became leader of a partition or of the metadata log. */
export interface Lead {
  readonly atMs: number
  readonly node: number
  /** Partition number, or the metadata log. */
  readonly log: number | 'metadata'
}

/** A leadership as the node logged it. */
export interface LoggedLead {
  readonly timeMs: number
  readonly node: number
  /** Null for the metadata log. */
  readonly topic: string | null
  readonly partition: number
  readonly epoch: number
}

/**
 * Converts the logged leaderships.
 * Ignores late ones with an old epoch: a node that was paused may log one after another node has taken over.
 */
export function leadsOf(logged: readonly LoggedLead[], { topic, startedAt }: { topic: string; startedAt: number }): Lead[] {
  const epochs = new Map<Lead['log'], number>()
  return logged.flatMap(lead => {
    if (lead.topic !== null && lead.topic !== topic) return []
    const log = lead.topic === null ? 'metadata' : lead.partition
    if (lead.epoch <= (epochs.get(log) ?? -1)) return []
    epochs.set(log, lead.epoch)
    return [{ atMs: lead.timeMs - startedAt, node: lead.node, log }]
  })
}

/** Returns the node if it leads a partition now, and else the next node that does. */
export function leaderFrom(node: number, leads: readonly Lead[]): number {
  const byPartition = new Map(leads.filter(({ log }) => log !== 'metadata').map(lead => [lead.log, lead.node]))
  const leaders = [...byPartition.values()].sort((a, b) => a - b)
  return leaders.find(leader => leader >= node) ?? leaders[0] ?? node
}

/** The state of a node that a fault has hit. */
export const FAULT_STATES: Readonly<Record<Fault, string>> = {
  kill: 'down',
  pause: 'does not respond',
  partition: 'cut off from the others',
  'slow-disk': 'writes take longer',
  'one-way-partition': 'cannot send to the others',
  'full-disk': 'no space for records',
  'clock-jump': 'clock 10 minutes ahead',
  'hung-disk': 'its disk hangs',
  'cut-off-leader': 'cut off from its followers',
}

/** Number of anomalies of each kind that the report describes. */
const MOST_SHOWN = 3

function verdict({ sent, acks, anomalies, undecided }: RunRecord): string {
  if (undecided !== undefined) return `${acks.length} of ${sent} records acknowledged; undecided: ${undecided}`
  const found = anomalies.length === 0 ? 'no anomaly' : anomalies.length === 1 ? '1 anomaly' : `${anomalies.length} anomalies`
  return `${acks.length} of ${sent} records acknowledged; ${found}`
}

export function headline(record: RunRecord): string {
  return `${verdict(record)}; longest outage ${(longestOutage(record).lastsMs / 1000).toFixed(1)} s`
}

/** The longest time without an acknowledged record. It may begin with the run, or last until its end. */
export function longestOutage({ acks, durationMs, faults }: RunRecord): { readonly fromMs: number; readonly lastsMs: number } {
  const endMs = Math.max(durationMs, ...faults.map(({ overMs }) => overMs))
  return longestGapIn(acks, 0, endMs)
}

export function reportLines(record: RunRecord): string[] {
  const faults = record.faults.map(
    ({ fault, node, fromMs, overMs, stalledMs, longestStall }) =>
      `${(fromMs / 1000).toFixed(1).padStart(6)} s  ${fault} node ${node} for ${((overMs - fromMs) / 1000).toFixed(1)} s: no write was acknowledged for ${stalledMs} ms; longest stall ${longestStall.lastsMs} ms (partition ${longestStall.partition})`,
  )
  return [...faults, ...examples(record.anomalies), verdict(record), `Again: ${record.command}`]
}

function examples(anomalies: readonly Anomaly[]): string[] {
  return byKind(anomalies).flatMap(([kind, same]) => {
    const shown = same.slice(0, MOST_SHOWN).map(({ what }) => `${kind}: ${what}`)
    return same.length > MOST_SHOWN ? [...shown, `${kind}: and ${same.length - MOST_SHOWN} more`] : shown
  })
}

export function byKind(anomalies: readonly Anomaly[]): (readonly [kind: string, same: readonly Anomaly[]])[] {
  const kinds = [...new Set(anomalies.map(({ kind }) => kind))]
  return kinds.map(kind => [kind, anomalies.filter(anomaly => anomaly.kind === kind)])
}

/** Returns the longest time between two acknowledgements in a period, in milliseconds. */
export function longestGap(acks: readonly number[], from: number, to: number): number {
  return longestGapIn(acks, from, to).lastsMs
}

/**
 * Finds the longest stall that begins in a period. It counts until the partition's next acknowledgement, or else until `endMs`.
 * @param acks  for each partition, the times of its acknowledgements
 */
export function longestStallOf(
  acks: readonly (readonly number[])[],
  { fromMs, toMs, endMs }: { readonly fromMs: number; readonly toMs: number; readonly endMs: number },
): Stall {
  return acks
    .map((own, partition) => ({ partition, ...longestGapIn(own, fromMs, own.find(at => at >= toMs) ?? endMs) }))
    .reduce((longest, stall) => (stall.lastsMs > longest.lastsMs ? stall : longest))
}

function longestGapIn(acks: readonly number[], from: number, to: number): { readonly fromMs: number; readonly lastsMs: number } {
  let longest = { fromMs: from, lastsMs: 0 }
  let last = from
  for (const at of [...acks.filter(each => each > from && each <= to), to]) {
    if (at - last > longest.lastsMs) longest = { fromMs: last, lastsMs: at - last }
    last = at
  }
  return longest
}
