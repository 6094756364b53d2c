// AlterPartition: the leader of a partition changes the ISR.
// Facts: KIP-497, KIP-841, KIP-903 (a member is a broker *and* its epoch), KIP-966.
// The checks have the order of org.apache.kafka.controller.ReplicationControlManager.validateAlterPartitionData.
// A replica that leaves an ISR smaller than min.insync.replicas joins the ELR.
// Differences from Kafka: the answer contains no state,
// because leaders take the ISR only from the metadata log (rule 1 of docs/internals/ARCHITECTURE.md). A member without a broker epoch is
// ineligible, and so is a broker that has stalled, unless min.insync.replicas needs it.
// A member that is shutting down stays in the ISR, so that others can still join, and a leader that is shutting down hands over to them.
import {
  FENCED_LEADER_EPOCH,
  INELIGIBLE_REPLICA,
  INVALID_REQUEST,
  INVALID_UPDATE_VERSION,
  NONE,
  NOT_CONTROLLER,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { MetadataImage, PartitionImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import { type BrokerIncarnation, currentBroker } from './brokers.ts'
import { type Decision, type DecisionContext, duplicatesOf, minInsyncReplicas, uncleanElectionEnabled } from './decision.ts'
import { effectiveMinIsr, leastIsrOf } from './moves.ts'
import { changePartition, isIndispensable, presence } from './partitions.ts'

export interface AlterPartitionRequest extends BrokerIncarnation {
  readonly topics: readonly {
    readonly topicId: Uuid
    readonly partitions: readonly IsrChange[]
  }[]
}

export interface IsrChange {
  readonly partition: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  /** The new ISR with the leader, in any order. */
  readonly newIsr: readonly BrokerIncarnation[]
}

export interface AlterPartitionAnswer {
  /** BROKER_ID_NOT_REGISTERED or STALE_BROKER_EPOCH; no partition was then processed. */
  readonly errorCode: number
  readonly topics: readonly {
    readonly topicId: Uuid
    readonly partitions: readonly {
      readonly partition: number
      /**
       * UNKNOWN_TOPIC_ID | UNKNOWN_TOPIC_OR_PARTITION | NOT_CONTROLLER (the leader has newer metadata than this controller) |
       * FENCED_LEADER_EPOCH | INVALID_REQUEST (the sender is not the leader,
       * or the ISR is not valid for this partition) | INVALID_UPDATE_VERSION | INELIGIBLE_REPLICA
       */
      readonly errorCode: number
    }[]
  }[]
}

/** Each partition succeeds or fails independently. */
export function decideAlterPartition(
  image: MetadataImage,
  request: AlterPartitionRequest,
  context: DecisionContext,
): Decision<AlterPartitionAnswer> {
  const broker = currentBroker(image, request)
  if ('errorCode' in broker) return { records: [], response: { errorCode: broker.errorCode, topics: [] } }
  const records: MetadataRecord[] = []
  const changed = new Set<PartitionImage>()
  const topics = request.topics.map(({ topicId, partitions }) => {
    const topic = image.topicsById.get(topicId)
    const answers = partitions.map(change => {
      const { partition } = change
      if (topic === undefined) return { partition, errorCode: UNKNOWN_TOPIC_ID }
      const before = topic.partitions[partition]
      if (before === undefined) return { partition, errorCode: UNKNOWN_TOPIC_OR_PARTITION }
      const errorCode = changed.has(before) ? INVALID_UPDATE_VERSION : refusal(image, before, { ...change, brokerId: request.brokerId })
      if (errorCode !== NONE) return { partition, errorCode }
      const members = change.newIsr.map(({ brokerId }) => brokerId)
      const minIsr = minInsyncReplicas(image, context, topic.name)
      const joining = members.filter(id => !before.isr.includes(id))
      // A broker whose disk hangs has all records of an idle partition. In its ISR, it would hold up the next write.
      const isUseless = (id: number) => context.isStalled?.(id) === true && !isIndispensable(id, before, presence(image))
      const hasEnough = before.isr.length >= leastIsrOf(effectiveMinIsr(before, minIsr))
      if (hasEnough && joining.length > 0 && joining.every(isUseless)) return { partition, errorCode: INELIGIBLE_REPLICA }
      const decided = changePartition(before, {
        ...presence(image),
        minInsyncReplicas: minIsr,
        uncleanElectionEnabled: uncleanElectionEnabled(image, context, topic.name),
        newIsr: before.replicas.filter(id => members.includes(id)),
      })
      // The leader did not know of a demotion yet. A new epoch ends its proposal, and all copies of it that are still under way.
      const state = decided ?? (joining.length > 0 ? { ...before, partitionEpoch: before.partitionEpoch + 1 } : undefined)
      if (state !== undefined) {
        changed.add(before)
        records.push({ type: 'partitionChanged', topicId, state })
      }
      return { partition, errorCode }
    })
    return { topicId, partitions: answers }
  })
  return { records, response: { errorCode: NONE, topics } }
}

function refusal(image: MetadataImage, before: PartitionImage, change: IsrChange & { readonly brokerId: number }): number {
  const { brokerId, leaderEpoch, partitionEpoch, newIsr } = change
  if (leaderEpoch > before.leaderEpoch || partitionEpoch > before.partitionEpoch) return NOT_CONTROLLER
  if (leaderEpoch < before.leaderEpoch) return FENCED_LEADER_EPOCH
  if (brokerId !== before.leader) return INVALID_REQUEST
  if (partitionEpoch < before.partitionEpoch) return INVALID_UPDATE_VERSION
  const ids = newIsr.map(member => member.brokerId)
  const isIsr = ids.includes(before.leader) && ids.every(id => before.replicas.includes(id)) && duplicatesOf(ids).size === 0
  if (!isIsr) return INVALID_REQUEST
  return newIsr.every(member => isEligible(image, before, member)) ? NONE : INELIGIBLE_REPLICA
}

function isEligible(image: MetadataImage, { isr }: PartitionImage, { brokerId, brokerEpoch }: BrokerIncarnation): boolean {
  const broker = image.brokers.get(brokerId)
  if (broker === undefined || broker.fenced || broker.brokerEpoch !== brokerEpoch) return false
  return !broker.shuttingDown || isr.includes(brokerId)
}
