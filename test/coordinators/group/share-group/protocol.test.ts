// Share groups, over the requests of clients to a real node.
import { expect, test } from 'vitest'
import { sleep } from '../../../../src/env/env.ts'
import { OffsetCommit } from '../../../../src/protocol/api/08-offset-commit.ts'
import { JoinGroup } from '../../../../src/protocol/api/11-join-group.ts'
import { ListGroups } from '../../../../src/protocol/api/16-list-groups.ts'
import { DeleteTopics } from '../../../../src/protocol/api/20-delete-topics.ts'
import { DeleteGroups } from '../../../../src/protocol/api/42-delete-groups.ts'
import { IncrementalAlterConfigs } from '../../../../src/protocol/api/44-incremental-alter-configs.ts'
import { ShareGroupDescribe } from '../../../../src/protocol/api/77-share-group-describe.ts'
import { DescribeShareGroupOffsets } from '../../../../src/protocol/api/90-describe-share-group-offsets.ts'
import { AlterShareGroupOffsets } from '../../../../src/protocol/api/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsets } from '../../../../src/protocol/api/92-delete-share-group-offsets.ts'
import { GROUP_ID_NOT_FOUND, INCONSISTENT_GROUP_PROTOCOL, NON_EMPTY_GROUP, NONE } from '../../../../src/protocol/errors.ts'
import { batchOf, produce } from '../../../node/test-node.ts'
import { groupsLoaded, joinRequest, pause } from '../group-client.ts'
import { ACCEPT, GROUP, RELEASE, sharing } from './sharing.ts'

test('members share the records of one partition, and a crash repeats only records without an acknowledgement', () =>
  sharing(['1', '2', '3', '4'], async ({ scene, client, topicId, member }) => {
    const [a, b] = [await member('a'), await member('b')]
    expect(await a.beat(0)).toMatchObject({
      errorCode: NONE,
      memberEpoch: 2,
      assignment: { topicPartitions: [{ topicId, partitions: [0] }] },
    })
    expect(await b.beat(0)).toMatchObject({
      errorCode: NONE,
      memberEpoch: 3,
      assignment: { topicPartitions: [{ topicId, partitions: [0] }] },
    })
    expect(await a.fetch({ maxRecords: 2 })).toBe('0-1×1')
    expect(await b.fetch()).toBe('2-3×1')
    expect(await a.acknowledge(2, 3, ACCEPT)).toBe('INVALID_RECORD_STATE')
    expect(await a.acknowledge(0, 1, ACCEPT, RELEASE)).toBe('NONE')
    expect(await a.fetch()).toBe('1-1×2')
    expect(await b.acknowledge(2, 2, ACCEPT)).toBe('NONE')

    const { groups } = await client.ask(ListGroups, 5, { statesFilter: [], typesFilter: ['share'] })
    expect(groups).toEqual([{ groupId: 'g', protocolType: 'share', groupState: 'Stable', groupType: 'share' }])
    const described = await client.ask(ShareGroupDescribe, 1, { groupIds: ['g', 'absent'], includeAuthorizedOperations: false })
    expect(described.groups).toMatchObject([
      { errorCode: NONE, groupState: 'Stable', assignorName: 'simple', members: [{ memberId: 'a' }, { memberId: 'b', clientId: 'test' }] },
      { errorCode: GROUP_ID_NOT_FOUND, errorMessage: 'Group absent not found.' },
    ])
    const offsets = await client.ask(DescribeShareGroupOffsets, 1, { groups: [{ groupId: 'g', topics: null }] })
    expect(offsets.groups[0]!.topics[0]).toMatchObject({ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 1, lag: 2 }] })

    await scene.restart('after a crash')
    const later = await member('a')
    await groupsLoaded(scene, later.client)
    expect(await later.beat(2)).toMatchObject({ errorCode: NONE, memberEpoch: 3 })
    expect(await later.fetch({ maxWaitMs: 20_000 })).toBe('1-1×2 3-3×1')
  }))

