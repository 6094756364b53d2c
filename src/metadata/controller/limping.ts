// The rules by which the active controller finds a *limping* broker, and ends its demotion. Brokers report their waits with each heartbeat
// (src/node/health/waits.ts). A broker limps if it is slow again and again, and far slower than the healthy ones, which must be more.
// So nothing happens when all are slow, or when only the link between two brokers is: it is unknown which of the two is to blame.
import type { DecisionContext } from '../decide/decision.ts'
import {
  demote,
  demotesBrokers,
  isMinorityWith,
  isNeeded,
  type Limp,
  relieve,
  restore,
  sharePartition,
  termMsOf,
} from '../decide/demotions.ts'
import { type BrokerImage, isDemoted, type MetadataImage } from '../image/image.ts'
import type { Demotion, MetadataRecord } from '../image/records.ts'

/** A broker limps if its long waits are above `aboveMs`, and if it is `times` slower than the others by `msOf`. */
interface Measure {
  readonly aboveMs: number
  readonly times: number
  readonly msOf: (wait: Wait) => number
}

/** A shorter wait troubles no application. */
export const LONG_WAIT_MS = 100
const FAR_SLOWER: Measure = { aboveMs: 0, times: 5, msOf: ({ meanMs }) => meanMs }
/** Links *stall* if they fail for a moment again and again. No distance explains such waits, so they count also beside slow links. */
const STALLING: Measure = { aboveMs: 500, times: 2, msOf: ({ meanMs, slowMs }) => Math.max(meanMs, slowMs) }
/** An older report is ignored. Heartbeats to a limping controller can take seconds. */
const REPORT_MS = 4000
/** A demotion ends only after the broker has not limped for this long. */
const HEALED_MS = 30_000

/** Waits of one kind, as a broker has measured them in the last seconds. */
export interface Wait {
  /** The broker at the other end of round trips. The id of the reporting broker stands for its own disk. */
  readonly nodeId: number
  readonly meanMs: number
  /** The mean of the long waits, if they came again and again; else 0. One long wait is an outage, and has other rules. */
  readonly slowMs: number
}

/** The knowledge of one active controller. All times are monotonic. */
export interface Limps {
  readonly activeMs: number
  readonly reports: Map<number, { readonly atMs: number; readonly waits: readonly Wait[] }>
  /** The time at which each direction of a link last stalled, by `linkKey`. */
  readonly stalledMs: Map<string, number>
  /** The time at which each broker was last found limping. */
  readonly limpedMs: Map<number, number>
  /** The time at which this controller demoted each broker. */
  readonly demotedMs: Map<number, number>
}

export function newLimps(now: number): Limps {
  return { activeMs: now, reports: new Map(), stalledMs: new Map(), limpedMs: new Map(), demotedMs: new Map() }
}

export function noteReport({ reports, stalledMs }: Limps, brokerId: number, waits: readonly Wait[], now: number): void {
  if (waits.length === 0) reports.delete(brokerId)
  else reports.set(brokerId, { atMs: now, waits })
  for (const { nodeId, slowMs } of waits) if (slowMs > STALLING.aboveMs) stalledMs.set(linkKey(brokerId, nodeId), now)
}

function linkKey(from: number, to: number): string {
  return `${from}>${to}`
}

/** Returns the brokers that limp now, by the latest reports. */
export function findLimps(limps: Limps, now: number): Limp[] {
  const { reports } = limps
  let isAnySlow = false
  for (const [brokerId, { atMs, waits }] of reports) {
    if (now - atMs > REPORT_MS) reports.delete(brokerId)
    else isAnySlow ||= waits.some(isSlow)
  }
  if (!isAnySlow) return []
  // A link keeps no partition waiting while most disks are slower still.
  const diskMs = disksOf(limps)
    .map(({ meanMs, slowMs }) => Math.max(meanMs, slowMs))
    .sort((a, b) => a - b)
  const usualDiskMs = diskMs[(diskMs.length - 1) >> 1] ?? 0
  const slow = limpingLinks(limps, FAR_SLOWER).filter(({ waitMs }) => waitMs > usualDiskMs)
  // A process that gets too little CPU time also measures a slow disk, but a slow disk delays no round trip. So the first reason counts.
  const all = [...stallingLinks(limps, now), ...slow, ...limpingDisks(limps)]
  const found = all.filter(limp => limp === all.find(({ brokerId }) => brokerId === limp.brokerId))
  for (const { brokerId } of found) limps.limpedMs.set(brokerId, now)
  return found
}

