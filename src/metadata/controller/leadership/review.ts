// The one decision about running brokers that keep writes waiting: would their partitions commit sooner with other brokers? The active
// controller makes it at each heartbeat. It raises the costs of brokers (costs.ts) by the reports, and takes the first step that applies:
//
//   step        if                                                              then
//   replace     a partition stalls or fails reads, and another leader works     a replica from its ISR or ELR leads (stalls.ts)
//   resign      this node could be demoted, and most voters are far better      another voter becomes the active controller
//   demote      a broker is slow, and none that would stand in costs more       it is demoted (src/metadata/decide/demotions.ts)
//   restore     a demoted broker is far better than one that stands in for it,  its demotion ends
//               or it is needed, or it has healed and served its term
//   hand over   a leader is known to be at fault, and a replica is far better   that replica leads
//
// *Slow* is defined in slowness.ts. *Far better* means a cost that is MARGIN times lower. Each step compares, so nothing moves if no other
// broker would do better. Kafka has nothing like this decision.

import { stretched } from '../../../env/lateness.ts'
import { HEALED_MS, LEAST_STALL_MS, LONG_WAIT_MS, LONGEST_BACK_OFF_MS, MARGIN } from '../../../limits/leadership.ts'
import type { DecisionContext } from '../../decide/decision.ts'
import {
  demote,
  demotesBrokers,
  isMinorityWith,
  isNeeded,
  restore,
  type SlowBroker,
  sharePartition,
  termMsOf,
} from '../../decide/demotions.ts'
import { isPreferable } from '../../decide/partitions.ts'
import { type ReplicaSet, replaceLeader } from '../../decide/successors.ts'
import { type BrokerImage, isDemoted, type MetadataImage } from '../../image/image.ts'
import type { MetadataRecord } from '../../image/records.ts'
import { costMs, forgetFailuresSeenBy, isBackedOff, isStalled, noteWait, recentCostMs } from './costs.ts'
import type { Evidence } from './evidence.ts'
import { findSlow, reportsSlowness } from './slowness.ts'
import { betterLeaders, mayHaveStalled, provenStallMs, type StallContext, stalledLinks, stallMs } from './stalls.ts'

/** The node of the active controller. */
export interface ControllerNode {
  readonly isOftenCutOff: () => boolean
  /** True while long delays are expected on every node (src/raft/core/large-changes.ts). */
  readonly hasLargeChange: () => boolean
  /** True if a majority of the voters is left without this node and these. */
  readonly mayResign: (unfitIds: readonly number[]) => boolean
}

export interface Occasion {
  /** The broker whose heartbeat has just come. */
  readonly brokerId: number
  /** True if its lease had ended before, and it was not fenced. */
  readonly hasLapsed: boolean
  readonly controller: ControllerNode
  readonly context: DecisionContext
  readonly now: number
  readonly wallTimeMs: number
}

export interface Remedy {
  readonly records: readonly MetadataRecord[]
  /** Set if the broker of this heartbeat has stalled: the number of partitions that the records take from it. */
  readonly stalledCount?: number
  /** Set if the controller is to resign. Its successor gets the same reports, and commits sooner. */
  readonly resignsFor?: SlowBroker | 'cut off'
}

interface Situation extends Occasion, StallContext {
  readonly image: MetadataImage
  readonly costOf: (brokerId: number) => number
}

/** Returns at most one remedy, and remembers the costs in `evidence`. */
export function review(evidence: Evidence, image: MetadataImage, o: Occasion): Remedy {
  const demoted = [...image.brokers.values()].filter(isDemoted)
  const isIdle = evidence.reports.size + demoted.length === 0 && !o.hasLapsed && image.brokers.has(o.context.nodeId)
  if (isIdle) return { records: [] }
  if (!demotesBrokers(image, o.context)) return { records: demoted.map(broker => restore(broker)) }
  const at: Situation = { ...o, evidence, image, limitMs: stallLimitMs(o), costOf: id => costMs(evidence, id, o.now) }

  const stall = replaceStalledLeader(at)
  if (stall.records.length > 0) return stall
  const slow = findSlow(at).filter(({ brokerId }) => image.brokers.has(brokerId))
  for (const { brokerId, reason, waitMs } of slow) {
    noteWait(evidence, image.brokers.get(brokerId)!, waitMs, o.now)
    if (reason === 'network') forgetFailuresSeenBy(evidence.failures, brokerId)
  }
  const resignsFor = whyResign(at, slow)
  if (resignsFor !== undefined) return { ...stall, resignsFor }
  return { ...stall, records: demoteOne(at, slow) ?? restoreOne(at, slow) ?? handOver(at, slow) }
}

