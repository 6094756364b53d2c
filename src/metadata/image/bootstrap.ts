// The first records of a new cluster: its feature levels and its default settings. Values that the user configured apply to all brokers.
import { CONFIG_KEYS, type Config, type ConfigKey, hasRole } from '../../config/config.ts'
import { brokerResource } from './image.ts'
import type { MetadataRecord, SupportedFeature } from './records.ts'

/** Default replication factor if there are enough brokers. More replicas cost more than they add in safety. */
export const MAX_REPLICAS = 3
const REPLICATION_KEYS: readonly ConfigKey[] = ['default.replication.factor', 'offsets.topic.replication.factor']
const MIN_INSYNC: ConfigKey = 'min.insync.replicas'

/** Returns the records for the highest feature levels that the first node supports, and for the default replication settings. */
export function bootstrapRecords(
  config: Config,
  o: { readonly voters: number; readonly features: readonly SupportedFeature[] },
): readonly MetadataRecord[] {
  const features = o.features.map(({ name, maxVersion }): MetadataRecord => ({ type: 'featureFinalized', name, level: maxVersion }))
  // If the voters are not brokers, their number says nothing about the number of brokers.
  return [...features, ...clusterDefaults(hasRole(config, 'broker') ? o.voters : 1, config)]
}

/**
 * Returns the replication settings that apply to all brokers of a new cluster.
 * @param nodeCount  number of nodes at the start of the cluster
 * @param config  configuration of the node that forms the cluster
 * @returns no records for a single node, which uses its own configuration
 */
export function clusterDefaults(nodeCount: number, config: Config): MetadataRecord[] {
  if (nodeCount < 2) return []
  const replicas = Math.min(MAX_REPLICAS, nodeCount)
  const values = new Map<ConfigKey, number>([...REPLICATION_KEYS.map(key => [key, replicas] as const), [MIN_INSYNC, replicas > 2 ? 2 : 1]])
  return [...values]
    .filter(([key]) => CONFIG_KEYS.includes(key))
    .map(([key, value]) => ({ type: 'configChanged', resource: brokerResource(), key, value: config.properties.get(key) ?? `${value}` }))
}

/**
 * Returns a record that fixes min.insync.replicas for the whole cluster, because leaders and the controller must use the same value.
 * Needed when there are two brokers and no value was set; it takes the controller's value.
 */
export function agreedMinInsync(configs: ReadonlyMap<string, ReadonlyMap<string, string>>, config: Config): MetadataRecord | undefined {
  if (configs.get(brokerResource())?.has(MIN_INSYNC) === true) return undefined
  return { type: 'configChanged', resource: brokerResource(), key: MIN_INSYNC, value: `${config[MIN_INSYNC]}` }
}
