// The cluster's metadata: brokers, topics with their partitions, configurations, features and producer ids. Only `applyRecord` changes it.
// It uses no clock and no random numbers, so equal logs result in equal images on every node.
//
// The maps and the partition lists of topics change in place. Images of single brokers and partitions are replaced and never changed,
// so they can be kept. An image as a whole must not be kept across events, because it changes.
import { keyOfEntity, type QuotaEntity } from '../../limits/client-quotas.ts'
import { type Acl, keyOfAcl } from '../../security/acl/acl.ts'
import type { ScramCredential } from '../../security/sasl/credentials.ts'
import type { ScramMechanism } from '../../security/sasl/mechanisms.ts'
import { assert, unreachable } from '../../util/assert.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { BrokerListener, Demotion, InternalListener, MetadataRecord, PartitionState, SupportedFeature } from './records.ts'

export interface BrokerImage {
  readonly brokerId: number
  /** Offset of the broker's registration record. */
  readonly brokerEpoch: number
  readonly incarnationId: Uuid
  readonly directoryId: Uuid
  readonly rack: string | null
  /** True if the broker is out of service: it leads nothing, is in no ISR, and is not reported to clients. */
  readonly fenced: boolean
  readonly listeners: readonly BrokerListener[]
  readonly features: readonly SupportedFeature[]
  /** Address for the other nodes; null if there are no other nodes. */
  readonly internalListener: InternalListener | null
  /** True if the broker is shutting down: it still serves, but becomes leader of nothing and joins no ISR. */
  readonly shuttingDown: boolean
  /** Missing if this process of the broker was never demoted. */
  readonly demotion?: Demotion
}

/** True if the broker leads, and is in sync, only where no other replica can stand in for it. */
export function isDemoted(broker: BrokerImage | undefined): boolean {
  return (broker?.demotion?.reason ?? null) !== null
}

export type PartitionImage = PartitionState

export interface TopicImage {
  readonly name: string
  readonly topicId: Uuid
  /** Indexed by partition number, without gaps. */
  readonly partitions: readonly PartitionImage[]
}

export interface MetadataImage {
  /** '' until the cluster is formed. */
  clusterId: Uuid
  /** Offset after the last applied entry. */
  offset: number
  /** Epoch of the last applied entry; 0 if there is none. */
  epoch: number
  readonly brokers: Map<number, BrokerImage>
  readonly topics: Map<string, TopicImage>
  readonly topicsById: Map<Uuid, TopicImage>
  /**
   * Configuration values by resource, then by key. Resources are 'topic/NAME', 'group/ID', 'broker/ID', and 'broker/' for the defaults of
   * all brokers. There are no empty inner maps.
   */
  readonly configs: Map<string, ReadonlyMap<string, string>>
  /** Finalized level by feature name. */
  readonly features: Map<string, number>
  /** All producer ids below this one are assigned. */
  nextProducerId: number
  /** By `keyOfAcl`. */
  readonly acls: Map<string, Acl>
  /** By `keyOfEntity`. No entity is without values. */
  readonly clientQuotas: Map<string, EntityQuotas>
  /** By `keyOfCredential`. Read at each login, so changes are not announced. */
  readonly scramCredentials: Map<string, UserScramCredential>
}

export interface EntityQuotas {
  readonly entity: QuotaEntity
  readonly values: ReadonlyMap<string, number>
}

export interface UserScramCredential extends ScramCredential {
  /** Name of the user. */
  readonly name: string
  readonly mechanism: ScramMechanism
}

/** A change of the image, as listeners see it. */
export type ImageChange =
  | { readonly type: 'clusterFormed'; readonly clusterId: Uuid }
  /** The topic's partitions follow as `partitionChanged`. */
  | { readonly type: 'topicCreated'; readonly topic: TopicImage }
  /** `topic` still has its partitions. The topic's configuration is deleted without a change of its own. */
  | { readonly type: 'topicDeleted'; readonly topic: TopicImage }
  /** `previous` is undefined for a new partition. */
  | {
      readonly type: 'partitionChanged'
      readonly topic: TopicImage
      readonly partition: PartitionImage
      readonly previous: PartitionImage | undefined
    }
  /**
   * `broker` is undefined if the broker was unregistered, `previous` if it is new. A new process of the broker has another brokerEpoch.
   */
  | {
      readonly type: 'brokerChanged'
      readonly brokerId: number
      readonly broker: BrokerImage | undefined
      readonly previous: BrokerImage | undefined
    }
  | { readonly type: 'configChanged'; readonly resource: string; readonly key: string; readonly value: string | undefined }
  | { readonly type: 'featureChanged'; readonly name: string; readonly level: number }
  | { readonly type: 'aclCreated' | 'aclDeleted'; readonly acl: Acl }
  | { readonly type: 'clientQuotaChanged'; readonly entity: QuotaEntity; readonly key: string; readonly value: number | null }
  | { readonly type: 'producerIdsAllocated'; readonly brokerId: number; readonly brokerEpoch: number; readonly nextProducerId: number }

