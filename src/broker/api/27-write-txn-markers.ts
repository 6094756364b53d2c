// WriteTxnMarkers: writes the markers that end transactions to partitions that this broker leads. The transaction coordinators of other
// brokers use a message of their own (`writeMarkers`). This API is for tools, which abort transactions that hang (KIP-664).
import { WriteTxnMarkers } from '../../protocol/api/27-write-txn-markers.ts'
import { requireOnCluster } from '../authorization.ts'
import { handler } from '../handler.ts'
import { writeMarkers } from '../transactions/markers.ts'

export const writeTxnMarkers = handler(WriteTxnMarkers, {
  handle(broker, request, context) {
    if (!context.maySilently('ALTER', 'CLUSTER')) requireOnCluster(context, 'CLUSTER_ACTION')
    return writeMarkers(broker, request)
  },
  failed: ({ markers }, { errorCode }) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map(partitionIndex => ({ partitionIndex, errorCode })),
      })),
    })),
  }),
})
