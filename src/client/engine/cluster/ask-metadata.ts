// Sends one Metadata request, and returns the answer in a form that does not depend on the version.
import type { Connection } from '../../../net/kafka/connection.ts'
import { Metadata } from '../../../protocol/api/03-metadata.ts'
import { errorName, INVALID_TOPIC_EXCEPTION, KafkaError } from '../../../protocol/errors.ts'
import type { ResponseOut } from '../../../protocol/schema.ts'
import { ZERO_UUID } from '../../../util/uuid.ts'
import type { MetadataAnswer } from './metadata.ts'

/** A much longer name cannot be encoded, and would fail the request for the other topics too. Brokers take 249 characters. */
const LONGEST_SENT_NAME = 10_000

/**
 * @param topics  null: all topics
 * @throws KafkaError if the broker refuses the request as a whole
 */
export async function askMetadata(
  connection: Connection,
  topics: readonly string[] | null,
  options: { readonly allowAutoTopicCreation: boolean; readonly timeoutMs: number },
): Promise<MetadataAnswer> {
  const { allowAutoTopicCreation, timeoutMs } = options
  const request = {
    topics: topics?.filter(name => name.length <= LONGEST_SENT_NAME).map(name => ({ name })) ?? null,
    allowAutoTopicCreation,
  }
  const answer = await connection.request(Metadata, request, { timeoutMs })
  if (answer.errorCode !== 0) throw new KafkaError(answer.errorCode, `Metadata was refused: ${errorName(answer.errorCode)}`)
  const read = readMetadata(answer)
  const unsent = (topics ?? []).filter(name => name.length > LONGEST_SENT_NAME)
  const refused = unsent.map(name => ({
    errorCode: INVALID_TOPIC_EXCEPTION,
    topic: { name, topicId: ZERO_UUID, isInternal: false, partitions: [] },
  }))
  return { ...read, topics: [...read.topics, ...refused] }
}

function readMetadata(answer: ResponseOut<typeof Metadata>): MetadataAnswer {
  return {
    clusterId: answer.clusterId,
    controllerId: answer.controllerId,
    brokers: answer.brokers,
    topics: answer.topics.map(({ errorCode, name, topicId, isInternal, partitions }) => ({
      errorCode,
      topic: {
        name: name ?? '',
        topicId,
        isInternal,
        partitions: partitions
          .map(partition => ({
            partition: partition.partitionIndex,
            errorCode: partition.errorCode,
            leaderId: partition.leaderId,
            leaderEpoch: partition.leaderEpoch,
            replicas: partition.replicaNodes,
            isr: partition.isrNodes,
          }))
          .sort((a, b) => a.partition - b.partition),
      },
    })),
  }
}
