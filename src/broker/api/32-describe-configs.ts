// DescribeConfigs: configuration keys with their values, and where each value comes from. KIP-133, KIP-226, KIP-569.
// - resource types: topic (2), broker (4), its logger (8) and group (32), which need not exist. Client metrics (16) have no configs here
// - configurationKeys: null or empty means all keys
// - a broker is described only by that broker; the name '' means the defaults of all brokers
// We differ from Kafka: a resource that is named twice is refused the second time. Otherwise a few bytes of a request would cost 15 KB of
// response each.

import {
  type DescribedConfig,
  describeBrokerConfigs,
  describeClusterConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
} from '../../config/config.ts'
import { BROKER_LOGGER_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE } from '../../metadata/decide/configs.ts'
import { ownLayers } from '../../metadata/decide/decision.ts'
import { topicNameError } from '../../metadata/decide/topic-names.ts'
import { brokerResource, groupResource, topicResource } from '../../metadata/image/image.ts'
import { DescribeConfigs } from '../../protocol/api/32-describe-configs.ts'
import { errorMessage, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, NONE, UNKNOWN_TOPIC_OR_PARTITION } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { refusalOfConfigs } from '../authorization.ts'
import type { AdminNode } from '../broker.ts'
import { adminHandler } from '../handler.ts'
import { describeRootLogger, whyOtherBroker } from '../maintenance/log-level.ts'

type Request = RequestOf<typeof DescribeConfigs>
type Resource = Request['resources'][number]
type Result = ResponseOf<typeof DescribeConfigs>['results'][number]

const DUPLICATE = { errorCode: INVALID_REQUEST, errorMessage: 'Each resource must appear at most once.' }

export const describeConfigs = adminHandler(DescribeConfigs, {
  async handle(broker, request, context) {
    const { slices } = context
    const seen = new Set<string>()
    const results: Result[] = []
    for (const resource of request.resources) {
      const key = `${resource.resourceType}/${resource.resourceName}`
      const refusal = seen.has(key) ? DUPLICATE : refusalOfConfigs(context, 'DESCRIBE_CONFIGS', resource)
      const result = refusal ? refused(resource, refusal.errorCode, refusal.errorMessage) : describe(broker, request, resource)
      seen.add(key)
      results.push(result)
      if (slices.isOver(1 + 2 * result.configs.length)) await slices.next()
    }
    return { results }
  },
  failed: (request, { errorCode, errorMessage: message }) => ({
    results: request.resources.map(resource => refused(resource, errorCode, message)),
  }),
})

function describe(broker: AdminNode, request: Request, resource: Resource): Result {
  switch (resource.resourceType) {
    case TOPIC_RESOURCE:
      return describeTopic(broker, request, resource)
    case BROKER_RESOURCE:
      return describeBroker(broker, request, resource)
    case BROKER_LOGGER_RESOURCE:
      return describeLogger(broker, request, resource)
    case GROUP_RESOURCE:
      return describeGroup(broker, request, resource)
    default:
      return refused(
        resource,
        INVALID_REQUEST,
        `Config resource type ${resource.resourceType} is not supported. Use topic (2), broker (4), broker logger (8) or group (32).`,
      )
  }
}

function describeTopic(broker: AdminNode, request: Request, resource: Resource): Result {
  const name = resource.resourceName
  const wrong = topicNameError(name)
  if (wrong !== undefined) return refused(resource, INVALID_TOPIC_EXCEPTION, wrong)
  if (!broker.image.topics.has(name)) return refused(resource, UNKNOWN_TOPIC_OR_PARTITION, errorMessage(UNKNOWN_TOPIC_OR_PARTITION))
  const layers = { ...brokerLayers(broker), topic: broker.image.configs.get(topicResource(name)) }
  return result(request, resource, describeTopicConfigs(broker.startConfig, layers, wantedKeys(resource)))
}

function describeBroker(broker: AdminNode, request: Request, resource: Resource): Result {
  const name = resource.resourceName
  if (name === '') return result(request, resource, describeClusterConfigs(brokerLayers(broker), wantedKeys(resource)))
  const wrong = whyOtherBroker(broker, name)
  if (wrong !== undefined) return refused(resource, INVALID_REQUEST, wrong)
  const layers = ownLayers(broker.image, { nodeId: broker.nodeId, config: broker.startConfig })
  return result(request, resource, describeBrokerConfigs(broker.startConfig, layers, wantedKeys(resource)))
}

function describeLogger(broker: AdminNode, request: Request, resource: Resource): Result {
  const wrong = whyOtherBroker(broker, resource.resourceName)
  if (wrong !== undefined) return refused(resource, INVALID_REQUEST, wrong)
  const root = describeRootLogger(broker)
  return result(request, resource, wantedKeys(resource)?.includes(root.name) === false ? [] : [root])
}

function describeGroup(broker: AdminNode, request: Request, resource: Resource): Result {
  const { resourceName } = resource
  if (resourceName === '') return refused(resource, INVALID_REQUEST, 'Group name must not be empty')
  const layers = { ...brokerLayers(broker), group: broker.image.configs.get(groupResource(resourceName)) }
  return result(request, resource, describeGroupConfigs(broker.startConfig, layers, wantedKeys(resource)))
}

function brokerLayers({ image, nodeId }: AdminNode) {
  return { broker: image.configs.get(brokerResource(nodeId)), cluster: image.configs.get(brokerResource()) }
}

function wantedKeys({ configurationKeys }: Resource): readonly string[] | null {
  return configurationKeys === null || configurationKeys.length === 0 ? null : configurationKeys
}

function result(request: Request, { resourceType, resourceName }: Resource, configs: readonly DescribedConfig[]): Result {
  return {
    errorCode: NONE,
    errorMessage: '', // Kafka sends '', although null is allowed.
    resourceType,
    resourceName,
    configs: configs.map(config => ({
      ...config,
      synonyms: request.includeSynonyms ? config.synonyms : [],
      documentation: request.includeDocumentation ? config.documentation : null,
    })),
  }
}

function refused({ resourceType, resourceName }: Resource, errorCode: number, message: string): Result {
  return { errorCode, errorMessage: message, resourceType, resourceName, configs: [] }
}
