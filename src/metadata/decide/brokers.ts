// Brokers register, are fenced, register again with a new process, and are unregistered.
// Facts: KIP-631, KIP-903, org.apache.kafka.controller.ClusterControlManager; rules 2, 3 and 4 of docs/internals/ARCHITECTURE.md.
// Differences from Kafka: a registration reports the state of the broker's logs; a broker that has applied all metadata can register
// unfenced; a new process with the same data directory replaces the old one without waiting for the end of its session.
import { isQuick, type OwnSetting } from '../../config/config.ts'
import {
  BROKER_ID_NOT_REGISTERED,
  DUPLICATE_BROKER_REGISTRATION,
  ELIGIBLE_LEADERS_NOT_AVAILABLE,
  INCONSISTENT_CLUSTER_ID,
  INVALID_REGISTRATION,
  INVALID_REQUEST,
  STALE_BROKER_EPOCH,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { BrokerImage, MetadataImage } from '../image/image.ts'
import type { BrokerListener, InternalListener, MetadataRecord, PartitionState, SupportedFeature } from '../image/records.ts'
import { supports } from '../image/release.ts'
import {
  type ApiError,
  apiError,
  type Decision,
  type DecisionContext,
  minInsyncReplicas,
  SUCCESS,
  uncleanElectionEnabled,
} from './decision.ts'
import { lapsesWith } from './demotions.ts'
import { growthWith } from './growth.ts'
import { changedPartitions } from './hosted-partitions.ts'
import { changePartition, ledBy, type PartitionEvent, type Presence, presence } from './partitions.ts'

/** Result of opening a log (rule 3 of docs/internals/ARCHITECTURE.md). */
export type LogVerdict = 'new' | 'clean' | 'torn' | 'corrupt'
const VERDICTS: readonly LogVerdict[] = ['new', 'clean', 'torn', 'corrupt']

export interface RegisteredPartition {
  readonly topicId: Uuid
  readonly partition: number
  readonly verdict: LogVerdict
  /** True if a crash may have removed acknowledged records, because the topic does not flush before it acknowledges. */
  readonly loose: boolean
  /** A leader epoch that another history of the metadata has used, so that the partition must go on above it. Missing or -1: none. */
  readonly usedEpoch?: number
}

export interface BrokerRegistration {
  readonly clusterId: Uuid
  readonly brokerId: number
  /** Identifies the broker's process. If its registration is sent twice, both get the same answer. */
  readonly incarnationId: Uuid
  readonly directoryId: Uuid
  /** Epoch of the broker's previous process, if that closed in order; else -1. */
  readonly previousBrokerEpoch: number
  readonly rack: string | null
  readonly listeners: readonly BrokerListener[]
  readonly features: readonly SupportedFeature[]
  /** Null if other nodes cannot connect to this one, because it is a single node. */
  readonly internalListener: InternalListener | null
  /** False if the broker has applied all metadata, so that it serves as soon as the registration is committed. */
  readonly fenced: boolean
  /** All logs that the broker has. A partition without an entry has no log there, so the broker has acknowledged nothing for it. */
  readonly partitions: readonly RegisteredPartition[]
  /** The replication settings in the broker's own configuration. */
  readonly settings?: readonly OwnSetting[]
}

/** A process of a broker. The epoch makes sure that a replaced process cannot act for its successor. */
export interface BrokerIncarnation {
  readonly brokerId: number
  readonly brokerEpoch: number
}

/**
 * Registers a broker. The same batch changes all partitions that this affects:
 * partitions that the broker led, or where it is no longer in sync or eligible, and partitions without a leader that it can lead.
 * @returns brokerEpoch, which is -1 with an error:
 * INCONSISTENT_CLUSTER_ID | DUPLICATE_BROKER_REGISTRATION | INVALID_REGISTRATION | UNSUPPORTED_VERSION
 */
export function decideRegisterBroker(
  image: MetadataImage,
  registration: BrokerRegistration,
  context: DecisionContext,
): Decision<ApiError & { readonly brokerEpoch: number }> {
  const existing = image.brokers.get(registration.brokerId)
  const refused = checkRegistration(image, registration, existing) ?? checkSession(image, registration, context)
  if (refused !== undefined) return { records: [], response: { ...refused, brokerEpoch: -1 } }
  if (existing?.incarnationId === registration.incarnationId)
    return { records: [], response: { ...SUCCESS, brokerEpoch: existing.brokerEpoch } }

  const { brokerId, incarnationId, directoryId, rack, fenced, listeners, features, internalListener } = registration
  const brokerEpoch = image.offset
  const sameDirectory = existing?.directoryId === directoryId
  const clean = existing !== undefined && registration.previousBrokerEpoch === existing.brokerEpoch
  const found = new Map(registration.partitions.map(each => [`${each.topicId}/${each.partition}`, each]))
  const changes = changedPartitions(
    image,
    context,
    { brokerId, presence: presence(image, { brokerId, serves: !fenced }) },
    (topicId, partition) => {
      const log = found.get(`${topicId}/${partition}`)
      const ruined = !sameDirectory || log?.verdict === 'corrupt'
      const unfit = !clean && log?.loose === true
      return {
        restarted: brokerId,
        usedEpoch: log?.usedEpoch ?? -1,
        ...(ruined ? { ruined: brokerId } : {}),
        ...(unfit ? { unfit: brokerId } : {}),
        ...(fenced ? { leaving: brokerId } : {}),
      }
    },
  )
  const registered: MetadataRecord = {
    type: 'brokerRegistered',
    brokerId,
    brokerEpoch,
    incarnationId,
    directoryId,
    rack,
    fenced,
    listeners,
    features,
    internalListener,
    shuttingDown: false,
  }
  const records = [registered, ...changes, ...growthWith(image, registration, context, changes), ...lapsesWith(image, brokerId)]
  return { records, response: { ...SUCCESS, brokerEpoch } }
}

/**
 * Fences or unfences a broker. A fenced broker leaves every ISR and loses its leaderships.
 * An unfenced one becomes leader of partitions that no other broker can lead.
 * @returns BROKER_ID_NOT_REGISTERED | STALE_BROKER_EPOCH
 */
export function decideFenceBroker(
  image: MetadataImage,
  { brokerId, brokerEpoch, fenced }: BrokerIncarnation & { readonly fenced: boolean },
  context: DecisionContext,
): Decision<ApiError> {
  const broker = currentBroker(image, { brokerId, brokerEpoch })
  if ('errorCode' in broker) return { records: [], response: broker }
  if (broker.fenced === fenced) return { records: [], response: SUCCESS }
  const after = presence(image, { brokerId, serves: !fenced })
  const changes = changedPartitions(image, context, { brokerId, presence: after }, () => (fenced ? { leaving: brokerId } : {}))
  const lapses = fenced ? lapsesWith(image, brokerId) : []
  return { records: [{ type: 'brokerFenced', brokerId, brokerEpoch, fenced }, ...changes, ...lapses], response: SUCCESS }
}

/**
 * Prepares a broker's shutdown:
 * it gives its leaderships to other in-sync replicas, and leaves the ISR of partitions that have other members.
 * @returns `movesLeaders` is true if at least one of its partitions gets another leader
 */
export function relinquish(
  image: MetadataImage,
  brokerId: number,
  context: DecisionContext,
): { readonly records: readonly MetadataRecord[]; readonly movesLeaders: boolean } {
  const broker = image.brokers.get(brokerId)!
  const serving = presence(image)
  const after: Presence = { ...serving, isAvailable: id => id !== brokerId && serving.isAvailable(id) }
  const changes = changedPartitions(image, context, { brokerId, presence: after }, () => ({ relinquishing: brokerId }))
  const movesLeaders = changes.some(
    ({ topicId, state }) => image.topicsById.get(topicId)!.partitions[state.partition]!.leader === brokerId && state.leader !== brokerId,
  )
  const said: MetadataRecord[] = broker.shuttingDown ? [] : [{ type: 'brokerShuttingDown', brokerId, brokerEpoch: broker.brokerEpoch }]
  return { records: [...said, ...changes, ...lapsesWith(image, brokerId)], movesLeaders }
}

/**
 * Removes the registration of a broker that will not return, and its replicas no longer count.
 * The id can register again with an empty directory.
 * Difference from Kafka: a broker in service is not unregistered, because its replicas would be lost.
 * @returns BROKER_ID_NOT_REGISTERED | INVALID_REQUEST
 */
export function decideUnregisterBroker(image: MetadataImage, brokerId: number, context: DecisionContext): Decision<ApiError> {
  const broker = image.brokers.get(brokerId)
  if (broker === undefined)
    return { records: [], response: apiError(BROKER_ID_NOT_REGISTERED, `Broker ID ${brokerId} is not currently registered`) }
  if (!broker.fenced)
    return {
      records: [],
      response: apiError(INVALID_REQUEST, `Broker ${brokerId} is still running. To remove it permanently, stop it first.`),
    }
  const after = presence(image, { brokerId, serves: false })
  const changes = changedPartitions(image, context, { brokerId, presence: after }, () => ({ ruined: brokerId }))
  return { records: [...changes, { type: 'brokerUnregistered', brokerId, brokerEpoch: broker.brokerEpoch }], response: SUCCESS }
}

/** A replica that the broker's process found to be damaged. */
export interface RuinedReplica extends BrokerIncarnation {
  readonly topicId: Uuid
  readonly partition: number
}

/**
 * Removes a damaged replica from ISR and ELR, and from the leadership.
 * If it was the last one, the partition has no leader until an operator elects this replica.
 * @returns BROKER_ID_NOT_REGISTERED | STALE_BROKER_EPOCH
 */
export function decideRuinReplica(image: MetadataImage, replica: RuinedReplica, context: DecisionContext): Decision<ApiError> {
  const broker = currentBroker(image, replica)
  if ('errorCode' in broker) return { records: [], response: broker }
  return removeReplica(image, replica, { ruined: replica.brokerId }, context)
}

function removeReplica(
  image: MetadataImage,
  { topicId, partition }: { readonly topicId: Uuid; readonly partition: number },
  fault: Pick<PartitionEvent, 'ruined' | 'unfit'> & Partial<Presence>,
  context: DecisionContext,
): Decision<ApiError> {
  const topic = image.topicsById.get(topicId)
  const before = topic?.partitions[partition]
  // The topic was deleted in the meantime, so nothing needs to change.
  if (topic === undefined || before === undefined) return { records: [], response: SUCCESS }
  const state = changePartition(before, {
    ...presence(image),
    minInsyncReplicas: minInsyncReplicas(image, context, topic.name),
    uncleanElectionEnabled: uncleanElectionEnabled(image, context, topic.name),
    ...fault,
    isOtherCopy: true,
  })
  return { records: state === undefined ? [] : [{ type: 'partitionChanged', topicId, state }], response: SUCCESS }
}

/**
 * A leader that lacks acknowledged records.
 * A follower reports it, because the follower knows a high watermark beyond the end of the leader's log.
 */
export interface OldLeader extends BrokerIncarnation {
  readonly topicId: Uuid
  readonly partition: number
  /** Epoch of this leadership. */
  readonly leaderEpoch: number
}

/**
 * Removes a leader whose replica is an old one, restored from a backup or copied while the node ran.
 * The replica does not count until it has caught up. A leader is removed only if another replica counts that did not copy this log: the
 * reporting follower itself, if it is in sync, or an eligible leader replica (ELR).
 * No record was acknowledged without them, so one of them becomes leader, or the partition waits for one.
 * It waits even if none of them is up: a consumer whose offset lies beyond the end of an old replica would reset it, and read again or
 * skip. If they turn out to have lost records too, the last of them is elected, and compares all logs.
 * @param report  `brokerId` and `brokerEpoch` are those of the follower
 * @returns BROKER_ID_NOT_REGISTERED | STALE_BROKER_EPOCH | ELIGIBLE_LEADERS_NOT_AVAILABLE if there is no such replica, so that the leader
 *   stays
 */
export function decideReportOldLeader(image: MetadataImage, report: OldLeader, context: DecisionContext): Decision<ApiError> {
  const follower = currentBroker(image, report)
  if ('errorCode' in follower) return { records: [], response: follower }
  const topic = image.topicsById.get(report.topicId)
  const before = topic?.partitions[report.partition]
  // The topic was deleted, or has another leader by now.
  if (topic === undefined || before === undefined || before.leader === -1 || before.leaderEpoch !== report.leaderEpoch)
    return { records: [], response: SUCCESS }
  if (before.elr.length === 0 && !before.isr.includes(report.brokerId))
    return {
      records: [],
      response: apiError(ELIGIBLE_LEADERS_NOT_AVAILABLE, `No other replica of ${topic.name}-${report.partition} is eligible to lead.`),
    }
  // An unclean election must not take the same leader, which would go on without comparing logs.
  return removeReplica(image, report, { ...presence(image, { brokerId: before.leader, serves: false }), unfit: before.leader }, context)
}

/** A partition that the broker leads, although it cannot open the log. */
export interface ClosedLeader extends BrokerIncarnation {
  readonly topicId: Uuid
  readonly partition: number
  readonly leaderEpoch: number
  /** The replicas that may lead next. Empty: any. */
  readonly successors?: readonly number[]
  /** The successor has a better log than the leader, and the leader serves nobody in this epoch. Then it need not be eligible. */
  readonly hasBetterLog?: boolean
  /** The broker epoch of the process that has reported this log. Missing or -1: unknown. */
  readonly successorEpoch?: number
}

/**
 * Gives the leadership to another eligible replica, because the leader's disk has no space for opening its log, because the leader
 * cannot read its remote records, or because it has met a better log (src/replication/leader/best-log.ts).
 * The log is sound: the replica stays eligible if too few others are in sync.
 * @returns BROKER_ID_NOT_REGISTERED | STALE_BROKER_EPOCH | ELIGIBLE_LEADERS_NOT_AVAILABLE if no other replica can lead, so that the leader
 *   stays
 */
export function decideYieldLeadership(image: MetadataImage, leader: ClosedLeader, context: DecisionContext): Decision<ApiError> {
  const { brokerId, topicId, partition, leaderEpoch, successors = [] } = leader
  const broker = currentBroker(image, leader)
  if ('errorCode' in broker) return { records: [], response: broker }
  const topic = image.topicsById.get(topicId)
  const before = topic?.partitions[partition]
  // The topic was deleted, or the leadership has ended by now.
  if (topic === undefined || before === undefined || before.leader !== brokerId || before.leaderEpoch !== leaderEpoch)
    return { records: [], response: SUCCESS }
  const { isServing, isAvailable, ...others } = presence(image)
  const mayLead = (id: number) => successors.length === 0 || successors.includes(id)
  const event: PartitionEvent = {
    ...others,
    isServing: id => mayLead(id) && isServing(id),
    isAvailable: id => id !== brokerId && mayLead(id) && isAvailable(id),
    minInsyncReplicas: minInsyncReplicas(image, context, topic.name),
    uncleanElectionEnabled: false,
  }
  if (leader.hasBetterLog === true) {
    const successor = successors.find(id => [-1, image.brokers.get(id)?.brokerEpoch].includes(leader.successorEpoch ?? -1))
    return { records: handedOver(before, successor, event).map(state => ({ type: 'partitionChanged', topicId, state })), response: SUCCESS }
  }
  const state = changePartition(before, { ...event, leaving: brokerId })
  if (state === undefined || state.leader === brokerId || state.leader === -1)
    return { records: [], response: apiError(ELIGIBLE_LEADERS_NOT_AVAILABLE, `No other replica of ${topic.name}-${partition} can lead.`) }
  return { records: [{ type: 'partitionChanged', topicId, state }], response: SUCCESS }
}

/**
 * A successor from outside the ISR and ELR becomes eligible first, in place of the leader. So its election is no unclean one, and it
 * knows that it has won. The epoch also ends if the successor cannot lead, so that the leader compares again.
 */
function handedOver(before: PartitionState, successor: number | undefined, event: PartitionEvent): PartitionState[] {
  const { leader, replicas, isr, elr, partitionEpoch } = before
  const isOutside = successor !== undefined && !isr.includes(successor) && !elr.includes(successor)
  const eligible = { ...before, elr: replicas.filter(id => id === successor || elr.includes(id)), partitionEpoch: partitionEpoch + 1 }
  const after = isOutside ? changePartition(eligible, { ...event, unfit: leader }) : changePartition(before, { ...event, leaving: leader })
  if (after === undefined || after.leader !== successor) return [ledBy(before, leader)]
  return isOutside ? [eligible, after] : [after]
}

/** Returns the registered broker if the epoch is that of its process; otherwise BROKER_ID_NOT_REGISTERED or STALE_BROKER_EPOCH. */
export function currentBroker(image: MetadataImage, { brokerId, brokerEpoch }: BrokerIncarnation): BrokerImage | ApiError {
  const broker = image.brokers.get(brokerId)
  if (broker === undefined) return apiError(BROKER_ID_NOT_REGISTERED)
  if (broker.brokerEpoch === brokerEpoch) return broker
  return apiError(STALE_BROKER_EPOCH, `Broker ${brokerId} is registered with epoch ${broker.brokerEpoch}, not ${brokerEpoch}.`)
}

function checkRegistration(image: MetadataImage, r: BrokerRegistration, existing: BrokerImage | undefined): ApiError | undefined {
  if (r.clusterId !== image.clusterId)
    return apiError(INCONSISTENT_CLUSTER_ID, `Expected cluster ID ${image.clusterId}, but got cluster ID ${r.clusterId}`)
  if (existing !== undefined && existing.directoryId !== r.directoryId && !existing.fenced) {
    const text = `Another broker with id ${r.brokerId} is registered and alive, with another data directory (${existing.directoryId}).`
    return apiError(DUPLICATE_BROKER_REGISTRATION, text)
  }
  if (r.brokerId < 0 || r.directoryId === '' || r.incarnationId === '')
    return apiError(
      INVALID_REGISTRATION,
      `The registration of broker ${r.brokerId} lacks a valid broker id, directory id or incarnation id.`,
    )
  const strange = r.partitions.find(({ verdict }) => !VERDICTS.includes(verdict))
  if (strange !== undefined)
    return apiError(INVALID_REGISTRATION, `Broker ${r.brokerId} reported an unknown log recovery result, '${strange.verdict}'.`)
  if (r.listeners.length === 0) return apiError(INVALID_REGISTRATION, `Broker ${r.brokerId} has no listener.`)
  for (const [name, level] of image.features) {
    if (supports(r.features, { name, level })) continue
    return apiError(UNSUPPORTED_VERSION, `Broker ${r.brokerId} does not support ${name} at level ${level}, which the cluster uses.`)
  }
  return undefined
}

/** With Kafka's timing, the successor of a process that has died waits until the session of that process is over. */
function checkSession({ brokers }: MetadataImage, r: BrokerRegistration, { config }: DecisionContext): ApiError | undefined {
  const existing = brokers.get(r.brokerId)
  // Nothing watches the session of the only broker.
  if (isQuick(config) || brokers.size === 1 || existing === undefined || existing.fenced) return undefined
  if (existing.incarnationId === r.incarnationId || existing.brokerEpoch === r.previousBrokerEpoch) return undefined
  return apiError(DUPLICATE_BROKER_REGISTRATION, `The session of broker ${r.brokerId}'s previous process has not expired yet.`)
}
