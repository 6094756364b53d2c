// Three nodes with disk budgets of different sizes share a disk of 256 MB, and get ten times as much each minute. A fast and a slow group
// consume, and a node is killed every few seconds. At the end the slow group stops committing until writes are refused.
// - No data directory exceeds its budget.
// - No write is refused while the groups keep up, because consumed records can be deleted.
// - Both groups get every record at its offset.
// - All replicas have the same log start offset and the same bytes.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { silentLogger } from '../../../src/env/real/logger.ts'
import { Kafka, KafkaError } from '../../../src/index.ts'
import type { Connection } from '../../../src/net/kafka/connection.ts'
import { Fetch } from '../../../src/protocol/api/01-fetch.ts'
import * as batch from '../../../src/protocol/batch.ts'
import { Cluster } from '../../harness/cluster.ts'
import { mountSmallDisks } from '../../harness/disk.ts'
import { inject, kill } from '../../harness/faults.ts'
import { withConnection } from '../../harness/requests.ts'
import { scenario } from '../../harness/scenario.ts'
import { sleepUntil } from '../../harness/until.ts'

const MB = 1_000_000
const DISK_BYTES = 256 * MB
/** By node, from 1 on. */
const BUDGETS = [80 * MB, 76 * MB, 72 * MB]
/** Each record is stored on all nodes. */
const BYTES_A_MINUTE = (10 * DISK_BYTES) / BUDGETS.length
const TOPIC = 'orders'
const PARTITIONS = [0, 1, 2, 3]
const RECORD_BYTES = 50_000
/** Records that are sent together. */
const BURST = 60
/** Less than half of the records that fit into the smallest budget. */
const MOST_UNREAD = (10 * MB) / RECORD_BYTES
/** Records from one kill to the next. */
const KILL_EVERY = (130 * MB) / RECORD_BYTES
const TIMEOUT_MS = 90_000

interface State {
  readonly cluster: Cluster
  readonly kafka: Kafka
  /** By group, the number of records that its last commit covers. */
  readonly committed: { fast: number; slow: number }
  sentCount: number
  phase: 'keeping up' | 'slow group stalls' | 'catching up' | 'over'
}

/** It takes longer than `minutes` on a machine that is too slow for the load. */
export const diskBudget = scenario({ minutes: 1 }, async ({ minutes, folder }) => {
  const disk = join(folder, 'disk')
  using _ = mountSmallDisks([disk], DISK_BYTES)
  const settings = (id: number) => ['offsets.topic.num.partitions=3', `disk.budget=${BUDGETS[id - 1]}`]
  await using cluster = await Cluster.start({ folder, brokers: BUDGETS.length, settings, disk: () => disk })
  await cluster.createTopic(TOPIC, PARTITIONS.length)
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrap, logger: silentLogger })
  const starts = PARTITIONS.map(partition => ({ topic: TOPIC, partition, offset: 0 }))
  for (const groupId of ['fast', 'slow']) await kafka.admin().alterGroupOffsets(groupId, starts)
  const state: State = { cluster, kafka, committed: { fast: 0, slow: 0 }, sentCount: 0, phase: 'keeping up' }
  const tasks = [produce(state, minutes), consume(state, 'fast', 0), consume(state, 'slow', 300), watchBudgets(state)] as const
  const [kills] = await Promise.all(tasks).finally(() => (state.phase = 'over'))
  return { records: state.sentCount, kills }
})

/** @returns the number of kills */
async function produce(state: State, minutes: number): Promise<number> {
  const { cluster, kafka, committed } = state
  const producer = kafka.producer({ deliveryTimeoutMs: 600_000 })
  const burst = () => producer.sendBatch(Array.from({ length: BURST }, () => recordOf(state.sentCount++)))
  const lag = () => state.sentCount - Math.min(committed.fast, committed.slow)
  const hasRefused = () => cluster.ids.some(id => cluster.log(id).includes('all records that are left are unread'))
  const total = (minutes * BYTES_A_MINUTE) / RECORD_BYTES
  const keepAhead = async () => {
    for (const beganMs = performance.now(); state.sentCount < total;) {
      await cluster.until('the groups commit', () => lag() < MOST_UNREAD, TIMEOUT_MS)
      await burst()
      await sleepUntil(beganMs + (state.sentCount / total) * minutes * 60_000)
    }
  }
  const [kills] = await Promise.all([killNodes(state, total), keepAhead()])
  assert(!hasRefused(), 'a node refused writes, although it had consumed records to delete')

  state.phase = 'slow group stalls'
  const fill = async () => {
    while (state.phase === 'slow group stalls') await burst()
  }
  await Promise.all([fill(), cluster.until('a node refuses writes', hasRefused, TIMEOUT_MS).then(() => (state.phase = 'catching up'))])
  await cluster.until('the groups commit all records', () => lag() === 0, TIMEOUT_MS)
  await cluster.until('all replicas are equal', () => compareReplicas(state), TIMEOUT_MS)
  state.phase = 'over'
  return kills
}

