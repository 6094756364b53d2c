// The controllers of three nodes: how requests find the active one, and which brokers are fenced.
import { expect, test } from 'vitest'
import { INVALID_UPDATE_VERSION } from '../../../src/protocol/errors.ts'
import { createTopics } from '../node.ts'
import { ManyNodes, outcomeOf } from './many.ts'

const orders = createTopics({ name: 'orders', numPartitions: 3, replicationFactor: 3 })

async function withOrders(body: (many: ManyNodes) => Promise<void>, o: ConstructorParameters<typeof ManyNodes>[0] = {}): Promise<void> {
  const many = new ManyNodes(o)
  await many.run(async () => {
    await many.start()
    await many.node(3).router.operations.createTopics(orders)
    await body(many)
  })
}

const partitions = (many: ManyNodes, at = many.leaderId) => many.node(at).image.topics.get('orders')!.partitions

test('a request reaches the active controller from any node, and its answer includes an offset that the node then waits for', () =>
  withOrders(async many => {
    for (const { router, publisher } of many.nodes.values()) {
      const { response, offset } = await router.operations.createTopics(orders)
      expect(response.topics[0]).toMatchObject({ name: 'orders', errorCode: 36 })
      await publisher.whenApplied(offset)
      expect(publisher.image.topics.has('orders')).toBe(true)
    }
  }))

test('a request does not wait for a controller that died, but goes to the next one', () =>
  withOrders(async many => {
    many.cut.add(1)
    const created = many.node(3).router.operations.createTopics(createTopics({ name: 'payments' }))
    await many.sleep(50)
    many.elect(2)
    const { response } = await created
    expect(response.topics[0]!.errorCode).toBe(0)
    expect(many.node(2).image.topics.has('payments')).toBe(true)
  }))

test('a repeated request gets the result of the first one, whose answer was lost', () =>
  withOrders(async many => {
    const created = many.node(3).router.operations.createTopics(createTopics({ name: 'payments' }))
    await many.until('it is agreed on', () => many.node(2).image.topics.has('payments'))
    many.node(1).kill()
    many.elect(2)
    expect((await created).response.topics[0]).toMatchObject({ errorCode: 0, topicId: many.leader.image.topics.get('payments')!.topicId })
  }))

test('a topic that was deleted between two attempts of its creation gets another id', () =>
  withOrders(async many => {
    const { operations } = many.leader.controller
    const attempt = async () => (await operations.createTopics({ ...createTopics({ name: 'payments' }), requestId: 7 })).response.topics[0]!
    const first = await attempt()
    expect(await attempt()).toEqual(first)
    await operations.deleteTopics({ timeoutMs: 1000, topics: [], topicNames: ['payments'] })
    expect(await attempt()).toEqual({ ...first, topicId: expect.not.stringContaining(first.topicId!) })
  }))

test('a repeated request times out if the change does not reach its node', () =>
  withOrders(async many => {
    many.node(1).kill()
    const deleted = outcomeOf(many.node(3).router.operations.deleteTopics({ timeoutMs: 1000, topics: [], topicNames: ['orders'] }))
    many.elect(2)
    many.node(3).quorum.isStalled = true
    expect(await deleted).toBe('REQUEST_TIMED_OUT')
    expect(many.leader.image.topics.has('orders')).toBe(false)
  }))

test('without a controller, a request waits until its timeout', () =>
  withOrders(async many => {
    many.node(1).kill()
    const before = many.world.now
    expect(await outcomeOf(many.node(3).router.operations.createTopics({ ...orders, timeoutMs: 3000 }))).toBe('REQUEST_TIMED_OUT')
    expect(many.world.now - before).toBeGreaterThanOrEqual(3000)
    expect(many.world.now - before).toBeLessThan(3100)
  }))

test('closing the router fails all waiting requests', () =>
  withOrders(async many => {
    many.node(1).kill()
    const waiting = outcomeOf(many.node(3).router.operations.createTopics(orders))
    await many.sleep(30)
    many.node(3).router.close()
    expect(await waiting).toBe('NOT_CONTROLLER')
  }))

