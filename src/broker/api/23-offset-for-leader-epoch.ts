// OffsetForLeaderEpoch: the end offset of a leader epoch. A client compares it with its position to see whether the records it read still
// exist. KIP-101, KIP-279, KIP-320.
// - an unknown epoch between two known ones: the lower one, and the offset where the higher one begins
// - an epoch above the latest one: epoch -1, offset -1
import { OffsetForLeaderEpoch } from '../../protocol/api/23-offset-for-leader-epoch.ts'
import { NONE, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { Broker } from '../broker.ts'
import { CloseConnection, handler } from '../handler.ts'
import { isLedElsewhere } from '../partition-view.ts'

type Question = RequestOf<typeof OffsetForLeaderEpoch>['topics'][number]['partitions'][number]

export const offsetForLeaderEpoch = handler(OffsetForLeaderEpoch, {
  async answer(broker, { replicaId, topics }, context) {
    const { slices } = context
    if (replicaId >= 0) return new CloseConnection('a replica asks for epochs on a client listener')
    await broker.departures.newLeaders(() =>
      topics.some(({ topic, partitions }) =>
        partitions.some(({ partition }) => isLedElsewhere(broker, broker.image.topics.get(topic), partition)),
      ),
    )
    const seesAll = context.maySilently('CLUSTER_ACTION', 'CLUSTER')
    const answers = []
    for (const { topic, partitions } of topics) {
      if (slices.isOver()) await slices.next()
      const mayDescribe = seesAll || context.may('DESCRIBE', 'TOPIC', topic)
      const ends = await slices.map(partitions, question => ({
        partition: question.partition,
        ...(mayDescribe ? endOf(broker, topic, question) : refused(TOPIC_AUTHORIZATION_FAILED)),
      }))
      answers.push({ topic, partitions: ends })
    }
    return { topics: answers }
  },
  failed: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ topic, partitions }) => ({ topic, partitions: partitions.map(({ partition }) => ({ partition, errorCode })) })),
  }),
})

function endOf(broker: Broker, name: string, question: Question): { errorCode: number; leaderEpoch: number; endOffset: number } {
  const topic = broker.image.topics.get(name)
  const replica =
    topic === undefined ? UNKNOWN_TOPIC_OR_PARTITION : broker.replicas.leaderOf(topic, question.partition, question.currentLeaderEpoch)
  if (typeof replica === 'number') return refused(replica)
  const { epoch, endOffset } = replica.log.epochs.endOffsetFor(question.leaderEpoch)
  return { errorCode: NONE, leaderEpoch: epoch, endOffset }
}

function refused(errorCode: number): { errorCode: number; leaderEpoch: number; endOffset: number } {
  return { errorCode, leaderEpoch: -1, endOffset: -1 }
}
