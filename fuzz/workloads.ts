// The clients of a simulation. Each one runs until it is stopped, whatever happens to the broker, and records what it does and observes.

import { Kafka } from '../src/client/kafka.ts'
import { type Env, sleep } from '../src/env/env.ts'
import type { SeededRandom } from '../src/env/virtual/random.ts'
import { Connection } from '../src/net/kafka/connection.ts'
import type { History, SeenRecord } from '../src/products/chaos/judge/history.ts'
import { CERTAIN_REFUSALS } from '../src/products/chaos/recorder.ts'
import { BROKER, CLIENT_PORT } from '../src/products/simulation/cluster/node.ts'
import { Fetch } from '../src/protocol/api/01-fetch.ts'
import * as batch from '../src/protocol/batch.ts'
import { KafkaError, NONE } from '../src/protocol/errors.ts'
import { decodeBatch } from '../src/protocol/records.ts'
import type { Uuid } from '../src/util/uuid.ts'
import { identify, payloadOf, recordId } from './payload.ts'
import type { ProducerPlan, TopicPlan } from './plan.ts'

/** Creates a client with short timeouts, so that it notices a stopped broker soon. */
export function kafkaOf(env: Env, clientId: string, o: Pick<Stage, 'bootstrapServers' | 'requestTimeoutMs'>): Kafka {
  const { bootstrapServers, requestTimeoutMs } = o
  return new Kafka(env, { bootstrapServers, clientId, requestTimeoutMs, connectTimeoutMs: Math.min(1000, requestTimeoutMs) })
}

export interface Stage {
  readonly bootstrapServers: string
  /** Request timeout of all clients, in milliseconds. */
  readonly requestTimeoutMs: number
  readonly history: History
  readonly topics: readonly TopicPlan[]
  /** Number of partitions that the clients know of, by topic. It may grow. */
  readonly partitionCounts: Map<string, number>
  /** Returns the topic's id according to the broker with the newest metadata. Absent if there is only one broker. */
  topicIdOf?(name: string): Uuid | undefined
  /** True if this broker still leads the partition in this epoch, and has this batch of an idempotent producer in its log. */
  leadsWith?(leadership: Leadership, b: Buffer): boolean
  /** True if bits of stored records are flipped. */
  readonly damages: boolean
  /** Returns an additional pause between two sends. Absent if there is none. */
  restMs?(): number
  /** The rules for clients while a backup is made and restored. Undefined at other times. */
  calm?(): Calm | undefined
  running(): boolean
  fail(reason: string): void
}

