// ConsumerGroupHeartbeat: a member joins a group with the consumer protocol, stays in it, or leaves it, and gets its assignment. KIP-848.
// - epoch 0 joins, -1 leaves, -2 is a static member that stops and will be back
// - v0: the broker makes the id of a new member. v1: the client makes it (KIP-1082), and may subscribe to a regular expression
// - a member may only name topics that it may describe, and a regular expression finds only those

import { isQuick } from '../../config/config.ts'
import { type AssignmentResponse, refusedHeartbeat } from '../../coordinators/group/assigned/answers.ts'
import { LEAVES, LEAVES_FOR_A_WHILE, type Refusal } from '../../coordinators/group/assigned/types.ts'
import type { HeartbeatRequest, ResolvedExpression } from '../../coordinators/group/consumer/types.ts'
import { clientHostOf } from '../../coordinators/group/coordinator.ts'
import { compilePattern, PatternError } from '../../coordinators/name-pattern.ts'
import { ConsumerGroupHeartbeat } from '../../protocol/api/68-consumer-group-heartbeat.ts'
import {
  GROUP_AUTHORIZATION_FAILED,
  INVALID_REGULAR_EXPRESSION,
  INVALID_REQUEST,
  TOPIC_AUTHORIZATION_FAILED,
  UNSUPPORTED_ASSIGNOR,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import { uuidFromBytes } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

const FIRST_VERSION_WITH_OWN_IDS = 1

export const consumerGroupHeartbeat = handler(ConsumerGroupHeartbeat, {
  async handle(broker, request, context) {
    const { groups, env } = broker
    const refusal = validate(broker, request, context)
    if (refusal !== undefined) return refusedHeartbeat(refusal)
    const resolved = await resolve(broker, request, context)
    if ('errorCode' in resolved) return refusedHeartbeat(resolved)
    const { clientId, connection } = context
    const body = request.memberId === '' ? { ...request, memberId: uuidFromBytes(env.random.bytes(16)) } : request
    const mayHaveMissedAnswer = groups.mayHaveMissedAnswer(body, connection.id)
    const heartbeat = {
      kind: 'consumer',
      body,
      clientId,
      clientHost: clientHostOf(connection.clientHost),
      resolved,
      mayHaveMissedAnswer,
    } as const
    const askedAt = env.clock.now()
    const response = await groups.ask<AssignmentResponse>(body.groupId, {
      decide: (shard, token, at) => shard.heartbeat({ request: token, heartbeat }, at),
      isHeartbeat: true,
      refused: errorCode => refusedHeartbeat({ errorCode, errorMessage: null }),
    })
    return groups.paced(heartbeat, response, { askedAt, connectionId: connection.id, softwareName: context.session.software?.name })
  },
  failed: (_request, refusal) => refusedHeartbeat(refusal),
})

function validate({ groups, config }: Broker, request: HeartbeatRequest, context: RequestContext): Refusal | undefined {
  const refused = (errorCode: number) => ({ errorCode, errorMessage: null })
  if (!groups.allowsConsumerProtocol) return refused(UNSUPPORTED_VERSION)
  if (!context.may('READ', 'GROUP', request.groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
  if (request.subscribedTopicNames?.every(name => context.may('DESCRIBE', 'TOPIC', name)) === false)
    return refused(TOPIC_AUTHORIZATION_FAILED)
  const problem = problemOf(request, context.version)
  if (problem !== undefined) return { errorCode: INVALID_REQUEST, errorMessage: problem }
  const { serverAssignor } = request
  const assignors = config['group.consumer.assignors']
  if (serverAssignor === null || assignors.includes(serverAssignor)) return undefined
  return {
    errorCode: UNSUPPORTED_ASSIGNOR,
    errorMessage: `ServerAssignor ${serverAssignor} is not supported. Supported assignors: ${assignors.join(', ')}.`,
  }
}

/** Returns the error message for an invalid request. The checks and messages are the same as Kafka's. */
function problemOf(request: HeartbeatRequest, version: number): string | undefined {
  const { memberId, memberEpoch, instanceId } = request
  const isEmpty = (text: string | null) => text !== null && text.trim() === ''
  const needsId = version >= FIRST_VERSION_WITH_OWN_IDS || memberEpoch > 0 || memberEpoch === LEAVES
  if (needsId && isEmpty(memberId)) return "MemberId can't be empty."
  if (isEmpty(request.groupId)) return "GroupId can't be empty."
  if (isEmpty(instanceId)) return "InstanceId can't be empty."
  if (isEmpty(request.rackId)) return "RackId can't be empty."
  if (memberEpoch === LEAVES_FOR_A_WHILE && instanceId === null) return "InstanceId can't be null."
  if (memberEpoch < LEAVES_FOR_A_WHILE) return 'MemberEpoch is invalid.'
  if (memberEpoch !== 0) return undefined
  if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
  if (request.topicPartitions === null || request.topicPartitions.length > 0) return 'TopicPartitions must be empty when (re-)joining.'
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null)
    return 'Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.'
  return undefined
}

type Resolved = ReadonlyMap<string, ResolvedExpression>

/** Finds the topics that match the group's regex subscriptions. It yields to other requests, since a cluster may have many topics. */
async function resolve(broker: Broker, request: HeartbeatRequest, context: RequestContext): Promise<Resolved | Refusal> {
  const { groups, env } = broker
  const timestampMs = env.clock.wallTime()
  const refreshMs = broker.config['group.consumer.regex.refresh.interval.ms']
  const expressions = groups.read<readonly string[]>(request.groupId, {
    read: shard => shard.assigned.consumers.expressionsToResolve(request, { wallTime: timestampMs, refreshMs }),
    refused: () => [],
  })
  const resolved = new Map<string, ResolvedExpression>()
  for (const expression of expressions) {
    const { version } = groups.topics
    const topicNames = await topicsMatching(broker, { groupId: request.groupId, expression }, context)
    if (!('errorCode' in topicNames)) resolved.set(expression, { topicNames, version, timestampMs })
    else if (expression === request.subscribedTopicRegex) return topicNames
  }
  if (resolved.size > 0 && !isQuick(broker.config) && changesExpression(broker, request)) resolved.delete(request.subscribedTopicRegex!)
  return resolved
}

/** Whether this heartbeat changes the member's regex. Kafka resolves a new regex only after responding, and timing=kafka imitates that. */
function changesExpression({ groups }: Broker, request: HeartbeatRequest): boolean {
  const before = groups.read(request.groupId, { read: shard => shard.assigned.consumers.expressionOf(request), refused: () => '' })
  return request.subscribedTopicRegex !== null && request.subscribedTopicRegex !== before
}

/**
 * Returns the topics that match a regex. If an older release stored a regex that this release rejects, the group keeps the topics that had
 * matched, and gets no new ones.
 */
async function topicsMatching(
  { groups, env }: Broker,
  { groupId, expression }: { readonly groupId: string; readonly expression: string },
  context: RequestContext,
): Promise<readonly string[] | Refusal> {
  const { slices } = context
  try {
    const pattern = compilePattern(expression)
    const topicNames: string[] = []
    for (const name of groups.topics.byName.keys()) {
      if (slices.isOver(1 + (pattern.size >>> 4))) await slices.next()
      if (pattern.matches(name) && context.maySilently('DESCRIBE', 'TOPIC', name)) topicNames.push(name)
    }
    return topicNames.sort()
  } catch (error) {
    if (!(error instanceof PatternError)) throw error
    const stored = groups.read(groupId, {
      read: shard => shard.assigned.consumers.topicsOfExpression(groupId, expression),
      refused: () => undefined,
    })
    const problem = `SubscribedTopicRegex \`${expression}\` is not a valid regular expression: ${error.message}.`
    if (stored === undefined) return { errorCode: INVALID_REGULAR_EXPRESSION, errorMessage: problem }
    env.logger.log('warn', 'found no new topics for a group: its members need another regular expression', { groupId, problem })
    return stored
  }
}
