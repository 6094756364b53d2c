// Grants and revokes ACLs.
import type { Acl as ClientAcl } from '../../../../client/api.ts'
import { CLUSTER_NAME } from '../../../../security/authorizer.ts'
import { OperationError } from '../../../operations/failure.ts'
import { brokerSettings } from '../../../operations/settings/defaults.ts'
import type { Context } from '../context.ts'
import type { Acl, RequestOf } from '../contract.ts'
import { aclRow, aclsOf, nameOfWord, principalOf, refuseUnfitOperation } from '../reads/access.ts'
import { CHANGING, ottla, type Plan } from './change.ts'

const RESOURCES_OF_COMMAND = ['topic', 'group', 'transactional-id', 'cluster']

export async function addAcl(context: Context, request: RequestOf<'addAcl'>): Promise<Plan> {
  const { admin } = context.client
  refuseUnfitOperation(request.acl, { orAll: true })
  const acl = clientAcl({ ...request.acl, ...(request.acl.resourceType === 'cluster' && { name: CLUSTER_NAME, isPrefix: false }) })
  const { resourceType, resourceName } = acl
  if (resourceName === '') throw new OperationError('invalid', `Name the ${request.acl.resourceType}, or * for every one.`)
  const present = await aclsOf(admin, { resourceType, resourceName, patternType: 'MATCH' })
  const [allowsWithoutAcl] = await brokerSettings(admin, ['allow.everyone.if.no.acl.found'])
  const first =
    'This is the first ACL on this resource. With allow.everyone.if.no.acl.found, all other users lose their access to the resource.'
  return {
    text: aclRow(acl).sentence,
    warnings: [
      ...(present.length === 0 && allowsWithoutAcl !== 'false' ? [first] : []),
      ...(acl.permission === 'DENY' ? ['This ACL overrides every ACL that allows the same operation.'] : []),
    ],
    command: commandOf(context, 'add', acl),
    execute: () => admin.createAcls([acl], CHANGING),
  }
}

export async function removeAcl(context: Context, request: RequestOf<'addAcl'>): Promise<Plan> {
  const { admin } = context.client
  const wanted = aclRow(clientAcl(request.acl))
  const acl = (await aclsOf(admin)).find(each => JSON.stringify(aclRow(each).acl) === JSON.stringify(wanted.acl))
  if (acl === undefined) throw new OperationError('not-found', `There is no such ACL: ${wanted.sentence}`)
  return {
    text: `This ACL is removed: ${wanted.sentence}`,
    command: commandOf(context, 'remove', acl),
    execute: () => admin.deleteAcls(acl, CHANGING),
  }
}

function clientAcl({ user, permission, operation, resourceType, name, isPrefix = false, host = '*' }: Acl): ClientAcl {
  return {
    principal: principalOf(user),
    permission: permission === 'allow' ? 'ALLOW' : 'DENY',
    operation: nameOfWord(operation) as ClientAcl['operation'],
    resourceType: nameOfWord(resourceType) as ClientAcl['resourceType'],
    resourceName: resourceType === 'cluster' && name === '' ? CLUSTER_NAME : name,
    patternType: isPrefix ? 'PREFIXED' : 'LITERAL',
    host,
  }
}

/** `ottla acl` reads a star at the end of a name as a prefix, and knows only users. So it cannot say every ACL. */
function commandOf({ setup }: Context, action: 'add' | 'remove', given: ClientAcl): string | undefined {
  const { user, permission, operation, resourceType, name, isPrefix, host } = aclRow(given).acl
  const fitsName = resourceType === 'cluster' ? name === CLUSTER_NAME && !isPrefix : isPrefix || name === '*' || !name.endsWith('*')
  if (!fitsName || principalOf(user) !== given.principal || !RESOURCES_OF_COMMAND.includes(resourceType)) return undefined
  const options = {
    [`--${permission}`]: operation,
    [`--${resourceType}`]: resourceType === 'cluster' || `${name}${isPrefix ? '*' : ''}`,
    // Without it, `remove` would take the ACLs for all addresses.
    '--host': action === 'add' && host === '*' ? undefined : host,
  }
  return ottla(setup, `acl ${action}`, { names: [user], options })
}
