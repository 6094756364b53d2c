// Requests of the admin client about access: who may do what (KIP-140, KIP-290). A broker passes changes on to the controller.

import { DescribeAcls } from '../../../protocol/api/29-describe-acls.ts'
import { CreateAcls } from '../../../protocol/api/30-create-acls.ts'
import { DeleteAcls } from '../../../protocol/api/31-delete-acls.ts'
import { NONE } from '../../../protocol/errors.ts'
import {
  ACL_OPERATION_CODES,
  type Acl as AclCodes,
  PATTERN_TYPE_CODES,
  PERMISSION_CODES,
  RESOURCE_TYPE_CODES,
  WILDCARD,
} from '../../../security/acl/acl.ts'
import { refusal } from '../../engine.ts'
import type { Arguments } from '../arguments.ts'
import { type AdminCall, askAny } from '../call.ts'

type Name<Codes> = Exclude<keyof Codes & string, 'ANY' | 'MATCH'>

/** Allows or denies something to a user. */
export interface Acl {
  /** `User:alice`; `User:*` stands for everybody, `User:ANONYMOUS` for clients that do not log in. */
  readonly principal: string
  readonly permission: Name<typeof PERMISSION_CODES>
  readonly operation: Name<typeof ACL_OPERATION_CODES>
  readonly resourceType: Name<typeof RESOURCE_TYPE_CODES>
  /** Name of the resource, `*` for every one, or the beginning of names. The only name of a `CLUSTER` is `kafka-cluster`. */
  readonly resourceName: string
  /** `PREFIXED`: the ACL applies to all resources whose names begin with `resourceName`. */
  readonly patternType: Name<typeof PATTERN_TYPE_CODES>
  /** Address of the client; `*` stands for every address. */
  readonly host: string
}

/** An ACL to create. Defaults: `permission` ALLOW, `patternType` LITERAL, `host` *. */
export type NewAcl = Omit<Acl, 'permission' | 'patternType' | 'host'> & Partial<Pick<Acl, 'permission' | 'patternType' | 'host'>>

/** Fields that an ACL must have. A missing field fits every value. */
export interface AclFilter extends Partial<Omit<Acl, 'patternType'>> {
  /** `MATCH`: all ACLs that apply to the resource `resourceName`, also those for a beginning of its name and for every name. */
  readonly patternType?: Acl['patternType'] | 'MATCH' | undefined
}

export const ACL_WORDS = {
  permissions: Object.keys(PERMISSION_CODES).filter(name => name !== 'ANY') as Acl['permission'][],
  operations: Object.keys(ACL_OPERATION_CODES).filter(name => name !== 'ANY') as Acl['operation'][],
  resourceTypes: Object.keys(RESOURCE_TYPE_CODES).filter(name => name !== 'ANY') as Acl['resourceType'][],
  patternTypes: ['LITERAL', 'PREFIXED'] as const,
}

export function describeAcls(call: AdminCall, { filter }: Arguments<'describeAcls'>): Promise<Acl[]> {
  return askAny(call, async (connection, ask) => {
    const answer = await connection.request(DescribeAcls, filterCodes(filter), ask)
    if (answer.errorCode !== NONE) throw refusal(answer.errorCode, 'the ACLs', answer.errorMessage)
    return answer.resources.flatMap(({ acls, ...resource }) => acls.map(acl => aclOf({ ...resource, ...acl })))
  })
}

export function createAcls(call: AdminCall, { acls }: Arguments<'createAcls'>): Promise<void> {
  return askAny(call, async (connection, ask) => {
    const creations = acls.map(({ permission = 'ALLOW', patternType = 'LITERAL', host = WILDCARD, ...acl }) => ({
      principal: acl.principal,
      host,
      resourceType: RESOURCE_TYPE_CODES[acl.resourceType],
      resourceName: acl.resourceName,
      resourcePatternType: PATTERN_TYPE_CODES[patternType],
      operation: ACL_OPERATION_CODES[acl.operation],
      permissionType: PERMISSION_CODES[permission],
    }))
    const { results } = await connection.request(CreateAcls, { creations }, ask)
    const refused = results.findIndex(({ errorCode }) => errorCode !== NONE)
    if (refused !== -1) throw refusal(results[refused]!.errorCode, `ACL for ${acls[refused]?.principal}`, results[refused]!.errorMessage)
  })
}

export function deleteAcls(call: AdminCall, { filter }: Arguments<'deleteAcls'>): Promise<Acl[]> {
  return askAny(call, async (connection, ask) => {
    const { filterResults } = await connection.request(DeleteAcls, { filters: [filterCodes(filter)] }, ask)
    const { errorCode, errorMessage, matchingAcls } = filterResults[0]!
    if (errorCode !== NONE) throw refusal(errorCode, 'the ACLs', errorMessage)
    return matchingAcls.map(aclOf)
  })
}

function filterCodes({ resourceType, resourceName, patternType, principal, host, operation, permission }: AclFilter) {
  return {
    resourceTypeFilter: RESOURCE_TYPE_CODES[resourceType ?? 'ANY'],
    resourceNameFilter: resourceName ?? null,
    patternTypeFilter: PATTERN_TYPE_CODES[patternType ?? 'ANY'],
    principalFilter: principal ?? null,
    hostFilter: host ?? null,
    operation: ACL_OPERATION_CODES[operation ?? 'ANY'],
    permissionType: PERMISSION_CODES[permission ?? 'ANY'],
  }
}

function aclOf({ resourceType, resourceName, patternType, principal, host, operation, permissionType }: AclCodes): Acl {
  return {
    principal,
    permission: nameOf(PERMISSION_CODES, permissionType),
    operation: nameOf(ACL_OPERATION_CODES, operation),
    resourceType: nameOf(RESOURCE_TYPE_CODES, resourceType),
    resourceName,
    patternType: nameOf(PATTERN_TYPE_CODES, patternType),
    host,
  }
}

/** A newer broker may know more codes. They are given as `UNKNOWN_16`. */
function nameOf<Codes extends Readonly<Record<string, number>>>(codes: Codes, code: number): Name<Codes> {
  return (Object.keys(codes).find(name => codes[name] === code) ?? `UNKNOWN_${code}`) as Name<Codes>
}