export interface Leadership {
  readonly topic: string
  readonly partition: number
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** Administrators change nothing, and clients write only to the partitions named here, as `topic-0`. Undefined: to all. */
export interface Calm {
  readonly writable?: ReadonlySet<string>
}

export function mayWrite({ calm }: Stage, topic: string, partition: number): boolean {
  const writable = calm?.()?.writable
  return writable === undefined || writable.has(`${topic}-${partition}`)
}

/** Waits until administrators may change the cluster. */
export async function untilNoCalm({ clock }: Env, stage: Stage): Promise<void> {
  while (stage.calm?.() !== undefined) await sleep(clock, CALM_POLL_MS)
}

const CALM_POLL_MS = 50

/** Counters of sent, acknowledged and refused records, for the summary. */
export interface Counts {
  sent: number
  acked: number
  refused: number
  read: number
}

export async function produce(env: Env, plan: ProducerPlan, stage: Stage, counts: Counts, random: SeededRandom): Promise<void> {
  const kafka = kafkaOf(env, plan.name, stage)
  const producer = kafka.producer({
    acks: plan.acks,
    idempotent: plan.idempotent,
    lingerMs: plan.lingerMs,
    batchBytes: plan.batchBytes,
    compression: plan.compression,
    deliveryTimeoutMs: plan.deliveryTimeoutMs,
  })
  const underWay = new Set<Promise<void>>()
  const send = (topic: string, partition: number) => {
    const id = recordId(plan.name, counts.sent, Math.floor(random.fraction() ** 3 * plan.maxValueBytes))
    counts.sent++
    const compacts = stage.topics.some(({ name, compacts }) => name === topic && compacts)
    const settled = sendOne(producer, { topic, partition, id, plan, key: random.chance(0.5) || compacts }, stage, counts).finally(() =>
      underWay.delete(settled),
    )
    underWay.add(settled)
  }
  while (stage.running()) {
    const burst = random.chance(0.1) ? random.integerBetween(2, 40) : 1
    for (let i = 0; i < burst; i++) {
      const topic = random.pick(stage.topics).name
      const partition = random.integer(stage.partitionCounts.get(topic)!)
      if (mayWrite(stage, topic, partition)) send(topic, partition)
    }
    while (underWay.size >= plan.maxInFlight) await Promise.race(underWay)
    await sleep(env.clock, random.fraction() * 2 * plan.pauseMs + (stage.restMs?.() ?? 0))
  }
  // The last record for each partition proves that everything works again.
  for (const { name } of stage.topics) for (let p = 0; p < stage.partitionCounts.get(name)!; p++) send(name, p)
  await producer.flush()
  await Promise.all(underWay)
  await kafka.close()
}

type Producer = ReturnType<Kafka['producer']>

async function sendOne(
  producer: Producer,
  { topic, partition, id, plan, key }: { topic: string; partition: number; id: string; plan: ProducerPlan; key: boolean },
  { history }: Stage,
  counts: Counts,
): Promise<void> {
  history.add({ type: 'sent', topic, partition, id, producer: plan.name, acks: plan.acks, idempotent: plan.idempotent })
  try {
    const headers = key ? [{ key: 'who', value: Buffer.from(plan.name) }] : []
    const { offset } = await producer.send({ topic, partition, key: key ? Buffer.from(id) : null, value: payloadOf(id), headers })
    counts.acked++
    history.add({ type: 'acked', id, offset })
  } catch (error) {
    counts.refused++
    const reason = error instanceof KafkaError ? error.codeName : String(error)
    // A producer without idempotence may have written the record in an earlier attempt, even if the last attempt was refused (seed 836).
    const certain = plan.idempotent && error instanceof KafkaError && CERTAIN_REFUSALS.has(error.codeName)
    history.add({ type: 'refused', id, certain, reason })
  }
}

/** Reads all partitions continuously. If the log was truncated, which may happen to records that were not flushed, it starts again. */
export async function consume(env: Env, name: string, stage: Stage, counts: Counts): Promise<void> {
  for (let pass = 0; stage.running(); pass++) {
    const kafka = kafkaOf(env, name, stage)
    const consumer = kafka.consumer()
    try {
      consumer.assign(allPartitions(stage).map(partition => ({ ...partition, position: 'earliest' as const })))
      while (stage.running()) {
        const records = await consumer.poll({ maxWaitMs: 200 })
        counts.read += records.length
        noteRead(records, `${name} ${pass}`, stage.history)
      }
    } catch (error) {
      const code = error instanceof KafkaError ? error.codeName : undefined
      // For some seconds, the only reachable node was one that was cut off before it learned of the topic.
      if (code === 'UNKNOWN_TOPIC_OR_PARTITION') continue
      const lostGround = code === 'OFFSET_OUT_OF_RANGE' || (stage.damages && (code === 'CORRUPT_MESSAGE' || code === 'KAFKA_STORAGE_ERROR'))
      if (!lostGround) stage.fail(`${name}: polling failed: ${error instanceof Error ? error.stack : error}`)
      else if (!stage.damages && stage.topics.every(topic => topic.flushesFirst && !topic.retains))
        stage.fail(`${name}: what it had read is gone: ${error}`)
      await sleep(env.clock, 50)
    }
    await kafka.close()
  }
}

interface ConsumedRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly value: Uint8Array | null
}

function noteRead(records: readonly ConsumedRecord[], reader: string, history: History): void {
  const byPartition = new Map<string, { topic: string; partition: number; records: SeenRecord[] }>()
  for (const { topic, partition, offset, value } of records) {
    const key = `${topic}-${partition}`
    let entry = byPartition.get(key)
    if (entry === undefined) byPartition.set(key, (entry = { topic, partition, records: [] }))
    entry.records.push({ offset, ...identify(value) })
  }
  for (const { topic, partition, records } of byPartition.values()) {
    history.add({ type: 'read', topic, partition, reader: `${reader} ${topic}-${partition}`, records })
  }
}

export function allPartitions(stage: Stage): { topic: string; partition: number }[] {
  return stage.topics.flatMap(({ name }) =>
    Array.from({ length: stage.partitionCounts.get(name)! }, (_, partition) => ({ topic: name, partition })),
  )
}

