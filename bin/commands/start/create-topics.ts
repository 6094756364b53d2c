// Creates the topics of KAFKA_CREATE_TOPICS when the node has started.
import { topicsToCreate } from '../../../src/config/image/topic-list.ts'
import type { KafkaError, NewTopic } from '../../../src/index.ts'

/** How long the topics of a cluster wait for brokers that are still starting. */
const BROKERS_TIMEOUT_MS = 60_000
const PAUSE_MS = 250

/** Creates one topic. Rejects with the KafkaError of the topic. */
export type CreateTopic = (topic: NewTopic) => Promise<unknown>

/**
 * Creates topics that do not exist yet. Resolves when all of them exist or were refused.
 * @param o.isMember  true: the cluster has other nodes, so a topic with more replicas than brokers waits for them
 * @param o.say  gets a sentence for each topic that was not created
 */
export async function createTopics(
  create: CreateTopic,
  text: string,
  o: { readonly isMember: boolean; readonly say: (sentence: string) => void },
): Promise<void> {
  const { topics, refused } = topicsToCreate(text)
  for (const sentence of refused) o.say(sentence)
  const deadline = performance.now() + (o.isMember ? BROKERS_TIMEOUT_MS : 0)
  await Promise.all(
    topics.map(async topic => {
      for (;;) {
        const error = await create(topic).then(
          () => undefined,
          (refusal: KafkaError) => refusal,
        )
        if (error === undefined || error.codeName === 'TOPIC_ALREADY_EXISTS') return
        const mayPass = error.codeName === 'INVALID_REPLICATION_FACTOR' || error.retriable
        if (!mayPass || performance.now() > deadline)
          return o.say(`topic ${topic.name} of KAFKA_CREATE_TOPICS was not created: ${error.message}`)
        await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
      }
    }),
  )
}
