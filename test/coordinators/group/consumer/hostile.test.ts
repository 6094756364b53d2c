// Requests with the classic protocol that no honest client sends, to a group with the consumer protocol. They cost little time and memory.
import { expect, test } from 'vitest'
import { errorName } from '../../../../src/protocol/errors.ts'
import { subscription } from '../group-client.ts'
import { TestShard } from './test-shard.ts'

function join(it: TestShard, newMemberId: string, protocols: { name: string; metadata: Buffer }[]): string {
  const times = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 }
  const body = { groupId: 'g', memberId: '', groupInstanceId: null, ...times, protocolType: 'consumer', protocols, reason: null }
  const client = { apiVersion: 3, clientId: 'c', clientHost: '/h', newMemberId }
  const token = it.decide((shard, request, at) => shard.request({ type: 'join', request, ...client, body }, at))
  return errorName((it.answerTo(token) as { errorCode: number }).errorCode)
}

function groupInUse(): TestShard {
  const it = new TestShard()
  it.setTopic('t', 1)
  it.heartbeat('a', { subscribedTopicNames: ['t'] })
  return it
}

test('of 100,000 protocols, the first 100 are kept', () => {
  const it = groupInUse()
  const protocols = Array.from({ length: 100_000 }, (_, i) => ({
    name: `p${i}`,
    metadata: subscription('t').subarray(0, i === 0 ? 100 : 1),
  }))
  expect(join(it, 'b', protocols)).toBe('NONE')
  expect(it.shard.assigned.consumers.held.get('g')!.members.get('b')!.facts.classic!.supportedProtocols).toHaveLength(100)
  expect(join(it, 'c', protocols.slice(100))).toBe('INCONSISTENT_GROUP_PROTOCOL')
})

test.each([
  ['no protocol', [], 'INCONSISTENT_GROUP_PROTOCOL'],
  ['damaged metadata', [Buffer.from([0, 0, 255])], 'INCONSISTENT_GROUP_PROTOCOL'],
  ['60,000 topics', [subscription(...Array.from({ length: 60_000 }, (_, i) => `t${i}`))], 'INCONSISTENT_GROUP_PROTOCOL'],
  ['metadata that no record can hold', [Buffer.alloc(500_000), Buffer.alloc(600_000)], 'MESSAGE_TOO_LARGE'],
])('a member with %s is refused', (_, metadata, error) => {
  const it = groupInUse()
  expect(
    join(
      it,
      'b',
      metadata.map((each, i) => ({ name: `p${i}`, metadata: each })),
    ),
  ).toBe(error)
  expect(it.shard.assigned.consumers.held.get('g')!.members.size).toBe(1)
})
