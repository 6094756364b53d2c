// DescribeConfigs (API 32): every listed key with its value, the source of the value, and all sources that have a value,
// the strongest first. Facts: kafka.server.ConfigHelper, DynamicBrokerConfig.brokerConfigSynonyms.
// A key may have synonyms in other units. They are listed only if they are weaker than a value of the key's own name.
// So a topic with the default of log.retention.hours has no synonyms, and its source is the default.
import type { Config, ConfigLayers } from './config.ts'
import { brokerKeyOf, definitionOfGroupKey, GROUP_KEYS } from './group-settings.ts'
import { type AnyKey, CONFIG_KEYS, definitionOf, isConfigKey, TOPIC_KEYS, type TopicKey } from './keys.ts'
import { listenerKeyOf } from './listener-settings.ts'
import { type ConfigValue, formatValue, type KeyDefinition, LONG_MAX, parseValue, typeNumber } from './values.ts'

export const SOURCE_TOPIC = 1
export const SOURCE_DYNAMIC_BROKER = 2
export const SOURCE_DYNAMIC_DEFAULT = 3
export const SOURCE_STATIC = 4
export const SOURCE_DEFAULT = 5
export const SOURCE_LOGGER = 6
export const SOURCE_GROUP = 8
export type ConfigSource = 1 | 2 | 3 | 4 | 5 | 6 | 8

/** One entry of the response, with Kafka's field names. */
export interface DescribedConfig {
  readonly name: string
  readonly value: string | null
  readonly readOnly: boolean
  readonly configSource: ConfigSource
  readonly isSensitive: boolean
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[]
  readonly configType: number
  readonly documentation: string | null
}

/** @param keys  describe only these; null: all */
export function describeTopicConfigs(config: Config, layers: ConfigLayers, keys: readonly string[] | null): DescribedConfig[] {
  const { topic } = layers
  const inherited = inheritedConfigs(config, layers)
  const names = TOPIC_KEYS.filter(name => {
    const { hidden, listedIfSet } = definitionOf(name)
    return keys === null ? !(hidden || listedIfSet) || topic?.has(name) : keys.includes(name)
  })
  return names.map(name => {
    const described = inherited.get(name)!
    const own = topic?.get(name)
    if (own === undefined) return described
    const value = canonical(name, definitionOf(name), own)
    return { ...described, value, configSource: SOURCE_TOPIC, synonyms: [{ name, value, source: SOURCE_TOPIC }, ...described.synonyms] }
  })
}

type Inherited = ReadonlyMap<TopicKey, DescribedConfig>

/**
 * The result for the last layers of each configuration. The layers change rarely,
 * and the response to every created topic contains all its settings.
 */
const described = new WeakMap<Config, Pick<ConfigLayers, 'broker' | 'cluster'> & { readonly entries: Inherited }>()

/** The settings of a topic that sets nothing itself. */
function inheritedConfigs(config: Config, { broker, cluster }: ConfigLayers): Inherited {
  const known = described.get(config)
  if (known !== undefined && known.broker === broker && known.cluster === cluster) return known.entries
  const entries = new Map(TOPIC_KEYS.map(name => [name, inheritedConfig(name, config, { broker, cluster })]))
  described.set(config, { broker, cluster, entries })
  return entries
}

function inheritedConfig(name: TopicKey, config: Config, layers: ConfigLayers): DescribedConfig {
  const definition = definitionOf(name)
  const keys = definition.synonyms.map(({ key }) => key)
  const values = synonymsOf(keys, config, layers)
  const value = inheritedValue(definition, values[0])
  const { kafkaSynonym } = definition
  const synonyms: DescribedConfig['synonyms'] =
    kafkaSynonym === undefined ? fromName(keys[0], values) : [{ name: kafkaSynonym, value, source: SOURCE_DEFAULT } as const]
  return { ...facts(name, definition, definition.fixed), value, configSource: synonyms[0]?.source ?? SOURCE_DEFAULT, synonyms }
}

/** Removes the entries that are stronger than the first value of that name. */
function fromName(name: string | undefined, synonyms: DescribedConfig['synonyms']): DescribedConfig['synonyms'] {
  const at = synonyms.findIndex(synonym => synonym.name === name)
  return at === -1 ? [] : synonyms.slice(at)
}

export function describeBrokerConfigs(
  config: Config,
  layers: Omit<ConfigLayers, 'topic'>,
  keys: readonly string[] | null,
): DescribedConfig[] {
  const isSet = (name: string) => [config.properties, layers.broker, layers.cluster].some(values => values?.has(name))
  const names = wanted(CONFIG_KEYS, keys).filter(name => keys !== null || !definitionOf(name).listedIfSet || isSet(name))
  const known = names.map((name): DescribedConfig => {
    const definition = definitionOf(name)
    const others = definition.scope === 'both' ? [] : definition.synonyms.map(({ key }) => key)
    const synonyms = fromName(name, synonymsOf([name, ...others], config, layers))
    const own = synonyms[0]
    // The default of broker.id is the value of node.id.
    const value = name === 'broker.id' ? String(config[name]) : (own?.value ?? formatValue(definition.type, definition.default))
    return {
      ...facts(name, definition, definition.dynamic === 'readOnly'),
      value,
      configSource: own?.source ?? SOURCE_DEFAULT,
      synonyms,
    }
  })
  return [...known, ...listenerConfigs(config, layers, keys), ...foreignConfigs(layers, keys)]
}

