// DescribeCluster: the brokers, with the endpoint of the listener that the client uses. KIP-700, KIP-919, KIP-1073. Endpoint type 1 means
// brokers; type 2 means controllers, which clients cannot reach through a broker's listener.
// Only in Ottla: a client can ask for the demoted brokers.
import { isDemoted, type MetadataImage } from '../../metadata/image/image.ts'
import type { DemotionReport } from '../../metrics/node-report.ts'
import { DescribeCluster } from '../../protocol/api/60-describe-cluster.ts'
import { MISMATCHED_ENDPOINT_TYPE, NONE, UNSUPPORTED_ENDPOINT_TYPE } from '../../protocol/errors.ts'
import { authorizedClusterOperations } from '../authorization.ts'
import { handler } from '../handler.ts'

const BROKERS = 1
const CONTROLLERS = 2

export const describeCluster = handler(DescribeCluster, {
  answer(broker, request, context) {
    const { listenerName } = context.connection
    if (request.endpointType === CONTROLLERS) {
      return refused(MISMATCHED_ENDPOINT_TYPE, 'This listener serves brokers; controllers are described elsewhere.')
    }
    if (request.endpointType !== BROKERS) {
      return refused(UNSUPPORTED_ENDPOINT_TYPE, `Endpoint type ${request.endpointType} is not known.`)
    }
    const brokers = broker
      .liveEndpoints(listenerName)
      .map(({ nodeId, host, port, rack }) => ({ brokerId: nodeId, host, port, rack, isFenced: false }))
    if (request.includeFencedBrokers) {
      for (const { brokerId, fenced, rack } of broker.image.brokers.values()) {
        const endpoint = fenced ? broker.endpointOf(brokerId, listenerName) : undefined
        if (endpoint !== undefined) brokers.push({ brokerId, host: endpoint.host, port: endpoint.port, rack, isFenced: true })
      }
    }
    return {
      errorCode: NONE,
      endpointType: BROKERS,
      clusterId: broker.clusterId,
      controllerId: broker.nodeId,
      brokers,
      clusterAuthorizedOperations: authorizedClusterOperations(context, request.includeClusterAuthorizedOperations),
      demotions: request.wantsDemotions ? demotionsIn(broker.image) : [],
    }
  },
  failed: (_request, { errorCode, errorMessage }) => refused(errorCode, errorMessage),
})

function demotionsIn({ brokers }: MetadataImage): DemotionReport[] {
  return [...brokers.values()].filter(isDemoted).map(({ brokerId: nodeId, demotion }) => {
    const { reason, waitMs, peersWaitMs, count, atMs } = demotion!
    return { nodeId, reason: reason!, waitMs: Math.round(waitMs), peersWaitMs: Math.round(peersWaitMs), count, demotedAt: Math.round(atMs) }
  })
}

function refused(errorCode: number, errorMessage: string) {
  return { errorCode, errorMessage, clusterId: '', brokers: [] }
}
