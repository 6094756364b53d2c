// Streams groups: members, topologies that fit the topics and others, tasks, and committed offsets. Groups whose internal topics are
// missing are only compared once they have them, because Kafka creates them after its first answer.
import { OffsetCommit } from '../../../../../../src/protocol/api/08-offset-commit.ts'
import { OffsetFetch } from '../../../../../../src/protocol/api/09-offset-fetch.ts'
import { JoinGroup } from '../../../../../../src/protocol/api/11-join-group.ts'
import { Heartbeat } from '../../../../../../src/protocol/api/12-heartbeat.ts'
import { DescribeGroups } from '../../../../../../src/protocol/api/15-describe-groups.ts'
import { ListGroups } from '../../../../../../src/protocol/api/16-list-groups.ts'
import { DeleteGroups } from '../../../../../../src/protocol/api/42-delete-groups.ts'
import { OffsetDelete } from '../../../../../../src/protocol/api/47-offset-delete.ts'
import { ConsumerGroupHeartbeat } from '../../../../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribe } from '../../../../../../src/protocol/api/69-consumer-group-describe.ts'
import { ShareGroupHeartbeat } from '../../../../../../src/protocol/api/76-share-group-heartbeat.ts'
import { StreamsGroupHeartbeat } from '../../../../../../src/protocol/api/88-streams-group-heartbeat.ts'
import { StreamsGroupDescribe } from '../../../../../../src/protocol/api/89-streams-group-describe.ts'
import type { Api, RequestIn } from '../../../../../../src/protocol/schema.ts'
import { topologyOf } from '../../../../../coordinators/group/streams/topology-of.ts'
import type { Peer } from '../../peer.ts'
import { scenario } from '../../scenario.ts'
import { coordinator } from './groups.ts'

type Beat = Partial<RequestIn<typeof StreamsGroupHeartbeat>>

/** The newest version that both brokers know. */
const newest = (peer: Peer, api: Api) => Math.max(...peer.versions(api))

const NO_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [] }

class Application {
  readonly peer: Peer
  readonly groupId: string
  readonly topology: string

  constructor(peer: Peer, groupId: string, topology: string) {
    this.peer = peer
    this.groupId = groupId
    this.topology = topology
  }

  /** The wording of a status is not compared. */
  async beat(step: string, memberId: string, memberEpoch: number, o: Beat = {}) {
    const answer = await this.#send(memberId, memberEpoch, o)
    const status = answer?.status?.map(({ statusCode }) => statusCode)
    this.peer.record(`${this.groupId}: ${memberId} ${step}`, answer && { ...answer, status })
    return answer
  }

  join(step: string, memberId: string, o: Beat = {}) {
    return this.beat(step, memberId, 0, this.joining(memberId, o))
  }

  joining(memberId: string, o: Beat = {}): Beat {
    return {
      topology: topologyOf(this.topology),
      rebalanceTimeoutMs: 60_000,
      processId: `process of ${memberId}`,
      clientTags: [],
      ...NO_TASKS,
      ...o,
    }
  }

  /** Joins until there are tasks. */
  async joinQuietly(memberId: string): Promise<void> {
    await this.peer.eventually(`${memberId} has tasks`, async () => {
      const answer = await this.#send(memberId, 0, this.joining(memberId))
      return (answer?.activeTasks?.length ?? 0) > 0
    })
  }

  #send(memberId: string, memberEpoch: number, o: Beat) {
    return this.peer.quietly(StreamsGroupHeartbeat, newest(this.peer, StreamsGroupHeartbeat), {
      groupId: this.groupId,
      memberId,
      memberEpoch,
      endpointInformationEpoch: 0,
      topology: null,
      activeTasks: null,
      standbyTasks: null,
      warmupTasks: null,
      userEndpoint: null,
      clientTags: null,
      taskOffsets: null,
      taskEndOffsets: null,
      ...o,
    })
  }

  async look(when: string): Promise<void> {
    const { peer, groupId } = this
    const listed = await peer.quietly(ListGroups, 5, { typesFilter: ['streams'] })
    peer.record(
      `${groupId} ${when}: listed`,
      listed!.groups.filter(each => each.groupId === groupId),
    )
    const described = await peer.quietly(StreamsGroupDescribe, newest(peer, StreamsGroupDescribe), {
      groupIds: [groupId],
      includeAuthorizedOperations: true,
      includeTopologyDescription: true,
    })
    const byId = <T extends { readonly memberId: string }>(members: readonly T[]) =>
      [...members].sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
    peer.record(
      `${groupId} ${when}: described`,
      described!.groups.map(group => ({ ...group, members: byId(group.members) })),
    )
    const groupIds = { groupIds: [groupId], includeAuthorizedOperations: false }
    await peer.ask(`${groupId} ${when}: described as a consumer group`, ConsumerGroupDescribe, 1, groupIds)
    await peer.ask(`${groupId} ${when}: described as a classic group`, DescribeGroups, 6, {
      groups: [groupId],
      includeAuthorizedOperations: false,
    })
  }

  async commit(step: string, memberId: string, memberEpoch: number, topic = 'lines', partitionIndex = 0): Promise<void> {
    const partitions = [{ partitionIndex, committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: '' }]
    const topics = [{ name: topic, partitions }]
    const { groupId } = this
    await this.peer.ask(`${groupId}: ${memberId} commits ${step}`, OffsetCommit, 9, {
      groupId,
      memberId,
      generationIdOrMemberEpoch: memberEpoch,
      topics,
    })
  }

  async fetch(step: string, memberId: string | null, memberEpoch: number): Promise<void> {
    const groups = [{ groupId: this.groupId, memberId, memberEpoch, topics: null }]
    await this.peer.ask(`${this.groupId}: fetches offsets ${step}`, OffsetFetch, 9, { groups })
  }
}

