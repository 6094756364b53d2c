// The embedded cluster of ottla/testing with all its faults: real sockets, real time, and clients of this library.
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, connect as dial } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import type { Logger } from '../../../src/env/env.ts'
import { memoryEnv } from '../../../src/env/memory/env.ts'
import { Kafka } from '../../../src/index/kafka.ts'
import { Connection } from '../../../src/net/kafka/connection.ts'
import { type Cluster, startCluster } from '../../../src/products/testing/cluster.ts'
import { UnregisterBroker } from '../../../src/protocol/api/64-unregister-broker.ts'
import { useOwnTemporaryFolder } from '../../own-temporary-folder.ts'

const logger = { log: () => {} }

const clientOf = ({ bootstrapServers }: { bootstrapServers: string }) => new Kafka({ bootstrapServers, logger })

async function send(kafka: Kafka, values: readonly string[], topic = 't'): Promise<void> {
  const producer = kafka.producer()
  for (const value of values) await producer.send({ topic, partition: 0, value })
  await producer.close()
}

async function sendTo(cluster: Cluster, values: readonly string[]): Promise<void> {
  await using kafka = clientOf(cluster)
  await send(kafka, values)
}

async function readAll(cluster: Cluster, count: number, topic = 't'): Promise<string[]> {
  await using kafka = clientOf(cluster)
  const consumer = kafka.consumer()
  consumer.assign([{ topic, partition: 0, position: 'earliest' }])
  const values: string[] = []
  while (values.length < count) values.push(...(await consumer.poll({ maxWaitMs: 500 })).map(({ value }) => String(value)))
  return values
}

const numbered = (word: string, count: number) => Array.from({ length: count }, (_, i) => `${word} ${i}`)

test('three nodes in memory acknowledge, replicate and serve, and leave nothing behind', async () => {
  const ports: number[] = []
  {
    await using cluster = await startCluster()
    await using kafka = clientOf(cluster)
    await kafka.admin().createTopics([{ name: 't' }])
    await send(kafka, ['kept'])
    expect(await readAll(cluster, 1)).toEqual(['kept'])
    expect(cluster.nodes.map(({ id, state }) => `${id} ${state}`)).toEqual(['1 running', '2 running', '3 running'])
    expect(cluster.isrOf('t').length).toBe(3)
    ports.push(...cluster.nodes.map(({ bootstrapServers }) => Number(bootstrapServers.split(':')[1])))
  }
  const left = () => process.getActiveResourcesInfo().filter(name => name.startsWith('TCP'))
  await vi.waitFor(() => expect(left()).toEqual([]), 10_000)
  for (const port of ports) await (await listen(port))()
})

test('a cluster can have a single node', async () => {
  await using cluster = await startCluster({ nodes: 1 })
  await sendTo(cluster, ['kept'])
  await cluster.kill(1, { power: true })
  await cluster.restart(1)
  expect(await readAll(cluster, 1)).toEqual(['kept'])
})

test.each(['the leader of a partition', 'the controller'])(
  'a producer continues while %s is killed, and the node comes back',
  async who => {
    await using cluster = await startCluster()
    await using kafka = clientOf(cluster)
    await kafka.admin().createTopics([{ name: 't' }])
    await send(kafka, numbered('before', 10))
    const victim = who === 'the controller' ? cluster.controller()! : cluster.leaderOf('t')!
    await cluster.kill(victim)
    await send(kafka, numbered('after', 10))
    expect(await cluster.waitForLeader('t')).not.toBe(victim)
    expect(await cluster.waitForController()).not.toBe(victim)
    await cluster.restart(victim)
    await cluster.waitForAllInSync({ topic: 't' })
    expect(await readAll(cluster, 20)).toEqual([...numbered('before', 10), ...numbered('after', 10)])
  },
)

test('a group continues after the death of its coordinator', async () => {
  await using cluster = await startCluster({ config: { 'offsets.topic.num.partitions': '1' } })
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't' }])
  const consumer = kafka.consumer({ groupId: 'g', autoOffsetReset: 'earliest' })
  consumer.subscribe(['t'])
  const values: string[] = []
  const readUntil = async (count: number) => {
    while (values.length < count) values.push(...(await consumer.poll({ maxWaitMs: 500 })).map(({ value }) => String(value)))
  }
  await send(kafka, ['1', '2'])
  await readUntil(2)
  const coordinator = cluster.leaderOf('__consumer_offsets')!
  await cluster.kill(coordinator)
  await send(kafka, ['3'])
  await readUntil(3)
  await cluster.restart(coordinator)
  await cluster.waitForAllInSync()
  expect(values).toEqual(['1', '2', '3'])
})

