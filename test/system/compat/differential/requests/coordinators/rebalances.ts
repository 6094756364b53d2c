// Groups with several members: what each of them hears while the group changes.
import { OffsetCommit } from '../../../../../../src/protocol/api/08-offset-commit.ts'
import { OffsetFetch } from '../../../../../../src/protocol/api/09-offset-fetch.ts'
import { FindCoordinator } from '../../../../../../src/protocol/api/10-find-coordinator.ts'
import { JoinGroup } from '../../../../../../src/protocol/api/11-join-group.ts'
import { Heartbeat } from '../../../../../../src/protocol/api/12-heartbeat.ts'
import { LeaveGroup } from '../../../../../../src/protocol/api/13-leave-group.ts'
import { SyncGroup } from '../../../../../../src/protocol/api/14-sync-group.ts'
import { DescribeGroups } from '../../../../../../src/protocol/api/15-describe-groups.ts'
import { ListGroups } from '../../../../../../src/protocol/api/16-list-groups.ts'
import { DeleteGroups } from '../../../../../../src/protocol/api/42-delete-groups.ts'
import { OffsetDelete } from '../../../../../../src/protocol/api/47-offset-delete.ts'
import { ConsumerGroupHeartbeat } from '../../../../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribe } from '../../../../../../src/protocol/api/69-consumer-group-describe.ts'
import { DescribeTopicPartitions } from '../../../../../../src/protocol/api/75-describe-topic-partitions.ts'
import type { RequestIn, ResponseOut } from '../../../../../../src/protocol/schema.ts'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '../../../../../../src/protocol/stored/consumer-protocol.ts'
import { encodeVersioned } from '../../../../../../src/protocol/stored/versioned.ts'
import type { Peer } from '../../peer.ts'
import { type Scenario, scenario } from '../../scenario.ts'

const subscribed = (...topics: string[]) => encodeVersioned(ConsumerProtocolSubscription, 0, { topics, userData: null })
const SUBSCRIPTION = subscribed('shared')

type Join = Partial<RequestIn<typeof JoinGroup>>

/** The members of one group, each with a connection of its own. Records name them by their letter. */
class Group {
  readonly #peer: Peer
  readonly #peers = new Map<string, Peer>()
  readonly #ids = new Map<string, string>()
  readonly groupId: string
  readonly #version: number
  generationId = -1

  constructor(peer: Peer, groupId: string, version: number) {
    this.#peer = peer
    this.groupId = groupId
    this.#version = version
  }

  id(who: string): string {
    return this.#ids.get(who) ?? ''
  }

  of(who: string): Peer {
    let peer = this.#peers.get(who)
    if (peer === undefined) this.#peers.set(who, (peer = this.#peer.beside()))
    return peer
  }

