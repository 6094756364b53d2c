// WriteShareGroupState: adds changes to the stored state of a share group in some partitions. KIP-932.
import { WriteShareGroupState } from '../../protocol/api/85-write-share-group-state.ts'
import { handler } from '../handler.ts'
import { handleStateRequest, refuseStates } from '../share-delivery/state-requests.ts'

export const writeShareGroupState = handler(WriteShareGroupState, {
  handle: (broker, request, context) =>
    handleStateRequest(broker, request, context, ({ stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches }) => ({
      type: 'update',
      changes: { stateEpoch, leaderEpoch, startOffset, doneCount: deliveryCompleteCount, runs: stateBatches },
    })),
  failed: refuseStates,
})
