// A member of a share group for tests. It looks for the leaders of its partitions, accepts all records, and goes on after every error.
import { sleep } from '../../../../src/env/env.ts'
import { FindCoordinator } from '../../../../src/protocol/api/10-find-coordinator.ts'
import { ShareGroupHeartbeat } from '../../../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareFetch } from '../../../../src/protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../../src/protocol/api/79-share-acknowledge.ts'
import { NONE } from '../../../../src/protocol/errors.ts'
import { CLIENT_PORT, hostOf, type TestCluster } from '../../../node/cluster/test-cluster.ts'
import { RawClient } from '../../../node/test-node.ts'

const ACCEPT = 1
const PAUSE_MS = 100

/** Configuration of three nodes on which share groups survive the loss of one. A record may be locked for as little as a second. */
export const THREE_NODES = {
  'offsets.topic.replication.factor': '3',
  'offsets.topic.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
  'min.insync.replicas': '2',
  'group.share.min.record.lock.duration.ms': '1000',
}

export interface ShareReaderOptions {
  readonly groupId: string
  readonly memberId: string
  readonly topic: string
  /** `name` is partition:offset. */
  readonly delivered: (name: string) => void
  readonly acknowledged: (name: string) => void
  /** The acknowledgement failed or got no answer. It may have been stored all the same. */
  readonly unsure?: (name: string) => void
}

export class ShareReader {
  readonly #cluster: TestCluster
  readonly #o: ShareReaderOptions
  #assigned: readonly number[] = []
  #memberEpoch = 0

  constructor(cluster: TestCluster, o: ShareReaderOptions) {
    this.#cluster = cluster
    this.#o = o
  }

  async run(isOver: () => boolean): Promise<void> {
    const heartbeats = this.#again(isOver, () => this.#beat())
    const fetches = this.#cluster.voters.map(id => this.#again(isOver, () => this.#readFrom(id, isOver)))
    await Promise.all([heartbeats, ...fetches])
  }

  async #again(isOver: () => boolean, step: () => Promise<void>): Promise<void> {
    while (!isOver()) {
      // Connections end when nodes do.
      await step().catch(() => {})
      await sleep(this.#cluster.clientEnv.clock, PAUSE_MS)
    }
  }

  #connect(id: number): Promise<RawClient> {
    return RawClient.connect(this.#cluster.clientEnv, CLIENT_PORT, hostOf(id))
  }

  async #beat(): Promise<void> {
    const { groupId, memberId, topic } = this.#o
    const any = await this.#connect(this.#cluster.nodes[0]!.broker.nodeId)
    const { coordinators } = await any.ask(FindCoordinator, 4, { key: '', keyType: 0, coordinatorKeys: [groupId] })
    any.close()
    if (coordinators[0]!.errorCode !== NONE) return
    const coordinator = await this.#connect(coordinators[0]!.nodeId)
    const memberEpoch = this.#memberEpoch
    const subscribedTopicNames = memberEpoch === 0 ? [topic] : null
    const answer = await coordinator.ask(ShareGroupHeartbeat, 1, { groupId, memberId, memberEpoch, subscribedTopicNames })
    coordinator.close()
    if (answer.errorCode === NONE) this.#memberEpoch = answer.memberEpoch
    else if (answer.errorCode !== undefined && memberEpoch > 0 && answer.errorCode > 24 && answer.errorCode !== 15) this.#memberEpoch = 0
    if (answer.assignment !== null) this.#assigned = answer.assignment.topicPartitions[0]?.partitions ?? []
  }

  /** Reads the assigned partitions that the node leads, until one of them moves. */
  async #readFrom(id: number, isOver: () => boolean): Promise<void> {
    const { groupId, memberId, topic } = this.#o
    const led = () => this.#assigned.filter(partition => this.#cluster.partition(topic, partition)?.leader === id)
    const partitions = led()
    if (partitions.length === 0) return
    const topicId = this.#cluster.nodes[0]!.broker.image.topics.get(topic)!.topicId
    const client = await this.#connect(id)
    const named = partitions.map(partitionIndex => ({ partitionIndex, acknowledgementBatches: [] }))
    const limits = { maxWaitMs: 200, minBytes: 1, maxRecords: 7, batchSize: 7, forgottenTopicsData: [] }
    for (let shareSessionEpoch = 0; !isOver() && led().join() === partitions.join();) {
      const topics = shareSessionEpoch === 0 ? [{ topicId, partitions: named }] : []
      const answer = await client.ask(ShareFetch, 2, { ...limits, groupId, memberId, shareSessionEpoch, topics })
      if (answer.errorCode !== NONE) break
      shareSessionEpoch++
      const found = answer.responses.flatMap(response => response.partitions).filter(({ acquiredRecords }) => acquiredRecords.length > 0)
      if (found.length === 0) continue
      const namesOf = ({ partitionIndex, acquiredRecords }: (typeof found)[number]) =>
        acquiredRecords.flatMap(({ firstOffset, lastOffset }) =>
          Array.from({ length: lastOffset - firstOffset + 1 }, (_, i) => `${partitionIndex}:${firstOffset + i}`),
        )
      for (const partition of found) namesOf(partition).forEach(this.#o.delivered)
      const accepted = found.map(({ partitionIndex, acquiredRecords }) => ({
        partitionIndex,
        acknowledgementBatches: acquiredRecords.map(({ firstOffset, lastOffset }) => ({
          firstOffset,
          lastOffset,
          acknowledgeTypes: [ACCEPT],
        })),
      }))
      const request = { groupId, memberId, shareSessionEpoch, topics: [{ topicId, partitions: accepted }] }
      const unsure = (partitions: typeof found) => void partitions.flatMap(namesOf).map(name => this.#o.unsure?.(name))
      const verdict = await client.ask(ShareAcknowledge, 2, request).catch(error => {
        unsure(found)
        throw error
      })
      if (verdict.errorCode !== NONE) break
      shareSessionEpoch++
      const stored = verdict.responses.flatMap(response => response.partitions).filter(({ errorCode }) => errorCode === NONE)
      unsure(found.filter(each => !stored.some(({ partitionIndex }) => partitionIndex === each.partitionIndex)))
      for (const { partitionIndex } of stored)
        namesOf(found.find(each => each.partitionIndex === partitionIndex)!).forEach(this.#o.acknowledged)
    }
    client.close()
  }
}
