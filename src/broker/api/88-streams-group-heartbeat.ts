// StreamsGroupHeartbeat: a member of a Kafka Streams application joins its group, stays in it, or leaves it, and gets its tasks. KIP-1071.
// - epoch 0 joins, and brings the topology of the application; -1 leaves
// - a member may only name topics that it may describe
// - the broker creates the internal topics of the application, if the member may create them
// - v1: one member of the group is asked for the description of the topology (API key 93)
// - a static member stops for a while with epoch -2, and gets its tasks again when it returns
// - offsets of tasks are accepted, and not kept: they are for warm-up tasks, which Apache Kafka 4.4 does not assign either
// - regular expressions for source topics are not supported, as in Apache Kafka 4.4
// We differ from Kafka: the response to a new member waits for the internal topics, for at most half a second, and has its first tasks. In
// Kafka, and with timing=kafka, it gets them with a later heartbeat.

import { isQuick } from '../../config/config.ts'
import { LEAVES_FOR_A_WHILE, type Refusal } from '../../coordinators/group/assigned/types.ts'
import { clientHostOf } from '../../coordinators/group/coordinator.ts'
import { inputsOf, internalTopicsOf, type StreamsRequest, type StreamsResponse } from '../../coordinators/group/streams/group.ts'
import { refusedStreamsHeartbeat } from '../../coordinators/group/streams/heartbeat.ts'
import { refusedStreamsReply, type StreamsReply } from '../../coordinators/group/streams/streams-groups.ts'
import { type InternalTopic, STATUS } from '../../coordinators/group/streams/topology.ts'
import { isInternalTopic } from '../../coordinators/internal-topics.ts'
import { topicNameError } from '../../metadata/decide/topic-names.ts'
import { StreamsGroupHeartbeat } from '../../protocol/api/88-streams-group-heartbeat.ts'
import {
  errorMessage,
  GROUP_AUTHORIZATION_FAILED,
  INVALID_REQUEST,
  STREAMS_INVALID_TOPOLOGY,
  TOPIC_AUTHORIZATION_FAILED,
  UNSUPPORTED_VERSION,
} from '../../protocol/errors.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'

/** Maximum number of failed topic creations that a response lists. */
const SHOWN_FAILURES = 3

export const streamsGroupHeartbeat = handler(StreamsGroupHeartbeat, {
  async handle(broker, body, context) {
    const refusal = validate(broker, body, context)
    if (refusal !== undefined) return refusedStreamsHeartbeat(refusal)
    const reply = await sendHeartbeat(broker, body, context)
    if (reply.missing.length === 0) return reply.answer
    const problem = await create(broker, reply.missing, context)
    if (problem !== undefined) return withProblem(reply.answer, problem)
    return body.memberEpoch === 0 && isQuick(broker.config) ? (await sendHeartbeat(broker, body, context)).answer : reply.answer
  },
  failed: (_request, refusal) => refusedStreamsHeartbeat(refusal),
})

async function sendHeartbeat(
  { groups, env }: Broker,
  body: StreamsRequest,
  { clientId, connection, version }: RequestContext,
): Promise<StreamsReply> {
  const heartbeat = { kind: 'streams', body, clientId, clientHost: clientHostOf(connection.clientHost), apiVersion: version } as const
  const askedAt = env.clock.now()
  const { answer: response, missing } = await groups.ask<StreamsReply>(body.groupId, {
    decide: (shard, request, at) => shard.heartbeat({ request, heartbeat }, at),
    isHeartbeat: true,
    refused: errorCode => refusedStreamsReply({ errorCode, errorMessage: null }),
  })
  return { answer: groups.paced(heartbeat, response, { askedAt, connectionId: connection.id }), missing }
}

/** Creates internal topics, and waits for them. @returns the reason if some cannot be created */
async function create({ topicCreation }: Broker, topics: readonly InternalTopic[], context: RequestContext): Promise<string | undefined> {
  const forbidden = context.maySilently('CREATE', 'CLUSTER') ? [] : topics.filter(({ name }) => !context.may('CREATE', 'TOPIC', name))
  if (forbidden.length > 0) return `Unauthorized to CREATE on topics ${forbidden.map(({ name }) => name).join(', ')}.`
  const refused = [...(await topicCreation.make(topics))]
  if (refused.length === 0) return undefined
  const shown = refused
    .slice(0, SHOWN_FAILURES)
    .map(([name, { errorCode, errorMessage: said }]) => `${name}: ${said ?? errorMessage(errorCode)}`)
  return `${refused.length} of the internal topics could not be created. ${shown.join(' ')}`
}

