// A request with several faults gets the error that Kafka finds first.
import { expect, test } from 'vitest'
import { JoinGroup } from '../../src/protocol/api/11-join-group.ts'
import { AddPartitionsToTxn } from '../../src/protocol/api/24-add-partitions-to-txn.ts'
import { TxnOffsetCommit } from '../../src/protocol/api/28-txn-offset-commit.ts'
import { OffsetDelete } from '../../src/protocol/api/47-offset-delete.ts'
import { ConsumerGroupHeartbeat } from '../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { ConsumerGroupDescribe } from '../../src/protocol/api/69-consumer-group-describe.ts'
import { ShareGroupDescribe } from '../../src/protocol/api/77-share-group-describe.ts'
import { StreamsGroupDescribe } from '../../src/protocol/api/89-streams-group-describe.ts'
import { errorName } from '../../src/protocol/errors.ts'
import { findCoordinator, joinRequest } from '../coordinators/group/group-client.ts'
import { createTopic, withNode } from '../node/test-node.ts'

const nameOf = ({ errorCode }: { readonly errorCode: number }) => errorName(errorCode)

test('JoinGroup checks the session timeout, the coordinator, the size of the group, the protocol, the member id and the subscription', () =>
  withNode(
    async scene => {
      const client = await scene.connect()
      const join = async (fields: object) => {
        const answer = await client.ask(JoinGroup, 9, { ...joinRequest('g'), memberId: 'old', ...fields })
        return `${nameOf(answer)} ${answer.memberId}`.trim()
      }
      const member = { groupId: 'g', memberEpoch: 0, rebalanceTimeoutMs: 10_000, topicPartitions: [], subscribedTopicNames: ['orders'] }
      expect(await join({ sessionTimeoutMs: 1 })).toBe('INVALID_SESSION_TIMEOUT old')
      expect(await join({})).toBe('NOT_COORDINATOR')
      await findCoordinator(scene, client, 'g')
      await client.ask(ConsumerGroupHeartbeat, 1, { ...member, memberId: 'a' })
      const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
      expect(await join({ memberId: '', protocolType: 'connect' })).toBe('INCONSISTENT_GROUP_PROTOCOL')
      expect(await join({ memberId: '', protocols })).toMatch(/^MEMBER_ID_REQUIRED test-/)
      expect(await join({ protocols })).toBe('INCONSISTENT_GROUP_PROTOCOL')
      await client.ask(ConsumerGroupHeartbeat, 1, { ...member, memberId: 'b' })
      expect(await join({ protocolType: 'connect' })).toBe('GROUP_MAX_SIZE_REACHED')
    },
    { 'group.consumer.max.size': '2' },
  ))

test('OffsetDelete checks the group before the topics', () =>
  withNode(async scene => {
    const client = await scene.connect()
    await findCoordinator(scene, client, 'g')
    const topics = [{ name: 'absent', partitions: [{ partitionIndex: 0 }] }]
    expect(nameOf(await client.ask(OffsetDelete, 0, { groupId: '', topics }))).toBe('INVALID_GROUP_ID')
    expect(nameOf(await client.ask(OffsetDelete, 0, { groupId: 'g', topics }))).toBe('GROUP_ID_NOT_FOUND')
  }))

test('the descriptions of consumer, share and streams groups check the group id before the coordinator', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    for (const api of [ConsumerGroupDescribe, ShareGroupDescribe, StreamsGroupDescribe]) {
      const { groups } = await client.ask(api, 1, { groupIds: ['', 'g'], includeAuthorizedOperations: false })
      expect(groups.map(nameOf)).toEqual(['INVALID_GROUP_ID', 'NOT_COORDINATOR'])
    }
  }))

test('AddPartitionsToTxn and TxnOffsetCommit check the topics before the coordinator', () =>
  withNode(async ({ connect }) => {
    const client = await connect()
    await createTopic(client, 'orders')
    const producer = { transactionalId: 't', producerId: 1, producerEpoch: 0 }
    for (const verifyOnly of [false, true]) {
      const transactions = [{ ...producer, verifyOnly, topics: [{ name: 'orders', partitions: [9, 0] }] }]
      const { resultsByTransaction } = await client.ask(AddPartitionsToTxn, 5, { transactions })
      const errors = resultsByTransaction[0]!.topicResults[0]!.resultsByPartition.map(each => errorName(each.partitionErrorCode))
      expect(errors).toEqual(['UNKNOWN_TOPIC_OR_PARTITION', 'OPERATION_NOT_ATTEMPTED'])
    }
    const partitions = [9, 0].map(partitionIndex => ({ partitionIndex, committedOffset: 1, committedMetadata: null }))
    const { topics } = await client.ask(TxnOffsetCommit, 3, { ...producer, groupId: 'g', topics: [{ name: 'orders', partitions }] })
    expect(topics[0]!.partitions.map(nameOf)).toEqual(['UNKNOWN_TOPIC_OR_PARTITION', 'NOT_COORDINATOR'])
  }))
