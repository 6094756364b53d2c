// UnregisterBroker: removes a broker that will not return, together with its replicas. The controller's logic is in
// src/metadata/decide/brokers.ts. KIP-631.
import { UnregisterBroker } from '../../protocol/api/64-unregister-broker.ts'
import { requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const unregisterBroker = adminHandler(UnregisterBroker, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    return broker.afterApplied(broker.controller.unregisterBroker(request))
  },
  failed: (_request, { errorCode, errorMessage }) => ({ errorCode, errorMessage }),
})
