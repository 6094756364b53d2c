// Takes leaderships from a broker that still runs. A successor comes from the ISR or the ELR, so it has every acknowledged record.
import { MOST_AT_ONCE } from '../../limits/leadership.ts'
import type { MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import { type DecisionContext, minInsyncReplicas } from './decision.ts'
import { effectiveMinIsr } from './moves.ts'
import { changePartition, ledBy, presence } from './partitions.ts'

/** The replicas of a partition that serve, and how many of them a commit needs. */
export interface ReplicaSet {
  readonly availableIds: readonly number[]
  /** The available replicas that may succeed the leader. */
  readonly eligibleIds: readonly number[]
  readonly minIsr: number
}

export interface Replacement {
  readonly leaderId: number
  /** False: the old leader leaves the ISR, and a successor may come from the ELR. */
  readonly staysInSync: boolean
  /** Returns the replicas that would lead better. A partition keeps its leader if none of them is eligible. */
  readonly successorsOf: (replicas: ReplicaSet) => readonly number[]
}

export function replaceLeader(image: MetadataImage, context: DecisionContext, replacement: Replacement): MetadataRecord[] {
  const { leaderId, staysInSync, successorsOf } = replacement
  const brokers = presence(image)
  const steadyForMs = context.steadiness?.(image)
  const records: MetadataRecord[] = []
  for (const { name, topicId, partitions } of image.topics.values()) {
    const led = partitions.filter(({ leader }) => leader === leaderId)
    if (led.length === 0) continue
    const rules = { ...brokers, minInsyncReplicas: minInsyncReplicas(image, context, name), uncleanElectionEnabled: false }
    for (const before of led) {
      const { replicas, isr, elr } = before
      const availableIds = replicas.filter(brokers.isAvailable)
      const eligibleIds = availableIds.filter(id => id !== leaderId && (isr.includes(id) || (!staysInSync && elr.includes(id))))
      const better = successorsOf({ availableIds, eligibleIds, minIsr: effectiveMinIsr(before, rules.minInsyncReplicas) })
      const eligible = better.filter(id => eligibleIds.includes(id))
      if (eligible.length === 0) continue
      const mayLead = (id: number) => eligible.includes(id)
      const state = staysInSync
        ? ledBy(before, eligible[0]!)
        : changePartition(before, { ...rules, isServing: mayLead, isAvailable: mayLead, steadyForMs, leaving: leaderId })
      if (state === undefined || !mayLead(state.leader)) continue
      if (records.push({ type: 'partitionChanged', topicId, state }) === MOST_AT_ONCE) return records
    }
  }
  return records
}