export function emptyImage(): MetadataImage {
  return {
    clusterId: '',
    offset: 0,
    epoch: 0,
    brokers: new Map(),
    topics: new Map(),
    topicsById: new Map(),
    configs: new Map(),
    features: new Map(),
    nextProducerId: 0,
    acls: new Map(),
    clientQuotas: new Map(),
    scramCredentials: new Map(),
  }
}

/** Applies a record. The caller advances `offset` and `epoch`, because an entry can be without records. */
export function applyRecord(image: MetadataImage, record: MetadataRecord): ImageChange[] {
  switch (record.type) {
    case 'clusterFormed':
      assert(image.clusterId === '', `cluster ${image.clusterId} formed again as ${record.clusterId}`)
      image.clusterId = record.clusterId
      return [record]
    case 'brokerRegistered': {
      const { type: _, ...broker } = record
      return setBroker(image, record.brokerId, broker)
    }
    case 'brokerUnregistered':
      brokerAt(image, record)
      return setBroker(image, record.brokerId, undefined)
    case 'brokerFenced':
      return setBroker(image, record.brokerId, { ...brokerAt(image, record), fenced: record.fenced })
    case 'brokerShuttingDown':
      return setBroker(image, record.brokerId, { ...brokerAt(image, record), shuttingDown: true })
    case 'brokerDemotionChanged':
      return setBroker(image, record.brokerId, { ...brokerAt(image, record), demotion: record.demotion })
    case 'topicCreated': {
      assert(!image.topics.has(record.name), `topic ${record.name} created twice`)
      assert(!image.topicsById.has(record.topicId), `topic id ${record.topicId} created twice`)
      const topic: TopicImage = { name: record.name, topicId: record.topicId, partitions: [] }
      image.topics.set(topic.name, topic)
      image.topicsById.set(topic.topicId, topic)
      return [{ type: 'topicCreated', topic }]
    }
    case 'topicDeleted': {
      const topic = topicAt(image, record.topicId)
      image.topics.delete(topic.name)
      image.topicsById.delete(topic.topicId)
      image.configs.delete(topicResource(topic.name))
      return [{ type: 'topicDeleted', topic }]
    }
    case 'partitionCreated': {
      const topic = topicAt(image, record.topicId)
      assert(
        record.state.partition === topic.partitions.length,
        `partition ${record.state.partition} of ${topic.name} was created out of order: expected partition ${topic.partitions.length}`,
      )
      return setPartition(topic, record.state, undefined)
    }
    case 'partitionChanged': {
      const topic = topicAt(image, record.topicId)
      const previous = topic.partitions[record.state.partition]
      assert(previous !== undefined, `a record changes ${topic.name}-${record.state.partition}, which does not exist`)
      return setPartition(topic, record.state, previous)
    }
    case 'configChanged':
      setConfig(image.configs, record)
      return [{ type: 'configChanged', resource: record.resource, key: record.key, value: record.value ?? undefined }]
    case 'producerIdsAllocated':
      assert(record.nextProducerId >= image.nextProducerId, `producer ids go back from ${image.nextProducerId} to ${record.nextProducerId}`)
      image.nextProducerId = record.nextProducerId
      return [record]
    case 'featureFinalized':
      if (record.level === 0) image.features.delete(record.name)
      else image.features.set(record.name, record.level)
      return [{ type: 'featureChanged', name: record.name, level: record.level }]
    case 'aclCreated':
      image.acls.set(keyOfAcl(record.acl), record.acl)
      return [record]
    case 'aclDeleted':
      assert(image.acls.delete(keyOfAcl(record.acl)), `a record deletes an ACL that does not exist: ${JSON.stringify(record.acl)}`)
      return [record]
    case 'clientQuotaChanged': {
      const { entity, key, value } = record
      const id = keyOfEntity(entity)
      const values = new Map(image.clientQuotas.get(id)?.values)
      if (value === null) values.delete(key)
      else values.set(key, value)
      if (values.size === 0) image.clientQuotas.delete(id)
      else image.clientQuotas.set(id, { entity, values })
      return [record]
    }
    case 'userScramCredential': {
      const { type: _, ...credential } = record
      image.scramCredentials.set(keyOfCredential(record), credential)
      return []
    }
    case 'userScramCredentialRemoved':
      assert(image.scramCredentials.delete(keyOfCredential(record)), `user ${record.name} has no credential for ${record.mechanism}`)
      return []
    default:
      return unreachable(record)
  }
}

export function keyOfCredential({ name, mechanism }: Pick<UserScramCredential, 'name' | 'mechanism'>): string {
  return `${mechanism} ${name}`
}

export function topicResource(name: string): string {
  return `topic/${name}`
}