test('a broker whose process is gone is fenced at once', () =>
  withOrders(async many => {
    const before = many.world.now
    many.node(3).kill()
    await many.until('it is fenced', () => many.leader.image.brokers.get(3)!.fenced)
    expect(many.world.now - before).toBeLessThan(20)
    expect(partitions(many).every(({ leader, isr }) => leader !== 3 && !isr.includes(3))).toBe(true)
  }))

test('a lost connection to a running process fences no broker', () =>
  withOrders(async many => {
    many.node(1).controller.peerLost(3)
    await many.sleep(5000)
    expect(many.leader.image.brokers.get(3)!.fenced).toBe(false)
  }))

test("if another process runs at a broker's address, the broker counts as gone until it registers", () =>
  withOrders(async many => {
    many.node(1).controller.peerConnected(3, 'process 3.1')
    await many.sleep(50)
    expect(many.leader.image.brokers.get(3)!.fenced).toBe(false)
    many.node(1).controller.peerConnected(3, 'process 3.2')
    await many.until('it is fenced', () => many.leader.image.brokers.get(3)!.fenced)
  }))

test('a silent broker is fenced when its session ends, and serves again after its next heartbeat', () =>
  withOrders(async many => {
    many.node(3).silent = true
    await many.sleep(1200)
    expect(many.leader.image.brokers.get(3)!.fenced).toBe(false)
    await many.sleep(800)
    expect(many.leader.image.brokers.get(3)!.fenced).toBe(true)
    many.node(3).silent = false
    await many.until('it serves', () => !many.leader.image.brokers.get(3)!.fenced)
    expect(many.leader.image.brokers.get(3)!.brokerEpoch).toBe(many.node(3).brokerEpoch)
  }))

test('a new controller connects to every broker in service, and fences those that are gone', () =>
  withOrders(async many => {
    many.node(1).kill()
    const before = many.world.now
    many.elect(2)
    await many.until('the old one is fenced', () => many.leader.image.brokers.get(1)!.fenced)
    expect(many.world.now - before).toBeLessThan(20)
    await many.sleep(10_000)
    expect(many.leader.image.brokers.get(3)!.fenced).toBe(false)
    expect(partitions(many).every(({ leader }) => leader === 2 || leader === 3)).toBe(true)
  }))

test('a new controller fences a broker if another process, which may register late, runs at its address', () =>
  withOrders(async many => {
    many.node(3).restart()
    const before = many.world.now
    many.elect(2)
    await many.until('it is fenced', () => many.leader.image.brokers.get(3)!.fenced)
    expect(many.world.now - before).toBeLessThan(20)
  }))

test('a former leader of the quorum that hangs loses its partition leaderships before a whole session has passed', () =>
  withOrders(async many => {
    many.cut.add(1)
    const before = many.world.now
    many.elect(2)
    await many.until('the old one is fenced', () => many.leader.image.brokers.get(1)!.fenced)
    expect(many.world.now - before).toBeGreaterThan(700)
    expect(many.world.now - before).toBeLessThan(1100)
  }))

test('elections every second fence no live broker', () =>
  withOrders(async many => {
    const epochs = partitions(many).map(({ leaderEpoch }) => leaderEpoch)
    for (let round = 0; round < 12; round++) {
      many.elect(1 + (round % 3))
      await many.sleep(1000)
    }
    expect([...many.leader.image.brokers.values()].filter(({ fenced }) => fenced)).toEqual([])
    expect(partitions(many).map(({ leaderEpoch }) => leaderEpoch)).toEqual(epochs)
  }))

test('a controller that was paused itself fences no broker for that', () =>
  withOrders(async many => {
    const before = partitions(many)
    for (let phase = 0; phase < 10; phase++) {
      await many.sleep(1000 + 25 * phase)
      many.world.host('node-1').pausedUntil = many.world.now + 4000
      await many.sleep(4000)
    }
    expect([...many.leader.image.brokers.values()].filter(({ fenced }) => fenced)).toEqual([])
    expect(partitions(many)).toEqual(before)
  }))