/** True if another replica of this broker's partitions flaps. Demoted brokers do not count, because no partition relies on them. */
export function isAnotherFlapping(flapping: readonly number[], image: MetadataImage, brokerId: number): boolean {
  return flapping.some(id => id !== brokerId && !isDemoted(image.brokers.get(id)) && sharePartition(image, [id, brokerId]))
}

export function stalls({ reason, waitMs }: Pick<Demotion, 'reason' | 'waitMs'>): boolean {
  return reason === 'network' && waitMs > STALLING.aboveMs
}

/** True if the broker has limped of late, whether it is demoted or not. */
export function hasLimped({ limpedMs }: Limps, brokerId: number, now: number): boolean {
  return now - (limpedMs.get(brokerId) ?? Number.NEGATIVE_INFINITY) < HEALED_MS
}

export function hasSlowestDisk(limps: Limps, { brokerId }: Limp): boolean {
  return limpingDisks(limps).some(limp => limp.brokerId === brokerId)
}

export function reportsSlowness({ reports }: Limps, brokerId: number): boolean {
  return reports.get(brokerId)?.waits.some(isSlow) === true
}

/** Returns the records of at most one demotion, or of the end of one. A broker that stalls and cannot be demoted only stops leading. */
export function review(
  limps: Limps,
  image: MetadataImage,
  o: {
    readonly found: readonly Limp[]
    /** The brokers that flap (outages.ts). Missing: none. */
    readonly flapping?: readonly number[]
    /** A broker whose lease has just ended without a fencing. */
    readonly lapsedId?: number
    readonly context: DecisionContext
    readonly now: number
    readonly wallTimeMs: number
  },
): readonly MetadataRecord[] {
  const { found, flapping = [], context, now } = o
  const atMs = Math.floor(o.wallTimeMs)
  const demoted = [...image.brokers.values()].filter(isDemoted)
  const lapsing = flapping.filter(id => id === o.lapsedId)
  if (demoted.length === 0 && found.length === 0 && lapsing.length === 0) return []
  if (!demotesBrokers(image, context)) return demoted.map(broker => restore(broker))
  const mustStandIn = ({ brokerId, demotion }: BrokerImage) => !stalls(demotion!) && isAnotherFlapping(flapping, image, brokerId)
  const ended = demoted.find(
    broker =>
      mustStandIn(broker) ||
      !isMinorityWith(image, broker.brokerId) ||
      isNeeded(image, broker.brokerId) ||
      hasHealed(limps, broker, { now, atMs }),
  )
  if (ended !== undefined) return [restore(ended, atMs)]
  for (const limp of found) {
    const records = demote(image, limp, { ...context, atMs })
    if (records.length === 0) continue
    limps.demotedMs.set(limp.brokerId, now)
    return records
  }
  // A broker that has healed makes room for one that limps. Only from its first demotion, or two could take turns without end.
  const isWaiting = found.some(({ brokerId }) => !isDemoted(image.brokers.get(brokerId)) && !isMinorityWith(image, brokerId))
  const healthy = demoted.find(({ brokerId, demotion }) => demotion?.count === 1 && !found.some(limp => limp.brokerId === brokerId))
  if (isWaiting && healthy !== undefined) return [restore(healthy, atMs)]
  const stalling = found.filter(stalls).map(({ brokerId }) => brokerId)
  return relieve(image, { brokerIds: [...stalling, ...lapsing], unfitIds: [...stalling, ...flapping] })
}

/** The term also ends by this controller's own time, because the wall clock of its predecessor may have been wrong. */
function hasHealed(limps: Limps, { brokerId, demotion }: BrokerImage, o: { readonly now: number; readonly atMs: number }): boolean {
  const servedMs = Math.max(o.atMs - demotion!.atMs, o.now - (limps.demotedMs.get(brokerId) ?? limps.activeMs))
  // Controllers may change too often for any to watch for HEALED_MS. So after the longest term, one round of reports is enough.
  const watchMs = servedMs >= termMsOf({ ...demotion!, count: Number.POSITIVE_INFINITY }) ? REPORT_MS : HEALED_MS
  return servedMs >= termMsOf(demotion!) && o.now - limps.activeMs >= watchMs && !hasLimped(limps, brokerId, o.now)
}

