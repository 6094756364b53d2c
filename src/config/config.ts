// The configuration of a node and of its topics. One table (keys.ts) determines parsing, effective values,
// DescribeConfigs and the documentation.
//
// The value of a topic key comes from the first of these that sets it:
// the topic's own override (metadata) · this broker's dynamic configuration (metadata, 'broker/ID') · the default of all brokers (metadata,
// 'broker/') · server.properties or -X · the default in the table. For a broker key, the first one does not exist.

import type { LogConfig, Tiering } from '../log/config.ts'
import { assert } from '../util/assert.ts'
import { checkSuperUsers } from './authorizer.ts'
import { checkCluster } from './cluster.ts'
import { CONFIG_KEYS, type ConfigKey, definitionOf, isConfigKey, type TopicKey, type ValueAt } from './keys.ts'
import { listenerKeyOf } from './listener-settings.ts'
import { KAFKA_TIMING } from './timing.ts'
import { explainUnknown, REFUSED } from './unknown.ts'
import { ConfigError, type ConfigValue, formatValue, parseValue } from './values.ts'

export { authorizerOptions } from './authorizer.ts'
export {
  hasRole,
  type InternalListener,
  internalListener,
  isAlone,
  type OwnSetting,
  ownReplicationSettings,
  quorumVoters,
} from './cluster.ts'
export {
  type ConfigSource,
  type DescribedConfig,
  describeBrokerConfigs,
  describeClusterConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
  SOURCE_DEFAULT,
  SOURCE_DYNAMIC_BROKER,
  SOURCE_DYNAMIC_DEFAULT,
  SOURCE_LOGGER,
  SOURCE_STATIC,
  SOURCE_TOPIC,
} from './describe.ts'
export {
  checkGroupSettings,
  type DeadLetterSettings,
  GROUP_KEYS,
  type GroupKey,
  groupSetting,
  isGroupKey,
  isSetForGroup,
  rackTagsOf,
  type ShareReading,
  type ShareStart,
  shareReading,
} from './group-settings.ts'
export { CONFIG_KEYS, type ConfigKey, isConfigKey, isTopicKey, KEYS, TOPIC_KEYS, type TopicKey } from './keys.ts'
export { listenerNameOf, listenerValue, ownListenerValue } from './listener-settings.ts'
export { certificateUsers, isCertificateSetting, isSecretSetting, listenerTls, withCertificateSettings } from './listener-tls.ts'
export {
  adminListener,
  clientListeners,
  type ListenerConfig,
  type SecurityProtocol,
  usesTls,
  withClientPort,
  withLogins,
  withProtocols,
} from './listeners.ts'
export { type LoginSettings, loginSettings, type SignedRules } from './logins.ts'
export { type Property, parseProperties, readProperties } from './properties.ts'
export { isQuick, TIMINGS, type Timing } from './timing.ts'
export { explainUnknown, explainUnknownTopicKey, nearestKey, whyWithoutEffect } from './unknown.ts'
export { ConfigError, LONG_MAX, parseOverrides } from './values.ts'
export type { NodeAddress, VoterAddress } from './voters.ts'

/** One typed value for every broker key: `config['num.partitions']` is a number. */
export type Config = { readonly [K in ConfigKey]: ValueAt<K> } & {
  /** The settings from server.properties and the command line. All other keys have their defaults. */
  readonly properties: ReadonlyMap<string, string>
}

/** The settings in the metadata log that apply to a topic or to a consumer group on one broker. */
export interface ConfigLayers {
  readonly topic?: ReadonlyMap<string, string> | undefined
  /** Settings of a consumer group. */
  readonly group?: ReadonlyMap<string, string> | undefined
  /** Settings of this broker. */
  readonly broker?: ReadonlyMap<string, string> | undefined
  /** Default settings of all brokers. */
  readonly cluster?: ReadonlyMap<string, string> | undefined
}

export interface TopicConfig extends LogConfig {
  readonly minInsyncReplicas: number
  readonly uncleanLeaderElectionEnable: boolean
}

/**
 * @param options.onUnknown  called for each key without effect, with a sentence for the user; if missing, such a key is an error
 * @throws ConfigError
 */
export function parseConfig(
  properties: Readonly<Record<string, string>>,
  options: { readonly onUnknown?: (key: string, sentence: string) => void } = {},
): Config {
  const given = new Map<string, string>()
  for (const [key, value] of Object.entries(properties)) {
    const refused = REFUSED.get(key)
    if (refused !== undefined && value.trim() !== '') throw new ConfigError(key, `${key} is not supported: ${refused}`)
    if (isConfigKey(key)) given.set(key, value)
    else if (listenerKeyOf(key) !== undefined) given.set(key, checkedOfListener(key, value))
    else if (options.onUnknown === undefined) throw new ConfigError(key, explainUnknown(key))
    else options.onUnknown(key, explainUnknown(key))
  }
  uniteNodeIds(given)
  if (given.get('timing')?.trim() === 'kafka')
    for (const [key, value] of Object.entries(KAFKA_TIMING)) if (!given.has(key)) given.set(key, value)
  const config = readBrokerKeys([given], given)
  checkCluster(config)
  checkSuperUsers(config)
  return config
}