test('a paused node is left behind, answers no client, and catches up when it is resumed', async () => {
  await using cluster = await startCluster()
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't' }])
  await send(kafka, ['before'])
  const silent = cluster.leaderOf('t')!
  await cluster.pause(silent)
  const heard: string[] = []
  const { bootstrapServers } = cluster.nodes[silent - 1]!
  const socket = dial(Number(bootstrapServers.split(':')[1]), '127.0.0.1', () => heard.push('connected'))
  socket.on('data', () => heard.push('answer')).on('error', () => heard.push('error'))
  // ApiVersions v0, correlation id 1, no client id.
  socket.write(Buffer.from([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]))
  await send(kafka, ['meanwhile'])
  expect(await cluster.waitForLeader('t')).not.toBe(silent)
  expect(heard).toEqual(['connected'])
  await cluster.resume(silent)
  await cluster.waitFor('the paused node answers what it was asked', () => heard.includes('answer'))
  socket.destroy()
  await cluster.waitForAllInSync({ topic: 't' })
  expect(await readAll(cluster, 2)).toEqual(['before', 'meanwhile'])
})

test('a leader in a minority acknowledges nothing after its lease; the majority continues, and no acknowledged record is lost', async () => {
  await using cluster = await startCluster()
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't' }])
  await send(kafka, ['before'])
  const alone = cluster.leaderOf('t')!
  const others = [1, 2, 3].filter(id => id !== alone)
  await cluster.partition([alone], others)
  // Clients can reach only the minority.
  await cluster.partition(['clients'], others)
  await using apart = clientOf(cluster.nodes[alone - 1]!)
  const lost = apart.producer({ deliveryTimeoutMs: 2500 })
  await expect(lost.send({ topic: 't', partition: 0, value: 'in the minority' })).rejects.toThrow()
  await cluster.heal()
  await cluster.partition([alone], [...others, 'clients'])
  await cluster.waitFor('the others have a leader', () => others.includes(cluster.leaderOf('t') ?? -1))
  await send(kafka, ['in the majority'])
  await cluster.heal()
  await cluster.waitForAllInSync({ topic: 't' })
  await send(kafka, ['after'])
  const values = await readAll(cluster, 3)
  expect(values).toEqual(['before', 'in the majority', 'after'])
})

test('a partition in one direction: a node that cannot send to the others is fenced, although it can receive', async () => {
  await using cluster = await startCluster()
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't' }])
  const dumb = cluster.leaderOf('t')!
  const others = [1, 2, 3].filter(id => id !== dumb)
  await cluster.partition({ from: [dumb], to: others })
  expect(await cluster.waitForLeader('t', 0, { not: dumb })).not.toBe(dumb)
  await cluster.heal()
  await cluster.waitForAllInSync({ topic: 't' })
})

test('after a power loss of all nodes, all acknowledged records exist', async () => {
  await using cluster = await startCluster()
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't' }])
  const values = numbered('kept', 100)
  const producer = kafka.producer()
  await Promise.all(values.map(value => producer.send({ topic: 't', partition: 0, value })))
  await Promise.all([1, 2, 3].map(id => cluster.kill(id, { power: true })))
  await Promise.all([1, 2, 3].map(id => cluster.restart(id)))
  await cluster.waitForAllInSync({ topic: 't' })
  expect(await readAll(cluster, 100)).toEqual(values)
})

test('a power loss removes data that was not flushed, and a kill does not', async () => {
  const config = { 'log.flush.interval.messages': '1000000' }
  await using cluster = await startCluster({ nodes: 1, config })
  await using kafka = clientOf(cluster)
  await send(kafka, ['written'])
  await cluster.kill(1)
  await cluster.restart(1)
  await send(kafka, ['lost'])
  expect(await readAll(cluster, 2)).toEqual(['written', 'lost'])
  // Opening the log flushed it. Later records were not flushed.
  await cluster.kill(1, { power: true })
  await cluster.restart(1)
  const [end] = await kafka.admin().listOffsets([{ topic: 't', partition: 0, spec: 'latest' }])
  expect(end).toMatchObject({ offset: 1 })
})

test('five nodes serve when two are dead, and the other three stop in order', async () => {
  await using cluster = await startCluster({ nodes: 5 })
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't', assignments: [[1, 2, 3]] }])
  await cluster.kill(1)
  await cluster.kill(2)
  await cluster.stop(4).catch(() => {})
  expect(cluster.nodes.map(({ state }) => state)).toEqual(['killed', 'killed', 'running', 'stopped', 'running'])
  await Promise.all([1, 2, 4].map(id => cluster.restart(id)))
  await cluster.waitForAllInSync()
  await send(kafka, ['kept'])
})