/** The default of all brokers. It contains only the keys that were set there. */
export function describeClusterConfigs(layers: Pick<ConfigLayers, 'cluster'>, keys: readonly string[] | null): DescribedConfig[] {
  const known = wanted(CONFIG_KEYS, keys).flatMap((name): DescribedConfig[] => {
    const text = layers.cluster?.get(name)
    if (text === undefined) return []
    const definition = definitionOf(name)
    const value = canonical(name, definition, text)
    const source = SOURCE_DYNAMIC_DEFAULT
    return [{ ...facts(name, definition, false), value, configSource: source, synonyms: [{ name, value, source }] }]
  })
  return [...known, ...foreignConfigs({ cluster: layers.cluster }, keys)]
}

/** Settings of a group. Those of the broker are their synonyms. */
export function describeGroupConfigs(config: Config, layers: ConfigLayers, keys: readonly string[] | null): DescribedConfig[] {
  return GROUP_KEYS.filter(name => keys?.includes(name) ?? true).map(name => {
    const broker = brokerKeyOf(name)
    const definition = definitionOfGroupKey(name)
    const own = layers.group?.get(name)
    const initial = { name, value: formatValue(definition.type, definition.default), source: SOURCE_DEFAULT as ConfigSource }
    const inherited = broker === undefined ? [initial] : synonymsOf([broker], config, layers)
    const synonyms: DescribedConfig['synonyms'] = own === undefined ? inherited : [{ name, value: own, source: SOURCE_GROUP }, ...inherited]
    const { value, source: configSource } = synonyms[0]!
    return { ...facts(name, definition, false), value, configSource, synonyms }
  })
}

/** Settings of single listeners: listener.name.NAME.KEY. The general setting is their synonym. */
function listenerConfigs(config: Config, layers: Omit<ConfigLayers, 'topic'>, keys: readonly string[] | null): DescribedConfig[] {
  const names = new Set([layers.broker, layers.cluster, config.properties].flatMap(layer => [...(layer?.keys() ?? [])]))
  return [...names].flatMap(name => {
    const key = listenerKeyOf(name)
    if (key === undefined || !(keys?.includes(name) ?? true)) return []
    const definition = definitionOf(key)
    const synonyms = fromName(name, synonymsOf([name, key], config, layers))
    const { value, source: configSource } = synonyms[0]!
    return [{ ...facts(name, definition, definition.dynamic === 'readOnly'), value, configSource, synonyms }]
  })
}

/** Keys that were set for brokers but are unknown here. As in Kafka, they are listed without their values, which may be secrets. */
function foreignConfigs({ broker, cluster }: Omit<ConfigLayers, 'topic'>, keys: readonly string[] | null): DescribedConfig[] {
  const layers = [[broker, SOURCE_DYNAMIC_BROKER] as const, [cluster, SOURCE_DYNAMIC_DEFAULT] as const]
  const names = new Set(layers.flatMap(([layer]) => [...(layer?.keys() ?? [])]))
  return [...names]
    .filter(name => !isConfigKey(name) && listenerKeyOf(name) === undefined && (keys?.includes(name) ?? true))
    .map(name => {
      const synonyms = layers.flatMap(([layer, source]) => (layer?.has(name) ? [{ name, value: null, source }] : []))
      const { source: configSource } = synonyms[0]!
      return { name, value: null, readOnly: true, configSource, isSensitive: true, synonyms, configType: 0, documentation: null }
    })
}

function wanted<K extends AnyKey>(all: readonly K[], keys: readonly string[] | null): K[] {
  return all.filter(name => (keys === null ? !definitionOf(name).hidden : keys.includes(name)))
}

function facts(name: string, definition: KeyDefinition, readOnly: boolean) {
  return {
    name,
    readOnly,
    isSensitive: definition.type === 'password',
    configType: typeNumber(definition.type),
    documentation: definition.doc,
  }
}

/** All values of these broker keys, the strongest layer first. Within a layer, they are in the order of the keys. */
function synonymsOf(keys: readonly string[], config: Config, layers: ConfigLayers): DescribedConfig['synonyms'][number][] {
  const sources: readonly (readonly [ReadonlyMap<string, string> | undefined, ConfigSource])[] = [
    [layers.broker, SOURCE_DYNAMIC_BROKER],
    [layers.cluster, SOURCE_DYNAMIC_DEFAULT],
    [config.properties, SOURCE_STATIC],
  ]
  const found: DescribedConfig['synonyms'][number][] = []
  for (const [layer, source] of sources) {
    for (const name of keys) {
      const text = layer?.get(name)
      if (text !== undefined)
        found.push({ name, value: canonical(name, definitionOf(listenerKeyOf(name) ?? (name as AnyKey)), text), source })
    }
  }
  for (const name of keys) {
    if (listenerKeyOf(name) !== undefined) continue
    const definition = definitionOf(name as AnyKey)
    if (definition.default !== null) found.push({ name, value: formatValue(definition.type, definition.default), source: SOURCE_DEFAULT })
  }
  return found
}

/** The inherited value, converted to the unit of the topic key. */
function inheritedValue(definition: KeyDefinition, strongest: DescribedConfig['synonyms'][number] | undefined): string | null {
  if (strongest === undefined) return formatValue(definition.type, definition.default)
  const scale = definition.synonyms.find(({ key }) => key === strongest.name)?.scale ?? 1
  const value: ConfigValue = strongest.value
  return scale === 1 || value === null || Number(value) <= 0 ? value : String(Number(value) * scale)
}

/** The normalised text: ` TRUE ` becomes `true`. Numbers beyond 2^53 keep their digits. */
function canonical(name: string, definition: KeyDefinition, text: string): string | null {
  if (definition.type === 'password') return null
  const value = parseValue(name, definition, text)
  const exact = typeof value === 'number' && Math.abs(value) === LONG_MAX
  return exact ? text.trim().replace('+', '') : formatValue(definition.type, value)
}
