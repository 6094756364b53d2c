// The one measure by which the controller compares brokers. The *cost* of a broker is the time that a commit must be expected to wait for
// it. It rises at once, to the length of a stall (stalls.ts), to the length of repeated waits (slowness.ts), or to OUTAGE_MS at a failure.
// It then decays, and is 0 when the broker's back-off is over. The back-off doubles each time that the fault returns, and so does the
// half-life. Routers damp flapping routes in that way.
//
// Example: the disk of broker 1 stalls for 1,600 ms. Its cost is 800 ms after 7.5 s, and 400 ms after 15 s. After 30 s it is 0, and the
// broker leads again. If the disk then stalls once more, all these times are twice as long.
import { APART_MS, DEMOTED_AFTER_MS, HALF_LIVES, HEALED_MS, OUTAGE_MS } from '../../../limits/leadership.ts'
import { backOffMs } from '../../decide/demotions.ts'
import { type BrokerImage, type ImageChange, isDemoted } from '../../image/image.ts'
import type { Cost, Evidence, Failures } from './evidence.ts'

/** The active controller at the time of a failure, and that time. */
type Seen = Record<'controllerId' | 'now', number>

const NONE: Cost = { peakMs: 0, atMs: Number.NEGATIVE_INFINITY, count: 0 }

export function costMs(evidence: Evidence, brokerId: number, now: number): number {
  return Math.max(...costsOf(evidence, brokerId).map(cost => decayedMs(cost, now)))
}

/** The cost with the half-life of a first fault. Otherwise a broker's past hiccups would keep a slow one from its demotion for minutes. */
export function recentCostMs(evidence: Evidence, brokerId: number, now: number): number {
  return Math.max(...costsOf(evidence, brokerId).map(cost => decayedMs({ ...cost, count: Math.min(cost.count, 1) }, now)))
}

/** True during a broker's back-off, in which it gets no leaderships back. One failure alone begins none. */
export function isBackedOff(evidence: Evidence, brokerId: number, now: number): boolean {
  return costsOf(evidence, brokerId).some(cost => cost.count > 0 && decayedMs(cost, now) > 0)
}

/** True while the broker's present process has stalled, so that leaders are to do without it. */
export function isStalled({ waited, stalledAtMs, reportMs }: Evidence, brokerId: number, now: number): boolean {
  return waited.has(brokerId) && now - (stalledAtMs.get(brokerId) ?? NONE.atMs) < reportMs
}

/** The time since the broker's cost last rose or a read failed, up to the time after which it counts as healthy. */
export function steadyForMs(evidence: Evidence, brokerId: number, now: number): number {
  if (evidence.unreadableAtMs.has(brokerId)) return 0
  return Math.min(HEALED_MS, ...costsOf(evidence, brokerId).map(({ atMs }) => now - atMs))
}

/** Call it again and again while the broker keeps commits waiting for `waitMs`, and others would not. */
export function noteWait({ waited, reportMs }: Evidence, broker: BrokerImage, waitMs: number, now: number): void {
  const { brokerId, brokerEpoch } = broker
  const last = waited.get(brokerId) ?? NONE
  // The fault of a demoted broker has not returned: it goes on, and its term is its back-off.
  const hasReturned = now - last.atMs >= reportMs && !isDemoted(broker)
  const isForgotten = now - last.atMs >= 2 * backOffMs(last.count)
  const count = isForgotten ? 1 : last.count + Number(hasReturned)
  // Without a ceiling, a disk that hung for an hour would count as worse than one that hangs now.
  const peakMs = Math.max(Math.min(waitMs, DEMOTED_AFTER_MS), decayedMs(last, now))
  waited.set(brokerId, { peakMs, atMs: now, count, brokerEpoch })
}

/** A broker has failed if it is fenced, or has another process, without a controlled shutdown. */
export function noteFailures(failures: Failures, changes: readonly ImageChange[], seen: Seen): void {
  for (const change of changes) {
    if (change.type !== 'brokerChanged') continue
    const { brokerId, broker, previous } = change
    if (broker === undefined) failures.delete(brokerId)
    else if (broker.fenced && previous?.fenced === false && !previous.shuttingDown) noteFailure(failures, brokerId, seen)
  }
}

/** The back-off after failures does not double, because tests of failover kill the same brokers again and again. */
export function noteFailure(failures: Failures, brokerId: number, { controllerId, now }: Seen): void {
  const agoMs = now - (failures.get(brokerId) ?? NONE).atMs
  if (agoMs >= APART_MS) failures.set(brokerId, { peakMs: OUTAGE_MS, atMs: now, count: agoMs < HEALED_MS ? 1 : 0, controllerId })
}

/** Call it while this node's links are slow. Behind such links, a controller sees the leases of healthy brokers end. */
export function forgetFailuresSeenBy(failures: Failures, nodeId: number): void {
  for (const [brokerId, { controllerId }] of failures) if (controllerId === nodeId) failures.delete(brokerId)
}

function costsOf({ waited, failures }: Evidence, brokerId: number): Cost[] {
  return [waited.get(brokerId) ?? NONE, failures.get(brokerId) ?? NONE]
}

function decayedMs({ peakMs, atMs, count }: Cost, now: number): number {
  const passed = (now - atMs) / backOffMs(count)
  return passed < 1 ? peakMs / 2 ** (HALF_LIVES * passed) : 0
}
