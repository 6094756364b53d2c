// The common part of the five ShareGroupState APIs (keys 83 to 87), with which tools read or repair a share group's stored state. They need
// CLUSTER_ACTION, and go to the share coordinator. Brokers use an internal request (src/coordinators/share-state/between-brokers.ts).
import type { ShareRequest, ShareResponse } from '../../coordinators/share-state/shard.ts'
import type { ToolRequest } from '../../coordinators/share-state/tool-requests.ts'
import {
  errorMessage,
  INVALID_REQUEST,
  KafkaError,
  NONE,
  UNKNOWN_LEADER_EPOCH,
  UNKNOWN_TOPIC_OR_PARTITION,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import { requireOnCluster } from '../authorization.ts'
import type { Broker } from '../broker.ts'
import type { RequestContext } from '../handler.ts'

interface Partition {
  readonly partition: number
  readonly leaderEpoch?: number
}

interface Request<P> {
  readonly groupId: string
  readonly topics: readonly { readonly topicId: Uuid; readonly partitions: readonly P[] }[]
}

export async function handleStateRequest<P extends Partition>(
  broker: Broker,
  { groupId, topics }: Request<P>,
  context: RequestContext,
  requestOf: (partition: P) => ShareRequest | ToolRequest,
) {
  requireOnCluster(context, 'CLUSTER_ACTION')
  if (new Set(topics.map(({ topicId }) => topicId)).size < topics.length)
    throw new KafkaError(INVALID_REQUEST, 'The request lists the same topic twice.')
  const results = []
  for (const { topicId, partitions } of topics) {
    const responses = []
    for (const requested of new Map(partitions.map(each => [each.partition, each])).values()) {
      const key = { groupId, topicId, partition: requested.partition }
      const errorCode = groupId === '' ? INVALID_REQUEST : check(broker, topicId, requested)
      const [response] = errorCode === NONE ? await broker.shares!.states.answer([{ key, what: requestOf(requested) }]) : []
      responses.push(resultOf(requested, response ?? { errorCode, state: null }))
      if (context.slices.isOver(1 + (response?.state?.runs.length ?? 0))) await context.slices.next()
    }
    results.push({ topicId, partitions: responses })
  }
  return { results }
}

export function refuseStates({ topics }: Request<Partition>, { errorCode }: { readonly errorCode: number }) {
  const refused = (requested: Partition) => resultOf(requested, { errorCode, state: null })
  return { results: topics.map(({ topicId, partitions }) => ({ topicId, partitions: partitions.map(refused) })) }
}

function check({ shares, image }: Broker, topicId: Uuid, { partition, leaderEpoch = -1 }: Partition): number {
  if (shares === undefined) return UNSUPPORTED_VERSION
  const known = image.topicsById.get(topicId)?.partitions[partition]
  if (known === undefined) return UNKNOWN_TOPIC_OR_PARTITION
  // Reject a future leader epoch: once stored, it would fence the real leader.
  return leaderEpoch > known.leaderEpoch ? UNKNOWN_LEADER_EPOCH : NONE
}

/** Builds a partition's result with the fields of all five share state APIs. Each API encodes only its own fields. */
function resultOf({ partition }: Partition, { errorCode, state }: ShareResponse) {
  return {
    partition,
    errorCode,
    errorMessage: errorCode === NONE ? null : errorMessage(errorCode),
    stateEpoch: state?.stateEpoch ?? 0,
    leaderEpoch: state?.leaderEpoch ?? 0,
    startOffset: state?.startOffset ?? -1,
    deliveryCompleteCount: state?.doneCount ?? -1,
    stateBatches: state?.runs ?? [],
  }
}
