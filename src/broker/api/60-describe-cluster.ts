// DescribeCluster: the brokers, with the endpoint of the listener that the client uses. KIP-700, KIP-919, KIP-1073. Endpoint type 1 means
// brokers; type 2 means controllers, which only their own admin listeners describe.
// Only in Ottla: a client can ask which brokers were demoted for being slow, and which work of this broker has stalled.
import { isDemoted, type MetadataImage } from '../../metadata/image/image.ts'
import type { DemotionReport, ProgressReport } from '../../metrics/node-report.ts'
import { DescribeCluster } from '../../protocol/api/60-describe-cluster.ts'
import { MISMATCHED_ENDPOINT_TYPE, NONE, UNSUPPORTED_ENDPOINT_TYPE, UNSUPPORTED_VERSION } from '../../protocol/errors.ts'
import { authorizedClusterOperations, requireOnCluster } from '../authorization.ts'
import type { BrokerEndpoint } from '../broker.ts'
import { type AdminHandler, adminHandler, handler } from '../handler.ts'

const BROKERS = 1
const CONTROLLERS = 2
/** The level of metadata.version (3.7-IV0) from which Kafka describes its controllers. */
const FIRST_LEVEL_WITH_CONTROLLERS = 15

/** The controllers with an admin listener that can be reached now, and the id of the active one (-1: not known). */
export type FindControllers = () => Promise<{ readonly activeId: number; readonly endpoints: readonly BrokerEndpoint[] }>

export const describeCluster = handler(DescribeCluster, {
  async handle(broker, request, context) {
    const { listenerName } = context.connection
    if (request.endpointType !== BROKERS) return wrongEndpoint(request.endpointType, 'BROKER')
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
      progress: request.wantsProgress ? [permitted(await broker.progress(), topic => context.maySilently('DESCRIBE', 'TOPIC', topic))] : [],
    }
  },
  failed: (_request, { errorCode, errorMessage }) => refused(errorCode, errorMessage),
})

export function describeControllers(find: FindControllers): AdminHandler {
  return adminHandler(DescribeCluster, {
    async handle({ nodeId, clusterId, image }, request, context) {
      requireOnCluster(context, 'ALTER')
      if (request.endpointType !== CONTROLLERS) return wrongEndpoint(request.endpointType, 'CONTROLLER')
      if ((image.features.get('metadata.version') ?? FIRST_LEVEL_WITH_CONTROLLERS) < FIRST_LEVEL_WITH_CONTROLLERS)
        return refused(
          UNSUPPORTED_VERSION,
          `Admin requests to a controller need metadata.version ${FIRST_LEVEL_WITH_CONTROLLERS} or higher. Connect to a broker instead.`,
        )
      const { activeId, endpoints } = await find()
      return {
        errorCode: NONE,
        endpointType: CONTROLLERS,
        clusterId,
        // If clients cannot reach the active controller, this node names itself as the controller, and forwards their requests.
        controllerId: endpoints.some(each => each.nodeId === activeId) ? activeId : nodeId,
        brokers: endpoints.map(({ nodeId: brokerId, ...address }) => ({ brokerId, ...address })),
        clusterAuthorizedOperations: authorizedClusterOperations(context, request.includeClusterAuthorizedOperations),
      }
    },
    failed: (_request, { errorCode, errorMessage }) => refused(errorCode, errorMessage),
  })
}

/** Builds the error response for a wrong endpoint type. The mismatch message is the same as Kafka's. */
function wrongEndpoint(wantedType: number, own: 'BROKER' | 'CONTROLLER') {
  const wanted = { [BROKERS]: 'BROKER', [CONTROLLERS]: 'CONTROLLER' }[wantedType]
  if (wanted === undefined) return refused(UNSUPPORTED_ENDPOINT_TYPE, `Endpoint type ${wantedType} is not known.`)
  return refused(
    MISMATCHED_ENDPOINT_TYPE,
    `The request was sent to an endpoint of type ${own}, but we wanted an endpoint of type ${wanted}`,
  )
}

function demotionsIn({ brokers }: MetadataImage): DemotionReport[] {
  return [...brokers.values()].filter(isDemoted).map(({ brokerId: nodeId, demotion }) => {
    const { reason, waitMs, peersWaitMs, count, atMs } = demotion!
    return { nodeId, reason: reason!, waitMs: Math.round(waitMs), peersWaitMs: Math.round(peersWaitMs), count, demotedAt: Math.round(atMs) }
  })
}

function permitted(progress: ProgressReport, mayDescribe: (topic: string) => boolean): ProgressReport {
  const stalls = progress.stalls.map(stall => {
    const partitions = stall.partitions.filter(({ topic }) => mayDescribe(topic))
    return partitions.length === stall.partitions.length ? stall : { ...stall, partitions, partitionCount: partitions.length }
  })
  return { ...progress, stalls }
}

function refused(errorCode: number, errorMessage: string) {
  return { errorCode, errorMessage, clusterId: '', brokers: [] }
}
