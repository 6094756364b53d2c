// Each node has a small disk, which fills up while producers write and a group commits. The space is freed before or after all nodes are
// killed at once. They restart, with `--harm-index` on an index that is missing, truncated or old. Nothing acknowledged may be lost.
import assert from 'node:assert/strict'
import { cpSync, existsSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { Kafka } from '../../../src/index.ts'
import { Cluster } from '../../harness/cluster.ts'
import { fillDisk, mountSmallDisks } from '../../harness/disk.ts'
import { assertNoAnomalies, checkTopic } from '../../harness/history.ts'
import { scenario } from '../../harness/scenario.ts'
import { partitionsOf, readLogs } from '../../harness/topics.ts'
import { until } from '../../harness/until.ts'
import type { Ack } from '../../harness/writer.ts'

const DEFAULTS = { rounds: 20, seed: 1, brokers: 3, harmIndex: false as boolean }
const SETTINGS = ['log.retention.check.interval.ms=200', 'log.cleaner.backoff.ms=100', 'offsets.topic.num.partitions=2']
const SMALL_SEGMENTS = { 'internal.segment.bytes': '65536', 'file.delete.delay.ms': '50' }
const PARTITIONS = 2
const TIMEOUT_MS = 90_000

/** All that the cluster has acknowledged. */
interface Acknowledged {
  /** The records of the topic `plain`. */
  readonly writers: { name: string; acks: Ack[] }[]
  /** By key of the topic `compacted`, the newest sequence number. */
  readonly newest: Map<string, number>
  committedOffset: number
  nextSequence: number
  /** Counts the records that both topics have acknowledged. */
  count: number
}

export const fullDisk = scenario(DEFAULTS, async ({ rounds, seed, brokers, harmIndex, folder }) => {
  const disks = Array.from({ length: brokers }, (_, i) => join(folder, `disk-${i + 1}`))
  using _ = mountSmallDisks(disks, 96 * 2 ** 20)
  await using cluster = await Cluster.start({ folder, brokers, settings: SETTINGS, disk: id => disks[id - 1]! })
  await cluster.createTopic('compacted', PARTITIONS, {
    ...SMALL_SEGMENTS,
    'cleanup.policy': 'compact',
    'min.cleanable.dirty.ratio': '0.01',
  })
  await cluster.createTopic('plain', PARTITIONS, { ...SMALL_SEGMENTS, 'retention.bytes': '2000000' })
  const random = new SeededRandom(seed, 'small disk')
  const acked: Acknowledged = { writers: [], newest: new Map(), committedOffset: 0, nextSequence: 0, count: 0 }
  const untilCount = (count: number) => until('records are acknowledged', () => acked.count > count, { timeoutMs: TIMEOUT_MS })

  for (let round = 1; round <= rounds; round++) {
    const stopClients = startClients(cluster, acked)
    try {
      await untilCount(acked.count + 50)
      const frees = disks.filter(() => random.chance(0.7)).map(fillDisk)
      await sleep(random.between(50, 800))
      if (random.chance(0.6)) {
        for (const free of frees) free()
        await untilCount(acked.count + 50)
        await sleep(random.between(0, 500))
      }
      await cluster.killAll()
      for (const free of frees) free()
    } finally {
      await stopClients()
    }
    for (const id of cluster.ids) {
      if (harmIndex && random.chance(0.7)) damageIndex(cluster, id, random)
      cluster.start(id)
    }
    await cluster.untilServing(TIMEOUT_MS)
    await verify(cluster, acked)
    console.log(`round ${round}: ${acked.count} of ${acked.nextSequence} records acknowledged so far`)
  }
  return { rounds, records: acked.count }
})

/** Requests may fail while a disk is full. @returns the function that stops the clients */
function startClients({ bootstrap }: Cluster, acked: Acknowledged): () => Promise<unknown> {
  const kafka = new Kafka({ bootstrapServers: bootstrap })
  let isStopped = false
  const write = async (index: number) => {
    const producer = kafka.producer({ acks: -1, deliveryTimeoutMs: 2500 })
    const [name, acks, partition] = [`writer-${acked.writers.length}`, [] as Ack[], index % PARTITIONS]
    acked.writers.push({ name, acks })
    while (!isStopped) {
      const sequence = acked.nextSequence++
      const [key, value] = [`${index}.${sequence % 10}`, `${sequence} ${name} ${'x'.repeat(Math.random() * 3000)}`]
      const results = await Promise.allSettled([
        producer.send({ topic: 'compacted', partition, key, value }).then(() => acked.newest.set(key, sequence)),
        producer
          .send({ topic: 'plain', partition, value })
          .then(({ offset }) => acks.push({ at: Date.now(), sequence, partition, offset })),
      ])
      if (results.every(({ status }) => status === 'fulfilled')) acked.count++
    }
  }
  const commit = async () => {
    const consumer = kafka.consumer({ groupId: 'readers' })
    consumer.assign([{ topic: 'plain', partition: 0, position: 'latest' }])
    for (; !isStopped; await sleep(2)) {
      const [{ status }] = await Promise.allSettled([
        consumer.commit([{ topic: 'plain', partition: 0, offset: acked.committedOffset + 1 }]),
      ])
      if (status === 'fulfilled') acked.committedOffset++
    }
  }
  const clients = [commit(), ...[0, 1, 2, 3, 4, 5].map(write)]
  return () => {
    isStopped = true
    return Promise.all([kafka.close().catch(() => {}), ...clients])
  }
}

async function verify({ bootstrap }: Cluster, { writers, newest, committedOffset }: Acknowledged): Promise<void> {
  await using kafka = new Kafka({ bootstrapServers: bootstrap })
  assertNoAnomalies(checkTopic({ writers, logs: await readLogs(kafka, partitionsOf('plain', PARTITIONS)), deletesRecords: true }))
  const compacted = (await readLogs(kafka, partitionsOf('compacted', PARTITIONS))).flatMap(({ records }) => records)
  const stored = new Map(compacted.map(({ key, value }) => [key, Number.parseInt(value, 10)]))
  for (const [key, sequence] of newest)
    assert((stored.get(key) ?? -1) >= sequence, `key ${key} has record ${stored.get(key)}, but ${sequence} was acknowledged`)
  const [committed] = await kafka.consumer({ groupId: 'readers' }).committed([{ topic: 'plain', partition: 0 }])
  assert((committed?.offset ?? 0) >= committedOffset, `the group has offset ${committed?.offset}, but ${committedOffset} was acknowledged`)
}

function damageIndex(cluster: Cluster, id: number, random: SeededRandom): void {
  const [index, oldCopy] = [join(cluster.dataDirectory(id), 'index'), join(cluster.folder, `index-${id}`)]
  const damage = random.pick(['missing', 'truncated', ...(existsSync(oldCopy) ? ['old'] : [])])
  if (!existsSync(oldCopy) || random.chance(0.3)) {
    rmSync(oldCopy, { recursive: true, force: true })
    cpSync(index, oldCopy, { recursive: true })
  }
  console.log(`the index of node ${id} is ${damage}`)
  if (damage === 'truncated') {
    const file = join(index, random.pick(readdirSync(index).filter(name => /\.(log|ldb)$/.test(name))))
    truncateSync(file, random.integer(statSync(file).size + 1))
  } else rmSync(index, { recursive: true })
  if (damage === 'old') cpSync(oldCopy, index, { recursive: true })
}
