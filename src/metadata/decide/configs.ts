// Changes of configurations while the cluster runs: of a topic, of a consumer group, of one broker, and of all brokers (resource name '').
// IncrementalAlterConfigs (44, KIP-339), and AlterConfigs (33), which replaces all values of a resource.
// The functions return the response bodies of these APIs.
// Facts: org.apache.kafka.controller.ConfigurationControlManager, kafka.server.ConfigAdminManager.
// An invalid topic value is INVALID_CONFIG, an invalid broker value INVALID_REQUEST. Unknown broker keys are stored without effect.
import {
  AS_RETENTION,
  type Config,
  ConfigError,
  type ConfigKey,
  type ConfigLayers,
  checkGroupSettings,
  explainUnknownTopicKey,
  isCertificateSetting,
  isConfigKey,
  isSecretSetting,
  isSetting,
  isTopicKey,
  KEYS,
  parseBrokerValue,
  parseListenerValue,
  parseTopicValue,
  topicValue,
} from '../../config/config.ts'
import type { AlterConfigs } from '../../protocol/api/33-alter-configs.ts'
import type { IncrementalAlterConfigs } from '../../protocol/api/44-incremental-alter-configs.ts'
import {
  BROKER_ID_NOT_REGISTERED,
  INVALID_CONFIG,
  INVALID_REQUEST,
  INVALID_TOPIC_EXCEPTION,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { isSealed } from '../../security/sealed.ts'
import { CHOSEN } from '../image/bootstrap.ts'
import {
  brokerResource,
  type ConfigChange,
  configsAfter,
  groupResource,
  type MetadataImage,
  topicOfResource,
  topicResource,
} from '../image/image.ts'
import type { MetadataRecord } from '../image/records.ts'
import { formatLevel, RELEASE_PREFIX, TIERING_FEATURE, tooEarly } from '../image/release.ts'
import {
  type ApiError,
  apiError,
  configLayers,
  type Decision,
  type DecisionContext,
  duplicatesOf,
  uncleanElectionEnabled as electsUncleanly,
  minInsyncReplicas,
  SUCCESS,
} from './decision.ts'
import { isMoving } from './moves.ts'
import { changePartition, presence } from './partitions.ts'
import { topicNameError } from './topic-names.ts'

export const TOPIC_RESOURCE = 2
export const BROKER_RESOURCE = 4
export const BROKER_LOGGER_RESOURCE = 8
export const GROUP_RESOURCE = 32

type Response = ResponseOf<typeof IncrementalAlterConfigs>
type Resource = { readonly resourceType: number; readonly resourceName: string; readonly configs: readonly { readonly name: string }[] }
type Values = ReadonlyMap<string, string>
type Scope = 'topic' | 'broker' | 'group'

export const SET = 0
const DELETE = 1
const APPEND = 2
const SUBTRACT = 3

export const DUPLICATE_KEYS = apiError(INVALID_REQUEST, 'Error due to duplicate config keys')

/** Each resource succeeds or fails independently, with all its changes. */
export function decideIncrementalAlterConfigs(
  image: MetadataImage,
  request: RequestOf<typeof IncrementalAlterConfigs>,
  context: DecisionContext,
): Decision<Response> {
  return decideEach(image, request, context, ({ configs }, before, scope) => {
    const after = new Map(before)
    if (duplicatesOf(configs.map(({ name }) => name)).size > 0) return DUPLICATE_KEYS
    for (const { name, configOperation, value } of configs) {
      const refused = applyOperation(after, { name, operation: configOperation, value, scope })
      if (refused !== undefined) return refused
    }
    return after
  })
}

/** Replaces all values of a resource: keys that the request does not contain are removed. */
export function decideAlterConfigs(
  image: MetadataImage,
  request: RequestOf<typeof AlterConfigs>,
  context: DecisionContext,
): Decision<ResponseOf<typeof AlterConfigs>> {
  return decideEach(image, request, context, ({ configs }) => {
    if (duplicatesOf(configs.map(({ name }) => name)).size > 0) return DUPLICATE_KEYS
    const empty = configs.find(({ value }) => value === null)
    if (empty !== undefined) return apiError(INVALID_REQUEST, `Null value not supported for : ${empty.name}`)
    return new Map(configs.map(({ name, value }) => [name, value!]))
  })
}

/**
 * Checks values for a topic.
 * @param all  the topic's complete values after the change
 * @param before  its values before the change
 * @returns the error message; undefined if the values are valid
 */
export function checkTopicValues(
  image: MetadataImage,
  context: Pick<DecisionContext, 'config' | 'nodeId'>,
  { values, all = values, before = new Map() }: { readonly values: Values; readonly all?: Values; readonly before?: Values },
): string | undefined {
  const wrong =
    firstRefusal(values, (name, value) => {
      checkLevel(image, name, value)
      if (!isTopicKey(name)) throw new ConfigError(name, explainUnknownTopicKey(name))
      if (parseTopicValue(name, value) === true && name === KEEP_UNREAD) checkKeepsUnread(image)
    }) ?? whyNotTiering(image, context, { before, after: all })
  if (wrong !== undefined || !COMPACTION_LAGS.some(key => values.has(key))) return wrong
  const [least, most] = COMPACTION_LAGS.map(key => all.get(key))
  if (least === undefined || most === undefined || Number(least) <= Number(most)) return undefined
  return `min.compaction.lag.ms (${least}) is greater than max.compaction.lag.ms (${most})`
}

/** Lowest level of ottla.version at which a cleanup.policy may be empty. Brokers of level 1 cannot read an empty one. */
const EMPTY_POLICY_LEVEL = 2

/** @throws ConfigError for a value that nodes of an earlier release cannot read, if the cluster may still have such nodes */
function checkLevel(image: MetadataImage, name: string, value: string): void {
  if (!name.endsWith('cleanup.policy') || value.trim() !== '' || formatLevel(image) >= EMPTY_POLICY_LEVEL) return
  throw new ConfigError(name, tooEarly(`An empty ${name} needs`, EMPTY_POLICY_LEVEL))
}

const KEEP_UNREAD = 'retention.keep.unread'

/** @throws ConfigError while a broker runs a release that ignores the setting, and would delete the unread records of its replicas */
function checkKeepsUnread({ brokers }: MetadataImage): void {
  const older = [...brokers.values()].find(({ features }) => !features.some(({ name }) => name.startsWith(RELEASE_PREFIX)))
  if (older === undefined) return
  throw new ConfigError(
    KEEP_UNREAD,
    `${KEEP_UNREAD} needs Ottla 0.3.0 on all brokers, and broker ${older.brokerId} runs an earlier release`,
  )
}

/** Lowest level of ottla.version with tiered storage. An earlier release takes the local start of a log for its start. */
const TIERING_LEVEL = 4

/** Facts: KIP-405, KIP-950; Kafka's LogConfig.validateTopicLogConfigValues. */
function whyNotTiering(
  image: MetadataImage,
  { config, nodeId }: Pick<DecisionContext, 'config' | 'nodeId'>,
  { before, after }: { readonly before: Values; readonly after: Values },
): string | undefined {
  const layers = { ...configLayers(image, nodeId), topic: after }
  const wasOn = topicValue(config, { topic: before }, 'remote.storage.enable')
  if (!topicValue(config, layers, 'remote.storage.enable')) {
    if (!wasOn || topicValue(config, layers, 'remote.log.delete.on.disable')) return undefined
    return (
      'Turning remote.storage.enable off deletes the records that are no longer on the disk. To allow that, set ' +
      'remote.log.delete.on.disable=true too. To keep them, leave remote.storage.enable on and set remote.log.copy.disable=true.'
    )
  }
  const without = [...image.brokers.values()].find(({ features }) => !features.some(({ name }) => name === TIERING_FEATURE.name))
  if (!wasOn && without !== undefined) {
    const advice = 'remote.storage.enable needs all brokers started with --archive and remote.log.storage.system.enable=true'
    return `Tiered storage is disabled on broker ${without.brokerId}: ${advice}`
  }
  if (formatLevel(image) < TIERING_LEVEL) return tooEarly('Tiered storage needs', TIERING_LEVEL)
  return firstOf(brokerIdsOf(image, nodeId), id => whyNotTieredValues(config, { ...configLayers(image, id), topic: after }))
}

/** A default of the brokers may not give a tiered topic a value that the topic itself could not be given. */
function whyNotDefaults(image: MetadataImage, { config, nodeId }: DecisionContext, changes: readonly ConfigChange[]): string | undefined {
  const after: MetadataImage = { ...image, configs: configsAfter(image, changes) }
  const tiered = [...image.topics.keys()].filter(name => topicValue(config, configLayers(image, nodeId, name), 'remote.storage.enable'))
  return firstOf(tiered, name =>
    firstOf(brokerIdsOf(image, nodeId), id => {
      const [was, is] = [image, after].map(each => whyNotTieredValues(config, configLayers(each, id, name)))
      // A conflict that is there already does not prevent other changes.
      if (is === undefined || is === was) return undefined
      return `Topic ${name} has tiered storage, and would inherit this default. ${is}. Give the topic its own value first.`
    }),
  )
}

/** Each broker may have its own defaults. */
function brokerIdsOf(image: MetadataImage, nodeId: number): Set<number> {
  return new Set([nodeId, ...image.brokers.keys()])
}

function firstOf<T>(items: Iterable<T>, why: (item: T) => string | undefined): string | undefined {
  for (const item of items) {
    const reason = why(item)
    if (reason !== undefined) return reason
  }
  return undefined
}

function whyNotTieredValues(config: Config, layers: ConfigLayers): string | undefined {
  if (topicValue(config, layers, 'cleanup.policy').includes('compact'))
    return 'remote.storage.enable is not supported for compacted topics: cleanup.policy must be delete, or empty'
  return whyNotLocalRetention(config, layers, 'bytes') ?? whyNotLocalRetention(config, layers, 'ms')
}

function whyNotLocalRetention(config: Config, layers: ConfigLayers, unit: 'ms' | 'bytes'): string | undefined {
  const [local, total] = [topicValue(config, layers, `local.retention.${unit}`), topicValue(config, layers, `retention.${unit}`)]
  if (local === AS_RETENTION || local === total) return undefined
  const invalid = `Invalid value ${local} for configuration local.retention.${unit}`
  if (total >= 0 && (local < 0 || local > total)) return `${invalid}: it must not be more than retention.${unit}, which is ${total}`
  if (!topicValue(config, layers, 'remote.log.copy.disable')) return undefined
  return `${invalid}: with remote.log.copy.disable=true, local segments are not deleted early. The value must be -2 or equal retention.${unit} (${total})`
}

/** Kafka reads these only at its start. If they were stored, an operator could believe that they protect the traffic between nodes. */
const PROTOCOL_BETWEEN_NODES = /^(security\.inter\.broker|sasl\.mechanism\.controller)\.protocol$/

const COMPACTION_LAGS = ['min.compaction.lag.ms', 'max.compaction.lag.ms'] as const

function decideEach<R extends Resource>(
  image: MetadataImage,
  request: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  context: DecisionContext,
  change: (resource: R, before: Values, scope: Scope) => Values | ApiError,
): Decision<Response> {
  const nameOf = ({ resourceType, resourceName }: Resource) => `${resourceType}/${resourceName}`
  const doubled = duplicatesOf(request.resources.map(nameOf))
  const records: ConfigChange[] = []
  // Defaults and the values of topics must fit together, also if one request changes both.
  const hasDefaults = request.resources.some(({ resourceType }) => resourceType === BROKER_RESOURCE)
  const current = (): MetadataImage => (hasDefaults ? { ...image, configs: configsAfter(image, records) } : image)
  const responses = request.resources.map(resource => {
    const { resourceType, resourceName } = resource
    const result = doubled.has(nameOf(resource))
      ? apiError(INVALID_REQUEST, 'Each resource must appear at most once.')
      : decideOne(current(), resource, context, change)
    if ('errorCode' in result) return { resourceType, resourceName, ...result }
    records.push(...result.records)
    return { resourceType, resourceName, ...SUCCESS }
  })
  if (request.validateOnly) return { records: [], response: { throttleTimeMs: 0, responses } }
  return { records: [...records, ...changedPartitions(image, records, context)], response: { throttleTimeMs: 0, responses } }
}

function decideOne<R extends Resource>(
  image: MetadataImage,
  resource: R,
  context: DecisionContext,
  change: (resource: R, before: Values, scope: Scope) => Values | ApiError,
): { readonly records: ConfigChange[] } | ApiError {
  const found = findResource(image, resource, context)
  if ('errorCode' in found) return found
  const before: Values = image.configs.get(found.resource) ?? new Map()
  const after = change(resource, before, found.scope)
  if ('errorCode' in after) return after
  // Only changed values are checked, so that an old value that is no longer valid does not prevent other changes.
  const changed = new Map([...after].filter(([key, value]) => before.get(key) !== value))
  const wrong =
    found.scope === 'topic'
      ? checkTopicValues(image, context, { values: changed, all: after, before })
      : found.scope === 'group'
        ? refusalOf(() => checkGroupSettings(context.config, changed, after))
        : checkBrokerValues(image, changed, resource.resourceName === '')
  if (wrong !== undefined) return apiError(found.scope === 'broker' ? INVALID_REQUEST : INVALID_CONFIG, wrong)
  const removed = [...before.keys()].filter(key => !after.has(key))
  const unsafe = whyNotMinInsync(image, found.resource, { changed, removed })
  if (unsafe !== undefined) return apiError(INVALID_CONFIG, unsafe)
  const records = [...removed.map(key => [key, null] as const), ...changed].map(([key, value]): ConfigChange => {
    return { type: 'configChanged', resource: found.resource, key, value }
  })
  const unfit = found.scope === 'broker' ? whyNotDefaults(image, context, records) : undefined
  if (unfit !== undefined) return apiError(INVALID_REQUEST, unfit)
  return { records: found.resource === brokerResource() ? [...records, ...noLongerChosen(image, resource)] : records }
}

/** A default that an operator names is no longer the cluster's own choice, even if its value stays the same. */
function noLongerChosen(image: MetadataImage, { configs }: Resource): ConfigChange[] {
  return configs
    .filter(({ name }) => isConfigKey(name) && image.configs.get(CHOSEN)?.has(name) === true)
    .map(({ name: key }) => ({ type: 'configChanged', resource: CHOSEN, key, value: null }))
}

function findResource(
  image: MetadataImage,
  r: Resource,
  context: DecisionContext,
): { readonly resource: string; readonly scope: Scope } | ApiError {
  if (r.resourceType === TOPIC_RESOURCE) {
    if (r.resourceName === '')
      return apiError(INVALID_REQUEST, 'A topic name is required. To change a default for all topics, set it on the brokers.')
    const wrong = topicNameError(r.resourceName)
    if (wrong !== undefined) return apiError(INVALID_TOPIC_EXCEPTION, wrong)
    if (!image.topics.has(r.resourceName)) return apiError(UNKNOWN_TOPIC_OR_PARTITION, `The topic '${r.resourceName}' does not exist.`)
    return { resource: topicResource(r.resourceName), scope: 'topic' }
  }
  if (r.resourceType === GROUP_RESOURCE) {
    if (r.resourceName === '') return apiError(INVALID_REQUEST, 'Default group resources are not allowed.')
    return { resource: groupResource(r.resourceName), scope: 'group' }
  }
  if (r.resourceType !== BROKER_RESOURCE) return apiError(INVALID_REQUEST, `Unexpected resource type ${r.resourceType}.`)
  if (r.resourceName === '') return { resource: brokerResource(), scope: 'broker' }
  if (!/^\d{1,10}$/.test(r.resourceName)) return apiError(INVALID_REQUEST, `Node id must be an integer, but it is: ${r.resourceName}`)
  const brokerId = Number(r.resourceName)
  const isKnown = image.brokers.has(brokerId) || context.quorum?.().voters.some(({ nodeId }) => nodeId === brokerId)
  if (!isKnown) return apiError(BROKER_ID_NOT_REGISTERED, `No broker with id ${brokerId} found.`)
  return { resource: brokerResource(brokerId), scope: 'broker' }
}

function applyOperation(
  values: Map<string, string>,
  o: { readonly name: string; readonly operation: number; readonly value: string | null; readonly scope: Scope },
): ApiError | undefined {
  const { name, operation, value } = o
  if (operation === DELETE) return void values.delete(name)
  if (value === null) return apiError(INVALID_REQUEST, `Null value not supported for : ${name}`)
  if (operation === SET) return void values.set(name, value)
  if (operation !== APPEND && operation !== SUBTRACT) return apiError(INVALID_REQUEST, `Unknown operation type ${operation}`)
  const known = o.scope === 'topic' ? isTopicKey(name) : isConfigKey(name)
  if (!known || KEYS[name as ConfigKey].type !== 'list')
    return apiError(INVALID_CONFIG, `Can't ${operation === APPEND ? 'APPEND' : 'SUBTRACT'} to key ${name} because its type is not LIST.`)
  const list = splitList(values.get(name) ?? (KEYS[name as ConfigKey].default as readonly string[] | null)?.join(',') ?? '')
  const elements = splitList(value)
  const result =
    operation === APPEND
      ? [...list, ...elements.filter(element => !list.includes(element))]
      : list.filter(element => !elements.includes(element))
  return void values.set(name, result.join(','))
}

function splitList(text: string): string[] {
  return text
    .split(',')
    .map(element => element.trim())
    .filter(element => element !== '')
}

function checkBrokerValues(image: MetadataImage, values: Values, forAll: boolean): string | undefined {
  return firstRefusal(values, (name, value) => {
    if (isCertificateSetting(name)) return checkCertificateSetting(name, value, forAll)
    if (!isConfigKey(name)) {
      if (isSetting(name) || PROTOCOL_BETWEEN_NODES.test(name))
        throw new ConfigError(name, `Cannot update these configs dynamically: [${name}]`)
      return
    }
    checkLevel(image, name, value)
    const { dynamic } = KEYS[name]
    if (dynamic === 'readOnly')
      throw new ConfigError(name, `Cannot update these configs dynamically: [${name}], which takes effect when a broker starts`)
    if (dynamic === 'perListener')
      throw new ConfigError(
        name,
        `These security configs can be dynamically updated only per-listener using the listener prefix: [${name}]. Set listener.name.NAME.${name}`,
      )
    if (dynamic === 'perBroker' && forAll)
      throw new ConfigError(name, `Cannot update these configs at default cluster level, broker id must be specified: [${name}]`)
    if (parseBrokerValue(name, value) === 0 && SHUTS_OUT_ALL.includes(name))
      throw new ConfigError(
        name,
        `Invalid value ${value} for configuration ${name}: no client could connect any more, not even to undo the change`,
      )
  })
}

/**
 * The broker has checked the files that these settings name, and has sealed the secrets, so that nobody can read them in the metadata log.
 * Kafka stores them as they are.
 */
function checkCertificateSetting(name: string, value: string, forAll: boolean): void {
  if (forAll) throw new ConfigError(name, `Cannot update these configs at default cluster level, broker id must be specified: [${name}]`)
  if (!isSecretSetting(name)) parseListenerValue(name, value)
  else if (!isSealed(value))
    throw new ConfigError(name, `${name} is a secret, but the broker that received it runs an earlier release, which cannot encrypt it`)
}

const SHUTS_OUT_ALL: readonly string[] = ['max.connections', 'max.connections.per.ip']

/**
 * Leaders and the controller must use the same min.insync.replicas, so it is a value of the whole cluster and not of single brokers.
 * Kafka has the same rule if ELR is enabled.
 */
function whyNotMinInsync(
  image: MetadataImage,
  resource: string,
  { changed, removed }: { readonly changed: Values; readonly removed: readonly string[] },
): string | undefined {
  const ofAll = resource === brokerResource()
  if (topicOfResource(resource) === undefined && !ofAll && changed.has('min.insync.replicas'))
    return 'Broker-level min.insync.replicas cannot be altered: set the default of all brokers, or that of a topic.'
  if (ofAll && removed.includes('min.insync.replicas') && image.brokers.size > 1)
    return 'Cluster-level min.insync.replicas cannot be removed while there are several brokers: set it to another value.'
  return undefined
}

function firstRefusal(values: Values, check: (name: string, value: string) => void): string | undefined {
  return refusalOf(() => {
    for (const [name, value] of values) check(name, value)
  })
}

function refusalOf(check: () => void): string | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    if (error instanceof ConfigError) return error.message
    throw error
  }
}

