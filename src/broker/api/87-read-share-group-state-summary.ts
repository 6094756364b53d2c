// ReadShareGroupStateSummary: the start offset and the epochs of a share group in some partitions. KIP-932.
import { ReadShareGroupStateSummary } from '../../protocol/api/87-read-share-group-state-summary.ts'
import { handler } from '../handler.ts'
import { handleStateRequest, refuseStates } from '../share-delivery/state-requests.ts'

export const readShareGroupStateSummary = handler(ReadShareGroupStateSummary, {
  handle: (broker, request, context) => handleStateRequest(broker, request, context, () => ({ type: 'read' })),
  failed: refuseStates,
})
