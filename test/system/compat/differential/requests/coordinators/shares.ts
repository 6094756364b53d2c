// Share groups. Epochs of members and groups are not compared: Kafka raises them more often, because a member gets its partitions later.
// Kafka does not answer a question about the offsets of a partition that does not exist.
import { Produce } from '../../../../../../src/protocol/api/00-produce.ts'
import { FindCoordinator } from '../../../../../../src/protocol/api/10-find-coordinator.ts'
import { ListGroups } from '../../../../../../src/protocol/api/16-list-groups.ts'
import { DeleteGroups } from '../../../../../../src/protocol/api/42-delete-groups.ts'
import { IncrementalAlterConfigs } from '../../../../../../src/protocol/api/44-incremental-alter-configs.ts'
import { ConsumerGroupDescribe } from '../../../../../../src/protocol/api/69-consumer-group-describe.ts'
import { ShareGroupHeartbeat } from '../../../../../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareGroupDescribe } from '../../../../../../src/protocol/api/77-share-group-describe.ts'
import { ShareFetch } from '../../../../../../src/protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../../../../src/protocol/api/79-share-acknowledge.ts'
import { DescribeShareGroupOffsets } from '../../../../../../src/protocol/api/90-describe-share-group-offsets.ts'
import { AlterShareGroupOffsets } from '../../../../../../src/protocol/api/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsets } from '../../../../../../src/protocol/api/92-delete-share-group-offsets.ts'
import type { RequestIn } from '../../../../../../src/protocol/schema.ts'
import { batchOf } from '../../batches.ts'
import type { Peer } from '../../peer.ts'
import { scenario } from '../../scenario.ts'

const GROUP_RESOURCE = 32
const [GAP, ACCEPT, RELEASE, REJECT, RENEW] = [0, 1, 2, 3, 4]

type Fetching = Partial<RequestIn<typeof ShareFetch>>

/** A member with a connection of its own. */
class ShareMember {
  readonly peer: Peer
  readonly groupId: string
  readonly memberId: string
  readonly topicId: string
  readonly version: number
  epoch = 0

  constructor(peer: Peer, o: { groupId: string; memberId: string; topicId: string; version: number }) {
    this.peer = peer
    this.groupId = o.groupId
    this.memberId = o.memberId
    this.topicId = o.topicId
    this.version = o.version
  }

  #name(step: string): string {
    return `${this.groupId}: ${this.memberId} ${step}`
  }

  async beat(step: string, memberEpoch: number, o: Partial<RequestIn<typeof ShareGroupHeartbeat>> = {}): Promise<void> {
    const { groupId, memberId } = this
    const answer = await this.peer.quietly(ShareGroupHeartbeat, 1, { groupId, memberId, memberEpoch, subscribedTopicNames: null, ...o })
    this.peer.record(this.#name(step), answer && { ...answer, memberEpoch: Math.sign(answer.memberEpoch), assignment: undefined })
  }

  /** Joins, and waits for the partitions. */
  async join(topic: string): Promise<void> {
    await this.beat('joins', 0, { subscribedTopicNames: [topic] })
    await this.peer.eventually(`${this.memberId} has partitions`, async () => {
      const { groupId, memberId } = this
      const body = { groupId, memberId, memberEpoch: 0, subscribedTopicNames: [topic] }
      const answer = await this.peer.quietly(ShareGroupHeartbeat, 1, body)
      return (answer?.assignment?.topicPartitions.length ?? 0) > 0
    })
  }

  async fetch(step: string, o: Fetching = {}): Promise<void> {
    const { groupId, memberId, topicId } = this
    const topics = this.epoch === 0 ? [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }] : []
    const limits = { maxWaitMs: 3000, minBytes: 1, maxRecords: 500, batchSize: 500, forgottenTopicsData: [] }
    const body = { groupId, memberId, shareSessionEpoch: this.epoch, ...limits, topics, ...o }
    const answer = await this.peer.ask(this.#name(step), ShareFetch, this.version, body)
    if (answer?.errorCode === 0 && body.shareSessionEpoch >= 0) this.epoch++
  }

  async acknowledge(
    step: string,
    ranges: readonly (readonly number[])[],
    o: Partial<RequestIn<typeof ShareAcknowledge>> = {},
  ): Promise<void> {
    const { groupId, memberId, topicId } = this
    const acknowledgementBatches = ranges.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
      firstOffset: firstOffset!,
      lastOffset: lastOffset!,
      acknowledgeTypes,
    }))
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
    const body = { groupId, memberId, shareSessionEpoch: this.epoch, topics, ...o }
    const answer = await this.peer.ask(this.#name(step), ShareAcknowledge, this.version, body)
    if (answer?.errorCode === 0 && body.shareSessionEpoch >= 0) this.epoch++
  }
}