export function stallLimitMs({ context, controller }: Pick<Occasion, 'context' | 'controller'>): number {
  const limitMs = Math.max(LEAST_STALL_MS, context.config['broker.session.timeout.ms'])
  return stretched(limitMs, { delayMs: controller.hasLargeChange() ? limitMs : 0 })
}

/** True if the broker is to get no leaderships back yet. */
export function isAvoided(evidence: Evidence, image: MetadataImage, brokerId: number, now: number): boolean {
  // A broker whose demotion has lapsed may have too few peers left to be compared with. Then its own report counts.
  const isStillSlow = image.brokers.get(brokerId)?.demotion !== undefined && reportsSlowness(evidence, brokerId)
  return isStillSlow || evidence.unreadableAtMs.has(brokerId) || isBackedOff(evidence, brokerId, now)
}

/** A leader is judged only by the report that has just come: after an older one, a fault of all brokers may have ended. */
function replaceStalledLeader(at: Situation): Remedy {
  const { evidence, image, brokerId, context, now } = at
  if (!mayHaveStalled(at, brokerId)) return { records: [] }
  let waitMs = provenStallMs(at, brokerId)
  const successorsOf = (replicas: ReplicaSet) => {
    const ids = betterLeaders(at, brokerId, replicas)
    if (ids.length > 0) waitMs = Math.max(waitMs, at.limitMs, stallMs(evidence, brokerId, replicas))
    return ids
  }
  const records = replaceLeader(image, context, { leaderId: brokerId, staysInSync: false, successorsOf })
  if (records.length === 0 && provenStallMs(at, brokerId) === 0) return { records }
  noteWait(evidence, image.brokers.get(brokerId)!, waitMs, now)
  evidence.stalledAtMs.set(brokerId, now)
  return { records, stalledCount: records.length }
}

/** A controller that cannot commit at all resigns by a rule of the quorum (src/raft/core/stalls.ts). */
function whyResign(at: Situation, slow: readonly SlowBroker[]): Remedy['resignsFor'] {
  const { image, controller, costOf } = at
  const { nodeId } = at.context
  // Brokers report only their links to brokers, so a separate controller judges its links itself.
  if (!image.brokers.has(nodeId)) return controller.isOftenCutOff() && controller.mayResign([]) ? 'cut off' : undefined
  const own = slow.find(({ brokerId }) => brokerId === nodeId)
  if (own === undefined || standInMs(at, nodeId, slow) > costOf(nodeId)) return undefined
  const unfit = [...image.brokers.values()].filter(({ brokerId, fenced }) => fenced || !isFarBetter(costOf(brokerId), costOf(nodeId)))
  return controller.mayResign(unfit.map(({ brokerId }) => brokerId)) ? own : undefined
}

function demoteOne(situation: Situation, slow: readonly SlowBroker[]): MetadataRecord[] | undefined {
  const at = { ...situation, costOf: (id: number) => recentCostMs(situation.evidence, id, situation.now) }
  for (const broker of slow) {
    if (standInMs(at, broker.brokerId, slow) > at.costOf(broker.brokerId)) continue
    const records = demote(at.image, broker, { ...at.context, atMs: at.wallTimeMs })
    if (records.length === 0) continue
    at.evidence.demotedMs.set(broker.brokerId, at.now)
    return records
  }
  return undefined
}

