// ListConfigResources: the resources that DescribeConfigs can describe. KIP-714, KIP-1142;
// kafka.server.KafkaApis.handleListConfigResources.
import { BROKER_LOGGER_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE } from '../../metadata/decide/configs.ts'
import { groupOfResource } from '../../metadata/image/image.ts'
import { ListConfigResources } from '../../protocol/api/74-list-config-resources.ts'
import { NONE, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'

const CLIENT_METRICS = 16

export const listConfigResources = handler(ListConfigResources, {
  handle(broker, { resourceTypes }, context) {
    requireOnCluster(context, 'DESCRIBE_CONFIGS')
    const { version, connection } = context
    const brokers = broker.liveEndpoints(connection.listenerName).map(({ nodeId }) => String(nodeId))
    // Ottla has no client metrics subscriptions (KIP-714), so their list is always empty.
    const names = new Map<number, readonly string[]>([[CLIENT_METRICS, []]])
    if (version > 0) {
      names.set(TOPIC_RESOURCE, [...broker.image.topics.keys()])
      names.set(BROKER_RESOURCE, brokers)
      names.set(BROKER_LOGGER_RESOURCE, brokers)
      names.set(
        GROUP_RESOURCE,
        [...broker.image.configs.keys()].flatMap(resource => groupOfResource(resource) ?? []),
      )
    }
    if (resourceTypes.some(type => !names.has(type))) return { errorCode: UNSUPPORTED_VERSION, configResources: [] }
    const requested = resourceTypes.length === 0 ? [...names.keys()] : [...new Set(resourceTypes)]
    const configResources = requested.flatMap(resourceType =>
      names.get(resourceType)!.map(resourceName => ({ resourceName, resourceType })),
    )
    return { errorCode: NONE, configResources }
  },
  failed: (_request, { errorCode }) => ({ errorCode, configResources: [] }),
})
