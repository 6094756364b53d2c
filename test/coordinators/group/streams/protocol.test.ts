// Streams groups, over the requests of clients to a real node.
import { expect, test } from 'vitest'
import { OffsetCommit } from '../../../../src/protocol/api/08-offset-commit.ts'
import { JoinGroup } from '../../../../src/protocol/api/11-join-group.ts'
import { CreateTopics } from '../../../../src/protocol/api/19-create-topics.ts'
import { DeleteGroups } from '../../../../src/protocol/api/42-delete-groups.ts'
import { IncrementalAlterConfigs } from '../../../../src/protocol/api/44-incremental-alter-configs.ts'
import { DescribeTopicPartitions } from '../../../../src/protocol/api/75-describe-topic-partitions.ts'
import { StreamsGroupHeartbeat } from '../../../../src/protocol/api/88-streams-group-heartbeat.ts'
import { StreamsGroupDescribe } from '../../../../src/protocol/api/89-streams-group-describe.ts'
import { StreamsGroupTopologyDescriptionUpdate } from '../../../../src/protocol/api/93-streams-group-topology-description-update.ts'
import { errorName } from '../../../../src/protocol/errors.ts'
import type { RequestIn } from '../../../../src/protocol/schema.ts'
import { type RawClient, type Scene, withNode } from '../../../node/test-node.ts'
import { findCoordinator, joinRequest, pause } from '../group-client.ts'
import { topologyOf } from './topology-of.ts'

const GROUP = 32
const WORD_COUNT = `
  0: lines -> words
  1: words | counts`

type Beat = Partial<RequestIn<typeof StreamsGroupHeartbeat>>

const NO_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [] }

async function beat(client: RawClient, memberId: string, memberEpoch: number, o: Beat = {}) {
  const joining = { topology: topologyOf(WORD_COUNT), rebalanceTimeoutMs: 60_000, processId: `process of ${memberId}`, ...NO_TASKS }
  const nothing = { topology: null, activeTasks: null, standbyTasks: null, warmupTasks: null }
  const others = { endpointInformationEpoch: 0, userEndpoint: null, clientTags: null, taskOffsets: null, taskEndOffsets: null }
  const body = { groupId: 'g', memberId, memberEpoch, ...others, ...(memberEpoch === 0 ? joining : nothing), ...o }
  const answer = await client.ask(StreamsGroupHeartbeat, 1, body)
  const tasks = (answer.activeTasks ?? []).flatMap(({ subtopologyId, partitions }) => partitions.map(each => `${subtopologyId}/${each}`))
  return { ...answer, errorCode: errorName(answer.errorCode), tasks, status: answer.status?.map(({ statusDetail }) => statusDetail) }
}

/** There is a topic `lines` with two partitions, and a coordinator. */
function withLines(body: (client: RawClient, scene: Scene) => Promise<void>): Promise<void> {
  return withNode(async scene => {
    const client = await scene.connect()
    const topic = { name: 'lines', numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }
    await client.ask(CreateTopics, 7, { topics: [topic], timeoutMs: 5000 })
    await findCoordinator(scene, client, 'g')
    await body(client, scene)
  })
}

async function describe(client: RawClient, includeTopologyDescription = false) {
  const request = { groupIds: ['g'], includeAuthorizedOperations: false, includeTopologyDescription }
  const { groups } = await client.ask(StreamsGroupDescribe, 1, request)
  return groups[0]!
}

const SOURCE = { name: 'reads', nodeType: 1, sourceTopics: ['lines'], sinkTopic: null, stores: [], successors: ['writes'] }
const SINK = { name: 'writes', nodeType: 3, sourceTopics: [], sinkTopic: 'results', stores: [], successors: [] }
const DESCRIPTION = { subtopologies: [{ subtopologyId: '0', nodes: [SOURCE, SINK] }], globalStores: [] }

async function sendDescription(client: RawClient, o: Partial<RequestIn<typeof StreamsGroupTopologyDescriptionUpdate>> = {}) {
  const body = { groupId: 'g', memberId: 'a', topologyEpoch: 0, topologyDescription: DESCRIPTION, ...o }
  return errorName((await client.ask(StreamsGroupTopologyDescriptionUpdate, 0, body)).errorCode)
}

test('the first member gets its tasks at once, and the topics that they need', () =>
  withLines(async client => {
    expect(await beat(client, 'a', 0)).toMatchObject({ errorCode: 'NONE', tasks: ['0/0', '0/1', '1/0', '1/1'], status: [] })
    const names = ['words', 'counts'].map(name => ({ name }))
    const { topics } = await client.ask(DescribeTopicPartitions, 0, { topics: names, cursor: null })
    expect(topics.map(({ partitions }) => partitions.length)).toEqual([2, 2])
    expect((await describe(client)).groupState).toBe('Stable')
  }))

