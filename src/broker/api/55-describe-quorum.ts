// DescribeQuorum: the state of the metadata quorum, as its leader knows it (src/metadata/controller/quorum-state.ts). KIP-642, KIP-836,
// KIP-853.
import { DescribeQuorum } from '../../protocol/api/55-describe-quorum.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const describeQuorum = adminHandler(DescribeQuorum, {
  handle(broker, request, context) {
    requireOnCluster(context, 'DESCRIBE')
    return broker.afterApplied(broker.controller.describeQuorum(request))
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage, topics: [], nodes: [] }),
})
