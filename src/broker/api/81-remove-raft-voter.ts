// RemoveRaftVoter: removes a voter from the metadata quorum. If it is the leader, another node takes over first. KIP-853.
import { RemoveRaftVoter } from '../../protocol/api/81-remove-raft-voter.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const removeRaftVoter = adminHandler(RemoveRaftVoter, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.afterApplied(broker.controller.removeVoter(request))
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage }),
})