test("data in the caller's directory is kept, and a later cluster continues with it", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-cluster-'))
  try {
    {
      await using cluster = await startCluster({ directory })
      await sendTo(cluster, ['kept'])
      await cluster.kill(1)
      await cluster.restart(1)
      await expect(cluster.kill(2, { power: true })).rejects.toThrow(/Only disks in memory/)
    }
    expect(readdirSync(directory).sort()).toEqual(['node-1', 'node-2', 'node-3'])
    await expect(startCluster({ directory, nodes: 5 })).rejects.toThrow(/holds node-1, node-2, node-3: start 3 nodes/)
    await using cluster = await startCluster({ directory })
    expect(await readAll(cluster, 1)).toEqual(['kept'])
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
})

test('data in a temporary directory is deleted', async () => {
  useOwnTemporaryFolder()
  {
    await using cluster = await startCluster({ onDisk: true })
    await sendTo(cluster, ['kept'])
    await cluster.kill(1)
    await cluster.restart(1)
    await cluster.kill(2)
    expect(ottlaFolders()).toHaveLength(1)
    if (existsSync('/proc/self/fd')) expect(openFiles().length).toBeGreaterThan(0)
  }
  expect(ottlaFolders()).toEqual([])
  expect(openFiles()).toEqual([])
})

test('a modified replica is reported with the rule, the nodes and the offset, and everything is freed all the same', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-cluster-'))
  try {
    const cluster = await startCluster({ directory })
    await sendTo(cluster, ['one', 'two'])
    await cluster.check()
    const path = join(directory, 'node-2/logs/t-0/00000000000000000000.log')
    const bytes = readFileSync(path)
    bytes[bytes.length - 2]! ^= 1
    writeFileSync(path, bytes)
    const ports = cluster.nodes.map(({ bootstrapServers }) => Number(bootstrapServers.split(':')[1]))
    await expect(cluster.close()).rejects.toThrow(
      /logs of in-sync replicas are equal below the high watermark: t-0, nodes \d and \d .*at offset 1: .*wrong checksum/,
    )
    for (const port of ports) await (await listen(port))()
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
})

test('an impossible fault is refused with advice', async () => {
  await using cluster = await startCluster()
  await expect(cluster.kill(4)).rejects.toThrow('There is no node 4: the nodes of this cluster are 1, 2, 3.')
  await expect(cluster.restart(1)).rejects.toThrow('Cannot restart node 1, it is running: end it first with stop(id) or kill(id).')
  await expect(cluster.resume(1)).rejects.toThrow(/Cannot resume node 1, it is running: only a paused node can be resumed/)
  await expect(cluster.partition([1], [1, 2])).rejects.toThrow(/1 is on both sides/)
  await expect(cluster.partition([], [1, 2])).rejects.toThrow(/two sides/)
  await cluster.kill(1)
  await expect(cluster.kill(1)).rejects.toThrow(/Cannot kill node 1, it is killed: there is no process to kill/)
  await expect(cluster.pause(1)).rejects.toThrow(/Cannot pause node 1/)
  await expect(cluster.waitFor('the moon is full', () => false, { timeoutMs: 20 })).rejects.toThrow(
    /^Timed out after 20 ms waiting until the moon is full\.\nnode 1 is killed\n.*\nnode 2 is running; controller -?\d/s,
  )
})

test('a node that stops by itself is reported', async () => {
  const cluster = await startCluster()
  const [host, port] = cluster.nodes[0]!.bootstrapServers.split(':')
  const env = memoryEnv({ logger })
  const connection = await Connection.open(env, { host: host!, port: Number(port), clientId: 'test', timeoutMs: 1000 })
  // A broker that counts as dead is unregistered, and learns of it when it resumes.
  await cluster.pause(3)
  const unregister = () => connection.request(UnregisterBroker, { brokerId: 3 }, { timeoutMs: 5000 })
  await cluster.waitFor('node 3 is unregistered', async () => (await unregister()).errorCode === 0)
  connection.close()
  await cluster.resume(3)
  await cluster.waitFor('node 3 has stopped', () => cluster.nodes[2]!.state === 'failed')
  await expect(cluster.close()).rejects.toThrow(/a node stops only when it is told to: node 3 stopped: .*unregistered/)
})

test('a node that cannot start makes the whole start fail, and nothing remains of the others', async () => {
  const giveBack = await listen(0)
  try {
    const nodeConfig = { 2: { listeners: `PLAINTEXT://127.0.0.1:${giveBack.port}` } }
    await expect(startCluster({ nodeConfig })).rejects.toMatchObject({ code: 'EADDRINUSE' })
    const left = () => process.getActiveResourcesInfo().filter(name => name.startsWith('TCP')).length
    await vi.waitFor(() => expect(left()).toBe(1), 10_000)
  } finally {
    await giveBack()
  }
})

