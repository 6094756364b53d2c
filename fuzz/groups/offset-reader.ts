// Asks a broker again and again for the offsets of a group, as a new member of librdkafka does once: that client never asks again after
// NOT_COORDINATOR. So the coordinator must not give this answer while its lease has ended only for a moment.

import { OFFSETS_TOPIC } from '../../src/coordinators/group/records.ts'
import { type Env, EnvError, sleep } from '../../src/env/env.ts'
import type { MetadataImage } from '../../src/metadata/image/image.ts'
import { Connection } from '../../src/net/kafka/connection.ts'
import { CLIENT_PORT, type ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { OffsetFetch } from '../../src/protocol/api/09-offset-fetch.ts'
import { KafkaError, NONE, NOT_COORDINATOR } from '../../src/protocol/errors.ts'
import { findCoordinator, GROUP_TIMEOUT_MS } from './group-requests.ts'

/** One group in each partition of __consumer_offsets. */
const GROUPS = ['a', 'b']
const PAUSE_MS = 60
/** Shorter than the time for which a coordinator waits for its lease. */
const MOMENT_MS = 1500

export interface OffsetReaderOptions {
  readonly node: ClusterNode
  readonly topic: string
  running(): boolean
  newest(): MetadataImage | undefined
  fail(reason: string): void
}

export async function readOffsets(env: Env, o: OffsetReaderOptions): Promise<void> {
  const server = { host: o.node.name, port: CLIENT_PORT, clientId: 'offsets', timeoutMs: GROUP_TIMEOUT_MS }
  while (o.running()) {
    let connection: Connection | undefined
    try {
      connection = await Connection.open(env, server)
      await readUntilClosed(env, connection, o)
    } catch (error) {
      // The broker is down, or cut off.
      if (!(error instanceof EnvError || error instanceof KafkaError)) throw error
    } finally {
      connection?.close()
    }
    await sleep(env.clock, PAUSE_MS)
  }
}

async function readUntilClosed(env: Env, connection: Connection, o: OffsetReaderOptions): Promise<void> {
  // This also creates the topic of the offsets.
  await findCoordinator(env, connection, GROUPS[0]!)
  const topics = [{ name: o.topic, partitionIndexes: [0] }]
  const groups = GROUPS.map(groupId => ({ groupId, memberId: null, memberEpoch: -1, topics }))
  /** Leader epoch and time of the last answer with offsets, by group. */
  const answered = new Map<string, { readonly epoch: number | undefined; readonly atMs: number }>()
  while (o.running()) {
    const answer = await connection.request(OffsetFetch, { groups, requireStable: true }, { version: 9, timeoutMs: GROUP_TIMEOUT_MS })
    const atMs = env.clock.now()
    for (const { groupId, errorCode } of answer.groups) {
      const epoch = epochAsCoordinator(groupId, o)
      const last = answered.get(groupId)
      if (errorCode === NONE) answered.set(groupId, { epoch, atMs })
      else if (errorCode === NOT_COORDINATOR && epoch !== undefined && epoch === last?.epoch && atMs - last.atMs < MOMENT_MS)
        o.fail(`broker ${o.node.id} sent a member of ${groupId} away, although it is still the coordinator`)
    }
    await sleep(env.clock, PAUSE_MS * env.random.fraction())
  }
}

/** @returns the leader epoch in which the broker coordinates the group, by its own state and by the newest metadata */
function epochAsCoordinator(group: string, { node: { id, node }, newest }: OffsetReaderOptions): number | undefined {
  const partition = node?.broker.groups.partitionOf(group)
  if (node === undefined || node.isClosing || partition === undefined) return undefined
  const state = newest()?.topics.get(OFFSETS_TOPIC)?.partitions[partition]
  const own = [...node.broker.replicas.all()].find(replica => replica.topic === OFFSETS_TOPIC && replica.partition === partition)
  return state?.leader === id && own?.leader?.leaderEpoch === state.leaderEpoch ? state.leaderEpoch : undefined
}
