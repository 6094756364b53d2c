// The fixture for share groups on one node: a topic, a group, and members that send raw requests.
import { IncrementalAlterConfigs } from '../../../../src/protocol/api/44-incremental-alter-configs.ts'
import { ShareGroupHeartbeat } from '../../../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareFetch } from '../../../../src/protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../../src/protocol/api/79-share-acknowledge.ts'
import { errorName, NONE } from '../../../../src/protocol/errors.ts'
import type { RequestIn } from '../../../../src/protocol/schema.ts'
import { batchOf, createTopic, produce, type RawClient, type Scene, withNode } from '../../../node/test-node.ts'
import { findCoordinator } from '../group-client.ts'

export const GROUP = 32
export const ACCEPT = 1
export const RELEASE = 2

/** A member of the group `g` with a connection and a share session of its own. */
export class Member {
  readonly memberId: string
  readonly client: RawClient
  readonly topicId: string
  #epoch = 0

  constructor(memberId: string, client: RawClient, topicId: string) {
    this.memberId = memberId
    this.client = client
    this.topicId = topicId
  }

  beat(memberEpoch: number, subscribedTopicNames: string[] | null = memberEpoch === 0 ? ['orders'] : null) {
    const { memberId } = this
    return this.client.ask(ShareGroupHeartbeat, 1, { groupId: 'g', memberId, memberEpoch, subscribedTopicNames })
  }

  /** @returns the acquired records: `0-2×1` */
  async fetch(o: Partial<RequestIn<typeof ShareFetch>> = {}): Promise<string> {
    const { groupId, memberId } = { groupId: 'g', memberId: this.memberId }
    const topics = this.#epoch === 0 ? [{ topicId: this.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }] : []
    const request = {
      groupId,
      memberId,
      shareSessionEpoch: this.#epoch,
      maxWaitMs: 500,
      minBytes: 1,
      maxRecords: 500,
      batchSize: 500,
      topics,
    }
    const answer = await this.client.ask(ShareFetch, 2, { forgottenTopicsData: [], ...request, ...o })
    if (answer.errorCode !== NONE) return errorName(answer.errorCode!)
    this.#epoch++
    const found = answer.responses.flatMap(({ partitions }) => partitions)
    return found
      .flatMap(({ errorCode, acquiredRecords }) =>
        errorCode === NONE ? acquiredRecords.map(it => `${it.firstOffset}-${it.lastOffset}×${it.deliveryCount}`) : [errorName(errorCode!)],
      )
      .join(' ')
  }

  async acknowledge(firstOffset: number, lastOffset: number, ...acknowledgeTypes: number[]): Promise<string> {
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [{ firstOffset, lastOffset, acknowledgeTypes }] }]
    const topics = [{ topicId: this.topicId, partitions }]
    const request = { groupId: 'g', memberId: this.memberId, shareSessionEpoch: this.#epoch, topics }
    const answer = await this.client.ask(ShareAcknowledge, 2, request)
    if (answer.errorCode !== NONE) return errorName(answer.errorCode!)
    this.#epoch++
    return errorName(answer.responses[0]!.partitions[0]!.errorCode!)
  }
}

interface Sharing {
  readonly scene: Scene
  readonly client: RawClient
  readonly topicId: string
  member(memberId: string): Promise<Member>
}

/** The topic `orders` has the given records, and the group `g` begins with the first one, or as `start` says. */
export function sharing(values: readonly string[], body: (o: Sharing) => Promise<void>, start = 'earliest'): Promise<void> {
  return withNode(async scene => {
    const client = await scene.connect()
    const { topicId } = await createTopic(client, 'orders')
    await findCoordinator(scene, client, 'g')
    const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: start }]
    await client.ask(IncrementalAlterConfigs, 1, { resources: [{ resourceType: GROUP, resourceName: 'g', configs }], validateOnly: false })
    for (const value of values) await produce(client, 'orders', batchOf(value))
    await body({ scene, client, topicId: topicId!, member: async memberId => new Member(memberId, await scene.connect(), topicId!) })
  })
}
