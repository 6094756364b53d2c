// CreateAcls: adds ACLs. KIP-140, KIP-290. Without an authorizer: SECURITY_DISABLED. The controller's logic is in
// src/metadata/decide/access/acls.ts.
import { CreateAcls } from '../../protocol/api/30-create-acls.ts'
import { requireAuthorizer, requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const createAcls = adminHandler(CreateAcls, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    requireAuthorizer(broker)
    return broker.afterApplied(broker.controller.createAcls(request))
  },
  failed: ({ creations }, error) => ({ results: creations.map(() => error) }),
})
