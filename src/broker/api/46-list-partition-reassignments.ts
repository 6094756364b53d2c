// ListPartitionReassignments: the partitions whose replicas are being moved. KIP-455. Topics null means all.

import { isMoving } from '../../metadata/decide/moves.ts'
import type { PartitionImage, TopicImage } from '../../metadata/image/image.ts'
import { ListPartitionReassignments } from '../../protocol/api/46-list-partition-reassignments.ts'
import { NONE } from '../../protocol/errors.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const listPartitionReassignments = adminHandler(ListPartitionReassignments, {
  handle({ image }, request, context) {
    requireOnCluster(context, 'DESCRIBE')
    const { topics } = image
    const wanted: Iterable<readonly [TopicImage | undefined, readonly (PartitionImage | undefined)[]]> =
      request.topics === null
        ? [...topics.values()].map(topic => [topic, topic.partitions] as const)
        : request.topics.map(({ name, partitionIndexes }) => {
            const topic = topics.get(name)
            return [topic, partitionIndexes.map(index => topic?.partitions[index])] as const
          })
    const responses = []
    for (const [topic, partitions] of wanted) {
      const moving = partitions.filter(state => state !== undefined).filter(isMoving)
      if (topic !== undefined && moving.length > 0) responses.push({ name: topic.name, partitions: moving.map(describe) })
    }
    return { errorCode: NONE, errorMessage: null, topics: responses }
  },
  failed: ({ topics }, error) => ({
    ...error,
    topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map(partitionIndex => ({ partitionIndex, replicas: [], addingReplicas: [], removingReplicas: [] })),
    })),
  }),
})

function describe({ partition, replicas, addingReplicas, removingReplicas }: PartitionImage) {
  return { partitionIndex: partition, replicas, addingReplicas, removingReplicas }
}
