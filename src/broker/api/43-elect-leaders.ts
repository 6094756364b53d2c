// ElectLeaders: election type 0 elects the preferred replicas, type 1 allows unclean leaders. KIP-183, KIP-460. The controller's logic is
// in src/metadata/decide/elections.ts. As for CreateTopics, the response waits within the request's timeout until this broker serves the
// partitions that it now leads.
import { ElectLeaders } from '../../protocol/api/43-elect-leaders.ts'
import { NONE } from '../../protocol/errors.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'

export const electLeaders = handler(ElectLeaders, {
  async handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    const response = await broker.afterApplied(broker.controller.electLeaders(request))
    const elected = response.replicaElectionResults
      .filter(({ partitionResult }) => partitionResult.some(({ errorCode }) => (errorCode ?? NONE) === NONE))
      .map(({ topic }) => broker.image.topics.get(topic)?.topicId)
      .filter(topicId => topicId !== undefined)
    await broker.replicas.settledWithin(elected, request.timeoutMs)
    return response
  },
  failed: ({ topicPartitions }, { errorCode, errorMessage }) => ({
    errorCode,
    replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map(partitionId => ({ partitionId, errorCode, errorMessage })),
    })),
  }),
})
