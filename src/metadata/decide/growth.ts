// The defaults of a new cluster, and the replicas of its internal topics, grow with its brokers up to three (../image/bootstrap.ts).
// Separate controllers cannot know how many brokers will come, and a single broker must work at once.
// Difference from Kafka, whose offsets topic has three replicas or does not exist: a group has no coordinator there until the third broker.
import { brokerValue, type OwnSetting } from '../../config/config.ts'
import {
  asChosen,
  CHOSEN,
  clusterDefaults,
  defaultOfAll,
  growingAt,
  growsAt,
  isLeftToCluster,
  MAX_REPLICAS,
  MIN_INSYNC,
} from '../image/bootstrap.ts'
import { brokerResource, type ConfigChange, configsAfter, type MetadataImage } from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import { configLayers, type DecisionContext, minInsyncReplicas, uncleanElectionEnabled } from './decision.ts'
import { moveTo, targetOf } from './moves.ts'
import { changePartition, presence } from './partitions.ts'

export const OFFSETS_FACTOR = 'offsets.topic.replication.factor'

/** The topics of the coordinators, each with the setting for its replicas. Without a value, that of __consumer_offsets applies. */
const FACTOR_KEYS = new Map([
  ['__consumer_offsets', OFFSETS_FACTOR],
  ['__transaction_state', 'transaction.state.log.replication.factor'],
  ['__share_group_state', 'share.coordinator.state.topic.replication.factor'],
] as const)

/** A schema registry gives its topic as many replicas as there are brokers at its first start, up to three. */
const SCHEMAS_TOPIC = '_schemas'

export interface Newcomer {
  readonly brokerId: number
  readonly fenced: boolean
  /** From `ownReplicationSettings`. Missing for a broker of an older release. */
  readonly settings?: readonly OwnSetting[]
}

/** Returns the setting that gives a topic its replicas, if it is created without a count. */
export function defaultFactorKey(image: MetadataImage, topic: string): typeof OFFSETS_FACTOR | 'default.replication.factor' {
  const isOfCoordinators = [...FACTOR_KEYS.keys()].some(name => name === topic)
  return isOfCoordinators && image.configs.has(CHOSEN) ? OFFSETS_FACTOR : 'default.replication.factor'
}

/**
 * Returns the changes of defaults and of internal topics that follow from a registration.
 * @param decided  the records of the registration so far
 */
export function growthWith(
  image: MetadataImage,
  newcomer: Newcomer,
  context: DecisionContext,
  decided: readonly MetadataRecord[],
): MetadataRecord[] {
  const brokerIds = [...new Set([...image.brokers.keys(), newcomer.brokerId])].sort((a, b) => a - b)
  const grows = brokerIds.length >= (growsAt(image) ?? Number.POSITIVE_INFINITY)
  const changes: ConfigChange[] = adoptedMinInsync(image, newcomer, context)
  const after = (): MetadataImage => ({ ...image, configs: configsAfter(image, changes) })
  if (grows) changes.push(...raisedDefaults(after(), brokerIds.length, context), growingAt(brokerIds.length + 1))
  const isFurther = !image.brokers.has(newcomer.brokerId) && image.brokers.size > 0
  if (isFurther) changes.push(...agreedMinInsync(after(), context))
  return grows ? [...changes, ...addedReplicas(after(), { ...newcomer, brokerIds, decided }, context)] : changes
}

/** While the cluster grows, the first broker that sets min.insync.replicas decides it for all, unless the controller sets it. */
function adoptedMinInsync(image: MetadataImage, newcomer: Newcomer, { config }: DecisionContext): ConfigChange[] {
  const value = ownValue(newcomer, MIN_INSYNC)
  const isOpen = growsAt(image) !== undefined && isLeftToCluster(image, MIN_INSYNC) && !config.properties.has(MIN_INSYNC)
  if (value === undefined || !isOpen || value < presentDefault(image, MIN_INSYNC)) return []
  const change = defaultOfAll(MIN_INSYNC, `${value}`)
  return [change, { ...change, resource: CHOSEN, value: null }]
}