const AFFECTING_PARTITIONS: readonly string[] = ['min.insync.replicas', 'unclean.leader.election.enable']

/**
 * Returns the partitions that the new configuration changes.
 * KIP-966: if min.insync.replicas is lowered and enough replicas are in sync for the new value, the high watermark advances without the
 * ELR, so the ELR is cleared. Otherwise the high watermark does not move and the ELR stays; Kafka clears it in this case too.
 * If unclean elections become allowed, they take place at once; in Kafka within unclean.leader.election.interval.ms.
 */
function changedPartitions(image: MetadataImage, records: readonly MetadataRecord[], context: DecisionContext): MetadataRecord[] {
  const changes = records.filter(record => record.type === 'configChanged').filter(({ key }) => AFFECTING_PARTITIONS.includes(key))
  if (changes.length === 0) return []
  const after: MetadataImage = { ...image, configs: configsAfter(image, changes) }
  const named = changes.map(({ resource }) => topicOfResource(resource))
  const topics = named.includes(undefined) ? [...image.topics.keys()] : new Set(named.filter(name => name !== undefined))
  const there = presence(image)
  return [...topics].flatMap(name => {
    const { topicId, partitions } = image.topics.get(name)!
    const minIsr = minInsyncReplicas(after, context, name)
    const lowered = minIsr < minInsyncReplicas(image, context, name)
    const uncleanElectionEnabled = electsUncleanly(after, context, name)
    return partitions.flatMap((before): MetadataRecord[] => {
      // A reassignment may have waited for more in-sync replicas than are needed now.
      const isConcerned = (uncleanElectionEnabled && before.leader === -1) || (lowered && (before.elr.length > 0 || isMoving(before)))
      const state = isConcerned ? changePartition(before, { ...there, minInsyncReplicas: minIsr, uncleanElectionEnabled }) : undefined
      return state === undefined ? [] : [{ type: 'partitionChanged', topicId, state }]
    })
  })
}
