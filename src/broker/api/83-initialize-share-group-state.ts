// InitializeShareGroupState: gives a share group a new state in some partitions, which fences older state epochs. KIP-932.
import { InitializeShareGroupState } from '../../protocol/api/83-initialize-share-group-state.ts'
import { handler } from '../handler.ts'
import { answerStates, refuseStates } from '../share-delivery/state-requests.ts'

export const initializeShareGroupState = handler(InitializeShareGroupState, {
  answer: (broker, request, context) =>
    answerStates(broker, request, context, ({ stateEpoch, startOffset }) => ({ type: 'initialize', stateEpoch, startOffset })),
  failed: refuseStates,
})
