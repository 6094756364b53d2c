import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { FindCoordinator } from '../../../src/protocol/api/10-find-coordinator.ts'
import { CreateAcls } from '../../../src/protocol/api/30-create-acls.ts'
import { ConsumerGroupHeartbeat } from '../../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { createTopic, type RawClient, withNode } from '../../node/test-node.ts'

/** @returns a function that sends the next heartbeat, and returns the number of assigned topics if it has changed */
async function member(client: RawClient) {
  await createTopic(client, 'orders')
  await client.ask(FindCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] })
  const joining = { rebalanceTimeoutMs: 60_000, subscribedTopicRegex: 'ord.*', topicPartitions: [] }
  let memberEpoch = 0
  return async () => {
    const answer = await client.ask(ConsumerGroupHeartbeat, 1, {
      groupId: 'g',
      memberId: 'm',
      memberEpoch,
      ...(memberEpoch === 0 && joining),
    })
    memberEpoch = answer.memberEpoch
    return answer.assignment?.topicPartitions.length
  }
}

test.each([
  ['quick', [1, undefined]],
  ['kafka', [0, 1]],
])('with timing=%s, the first heartbeats of a regular expression bring %j topics', (timing, expected) =>
  withNode(
    async ({ connect }) => {
      const heartbeat = await member(await connect())
      expect([await heartbeat(), await heartbeat()]).toEqual(expected)
    },
    { timing, 'group.consumer.assignment.interval.ms': '0' },
  ),
)

test('a regular expression loses a topic that the member may no longer describe', () =>
  withNode(
    async ({ connect, env }) => {
      const client = await connect()
      const heartbeat = await member(client)
      expect(await heartbeat()).toBe(1)
      const topic = { resourceType: 2, resourceName: 'orders', resourcePatternType: 3 }
      await client.ask(CreateAcls, 3, { creations: [{ ...topic, principal: 'User:other', host: '*', operation: 2, permissionType: 3 }] })
      await sleep(env.clock, 15_000)
      expect(await heartbeat()).toBeUndefined()
      await sleep(env.clock, 6000)
      expect(await heartbeat()).toBe(0)
    },
    {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'group.consumer.regex.refresh.interval.ms': '20000',
    },
  ))
