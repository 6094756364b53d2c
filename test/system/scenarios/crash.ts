// A single broker is killed at its most delicate moments, while writers send as fast as they can.
import assert from 'node:assert/strict'
import { watch } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from '../../../src/index.ts'
import { DeleteRecords } from '../../../src/protocol/api/21-delete-records.ts'
import { Cluster } from '../../harness/cluster.ts'
import { type Client, Load } from '../../harness/load.ts'
import { TIMEOUT, withConnection } from '../../harness/requests.ts'
import { scenario } from '../../harness/scenario.ts'

const PARTITIONS = [0, 1, 2, 3]
const RESUME_MS = 60_000
/** Both topics roll a segment several times a second. */
const KEPT = { topic: 'kept', configs: { 'internal.segment.bytes': '65536' } }
const SHORT = { topic: 'short', configs: { 'internal.segment.bytes': '16384', 'retention.bytes': '50000', 'file.delete.delay.ms': '50' } }
const LIBRDKAFKA = { 'linger.ms': 1, 'reconnect.backoff.ms': 20, 'reconnect.backoff.max.ms': 200 }

interface State {
  readonly cluster: Cluster
  readonly admin: ReturnType<Kafka['admin']>
  /** By partition of the short topic, from the responses to DeleteRecords. */
  readonly lowWatermarks: Map<number, number>
  /** By topic, from the responses to CreateTopics and DeleteTopics. */
  readonly exists: Map<string, boolean>
}

/** The broker is killed as soon as one of these resolves. Requests that are in flight then may fail. */
const MOMENTS = Object.entries<(state: State) => Promise<void>>({
  'under load': () => sleepBetween(100, 400),
  'at a segment roll': ({ cluster }) => nextSegmentChange(cluster, KEPT.topic),
  async 'during recovery'({ cluster }) {
    await sleepBetween(100, 300)
    for (let i = 0; i < 2; i++) {
      await cluster.kill(1)
      cluster.start(1)
      await sleepBetween(0, 400)
    }
  },
  async 'during shutdown'({ cluster }) {
    await sleepBetween(100, 300)
    cluster.node(1).signal('SIGTERM')
    await sleepBetween(0, 60)
  },
  'during retention': ({ cluster }) => nextSegmentChange(cluster, SHORT.topic),
  async 'during DeleteRecords'({ cluster, lowWatermarks }) {
    await sleep(100)
    const topics = [{ name: SHORT.topic, partitions: PARTITIONS.map(partitionIndex => ({ partitionIndex, offset: -1 })) }]
    withConnection(cluster.bootstrap, async broker => {
      const { partitions } = (await broker.request(DeleteRecords, { topics, ...TIMEOUT }, TIMEOUT)).topics[0]!
      for (const { errorCode, partitionIndex, lowWatermark } of partitions)
        if (errorCode === 0) lowWatermarks.set(partitionIndex, lowWatermark)
    }).catch(() => {})
    await sleepBetween(0, 12)
  },
  async 'while topics are created and deleted'({ admin, exists }) {
    const track = async (names: readonly string[], request: Promise<unknown>, existsAfter: boolean) => {
      for (const name of names) exists.delete(name)
      await request
      for (const name of names) exists.set(name, existsAfter)
    }
    const old = [...exists.keys()].filter(name => exists.get(name))
    const fresh = Array.from({ length: 10 }, (_, i) => `made-${Date.now()}-${i}`)
    track(fresh, admin.createTopics(fresh.map(name => ({ name, numPartitions: 3 }))), true).catch(() => {})
    if (old.length > 0) track(old, admin.deleteTopics(old), false).catch(() => {})
    await sleepBetween(0, 40)
  },
})

export const crash = scenario({ rounds: 20, clients: ['ottla', 'librdkafka'] as Client[] }, async ({ rounds, clients, folder }) => {
  await using cluster = await Cluster.start({ folder, brokers: 1, settings: ['log.retention.check.interval.ms=50'] })
  const writes = { clients, partitions: PARTITIONS.length, everyMs: 0, librdkafka: LIBRDKAFKA }
  await using load = await Load.start(cluster, [
    { ...writes, ...KEPT },
    { ...writes, ...SHORT, deletesRecords: true },
  ])
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrap })
  const state: State = { cluster, admin: kafka.admin(), lowWatermarks: new Map(), exists: new Map() }
  for (let round = 0; round < rounds; round++) {
    const [name, reach] = MOMENTS[round % MOMENTS.length]!
    await reach(state)
    await cluster.kill(1)
    const sinceMs = Date.now()
    cluster.start(1)
    await cluster.untilServing(30_000)
    await assertResponsesHold(state)
    await load.untilAcked(RESUME_MS)
    console.log(`killed ${name}: ${load.describeGaps(sinceMs)}`)
  }
  const records = await load.verify(RESUME_MS)
  await assertResponsesHold(state)
  const withoutOffset = load.writers.flatMap(({ acks }) => acks.filter(({ offset }) => offset! < 0))
  assert.equal(withoutOffset.length, 0, 'records were acknowledged without their offset')
  return { rounds, records }
})

async function assertResponsesHold({ admin, lowWatermarks, exists }: State): Promise<void> {
  const expected = [...exists]
  const topics = new Set((await admin.listTopics()).map(({ name }) => name))
  for (const [name, shouldExist] of expected)
    assert.equal(topics.has(name), shouldExist, `topic ${name} is ${shouldExist ? 'lost' : 'back'}`)
  for (const [partition, lowWatermark] of [...lowWatermarks]) {
    const { offset } = (await admin.listOffsets([{ topic: SHORT.topic, partition, spec: 'earliest' }]))[0]!
    assert(offset >= lowWatermark, `partition ${partition} starts at ${offset}, but DeleteRecords returned ${lowWatermark}`)
  }
}

/** Waits until a segment file of the topic is created or deleted. */
async function nextSegmentChange(cluster: Cluster, topic: string): Promise<void> {
  const watchers = PARTITIONS.map(partition => watch(join(cluster.dataDirectory(1), 'logs', `${topic}-${partition}`)))
  await new Promise<void>((resolve, reject) => {
    setTimeout(() => reject(new Error(`no segment of ${topic} was created or deleted`)), RESUME_MS).unref()
    for (const watcher of watchers) watcher.on('change', (event, name) => event === 'rename' && String(name).endsWith('.log') && resolve())
  }).finally(() => {
    for (const watcher of watchers) watcher.close()
  })
}

function sleepBetween(minMs: number, maxMs: number): Promise<void> {
  return sleep(minMs + Math.random() * (maxMs - minMs))
}
