// The administrators in a simulation:
// they create the topics for the load, create and delete others, change configurations and move partitions.

import type { Kafka } from '../src/client/kafka.ts'
import { type Env, sleep } from '../src/env/env.ts'
import type { SeededRandom } from '../src/env/virtual/random.ts'
import { Connection } from '../src/net/kafka/connection.ts'
import { BROKER, CLIENT_PORT } from '../src/products/simulation/cluster/node.ts'
import { DeleteRecords } from '../src/protocol/api/21-delete-records.ts'
import { KafkaError, NONE } from '../src/protocol/errors.ts'
import { identify, payloadOf, recordId } from './payload.ts'
import type { Plan } from './plan.ts'
import { kafkaOf, type Stage, untilNoCalm } from './workloads.ts'

/** Errors which mean that the goal is reached: an earlier attempt succeeded, but its answer was lost. */
const THERE_ALREADY = 'TOPIC_ALREADY_EXISTS'
const GONE_ALREADY = 'UNKNOWN_TOPIC_OR_PARTITION'
const RETRY_MS = 100
/** Longer than two of the longest hangs of a disk, during which a cluster that needs this disk acknowledges nothing. */
const DELIVERY_TIMEOUT_MS = 360_000
/** The broker's clock may be hours behind the client's, so all timestamps are accepted. */
const ANY_TIME = { 'message.timestamp.after.max.ms': '9223372036854775807' }

/** Creates the topics. Repeats each request until it succeeds, because brokers crash in between. */
export async function createTopics(env: Env, stage: Stage): Promise<void> {
  const kafka = kafkaOf(env, 'admin', stage)
  for (const { name, partitions, replicationFactor, configs } of stage.topics) {
    await untilDone(env, THERE_ALREADY, () => kafka.admin().createTopics([{ name, numPartitions: partitions, replicationFactor, configs }]))
  }
  await kafka.close()
}

/** Deletes records of topics whose plan allows it, changes configurations, and elects leaders for damaged partitions. */
export async function operate(env: Env, plan: Plan, stage: Stage, random: SeededRandom): Promise<void> {
  const kafka = kafkaOf(env, 'operator', stage)
  const admin = kafka.admin({ timeoutMs: OPERATION_MS })
  while (stage.running()) {
    await sleep(env.clock, random.integerBetween(5, 300))
    const topic = random.pick(stage.topics)
    try {
      if (plan.operates && topic.retains && random.chance(0.6)) await deleteSome(env, stage, topic.name, random)
      else if (plan.operates)
        await admin.incrementalAlterConfigs([
          { type: 'topic', name: topic.name, operations: [{ operation: 'set', ...drawChange(random) }] },
        ])
    } catch {
      // The broker is down or has just stopped. The change may have been made or not.
    }
  }
  await kafka.close()
}

export async function turnDemotionOff(env: Env, stage: Stage): Promise<void> {
  const kafka = kafkaOf(env, 'admin', stage)
  const operations = [{ operation: 'set', name: 'broker.demotion.enable', value: 'false' }] as const
  await untilDone(env, [], () => kafka.admin().incrementalAlterConfigs([{ type: 'broker', name: '', operations }]))
  await kafka.close()
}

const OPERATION_MS = 2000

function drawChange(random: SeededRandom): { name: string; value: string } {
  return random.pick([
    { name: 'internal.segment.bytes', value: String(random.pick([32_768, 65_536, 262_144])) },
    { name: 'segment.ms', value: String(random.pick([50, 1000, 604_800_000])) },
    { name: 'index.interval.bytes', value: String(random.pick([100, 4096])) },
    { name: 'compression.type', value: random.pick(['producer', 'zstd', 'uncompressed']) },
    { name: 'flush.ms', value: String(random.pick([1, 100, 10_000])) },
  ])
}

async function deleteSome(env: Env, stage: Stage, name: string, random: SeededRandom): Promise<void> {
  const partitionIndex = random.integer(stage.partitionCounts.get(name)!)
  const connection = await Connection.open(env, { host: BROKER, port: CLIENT_PORT, clientId: 'operator', timeoutMs: OPERATION_MS })
  try {
    const request = { topics: [{ name, partitions: [{ partitionIndex, offset: random.integer(200) - 1 }] }], timeoutMs: OPERATION_MS }
    const answer = await connection.request(DeleteRecords, request, { timeoutMs: OPERATION_MS })
    const { errorCode, lowWatermark } = answer.topics[0]!.partitions[0]!
    if (errorCode === NONE) stage.history.add({ type: 'deletedRecords', topic: name, partition: partitionIndex, lowWatermark })
  } finally {
    connection.close()
  }
}

/**
 * Moves partitions to random brokers, also while earlier moves are running, and cancels some moves.
 * This includes a topic that nobody writes to: there, no new record can show a follower that it missed something.
 */