  record(step: string, answer: unknown): void {
    const letters = new Map([...this.#ids].map(([who, id]) => [id, who]))
    const named = (value: unknown): unknown => {
      if (typeof value === 'string') return letters.get(value) ?? (/-[0-9a-f]{8}-[0-9a-f-]{27}$/.test(value) ? '<some id>' : value)
      if (Buffer.isBuffer(value)) return value.toString('latin1')
      if (Array.isArray(value)) return value.map(named)
      if (typeof value === 'object' && value !== null)
        return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, named(field)]))
      return value
    }
    const sorted = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(sorted).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
      if (typeof value === 'object' && value !== null)
        return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, sorted(field)]))
      return value
    }
    this.#peer.record(`${step} v${this.#version}`, sorted(named(answer)) ?? 'no answer')
  }

  async join(step: string, who: string, o: Join = {}): Promise<void> {
    this.record(step, await this.joined(who, o))
  }

  /** Records nothing, because the answers of several members come in any order. */
  async joined(who: string, o: Join = {}): Promise<ResponseOut<typeof JoinGroup>> {
    const body = {
      groupId: this.groupId,
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 20_000,
      memberId: this.id(who),
      groupInstanceId: null,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: SUBSCRIPTION }],
      reason: null,
      ...o,
    }
    let answer = (await this.of(who).quietly(JoinGroup, this.#version, body))!
    if (answer.errorCode === 79) {
      this.#ids.set(who, answer.memberId)
      answer = (await this.of(who).quietly(JoinGroup, this.#version, { ...body, memberId: answer.memberId }))!
    }
    if (answer.errorCode === 0) {
      this.#ids.set(who, answer.memberId)
      this.generationId = answer.generationId
    }
    return answer
  }

  async sync(step: string, who: string, given: readonly string[] = [], o: Partial<RequestIn<typeof SyncGroup>> = {}): Promise<void> {
    const assignments = given.map(member => ({ memberId: this.id(member), assignment: Buffer.from(`for ${member}`) }))
    const body = {
      groupId: this.groupId,
      generationId: this.generationId,
      memberId: this.id(who),
      groupInstanceId: null,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments,
      ...o,
    }
    this.record(step, await this.of(who).quietly(SyncGroup, Math.min(5, this.#version), body))
  }

  async beat(step: string, who: string, o: Partial<RequestIn<typeof Heartbeat>> = {}): Promise<void> {
    const body = { groupId: this.groupId, generationId: this.generationId, memberId: this.id(who), groupInstanceId: null, ...o }
    this.record(step, await this.#peer.quietly(Heartbeat, Math.min(4, this.#version), body))
  }

  async commit(step: string, who: string, o: Partial<RequestIn<typeof OffsetCommit>> = {}): Promise<void> {
    const topics = [{ name: 'shared', partitions: [{ partitionIndex: 0, committedOffset: 5, committedMetadata: '' }] }]
    const body = { groupId: this.groupId, generationIdOrMemberEpoch: this.generationId, memberId: this.id(who), topics, ...o }
    this.record(step, await this.#peer.quietly(OffsetCommit, Math.max(2, Math.min(9, this.#version)), body))
  }

  async leave(step: string, ...members: readonly (readonly [string, string | null])[]): Promise<void> {
    const body = {
      groupId: this.groupId,
      memberId: members[0]![0],
      members: members.map(([memberId, groupInstanceId]) => ({ memberId, groupInstanceId, reason: null })),
    }
    this.record(step, await this.#peer.quietly(LeaveGroup, Math.min(5, this.#version), body))
  }

  async look(when: string): Promise<void> {
    this.record(`${when}: described`, await this.#peer.quietly(DescribeGroups, 6, { groups: [this.groupId] }))
    const listed = await this.#peer.quietly(ListGroups, 5, {})
    this.record(
      `${when}: listed`,
      listed!.groups.filter(({ groupId }) => groupId === this.groupId),
    )
  }

  async tools(when: string): Promise<void> {
    this.record(`${when}: deleted`, await this.#peer.quietly(DeleteGroups, 2, { groupsNames: [this.groupId] }))
    const topics = ['shared', 'unshared'].map(name => ({ name, partitions: [{ partitionIndex: 0 }] }))
    this.record(`${when}: offsets deleted`, await this.#peer.quietly(OffsetDelete, 0, { groupId: this.groupId, topics }))
  }

  end(): void {
    for (const peer of this.#peers.values()) peer.close()
  }
}

async function coordinated(peer: Peer): Promise<void> {
  await peer.eventually('there is a coordinator', async () => {
    const answer = await peer.quietly(FindCoordinator, 4, { keyType: 0, coordinatorKeys: ['any'] })
    return answer!.coordinators[0]!.errorCode === 0
  })
  if (await exists(peer)) return
  await peer.assignableTopic('shared')
  await peer.assignableTopic('unshared')
}

async function exists(peer: Peer): Promise<boolean> {
  const answer = await peer.quietly(DescribeTopicPartitions, 0, { topics: [{ name: 'unshared' }], cursor: null })
  return answer?.topics[0]?.errorCode === 0
}

const two = scenario('two members', async peer => {
  await coordinated(peer)
  for (const version of [0, 3, 5, 9]) {
    const group = new Group(peer, `two-${version}`, version)
    await group.join('a joins', 'a')
    await group.sync('a syncs', 'a', ['a'])
    const b = group.joined('b')
    await peer.pause(100)
    const old = group.generationId
    await group.look('b waits')
    await group.tools('b waits')
    await group.beat('a beats while b waits', 'a')
    await group.commit('a commits while b waits', 'a')
    await group.commit('a stranger commits while b waits', 'x', { generationIdOrMemberEpoch: -1 })
    await group.commit('a commits without a generation while b waits', 'a', { generationIdOrMemberEpoch: -1 })
    await group.sync('a syncs while b waits', 'a', ['a'])
    const a = group.joined('a', { protocols: [{ name: 'range', metadata: SUBSCRIPTION }, { name: 'other', metadata: SUBSCRIPTION }] }) // biome-ignore format: pairs
    for (const [who, answer] of Object.entries({ a: await a, b: await b })) group.record(`${who} joined while the other one waited`, answer)
    await group.look('nobody has synced')
    await group.tools('nobody has synced')
    await group.beat('b beats before its sync', 'b')
    await group.beat('b beats with the old generation', 'b', { generationId: old })
    await group.commit('b commits before its sync', 'b')
    await group.commit('b commits with the old generation', 'b', { generationIdOrMemberEpoch: old })
    await group.join('b joins again before its sync', 'b')
    await group.join('a joins again before its sync, as before', 'a', { protocols: [{ name: 'range', metadata: SUBSCRIPTION }, { name: 'other', metadata: SUBSCRIPTION }] }) // biome-ignore format: pairs
    const waiting = group.sync('b syncs', 'b')
    await peer.pause(50)
    await group.sync('a syncs for both', 'a', ['a', 'b', 'x'])
    await waiting
    await group.look('both have synced')
    await group.tools('both have synced')
    await group.join('b joins again in a stable group', 'b')
    await group.commit('b commits', 'b')
    await group.commit('b commits without its id', 'x')
    await group.leave('a leaves', [group.id('a'), null])
    await group.beat('b beats when a has left', 'b')
    await group.look('a has left')
    await group.join('b is alone', 'b')
    await group.sync('b syncs without an assignment', 'b', [])
    await group.look('b has nothing')
    await group.join('b takes other topics', 'b', { protocols: [{ name: 'range', metadata: subscribed('unshared') }] })
    await group.sync('b syncs without itself', 'b', ['a'])
    await group.tools('other topics')
    await group.join('b takes another protocol', 'b', { protocols: [{ name: 'newest', metadata: subscribed('unshared') }] })
    await group.leave('b leaves before its sync', [group.id('b'), null])
    await group.look('all have left')
    await group.join('somebody of another type', 'c', { protocolType: 'connect', protocols: [{ name: 'p', metadata: Buffer.from('?') }] })
    await group.sync('syncs', 'c', ['c'], { protocolType: 'connect', protocolName: 'p' })
    await group.look('another type')
    await group.tools('another type')
    await group.join('a consumer to another type', 'd')
    await group.leave('leaves at last', [group.id('c'), null])
    await group.tools('at last')
    group.end()
  }
})

const statics = scenario('two static members', async peer => {
  await coordinated(peer)
  for (const version of [5, 6, 7, 8, 9]) {
    const group = new Group(peer, `static-two-${version}`, version)
    const as = (groupInstanceId: string, o: Join = {}): Join => ({ groupInstanceId, ...o })
    await group.join('a joins', 'a', as('A'))
    await group.sync('a syncs', 'a', ['a'], { groupInstanceId: 'A' })
    const b = group.joined('b', as('B'))
    await peer.pause(100)
    const leader = group.id('a')
    // The leader restarts while another member waits.
    const a = group.joined('a', as('A', { memberId: '' }))
    for (const [who, answer] of Object.entries({ a: await a, b: await b })) group.record(`${who} joined while the other one waited`, answer)
    await group.beat('the former a beats', 'a', { memberId: leader, groupInstanceId: 'A' })
    await group.beat('the former a beats without its instance', 'a', { memberId: leader })
    const waiting = group.sync('b syncs', 'b', [], { groupInstanceId: 'B' })
    await peer.pause(50)
    await group.sync('a syncs for both', 'a', ['a', 'b'], { groupInstanceId: 'A' })
    await waiting
    await group.look('both have synced')
    const follower = group.id('b')
    await group.join('b returns to a stable group', 'b', as('B', { memberId: '' }))
    await group.beat('the former b beats', 'b', { memberId: follower, groupInstanceId: 'B' })
    await group.commit('the former b commits', 'b', { memberId: follower, groupInstanceId: 'B' })
    await group.join('the former b joins', 'x', as('B', { memberId: follower }))
    await group.sync('b syncs again', 'b', [], { groupInstanceId: 'B' })
    await group.join('a, the leader, returns to a stable group', 'a', as('A', { memberId: '' }))
    await group.sync('a syncs again', 'a', [], { groupInstanceId: 'A' })
    await group.beat('b beats after that', 'b', { groupInstanceId: 'B' })
    await group.join(
      'b returns with other topics',
      'b',
      as('B', { memberId: '', protocols: [{ name: 'range', metadata: subscribed('unshared') }] }),
    )
    await group.beat('a beats after b has other topics', 'a', { groupInstanceId: 'A' })
    await group.join('an unknown instance with an unknown id', 'x', as('X', { memberId: 'stranger' }))
    await group.join('an unknown instance with the id of b', 'x', as('X', { memberId: group.id('b') }))
    await group.join('b without its instance', 'b', { memberId: group.id('b') })
    await group.look('after all that')
    await group.leave('two leave, one of them is unknown', ['', 'B'], ['', 'Y'])
    await group.look('b was removed')
    await group.leave('the last one with both names', [group.id('a'), 'A'])
    await group.look('all were removed')
    await group.tools('at last')
    group.end()
  }
})

/** Sessions that end, and members that do not come in time. */
const late = scenario('late members', async peer => {
  await coordinated(peer)
  const group = new Group(peer, 'late', 9)
  const soon = { sessionTimeoutMs: 6000, rebalanceTimeoutMs: 1500 }
  await group.join('a joins', 'a', { ...soon, sessionTimeoutMs: 30_000 })
  await group.sync('a syncs', 'a', ['a'])
  await group.join('b joins, and a does not come', 'b', soon)
  await group.beat('a beats too late', 'a')
  await group.look('without a')
  await peer.pause(2500)
  await group.beat('b did not sync in time', 'b')
  await group.look('nobody')
  group.end()
})

type Beat = Partial<RequestIn<typeof ConsumerGroupHeartbeat>>

/** A group with the consumer protocol, whose members have the same ids at both brokers. */
class Consumers {
  readonly #peer: Peer
  readonly groupId: string
  readonly #version: number

  constructor(peer: Peer, groupId: string, version: number) {
    this.#peer = peer
    this.groupId = groupId
    this.#version = version
  }

  async beat(step: string, memberId: string, memberEpoch: number, o: Beat = {}): Promise<void> {
    await this.#peer.ask(step, ConsumerGroupHeartbeat, this.#version, { groupId: this.groupId, memberId, memberEpoch, ...o })
  }

  async look(when: string): Promise<void> {
    const { groupId } = this
    for (const version of this.#peer.versions(ConsumerGroupDescribe)) {
      const answer = await this.#peer.quietly(ConsumerGroupDescribe, version, { groupIds: [groupId], includeAuthorizedOperations: true })
      const groups = answer!.groups.map(group => ({
        ...group,
        members: [...group.members].sort((one, other) => (one.memberId < other.memberId ? -1 : 1)),
      }))
      this.#peer.record(`${groupId} ${when}: described v${version}`, groups)
    }
    for (const version of [5, 6])
      await this.#peer.ask(`${groupId} ${when}: described as classic`, DescribeGroups, version, { groups: [groupId] })
    const listed = await this.#peer.quietly(ListGroups, 5, { typesFilter: ['consumer'] })
    const own = listed!.groups.filter(each => each.groupId === groupId)
    this.#peer.record(`${groupId} ${when}: listed`, own)
  }

  async commit(step: string, memberId: string, epoch: number, version: number): Promise<void> {
    const topics = [{ name: 'spread', partitions: [{ partitionIndex: 0, committedOffset: 5, committedMetadata: '' }] }]
    const body = { groupId: this.groupId, generationIdOrMemberEpoch: epoch, memberId, topics }
    await this.#peer.ask(`${this.groupId} ${step}`, OffsetCommit, version, body)
  }
}

const consumers = scenario('consumer protocol', async peer => {
  await coordinated(peer)
  const topicId = await peer.assignableTopic('spread', { partitions: 4 })
  const joins: Beat = { rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['spread'], topicPartitions: [] }
  const owns = (...partitions: number[]): Beat => ({ topicPartitions: [{ topicId, partitions }] })
  for (const version of peer.versions(ConsumerGroupHeartbeat)) {
    const group = new Consumers(peer, `consumers-${version}`, version)
    await group.beat('an unknown group', 'a', 2)
    await group.beat('an unknown group is left', 'a', -1)
    await group.beat('a joins', 'a', 0, joins)
    await group.beat('a is alone', 'a', 2)
    await group.beat('b joins', 'b', 0, { ...joins, rackId: 'r', serverAssignor: 'range' })
    await group.look('while b waits')
    await group.beat('b waits', 'b', 3)
    await group.beat('a gives up partitions', 'a', 2, owns(0, 1, 2, 3))
    await group.look('while a gives up partitions')
    await group.beat('a still has them', 'a', 2, owns(0, 1, 2, 3))
    await group.commit('a commits meanwhile', 'a', 2, 9)
    await group.beat('a has given them up', 'a', 2, owns(0, 1))
    await group.beat('b gets them', 'b', 3)
    await group.look('in the end')
    await group.beat('a with everything', 'a', 3, { ...joins, ...owns(0, 1) })
    await group.beat('a with the previous epoch', 'a', 2, owns(0, 1))
    await group.beat('a with the previous epoch and other partitions', 'a', 2, owns(0, 3))
    await group.beat('a with a later epoch', 'a', 8)
    await group.beat('an unknown member', 'x', 3)
    await group.beat('an unknown member leaves', 'x', -1)
    for (const offsetVersion of [8, 9]) {
      await group.commit('a commits', 'a', 3, offsetVersion)
      await group.commit('a commits with the previous epoch', 'a', 2, offsetVersion)
      await group.commit('a commits with a later epoch', 'a', 4, offsetVersion)
      await group.commit('a stranger commits', 'x', 3, offsetVersion)
      await group.commit('nobody commits', '', -1, offsetVersion)
    }
    for (const [who, memberEpoch] of [['a', 3], ['a', 2], ['a', 4], ['x', 3], [null, -1]] as const) // biome-ignore format: pairs
      await peer.ask(`${group.groupId} ${who} fetches with ${memberEpoch}`, OffsetFetch, 9, {
        groups: [{ groupId: group.groupId, memberId: who, memberEpoch, topics: null }],
      })
    await peer.ask(`${group.groupId} in use is deleted`, DeleteGroups, 2, { groupsNames: [group.groupId] })
    const topics = ['spread', 'unshared'].map(name => ({ name, partitions: [{ partitionIndex: 0 }] }))
    await peer.ask(`${group.groupId} in use loses offsets`, OffsetDelete, 0, { groupId: group.groupId, topics })
    await group.beat('b leaves', 'b', -1)
    await group.look('after b has left')
    await group.beat('a gets all again', 'a', 3, owns(0, 1))
    await group.beat('a takes another topic', 'a', 4, { subscribedTopicNames: ['unshared'], ...owns(0, 1, 2, 3) })
    await group.beat('a has given up the old one', 'a', 4, { topicPartitions: [] })
    await group.beat('a leaves', 'a', -1)
    await group.look('without members')
    await peer.ask(`${group.groupId} is deleted at last`, DeleteGroups, 2, { groupsNames: [group.groupId] })
    await group.look('after its end')
    const odd: Readonly<Record<string, readonly [memberId: string, epoch: number, o: Beat]>> = {
      'no group': ['a', 0, { ...joins, groupId: '' }],
      'no member at a later epoch': ['', 1, {}],
      'no topics': ['a', 0, { ...joins, subscribedTopicNames: null }],
      'no list of partitions': ['a', 0, { ...joins, topicPartitions: null }],
      'partitions at once': ['a', 0, { ...joins, ...owns(0) }],
      'no timeout': ['a', 0, { ...joins, rebalanceTimeoutMs: -1 }],
      'an epoch of -3': ['a', -3, {}],
      'a rest of a member that is not static': ['a', -2, {}],
      'an empty instance': ['a', 0, { ...joins, instanceId: '' }],
      'an empty rack': ['a', 0, { ...joins, rackId: '' }],
      'an unknown assignor': ['a', 0, { ...joins, serverAssignor: 'best' }],
      'an expression that is none': ['a', 0, { ...joins, subscribedTopicNames: null, subscribedTopicRegex: '(' }],
      'an empty expression': ['a', 0, { ...joins, subscribedTopicNames: null, subscribedTopicRegex: '' }],
      'an unknown topic': ['a', 0, { ...joins, subscribedTopicNames: ['nowhere'] }],
    }
    for (const [step, [memberId, epoch, o]] of Object.entries(odd)) {
      if (version === 0 && o.subscribedTopicRegex !== undefined) continue
      await new Consumers(peer, `odd-${step}-${version}`, version).beat(`odd: ${step}`, memberId, epoch, o)
    }

    const statics = new Consumers(peer, `static-consumers-${version}`, version)
    await statics.beat('static: joins', 's1', 0, { ...joins, instanceId: 'S' })
    await statics.beat('static: another one takes its instance', 's2', 0, { ...joins, instanceId: 'S' })
    await statics.beat('static: another one with its instance', 's2', 2, { instanceId: 'S' })
    await statics.beat('static: rests', 's1', -2, { instanceId: 'S' })
    await statics.look('while it rests')
    await statics.beat('static: returns', 's2', 0, { ...joins, instanceId: 'S' })
    await statics.beat('static: the former one', 's1', 2, { instanceId: 'S' })
    await statics.beat('static: an unknown instance', 's2', 2, { instanceId: 'T' })
    await statics.look('after its return')
    const removed = { groupId: statics.groupId, memberId: '', members: [{ memberId: '', groupInstanceId: 'S', reason: null }] }
    await peer.ask(`static: is removed, by ${version}`, LeaveGroup, 5, removed)
    await statics.beat('static: after its removal', 's2', 2, { instanceId: 'S' })
  }
})

/** Members with both protocols in one group. */
const mixed = scenario('both protocols', async peer => {
  await coordinated(peer)
  const topicId = await peer.assignableTopic('mixed', { partitions: 4 })
  const metadata = (owned: readonly number[]) =>
    encodeVersioned(ConsumerProtocolSubscription, 1, {
      topics: ['mixed'],
      userData: null,
      ownedPartitions: owned.length === 0 ? [] : [{ topic: 'mixed', partitions: [...owned] }],
    })
  const having = (...owned: number[]): Join => ({ protocols: [{ name: 'range', metadata: metadata(owned) }] })
  const joins: Beat = { rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['mixed'], topicPartitions: [] }

  const first = new Consumers(peer, 'mixed-1', 1)
  const old = new Group(peer, 'mixed-1', 9)
  await first.beat('1: a joins', 'a', 0, joins)
  await old.join('1: a classic one joins', 'c', having())
  await old.sync('1: it syncs', 'c')
  await old.beat('1: it beats', 'c')
  await first.beat('1: a gives up partitions', 'a', 2, { topicPartitions: [{ topicId, partitions: [0, 1, 2, 3] }] })
  await first.beat('1: a has given them up', 'a', 2, { topicPartitions: [{ topicId, partitions: [0, 1] }] })
  await old.beat('1: it beats when there is more', 'c')
  await old.join('1: it joins again', 'c', having())
  await old.sync('1: it syncs again', 'c')
  await old.beat('1: it beats with another generation', 'c', { generationId: 9 })
  await old.commit('1: it commits', 'c')
  await old.commit('1: it commits with another generation', 'c', { generationIdOrMemberEpoch: 2 })
  await old.join('1: one of another type', 'd', { protocolType: 'connect' })
  await old.join('1: one with another protocol', 'd', { protocols: [{ name: 'other', metadata: metadata([]) }] })
  await first.beat('1: a leaves', 'a', -1)
  await old.beat('1: it beats when a has left', 'c')
  await old.look('1: a has left')
  await old.join('1: it joins the classic group', 'c', having())
  await old.leave('1: it leaves', [old.id('c'), null])

  const second = new Consumers(peer, 'mixed-2', 1)
  const group = new Group(peer, 'mixed-2', 9)
  await group.join('2: a classic one joins', 'c', having())
  const assignment = encodeVersioned(ConsumerProtocolAssignment, 0, {
    assignedPartitions: [{ topic: 'mixed', partitions: [0, 1, 2, 3] }],
    userData: null,
  })
  await group.sync('2: it syncs', 'c', [], { assignments: [{ memberId: group.id('c'), assignment }] })
  await second.beat('2: a joins', 'a', 0, joins)
  await group.beat('2: it beats', 'c')
  await group.commit('2: it commits', 'c')
  await group.join('2: it joins again', 'c', having())
  await group.sync('2: it syncs again', 'c')
  await second.beat('2: a beats', 'a', 2)
  await group.leave('2: it leaves', [group.id('c'), null])
  await second.beat('2: a is alone', 'a', 2)
  await second.beat('2: a leaves', 'a', -1)
  await group.look('2: at last')
  for (const each of [old, group]) each.end()
})

const odd = scenario('odd members', async peer => {
  await coordinated(peer)
  for (const version of [0, 5, 9]) {
    const instances = version < 5 ? [] : ['', 'a b', 'ü', '.', 'x'.repeat(300)]
    for (const [i, groupInstanceId] of instances.entries()) {
      const group = new Group(peer, `odd-instance-${i}-${version}`, version)
      await group.join(`instance ${i} joins`, 'a', { groupInstanceId })
      await group.sync(`instance ${i} syncs`, 'a', ['a'], { groupInstanceId })
      await group.beat(`instance ${i} beats`, 'a', { groupInstanceId })
      await group.commit(`instance ${i} commits`, 'a', { groupInstanceId })
      await group.leave(`instance ${i} leaves`, ['', groupInstanceId])
      group.end()
    }
    const joins: Readonly<Record<string, Join>> = {
      'empty metadata': { protocols: [{ name: 'range', metadata: Buffer.alloc(0) }] },
      'an odd type': { protocolType: ' ' },
    }
    for (const [i, [what, o]] of Object.entries(joins).entries()) {
      const group = new Group(peer, `odd-join-${i}-${version}`, version)
      const { protocolType = 'consumer', protocols } = o
      const protocol = { protocolType, protocolName: protocols?.[0]?.name ?? 'range' }
      await group.join(`${what}: joins`, 'a', o)
      await group.sync(`${what}: two assignments`, 'a', ['a', 'a'], protocol)
      await group.look(what)
      await group.tools(what)
      await group.beat(`${what}: beats with generation -1`, 'a', { generationId: -1 })
      await group.commit(`${what}: commits with generation -1`, 'a', { generationIdOrMemberEpoch: -1 })
      await group.commit(`${what}: commits with generation -5`, 'x', { generationIdOrMemberEpoch: -5 })
      await group.leave(`${what}: leaves twice`, [group.id('a'), null], [group.id('a'), null])
      await group.look(`${what}, left`)
      group.end()
    }
  }
})

export const REBALANCES: readonly Scenario[] = [two, statics, odd, late, consumers, mixed]