/** Returns the topics with remote.storage.enable. Brokers have no default for it. */
export function tieredTopicsOf({ topics, configs }: MetadataImage): TopicImage[] {
  return [...topics.values()].filter(
    ({ name }) => configs.get(topicResource(name))?.get('remote.storage.enable')?.trim().toLowerCase() === 'true',
  )
}

/** Without an id: the resource for the defaults of all brokers. */
export function brokerResource(brokerId?: number): string {
  return `broker/${brokerId ?? ''}`
}

/** Settings of a consumer group. They stay when the group is deleted. */
export function groupResource(groupId: string): string {
  return `group/${groupId}`
}

export function groupOfResource(resource: string): string | undefined {
  return resource.startsWith('group/') ? resource.slice('group/'.length) : undefined
}

export function topicOfResource(resource: string): string | undefined {
  return resource.startsWith('topic/') ? resource.slice('topic/'.length) : undefined
}

export function partitionOf(image: MetadataImage, topic: string, partition: number): PartitionImage | undefined {
  return image.topics.get(topic)?.partitions[partition]
}

/** Returns an independent copy of the image. */
export function copyImage(image: MetadataImage): MetadataImage {
  const topicsById = new Map([...image.topicsById].map(([id, topic]) => [id, { ...topic, partitions: [...topic.partitions] }]))
  return {
    ...image,
    brokers: new Map(image.brokers),
    topicsById,
    topics: new Map([...image.topics].map(([name, topic]) => [name, topicsById.get(topic.topicId)!])),
    configs: new Map(image.configs),
    features: new Map(image.features),
    acls: new Map(image.acls),
    clientQuotas: new Map(image.clientQuotas),
    scramCredentials: new Map(image.scramCredentials),
  }
}

/** Checks the rules that hold for every partition. */
export function assertPartition(name: string, p: PartitionImage): void {
  const { replicas, isr, elr, leader } = p
  const broken =
    replicas.length === 0 || hasTwice(replicas) || hasTwice(isr)
      ? 'replicas'
      : !isr.every(id => replicas.includes(id))
        ? 'isr'
        : !elr.every(id => replicas.includes(id) && !isr.includes(id))
          ? 'elr'
          : p.lastKnownElr.length > 1
            ? 'lastKnownElr'
            : leader !== -1 && !isr.includes(leader)
              ? 'leader'
              : undefined
  // Builds the text only for a failure, because this runs for each changed partition.
  if (broken !== undefined) assert(false, `${broken} of ${name}: ${JSON.stringify(p)}`)
}

function hasTwice(ids: readonly number[]): boolean {
  return ids.length > 1 && new Set(ids).size < ids.length
}

/** Returns the configurations as they will be after the given changes. */
export function configsAfter(image: MetadataImage, changes: readonly ConfigChange[]): MetadataImage['configs'] {
  const configs = new Map(image.configs)
  for (const change of changes) setConfig(configs, change)
  return configs
}

export type ConfigChange = Extract<MetadataRecord, { type: 'configChanged' }>

function setConfig(configs: MetadataImage['configs'], { resource, key, value }: ConfigChange): void {
  const values = new Map(configs.get(resource))
  if (value === null) values.delete(key)
  else values.set(key, value)
  if (values.size === 0) configs.delete(resource)
  else configs.set(resource, values)
}

function setBroker(image: MetadataImage, brokerId: number, broker: BrokerImage | undefined): ImageChange[] {
  const previous = image.brokers.get(brokerId)
  if (broker === undefined) image.brokers.delete(brokerId)
  else image.brokers.set(brokerId, broker)
  return [{ type: 'brokerChanged', brokerId, broker, previous }]
}

function setPartition(topic: TopicImage, state: PartitionState, previous: PartitionImage | undefined): ImageChange[] {
  assertPartition(topic.name, state)
  if (previous !== undefined) {
    const led = state.leader !== -1 && state.leader !== previous.leader
    const rises = state.partitionEpoch === previous.partitionEpoch + 1 && state.leaderEpoch >= previous.leaderEpoch + (led ? 1 : 0)
    if (!rises) assert(false, `epochs of ${topic.name}: ${JSON.stringify(state)} after ${JSON.stringify(previous)}`)
  }
  const partitions = topic.partitions as PartitionImage[]
  partitions[state.partition] = state
  return [{ type: 'partitionChanged', topic, partition: state, previous }]
}

function topicAt(image: MetadataImage, topicId: Uuid): TopicImage {
  const topic = image.topicsById.get(topicId)
  assert(topic !== undefined, `topic id ${topicId} is not in the image`)
  return topic
}

function brokerAt(image: MetadataImage, record: { readonly brokerId: number; readonly brokerEpoch: number }): BrokerImage {
  const broker = image.brokers.get(record.brokerId)
  assert(
    broker?.brokerEpoch === record.brokerEpoch,
    `broker ${record.brokerId} has epoch ${broker?.brokerEpoch}, not ${record.brokerEpoch}`,
  )
  return broker!
}
