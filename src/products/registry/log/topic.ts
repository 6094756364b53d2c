// The topic that holds all data of the registry.
import type { Admin } from '../../../client/api.ts'
import { KafkaError, TOPIC_ALREADY_EXISTS, UNKNOWN_TOPIC_OR_PARTITION } from '../../../protocol/errors.ts'

/** As in Confluent's registry, whose data is in the same format. */
export const TOPIC = '_schemas'
export const PLACE = { topic: TOPIC, partition: 0 }
const MOST_REPLICAS = 3

/**
 * Creates the topic if it does not exist.
 * @returns the id of the cluster
 * @throws Error if the topic has several partitions, or would lose old records
 */
export async function prepareTopic(admin: Admin): Promise<string> {
  const { clusterId } = await admin.describeCluster()
  if (!(await exists(admin))) {
    // A broker that is starting or down gets its replica too.
    const { brokers } = await admin.describeCluster({ includeFencedBrokers: true })
    const replicationFactor = Math.min(MOST_REPLICAS, brokers.length)
    const topic = { name: TOPIC, numPartitions: 1, replicationFactor, configs: { 'cleanup.policy': 'compact' } }
    await admin.createTopics([topic]).catch(unless(TOPIC_ALREADY_EXISTS))
  }
  return clusterId ?? ''
}

async function exists(admin: Admin): Promise<boolean> {
  const [topic] = (await admin.describeTopics([TOPIC]).catch(unless(UNKNOWN_TOPIC_OR_PARTITION))) ?? []
  if (topic === undefined) return false
  const { length } = topic.partitions
  if (length !== 1) throw new Error(`the topic ${TOPIC} has ${length} partitions: a schema registry needs one, because it is read in order`)
  const [config] = await admin.describeConfigs([{ type: 'topic', name: TOPIC, keys: ['cleanup.policy'] }])
  const policy = config?.entries.find(({ name }) => name === 'cleanup.policy')?.value
  if (policy !== 'compact')
    throw new Error(`the topic ${TOPIC} has cleanup.policy=${policy}, which would delete schemas: set it to compact`)
  return true
}

function unless(expected: number): (error: unknown) => undefined {
  return error => {
    if (!(error instanceof KafkaError) || error.code !== expected) throw error
    return undefined
  }
}