async function look(peer: Peer, groupId: string, when: string): Promise<void> {
  const listed = await peer.quietly(ListGroups, 5, { typesFilter: ['share'] })
  peer.record(
    `${groupId} ${when}: listed`,
    listed!.groups.filter(each => each.groupId === groupId),
  )
  const described = await peer.quietly(ShareGroupDescribe, 1, { groupIds: [groupId], includeAuthorizedOperations: true })
  const groups = described!.groups.map(group => ({
    ...group,
    groupEpoch: Math.sign(group.groupEpoch),
    assignmentEpoch: Math.sign(group.assignmentEpoch),
    members: group.members
      .map(member => ({ ...member, memberEpoch: Math.sign(member.memberEpoch) }))
      .sort((one, other) => (one.memberId < other.memberId ? -1 : 1)),
  }))
  peer.record(`${groupId} ${when}: described`, groups)
  await peer.ask(`${groupId} ${when}: described as a consumer group`, ConsumerGroupDescribe, 1, {
    groupIds: [groupId],
    includeAuthorizedOperations: false,
  })
  for (const topics of [null, [{ topicName: 'stock', partitions: [0] }], [{ topicName: 'nowhere', partitions: [0] }]]) {
    const offsets = await peer.quietly(DescribeShareGroupOffsets, 1, { groups: [{ groupId, topics }] })
    const step = `${groupId} ${when}: offsets of ${topics?.[0]?.topicName ?? 'all'}`
    peer.record(
      step,
      JSON.parse(JSON.stringify(offsets), (key, value) => (key === 'leaderEpoch' ? undefined : value)),
    )
  }
}