test('a broker that shuts down hands over its leaderships, and may stop when the other brokers know', () =>
  withOrders(async many => {
    const node = many.node(3)
    node.wantsShutdown = true
    await many.until('it may stop', () => node.mayShutDown, 1500)
    expect(many.leader.image.brokers.get(3)).toMatchObject({ fenced: true, shuttingDown: true })
    expect(partitions(many).every(({ leader, isr }) => leader !== 3 && !isr.includes(3))).toBe(true)
  }))

test('a controlled shutdown continues with a new controller', () =>
  withOrders(async many => {
    many.node(3).wantsShutdown = true
    await many.until('the controller knows of the shutdown', () => many.leader.image.brokers.get(3)!.shuttingDown)
    many.elect(2)
    await many.until('it may stop', () => many.node(3).mayShutDown, 3000)
    expect(many.leader.image.brokers.get(3)!.fenced).toBe(true)
  }))

test('preferred replicas become leaders again shortly after they are in sync', () =>
  withOrders(async many => {
    many.node(3).kill()
    await many.until('it is fenced', () => many.leader.image.brokers.get(3)!.fenced)
    many.gone.delete(3)
    many.node(3).quorum.leaderIs(1)
    await many.node(3).register()
    for (const { partition, leader, leaderEpoch, partitionEpoch } of partitions(many)) {
      const newIsr = [1, 2, 3].map(brokerId => ({ brokerId, brokerEpoch: many.node(brokerId).brokerEpoch }))
      const { id, brokerEpoch, router, image } = many.node(leader)
      const change = { partition, leaderEpoch, partitionEpoch, newIsr }
      const { topicId } = image.topics.get('orders')!
      const { response } = await router.operations.alterPartition({
        brokerId: id,
        brokerEpoch,
        topics: [{ topicId, partitions: [change] }],
      })
      expect(response).toEqual({ errorCode: 0, topics: [{ topicId, partitions: [{ partition, errorCode: 0 }] }] })
    }
    expect(partitions(many).filter(({ leader }) => leader === 3)).toEqual([])
    await many.sleep(1000)
    expect(partitions(many).filter(({ leader }) => leader === 3)).toEqual([])
    await many.sleep(1000)
    expect(partitions(many).every(({ leader, replicas }) => leader === replicas[0])).toBe(true)
  }))

test('any node returns the description of the quorum from its leader: voters with their listeners, observers, and progress', () =>
  withOrders(
    async many => {
      many.cut.add(2)
      await many.leader.router.operations.createTopics(createTopics({ name: 'payments' }))
      const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
      const { response } = await many.node(4).router.operations.describeQuorum({ topics })
      const partition = response.topics[0]!.partitions[0]!
      expect(partition).toMatchObject({ leaderId: 1, leaderEpoch: 1, highWatermark: many.log.length, errorCode: 0 })
      expect(partition.currentVoters.map(({ replicaId }) => replicaId)).toEqual([1, 2, 3])
      expect(partition.observers).toMatchObject([
        { replicaId: 4, logEndOffset: many.log.length, lastFetchTimestamp: 5, lastCaughtUpTimestamp: 4 },
      ])
      const [leader, behind] = partition.currentVoters
      expect(leader!.lastFetchTimestamp).toBeGreaterThan(1e12)
      expect(behind!.logEndOffset).toBeLessThan(many.log.length)
      expect(response.nodes!.map(({ nodeId, listeners }) => [nodeId, listeners])).toEqual(
        [1, 2, 3].map(id => [id, [{ name: 'INTERNAL', host: 'h', port: 1000 + id }]]),
      )
      many.cut.clear()
      many.elect(1)
    },
    { count: 4 },
  ))

