// Rules on ACLs that several handlers share. Sources: kafka.server.AuthHelper, kafka.server.ControllerApis.
import { BROKER_LOGGER_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE } from '../metadata/decide/configs.ts'
import { errorMessage, KafkaError, NONE, SECURITY_DISABLED, TOPIC_AUTHORIZATION_FAILED } from '../protocol/errors.ts'
import { type AclOperation, OPERATION_CODES, RESOURCE_TYPES, type ResourceType } from '../security/authorizer.ts'
import type { Broker } from './broker.ts'
import type { RequestContext } from './handler.ts'

type Permissions = Pick<RequestContext, 'may' | 'maySilently'>

/** The value of `authorizedOperations` when the client did not request that field. */
export const OPERATIONS_OMITTED = -2147483648

/** The bit field `authorizedOperations`: 1 << code for every operation that the client may carry out on the resource. */
export function authorizedOperations(context: Permissions, type: ResourceType, name?: string): number {
  let bits = 0
  for (const operation of RESOURCE_TYPES[type].operations)
    if (context.maySilently(operation, type, name)) bits |= 1 << OPERATION_CODES[operation]
  return bits
}

/** The bit field `authorizedOperations` for the cluster resource. It is 0 if the client lacks DESCRIBE on the cluster. */
export function authorizedClusterOperations(context: Permissions, isRequested: boolean): number {
  if (!isRequested) return OPERATIONS_OMITTED
  return context.maySilently('DESCRIBE', 'CLUSTER') ? authorizedOperations(context, 'CLUSTER') : 0
}

/**
 * Throws unless the client has this permission on the cluster. The handler's `failed` turns the error into a response.
 * @throws KafkaError CLUSTER_AUTHORIZATION_FAILED
 */
export function requireOnCluster(context: Permissions, operation: AclOperation): void {
  if (context.may(operation, 'CLUSTER')) return
  throw new KafkaError(RESOURCE_TYPES.CLUSTER.errorCode, `This client needs the permission ${operation} on the cluster.`)
}

/** @throws KafkaError SECURITY_DISABLED if no authorizer is configured */
export function requireAuthorizer({ startConfig }: Pick<Broker, 'startConfig'>): void {
  if (startConfig['authorizer.class.name'] === '') throw new KafkaError(SECURITY_DISABLED, 'No Authorizer is configured on the broker')
}

export interface Refusal {
  readonly errorCode: number
  readonly errorMessage: string
}

export function refusalOn(type: ResourceType): Refusal {
  const { errorCode } = RESOURCE_TYPES[type]
  return { errorCode, errorMessage: errorMessage(errorCode) }
}

interface ConfigResource {
  readonly resourceType: number
  readonly resourceName: string
}

const CLIENT_METRICS_RESOURCE = 16

/** For each type of config resource, the ACL resource type that controls access to it. */
const OWNER_OF_CONFIGS: ReadonlyMap<number, ResourceType> = new Map([
  [TOPIC_RESOURCE, 'TOPIC'],
  [BROKER_RESOURCE, 'CLUSTER'],
  [BROKER_LOGGER_RESOURCE, 'CLUSTER'],
  [CLIENT_METRICS_RESOURCE, 'CLUSTER'],
  [GROUP_RESOURCE, 'GROUP'],
])

/**
 * Returns the authorization error for a config resource, or undefined if access is allowed. An unknown resource type passes this check and
 * fails validation later.
 */
export function refusalOfConfigs(
  context: Permissions,
  operation: 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS',
  { resourceType, resourceName }: ConfigResource,
): Refusal | undefined {
  const owner = OWNER_OF_CONFIGS.get(resourceType)
  if (owner === undefined) return undefined
  return context.may(operation, owner, owner === 'CLUSTER' ? undefined : resourceName) ? undefined : refusalOn(owner)
}

/** Splits config resources into those that the client may alter, and error responses for the rest. */
export function splitRefusedResources<R extends ConfigResource>(context: Permissions, resources: readonly R[]) {
  return splitRefused(resources, resource => {
    const refusal = refusalOfConfigs(context, 'ALTER_CONFIGS', resource)
    const { resourceType, resourceName } = resource
    return refusal && { ...refusal, resourceType, resourceName }
  })
}

/**
 * Splits the parts of a request (topics, for example) into allowed parts and error responses.
 * The controller checks no ACLs, so a denied part must never be forwarded, even if it looks invalid. Example: the controller rejects a
 * topic that is named twice, but a later filter may remove one of the two entries, and the other entry would then take effect.
 * @param refusalOf  returns the error response for a part, or undefined if the part is allowed
 */
export function splitRefused<T, R>(parts: readonly T[], refusalOf: (part: T) => R | undefined): { allowed: T[]; refused: R[] } {
  const allowed: T[] = []
  const refused: R[] = []
  for (const part of parts) {
    const refusal = refusalOf(part)
    if (refusal === undefined) allowed.push(part)
    else refused.push(refusal)
  }
  return { allowed, refused }
}

// ----------------------------------------------------------------------------------------------- ConsumerGroupDescribe, ShareGroupDescribe

interface DescribeRequest {
  readonly groupIds: readonly string[]
  readonly includeAuthorizedOperations: boolean
}

interface DescribedGroup {
  readonly groupId: string
  readonly errorCode?: number | undefined
}

/** Describes each group of the request, with the operations that the client may carry out on it, if it asks for them. */
export function describeEach<G extends DescribedGroup>(request: DescribeRequest, context: Permissions, describe: (groupId: string) => G) {
  return {
    groups: request.groupIds.map(groupId => {
      const group = describe(groupId)
      const isRequested = request.includeAuthorizedOperations && (group.errorCode ?? NONE) === NONE
      return { ...group, authorizedOperations: isRequested ? authorizedOperations(context, 'GROUP', groupId) : OPERATIONS_OMITTED }
    }),
  }
}

/** A group is shown only to clients that may describe all of its assigned topics. */
export function unlessHidden<G extends DescribedGroup>(group: G, topicNames: readonly string[], context: Permissions) {
  if ([...new Set(topicNames)].every(name => context.may('DESCRIBE', 'TOPIC', name))) return group
  const message = 'The group has described topic(s) that the client is not authorized to describe.'
  return groupWithError(group.groupId, TOPIC_AUTHORIZATION_FAILED, message)
}

export function groupWithError(groupId: string, errorCode: number, message: string | null = null) {
  return { errorCode, errorMessage: message, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] }
}