function restoreOne(at: Situation, slow: readonly SlowBroker[]): MetadataRecord[] | undefined {
  const { evidence, image, costOf, now } = at
  // A new controller knows the cost of a demoted broker only after a round of reports.
  const isBetter = (id: number) =>
    now >= evidence.activeMs + evidence.reportMs && (isFarBetter(costOf(id), standInMs(at, id, slow)) || worksBesideStall(at, id, slow))
  const isWanted = (id: number) => isBetter(id) || isNeeded(image, id) || !isMinorityWith(image, id)
  const ended = [...image.brokers.values()].find(broker => isDemoted(broker) && (isWanted(broker.brokerId) || hasHealed(at, broker)))
  return ended && [restore(ended, at.wallTimeMs)]
}

/** True if a broker works now, whatever its past has cost, while another replica of its partitions has stalled. */
function worksBesideStall({ evidence, image, now }: Situation, brokerId: number, slow: readonly SlowBroker[]): boolean {
  if (isStalled(evidence, brokerId, now) || slow.some(each => each.brokerId === brokerId)) return false
  const standIns = [...image.brokers.values()].filter(broker => !isDemoted(broker))
  return standIns.some(({ brokerId: id }) => isStalled(evidence, id, now) && sharePartition(image, [id, brokerId]))
}

/**
 * Takes leaderships from brokers that are known to be at fault, without waiting for a stall:
 * - One whose lease ends again and again is never fenced, and may be needed in sync. It only stops leading.
 * - A demoted one that has lost its followers would take long to get them back over its bad links. While its disk hangs it may not
 *   even serve reads, so it then yields also where no write could commit without it.
 */
function handOver(at: Situation, slow: readonly SlowBroker[]): MetadataRecord[] {
  const { evidence, image, costOf, brokerId, now } = at
  const lapsing = at.hasLapsed && isBackedOff(evidence, brokerId, now) ? [brokerId] : []
  const demoted = slow.map(({ brokerId }) => brokerId).filter(id => isDemoted(image.brokers.get(id)))
  const mayLead = (id: number) => isPreferable(image)(id) && !evidence.unreadableAtMs.has(id)
  return [...new Set([...lapsing, ...demoted])].flatMap(leaderId => {
    const staysInSync = !demoted.includes(leaderId)
    const successorsOf = ({ availableIds, minIsr }: ReplicaSet) => {
      const better = availableIds.filter(id => mayLead(id) && isFarBetter(costOf(id), costOf(leaderId)))
      return staysInSync || better.length >= minIsr || provenStallMs(at, leaderId) > 0 ? better : []
    }
    return replaceLeader(image, at.context, { leaderId, staysInSync, successorsOf })
  })
}

function isFarBetter(ms: number, thanMs: number): boolean {
  return thanMs >= Math.max(MARGIN * ms, LONG_WAIT_MS)
}

/**
 * The cost of doing without a broker: the worst cost among the brokers that stand in for it, and the longest stall of a link between them.
 * Other slow brokers count too, because only a minority can be demoted.
 */
function standInMs(at: Situation, brokerId: number, slow: readonly SlowBroker[]): number {
  const { image, costOf } = at
  const standsIn = (id: number) =>
    id !== brokerId && !isDemoted(image.brokers.get(id)) && (slow.some(s => s.brokerId === id) || sharePartition(image, [id, brokerId]))
  const brokersMs = [...image.brokers.keys()].filter(id => costOf(id) > 0 && standsIn(id)).map(costOf)
  const linksMs = stalledLinks(at).flatMap(({ ends, stalledMs }) => (ends.every(standsIn) ? [stalledMs] : []))
  return Math.max(0, ...brokersMs, ...linksMs)
}

/** The term also ends by this controller's own time, because the wall clock of its predecessor may have been wrong. */
function hasHealed({ evidence, now, wallTimeMs }: Situation, { brokerId, demotion }: BrokerImage): boolean {
  const { demotedMs, activeMs, reportMs, waited } = evidence
  const servedMs = Math.max(wallTimeMs - demotion!.atMs, now - (demotedMs.get(brokerId) ?? activeMs))
  // Controllers may change too often for any to watch for HEALED_MS. So after the longest term, one round of reports is enough.
  const hasWatched = now - activeMs >= (servedMs >= LONGEST_BACK_OFF_MS ? reportMs : HEALED_MS)
  return servedMs >= termMsOf(demotion!) && hasWatched && now - (waited.get(brokerId)?.atMs ?? Number.NEGATIVE_INFINITY) >= HEALED_MS
}
