// The log of a leader with a new process may be an old copy of its data directory. Other replicas can tell.
import type { PartitionImage } from '../../metadata/image/image.ts'

/** The longest wait of such a leader for a witness to compare its log. */
export const COMPARISON_MS = 10_000
/** The wait for a witness if a stand-in agrees. Nodes that are started together serve within this time. */
const STAND_IN_MS = 500

/**
 * The other replicas that counted (ISR and ELR) when this broker's process first led. One of them must compare its log before any replica
 * that did not count joins the in-sync set: that one has only copied this log. Otherwise an old copy and its new follower would be enough
 * replicas to drop the complete ones.
 */
export interface Witnesses {
  readonly brokerIds: readonly number[]
  /** After this time they count as lost, and the partition goes on without them. */
  readonly awaitedUntilMs: number
  /**
   * Replicas that were demoted: out of sync, but copying. One that agrees with this log proves less than a witness, because it may lag
   * behind an old copy too. So it counts only from `fromMs` on, and while no witness serves.
   */
  readonly standIns?: { readonly brokerIds: readonly number[]; readonly fromMs: number } | undefined
}

export function witnessesOf(state: PartitionImage, wasDemoted: (brokerId: number) => boolean, now: number): Witnesses | undefined {
  const { leader, leaderEpoch, replicas, isr, elr } = state
  const brokerIds = [...isr, ...elr].filter(id => id !== leader)
  // The first leader of a partition began its log.
  if (leaderEpoch === 0 || brokerIds.length === 0) return undefined
  const standIns = {
    brokerIds: replicas.filter(id => id !== leader && !brokerIds.includes(id) && wasDemoted(id)),
    fromMs: now + STAND_IN_MS,
  }
  return { brokerIds, awaitedUntilMs: now + COMPARISON_MS, standIns }
}

/** @param followers  with `fetchOffset` -1 for one whose log has not been compared */
export function isConfirmedByStandIn(
  { brokerIds, standIns }: Witnesses,
  followers: ReadonlyMap<number, { readonly isLive: boolean; readonly fetchOffset: number }>,
  now: number,
): boolean {
  if (standIns === undefined || now < standIns.fromMs || brokerIds.some(id => followers.get(id)?.isLive)) return false
  return standIns.brokerIds.some(id => (followers.get(id)?.fetchOffset ?? -1) >= 0)
}
