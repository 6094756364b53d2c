// A broker may have been restarted on an old copy of its data directory, such as a restored backup, and cannot detect that itself. So when
// it first leads, it waits for a *witness*: another member of the ISR or ELR, whose fetch shows whether the leader lacks records.
import type { PartitionImage } from '../../metadata/image/image.ts'

/** The longest time that a new leader waits for other replicas to confirm that its log has lost no records. */
export const COMPARISON_MS = 10_000
/**
 * How long a restarted leader waits for an ISR or ELR member to confirm that its log is complete. After that, a replica that left the ISR
 * for being slow may confirm it instead. Nodes that are started together come up within this time.
 */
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
  /** After this time, other replicas may join the ISR even if none of `brokerIds` has fetched. */
  readonly awaitedUntilMs: number
  /**
   * Fallback replicas for confirming that the leader has lost no records. They left the ISR because their brokers were slow, and may lack
   * the same records as the leader. So their fetch counts only from `fromMs` on, and only while no awaited ISR or ELR member is live.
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

/**
 * True if the leader is the only member of the ISR and ELR, though min.insync.replicas asks for more.
 *
 * Example: min.insync.replicas is 2, and brokers 1, 2 and 3 have committed offsets 0 to 9. They stop in that order, so only 2 and 3 stay
 * eligible. Broker 2 returns with a torn write, and leaves the ELR. Broker 3 returns from a backup with 0 to 5, and is elected. It has no
 * witness, so it must compare its log with all replicas to find offsets 6 to 9.
 */
export function hasLostWitnesses({ isr, elr }: PartitionImage, effectiveMinIsr: number): boolean {
  return effectiveMinIsr > 1 && isr.length + elr.length === 1
}

/** True if none of the awaited ISR or ELR members is live, and a fallback replica (`standIns`) has fetched without diverging. */
export function isConfirmedByStandIn(
  { brokerIds, standIns }: Witnesses,
  followers: ReadonlyMap<number, { readonly isLive: boolean; readonly fetchOffset: number }>,
  now: number,
): boolean {
  if (standIns === undefined || now < standIns.fromMs || brokerIds.some(id => followers.get(id)?.isLive)) return false
  return standIns.brokerIds.some(id => (followers.get(id)?.fetchOffset ?? -1) >= 0)
}
