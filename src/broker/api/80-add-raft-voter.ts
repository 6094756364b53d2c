// AddRaftVoter: makes a node a voter of the metadata quorum. src/metadata/decide/voter-changes.ts decides which requests are refused.
// KIP-853.
import { AddRaftVoter } from '../../protocol/api/80-add-raft-voter.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const addRaftVoter = adminHandler(AddRaftVoter, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.afterApplied(broker.controller.addVoter(request))
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage }),
})