const shares = scenario('share groups', async peer => {
  await peer.eventually('there is a coordinator', async () => {
    const answer = await peer.quietly(FindCoordinator, 4, { keyType: 0, coordinatorKeys: ['any'] })
    return answer!.coordinators[0]!.errorCode === 0
  })
  const topicId = await peer.assignableTopic('stock')
  for (let i = 0; i < 4; i++) {
    const partitionData = [{ index: 0, records: batchOf(peer.baseTimeMs, ['a', 'b', 'c', 'd', 'e']) }]
    await peer.quietly(Produce, 9, { acks: -1, timeoutMs: 1000, topicData: [{ name: 'stock', partitionData }] })
  }
  for (const version of peer.versions(ShareFetch)) {
    const groupId = `sharers-${version}`
    const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }]
    await peer.quietly(IncrementalAlterConfigs, 1, {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configs }],
      validateOnly: false,
    })
    await look(peer, groupId, 'before')
    const [a, b] = ['a', 'b'].map(memberId => new ShareMember(peer.beside(), { groupId, memberId, topicId, version })) as [
      ShareMember,
      ShareMember,
    ]
    await a.beat('beats too early', 3)
    await a.beat('leaves too early', -1)
    await a.acknowledge('acknowledges without a session', [[0, 0, ACCEPT]], { shareSessionEpoch: 1 })
    await a.acknowledge('opens a session by an acknowledgement', [[0, 0, ACCEPT]])
    await a.fetch('fetches in no session', { shareSessionEpoch: 1 })
    await a.join('stock')
    await b.join('stock')
    await look(peer, groupId, 'with two members')
    await a.fetch('gets two records, or their batch', { maxRecords: 2 })
    await b.fetch('gets seven, or two batches', { maxRecords: 7 })
    await b.acknowledge('acknowledges records of a', [[0, 4, ACCEPT]])
    await a.acknowledge('accepts, releases and rejects', [
      [0, 1, ACCEPT],
      [2, 4, RELEASE, REJECT, RELEASE],
    ])
    await b.fetch('gets what a has released')
    await look(peer, groupId, 'half done')
    await a.acknowledge('acknowledges twice', [[2, 3, ACCEPT]])
    await a.acknowledge('acknowledges beyond the end', [[100, 101, ACCEPT]])
    await b.acknowledge('acknowledges from its records to beyond the end', [[19, 30, ACCEPT]])
    await b.acknowledge('acknowledges backwards', [[9, 8, ACCEPT]])
    await b.acknowledge('has too few types', [[5, 9, ACCEPT, ACCEPT]])
    await b.acknowledge('has no types', [[5, 9]])
    await b.acknowledge('has an unknown type', [[5, 9, 7]])
    await b.acknowledge('overlaps', [[5, 9, ACCEPT], [7, 12, ACCEPT]]) // biome-ignore format: pairs
    await b.acknowledge('reports gaps', [[5, 6, GAP]])
    await b.acknowledge('renews without saying so', [[7, 7, RENEW]])
    if (version >= 2) {
      await b.acknowledge('renews', [[7, 7, RENEW]], { isRenewAck: true })
      await b.fetch('renews with a fetch that wants records', { isRenewAck: true })
      await b.fetch('renews with a fetch', { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 })
    }
    await b.fetch('forgets the partition', { maxWaitMs: 0, forgottenTopicsData: [{ topicId, partitions: [0] }] })
    await b.fetch('has a session without partitions', { maxWaitMs: 0 })
    await b.fetch('has a wrong epoch', { shareSessionEpoch: 77 })
    await b.fetch('closes its session', { shareSessionEpoch: -1 })
    await b.fetch('closes it twice', { shareSessionEpoch: -1 })
    await a.fetch('gets the rest', { maxWaitMs: 3000 })
    await a.fetch('gets nothing more', { maxWaitMs: 0 })
    await peer.ask(`${groupId} in use is deleted`, DeleteGroups, 2, { groupsNames: [groupId] })
    const reset = (partitionIndex: number, topicName = 'stock') => ({
      groupId,
      topics: [{ topicName, partitions: [{ partitionIndex, startOffset: 3 }] }],
    })
    await peer.ask(`${groupId} in use is reset`, AlterShareGroupOffsets, 0, reset(0))
    await peer.ask(`${groupId} in use forgets`, DeleteShareGroupOffsets, 0, { groupId, topics: [{ topicName: 'stock' }] })
    await a.acknowledge('closes its session by an acknowledgement', [], { shareSessionEpoch: -1, topics: [] })
    await a.beat('leaves', -1)
    await a.beat('leaves twice', -1)
    await b.beat('leaves', -1)
    await look(peer, groupId, 'without members')
    await peer.ask(`${groupId} is reset`, AlterShareGroupOffsets, 0, reset(0))
    await peer.ask(`${groupId} is reset for an unknown partition`, AlterShareGroupOffsets, 0, reset(9))
    await peer.ask(`${groupId} is reset for an unknown topic`, AlterShareGroupOffsets, 0, reset(0, 'nowhere'))
    await look(peer, groupId, 'after its reset')
    await peer.ask(`${groupId} forgets an unknown topic`, DeleteShareGroupOffsets, 0, { groupId, topics: [{ topicName: 'nowhere' }] })
    await peer.ask(`${groupId} forgets`, DeleteShareGroupOffsets, 0, { groupId, topics: [{ topicName: 'stock' }] })
    await look(peer, groupId, 'without memory')
    await peer.ask(`${groupId} is deleted`, DeleteGroups, 2, { groupsNames: [groupId] })
    await look(peer, groupId, 'after its end')
    await peer.ask(`${groupId} is forgotten by nobody`, DeleteShareGroupOffsets, 0, { groupId, topics: [{ topicName: 'stock' }] })
    const odd: Readonly<Record<string, Fetching>> = {
      'no group': { groupId: null },
      'no member': { memberId: null },
      'an empty member': { memberId: '' },
      'a long member': { memberId: 'm'.repeat(37) },
      'acknowledges at once': {
        topics: [
          {
            topicId,
            partitions: [{ partitionIndex: 0, acknowledgementBatches: [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }] }],
          },
        ],
      },
      'no partitions': { topics: [] },
      'an unknown partition': { topics: [{ topicId, partitions: [{ partitionIndex: 9, acknowledgementBatches: [] }] }], maxWaitMs: 100 },
      'an unknown topic': {
        topics: [{ topicId: '8AAAAAAAQACAAAAAAAAAAQ', partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
        maxWaitMs: 100,
      },
    }
    for (const [step, o] of Object.entries(odd))
      await new ShareMember(peer.beside(), { groupId: `odd-${version}`, memberId: 'm', topicId, version }).fetch(`odd: ${step}`, o)
  }
  const odd: Readonly<Record<string, Partial<RequestIn<typeof ShareGroupHeartbeat>>>> = {
    'no group': { groupId: '' },
    'no member': { memberId: '' },
    'no topics': { subscribedTopicNames: null },
    'an empty list of topics': { subscribedTopicNames: [] },
    'an empty rack': { rackId: '' },
    'an epoch of -2': { memberEpoch: -2 },
  }
  for (const [step, o] of Object.entries(odd))
    await new ShareMember(peer, { groupId: 'odd', memberId: 'm', topicId, version: 1 }).beat(`odd: ${step}`, 0, {
      subscribedTopicNames: ['stock'],
      ...o,
    })
})

export const SHARES = [shares]
