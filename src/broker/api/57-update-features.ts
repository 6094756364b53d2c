// UpdateFeatures: sets the levels of the cluster's features. KIP-584, KIP-778. The controller's logic is in
// src/metadata/decide/features.ts.
import { UpdateFeatures } from '../../protocol/api/57-update-features.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const updateFeatures = adminHandler(UpdateFeatures, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.afterApplied(broker.controller.updateFeatures(request))
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage, results: [] }),
})