test('a member waits for records that are written, given back, or free after the lock of another one', () =>
  sharing(['1'], async ({ scene, client, member }) => {
    const [a, b] = [await member('a'), await member('b')]
    for (const each of [a, b]) await each.beat(0)
    expect(await a.fetch()).toBe('0-0×1')
    const waiting = b.fetch({ maxWaitMs: 60_000 })
    await produce(client, 'orders', batchOf('2'))
    expect(await waiting).toBe('1-1×1')
    const next = b.fetch({ maxWaitMs: 60_000 })
    a.client.close()
    expect(await next).toBe('0-0×2')
    const c = await member('c')
    const began = scene.env.clock.now()
    expect(await c.fetch({ maxWaitMs: 60_000 })).toBe('1-1×2')
    expect(scene.env.clock.now() - began).toBeGreaterThan(20_000)
  }))

test('silent members leave, an empty group can be reset and deleted, and other clients cannot use it', () =>
  sharing(['1', '2'], async ({ scene, client, topicId, member }) => {
    const a = await member('a')
    await a.beat(0)
    expect(await a.fetch()).toBe('0-1×1')
    expect(await a.acknowledge(0, 1, ACCEPT)).toBe('NONE')
    const reset = () =>
      client.ask(AlterShareGroupOffsets, 0, {
        groupId: 'g',
        topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 1 }] }],
      })
    expect((await reset()).errorCode).toBe(NON_EMPTY_GROUP)
    expect((await client.ask(JoinGroup, 5, joinRequest('g'))).errorCode).toBe(INCONSISTENT_GROUP_PROTOCOL)
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
    const committed = await client.ask(OffsetCommit, 9, { groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '', topics })
    expect(committed.topics[0]!.partitions[0]!.errorCode).toBe(GROUP_ID_NOT_FOUND)

    await pause(scene, 50_000)
    expect((await client.ask(ListGroups, 5, { statesFilter: [], typesFilter: [] })).groups).toMatchObject([{ groupState: 'Empty' }])
    expect(await reset()).toMatchObject({ errorCode: NONE, responses: [{ topicId, partitions: [{ errorCode: NONE }] }] })
    const b = await member('b')
    await b.beat(0)
    expect(await b.fetch()).toBe('1-1×1')
    await b.beat(-1)
    b.client.close()
    await pause(scene, 1000)
    const forgotten = await client.ask(DeleteShareGroupOffsets, 0, { groupId: 'g', topics: [{ topicName: 'orders' }] })
    expect(forgotten).toMatchObject({ errorCode: NONE, responses: [{ topicName: 'orders', errorCode: NONE }] })
    expect((await client.ask(DeleteGroups, 2, { groupsNames: ['g'] })).results).toMatchObject([{ groupId: 'g', errorCode: NONE }])
    expect((await client.ask(ListGroups, 5, { statesFilter: [], typesFilter: [] })).groups).toEqual([])
    const c = await member('c')
    expect(await c.beat(0)).toMatchObject({ errorCode: NONE, memberEpoch: 2 })
    expect(await c.fetch()).toBe('0-1×1')
  }))

test('a group that only has committed offsets keeps its id', () =>
  sharing(['1'], async ({ client, member }) => {
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
    const commit = () =>
      client.ask(OffsetCommit, 8, { groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: 'orders', partitions }] })
    const accepted = { topics: [{ partitions: [{ errorCode: NONE }] }] }
    expect(await commit()).toMatchObject(accepted)
    expect(await (await member('a')).beat(0)).toMatchObject({ errorCode: GROUP_ID_NOT_FOUND })
    const topics = [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
    expect(await client.ask(AlterShareGroupOffsets, 0, { groupId: 'g', topics })).toMatchObject({ errorCode: GROUP_ID_NOT_FOUND })
    expect(await client.ask(DeleteShareGroupOffsets, 0, { groupId: 'g', topics })).toMatchObject({ errorCode: GROUP_ID_NOT_FOUND })
    const { groups } = await client.ask(ListGroups, 5, { statesFilter: [], typesFilter: [] })
    expect(groups).toMatchObject([{ groupId: 'g', groupType: 'classic' }])
    expect(await commit()).toMatchObject(accepted)
  }))

