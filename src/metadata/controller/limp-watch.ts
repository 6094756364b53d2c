// Looks for limping brokers at each heartbeat, for the active controller. The rules are in limping.ts.
import type { Env } from '../../env/env.ts'
import type { DecisionContext } from '../decide/decision.ts'
import { demotesBrokers } from '../decide/demotions.ts'
import type { MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import {
  findLimps,
  hasLimped,
  isAnotherFlapping,
  type Limps,
  newLimps,
  noteReport,
  reportsSlowness,
  review,
  stalls,
  type Wait,
} from './limping.ts'
import { flappingIds, noteOutage, type Outages } from './outages.ts'

export interface LimpWatchOptions {
  readonly nodeId: number
  readonly outages: Outages
  /** Lets another voter lead the quorum. @returns false if this node stays the controller */
  readonly resign: () => boolean
}

/** Lives as long as the controller is active. */
export class LimpWatch {
  readonly #env: Env
  readonly #o: LimpWatchOptions
  readonly #limps: Limps

  constructor(env: Env, options: LimpWatchOptions) {
    this.#env = env
    this.#o = options
    this.#limps = newLimps(env.clock.now())
  }

  heard(brokerId: number, waits: readonly Wait[]): void {
    noteReport(this.#limps, brokerId, waits, this.#env.clock.now())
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
    const { clock, logger } = this.#env
    const now = clock.now()
    if (lapsedId !== -1) noteOutage(this.#o.outages, lapsedId, now)
    const flapping = flappingIds(this.#o.outages, now)
    // A broker that is only slow serves better than one that flaps.
    const found = findLimps(this.#limps, now).filter(limp => stalls(limp) || !isAnotherFlapping(flapping, image, limp.brokerId))
    const own = found.find(({ brokerId }) => brokerId === this.#o.nodeId)
    if (own === undefined || !demotesBrokers(image, context) || !this.#o.resign())
      return review(this.#limps, image, { found, flapping, lapsedId, context, now, wallTimeMs: clock.wallTime() })
    const { brokerId: nodeId, ...cause } = own
    logger.log('warn', 'resigned as active controller: this node is far slower than the others', { nodeId, ...cause })
    return []
  }
}
