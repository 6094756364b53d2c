// DescribeAcls: the ACLs that match a filter, by resource pattern. KIP-140, KIP-290. Sources: kafka.server.AclApis.
// - without an authorizer: SECURITY_DISABLED
// - a filter with a code that is not known matches nothing
import { DescribeAcls } from '../../protocol/api/29-describe-acls.ts'
import { NONE } from '../../protocol/errors.ts'
import { type Acl, matchesFilter } from '../../security/acl/acl.ts'
import { requireAuthorizer, requireOnCluster } from '../authorization.ts'
import { adminHandler } from '../handler.ts'

export const describeAcls = adminHandler(DescribeAcls, {
  handle(broker, request, context) {
    requireOnCluster(context, 'DESCRIBE')
    requireAuthorizer(broker)
    const filter = {
      resourceType: request.resourceTypeFilter,
      resourceName: request.resourceNameFilter,
      patternType: request.patternTypeFilter,
      principal: request.principalFilter,
      host: request.hostFilter,
      operation: request.operation,
      permissionType: request.permissionType,
    }
    return {
      errorCode: NONE,
      errorMessage: null,
      resources: byPattern([...broker.image.acls.values()].filter(acl => matchesFilter(filter, acl))),
    }
  },
  failed: (_request, error) => ({ ...error, resources: [] }),
})

function byPattern(acls: readonly Acl[]) {
  const patterns = new Map<string, Pick<Acl, 'resourceType' | 'resourceName' | 'patternType'> & { acls: Acl[] }>()
  for (const acl of acls) {
    const { resourceType, resourceName, patternType } = acl
    const key = `${resourceType} ${patternType} ${resourceName}`
    const pattern = patterns.get(key) ?? { resourceType, resourceName, patternType, acls: [] }
    pattern.acls.push(acl)
    patterns.set(key, pattern)
  }
  return [...patterns.values()]
}
