// Topics of a node in this process.
import { requestDirectly } from '../../broker/direct-requests.ts'
import { CreateTopics } from '../../protocol/api/19-create-topics.ts'
import { KafkaError, NONE } from '../../protocol/errors.ts'
import type { NewTopic } from '../client.ts'
import { brokerOf, type RunningNode } from '../start-node.ts'

const TIMEOUT_MS = 10_000

/**
 * Creates a topic without a connection, so the certificates, logins and ACLs of the listeners do not matter.
 * @throws KafkaError the error of the topic
 */
export async function createTopicIn(
  node: RunningNode,
  { name, numPartitions = -1, replicationFactor = -1, configs = {} }: NewTopic,
): Promise<void> {
  const pairs = Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) }))
  const topic = { name, numPartitions, replicationFactor, assignments: [], configs: pairs }
  const { topics } = await requestDirectly(brokerOf(node), CreateTopics, { topics: [topic], timeoutMs: TIMEOUT_MS, validateOnly: false })
  const { errorCode = NONE, errorMessage } = topics[0]!
  if (errorCode !== NONE) throw new KafkaError(errorCode, errorMessage ?? undefined)
}