/** The settings whose value cannot take effect, each with the value that is used in its place. */
export function substitutesIn({ properties }: Config): { key: string; given: string; used: string }[] {
  return [...properties].flatMap(([key, given]) => {
    const used = isConfigKey(key) ? definitionOf(key).substitute?.(given.trim()) : undefined
    return used === undefined ? [] : [{ key, given, used }]
  })
}

/**
 * The broker's values. Its dynamic settings take precedence over those that it was started with. Dynamic values were checked before they
 * were committed.
 */
export function brokerConfig(config: Config, layers: Omit<ConfigLayers, 'topic'>): Config {
  return readBrokerKeys([layers.broker ?? NOTHING, layers.cluster ?? NOTHING, config.properties], config.properties)
}

/** The effective values of a topic. Without `layers.topic`, those of a topic without settings of its own. */
export function topicConfig(config: Config, layers: ConfigLayers): TopicConfig {
  const value = <K extends TopicKey>(key: K): ValueAt<K> => topicValue(config, layers, key)
  const segmentBytes = value('segment.bytes')
  assert(segmentBytes !== null, 'segment.bytes must have a value')
  const tiering = value('remote.storage.enable') ? tieringOf(config, layers) : undefined
  // A topic with tiered storage is never compacted, even if that becomes the default of the brokers.
  const cleanupPolicy = value('cleanup.policy').filter(policy => tiering === undefined || policy !== 'compact')
  return {
    segmentBytes: value('internal.segment.bytes') ?? segmentBytes,
    segmentMs: value('segment.ms'),
    segmentJitterMs: value('segment.jitter.ms'),
    flushMessages: value('flush.messages'),
    flushMs: value('flush.ms'),
    retentionMs: value('retention.ms'),
    retentionBytes: value('retention.bytes'),
    keepUnreadMs: keepUnreadMs(config, layers),
    maxMessageBytes: value('max.message.bytes'),
    maxDecompressedMessageBytes: value('max.decompressed.message.bytes'),
    indexIntervalBytes: value('index.interval.bytes'),
    fileDeleteDelayMs: value('file.delete.delay.ms'),
    messageTimestampType: value('message.timestamp.type'),
    messageTimestampBeforeMaxMs: value('message.timestamp.before.max.ms'),
    messageTimestampAfterMaxMs: value('message.timestamp.after.max.ms'),
    compressionType: value('compression.type'),
    compressionGzipLevel: value('compression.gzip.level'),
    compressionLz4Level: value('compression.lz4.level'),
    compressionZstdLevel: value('compression.zstd.level'),
    cleanupPolicy: cleanupPolicy as TopicConfig['cleanupPolicy'],
    minCleanableDirtyRatio: value('min.cleanable.dirty.ratio'),
    minCompactionLagMs: value('min.compaction.lag.ms'),
    maxCompactionLagMs: value('max.compaction.lag.ms'),
    deleteRetentionMs: value('delete.retention.ms'),
    producerIdExpirationMs: brokerValue(config, layers, 'producer.id.expiration.ms'),
    ...(tiering && { tiering }),
    ...(tiering === undefined && value('remote.log.delete.on.disable') && { dropsRemote: true }),
    minInsyncReplicas: value('min.insync.replicas'),
    uncleanLeaderElectionEnable: value('unclean.leader.election.enable'),
  }
}

/** The value of a local retention limit that stands for the limit of the whole log. */
export const AS_RETENTION = -2

function tieringOf(config: Config, layers: ConfigLayers): Tiering {
  const local = (unit: 'ms' | 'bytes') => {
    const value = topicValue(config, layers, `local.retention.${unit}`)
    return value === AS_RETENTION ? topicValue(config, layers, `retention.${unit}`) : value
  }
  const isCopyDisabled = topicValue(config, layers, 'remote.log.copy.disable')
  return { localRetentionMs: local('ms'), localRetentionBytes: local('bytes'), isCopyDisabled }
}

/** The time for which a topic's retention waits for a group without members; -1: it waits for no group. */
export function keepUnreadMs(config: Config, layers: ConfigLayers): number {
  return topicValue(config, layers, 'retention.keep.unread') ? topicValue(config, layers, 'retention.keep.unread.ms') : -1
}

/** @throws ConfigError with a message for the sender of the value */
export function parseTopicValue<K extends TopicKey>(key: K, text: string): ValueAt<K> {
  return parseValue(key, definitionOf(key), text) as ValueAt<K>
}

/** @throws ConfigError with a message for the sender of the value */
export function parseBrokerValue<K extends ConfigKey>(key: K, text: string): ValueAt<K> {
  return parseValue(key, definitionOf(key), text) as ValueAt<K>
}

/** @throws ConfigError with a message for the sender of the value */
export function parseListenerValue(setting: string, text: string): void {
  checkedOfListener(setting, text)
}

/** True if the key has an effect, or is refused by `parseConfig`. */
export function isSetting(key: string): boolean {
  return isConfigKey(key) || listenerKeyOf(key) !== undefined || REFUSED.has(key)
}

