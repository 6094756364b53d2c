// Looks for limping brokers at each heartbeat, for the active controller. The rules are in limping.ts.
import type { Env } from '../../env/env.ts'
import type { DecisionContext } from '../decide/decision.ts'
import { demotesBrokers, type Limp } from '../decide/demotions.ts'
import { isDemoted, type MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import {
  findLimps,
  hasLimped,
  hasSlowestDisk,
  isAnotherFlapping,
  type Limps,
  newLimps,
  noteReport,
  reportsSlowness,
  review,
  stalls,
  type Wait,
} from './limping.ts'
import { failedIds, flappingIds, noteOutage, type Outages } from './outages.ts'

/** A controller that is only slow leaves the quorum to no voter that has failed within this time. */
const PROVEN_MS = 10_000
/** No slow broker is demoted in favour of one that has failed within this time. */
const JUST_FAILED_MS = 4000
/** A node with too little CPU time measures shorter flushes than this on a healthy disk. */
const SLOW_FLUSH_MS = 900

export interface LimpWatchOptions {
  readonly quorum: { readonly nodeId: number; readonly isOftenCutOff?: boolean }
  readonly outages: Outages
  /** The longest recent flush of this node. Undefined: 0. */
  readonly flushes: { readonly recentMs: number } | undefined
  /** Lets another voter lead, if a majority is left without these. @returns false if this node stays the controller */
  readonly resign: (unfitIds: readonly number[]) => boolean
}

/** Lives as long as the controller is active. */
export class LimpWatch {
  readonly #env: Env
  readonly #o: LimpWatchOptions
  readonly #limps: Limps
  readonly #heardIds = new Set<number>()

  constructor(env: Env, options: LimpWatchOptions) {
    this.#env = env
    this.#o = options
    this.#limps = newLimps(env.clock.now())
  }

  heard(brokerId: number, waits: readonly Wait[]): void {
    this.#heardIds.add(brokerId)
    noteReport(this.#limps, brokerId, waits, this.#env.clock.now())
  }

  /** Counts as two failures. */
  flaps(brokerId: number): void {
    const now = this.#env.clock.now()
    this.#o.outages.set(brokerId, [now, now])
  }

  /** A broker whose demotion has lapsed may have too few peers left to be compared with. Then its own report counts. */
  hasLimped(image: MetadataImage, brokerId: number): boolean {
    const isStillSlow = image.brokers.get(brokerId)?.demotion !== undefined && reportsSlowness(this.#limps, brokerId)
    return isStillSlow || hasLimped(this.#limps, brokerId, this.#env.clock.now())
  }

  /**
   * If this node limps, it resigns and decides nothing: its successor gets the same reports, and commits sooner.
   * @param lapsedId  the broker whose heartbeat this is, if it came after the end of its lease; else -1
   */
  review(image: MetadataImage, context: DecisionContext, lapsedId: number): readonly MetadataRecord[] {
    const { clock } = this.#env
    const now = clock.now()
    if (lapsedId !== -1) noteOutage(this.#o.outages, lapsedId, now)
    const all = findLimps(this.#limps, now)
    const isCalm = all.length === 0 && lapsedId === -1 && ![...image.brokers.values()].some(isDemoted)
    if (isCalm && image.brokers.has(this.#o.quorum.nodeId)) return []
    const flapping = flappingIds(this.#o.outages, now)
    // A broker that is only slow serves better than one that flaps, or has just failed.
    const doubted = [...flapping, ...failedIds(this.#o.outages, { now, withinMs: JUST_FAILED_MS })]
    const found = all.filter(limp => stalls(limp) || !isAnotherFlapping(doubted, image, limp.brokerId))
    if (demotesBrokers(image, context) && this.#maybeResign(image, found)) return []
    return review(this.#limps, image, { found, flapping, lapsedId, context, now, wallTimeMs: clock.wallTime() })
  }

  /** Brokers report only their links to brokers, so a separate controller judges its links itself. */
  #maybeResign(image: MetadataImage, found: readonly Limp[]): boolean {
    const { clock, logger } = this.#env
    const { quorum, outages, flushes, resign } = this.#o
    if (!image.brokers.has(quorum.nodeId) && quorum.isOftenCutOff === true && resign([])) {
      logger.log('warn', 'resigned as active controller: this node is cut off again and again', { nodeId: quorum.nodeId })
      return true
    }
    const own = found.find(({ brokerId }) => brokerId === quorum.nodeId)
    if (own === undefined) return false
    // An election takes several flushes, and so costs more than links that are faster than one.
    if (own.reason === 'network' && (flushes?.recentMs ?? 0) > Math.max(own.waitMs, SLOW_FLUSH_MS) && !hasSlowestDisk(this.#limps, own))
      return false
    // A silent broker is fenced first, because each successor would give it a whole session again.
    const isAnySilent = [...image.brokers.values()].some(({ brokerId, fenced }) => !fenced && !this.#heardIds.has(brokerId))
    if (isAnySilent && !stalls(own)) return false
    const fencedIds = [...image.brokers.values()].filter(({ fenced }) => fenced).map(({ brokerId }) => brokerId)
    // Links that stall let the leases of healthy brokers end too.
    const doubtedIds = stalls(own) ? [] : failedIds(outages, { now: clock.now(), withinMs: PROVEN_MS })
    if (!resign([...fencedIds, ...doubtedIds])) return false
    const { brokerId: nodeId, ...cause } = own
    logger.log('warn', 'resigned as active controller: this node is far slower than the others', { nodeId, ...cause })
    return true
  }
}
