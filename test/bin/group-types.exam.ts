// The group commands with each type of group, and after transactions. Needs `npm run build`, which `npm run exams` runs first.
import { expect } from 'vitest'
import { requestDirectly } from '../../src/broker/direct-requests.ts'
import { kafkaTest, type TestKafka } from '../../src/index/runners/vitest.ts'
import { Kafka, type Transaction } from '../../src/index.ts'
import { StreamsGroupHeartbeat } from '../../src/protocol/api/88-streams-group-heartbeat.ts'
import { topologyOf } from '../coordinators/group/streams/topology-of.ts'
import { ottla } from './processes.ts'
import { jsonLines, refused } from './shared-broker.ts'

const test = kafkaTest({ timeoutMs: 20_000 })
const SLOW = { timeout: 180_000 }

function commandsOf({ brokers }: TestKafka) {
  const run = (line: string) => ottla([...line.split(' '), '--bootstrap-server', String(brokers)])
  const done = async (line: string) => {
    const { code, out, err } = await run(line)
    expect({ code, err }).toEqual({ code: 0, err: '' })
    return out
  }
  return { run, done, json: async (line: string) => jsonLines(await done(`${line} --json`)) }
}

test("markers and aborted records are no lag, except in Kafka's tool", SLOW, async ({ kafka, topic }) => {
  const { run, json } = commandsOf(kafka)
  await using client = new Kafka({ bootstrapServers: kafka.brokers })
  const producer = client.producer({ transactionalId: 'shop' })
  const write = (tx: Transaction) => tx.sendBatch(['a', 'b'].map(value => ({ topic, value })))
  await producer.transaction(write)
  await expect(producer.transaction(tx => write(tx).then(() => Promise.reject(new Error('aborted'))))).rejects.toThrow('aborted')
  await client.admin().alterGroupOffsets('billing', [{ topic, partition: 0, offset: 2 }])
  await client.admin().alterGroupOffsets('mailing', [{ topic, partition: 0, offset: 1 }])
  await expect(kafka).toHaveLag('billing', 0)

  expect(await json('group lag')).toMatchObject([
    { groupId: 'billing', lag: 0 },
    { groupId: 'mailing', lag: 1 },
  ])
  expect(await json('group describe billing')).toMatchObject([{ lag: 0, partitions: [{ committedOffset: 2, endOffset: 6, lag: 0 }] }])
  expect((await run('kafka-consumer-groups --describe --group billing')).out).toMatch(/ 0 +2 +6 +4 /)
})

test('a share group is described, moved and deleted', SLOW, async ({ kafka, topic }) => {
  const { run, done, json } = commandsOf(kafka)
  await using client = new Kafka({ bootstrapServers: kafka.brokers })
  const member = client.shareConsumer({ groupId: 'workers' })
  member.subscribe([topic])
  const running = member.run({ each: () => {} })
  await kafka.settled('workers')
  const producer = client.producer({ transactionalId: 'shop' })
  await producer.transaction(tx => tx.sendBatch(['a', 'b'].map(value => ({ topic, value }))))
  await expect(kafka).toHaveLag('workers', 0)
  expect(await done('group describe workers')).toMatch(
    /^workers {2}share group, Stable, 1 member, .*lag 0\n.*START +END +LAG +MEMBERS\n.* 3 +0 +1\n/s,
  )
  expect(refused(await run(`group reset-offsets workers -t ${topic} --to-earliest --execute`))).toContain('workers has 1 member')
  await member.close()
  await running

  await kafka.send(topic, 'c')
  expect(await json('group lag')).toEqual([{ groupId: 'workers', topic, members: 0, partitions: 1, lag: 1 }])
  await done('group reset-offsets workers --all-topics --to-earliest --execute')
  expect(await json('group lag workers')).toMatchObject([{ lag: 3 }])
  expect(await done('kafka-consumer-groups --list')).toBe('')
  expect((await run('kafka-consumer-groups --describe --group workers')).err).toContain('is not a consumer group, but a share group')

  expect((await run(`group delete-offsets workers -t ${topic}:0`)).err).toContain('deleted only for whole topics')
  await done(`group delete-offsets workers -t ${topic}`)
  expect(await json('group describe workers')).toMatchObject([{ protocolType: 'share', state: 'Empty', partitions: [] }])
  await done('group delete workers')
  expect(refused(await run('group describe workers'))).toContain('GROUP_ID_NOT_FOUND')
})

test('a streams group is described, moved and deleted', SLOW, async ({ kafka }) => {
  const { done, json } = commandsOf(kafka)
  await kafka.createTopic({ name: 'lines' })
  for (const line of ['a', 'b', 'c']) await kafka.send('lines', line)
  // A request of a client creates the topic of the coordinators.
  await using client = new Kafka({ bootstrapServers: kafka.brokers })
  await client.admin().listGroupOffsets('counting')
  const nothing = { userEndpoint: null, clientTags: null, taskOffsets: null, taskEndOffsets: null, endpointInformationEpoch: 0 }
  const member = { ...nothing, groupId: 'counting', memberId: 'a', activeTasks: [], standbyTasks: [], warmupTasks: [] }
  const beat = async (memberEpoch: number) => {
    const topology = memberEpoch === 0 ? topologyOf('0: lines') : null
    const request = { ...member, memberEpoch, topology, rebalanceTimeoutMs: 60_000, processId: 'p', instanceId: null, rackId: null }
    expect(await requestDirectly(kafka.cluster.brokers[0]!, StreamsGroupHeartbeat, request as never)).toMatchObject({ errorCode: 0 })
  }
  await beat(0)
  const members = [{ memberId: 'a', partitions: [{ topic: 'lines', partition: 0 }] }]
  expect(await json('group describe counting')).toMatchObject([{ protocolType: 'streams', members }])
  await beat(-1)

  await done('group reset-offsets counting -t lines --to-offset 1 --execute')
  expect(await json('group lag')).toMatchObject([{ groupId: 'counting', topic: 'lines', lag: 2 }])
  expect(await done('group describe counting')).toMatch(/^counting {2}streams group, Empty, 0 members, .*lag 2\n/)
  await done('group delete-offsets counting -t lines')
  await done('group delete counting')
  expect(await json('group list')).toEqual([])
})
