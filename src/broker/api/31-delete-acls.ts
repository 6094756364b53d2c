// DeleteAcls: removes the ACLs that match filters. KIP-140, KIP-290. Without an authorizer: SECURITY_DISABLED.
// The controller's logic is in src/metadata/decide/access/acls.ts.
import { DeleteAcls } from '../../protocol/api/31-delete-acls.ts'
import { requireAuthorizer, requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const deleteAcls = adminHandler(DeleteAcls, {
  handle(broker, request, context) {
    requireOnCluster(context, 'ALTER')
    requireAuthorizer(broker)
    return broker.afterApplied(broker.controller.deleteAcls(request))
  },
  failed: ({ filters }, error) => ({ filterResults: filters.map(() => ({ ...error, matchingAcls: [] })) }),
})
