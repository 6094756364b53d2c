// AlterPartitionReassignments: moves partitions to other brokers, or cancels the move (replicas null). KIP-455. The controller's logic is
// in src/metadata/decide/reassignments.ts. The response comes when the move has begun. It is over when ListPartitionReassignments no longer
// names the partition.
import { AlterPartitionReassignments } from '../../protocol/api/45-alter-partition-reassignments.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const alterPartitionReassignments = adminHandler(AlterPartitionReassignments, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.afterApplied(broker.controller.alterPartitionReassignments(request))
  },
  failed: ({ allowReplicationFactorChange, topics }, { errorCode, errorMessage }) => ({
    allowReplicationFactorChange,
    errorCode,
    errorMessage,
    responses: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode, errorMessage })),
    })),
  }),
})
