// Rules on ACLs that several handlers share. Facts: kafka.server.AuthHelper, kafka.server.ControllerApis.
import { BROKER_LOGGER_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE } from '../metadata/decide/configs.ts'
import { errorMessage, KafkaError, NONE, SECURITY_DISABLED, TOPIC_AUTHORIZATION_FAILED } from '../protocol/errors.ts'
import { type AclOperation, OPERATION_CODES, RESOURCE_TYPES, type ResourceType } from '../security/authorizer.ts'
import type { Broker } from './broker.ts'
import type { RequestContext } from './handler.ts'

type Permissions = Pick<RequestContext, 'may' | 'maySilently'>

/** `authorizedOperations` of a response to a client that did not ask for them. */
export const NOT_ASKED = -2147483648

/** The bit field `authorizedOperations`: 1 << code for every operation that the client may carry out on the resource. */
export function authorizedOperations(context: Permissions, type: ResourceType, name?: string): number {
  let bits = 0
  for (const operation of RESOURCE_TYPES[type].operations)
    if (context.maySilently(operation, type, name)) bits |= 1 << OPERATION_CODES[operation]
  return bits
}

/** The same for the cluster. A client that may not describe it gets 0. */
export function authorizedClusterOperations(context: Permissions, isAsked: boolean): number {
  if (!isAsked) return NOT_ASKED
  return context.maySilently('DESCRIBE', 'CLUSTER') ? authorizedOperations(context, 'CLUSTER') : 0
}

/**
 * For a request that concerns the cluster as a whole. Its handler shapes the answer in `failed`.
 * @throws KafkaError CLUSTER_AUTHORIZATION_FAILED
 */
export function requireOnCluster(context: Permissions, operation: AclOperation): void {
  if (context.may(operation, 'CLUSTER')) return
  throw new KafkaError(RESOURCE_TYPES.CLUSTER.errorCode, `This client needs the permission ${operation} on the cluster.`)
}

/** @throws KafkaError SECURITY_DISABLED */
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

/** Configs of brokers, their loggers and client metrics belong to the cluster; those of topics and groups have permissions of their own. */
const OWNER_OF_CONFIGS: ReadonlyMap<number, ResourceType> = new Map([
  [TOPIC_RESOURCE, 'TOPIC'],
  [BROKER_RESOURCE, 'CLUSTER'],
  [BROKER_LOGGER_RESOURCE, 'CLUSTER'],
  [CLIENT_METRICS_RESOURCE, 'CLUSTER'],
  [GROUP_RESOURCE, 'GROUP'],
])

/** @returns undefined when the client may do it, and for types of resources that do not exist: those have an error of their own */
export function refusalOfConfigs(
  context: Permissions,
  operation: 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS',
  { resourceType, resourceName }: ConfigResource,
): Refusal | undefined {
  const owner = OWNER_OF_CONFIGS.get(resourceType)
  if (owner === undefined) return undefined
  return context.may(operation, owner, owner === 'CLUSTER' ? undefined : resourceName) ? undefined : refusalOn(owner)
}

/** The resources whose configs the client may change, and the responses for the others. */
export function sortOutResources<R extends ConfigResource>(context: Permissions, resources: readonly R[]) {
  return sortOut(resources, resource => {
    const refusal = refusalOfConfigs(context, 'ALTER_CONFIGS', resource)
    const { resourceType, resourceName } = resource
    return refusal && { ...refusal, resourceType, resourceName }
  })
}

/**
 * For requests whose parts succeed or fail alone. The controller checks no permissions, so a denied part must never reach it, even as a
 * duplicate that it would refuse: a later check may take the other duplicate out.
 * @param refusalOf  the answer to a part that this client may not touch
 */
export function sortOut<T, R>(parts: readonly T[], refusalOf: (part: T) => R | undefined): { allowed: T[]; refused: R[] } {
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
      const isAsked = request.includeAuthorizedOperations && (group.errorCode ?? NONE) === NONE
      return { ...group, authorizedOperations: isAsked ? authorizedOperations(context, 'GROUP', groupId) : NOT_ASKED }
    }),
  }
}

/** A group is shown only to clients that may describe all of its assigned topics. */
export function unlessHidden<G extends DescribedGroup>(group: G, topicNames: readonly string[], context: Permissions) {
  if ([...new Set(topicNames)].every(name => context.may('DESCRIBE', 'TOPIC', name))) return group
  const message = 'The group has described topic(s) that the client is not authorized to describe.'
  return undescribed(group.groupId, TOPIC_AUTHORIZATION_FAILED, message)
}

export function undescribed(groupId: string, errorCode: number, message: string | null = null) {
  return { errorCode, errorMessage: message, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] }
}