/** True if the setting has no empty value, like a number. An empty list, such as that of super.users, is a value. */
export function refusesEmpty(setting: string): boolean {
  const key = isConfigKey(setting) ? setting : listenerKeyOf(setting)
  try {
    if (key !== undefined) parseBrokerValue(key, '')
    return key === undefined
  } catch (error) {
    if (error instanceof ConfigError) return true
    throw error
  }
}

/** The only value that a broker key accepts; undefined if the key can be changed. */
export function fixedValue(key: string): string | undefined {
  if (!isConfigKey(key) || !definitionOf(key).fixed) return undefined
  return formatValue(definitionOf(key).type, definitionOf(key).default) ?? ''
}

/**
 * Combines two sources of settings. A setting of the stronger source also replaces the other names of the same setting in the weaker one,
 * such as log.retention.ms if log.retention.hours is given.
 */
export function overriding(weaker: Readonly<Record<string, string>>, stronger: Readonly<Record<string, string>>): Record<string, string> {
  const replaced = new Set(OTHER_NAMES.filter(names => names.some(name => stronger[name] !== undefined)).flat())
  return { ...Object.fromEntries(Object.entries(weaker).filter(([key]) => !replaced.has(key))), ...stronger }
}

const OTHER_NAMES: readonly (readonly string[])[] = [
  ['node.id', 'broker.id'],
  ['log.dirs', 'log.dir'],
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
  ['log.roll.ms', 'log.roll.hours'],
  ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
  ['cluster.secret', 'cluster.secret.file'],
  ['users', 'users.file'],
]

function checkedOfListener(setting: string, value: string): string {
  parseValue(setting, definitionOf(listenerKeyOf(setting)!), value)
  return value
}

const NOTHING: ReadonlyMap<string, string> = new Map()

type Layer = ReadonlyMap<string, string>

function brokerLayers(config: Config, layers: ConfigLayers): readonly Layer[] {
  return [layers.broker ?? NOTHING, layers.cluster ?? NOTHING, config.properties]
}

/** One effective value of a topic. `topicConfig` returns all that a log needs. */
export function topicValue<K extends TopicKey>(config: Config, layers: ConfigLayers, key: K): ValueAt<K> {
  const definition = definitionOf(key)
  const own = layers.topic?.get(key)
  if (own !== undefined) return parseValue(key, definition, own) as ValueAt<K>
  return (throughSynonyms(definition.synonyms, brokerLayers(config, layers)) ?? definition.default) as ValueAt<K>
}

/** The first synonym that is set in the strongest layer, otherwise the first one with a default. */
function throughSynonyms(synonyms: readonly { readonly key: string; readonly scale: number }[], layers: readonly Layer[]): ConfigValue {
  for (const layer of layers) {
    for (const { key, scale } of synonyms) {
      const text = layer.get(key)
      if (text !== undefined) return scaled(parseValue(key, definitionOf(key as ConfigKey), text), scale)
    }
  }
  for (const { key, scale } of synonyms) {
    const value = definitionOf(key as ConfigKey).default
    if (value !== null) return scaled(value, scale)
  }
  return null
}

/** Negative numbers mean "no limit" in every unit. */
function scaled(value: ConfigValue, scale: number): ConfigValue {
  return typeof value === 'number' && value > 0 ? Math.min(value * scale, Number.MAX_SAFE_INTEGER) : value
}

/** One value of a broker with its dynamic settings. `brokerConfig` returns all of them. */
export function brokerValue<K extends ConfigKey>(config: Config, layers: Omit<ConfigLayers, 'topic'>, key: K): ValueAt<K> {
  return strongest(key, brokerLayers(config, layers))
}

function strongest<K extends ConfigKey>(key: K, layers: readonly Layer[]): ValueAt<K> {
  const definition = definitionOf(key)
  for (const layer of layers) {
    const text = layer.get(key)
    if (text !== undefined) return parseValue(key, definition, text) as ValueAt<K>
  }
  return definition.default as ValueAt<K>
}

function readBrokerKeys(layers: readonly Layer[], properties: Layer): Config {
  const values: Record<string, unknown> = { properties }
  for (const key of CONFIG_KEYS) values[key] = strongest(key, layers)
  values['broker.id'] = values['node.id']
  return Object.freeze(values) as Config
}

/** broker.id is the older name of node.id. If one is given, both get its value. */
function uniteNodeIds(given: Map<string, string>): void {
  // In Kafka, -1 means that the id is not set.
  if (given.get('broker.id')?.trim() === '-1') given.delete('broker.id')
  const [nodeId, brokerId] = [given.get('node.id'), given.get('broker.id')]
  if (nodeId !== undefined && brokerId !== undefined && Number(nodeId) !== Number(brokerId))
    throw new ConfigError(
      'broker.id',
      `node.id is ${nodeId} and broker.id is ${brokerId}: set only one of them, or both to the same number`,
    )
  const id = nodeId ?? brokerId
  if (id !== undefined) for (const key of ['node.id', 'broker.id']) given.set(key, id)
}