/** Kills follow the load and not the clock, so that a slow machine gets no more of them. */
async function killNodes(state: State, total: number): Promise<number> {
  let kills = 0
  for (let due = KILL_EVERY; due < total; due += KILL_EVERY) {
    while (state.sentCount < due && state.phase !== 'over') await sleep(50)
    if (state.phase === 'over') break
    await inject(state.cluster, kill, { node: 1 + (kills++ % BUDGETS.length), forMs: 200 })
    await state.cluster.untilServing()
  }
  return kills
}

/** @param restMs  the group polls for this long, and then rests for as long before it commits */
async function consume(state: State, groupId: 'fast' | 'slow', restMs: number): Promise<void> {
  const consumer = state.kafka.consumer({ groupId, autoCommit: false, autoOffsetReset: 'none' })
  consumer.subscribe([TOPIC])
  const next = PARTITIONS.map(() => 0)
  for (let restsAtMs = 0; state.phase !== 'over';) {
    // After a rebalance records may come again.
    for (const { partition, offset, value } of await consumer.poll({ maxWaitMs: 200 })) {
      assert(offset <= next[partition]!, `group ${groupId} skipped offset ${next[partition]} of partition ${partition}`)
      assert.equal(value!.readDoubleBE(0), offset * PARTITIONS.length + partition)
      next[partition] = Math.max(next[partition]!, offset + 1)
    }
    if (performance.now() < restsAtMs) continue
    await sleep(restMs)
    restsAtMs = performance.now() + restMs
    if (groupId === 'slow' && state.phase === 'slow group stalls') continue
    await consumer.commit(next.map((offset, partition) => ({ topic: TOPIC, partition, offset }))).then(
      () => (state.committed[groupId] = next.reduce((sum, offset) => sum + offset)),
      error => assert(error instanceof KafkaError, error),
    )
  }
}

async function watchBudgets(state: State): Promise<void> {
  for (; state.phase !== 'over'; await sleep(100)) {
    for (const [i, budgetBytes] of BUDGETS.entries()) {
      const usedBytes = bytesIn(state.cluster.dataDirectory(i + 1))
      assert(usedBytes <= budgetBytes, `node ${i + 1} holds ${usedBytes} bytes, and its budget is ${budgetBytes}`)
    }
  }
}

function recordOf(number: number) {
  const value = Buffer.alloc(RECORD_BYTES, number % 251)
  value.writeDoubleBE(number, 0)
  return { topic: TOPIC, partition: number % PARTITIONS.length, value }
}

/** As `du` counts. Files may go while they are counted. */
function bytesIn(folder: string): number {
  let bytes = 0
  for (const name of readdirSync(folder)) {
    const stats = statSync(join(folder, name), { throwIfNoEntry: false })
    bytes += 512 * (stats?.blocks ?? 0) + (stats?.isDirectory() ? bytesIn(join(folder, name)) : 0)
  }
  return bytes
}

async function compareReplicas({ cluster, sentCount }: State): Promise<true> {
  for (const partition of PARTITIONS) {
    const read = (broker: Connection) => hashReplica(broker, { partition, endOffset: sentCount / PARTITIONS.length })
    const replicas = await Promise.all(cluster.addresses.map(address => withConnection(address, read)))
    assert.equal(new Set(replicas).size, 1, `partition ${partition}: ${replicas.join(', ')}`)
  }
  return true
}

/** Fetches from the broker's own replica, even if it is a follower. */
async function hashReplica(broker: Connection, { partition, endOffset }: { partition: number; endOffset: number }): Promise<string> {
  const fetch = async (fetchOffset: number) => {
    const topics = [{ topic: TOPIC, partitions: [{ partition, fetchOffset, partitionMaxBytes: 4 * MB }] }]
    const { responses } = await broker.request(Fetch, { maxWaitMs: 0, minBytes: 0, topics }, { version: 11, timeoutMs: 30_000 })
    return responses[0]!.partitions[0]!
  }
  const { logStartOffset, highWatermark } = await fetch(endOffset)
  assert.equal(highWatermark, endOffset)
  const hash = createHash('sha1')
  for (let offset = logStartOffset; offset < endOffset;) {
    const { errorCode, records } = await fetch(offset)
    assert(records?.length, `no records at offset ${offset} of partition ${partition}; error code ${errorCode}`)
    hash.update(records)
    for (let at = 0; at < records.length; at += batch.batchSize(records, at)) offset = batch.lastOffset(records, at) + 1
  }
  return `${hash.digest('hex')} from offset ${logStartOffset}`
}
