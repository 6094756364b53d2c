// The calls of the admin client about configurations.
// Facts: a broker's configuration is read and changed at that broker, and all others at the controller.
import type { Cluster } from '../../../client/engine.ts'
import type { Connection } from '../../../net/kafka/connection.ts'
import { DescribeConfigs } from '../../../protocol/api/32-describe-configs.ts'
import { AlterConfigs } from '../../../protocol/api/33-alter-configs.ts'
import { ConfigResourceTypes, ConfigSource } from '../constants.ts'
import type { Admin, ResourceConfigQuery } from '../types.ts'
import { check, checkEnum, checkList, checkName } from './arguments.ts'
import { askMetadata, type Brokers, connectionTo, failIf, timeoutOf } from './brokers.ts'

type ConfigCalls = Pick<Admin, 'describeConfigs' | 'alterConfigs'>
type Resource = Pick<ResourceConfigQuery, 'type' | 'name'>

export function configCalls(brokers: Brokers): ConfigCalls {
  return {
    async describeConfigs({ resources, includeSynonyms = false }) {
      checkResources(resources)
      for (const { configNames } of resources) if (configNames != null) checkList('configNames', configNames)
      return brokers.change(async (controller, cluster) => {
        const answers = await atEachNode(cluster, controller, resources, (connection, group) => {
          const asked = group.map(({ type, name, configNames }) => ({
            resourceType: type,
            resourceName: name,
            configurationKeys: configNames ?? null,
          }))
          return connection.request(DescribeConfigs, { resources: asked, includeSynonyms, includeDocumentation: false }, timeoutOf(cluster))
        })
        const results = answers.flatMap(answer => answer.results)
        for (const { errorCode, errorMessage } of results) failIf(errorCode, errorMessage)
        return {
          throttleTime: 0,
          resources: results.map(({ errorCode, errorMessage, resourceType, resourceName, configs }) => ({
            errorCode,
            errorMessage: errorMessage!,
            resourceType,
            resourceName,
            configEntries: configs.map(({ name, value, readOnly, configSource, isSensitive, synonyms }) => ({
              configName: name,
              configValue: value!,
              readOnly,
              isDefault: configSource === ConfigSource.DEFAULT_CONFIG,
              configSource,
              isSensitive,
              configSynonyms: synonyms.map(synonym => ({
                configName: synonym.name,
                configValue: synonym.value!,
                configSource: synonym.source,
              })),
            })),
          })),
        }
      })
    },

    async alterConfigs({ resources, validateOnly = false }) {
      checkResources(resources)
      for (const { configEntries } of resources) {
        checkList('configEntries', configEntries)
        for (const entry of configEntries)
          check(
            typeof entry?.name === 'string' && typeof entry.value === 'string',
            'entry of configEntries',
            entry,
            'an object with the strings name and value',
          )
      }
      return brokers.change(async (controller, cluster) => {
        const answers = await atEachNode(cluster, controller, resources, (connection, group) => {
          const changed = group.map(({ type, name, configEntries }) => ({ resourceType: type, resourceName: name, configs: configEntries }))
          return connection.request(AlterConfigs, { resources: changed, validateOnly }, timeoutOf(cluster))
        })
        const responses = answers.flatMap(answer => answer.responses)
        for (const { errorCode, errorMessage } of responses) failIf(errorCode, errorMessage)
        return {
          resources: responses.map(({ errorCode, errorMessage, resourceType, resourceName }) => ({
            errorCode,
            errorMessage,
            resourceType,
            resourceName,
          })),
        }
      })
    },
  }
}

function checkResources(resources: readonly Resource[]): void {
  checkList('resources', resources)
  check(resources.length > 0, 'resources', resources, 'a list that is not empty')
  for (const { type, name } of resources) {
    checkEnum('resource type', type, ConfigResourceTypes)
    checkName('resource name', name)
  }
}

/** Calls `ask` for each node that is responsible for some of the resources. */
async function atEachNode<R extends Resource, T>(
  cluster: Cluster,
  controller: Connection,
  resources: readonly R[],
  ask: (connection: Connection, group: readonly R[]) => Promise<T>,
): Promise<T[]> {
  const groups = new Map<string | undefined, R[]>()
  for (const resource of resources) {
    const isOfBroker = resource.type === ConfigResourceTypes.BROKER || resource.type === ConfigResourceTypes.BROKER_LOGGER
    const node = isOfBroker ? resource.name : undefined
    groups.set(node, [...(groups.get(node) ?? []), resource])
  }
  const { brokers: nodes } = await askMetadata(cluster, [])
  return Promise.all(
    [...groups].map(async ([node, group]) =>
      ask(node === undefined ? controller : await connectionTo(cluster, nodes, Number(node)), group),
    ),
  )
}