/** No value is lowered: it may come from the configuration of another controller. */
function raisedDefaults(image: MetadataImage, brokerCount: number, { config }: DecisionContext): ConfigChange[] {
  return clusterDefaults(brokerCount, config)
    .filter(({ key, value }) => isLeftToCluster(image, key) && Number(value) > presentDefault(image, key))
    .flatMap(asChosen)
}

/** Leaders and the controller must use the same min.insync.replicas. So with two brokers and no value yet, the controller's is fixed. */
function agreedMinInsync(image: MetadataImage, { config }: DecisionContext): ConfigChange[] {
  if (presentDefault(image, MIN_INSYNC) > 0) return []
  const change = defaultOfAll(MIN_INSYNC, `${config[MIN_INSYNC]}`)
  return growsAt(image) === undefined ? [change] : asChosen(change)
}

interface Growth extends Newcomer {
  /** All brokers, with the newcomer, in ascending order. */
  readonly brokerIds: readonly number[]
  readonly decided: readonly MetadataRecord[]
}

/** Starts moves that only add replicas, so the partitions accept writes as before. The brokers become preferred leaders in turn. */
function addedReplicas(image: MetadataImage, growth: Growth, context: DecisionContext): MetadataRecord[] {
  const { brokerId, fenced, brokerIds, decided } = growth
  const changed = decided.filter(record => record.type === 'partitionChanged')
  return [...wantedFactors(image, growth, context)].flatMap(([name, factor]) => {
    const topic = image.topics.get(name)
    if (topic === undefined) return []
    const { topicId, partitions } = topic
    const rules = {
      ...presence(image, { brokerId, serves: !fenced }),
      minInsyncReplicas: minInsyncReplicas(image, context, name),
      uncleanElectionEnabled: uncleanElectionEnabled(image, context, name),
    }
    return partitions.flatMap((stored, partition): MetadataRecord[] => {
      const before = changed.findLast(record => record.topicId === topicId && record.state.partition === partition)?.state ?? stored
      const present = targetOf(before)
      const added = brokerIds.filter(id => !before.replicas.includes(id)).slice(0, Math.max(0, factor - present.length))
      if (added.length === 0) return []
      const ids = [...present, ...added].sort((a, b) => a - b)
      const target = ids.map((_, index) => ids[(partition + index) % ids.length]!)
      const state = changePartition(before, { ...rules, assignment: moveTo(before, target) })
      return state === undefined ? [] : [{ type: 'partitionChanged', topicId, state }]
    })
  })
}

/** Returns for each internal topic the replicas that the newcomer would create it with. */
function wantedFactors(image: MetadataImage, newcomer: Newcomer, { config }: DecisionContext): Map<string, number> {
  const own = isLeftToCluster(image, OFFSETS_FACTOR) ? ownValue(newcomer, OFFSETS_FACTOR) : undefined
  const ofOffsets = own ?? brokerValue(config, configLayers(image, newcomer.brokerId), OFFSETS_FACTOR)
  const factorOf = (key: string) => (key === OFFSETS_FACTOR ? undefined : ownValue(newcomer, key)) ?? ofOffsets
  return new Map([...[...FACTOR_KEYS].map(([name, key]) => [name, factorOf(key)] as const), [SCHEMAS_TOPIC, MAX_REPLICAS]])
}

/** Undefined also for -1, which leaves the value to the cluster. */
function ownValue({ settings = [] }: Newcomer, key: string): number | undefined {
  return settings.find(({ name, value }) => name === key && value > 0)?.value
}

/** 0 if the key has no default of all brokers. */
function presentDefault({ configs }: MetadataImage, key: string): number {
  return Number(configs.get(brokerResource())?.get(key) ?? 0)
}
