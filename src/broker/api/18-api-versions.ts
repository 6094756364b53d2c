// ApiVersions: the APIs and versions that this broker serves. KIP-35, KIP-511, KIP-584, KIP-1242.
// - an unknown version gets a v0 response with UNSUPPORTED_VERSION, so that a newer client learns which version to use. The dispatcher does
//   this, because the body cannot be parsed
// - the response header is always v0 (src/protocol/message.ts)
// - supported features with minimum 0 are left out below v4: older Java clients cannot parse them (KAFKA-17011)
// - v5: a client can name the cluster and the broker that it expects (both or neither). If its connection has reached another one, the
//   response is REBOOTSTRAP_REQUIRED. A client that still has to log in is not checked, as in Kafka
import { ApiVersions } from '../../protocol/api/18-api-versions.ts'
import { INVALID_REQUEST, NONE, REBOOTSTRAP_REQUIRED, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { ADVERTISED, type AdvertisedApi, advertisedApis } from '../advertised.ts'
import type { AdminNode } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

const NO_NODE = -1
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/

export const apiVersions = handler(ApiVersions, {
  handle(broker, request, context) {
    const apiKeys = advertisedApis({
      allowsConsumerProtocol: broker.groups.allowsConsumerProtocol,
      allowsShareGroups: broker.shares !== undefined,
      allowsStreamsGroups: broker.groups.allowsStreamsGroups,
      allowsUnstable: broker.config['unstable.api.versions.enable'],
    })
    return describeApis(broker, request, context, apiKeys)
  },
  failed: (_request, { errorCode }) => ({ errorCode, apiKeys: [] }),
})

export function describeApis(
  broker: AdminNode,
  request: RequestOf<typeof ApiVersions>,
  { session, version }: RequestContext,
  apiKeys: readonly AdvertisedApi[],
): ResponseOf<typeof ApiVersions> {
  const { clientSoftwareName: name, clientSoftwareVersion, clusterId, nodeId } = request
  if ((clusterId === null) !== (nodeId === NO_NODE)) return { errorCode: INVALID_REQUEST, apiKeys: [] }
  if (version >= 3) {
    if (!(SOFTWARE.test(name) && SOFTWARE.test(clientSoftwareVersion))) return { errorCode: INVALID_REQUEST, apiKeys: [] }
    session.software = { name, version: clientSoftwareVersion }
  }
  const awaitsLogin = session.login !== undefined && session.login.session === undefined
  const isMeant = clusterId === null || (clusterId === broker.clusterId && nodeId === broker.nodeId)
  if (!isMeant && !awaitsLogin) return { errorCode: REBOOTSTRAP_REQUIRED, apiKeys: [] }
  return {
    errorCode: NONE,
    apiKeys,
    supportedFeatures: broker.supportedFeatures.filter(({ minVersion }) => version >= 4 || minVersion > 0),
    finalizedFeaturesEpoch: broker.image.offset,
    finalizedFeatures: [...broker.image.features].map(([name, level]) => ({ name, maxVersionLevel: level, minVersionLevel: level })),
  }
}

/** The response to a version that is not served. It is sent as v0. */
export function unsupportedApiVersions(): ResponseOf<typeof ApiVersions> {
  return { errorCode: UNSUPPORTED_VERSION, apiKeys: ADVERTISED.filter(({ apiKey }) => apiKey === ApiVersions.key) }
}