test('a member learns why an internal topic cannot be created', () =>
  withLines(async client => {
    const topology = topologyOf(WORD_COUNT)
    topology.subtopologies[1]!.stateChangelogTopics[0]!.topicConfigs = [{ key: 'cleanup.policy', value: 'burn' }]
    const { status, tasks } = await beat(client, 'a', 0, { topology })
    expect(tasks).toEqual([])
    expect(status?.join()).toMatch(/Internal topics are missing.*counts/)
    expect(status?.join()).toMatch(/burn/)
  }))

test('a group waits for more members if it has a delay, and has standby tasks if it wants them', () =>
  withLines(async (client, scene) => {
    const settings = { 'streams.initial.rebalance.delay.ms': '2000', 'streams.num.standby.replicas': '1' }
    const configs = Object.entries(settings).map(([name, value]) => ({ name, configOperation: 0, value }))
    await client.ask(IncrementalAlterConfigs, 1, { resources: [{ resourceType: GROUP, resourceName: 'g', configs }], validateOnly: false })
    expect(await beat(client, 'a', 0)).toMatchObject({ memberEpoch: 1, tasks: [] })
    expect(await beat(client, 'b', 0)).toMatchObject({ memberEpoch: 1, tasks: [] })
    await pause(scene, 2000)
    const [a, b] = [await beat(client, 'a', 1), await beat(client, 'b', 1)]
    expect([...a.tasks, ...b.tasks].sort()).toEqual(['0/0', '0/1', '1/0', '1/1'])
    expect([a, b].map(({ tasks }) => tasks.length)).toEqual([2, 2])
    const copies = [a, b].flatMap(({ standbyTasks }) => standbyTasks ?? []).flatMap(({ partitions }) => partitions)
    expect(copies.sort()).toEqual([0, 1])
  }))

test('an empty group changes its protocol with the first member that has another one', () =>
  withLines(async client => {
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
    const commit = { groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: 'lines', partitions }] }
    await client.ask(OffsetCommit, 8, commit)
    expect(await beat(client, 'a', 0)).toMatchObject({ errorCode: 'NONE' })
    const classic = () => client.ask(JoinGroup, 3, joinRequest('g'))
    expect(errorName((await classic()).errorCode)).toBe('INCONSISTENT_GROUP_PROTOCOL')
    expect(await beat(client, 'a', -1)).toMatchObject({ errorCode: 'NONE', memberEpoch: -1 })
    expect(errorName((await classic()).errorCode)).toBe('NONE')
    expect(await beat(client, 'a', 0)).toMatchObject({ errorCode: 'GROUP_ID_NOT_FOUND' })
  }))

test('a group is deleted with its topology, so another application can have its id', () =>
  withLines(async client => {
    await beat(client, 'a', 0)
    expect(await beat(client, 'b', 0, { topology: topologyOf('0: lines') })).toMatchObject({ errorCode: 'INVALID_REQUEST' })
    await beat(client, 'a', -1)
    const { results } = await client.ask(DeleteGroups, 2, { groupsNames: ['g'] })
    expect(errorName(results[0]!.errorCode)).toBe('NONE')
    expect(await beat(client, 'b', 0, { topology: topologyOf('0: lines') })).toMatchObject({ errorCode: 'NONE', tasks: ['0/0', '0/1'] })
  }))

test('one member is asked for the description of the topology, which administrators can read until the group is deleted', () =>
  withLines(async (client, scene) => {
    const joined = [await beat(client, 'a', 0), await beat(client, 'b', 0)]
    expect(joined.map(each => each.topologyDescriptionRequired)).toEqual([true, false])
    expect(await describe(client, true)).toMatchObject({ topologyDescription: null, topologyDescriptionStatus: 1, assignorName: 'sticky' })
    await pause(scene, 30_000)
    expect(await beat(client, 'b', 0)).toMatchObject({ topologyDescriptionRequired: true })
    expect(await sendDescription(client)).toBe('NONE')
    expect(await describe(client, true)).toMatchObject({ topologyDescription: DESCRIPTION, topologyDescriptionStatus: 3 })
    expect(await describe(client)).toMatchObject({ topologyDescription: null, topologyDescriptionStatus: 0 })
    await pause(scene, 30_000)
    expect(await beat(client, 'b', 0)).toMatchObject({ topologyDescriptionRequired: false })
    for (const memberId of ['a', 'b']) await beat(client, memberId, -1)
    expect(await describe(client, true)).toMatchObject({ topologyDescriptionStatus: 3 })
    await client.ask(DeleteGroups, 2, { groupsNames: ['g'] })
    await beat(client, 'a', 0)
    expect(await describe(client, true)).toMatchObject({ topologyDescriptionStatus: 1 })
  }))