test('an invalid configuration is refused before anything starts', async () => {
  await expect(startCluster({ nodes: 0 })).rejects.toThrow(/nodes must be a whole number from 1/)
  await expect(startCluster({ config: { 'num.partition': '1' } })).rejects.toThrow(/num\.partition/)
  await expect(startCluster({ config: { 'node.id': '7' } })).rejects.toThrow(/node\.id is set by startCluster itself/)
  await expect(startCluster({ nodeConfig: { 9: {} } })).rejects.toThrow(/nodeConfig names node 9/)
})

test('nodes can have different configurations: brokers that are not controllers, racks', async () => {
  const nodeConfig = {
    1: { 'process.roles': 'controller' },
    2: { 'process.roles': 'broker', 'broker.rack': 'a' },
    3: { 'process.roles': 'broker' },
  }
  await using cluster = await startCluster({ nodeConfig, config: { 'default.replication.factor': '2' } })
  expect(cluster.nodes[0]!.bootstrapServers).toBe('')
  expect(cluster.controller()).toBe(1)
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't' }])
  expect([...cluster.isrOf('t')].sort()).toEqual([2, 3])
  expect((await kafka.admin().describeCluster()).brokers.map(({ rack }) => rack).sort()).toEqual(['a', null])
})

test('a broker can be the only controller of a cluster', async () => {
  const nodeConfig = { 2: { 'process.roles': 'broker' }, 3: { 'process.roles': 'broker' } }
  await using cluster = await startCluster({ nodeConfig })
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't', replicationFactor: 3 }])
  expect([...cluster.isrOf('t')].sort()).toEqual([1, 2, 3])
  await cluster.kill(1)
  await cluster.restart(1)
  await cluster.waitForAllInSync()
})

test('a topic may be deleted during a check of the cluster', async () => {
  await using cluster = await startCluster()
  await using kafka = clientOf(cluster)
  await kafka.admin().createTopics([{ name: 't', configs: { 'segment.bytes': '1048576' } }])
  const producer = kafka.producer()
  for (let i = 0; i < 8; i++) await producer.send({ topic: 't', partition: 0, value: 'x'.repeat(500_000) })
  await cluster.waitForAllInSync({ topic: 't' })
  await Promise.all([cluster.check(), kafka.admin().deleteTopics(['t'])])
})

test('a compacted log may differ from one that was not compacted, even after the policy has changed', async () => {
  const compactions = new Set<unknown>()
  const logger: Logger = { log: (_, event, fields) => void (event === 'compacted a log' && compactions.add(fields?.['node'])) }
  await using cluster = await startCluster({ config: { 'log.cleaner.backoff.ms': '20' }, logger })
  await using kafka = clientOf(cluster)
  const configs = { 'segment.bytes': '1048576', 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' }
  await kafka.admin().createTopics([{ name: 't', configs }])
  const producer = kafka.producer()
  const write = async () => {
    for (let i = 0; i < 20; i++) await producer.send({ topic: 't', partition: 0, key: `${i % 3}`, value: `${i}`.repeat(100_000) })
  }
  await write()
  const away = cluster.isrOf('t').find(id => id !== cluster.leaderOf('t'))!
  await cluster.kill(away)
  compactions.clear()
  await write()
  await cluster.waitFor('the others have compacted', () => compactions.size === 2)
  const operations = [{ operation: 'set' as const, name: 'cleanup.policy', value: 'delete' }]
  await kafka.admin().incrementalAlterConfigs([{ type: 'topic', name: 't', operations }])
  await cluster.restart(away)
  await cluster.waitForAllInSync()
})

/**
 * Occupies the port, or fails.
 * @returns a function that frees the port
 */
function listen(port: number): Promise<(() => Promise<void>) & { port: number }> {
  const server = createServer()
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, '127.0.0.1', () => {
      const giveBack = () => new Promise<void>(done => server.close(() => done()))
      resolve(Object.assign(giveBack, { port: (server.address() as { port: number }).port }))
    })
  })
}

/** Open files of this process in directories of clusters, if the system reports them. */
function openFiles(): string[] {
  if (!existsSync('/proc/self/fd')) return []
  const targetOf = (fd: string) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`)
    } catch {
      return '' // The file descriptor with which the folder was listed.
    }
  }
  return readdirSync('/proc/self/fd')
    .map(targetOf)
    .filter(target => /\/ottla-[0-9a-f]{16}\//.test(target))
}

function ottlaFolders(): string[] {
  return readdirSync(tmpdir()).filter(name => /^ottla-[0-9a-f]{16}$/.test(name) && existsSync(join(tmpdir(), name, 'node-1')))
}
