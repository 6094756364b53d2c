// An unclean election ends with the best log of the running replicas, although the controller elects the first of them.
import { expect, test } from 'vitest'
import { aboutLeaderless } from '../../../bin/commands/log-ends.ts'
import { replicaEnds } from '../../../src/products/operations/logs/replica-ends.ts'
import { hostOf } from '../cluster/test-cluster.ts'
import { type Shop, withShop } from './old-copy.ts'

const TOPIC = 'payments'
const [FIRST, BEHIND, COMPLETE] = [4, 5, 6]

/** FIRST leads the partition. BEHIND is down, and lacks the last two of four records. */
function withPartition(body: (shop: Shop) => Promise<void>) {
  return withShop({ nodes: 6, layout: 'separate' }, async shop => {
    const assignments = [{ partitionIndex: 0, brokerIds: [FIRST, BEHIND, COMPLETE] }]
    const configs = [{ name: 'min.insync.replicas', value: '1' }]
    const topics = [{ name: TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    await shop.cluster.node(FIRST).broker.controller.createTopics({ topics, timeoutMs: 5000, validateOnly: false })
    await shop.write(TOPIC, [0])
    await shop.end(BEHIND, 'stop')
    await shop.write(TOPIC, [0])
    await body(shop)
  })
}

/** The last in-sync replica returns with an empty disk. */
async function replaceDisk(shop: Shop, starts = [FIRST, BEHIND, COMPLETE]) {
  for (const id of [COMPLETE, FIRST]) await shop.end(id, 'stop')
  shop.cluster.world.host(hostOf(FIRST)).storage.tree.remove('/data')
  for (const id of starts) {
    shop.start(id)
    await shop.pause(1500)
  }
  await shop.started()
}

const elect = (shop: Shop) => shop.withClient(kafka => kafka.admin().electLeaders('unclean', [{ topic: TOPIC, partition: 0 }]))

function enable({ cluster }: Shop) {
  const configs = [{ name: 'unclean.leader.election.enable', configOperation: 0, value: 'true' }]
  const resources = [{ resourceType: 2, resourceName: TOPIC, configs }]
  return cluster.node(FIRST).broker.controller.incrementalAlterConfigs({ resources, validateOnly: false })
}

function served({ cluster }: Shop, id: number, withinMs: number) {
  const { image, broker } = cluster.node(id)
  return cluster.until(`broker ${id} serves`, () => broker.replicas.serves(image.topics.get(TOPIC)!.topicId, 0), withinMs)
}

async function expectAllRecords(shop: Shop) {
  shop.cluster.heal()
  await shop.write(TOPIC, [0])
  expect(await shop.missing()).toEqual([])
}

test.each([
  ['ElectLeaders', elect],
  ['turning the setting on', enable],
])('%s elects the complete replica, not the empty one', (_, request) =>
  withPartition(async shop => {
    await replaceDisk(shop)
    await request(shop)
    await served(shop, COMPLETE, 1000)
    await expectAllRecords(shop)
    await shop.expectOneHistory()
  }),
)

test('ElectLeaders does not wait for a broker that is down', () =>
  withPartition(async shop => {
    await replaceDisk(shop, [FIRST, COMPLETE])
    await elect(shop)
    await served(shop, COMPLETE, 1000)
    await expectAllRecords(shop)
  }))

test('with the setting, an empty replica that starts first waits for the others', () =>
  withPartition(async shop => {
    await enable(shop)
    await replaceDisk(shop)
    await expectAllRecords(shop)
  }))

test('with the setting, the best replica replaces a fenced leader, without a wait for that leader', () =>
  withPartition(async shop => {
    await enable(shop)
    await shop.end(COMPLETE, 'stop')
    shop.cluster.isolate(FIRST, [BEHIND, COMPLETE])
    for (const id of [BEHIND, COMPLETE]) shop.start(id)
    await shop.pause(15_000)
    expect(shop.cluster.partition(TOPIC)!.isr).toEqual([FIRST])
    await shop.end(FIRST, 'kill')
    await served(shop, COMPLETE, 1000)
    await expectAllRecords(shop)
  }))

test('a running replica that never responds delays the election by 10 s', () =>
  withPartition(async shop => {
    await replaceDisk(shop)
    shop.cluster.isolate(BEHIND, [FIRST, COMPLETE])
    await elect(shop)
    await served(shop, COMPLETE, 10_200)
    await expectAllRecords(shop)
  }))

test.each(['stop', 'power cut'] as const)('the search goes on after a %s of the elected replica', how =>
  withPartition(async shop => {
    await replaceDisk(shop)
    shop.cluster.isolate(BEHIND, [FIRST])
    await elect(shop)
    await shop.pause(1000)
    await shop.end(FIRST, how)
    shop.start(FIRST)
    await shop.started()
    await expectAllRecords(shop)
  }),
)

test('an elected replica that restarts during the search also waits for brokers that are down by then', () =>
  withPartition(async shop => {
    await replaceDisk(shop)
    shop.cluster.isolate(BEHIND, [FIRST])
    await elect(shop)
    await shop.pause(1000)
    for (const id of [FIRST, BEHIND, COMPLETE]) await shop.end(id, 'kill')
    shop.start(FIRST)
    await shop.started()
    await shop.pause(3000)
    const { image, broker } = shop.cluster.node(FIRST)
    expect(broker.replicas.serves(image.topics.get(TOPIC)!.topicId, 0)).toBe(false)
    for (const id of [BEHIND, COMPLETE]) shop.start(id)
    await shop.started()
    await expectAllRecords(shop)
  }))

/** BEHIND is elected uncleanly and does some work. Then it restarts, and meets the two replicas with the dropped records. */
async function meetDroppedRecords(shop: Shop, work: () => Promise<unknown>) {
  for (const id of [COMPLETE, FIRST]) await shop.end(id, 'stop')
  shop.start(BEHIND)
  await shop.started()
  await elect(shop)
  await served(shop, BEHIND, 1000)
  await work()
  await shop.end(BEHIND, 'stop')
  for (const id of [FIRST, COMPLETE]) shop.start(id)
  await shop.started()
  shop.start(BEHIND)
  await shop.started()
  await shop.write(TOPIC, [0])
}

test('a record that was written after the election stays when the dropped records return', () =>
  withPartition(async shop => {
    const dropped = shop.acknowledged.slice(-2).map(each => each.join(' '))
    await meetDroppedRecords(shop, () => shop.write(TOPIC, [0]))
    expect(await shop.missing()).toEqual(dropped)
    await shop.expectOneHistory()
  }))

test('records that were deleted after the election stay deleted when the dropped records return', () =>
  withPartition(async shop => {
    const partition = { topic: TOPIC, partition: 0 }
    await meetDroppedRecords(shop, () => shop.withClient(kafka => kafka.admin().deleteRecords([{ ...partition, beforeOffset: 2 }])))
    await shop.whole()
    const logs = [FIRST, BEHIND, COMPLETE].map(
      id =>
        shop.cluster
          .node(id)
          .broker.replicas.all()
          .find(({ topic }) => topic === TOPIC)!.log,
    )
    expect(logs.map(log => [log.logStartOffset, log.logEndOffset])).toEqual(Array(3).fill([2, 4]))
  }))

test('the command line shows each log end, and names the broker to start', () =>
  withPartition(async shop => {
    await replaceDisk(shop, [FIRST, COMPLETE])
    const ends = await shop.withClient(async kafka => replicaEnds(kafka, await kafka.admin().describeTopics([TOPIC])))
    expect(ends.map(({ end }) => end)).toEqual([{ offset: 0, epoch: -1 }, 'down', { offset: 4, epoch: 0 }])
    expect(aboutLeaderless(TOPIC, ends)).toMatch(/payments-0 +6 +4 +0\n\nStart broker 5 first.*--unclean --topic payments --partition 0/s)
    expect(aboutLeaderless(TOPIC, [ends[1]!])).not.toContain('--unclean')
  }))