const CONSUMER = {
  memberId: 'c',
  memberEpoch: 0,
  rebalanceTimeoutMs: 60_000,
  subscribedTopicNames: ['lines'],
  subscribedTopicRegex: null,
  topicPartitions: [],
}

const streams = scenario('streams groups', async peer => {
  await peer.assignableTopic('lines', { partitions: 2 })
  await peer.assignableTopic('more-lines', { partitions: 3 })
  const one = new Application(peer, 'one', '0: lines')
  await coordinator(peer)
  await one.look('before')
  await one.beat('beats too early', 'a', 3)
  await one.beat('leaves too early', 'a', -1)
  await one.join('joins', 'a')
  await one.join('joins again', 'a')
  await one.look('with a member')
  await one.beat('beats', 'a', 2)
  await one.beat('names its tasks', 'a', 2, { ...NO_TASKS, activeTasks: [{ subtopologyId: '0', partitions: [0, 1] }] })
  await one.beat('is ahead', 'a', 9)
  await one.beat('is behind', 'a', 1)
  await one.join('joins with another topology', 'b', { topology: topologyOf('0: more-lines') })
  await one.join('joins', 'b', { clientTags: [{ key: 'zone', value: 'x' }], rackId: 'r', userEndpoint: { host: 'h', port: 9 } })
  await one.look('with two members')
  await one.beat('learns of b', 'a', 2)
  await one.look('while a task moves')
  await one.commit('too early', 'b', 3, 'lines', 1)
  await one.beat('gives up a task', 'a', 2, { ...NO_TASKS, activeTasks: [{ subtopologyId: '0', partitions: [0] }] })
  await one.beat('gets a task', 'b', 3)
  await one.beat('has lost the answer with its task', 'b', 3, NO_TASKS)
  await one.beat('names a task that does not exist', 'b', 3, { ...NO_TASKS, activeTasks: [{ subtopologyId: '0', partitions: [1, 7] }] })
  await one.beat('knows all places', 'a', 3, { endpointInformationEpoch: 1 })
  await one.look('with a task each')
  await one.commit('its offset', 'a', 3)
  await one.commit('with its last epoch', 'a', 2)
  await one.commit('with an old epoch', 'a', 1)
  await one.commit('with a new epoch', 'a', 7)
  await one.commit('for another task', 'a', 2, 'lines', 1)
  await one.commit('for another topic', 'a', 2, 'more-lines', 1)
  await one.commit('as nobody', '', -1)
  await one.commit('as a stranger', 'x', 3)
  await one.fetch('as a member', 'a', 3)
  await one.fetch('with an old epoch', 'a', 2)
  await one.fetch('as a stranger', 'x', 3)
  await one.fetch('as an administrator', null, -1)
  const join = { groupId: 'one', sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000, memberId: '', protocolType: 'consumer' }
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
  await peer.ask('one: a classic member joins', JoinGroup, 9, { ...join, protocols })
  await peer.ask('one: a classic member beats', Heartbeat, 4, { groupId: 'one', generationId: 3, memberId: 'a' })
  await peer.ask('one: a consumer joins', ConsumerGroupHeartbeat, 1, { groupId: 'one', ...CONSUMER })
  const shareMember = { groupId: 'one', memberId: 's', memberEpoch: 0, subscribedTopicNames: ['lines'] }
  await peer.ask('one: a share consumer joins', ShareGroupHeartbeat, 1, shareMember)
  const forgotten = { groupId: 'one', topics: [{ name: 'lines', partitions: [{ partitionIndex: 0 }] }] }
  await peer.ask('one: its offsets are deleted', OffsetDelete, 0, forgotten)
  await peer.ask('one: it is deleted while in use', DeleteGroups, 2, { groupsNames: ['one'] })
  await one.beat('wants all to stop', 'a', 3, { shutdownApplication: true })
  await one.beat('is told to stop', 'b', 3)
  await one.beat('leaves', 'a', -1)
  await one.beat('leaves twice', 'a', -1)
  await one.beat('leaves', 'b', -1)
  await one.look('without members')
  await peer.ask('one: its offsets are deleted at last', OffsetDelete, 0, forgotten)
  await peer.ask('one: it is deleted', DeleteGroups, 2, { groupsNames: ['one'] })
  await one.look('after its end')

  await peer.ask('other: a consumer joins', ConsumerGroupHeartbeat, 1, { groupId: 'other', ...CONSUMER })
  const other = new Application(peer, 'other', '0: lines')
  await other.join('joins a consumer group', 'a')
  await other.look('as a consumer group')

  const troubles = {
    'missing-source': '0: lines nowhere | store',
    'unequal-sources': '0: lines + more-lines',
    'unequal-repartition': '0: lines -> r(3)\n1: r + lines',
    loop: '0: r2 -> r1\n1: r1 -> r2',
  }
  for (const [groupId, topology] of Object.entries(troubles)) {
    const application = new Application(peer, groupId, topology)
    await application.join('joins', 'a')
    await application.beat('beats', 'a', 2)
    await application.look('in trouble')
  }

  const sizes = new Application(peer, 'sizes', '0: lines -> r2(2) r3(3)\n1: r2 + r2\n2: r3 + r3')
  await sizes.join('joins with repartition topics of two sizes', 'a')

  const chain = new Application(
    peer,
    'chain',
    '0: lines more-lines -> chain-r\n1: chain-r | chain-s chain-t'.replaceAll('chain-', 'chain_'),
  )
  await chain.joinQuietly('a')
  await chain.look('with its topics')

  const odd = new Application(peer, 'odd', '0: lines')
  const regex = topologyOf('0: lines')
  regex.subtopologies[0]!.sourceTopicRegex = ['l.*']
  const counted = topologyOf('0: lines | odd_store')
  counted.subtopologies[0]!.stateChangelogTopics[0]!.partitions = 2
  const requests: Readonly<Record<string, Beat>> = {
    'no group': { groupId: '' },
    'no member': { memberId: '' },
    'an empty rack': { rackId: '' },
    'no topology': { topology: null },
    'no time-out': { rebalanceTimeoutMs: -1 },
    'no lists of tasks': { activeTasks: null, standbyTasks: null, warmupTasks: null },
    'tasks at once': { activeTasks: [{ subtopologyId: '0', partitions: [0] }] },
    'warm-up tasks': { warmupTasks: [{ subtopologyId: '0', partitions: [0] }] },
    'an instance': { instanceId: 'i' },
    'offsets of tasks': { taskOffsets: [] },
    'an epoch of -2': { memberEpoch: -2, topology: null },
    'an epoch of -3': { memberEpoch: -3, topology: null },
    'a topology later': { memberEpoch: 1 },
    'one list of tasks': { memberEpoch: 1, topology: null, activeTasks: [], standbyTasks: null, warmupTasks: null },
    'a regular expression': { topology: regex },
    'a topic of the broker': { topology: topologyOf('0: __consumer_offsets') },
    'a changelog topic with a size': { topology: counted },
  }
  for (const [step, o] of Object.entries(requests)) await odd.join(`joins with ${step}`, 'a', o)
})

