// The observations that brokers send with their heartbeats (src/node/health/progress-watch.ts), and the controller's memory of them.
// Waits and stalls leave out the time in which the observer itself did not run.

import type { Config } from '../../../config/config.ts'
import { LEAST_REPORT_MS, SUSPECT_MS } from '../../../limits/leadership.ts'
import type { MetadataImage } from '../../image/image.ts'

/** The `provenAgoMs` of a disk or link that has not been seen to work. */
export const NEVER_MS = 2 ** 31 - 1

/** Waits of one kind, as a broker has measured them in the last seconds. */
export interface Wait {
  /** The broker at the other end of round trips. The id of the reporting broker stands for its own disk. */
  readonly nodeId: number
  readonly meanMs: number
  /** The mean of the long waits, if they came again and again; else 0. */
  readonly slowMs: number
}

/** Whether a disk or a link works right now. An idle one neither stalls nor is proven. */
export interface Path {
  /** The broker at the other end of the link. The id of the reporting broker stands for its own disk. */
  readonly nodeId: number
  /** The time for which it has had work, and has made no progress. */
  readonly stalledMs: number
  /** The time since the start of the newest flush or round trip that has ended. */
  readonly provenAgoMs: number
}

export interface Progress {
  /** The longest time for which a partition that this broker leads has committed nothing, while records waited or were refused. */
  readonly commitStalledMs: number
  /** The time for which this broker has been behind the controller, and has received no metadata. */
  readonly metadataStalledMs: number
  /** The longest recent pause of the broker's event loop. */
  readonly pauseMs: number
  /** The mean of its pauses that were longer than a heartbeat interval, if they came again and again; else 0. */
  readonly slowPauseMs: number
  readonly paths: readonly Path[]
  /** The time for which a read of a segment has failed. The broker can still follow, but should serve no reads. */
  readonly unreadableMs: number
}

const IDLE: Progress = { commitStalledMs: 0, metadataStalledMs: 0, pauseMs: 0, slowPauseMs: 0, paths: [], unreadableMs: 0 }

export interface Report {
  readonly waits: readonly Wait[]
  /** At most one. None from a broker that has no cause to measure, or has a release before 0.6.0. That is no evidence either way. */
  readonly progress: readonly Progress[]
}

/** The last rise of a broker's cost (costs.ts). */
export interface Cost {
  readonly peakMs: number
  readonly atMs: number
  /** The number of faults in a row, which sets the back-off. */
  readonly count: number
}

/**
 * The costs of failures, by broker id. Each voter takes the failures from the metadata log, so a new controller knows them too. The active
 * controller adds those that ended a lease, but led to no fencing.
 */
export type Failures = Map<number, Cost & { readonly controllerId: number }>

/** The knowledge of one active controller. All times are monotonic. */
export interface Evidence {
  readonly activeMs: number
  /** An older report is ignored. It is at least a session, in which each broker sends two heartbeats. */
  readonly reportMs: number
  /** The recent reports that are not empty, by broker id. */
  readonly reports: Map<number, Report & { readonly atMs: number; readonly metadataOffset: number }>
  /** The metadata offset of each broker's last heartbeat, and since when it has stayed there behind that of another broker. */
  readonly applied: Map<number, { readonly offset: number; readonly behindSinceMs: number | undefined }>
  /** The longest recent stall of each disk, and of each direction of a link, by `pathKey`. */
  readonly peaks: Map<string, { readonly atMs: number; readonly stalledMs: number }>
  /** The time at which each direction of a link was last interrupted again and again, by `pathKey`. */
  readonly interruptedMs: Map<string, number>
  /** The costs of stalls and of slowness, by broker id. They end with the broker's process. */
  readonly waited: Map<number, Cost & { readonly brokerEpoch: number }>
  /** The last time at which each broker had stalled. Slowness does not count. */
  readonly stalledAtMs: Map<number, number>
  /** The last time at which each broker reported a failed read, if that is recent. */
  readonly unreadableAtMs: Map<number, number>
  readonly failures: Failures
  /** The time at which this controller demoted each broker. */
  readonly demotedMs: Map<number, number>
}

/** The part of a heartbeat that is evidence. */
export type Heard = Partial<Report> & { readonly brokerId: number; readonly metadataOffset: number }

export function newEvidence(now: number, failures: Failures, config: Config): Evidence {
  const reportMs = Math.max(LEAST_REPORT_MS, config['broker.session.timeout.ms'])
  return {
    activeMs: now,
    reportMs,
    reports: new Map(),
    applied: new Map(),
    peaks: new Map(),
    interruptedMs: new Map(),
    waited: new Map(),
    stalledAtMs: new Map(),
    unreadableAtMs: new Map(),
    failures,
    demotedMs: new Map(),
  }
}

export function pathKey(from: number, to: number): string {
  return `${from}>${to}`
}

export function noteReport(evidence: Evidence, image: MetadataImage, heard: Heard, now: number): void {
  const { reports, reportMs, peaks, unreadableAtMs } = evidence
  const { brokerId, metadataOffset, waits = [] } = heard
  const progress = withMetadataStall(evidence, heard, now)
  if (waits.length + progress.length === 0) reports.delete(brokerId)
  else reports.set(brokerId, { atMs: now, metadataOffset, waits, progress })
  for (const [id, { atMs }] of reports) if (now - atMs > reportMs) reports.delete(id)
  for (const [key, { atMs }] of peaks) if (now - atMs > reportMs) peaks.delete(key)
  for (const [id, atMs] of unreadableAtMs) if (now - atMs > reportMs) unreadableAtMs.delete(id)
  if (progress.some(({ unreadableMs }) => unreadableMs > 0)) unreadableAtMs.set(brokerId, now)
  for (const { nodeId, stalledMs } of progress[0]?.paths ?? []) {
    const key = pathKey(brokerId, nodeId)
    if (stalledMs > (peaks.get(key)?.stalledMs ?? 0)) peaks.set(key, { atMs: now, stalledMs })
  }
  forgetFormerProcesses(evidence, image)
}

/** A broker learns from the responses to its heartbeats that it is behind. If those are lost too, only the controller can tell. */
function withMetadataStall({ applied }: Evidence, { brokerId, metadataOffset, progress = [] }: Heard, now: number): readonly Progress[] {
  const last = applied.get(brokerId)
  const isBehind = [...applied.values()].some(({ offset }) => offset > metadataOffset)
  const sinceMs = (last?.offset === metadataOffset ? last.behindSinceMs : undefined) ?? now
  applied.set(brokerId, { offset: metadataOffset, behindSinceMs: isBehind ? sinceMs : undefined })
  const [reported = IDLE] = progress
  return now - sinceMs < SUSPECT_MS || reported.metadataStalledMs > 0 ? progress : [{ ...reported, metadataStalledMs: now - sinceMs }]
}

/** A broker's epoch is the offset of its registration. A report that was made before that offset is about its former process. */
function forgetFormerProcesses({ reports, waited }: Evidence, { brokers }: MetadataImage): void {
  const epochOf = (id: number) => brokers.get(id)?.brokerEpoch ?? Number.POSITIVE_INFINITY
  for (const [id, { brokerEpoch }] of waited) if (brokerEpoch !== epochOf(id)) waited.delete(id)
  for (const [id, report] of reports) {
    const waits = report.waits.filter(({ nodeId }) => epochOf(nodeId) < report.metadataOffset)
    if (epochOf(id) >= report.metadataOffset) reports.delete(id)
    else if (waits.length < report.waits.length) reports.set(id, { ...report, waits })
  }
}