function isSlow({ slowMs }: Wait): boolean {
  return slowMs > 0
}

function disksOf({ reports }: Limps): Wait[] {
  return [...reports].flatMap(([brokerId, { waits }]) => waits.filter(({ nodeId }) => nodeId === brokerId))
}

function limpingDisks(limps: Limps): Limp[] {
  const disks = disksOf(limps)
  const slow = disks.filter(isSlow)
  const healthy = disks.filter(disk => !isSlow(disk))
  if (healthy.length <= slow.length) return []
  return slow.flatMap(disk => ifFarSlower({ brokerId: disk.nodeId, reason: 'disk', own: [disk], peers: healthy }, FAR_SLOWER))
}

/**
 * If all links lose many packets, each is calm for some seconds by chance. So the links between the others must not have stalled of late,
 * and must not be at the beginning of a series of long waits.
 */
function stallingLinks(limps: Limps, now: number): Limp[] {
  const found = limpingLinks(limps, STALLING)
  const others = [...limps.reports.keys()].filter(id => !found.some(({ brokerId }) => brokerId === id))
  const stalledMs = others.flatMap(from => others.flatMap(to => (from === to ? [] : (limps.stalledMs.get(linkKey(from, to)) ?? []))))
  const links = others.flatMap(id => limps.reports.get(id)!.waits.filter(({ nodeId }) => nodeId !== id && others.includes(nodeId)))
  const isTooEarly = links.some(link => link.meanMs >= LONG_WAIT_MS && !isSlow(link))
  return isTooEarly || stalledMs.some(atMs => now - atMs < HEALED_MS) ? [] : found
}

function limpingLinks({ reports }: Limps, measure: Measure): Limp[] {
  const ids = [...new Set([...reports].flatMap(([brokerId, { waits }]) => [brokerId, ...waits.map(({ nodeId }) => nodeId)]))]
  /** The worse direction counts. */
  const linksOf = (id: number, others: readonly number[]): Wait[] =>
    others.flatMap(nodeId => {
      const both = nodeId === id ? [] : [...waitFrom(id, nodeId), ...waitFrom(nodeId, id)]
      const worse = (key: 'meanMs' | 'slowMs') => Math.max(...both.map(wait => wait[key]))
      return both.length === 0 ? [] : [{ nodeId, meanMs: worse('meanMs'), slowMs: worse('slowMs') }]
    })
  const waitFrom = (from: number, to: number) => reports.get(from)?.waits.filter(({ nodeId }) => nodeId === to) ?? []
  // The links to a broker that is down say nothing.
  const peersOf = (id: number) => [...reports.keys()].filter(other => other !== id)
  const slow = ids.filter(id => 2 * linksOf(id, peersOf(id)).filter(({ slowMs }) => slowMs > measure.aboveMs).length > peersOf(id).length)
  const healthy = ids.filter(id => !slow.includes(id) && reports.has(id))
  const peers = healthy.flatMap(id => linksOf(id, healthy))
  if (healthy.length <= slow.length || peers.length === 0) return []
  return slow.flatMap(brokerId => ifFarSlower({ brokerId, reason: 'network', own: linksOf(brokerId, healthy), peers }, measure))
}

/** Compares medians. If two values are in the middle, the one that speaks for the broker counts. */
function ifFarSlower(
  o: Pick<Limp, 'brokerId' | 'reason'> & { readonly own: readonly Wait[]; readonly peers: readonly Wait[] },
  measure: Measure,
): Limp[] {
  const sorted = (waits: readonly Wait[]) => waits.map(measure.msOf).sort((a, b) => a - b)
  const ownMs = sorted(o.own)[(o.own.length - 1) >> 1] ?? 0
  const peersWaitMs = sorted(o.peers)[o.peers.length >> 1]!
  if (!(ownMs > measure.times * peersWaitMs)) return []
  // The mean would tell an operator little: it includes the waits from before the trouble. The worst link may be the peer's fault.
  const longMs = o.own.filter(isSlow).map(({ slowMs }) => slowMs)
  const waitMs = longMs.sort((a, b) => a - b)[longMs.length >> 1] ?? 0
  return [{ brokerId: o.brokerId, reason: o.reason, waitMs: Math.round(waitMs), peersWaitMs: Math.round(peersWaitMs) }]
}
