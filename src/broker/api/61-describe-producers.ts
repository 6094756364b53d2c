// DescribeProducers: the idempotent producers that a partition knows, and where each one's open transaction begins. KIP-664.
// `lastTimestamp` comes from the records of the producer's last batch. The partition forgets a producer producer.id.expiration.ms after
// that batch arrived (src/log/producers/producer-state.ts).
import type { Producer } from '../../log/producers/producer-state.ts'
import { topicNameError } from '../../metadata/decide/topic-names.ts'
import { DescribeProducers } from '../../protocol/api/61-describe-producers.ts'
import {
  errorMessage,
  INVALID_TOPIC_EXCEPTION,
  NONE,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_OR_PARTITION,
} from '../../protocol/errors.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

export const describeProducers = handler(DescribeProducers, {
  async handle(broker, { topics }, context) {
    const { slices } = context
    const responses = []
    for (const { name, partitionIndexes } of topics) {
      const refusal = refusalOf(name, context)
      const partitions = []
      for (const partitionIndex of partitionIndexes) {
        const found = refusal === undefined ? producersOf(broker, name, partitionIndex) : failed(refusal)
        partitions.push({ partitionIndex, ...found })
        if (slices.isOver(1 + found.activeProducers.length)) await slices.next()
      }
      responses.push({ name, partitions })
    }
    return { topics: responses }
  },
  failed: ({ topics }, error) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map(partitionIndex => ({ partitionIndex, ...error, activeProducers: [] })),
    })),
  }),
})

function producersOf(broker: Broker, name: string, partition: number) {
  const topic = broker.image.topics.get(name)
  const replica = topic === undefined ? UNKNOWN_TOPIC_OR_PARTITION : broker.replicas.readableOf(topic, partition)
  if (typeof replica === 'number') return failed(replica)
  return { errorCode: NONE, errorMessage: null, activeProducers: [...replica.log.producers.producers.values()].map(shown) }
}

function refusalOf(name: string, context: RequestContext): number | undefined {
  if (topicNameError(name) !== undefined) return INVALID_TOPIC_EXCEPTION
  return context.may('READ', 'TOPIC', name) ? undefined : TOPIC_AUTHORIZATION_FAILED
}

function failed(errorCode: number) {
  return { errorCode, errorMessage: errorMessage(errorCode), activeProducers: [] }
}

function shown({ producerId, epoch, coordinatorEpoch, lastTimestamp, transactionFirstOffset, batches }: Producer) {
  return {
    producerId,
    producerEpoch: epoch,
    lastSequence: batches.at(-1)?.lastSequence ?? -1,
    lastTimestamp,
    coordinatorEpoch,
    currentTxnStartOffset: transactionFirstOffset,
  }
}
