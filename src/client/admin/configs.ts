// Requests of the admin client about configurations. The types use names where Kafka's protocol has numbers (ConfigResource.Type,
// ConfigEntry.ConfigSource, ConfigEntry.ConfigType, AlterConfigOp.OpType). A broker's configuration is read from that broker.
import type { Connection } from '../../net/kafka/connection.ts'
import { DescribeConfigs } from '../../protocol/api/32-describe-configs.ts'
import { IncrementalAlterConfigs } from '../../protocol/api/44-incremental-alter-configs.ts'
import { INVALID_REQUEST, KafkaError } from '../../protocol/errors.ts'
import type { Arguments } from './arguments.ts'
import { type AdminCall, ANY_NODE, askBroker, askController } from './call.ts'
import { outcomeOf, valuesOf } from './outcomes.ts'

export const RESOURCE_NUMBERS = { topic: 2, broker: 4, brokerLogger: 8, clientMetrics: 16, group: 32 } as const
const SOURCES = [
  'unknown',
  'topic',
  'dynamicBroker',
  'dynamicDefaultBroker',
  'staticBroker',
  'default',
  'brokerLogger',
  'clientMetrics',
  'group',
] as const
const TYPES = ['unknown', 'boolean', 'string', 'int', 'short', 'long', 'double', 'list', 'class', 'password'] as const

export const OPERATION_NUMBERS = { set: 0, delete: 1, append: 2, subtract: 3 } as const

/** Kind of thing that has a configuration. */
export type ConfigResourceType = keyof typeof RESOURCE_NUMBERS
/** Where a value was set. `default`: nowhere, it is the built-in default. */
export type ConfigSource = (typeof SOURCES)[number]
export type ConfigType = (typeof TYPES)[number]

/** A resource whose configuration is read. */
export interface ConfigResource {
  readonly type: ConfigResourceType
  /** Topic name, group id, or broker id as text; '' for the defaults of all brokers. */
  readonly name: string
  /** Keys to read. Default: all keys. */
  readonly keys?: readonly string[] | undefined
}

/** Changes to the configuration of one resource. */
export interface ConfigUpdate {
  readonly type: ConfigResourceType
  /** Topic name, group id, or broker id as text; '' for the defaults of all brokers. */
  readonly name: string
  readonly operations: readonly {
    /** `delete` removes the value, so that the default applies. `append` and `subtract` add and remove items of a list. */
    readonly operation: keyof typeof OPERATION_NUMBERS
    /** Configuration key, for example 'retention.ms'. */
    readonly name: string
    /** New value, or list items separated by commas. Not needed for `delete`. */
    readonly value?: string | number | boolean | null | undefined
  }[]
}

/** The configuration of one resource. */
export interface ConfigDescription {
  readonly type: ConfigResourceType
  readonly name: string
  readonly entries: readonly ConfigEntry[]
}

/** One configuration key with its value. */
export interface ConfigEntry {
  readonly name: string
  /** Null if the value is sensitive. */
  readonly value: string | null
  /** Where the value in force was set. */
  readonly source: ConfigSource
  /** True if no value was set, so that the built-in default applies. */
  readonly isDefault: boolean
  /** True if the value cannot be changed while the broker runs. */
  readonly isReadOnly: boolean
  /** True for passwords and similar values, which are not returned. */
  readonly isSensitive: boolean
  /** 'unknown' from brokers older than Kafka 2.6. */
  readonly type: ConfigType
  /** All places where a value for this key is set, highest precedence first. */
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[]
}

export async function describeConfigs(call: AdminCall, { resources }: Arguments<'describeConfigs'>): Promise<ConfigDescription[]> {
  const described = await Promise.all(
    [...groupByNode(resources)].map(([nodeId, group]) =>
      askBroker(call, nodeId, async (connection, ask) => {
        const asked = group.map(({ type, name, keys }) => ({
          resourceType: RESOURCE_NUMBERS[type],
          resourceName: name,
          configurationKeys: keys ?? null,
        }))
        const request = { resources: asked, includeSynonyms: true, includeDocumentation: false }
        const answer = await connection.request(DescribeConfigs, request, ask)
        return answer.results.map(result => {
          const description = configDescription(result)
          const what = `configuration of ${description.type} '${description.name}'`
          return outcomeOf(result.errorCode, what, result.errorMessage, description)
        })
      }),
    ),
  )
  const found = new Map(valuesOf(described.flat()).map(description => [`${description.type}/${description.name}`, description]))
  return resources.map(({ type, name }) => found.get(`${type}/${name}`)!)
}

export async function incrementalAlterConfigs(call: AdminCall, { updates, options }: Arguments<'incrementalAlterConfigs'>): Promise<void> {
  for (const [nodeId, group] of groupByNode(updates)) {
    const resources = group.map(({ type, name, operations }) => ({
      resourceType: RESOURCE_NUMBERS[type],
      resourceName: name,
      configs: operations.map(operation => ({
        name: operation.name,
        configOperation: OPERATION_NUMBERS[operation.operation],
        value: (operation.value as string | null | undefined) ?? null,
      })),
    }))
    const alter = async (connection: Connection, ask: { readonly timeoutMs: number }) => {
      const answer = await connection.request(IncrementalAlterConfigs, { resources, validateOnly: options.validateOnly }, ask)
      return answer.responses.map(({ errorCode, errorMessage, resourceName }) =>
        outcomeOf(errorCode, `configuration of '${resourceName}'`, errorMessage, undefined),
      )
    }
    valuesOf(await (nodeId === ANY_NODE ? askController(call, alter) : askBroker(call, nodeId, alter)))
  }
}

interface DescribedResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly {
    readonly name: string
    readonly value: string | null
    readonly readOnly: boolean
    readonly configSource: number
    readonly isSensitive: boolean
    readonly configType: number
    readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: number }[]
  }[]
}

function configDescription({ resourceType, resourceName, configs }: DescribedResource): ConfigDescription {
  const type = (Object.keys(RESOURCE_NUMBERS) as ConfigResourceType[]).find(name => RESOURCE_NUMBERS[name] === resourceType)
  return {
    type: type ?? 'topic',
    name: resourceName,
    entries: configs.map(({ name, value, readOnly, configSource, isSensitive, configType, synonyms }) => ({
      name,
      value,
      source: sourceOf(configSource),
      isDefault: sourceOf(configSource) === 'default',
      isReadOnly: readOnly,
      isSensitive,
      type: TYPES[configType] ?? 'unknown',
      synonyms: synonyms.map(synonym => ({ name: synonym.name, value: synonym.value, source: sourceOf(synonym.source) })),
    })),
  }
}

function sourceOf(number: number): ConfigSource {
  return SOURCES[number] ?? 'unknown'
}

/**
 * Groups resources by the node id of the broker that has to be asked.
 * A broker answers only for its own configuration; any broker answers for topics and for the defaults of all brokers ('').
 */
function groupByNode<T extends { readonly type: ConfigResource['type']; readonly name: string }>(
  resources: readonly T[],
): Map<number, T[]> {
  const groups = new Map<number, T[]>()
  for (const resource of resources) {
    const nodeId = resource.type === 'broker' && resource.name !== '' ? Number(resource.name) : ANY_NODE
    if (!Number.isInteger(nodeId)) throw new KafkaError(INVALID_REQUEST, `expected a broker id, not '${resource.name}'`)
    const group = groups.get(nodeId)
    if (group === undefined) groups.set(nodeId, [resource])
    else group.push(resource)
  }
  return groups
}