const shrinkTo = (many: ManyNodes, partition: number, members: readonly number[]) => {
  const { leader, leaderEpoch, partitionEpoch } = partitions(many, 3)[partition]!
  const { topicId } = many.node(3).image.topics.get('orders')!
  const newIsr = members.map(brokerId => ({ brokerId, brokerEpoch: many.node(brokerId).brokerEpoch }))
  const topics = [{ topicId, partitions: [{ partition, leaderEpoch, partitionEpoch, newIsr }] }]
  return many.node(leader).router.operations.alterPartition({ brokerId: leader, brokerEpoch: many.node(leader).brokerEpoch, topics })
}
/** Returns a partition whose leader is a broker that is not the controller in this test. */
const ledBy = (many: ManyNodes, id: number) => partitions(many, 3).find(({ leader }) => leader === id)!.partition

test('a decision that its controller could not commit is made again by the next one, from the committed state', () =>
  withOrders(async many => {
    const partition = ledBy(many, 3)
    const changed = shrinkTo(many, partition, [2, 3])
    // The request was decided and proposed. Then the controller loses its connections.
    await many.until('it is decided', () => many.node(1).quorum.logEndOffset > many.log.length)
    many.cut.add(1)
    many.elect(2)
    expect((await changed).response.topics[0]!.partitions).toEqual([{ partition, errorCode: 0 }])
    expect(partitions(many)[partition]).toMatchObject({ isr: [3, 2], partitionEpoch: 1 })
    many.cut.delete(1)
    many.elect(2)
  }))

test('an ISR change that was committed is not made twice if its answer was lost', () =>
  withOrders(async many => {
    const partition = ledBy(many, 3)
    const changed = shrinkTo(many, partition, [2, 3])
    await many.until('it is agreed on', () => partitions(many, 3)[partition]!.isr.length === 2)
    many.node(1).kill()
    many.elect(2)
    expect((await changed).response.topics[0]!.partitions).toEqual([{ partition, errorCode: INVALID_UPDATE_VERSION }])
    expect(partitions(many)[partition]).toMatchObject({ isr: [3, 2], partitionEpoch: 1 })
  }))

test('a leader that steps down as soon as it is the controller makes no decision and causes no error', () =>
  withOrders(async many => {
    many.elect(2)
    const { quorum, controller } = many.node(2)
    const answers = ['payments', 'refunds'].map(name => outcomeOf(controller.operations.createTopics(createTopics({ name }))))
    quorum.stepsDown = true
    expect(await Promise.all(answers)).toEqual(['NOT_CONTROLLER', 'NOT_CONTROLLER'])
    const later = outcomeOf(controller.operations.createTopics(createTopics({ name: 'payments' })))
    many.elect(3)
    expect(await later).toBe('NOT_CONTROLLER')
    expect((await many.node(2).router.operations.createTopics(createTopics({ name: 'payments' }))).response.topics[0]).toMatchObject({
      errorCode: 0,
    })
  }))

test('a former controller that does not know of its successor answers no request', () =>
  withOrders(async many => {
    many.cut.add(1)
    const answered = outcomeOf(many.node(1).controller.operations.createTopics(createTopics({ name: 'payments' })))
    many.elect(2)
    await many.sleep(1000)
    many.cut.delete(1)
    many.elect(2)
    expect(await answered).toBe('NOT_CONTROLLER')
    expect(many.leader.image.topics.has('payments')).toBe(false)
  }))

test('without auto.leader.rebalance.enable leaderships stay where they are', () =>
  withOrders(
    async many => {
      const moved = await shrinkTo(many, ledBy(many, 3), [2, 3])
      expect(moved.response.errorCode).toBe(0)
      many.node(3).kill()
      await many.until('it is fenced', () => many.leader.image.brokers.get(3)!.fenced)
      many.gone.delete(3)
      many.node(3).quorum.leaderIs(1)
      await many.node(3).register()
      await many.sleep(20)
      for (const { partition } of partitions(many)) await shrinkTo(many, partition, [1, 2, 3])
      await many.sleep(20_000)
      expect(partitions(many).filter(({ leader }) => leader === 3)).toEqual([])
    },
    { properties: { 'auto.leader.rebalance.enable': 'false' } },
  ))
