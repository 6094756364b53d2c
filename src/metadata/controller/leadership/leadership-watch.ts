// Passes heartbeats to the decision in review.ts, and carries out the part of a remedy that is no metadata record.

import type { Config } from '../../../config/config.ts'
import type { Env } from '../../../env/env.ts'
import { MARGIN } from '../../../limits/leadership.ts'
import type { DecisionContext } from '../../decide/decision.ts'
import type { MetadataImage } from '../../image/image.ts'
import type { Session } from '../sessions.ts'
import { isStalled, noteFailure, steadyForMs } from './costs.ts'
import { type Evidence, type Failures, type Heard, newEvidence, noteReport } from './evidence.ts'
import { type ControllerNode, isAvoided, type Remedy, review, stallLimitMs } from './review.ts'
import { disksStalledBeside, isAnySuspect, stalledLinks } from './stalls.ts'

interface Controller extends ControllerNode {
  readonly config: Config
  readonly resign: () => void
  /** Gets the brokers whose links to the controller's own broker have stalled (reach.ts). */
  readonly stalledWith: (brokerIds: readonly number[]) => void
}

/** Lives as long as the controller is active. */
export class LeadershipWatch {
  readonly #env: Env
  readonly #controller: Controller
  readonly #evidence: Evidence

  constructor(env: Env, failures: Failures, controller: Controller) {
    this.#env = env
    this.#controller = controller
    this.#evidence = newEvidence(env.clock.now(), failures, controller.config)
  }

  /** True while brokers are to try out their disks and links. */
  get wantsProof(): boolean {
    return isAnySuspect(this.#evidence)
  }

  /** The brokers to which no consumer should be sent. */
  get unreadableIds(): number[] {
    return [...this.#evidence.unreadableAtMs.keys()]
  }

  /** The followers for which this leader need not wait: those that have stalled, and those that have long got nothing from it. */
  stalledFollowerIds(leaderId: number, context: DecisionContext): number[] {
    const evidence = this.#evidence
    if (evidence.reports.size + evidence.waited.size === 0) return []
    const now = this.#env.clock.now()
    const stalled = [...evidence.waited.keys()].filter(id => this.isStalled(id))
    const links = stalledLinks({ evidence, now, limitMs: MARGIN * stallLimitMs({ context, controller: this.#controller }) })
    const cutOff = links.flatMap(({ ends: [from, to] }) => (to === leaderId ? [from] : []))
    return [...stalled, ...disksStalledBeside(evidence, leaderId), ...cutOff]
  }

  isStalled(brokerId: number): boolean {
    return isStalled(this.#evidence, brokerId, this.#env.clock.now())
  }

  heard(image: MetadataImage, heartbeat: Heard): void {
    noteReport(this.#evidence, image, heartbeat, this.#env.clock.now())
  }

  avoidedIds(image: MetadataImage): number[] {
    return [...image.brokers.keys()].filter(id => isAvoided(this.#evidence, image, id, this.#env.clock.now()))
  }

  steadiness(): (brokerId: number) => number {
    const now = this.#env.clock.now()
    return brokerId => steadyForMs(this.#evidence, brokerId, now)
  }

  /** @param session  undefined if the broker is fenced or stops */
  review(image: MetadataImage, context: DecisionContext, brokerId: number, session: Session | undefined): Remedy {
    const { clock, logger } = this.#env
    const now = clock.now()
    const hasLapsed = session?.hasLapsed === true
    if (hasLapsed) noteFailure(this.#evidence.failures, brokerId, { controllerId: context.nodeId, now })
    const wallTimeMs = Math.floor(clock.wallTime())
    const remedy = review(this.#evidence, image, { brokerId, hasLapsed, controller: this.#controller, context, now, wallTimeMs })
    const { resignsFor, stalledCount = 0 } = remedy
    if (stalledCount > 0)
      logger.log('warn', 'replaced a leader that cannot commit', {
        nodeId: brokerId,
        partitions: stalledCount,
        advice: 'check the disk of that node, and its links to the other brokers',
      })
    if (resignsFor !== undefined) this.#resign(resignsFor, context.nodeId)
    else if (this.#evidence.reports.size > 0) this.#reportOwnLinks(context, now)
    return remedy
  }

  #reportOwnLinks(context: DecisionContext, now: number): void {
    const links = stalledLinks({ evidence: this.#evidence, now, limitMs: stallLimitMs({ context, controller: this.#controller }) })
    const peerIds = links.flatMap(({ ends }) => (ends.includes(context.nodeId) ? ends.filter(id => id !== context.nodeId) : []))
    if (peerIds.length > 0) this.#controller.stalledWith(peerIds)
  }

  #resign(cause: NonNullable<Remedy['resignsFor']>, nodeId: number): void {
    const { logger } = this.#env
    this.#controller.resign()
    if (cause === 'cut off') logger.log('warn', 'resigned as active controller: this node is cut off again and again', { nodeId })
    else {
      const { brokerId: _, ...waits } = cause
      logger.log('warn', 'resigned as active controller: this node is far slower than the others', { nodeId, ...waits })
    }
  }
}
