// Kafka's tests look into the objects of their brokers. The shim's stand-ins get the same facts here, from the state of the node itself.
import { topicResource } from '../../../src/metadata/image/image.ts'
import type { Node } from '../../../src/node/node.ts'
import type { Acl } from '../../../src/security/acl/acl.ts'

export const VIEWS = {
  quorum: ({ quorum: { isLeader, leaderId, epoch, logEndOffset }, image }) => ({
    isLeader,
    leaderId,
    epoch,
    logEndOffset,
    appliedEndOffset: image.offset,
  }),
  topic: ({ image }, name: string) => image.topics.get(name),
  topicIds: ({ image }) => Object.fromEntries([...image.topics].map(([name, { topicId }]) => [name, topicId])),
  topicConfig: ({ image }, name: string) => Object.fromEntries(image.configs.get(topicResource(name)) ?? []),
  liveBrokers: ({ image }) => [...image.brokers.values()].filter(({ fenced }) => !fenced).map(({ brokerId }) => brokerId),
  endpoints: ({ broker }, listener: string) => broker.liveEndpoints(listener),
  hasConsumerProtocol: ({ broker, image }) =>
    image.features.has('group.version') && broker.config['group.coordinator.rebalance.protocols'].includes('consumer'),
  acls: ({ image }) => [...image.acls.values()],

  replica({ broker }, at: { topic: string; partition: number }) {
    const replica = broker.replicas.all().find(({ topic, partition }) => topic === at.topic && partition === at.partition)
    if (replica === undefined) return undefined
    const { leader, leaderEpoch, highWatermark, lastStableOffset } = replica
    const { logStartOffset, logEndOffset, sizeBytes: size, folderName, segments } = replica.log
    const log = { logStartOffset, logEndOffset, size, folderName, segmentCount: segments.length }
    return { isLeader: leader !== undefined, leaderEpoch, highWatermark, lastStableOffset, ...log }
  },

  async createAcl({ broker }, acl: Acl) {
    const creations = [{ ...acl, resourcePatternType: acl.patternType }]
    requireSuccess((await broker.afterApplied(broker.controller.createAcls({ creations }))).results)
  },

  async deleteAcl({ broker }, acl: Acl) {
    const filter = {
      resourceTypeFilter: acl.resourceType,
      resourceNameFilter: acl.resourceName,
      patternTypeFilter: acl.patternType,
      principalFilter: acl.principal,
      hostFilter: acl.host,
      operation: acl.operation,
      permissionType: acl.permissionType,
    }
    requireSuccess((await broker.afterApplied(broker.controller.deleteAcls({ filters: [filter] }))).filterResults)
  },
} satisfies Record<string, (node: Node, argument: never) => unknown>

function requireSuccess(results: readonly { readonly errorCode?: number | undefined }[]): void {
  if (results.some(({ errorCode }) => errorCode)) throw new Error(`the controller has refused: ${JSON.stringify(results)}`)
}
