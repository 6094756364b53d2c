// CreateAcls (30) and DeleteAcls (31). The functions return the response bodies of these APIs. Each ACL and each filter succeeds or fails
// alone.
// Facts: KIP-801; org.apache.kafka.controller.AclControlManager, kafka.server.AclApis.
// Different from Kafka: an ACL with the code 0 (UNKNOWN) is refused with INVALID_REQUEST, where Kafka closes the connection.
import type { CreateAcls } from '../../../protocol/api/30-create-acls.ts'
import type { DeleteAcls } from '../../../protocol/api/31-delete-acls.ts'
import { INVALID_REQUEST, POLICY_VIOLATION, UNSUPPORTED_VERSION } from '../../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import {
  ACL_OPERATION_CODES,
  type Acl,
  type AclFilter,
  keyOfAcl,
  matchesFilter,
  PATTERN_TYPE_CODES,
  PERMISSION_CODES,
  RESOURCE_TYPE_CODES,
} from '../../../security/acl/acl.ts'
import { CLUSTER_NAME } from '../../../security/authorizer.ts'
import type { MetadataImage } from '../../image/image.ts'
import { formatLevel, tooEarly } from '../../image/release.ts'
import { type ApiError, apiError, type Decision, SUCCESS } from '../decision.ts'

/** Nodes of level 1 cannot read ACLs. */
const ACL_LEVEL = 2
/** The most ACLs that one request may create or delete. */
const MAX_CHANGES = 10_000

/** An ACL that exists already is created successfully. */
export function decideCreateAcls(
  image: MetadataImage,
  { creations }: RequestOf<typeof CreateAcls>,
): Decision<ResponseOf<typeof CreateAcls>> {
  const refuseAll = (error: ApiError) => ({ records: [], response: { results: creations.map(() => error) } })
  if (formatLevel(image) < ACL_LEVEL) return refuseAll(apiError(UNSUPPORTED_VERSION, tooEarly('ACLs need', ACL_LEVEL)))
  const created = new Map<string, Acl>()
  const results = creations.map(({ resourcePatternType: patternType, ...fields }) => {
    const acl = { ...fields, patternType }
    const wrong = whyInvalid(acl)
    if (wrong !== undefined) return apiError(INVALID_REQUEST, wrong)
    if (!image.acls.has(keyOfAcl(acl))) created.set(keyOfAcl(acl), acl)
    return SUCCESS
  })
  if (created.size > MAX_CHANGES) return refuseAll(apiError(POLICY_VIOLATION, `One request can create at most ${MAX_CHANGES} ACLs.`))
  return { records: [...created.values()].map(acl => ({ type: 'aclCreated', acl })), response: { results } }
}

/** An ACL that several filters match is deleted once, and stands in the answer to each of them. */
export function decideDeleteAcls(image: MetadataImage, { filters }: RequestOf<typeof DeleteAcls>): Decision<ResponseOf<typeof DeleteAcls>> {
  const deleted = new Set<Acl>()
  const filterResults = filters.map(
    ({ resourceTypeFilter, resourceNameFilter, patternTypeFilter, principalFilter, hostFilter, ...codes }) => {
      const filter: AclFilter = {
        ...codes,
        resourceType: resourceTypeFilter,
        resourceName: resourceNameFilter,
        patternType: patternTypeFilter,
        principal: principalFilter,
        host: hostFilter,
      }
      if (hasUnknownCode(filter)) return refusedFilter(INVALID_REQUEST, 'The filter contains an unknown code.')
      const matching = [...image.acls.values()].filter(acl => matchesFilter(filter, acl))
      for (const acl of matching) deleted.add(acl)
      return { ...SUCCESS, matchingAcls: matching.map(acl => ({ ...SUCCESS, ...acl })) }
    },
  )
  if (deleted.size > MAX_CHANGES) {
    const refusal = refusedFilter(INVALID_REQUEST, `One request can delete at most ${MAX_CHANGES} ACLs.`)
    return { records: [], response: { filterResults: filters.map(() => refusal) } }
  }
  return { records: [...deleted].map(acl => ({ type: 'aclDeleted', acl })), response: { filterResults } }
}

function refusedFilter(errorCode: number, message: string) {
  return { ...apiError(errorCode, message), matchingAcls: [] }
}

/** @returns the error message; undefined if the ACL can be created */
function whyInvalid(acl: Acl): string | undefined {
  const { resourceType, resourceName, patternType, principal, operation, permissionType } = acl
  if (resourceType === RESOURCE_TYPE_CODES.CLUSTER && resourceName !== CLUSTER_NAME)
    return `The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`
  if (resourceName === '') return 'Invalid empty resource name'
  if (!isDefinite(RESOURCE_TYPE_CODES, resourceType)) return `Invalid resourceType ${nameOf(RESOURCE_TYPE_CODES, resourceType)}`
  if (patternType !== PATTERN_TYPE_CODES.LITERAL && patternType !== PATTERN_TYPE_CODES.PREFIXED)
    return `Invalid patternType ${nameOf(PATTERN_TYPE_CODES, patternType)}`
  if (!isDefinite(ACL_OPERATION_CODES, operation)) return `Invalid operation ${nameOf(ACL_OPERATION_CODES, operation)}`
  if (!isDefinite(PERMISSION_CODES, permissionType)) return `Invalid permissionType ${nameOf(PERMISSION_CODES, permissionType)}`
  if (!principal.includes(':'))
    return `Could not parse principal from \`${principal}\` (no colon is present separating the principal type from the principal name)`
  return undefined
}

type Codes = Readonly<Record<string, number>>

const isKnown = (codes: Codes, code: number) => Object.values(codes).includes(code)
const isDefinite = (codes: Codes & { readonly ANY: number }, code: number) => code !== codes.ANY && isKnown(codes, code)
const nameOf = (codes: Codes, code: number) => Object.keys(codes).find(name => codes[name] === code) ?? 'UNKNOWN'

function hasUnknownCode({ resourceType, patternType, operation, permissionType }: AclFilter): boolean {
  return !(
    isKnown(RESOURCE_TYPE_CODES, resourceType) &&
    isKnown(PATTERN_TYPE_CODES, patternType) &&
    isKnown(ACL_OPERATION_CODES, operation) &&
    isKnown(PERMISSION_CODES, permissionType)
  )
}
