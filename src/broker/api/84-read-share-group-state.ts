// ReadShareGroupState: the stored state of a share group in some partitions. A leader epoch other than -1 fences older leaders. KIP-932.
import { ReadShareGroupState } from '../../protocol/api/84-read-share-group-state.ts'
import { handler } from '../handler.ts'
import { handleStateRequest, refuseStates } from '../share-delivery/state-requests.ts'

export const readShareGroupState = handler(ReadShareGroupState, {
  handle: (broker, request, context) => handleStateRequest(broker, request, context, ({ leaderEpoch }) => ({ type: 'claim', leaderEpoch })),
  failed: refuseStates,
})