const staticMembers = scenario('streams groups, static members', async peer => {
  await peer.assignableTopic('letters', { partitions: 2 })
  await coordinator(peer)
  const it = new Application(peer, 'static', '0: letters')
  const [first, second] = ['first', 'second'].map(instanceId => ({ instanceId, processId: `process of ${instanceId}` }))
  await it.join('joins', 'a', first)
  await it.join('joins', 'b', second)
  await it.beat('gives up a task', 'a', 2, { ...NO_TASKS, ...first, activeTasks: [{ subtopologyId: '0', partitions: [0] }] })
  await it.beat('gets a task', 'b', 3, second)
  await it.join('joins too early', 'c', first)
  await it.beat('beats too early', 'c', 3, first)
  await it.beat('leaves in place of a', 'c', -1, first)
  await it.beat('names another instance', 'a', 3, { instanceId: 'third' })
  await it.beat('beats without its instance', 'a', 3)
  await it.beat('leaves for a while without an instance', 'a', -2)
  await it.beat('leaves for a while', 'a', -2, first)
  await it.look('while a is away')
  await it.beat('is late', 'a', 3, first)
  await it.beat('notices nothing', 'b', 3, second)
  await it.join('returns', 'c', first)
  await it.look('after the return')
  await it.beat('leaves for a while', 'c', -2, first)
  await it.join('returns with an address', 'd', { ...first, userEndpoint: { host: 'h', port: 1 } })
  await it.beat('leaves for a while', 'd', -2, first)
  await it.join('returns as another process', 'e', { ...first, processId: 'new' })
  await it.beat('leaves', 'e', -1, first)
  await it.beat('leaves', 'b', -1, second)
  await it.look('without members')
})

export const STREAMS = [streams, staticMembers]