function withProblem(response: StreamsResponse, problem: string): StreamsResponse {
  const status = (response.status ?? []).map(each =>
    each.statusCode === STATUS.missingInternalTopics ? { ...each, statusDetail: `${each.statusDetail}; ${problem}` } : each,
  )
  return { ...response, status }
}

function validate({ groups }: Broker, request: StreamsRequest, context: RequestContext): Refusal | undefined {
  const refused = (errorCode: number) => ({ errorCode, errorMessage: null })
  if (!groups.allowsStreamsGroups) return refused(UNSUPPORTED_VERSION)
  if (!context.may('READ', 'GROUP', request.groupId)) return refused(GROUP_AUTHORIZATION_FAILED)
  const names = new Set(request.topology?.subtopologies.flatMap(topicsOf))
  const invalid = [...names].filter(name => isInternalTopic(name) || topicNameError(name) !== undefined)
  if (invalid.length > 0)
    return { errorCode: STREAMS_INVALID_TOPOLOGY, errorMessage: `An application cannot use these topics: ${invalid.join(', ')}` }
  if (![...names].every(name => context.may('DESCRIBE', 'TOPIC', name))) return refused(TOPIC_AUTHORIZATION_FAILED)
  const problem = problemOf(request)
  if (problem !== undefined) return { errorCode: INVALID_REQUEST, errorMessage: problem }
  const counted = request.topology?.subtopologies.flatMap(each => each.stateChangelogTopics).find(({ partitions }) => partitions !== 0)
  if (counted === undefined) return undefined
  return { errorCode: STREAMS_INVALID_TOPOLOGY, errorMessage: `The number of partitions of changelog topic ${counted.name} cannot be set.` }
}

type Subtopology = NonNullable<StreamsRequest['topology']>['subtopologies'][number]

function topicsOf(subtopology: Subtopology): readonly string[] {
  const { repartitionSinkTopics } = subtopology
  return [...inputsOf(subtopology), ...repartitionSinkTopics, ...internalTopicsOf(subtopology).map(({ name }) => name)]
}

/** Returns the error message for an invalid request. The checks and messages are the same as Kafka's. */
function problemOf(request: StreamsRequest): string | undefined {
  const { memberEpoch, instanceId, topology, activeTasks, standbyTasks, warmupTasks } = request
  const hasPattern = topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0) === true
  if (hasPattern) return 'Regular expressions for source topics are not supported yet.'
  if (request.memberId.trim() === '') return "MemberId can't be empty."
  if (request.groupId.trim() === '') return "GroupId can't be empty."
  if (instanceId?.trim() === '') return "InstanceId can't be empty."
  if (request.rackId?.trim() === '') return "RackId can't be empty."
  if (memberEpoch === LEAVES_FOR_A_WHILE && instanceId === null) return "InstanceId can't be null."
  if (memberEpoch < LEAVES_FOR_A_WHILE) return `MemberEpoch is ${memberEpoch}, but must be greater than or equal to -2.`
  if (memberEpoch === 0) {
    if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
    if (activeTasks === null || activeTasks.length > 0) return 'ActiveTasks must be empty when (re-)joining.'
    if (standbyTasks === null || standbyTasks.length > 0) return 'StandbyTasks must be empty when (re-)joining.'
    if (warmupTasks === null || warmupTasks.length > 0) return 'WarmupTasks must be empty when (re-)joining.'
    if (topology === null) return 'Topology must be non-null when (re-)joining.'
  }
  const missing = [activeTasks, standbyTasks, warmupTasks].filter(tasks => tasks === null).length
  if (missing === 1 || missing === 2) return 'If one task-type is non-null, all must be non-null.'
  return memberEpoch !== 0 && topology !== null ? 'Topology can only be provided when (re-)joining.' : undefined
}
