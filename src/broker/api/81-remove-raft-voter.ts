// RemoveRaftVoter: a node is no voter of the metadata quorum any more. If it leads, another node takes over first. KIP-853.
import { RemoveRaftVoter } from '../../protocol/api/81-remove-raft-voter.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const removeRaftVoter = adminHandler(RemoveRaftVoter, {
  answer(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.agreed(broker.controller.removeVoter(request))
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage }),
})