/** Reads every partition from the first record to the end. */
export async function readAll(env: Env, stage: Stage): Promise<void> {
  const kafka = kafkaOf(env, 'final', stage)
  for (const target of allPartitions(stage)) {
    while (!(await readPartition(kafka, target, stage.history))) {
      // Retention deleted the records that were to be read next. Reading starts again at the new start of the log.
    }
  }
  await kafka.close()
}

async function readPartition(kafka: Kafka, target: { topic: string; partition: number }, history: History): Promise<boolean> {
  const admin = kafka.admin()
  const [start, end] = await admin.listOffsets([
    { ...target, spec: 'earliest' },
    { ...target, spec: 'latest' },
  ])
  await admin.close()
  const logStartOffset = start!.offset
  const endOffset = end!.offset
  const consumer = kafka.consumer()
  consumer.assign([{ ...target, position: { offset: logStartOffset } }])
  const records: SeenRecord[] = []
  try {
    while ((records.at(-1)?.offset ?? logStartOffset - 1) + 1 < endOffset) {
      // Ignores records after the end offset: unacknowledged ones (acks=0) may have arrived later.
      for (const { offset, value } of await consumer.poll({ maxWaitMs: 500 })) {
        if (offset < endOffset) records.push({ offset, ...identify(value) })
      }
    }
  } catch (error) {
    if (error instanceof KafkaError && error.codeName === 'OFFSET_OUT_OF_RANGE') return false
    throw error
  } finally {
    await consumer.close()
  }
  history.add({ type: 'final', ...target, logStartOffset, endOffset, records })
  return true
}

/** As `readAll`, for logs with damaged parts: reads batch by batch, until it finds no more damage. */
export async function readDamaged(env: Env, stage: Stage): Promise<void> {
  const kafka = kafkaOf(env, 'final', stage)
  const connection = await Connection.open(env, { host: BROKER, port: CLIENT_PORT, clientId: 'final', timeoutMs: FINAL_TIMEOUT_MS })
  for (const target of allPartitions(stage)) {
    while (!(await readPast(env, { kafka, connection, stage }, target))) {
      // Retention deleted the records that were to be read next. Reading starts again at the new start of the log.
    }
  }
  connection.close()
  await kafka.close()
}

const FINAL_TIMEOUT_MS = 10_000
const FINAL_PAUSE_MS = 50
const FINAL_UNPACKED_BYTES = 64 * 1024 * 1024

/** @returns true if the partition was read to its end */
async function readPast(
  env: Env,
  { kafka, connection, stage }: { kafka: Kafka; connection: Connection; stage: Stage },
  target: { topic: string; partition: number },
): Promise<boolean> {
  const admin = kafka.admin()
  const [start, end] = await admin.listOffsets([
    { ...target, spec: 'earliest' },
    { ...target, spec: 'latest' },
  ])
  await admin.close()
  const [logStartOffset, endOffset] = [start!.offset, end!.offset]
  const records: SeenRecord[] = []
  for (let offset = logStartOffset; offset < endOffset;) {
    const partition = { partition: target.partition, fetchOffset: offset, partitionMaxBytes: 1 }
    const topics = [{ topic: target.topic, partitions: [partition] }]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: 1 << 20, topics, forgottenTopicsData: [], rackId: '' }
    const answer = await connection.request(Fetch, request, { version: 12, timeoutMs: FINAL_TIMEOUT_MS })
    const { errorCode, records: bytes } = answer.responses[0]!.partitions[0]!
    if (errorCode !== NONE) {
      // When the broker finds damage, it removes the rest of the log behind it and then leads the partition again.
      stage.history.add({ type: 'damaged', ...target })
      await sleep(env.clock, FINAL_PAUSE_MS)
      return false
    }
    if (bytes === null || bytes.length === 0) {
      stage.fail(`${target.topic}-${target.partition} answers nothing at offset ${offset} of ${endOffset}`)
      return true
    }
    for (const record of decodeBatch(bytes, 0, { maxBytes: FINAL_UNPACKED_BYTES })) {
      if (record.offset >= offset && record.offset < endOffset) records.push({ offset: record.offset, ...identify(record.value) })
    }
    offset = Math.max(offset + 1, batch.lastOffset(bytes, 0) + 1)
  }
  stage.history.add({ type: 'final', ...target, logStartOffset, endOffset, records })
  return true
}
