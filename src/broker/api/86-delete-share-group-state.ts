// DeleteShareGroupState: deletes the stored state of a share group in some partitions. KIP-932.
import { DeleteShareGroupState } from '../../protocol/api/86-delete-share-group-state.ts'
import { handler } from '../handler.ts'
import { handleStateRequest, refuseStates } from '../share-delivery/state-requests.ts'

export const deleteShareGroupState = handler(DeleteShareGroupState, {
  handle: (broker, request, context) => handleStateRequest(broker, request, context, () => ({ type: 'delete' })),
  failed: refuseStates,
})