export async function movePartitions(
  env: Env,
  stage: Stage,
  o: { readonly nodes: number; readonly random: SeededRandom; readonly began: () => void },
): Promise<void> {
  const { nodes, random, began } = o
  const kafka = kafkaOf(env, 'mover', stage)
  const admin = kafka.admin({ timeoutMs: OPERATION_MS })
  const still = { name: 'nobody-writes', partitions: 4, replicationFactor: Math.min(3, nodes) }
  await untilDone(env, THERE_ALREADY, () =>
    admin.createTopics([{ name: still.name, numPartitions: still.partitions, replicationFactor: still.replicationFactor }]),
  )
  while (stage.running()) {
    await sleep(env.clock, random.integerBetween(20, random.chance(0.5) ? 100 : 1500))
    await untilNoCalm(env, stage)
    const { name: topic, partitions, replicationFactor } = random.pick([...stage.topics, still])
    const partition = random.integer(stage.partitionCounts.get(topic) ?? partitions)
    const brokers = Array.from({ length: nodes }, (_, i) => ({ id: i + 1, at: random.fraction() })).sort((a, b) => a.at - b.at)
    const count = random.chance(0.8) ? replicationFactor : random.integerBetween(Math.min(2, nodes), nodes)
    const replicas = random.chance(0.15) ? null : brokers.slice(0, count).map(({ id }) => id)
    try {
      const [result] = await admin.alterPartitionReassignments([{ topic, partition, replicas }])
      if (result!.error === undefined) began()
    } catch {
      // No broker answers, or there is nothing to cancel. The controller may have made the change all the same.
    }
  }
  await kafka.close()
}

/** Creates a topic, writes to it, reads the records and deletes it, again and again. The next topic of the same name must begin empty. */
export async function churn(env: Env, stage: Stage, random: SeededRandom): Promise<void> {
  const kafka = kafkaOf(env, 'churn', stage)
  const admin = kafka.admin()
  const name = 'comes-and-goes'
  for (let round = 0; stage.running(); round++) {
    await untilNoCalm(env, stage)
    await untilDone(env, THERE_ALREADY, () => admin.createTopics([{ name, numPartitions: 1, configs: ANY_TIME }]))
    // A delayed request to delete the topic may arrive only now. The topic is then gone and stays so.
    const added = ['INVALID_PARTITIONS', GONE_ALREADY]
    if (random.chance(0.3)) await untilDone(env, added, () => admin.createPartitions([{ name, count: 2 }]))
    await writeAndRead(kafka, { topic: name, round, stage, random }).catch(error => {
      // For some seconds, the only reachable node was one that was cut off before it learned of the topic.
      // Or no broker was reachable while the producer waited for the topic's metadata. In both cases the record was not sent.
      if (!(error instanceof KafkaError && [GONE_ALREADY, 'REQUEST_TIMED_OUT'].includes(error.codeName))) throw error
    })
    await untilDone(env, GONE_ALREADY, () => admin.deleteTopics([name]))
    await sleep(env.clock, random.integer(300))
  }
  await kafka.close()
}

async function writeAndRead(kafka: Kafka, o: { topic: string; round: number; stage: Stage; random: SeededRandom }): Promise<void> {
  const { topic, round, stage, random } = o
  const topicId = stage.topicIdOf?.(topic)
  // A delayed request to delete or create the topic may arrive only now, so that this is another topic.
  const isAnother = () => stage.topicIdOf?.(topic) !== topicId
  const producer = kafka.producer({ acks: -1, idempotent: true, deliveryTimeoutMs: DELIVERY_TIMEOUT_MS })
  const sent: string[] = []
  for (let i = random.integerBetween(1, 5); i > 0; i--) {
    const id = recordId(`churn-${round}`, i, random.integer(100))
    sent.push(id)
    await producer.send({ topic, partition: 0, value: payloadOf(id) })
  }
  await producer.close()
  for (;;) {
    // A broker that lags behind may still show the deleted topic, but only while there are faults.
    const mayLag = stage.topicIdOf !== undefined && stage.running()
    const found = await readFirst(kafka, topic, { count: sent.length, until: isAnother })
    if (found.join() === sent.join() || isAnother()) return
    if (!mayLag) return stage.fail(`a new topic held ${found.join(', ')} instead of ${sent.join(', ')}`)
  }
}

async function readFirst(kafka: Kafka, topic: string, o: { readonly count: number; until(): boolean }): Promise<string[]> {
  // Starts at the first record even if a lagging broker showed the deleted topic first.
  const consumer = kafka.consumer({ autoOffsetReset: 'earliest' })
  consumer.assign([{ topic, partition: 0, position: { offset: 0 } }])
  const found: string[] = []
  while (found.length < o.count && !o.until()) {
    for (const { value } of await consumer.poll({ maxWaitMs: 200 })) {
      const { id, intact } = identify(value)
      found.push(intact ? id! : `${id} (damaged)`)
    }
  }
  await consumer.close()
  return found
}

/**
 * Repeats an operation until it succeeds.
 * @param done  errors which mean that there is nothing left to do
 */
async function untilDone(env: Env, done: string | readonly string[], attempt: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await attempt()
      return
    } catch (error) {
      if (error instanceof KafkaError && [done].flat().includes(error.codeName)) return
      await sleep(env.clock, RETRY_MS)
    }
  }
}