test('a share session has an order, and ends with epoch -1', () =>
  sharing(['1'], async ({ member }) => {
    const a = await member('a')
    await a.beat(0)
    expect(await a.acknowledge(0, 0, ACCEPT)).toBe('INVALID_SHARE_SESSION_EPOCH')
    expect(await a.fetch({ shareSessionEpoch: 1 })).toBe('SHARE_SESSION_NOT_FOUND')
    expect(await a.fetch()).toBe('0-0×1')
    expect(await a.fetch({ shareSessionEpoch: 7 })).toBe('INVALID_SHARE_SESSION_EPOCH')
    expect(await a.fetch({ shareSessionEpoch: -1 })).toBe('')
    expect(await a.fetch({ shareSessionEpoch: 2 })).toBe('SHARE_SESSION_NOT_FOUND')
  }))

test('a group can get its offset before it has members', () =>
  sharing(['1', '2', '3'], async ({ client, member }) => {
    const partitions = [{ partitionIndex: 0, startOffset: 2 }]
    expect(await client.ask(AlterShareGroupOffsets, 0, { groupId: 'g', topics: [{ topicName: 'orders', partitions }] })).toMatchObject({
      errorCode: NONE,
      responses: [{ partitions: [{ errorCode: NONE }] }],
    })
    const a = await member('a')
    await a.beat(0)
    expect(await a.fetch()).toBe('2-2×1')
  }))

test('a broker forgets partitions that no member reads', () =>
  sharing(['1', '2'], async ({ scene, topicId, member }) => {
    const [a, b] = [await member('a'), await member('b')]
    const known = () => scene.node.broker.shares!.find('g', { topicId, partition: 0 })
    for (const each of [a, b]) await each.beat(0)
    expect(await a.fetch()).toBe('0-1×1')
    await b.fetch({ maxWaitMs: 0 })
    a.client.close()
    await pause(scene, 1000)
    expect(known()).toBeDefined()
    b.client.close()
    await pause(scene, 1000)
    expect(known()).toBeUndefined()
  }))

test('an acknowledgement that waited in the socket of a paused broker counts, though the lock has ended meanwhile', () =>
  sharing(['1'], async ({ scene, member }) => {
    const a = await member('a')
    await a.beat(0)
    expect(await a.fetch()).toBe('0-0×1')
    scene.world.host('broker').pausedUntil = scene.world.now + 40_000
    await sleep(scene.world.env('client').clock, 35_000)
    expect(await a.acknowledge(0, 0, ACCEPT)).toBe('NONE')
  }))

test('a group gets its offset also when the topic of the share states takes over half a second to create', () =>
  sharing(['1', '2', '3'], async ({ scene, client }) => {
    scene.env.process.host.diskSlowness = 400
    const began = scene.env.clock.now()
    const topics = [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 2 }] }]
    const answer = await client.ask(AlterShareGroupOffsets, 0, { groupId: 'g', topics })
    expect(answer).toMatchObject({ errorCode: NONE, responses: [{ partitions: [{ errorCode: NONE }] }] })
    expect(scene.env.clock.now() - began).toBeGreaterThan(500)
  }))

test('a member loses a deleted topic at once, although the next assignment is put off', () =>
  sharing([], async ({ client, member }) => {
    const configs = [{ name: 'share.assignment.interval.ms', configOperation: 0, value: '10000' }]
    await client.ask(IncrementalAlterConfigs, 1, { resources: [{ resourceType: GROUP, resourceName: 'g', configs }], validateOnly: false })
    const a = await member('a')
    await a.beat(0)
    await client.ask(DeleteTopics, 5, { topicNames: ['orders'], timeoutMs: 1000 })
    expect(await a.beat(2)).toMatchObject({ memberEpoch: 2, assignment: { topicPartitions: [] } })
    expect(await a.beat(2)).toMatchObject({ memberEpoch: 2, assignment: null })
  }))
