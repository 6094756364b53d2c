// The setting `timing`: its defaults, and on virtual time how long a cluster takes to replace a broker.
import { expect, test } from 'vitest'
import { requestDirectly } from '../../src/broker/direct-requests.ts'
import { parseConfig } from '../../src/config/config.ts'
import { SimWorld } from '../../src/env/virtual/world.ts'
import { SimulatedCluster } from '../../src/products/simulation/cluster/cluster.ts'
import type { Fault } from '../../src/products/simulation/cluster/faults.ts'
import { FindCoordinator } from '../../src/protocol/api/10-find-coordinator.ts'
import { CreateTopics } from '../../src/protocol/api/19-create-topics.ts'
import { InitProducerId } from '../../src/protocol/api/22-init-producer-id.ts'
import { AddPartitionsToTxn } from '../../src/protocol/api/24-add-partitions-to-txn.ts'

test("timing=kafka gives Kafka's defaults, and a key that is set wins", () => {
  expect(parseConfig({ timing: 'kafka', 'group.initial.rebalance.delay.ms': '0' })).toMatchObject({
    'broker.session.timeout.ms': 9000,
    'replica.lag.time.max.ms': 30_000,
    'group.initial.rebalance.delay.ms': 0,
  })
  expect(parseConfig({})['broker.session.timeout.ms']).toBe(1500)
  expect(() => parseConfig({ timing: 'slow' })).toThrow(/quick, kafka/)
})

/** Three nodes, and a partition that is led by the controller or by another node. */
async function started(timing: string, { isController = false } = {}) {
  const world = new SimWorld(1)
  const cluster = new SimulatedCluster(world, { nodes: 3, properties: { timing }, fail: reason => expect.fail(reason) })
  await world.run(() => cluster.start())
  const victim = cluster.nodes.find(({ node }) => node!.quorum.isLeader === isController)!
  const others = cluster.nodes.filter(node => node !== victim)
  const assignments = [{ partitionIndex: 0, brokerIds: [victim, ...others].map(({ id }) => id) }]
  const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
  await world.run(() => requestDirectly(victim.node!.broker, CreateTopics, { topics, timeoutMs: 10_000, validateOnly: false }))
  await world.runFor(3000)
  const partition = () => others[0]!.node!.image.topics.get('orders')!.partitions[0]!
  /** Virtual seconds until the condition holds. */
  const secondsUntil = async (condition: () => boolean): Promise<number> => {
    const from = world.now
    while (!condition() && world.now < from + 400_000) await world.runFor(50)
    return (world.now - from) / 1000
  }
  const cause = (fault: object) => cluster.apply({ ...fault, host: victim.name } as Fault)
  return {
    world,
    cluster,
    cause,
    secondsUntil,
    isReplaced: () => partition().leader !== victim.id,
    isWhole: () => cluster.whatIsMissing() === '',
  }
}

const kill = (downMs: number) => ({ type: 'kill', power: false, silent: false, downMs })
const pause = { type: 'pause', ms: 60_000 }

// Kafka counts 9 s from the last heartbeat, which is up to 2 s old. A new controller counts from its election.
test.each([
  ['quick', 'is killed', 0, 0.5, kill(60_000), false],
  ['quick', 'stands still', 1, 2.5, pause, false],
  ['kafka', 'is killed', 7, 10.5, kill(60_000), false],
  ['kafka', 'is killed and starts again at once', 7, 10.5, kill(100), false],
  ['kafka', 'stands still', 7, 10.5, pause, false],
  ['kafka', 'is killed while it is the controller', 10, 15, kill(60_000), true],
  ['kafka', 'is stopped in order', 0, 2.5, { type: 'restart', downMs: 60_000 }, false],
])('timing %s: a leader that %s is replaced after %s to %s s', async (timing, _, least, most, fault, isController) => {
  const { cause, secondsUntil, isReplaced } = await started(timing, { isController })
  cause(fault)
  const seconds = await secondsUntil(isReplaced)
  expect(seconds).toBeGreaterThanOrEqual(least)
  expect(seconds).toBeLessThanOrEqual(most)
})

test('timing kafka: a broker that was killed comes back in sync, and leads again only at the periodic check', async () => {
  const { cause, secondsUntil, isReplaced, isWhole } = await started('kafka')
  cause(kill(100))
  await secondsUntil(isReplaced)
  expect(await secondsUntil(isWhole)).toBeLessThan(10)
  const seconds = await secondsUntil(() => !isReplaced())
  expect(seconds).toBeGreaterThan(200)
  expect(seconds).toBeLessThan(300)
})

test.each([
  ['quick', 1],
  ['kafka', 10],
])('timing %s: a transaction that begins at a full 10 s and times out after 1 s is aborted after %s s', async (timing, seconds) => {
  const { world, cluster, secondsUntil } = await started(timing)
  const transactionalId = 'billing'
  const brokers = cluster.nodes.map(({ node }) => node!.broker)
  await world.run(() => requestDirectly(brokers[0]!, FindCoordinator, { key: '', keyType: 1, coordinatorKeys: [transactionalId] }))
  await world.runFor(20_000 - (brokers[0]!.env.clock.wallTime() % 10_000))
  const broker = brokers.find(({ transactions }) => typeof transactions!.describe(transactionalId) !== 'number')!
  const init = { transactionalId, transactionTimeoutMs: 1000, producerId: -1, producerEpoch: -1, enable2Pc: false, keepPreparedTxn: false }
  const { producerId, producerEpoch } = await world.run(() => requestDirectly(broker, InitProducerId, init))
  const transaction = { transactionalId, producerId, producerEpoch, verifyOnly: false, topics: [{ name: 'orders', partitions: [0] }] }
  await world.run(() => requestDirectly(broker, AddPartitionsToTxn, { transactions: [transaction] } as never))
  const isOpen = () => (broker.transactions!.describe(transactionalId) as { status: string }).status === 'Ongoing'
  expect(await secondsUntil(() => !isOpen())).toBeCloseTo(seconds, 0)
})
