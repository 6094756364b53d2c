// Brokers that advertise addresses which do not work from here, brokers that are down, and brokers that are gone when the client closes.
import { expect, test } from 'vitest'
import type { Connectivity } from '../../../src/client/engine/cluster/reachability.ts'
import { Kafka } from '../../../src/client/kafka.ts'
import { sleep } from '../../../src/env/env.ts'
import { SimWorld } from '../../../src/env/virtual/world.ts'
import { withNode } from '../../node/test-node.ts'
import { FakeCluster } from '../fake-cluster.ts'

const UNRESOLVED = 'broker1:9092 responds, but advertises broker.invalid:9092, which this machine cannot resolve: see advertised.listeners'

async function play(body: (world: SimWorld, cluster: FakeCluster, kafka: Kafka) => Promise<void>): Promise<void> {
  const world = new SimWorld(1)
  const cluster = new FakeCluster(world, 1)
  await world.run(async () => {
    const kafka = new Kafka(world.env('client'), { bootstrapServers: 'broker1:9092' })
    await body(world, cluster, kafka)
    await kafka.close()
  })
  expect(world.failures).toEqual([])
}

const calls: Record<string, (kafka: Kafka) => Promise<unknown>> = {
  'a producer': kafka => kafka.producer().send({ topic: 't', value: 'x' }),
  'a consumer': async kafka => {
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: { offset: 0 } }])
    for await (const record of consumer) return record
    return undefined
  },
  'a consumer that looks for its position': async kafka => {
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    for await (const record of consumer) return record
    return undefined
  },
  'an admin': kafka => kafka.admin().createTopics([{ name: 'u', numPartitions: 1 }]),
}

test.each(Object.keys(calls))('%s to a host name that does not exist fails within seconds', name =>
  play(async (world, cluster, kafka) => {
    cluster.advertisedHosts.set(1, 'broker.invalid')
    await cluster.startAll()
    cluster.createTopic('t', 1)
    const startedAt = world.now
    await expect(calls[name]!(kafka)).rejects.toThrow(UNRESOLVED)
    expect(world.now - startedAt).toBeLessThan(5000)
  }),
)

test('a consumer of one partition throws after 3 s if none of several brokers can be reached, and names their addresses', async () => {
  const world = new SimWorld(1)
  const cluster = new FakeCluster(world, 3)
  await world.run(async () => {
    // These hosts exist and refuse connections.
    for (const nodeId of [1, 2, 3]) {
      cluster.advertisedHosts.set(nodeId, `inside${nodeId}`)
      world.env(`inside${nodeId}`)
    }
    await cluster.startAll()
    cluster.createTopic('t', 1)
    const kafka = new Kafka(world.env('client'), { bootstrapServers: 'broker1:9092' })
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    const startedAt = world.now
    const polling = (async () => {
      for (;;) await consumer.poll({ maxWaitMs: 1000 })
    })()
    const reason = 'which refuses connections from this machine'
    const addresses = [1, 2, 3].map(nodeId => `inside${nodeId}:9092, ${reason}`)
    await expect(polling).rejects.toThrow(`broker1:9092 responds, but advertises ${addresses.join('; ')}: see advertised.listeners`)
    expect(world.now - startedAt).toBeLessThan(3500)
    await kafka.close()
  })
})

test('a consumer waits for a bootstrap server that is down and still listed, as in a cluster without a controller', async () => {
  const world = new SimWorld(1)
  const cluster = new FakeCluster(world, 2)
  await world.run(async () => {
    cluster.advertisedHosts.set(2, 'down')
    world.env('down')
    await cluster.startAll()
    cluster.createTopic('t', 2)
    const pollWith = async (bootstrapServers: string) => {
      const kafka = new Kafka(world.env('client'), { bootstrapServers })
      const consumer = kafka.consumer()
      consumer.assign([0, 1].map(partition => ({ topic: 't', partition, position: 'earliest' })))
      return consumer.poll({ maxWaitMs: 120_000 }).finally(() => kafka.close())
    }
    expect(await pollWith('broker1:9092,down:9092')).toEqual([])
    await expect(pollWith('broker1:9092')).rejects.toThrow(/advertises down:9092.*check that this broker is running/)
  })
})

test('a member of a group reports it too', () =>
  withNode(
    async ({ world }) => {
      const kafka = new Kafka(world.env('client'), { bootstrapServers: 'broker:9092' })
      const consumer = kafka.consumer({ groupId: 'g' })
      consumer.subscribe(['t'])
      const startedAt = world.now
      await expect(
        (async () => {
          for await (const _ of consumer);
        })(),
      ).rejects.toThrow(/broker:9092 responds, but advertises broker.invalid:9092, which this machine cannot resolve/)
      expect(world.now - startedAt).toBeLessThan(5000)
      await kafka.close()
    },
    { 'advertised.listeners': 'PLAINTEXT://broker.invalid:9092' },
  ))

test('a record for brokers that refuse connections fails with the address and the reason', () =>
  play(async (world, _cluster, kafka) => {
    world.env('broker1')
    await expect(kafka.producer({ metadataTimeoutMs: 3000 }).send({ topic: 't', value: 'x' })).rejects.toThrow(
      "no broker responded for topic 't' within 3000 ms: broker1:9092 refused the connection",
    )
  }))

test('a program learns that no broker answers, and when one answers again', async () => {
  const world = new SimWorld(1)
  const cluster = new FakeCluster(world, 1)
  const reported: Connectivity[] = []
  await world.run(async () => {
    const { clock } = world.env('client')
    world.env('broker1')
    const onConnectivity = (connectivity: Connectivity) => void reported.push(connectivity)
    const kafka = new Kafka(world.env('client'), { bootstrapServers: 'broker1:9092', onConnectivity })
    const consumer = kafka.consumer()
    consumer.assign([{ topic: 't', partition: 0, position: 'earliest' }])
    const polling = consumer.poll({ maxWaitMs: 10_000 })
    await sleep(clock, 5000)
    expect(reported).toEqual([{ connected: false, reason: 'broker1:9092 refused the connection' }])
    cluster.createTopic('t', 1)
    await cluster.startAll()
    await polling
    expect(reported.slice(1)).toEqual([{ connected: true }])
    await kafka.close()
  })
})

test('a consumer whose broker is gone closes at once', () =>
  withNode(async ({ world, node }) => {
    const kafka = new Kafka(world.env('client'), { bootstrapServers: 'broker:9092' })
    await kafka.admin().createTopics([{ name: 't', numPartitions: 1 }])
    const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
    consumer.subscribe(['t'])
    await kafka.producer().send({ topic: 't', value: 'x' })
    while ((await consumer.poll({ maxWaitMs: 1000 })).length === 0);
    await node.close()
    const startedAt = world.now
    await kafka.close()
    expect(world.now - startedAt).toBeLessThan(1000)
  }))