test('only a member can send a description, of the present topology, with nodes that exist', () =>
  withLines(async client => {
    expect(await sendDescription(client)).toBe('GROUP_ID_NOT_FOUND')
    await beat(client, 'a', 0)
    expect(await sendDescription(client, { memberId: 'x' })).toBe('UNKNOWN_MEMBER_ID')
    expect(await sendDescription(client, { memberId: '' })).toBe('INVALID_REQUEST')
    expect(await sendDescription(client, { topologyEpoch: 1 })).toBe('INVALID_REQUEST')
    const odd = { subtopologies: [{ subtopologyId: '0', nodes: [{ ...SOURCE, nodeType: 4 }] }], globalStores: [] }
    expect(await sendDescription(client, { topologyDescription: odd })).toBe('INVALID_REQUEST')
    const swapped = { subtopologies: [], globalStores: [{ source: SINK, processor: SOURCE }] }
    expect(await sendDescription(client, { topologyDescription: swapped })).toBe('INVALID_REQUEST')
  }))

test('a static member that restarts gets its tasks again, and the others notice nothing', () =>
  withLines(async client => {
    const a = { instanceId: 'first', processId: 'p' }
    const joined = await beat(client, 'a', 0, a)
    await beat(client, 'b', 0, { instanceId: 'second' })
    const { memberEpoch, tasks } = await beat(client, 'a', joined.memberEpoch, { ...a, ...NO_TASKS })
    expect(tasks.length).toBe(2)
    expect(await beat(client, 'c', 0, a)).toMatchObject({ errorCode: 'UNRELEASED_INSTANCE_ID' })
    expect(await beat(client, 'c', memberEpoch, a)).toMatchObject({ errorCode: 'FENCED_INSTANCE_ID' })
    expect(await beat(client, 'a', -2, a)).toMatchObject({ errorCode: 'NONE', memberEpoch: -2 })
    expect(await beat(client, 'b', memberEpoch, { instanceId: 'second' })).toMatchObject({ errorCode: 'NONE', memberEpoch })
    expect(await beat(client, 'c', 0, a)).toMatchObject({ errorCode: 'NONE', memberEpoch, tasks })
    const { members, groupEpoch } = await describe(client)
    expect(groupEpoch).toBe(memberEpoch)
    expect(members.map(member => [member.memberId, member.instanceId]).sort()).toEqual([
      ['b', 'second'],
      ['c', 'first'],
    ])
    expect(await beat(client, 'a', memberEpoch, a)).toMatchObject({ errorCode: 'FENCED_INSTANCE_ID' })
  }))

test('the copies of a task go to members whose client tags have different values', () =>
  withLines(async client => {
    const set = async (name: string, value: string) => {
      const resource = { resourceType: GROUP, resourceName: 'g', configs: [{ name, configOperation: 0, value }] }
      const { responses } = await client.ask(IncrementalAlterConfigs, 1, { resources: [resource], validateOnly: false })
      return errorName(responses[0]!.errorCode)
    }
    expect(await set('streams.assignor.name', 'other')).toBe('INVALID_CONFIG')
    expect(await set('streams.assignor.name', 'sticky')).toBe('NONE')
    expect(await set('streams.rack.aware.assignment.tags', 'zone,zone')).toBe('INVALID_CONFIG')
    expect(await set('streams.rack.aware.assignment.tags', 'zone')).toBe('NONE')
    expect(await set('streams.num.standby.replicas', '1')).toBe('NONE')
    expect((await beat(client, 'a', 0)).status).toEqual([expect.stringMatching(/client tags.*zone/)])
    const zones = { a: 'x', b: 'x', c: 'y' }
    for (const [memberId, value] of Object.entries(zones))
      expect(await beat(client, memberId, 0, { clientTags: [{ key: 'zone', value }] })).toMatchObject({ status: [] })
    const { members } = await describe(client)
    const holders = members.flatMap(({ memberId, targetAssignment: { activeTasks, standbyTasks } }) =>
      [...activeTasks, ...standbyTasks].filter(each => each.subtopologyId === '1').flatMap(each => each.partitions.map(i => [i, memberId])),
    )
    for (const partition of [0, 1]) {
      const found = holders.filter(([i]) => i === partition).map(([, memberId]) => zones[memberId as keyof typeof zones])
      expect(found.sort()).toEqual(['x', 'y'])
    }
  }))
