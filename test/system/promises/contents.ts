// Everything that clients can see of a node's data: topics, their settings, the bytes of every stored batch, groups and their offsets.

import { realEnv } from '../../../src/env/real/env.ts'
import { Kafka, type KafkaOptions } from '../../../src/index/kafka.ts'
import { fetchFrom, produce, RawClient } from '../../node/test-node.ts'

export interface Contents {
  readonly clusterId: string | null
  readonly topics: readonly TopicContents[]
  /** Settings that were changed at run time, for all brokers and for broker 1. */
  readonly brokerConfigs: Readonly<Record<'all' | 'first', Readonly<Record<string, string | null>>>>
  readonly groups: readonly { readonly groupId: string; readonly offsets: readonly string[] }[]
}

interface TopicContents {
  readonly name: string
  readonly topicId: string
  readonly configs: Readonly<Record<string, string | null>>
  readonly partitions: readonly PartitionContents[]
}

interface PartitionContents {
  readonly partition: number
  readonly replicas: readonly number[]
  readonly startOffset: number
  readonly endOffset: number
  /** Batches as they are fetched, in base64. */
  readonly batches: readonly string[]
}

const BATCH_LENGTH_AT = 8
const BEFORE_LENGTH_BYTES = 12

export async function readContents(bootstrapServers: string): Promise<Contents> {
  const silent: KafkaOptions['logger'] = { log: () => undefined }
  await using kafka = new Kafka({ bootstrapServers, logger: silent })
  const admin = kafka.admin()
  const { clusterId, brokers } = await admin.describeCluster()
  const configsOf = async (type: 'topic' | 'broker', name: string, wanted: string) => {
    const [described] = await admin.describeConfigs([{ type, name }])
    // The recordings of releases up to 0.4.0 lack this key, because those did not describe it.
    const set = described!.entries.filter(entry => entry.source === wanted && entry.name !== 'internal.segment.bytes')
    return Object.fromEntries(set.map(entry => [entry.name, entry.value]))
  }
  const described = (await admin.describeTopics(null)).filter(({ isInternal }) => !isInternal)
  const topics = []
  for (const { name, topicId, partitions } of described) {
    const contents: PartitionContents[] = []
    for (const { partition, leaderId, replicas } of partitions) {
      const [start, end] = await admin.listOffsets([
        { topic: name, partition, spec: 'earliest' },
        { topic: name, partition, spec: 'latest' },
      ])
      const { host, port } = brokers.find(({ nodeId }) => nodeId === leaderId)!
      const client = await connect(`${host}:${port}`)
      const range = { startOffset: start!.offset, endOffset: end!.offset }
      contents.push({ partition, replicas, ...range, batches: await batchesOf(client, name, partition, range) })
      client.close()
    }
    topics.push({ name, topicId, configs: await configsOf('topic', name, 'topic'), partitions: contents })
  }
  const brokerConfigs = {
    all: await configsOf('broker', '', 'dynamicDefaultBroker'),
    first: await configsOf('broker', '1', 'dynamicBroker'),
  }
  const groups = []
  for (const { groupId } of await admin.listGroups()) {
    const offsets = await admin.listGroupOffsets(groupId)
    groups.push({ groupId, offsets: offsets.map(of => `${of.topic}-${of.partition} ${of.offset} ${of.leaderEpoch} ${of.metadata}`).sort() })
  }
  return { clusterId, topics, brokerConfigs, groups }
}

export function connect(bootstrap: string): Promise<RawClient> {
  const [host, port] = bootstrap.split(':') as [string, string]
  return RawClient.connect(realEnv({ logger: { log: () => undefined } }), Number(port), host)
}

async function batchesOf(
  client: RawClient,
  topic: string,
  partition: number,
  o: { readonly startOffset: number; readonly endOffset: number },
): Promise<string[]> {
  const batches: string[] = []
  for (let offset = o.startOffset; offset < o.endOffset;) {
    const { errorCode, records } = await fetchFrom(client, topic, offset, { partition })
    const bytes = Buffer.from(records ?? [])
    // If compaction removed the records at the end of the log, there is no batch.
    if (errorCode !== 0 || bytes.length === 0)
      throw new Error(`${topic}-${partition} at ${offset} of ${o.endOffset}: error ${errorCode}, ${bytes.length} bytes`)
    for (let at = 0; at < bytes.length;) {
      const size = BEFORE_LENGTH_BYTES + bytes.readInt32BE(at + BATCH_LENGTH_AT)
      batches.push(bytes.toString('base64', at, at + size))
      offset = Number(bytes.readBigInt64BE(at)) + bytes.readInt32BE(at + 23) + 1
      at += size
    }
  }
  return batches
}

/** A producer that was stopped in the middle: its last batch, and the next one that it would have sent. */
export interface UnfinishedProducer {
  readonly topic: string
  readonly last: string
  readonly lastOffset: number
  readonly next: string
}

/** @returns the offsets of the repeated batch and of the next one */
export async function goOnProducing(bootstrap: string, { topic, last, next }: UnfinishedProducer): Promise<number[]> {
  const client = await connect(bootstrap)
  try {
    const offsets: number[] = []
    for (const batch of [last, next]) {
      const { errorCode, baseOffset } = await produce(client, topic, Buffer.from(batch, 'base64'))
      offsets.push(errorCode === 0 ? baseOffset : -errorCode)
    }
    return offsets
  } finally {
    client.close()
  }
}
