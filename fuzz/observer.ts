// Queries leader epochs, high watermarks and producer ids from the broker over a simple connection.

import { type Env, sleep } from '../src/env/env.ts'
import { Connection } from '../src/net/kafka/connection.ts'
import type { History } from '../src/products/chaos/judge/history.ts'
import { BROKER, CLIENT_PORT, type ClusterNode } from '../src/products/simulation/cluster/node.ts'
import { ListOffsets } from '../src/protocol/api/02-list-offsets.ts'
import { Metadata } from '../src/protocol/api/03-metadata.ts'
import { InitProducerId } from '../src/protocol/api/22-init-producer-id.ts'

const TIMEOUT_MS = 2000
const LATEST = -1

export interface ObserverOptions {
  readonly broker: ClusterNode
  readonly history: History
  readonly topics: readonly string[]
  readonly running: () => boolean
}

export async function observe(env: Env, o: ObserverOptions): Promise<void> {
  while (o.running()) {
    const processNumber = o.broker.processNumber
    try {
      const connection = await Connection.open(env, { host: BROKER, port: CLIENT_PORT, clientId: 'observer', timeoutMs: TIMEOUT_MS })
      // Only used if the same broker process ran the whole time. Otherwise the answer could come from another process.
      while (o.running() && !connection.closed && o.broker.processNumber === processNumber) {
        await pollOnce(connection, processNumber, o)
        await sleep(env.clock, 20 + env.random.integer(200))
      }
      connection.close()
    } catch {
      // The broker is down or has just stopped, so there is nothing to record.
    }
    await sleep(env.clock, 20 + env.random.integer(100))
  }
}

async function pollOnce(connection: Connection, incarnation: number, { history, topics }: ObserverOptions): Promise<void> {
  const timeout = { timeoutMs: TIMEOUT_MS }
  const metadata = await connection.request(
    Metadata,
    { topics: topics.map(name => ({ name })), allowAutoTopicCreation: false, includeTopicAuthorizedOperations: false },
    timeout,
  )
  const asked: { name: string; partitions: { partitionIndex: number; currentLeaderEpoch: number; timestamp: number }[] }[] = []
  for (const { name, partitions } of metadata.topics) {
    if (name === null) continue
    const led = partitions.filter(partition => partition.errorCode === 0 && partition.leaderId >= 0)
    for (const { partitionIndex, leaderEpoch } of led)
      history.add({ type: 'led', topic: name, partition: partitionIndex, incarnation, leaderEpoch })
    asked.push({
      name,
      partitions: led.map(({ partitionIndex, leaderEpoch }) => ({ partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp: LATEST })),
    })
  }
  const offsets = await connection.request(ListOffsets, { replicaId: -1, isolationLevel: 0, topics: asked, timeoutMs: TIMEOUT_MS }, timeout)
  for (const { name, partitions } of offsets.topics) {
    // The protocol promises no order, and a topic without partitions may be left out.
    const queries = asked.find(each => each.name === name)?.partitions
    for (const { partitionIndex, errorCode, offset } of partitions) {
      const leaderEpoch = queries?.find(each => each.partitionIndex === partitionIndex)?.currentLeaderEpoch
      // The request contained the epoch, so an answer without an error belongs to that epoch.
      if (errorCode === 0 && leaderEpoch !== undefined)
        history.add({ type: 'highWatermark', topic: name, partition: partitionIndex, leaderEpoch, offset })
    }
  }
  const identity = await connection.request(InitProducerId, { transactionalId: null, transactionTimeoutMs: 60_000 }, timeout)
  if (identity.errorCode === 0)
    history.add({ type: 'producerId', producerId: Number(identity.producerId), producerEpoch: identity.producerEpoch })
}
