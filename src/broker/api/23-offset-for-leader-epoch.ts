// OffsetForLeaderEpoch: the end offset of a leader epoch. A client compares it with its position to see whether the records it read still
// exist. KIP-101, KIP-279, KIP-320.
// - an unknown epoch between two known ones: the lower one, and the offset where the higher one begins
// - an epoch above the latest one: epoch -1, offset -1
// - a leader that may have been replaced returns NOT_LEADER_OR_FOLLOWER for its current epoch and higher ones
//   (src/broker/leadership-proof.ts)
import { OffsetForLeaderEpoch } from '../../protocol/api/23-offset-for-leader-epoch.ts'
import { NONE, NOT_LEADER_OR_FOLLOWER, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import type { Broker } from '../broker.ts'
import { handler } from '../handler.ts'
import { LeadershipProof } from '../leadership-proof.ts'
import { isLedElsewhere } from '../partition-view.ts'

type Query = RequestOf<typeof OffsetForLeaderEpoch>['topics'][number]['partitions'][number]

interface EpochEnd {
  readonly errorCode: number
  readonly leaderEpoch: number
  readonly endOffset: number
}

export const offsetForLeaderEpoch = handler(OffsetForLeaderEpoch, {
  async handle(broker, { topics }, context) {
    const { slices } = context
    await broker.departures.newLeaders(() =>
      topics.some(({ topic, partitions }) =>
        partitions.some(({ partition }) => isLedElsewhere(broker, broker.image.topics.get(topic), partition)),
      ),
    )
    const seesAll = context.maySilently('CLUSTER_ACTION', 'CLUSTER')
    const proof = new LeadershipProof(broker)
    const responses = []
    for (const { topic, partitions } of topics) {
      if (slices.isOver()) await slices.next()
      const mayDescribe = seesAll || context.may('DESCRIBE', 'TOPIC', topic)
      const ends = []
      for (const query of partitions) {
        if (slices.isOver()) await slices.next()
        const end = mayDescribe ? await endOf(broker, topic, query, proof) : refused(TOPIC_AUTHORIZATION_FAILED)
        ends.push({ partition: query.partition, ...end })
      }
      responses.push({ topic, partitions: ends })
    }
    return { topics: responses }
  },
  failed: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ topic, partitions }) => ({ topic, partitions: partitions.map(({ partition }) => ({ partition, errorCode })) })),
  }),
})

async function endOf(broker: Broker, name: string, query: Query, proof: LeadershipProof): Promise<EpochEnd> {
  const topic = broker.image.topics.get(name)
  const replica =
    topic === undefined ? UNKNOWN_TOPIC_OR_PARTITION : broker.replicas.leaderOf(topic, query.partition, query.currentLeaderEpoch)
  if (typeof replica === 'number') return refused(replica)
  const { epoch, endOffset } = replica.log.epochs.endOffsetFor(query.leaderEpoch)
  const isFinal = query.leaderEpoch < replica.leaderEpoch
  if (!isFinal && !(await proof.holdsFor(replica))) return refused(NOT_LEADER_OR_FOLLOWER)
  return { errorCode: NONE, leaderEpoch: epoch, endOffset }
}

function refused(errorCode: number): EpochEnd {
  return { errorCode, leaderEpoch: -1, endOffset: -1 }
}
