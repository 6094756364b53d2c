// The state of a cluster as its brokers report it: leaders, in-sync replicas and the active controller. Any broker that answers is used.
import { realEnv } from '../../../src/env/real/env.ts'
import { Connection } from '../../../src/net/kafka/connection.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { ElectLeaders } from '../../../src/protocol/api/43-elect-leaders.ts'
import { DescribeQuorum } from '../../../src/protocol/api/55-describe-quorum.ts'
import { DescribeProducers } from '../../../src/protocol/api/61-describe-producers.ts'

const TIMEOUT_MS = 2000
const POLL_MS = 20

export interface PartitionView {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

export interface View {
  readonly controller: number
  /** The wall-clock time at which each voter last fetched the metadata log. */
  readonly fetchedAtMs: ReadonlyMap<number, number>
  readonly partitions: readonly PartitionView[]
}

/** @throws Error if this node does not answer in time */
export async function poll(address: string, topics: readonly string[]): Promise<View> {
  return await talk(address, async connection => {
    const asked = topics.map(name => ({ name }))
    const metadata = await connection.request(Metadata, { topics: asked, allowAutoTopicCreation: false }, { timeoutMs: TIMEOUT_MS })
    const question = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] }
    const quorum = await connection.request(DescribeQuorum, question, { timeoutMs: TIMEOUT_MS })
    return {
      controller: quorum.topics[0]?.partitions[0]?.leaderId ?? -1,
      fetchedAtMs: new Map(quorum.topics[0]?.partitions[0]?.currentVoters.map(voter => [voter.replicaId, voter.lastFetchTimestamp])),
      partitions: metadata.topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
          topic: name!,
          partition: partitionIndex,
          leader: leaderId,
          replicas: replicaNodes,
          isr: isrNodes,
        })),
      ),
    }
  })
}

/**
 * Asks the brokers in turn until one reports the wanted state.
 * @throws Error if none did in time, with the last state
 */
export async function pollUntil(
  addresses: readonly string[],
  topics: readonly string[],
  { holds, timeoutMs, what }: { holds: (view: View) => boolean; timeoutMs: number; what: string },
): Promise<View> {
  const deadline = performance.now() + timeoutMs
  let seen = ''
  while (performance.now() < deadline) {
    for (const address of addresses) {
      try {
        const view = await poll(address, topics)
        seen = JSON.stringify(view)
        if (holds(view)) return view
      } catch (error) {
        seen = `${address}: ${(error as Error).message}`
      }
    }
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
  }
  throw new Error(`not within ${timeoutMs} ms: ${what}; last seen: ${seen}`)
}

/** Gives every partition its preferred leader, where that is possible. */
export async function preferLeaders(address: string): Promise<void> {
  await talk(address, connection =>
    connection.request(ElectLeaders, { electionType: 0, topicPartitions: null, timeoutMs: TIMEOUT_MS }, { timeoutMs: TIMEOUT_MS }),
  ).catch(() => {})
}

/** Returns the epochs of the producers in a partition; none if this node does not lead it. */
export function producerEpochs(address: string, { topic, partition }: PartitionView): Promise<number[]> {
  return talk(address, async connection => {
    const topics = [{ name: topic, partitionIndexes: [partition] }]
    const answer = await connection.request(DescribeProducers, { topics }, { timeoutMs: TIMEOUT_MS })
    return answer.topics[0]!.partitions[0]!.activeProducers.map(({ producerEpoch }) => producerEpoch)
  })
}

async function talk<T>(address: string, use: (connection: Connection) => Promise<T>): Promise<T> {
  const at = address.lastIndexOf(':')
  const connection = await Connection.open(realEnv(), {
    host: address.slice(0, at),
    port: Number(address.slice(at + 1)),
    clientId: 'chaos',
    timeoutMs: TIMEOUT_MS,
  })
  try {
    return await use(connection)
  } finally {
    connection.close()
  }
}
