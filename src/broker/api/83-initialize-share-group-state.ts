// InitializeShareGroupState: gives a share group a new state in some partitions, which fences older state epochs. KIP-932.
import { InitializeShareGroupState } from '../../protocol/api/83-initialize-share-group-state.ts'
import { handler } from '../handler.ts'
import { handleStateRequest, refuseStates } from '../share-delivery/state-requests.ts'

export const initializeShareGroupState = handler(InitializeShareGroupState, {
  handle: (broker, request, context) =>
    handleStateRequest(broker, request, context, ({ stateEpoch, startOffset }) => ({ type: 'initialize', stateEpoch, startOffset })),
  failed: refuseStates,
})
