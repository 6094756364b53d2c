// Rules for moving a partition between brokers. During the move the partition has all its old and new replicas;
// those that will be removed stand last. `addingReplicas` and `removingReplicas` name the replicas that change.
// Facts: KIP-455, org.apache.kafka.controller.PartitionReassignmentReplicas.
// Differences from Kafka: a move is not finished while that would leave too few in-sync replicas for acks=all.
// And min.insync.replicas is limited by the smaller of the old and the new replica set,
// so that a partition accepts writes during a move under the same conditions as before.
import type { PartitionState } from '../image/records.ts'

export type Assignment = Pick<PartitionState, 'replicas' | 'addingReplicas' | 'removingReplicas'>

export function isMoving({ addingReplicas, removingReplicas }: Assignment): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0
}

/** Returns the replicas that the partition will have after its move; its current replicas if it does not move. */
export function targetOf({ replicas, removingReplicas }: Assignment): readonly number[] {
  return removingReplicas.length === 0 ? replicas : replicas.filter(id => !removingReplicas.includes(id))
}

/**
 * Returns the replicas that the partition gets if its move is cancelled.
 * If a move has replaced an earlier one, they include replicas that the earlier move was adding.
 */
export function originOf({ replicas, addingReplicas }: Assignment): readonly number[] {
  return addingReplicas.length === 0 ? replicas : replicas.filter(id => !addingReplicas.includes(id))
}

/**
 * Starts a move, also if another move is under way.
 * Replicas that are still being added stay marked as such, so that a move can be cancelled even if it was requested twice.
 */
export function moveTo(before: Assignment, target: readonly number[]): Assignment {
  const { replicas } = before
  const origin = originOf(before)
  const removingReplicas = replicas.filter(id => !target.includes(id)).sort((a, b) => a - b)
  const addingReplicas = target.filter(id => !origin.includes(id)).sort((a, b) => a - b)
  return { replicas: [...target, ...removingReplicas], addingReplicas, removingReplicas }
}

/**
 * Returns the number of in-sync replicas that acks=all and the high watermark need.
 * A replica that leaves a smaller ISR joins the ELR (KIP-966).
 */
export function effectiveMinIsr(assignment: Assignment, minInsyncReplicas: number): number {
  return Math.min(minInsyncReplicas, targetOf(assignment).length, originOf(assignment).length)
}

/** Returns the replicas that must be in sync before the move is finished: the added ones; if their number shrinks, all that remain. */
export function awaitedOf(assignment: Assignment): readonly number[] {
  const { addingReplicas, removingReplicas } = assignment
  return addingReplicas.length < removingReplicas.length ? targetOf(assignment) : addingReplicas
}

/** Returns the size below which an ISR takes demoted brokers in. */
export function leastIsrOf(effectiveMinIsr: number): number {
  return Math.max(2, effectiveMinIsr)
}

/**
 * Returns the assignment after the move if the move can be finished now; undefined if there is no move or it must continue.
 * The awaited replicas must be in sync. One of the remaining replicas must be able to lead, and enough of them must be in sync.
 */
export function completedAssignment(
  assignment: Assignment,
  o: { readonly isr: readonly number[]; readonly minInsyncReplicas: number; readonly isAvailable: (brokerId: number) => boolean },
): Assignment | undefined {
  if (!isMoving(assignment)) return undefined
  const replicas = targetOf(assignment)
  const isr = o.isr.filter(id => replicas.includes(id))
  const awaited = awaitedOf(assignment)
  const isEnough = isr.length === o.isr.length || isr.length >= Math.min(o.minInsyncReplicas, replicas.length)
  if (!awaited.every(id => isr.includes(id)) || !isr.some(o.isAvailable) || !isEnough) return undefined
  return { replicas, addingReplicas: [], removingReplicas: [] }
}
