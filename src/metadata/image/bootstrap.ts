// The first records of a new cluster: its feature levels and its default settings. Values that the user configured apply to all brokers.
// The cluster notes which defaults it chose itself. Those follow the number of brokers (../decide/growth.ts), and a node's own setting
// goes before them. Older releases store that note without reading it, and the clusters that they formed have none.
import { type Config, type ConfigKey, isAlone } from '../../config/config.ts'
import { initialLevel } from '../../config/feature-levels.ts'
import { brokerResource, type ConfigChange, type MetadataImage } from './image.ts'
import type { MetadataRecord, SupportedFeature } from './records.ts'

/** Default replication factor if there are enough brokers. More replicas cost more than they add in safety. */
export const MAX_REPLICAS = 3
export const REPLICATION_KEYS = ['default.replication.factor', 'offsets.topic.replication.factor'] as const
export const MIN_INSYNC = 'min.insync.replicas'

/** The resource in `image.configs` with a copy of each default that the cluster chose itself, and with `GROWS_AT`. */
export const CHOSEN = 'chosen/'
/** Its value is the number of brokers at which the chosen defaults rise next. Missing: they stay. */
const GROWS_AT = 'grows.at.brokers'

export interface FirstVoters {
  /** For each voter, whether it is a broker; undefined if that is not known. */
  readonly areBrokers: readonly (boolean | undefined)[]
  readonly features: readonly SupportedFeature[]
}

/** Returns the records for the feature levels, by default the highest that the first node supports, and for the replication settings. */
export function bootstrapRecords(config: Config, { areBrokers, features }: FirstVoters): readonly MetadataRecord[] {
  const levels = features.map(
    ({ name, maxVersion }): MetadataRecord => ({
      type: 'featureFinalized',
      name,
      level: initialLevel(config['initial.feature.levels'], name) ?? maxVersion,
    }),
  )
  if (isAlone(config) && areBrokers.length === 1) return levels
  const isCombined = !areBrokers.includes(false)
  const brokerCount = isCombined ? areBrokers.length : areBrokers.filter(isBroker => isBroker === true).length
  // A second broker beside a combined node is often there to replace it, which a second copy would prevent.
  const next = isCombined ? MAX_REPLICAS : Math.max(2, brokerCount + 1)
  const growth = brokerCount < MAX_REPLICAS ? [growingAt(next)] : []
  return [...levels, ...clusterDefaults(brokerCount, config).flatMap(asChosen), ...growth]
}

/**
 * Two combined voters that form a cluster take the absent third for a broker. If it turns out to be a separate controller, no topic
 * can get the three replicas that they chose. Returns the records that correct this, unless the cluster has used those defaults.
 */
export function correctedDefaults(image: MetadataImage, config: Config, areBrokers: FirstVoters['areBrokers']): ConfigChange[] {
  const brokerCount = areBrokers.filter(isBroker => isBroker === true).length
  if (areBrokers.length !== MAX_REPLICAS || brokerCount !== MAX_REPLICAS - 1 || !areBrokers.includes(false)) return []
  if (!image.configs.has(CHOSEN) || growsAt(image) !== undefined || image.brokers.size >= MAX_REPLICAS) return []
  for (const { name, partitions } of image.topics.values())
    if (name === '__consumer_offsets' || partitions.some(({ replicas }) => replicas.length >= MAX_REPLICAS)) return []
  const changes = clusterDefaults(brokerCount, config).filter(({ key }) => isLeftToCluster(image, key))
  return [...changes.flatMap(asChosen), growingAt(MAX_REPLICAS)]
}

/**
 * Returns the replication settings that apply to all brokers of a new cluster.
 * @param config  configuration of the node that forms the cluster
 * @returns no records for a single broker, which uses its own configuration
 */
export function clusterDefaults(brokerCount: number, config: Config): ConfigChange[] {
  if (brokerCount < 2) return []
  const replicas = Math.min(MAX_REPLICAS, brokerCount)
  const values = [...REPLICATION_KEYS.map(key => [key, replicas] as const), [MIN_INSYNC, replicas > 2 ? 2 : 1] as const]
  return values.map(([key, value]) => defaultOfAll(key, config.properties.get(key) ?? `${value}`))
}

export function defaultOfAll(key: ConfigKey, value: string): ConfigChange {
  return { type: 'configChanged', resource: brokerResource(), key, value }
}

/** Returns the change of a default, and the note that the cluster chose it. */
export function asChosen(change: ConfigChange): ConfigChange[] {
  return [change, { ...change, resource: CHOSEN }]
}

/** True unless the default of all brokers has a value that an operator has set, or that an older release has chosen. */
export function isLeftToCluster({ configs }: Pick<MetadataImage, 'configs'>, key: string): boolean {
  const value = configs.get(brokerResource())?.get(key)
  return value === undefined || value === configs.get(CHOSEN)?.get(key)
}

/** Returns the number of brokers at which the chosen defaults rise next; undefined if they stay. */
export function growsAt({ configs }: MetadataImage): number | undefined {
  const text = configs.get(CHOSEN)?.get(GROWS_AT)
  return text === undefined ? undefined : Number(text)
}

/** @param brokerCount  above `MAX_REPLICAS`: the defaults stay from now on */
export function growingAt(brokerCount: number): ConfigChange {
  return { type: 'configChanged', resource: CHOSEN, key: GROWS_AT, value: brokerCount > MAX_REPLICAS ? null : `${brokerCount}` }
}
