// A broker may have been restarted on an old copy of its data directory, such as a restored backup, and cannot detect that itself. So when
// it first leads, it waits for a *witness*: another member of the ISR or ELR, whose fetch shows whether the leader lacks records.
import type { PartitionImage } from '../../metadata/image/image.ts'

/** How long a new leader waits at most for other replicas to confirm its log. */
export const COMPARISON_MS = 10_000
/** How long the leader waits for an ISR or ELR member before a demoted replica may confirm its log. Nodes that start together need less. */
const STAND_IN_MS = 500

/**
 * The other members of the ISR and ELR when this broker first led after its start. One of them must confirm the leader's log with a fetch
 * before any other replica joins the ISR.
 *
 * Example: brokers 1 and 2 have committed offsets 0 to 9, and 3 is out of sync. Broker 1 is restored from a backup with 0 to 5, and is
 * elected. If 3 copied that log and joined the ISR, the ISR would be large enough to drop 2, the only replica with offsets 6 to 9.
 */
export interface Witnesses {
  readonly brokerIds: readonly number[]
  /** After this time, the leader stops waiting for these replicas, and lets others join the ISR. */
  readonly awaitedUntilMs: number
  /**
   * Fallback replicas, which left the ISR because their brokers were slow, but kept fetching. Their confirmation is weaker, because they
   * may lack the same records as the leader. So it counts only from `fromMs` on, and only while no witness is live.
   */
  readonly standIns?: { readonly brokerIds: readonly number[]; readonly fromMs: number } | undefined
}

export function witnessesOf(state: PartitionImage, wasDemoted: (brokerId: number) => boolean, now: number): Witnesses | undefined {
  const { leader, leaderEpoch, replicas, isr, elr } = state
  const brokerIds = [...isr, ...elr].filter(id => id !== leader)
  // In leader epoch 0 the partition is new, so there are no earlier records to lose.
  if (leaderEpoch === 0 || brokerIds.length === 0) return undefined
  const standIns = {
    brokerIds: replicas.filter(id => id !== leader && !brokerIds.includes(id) && wasDemoted(id)),
    fromMs: now + STAND_IN_MS,
  }
  return { brokerIds, awaitedUntilMs: now + COMPARISON_MS, standIns }
}

/** True if no witness is live, and a fallback replica has confirmed the leader's log with a valid fetch (`fetchOffset` is not -1). */
export function isConfirmedByStandIn(
  { brokerIds, standIns }: Witnesses,
  followers: ReadonlyMap<number, { readonly isLive: boolean; readonly fetchOffset: number }>,
  now: number,
): boolean {
  if (standIns === undefined || now < standIns.fromMs || brokerIds.some(id => followers.get(id)?.isLive)) return false
  return standIns.brokerIds.some(id => (followers.get(id)?.fetchOffset ?? -1) >= 0)
}
