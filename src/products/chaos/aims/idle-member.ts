// The fault `rebalance`: a member joins the group of a program, reads nothing, and leaves again. It asks for what the program asked for
// when it first joined, so the group's protocol and assignor are those of the program's client.

import { requestDirectly } from '../../../broker/direct-requests.ts'
import { JoinGroup } from '../../../protocol/api/11-join-group.ts'
import { Heartbeat } from '../../../protocol/api/12-heartbeat.ts'
import { LeaveGroup } from '../../../protocol/api/13-leave-group.ts'
import { SyncGroup } from '../../../protocol/api/14-sync-group.ts'
import { ConsumerGroupHeartbeat } from '../../../protocol/api/68-consumer-group-heartbeat.ts'
import { ShareGroupHeartbeat } from '../../../protocol/api/76-share-group-heartbeat.ts'
import { StreamsGroupHeartbeat } from '../../../protocol/api/88-streams-group-heartbeat.ts'
import { MEMBER_ID_REQUIRED, NONE, REBALANCE_IN_PROGRESS } from '../../../protocol/errors.ts'
import type { Api, RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import type { ClusterView } from '../../testing/fixtures/cluster-view.ts'
import type { Exchange } from './requests.ts'

export const IDLE_HEARTBEAT_MS = 200

/** The groups whose coordinator assigns the partitions. Their heartbeats have the fields of a consumer group's that matter here. */
const HEARTBEATS: readonly Api[] = [ConsumerGroupHeartbeat, ShareGroupHeartbeat, StreamsGroupHeartbeat]
type Beat = RequestOf<typeof ConsumerGroupHeartbeat>

/** A request with which a member enters a group. */
export type Join = RequestOf<typeof JoinGroup> | (Beat & { readonly api: Api })

/** Undefined if the request is no join. The result does not point into the memory of the request. */
export function joinOf({ api, request }: Pick<Exchange, 'api' | 'request'>): Join | undefined {
  if (api === (JoinGroup as Api)) {
    const join = request as RequestOf<typeof JoinGroup>
    return { ...join, protocols: join.protocols.map(({ name, metadata }) => ({ name, metadata: Buffer.from(metadata) })) }
  }
  return HEARTBEATS.includes(api) && (request as Beat).memberEpoch === 0 ? { ...(request as Beat), api } : undefined
}

export interface Visit {
  readonly view: ClusterView
  /** The idle member's member id, where members choose their own. */
  readonly name: string
  /** True if it is time to leave. The idle member leaves earlier after an error, and if it becomes the leader of a classic group. */
  isOver(): boolean
  /** Resolves after `IDLE_HEARTBEAT_MS`. */
  nextHeartbeat(): Promise<void>
}

/** If the coordinator dies meanwhile, the idle member may stay until its session ends, as any member that is gone. */
export function visitGroup(visit: Visit, join: Join): Promise<void> {
  return 'protocols' in join ? visitClassicGroup(visit, join) : visitByHeartbeats(visit, join)
}

async function visitClassicGroup(visit: Visit, join: RequestOf<typeof JoinGroup>): Promise<void> {
  const named = await send(visit, JoinGroup, { ...join, memberId: '', groupInstanceId: null })
  if (named?.errorCode !== MEMBER_ID_REQUIRED) return
  const idle = { memberId: named.memberId, groupInstanceId: null }
  let errorCode: number | undefined
  do errorCode = await stayForGeneration(visit, { ...join, ...idle })
  while (errorCode === REBALANCE_IN_PROGRESS && !visit.isOver())
  await send(visit, LeaveGroup, { groupId: join.groupId, memberId: '', members: [{ ...idle, reason: null }] })
}

/** @returns the error code of the last answer */
async function stayForGeneration(visit: Visit, join: RequestOf<typeof JoinGroup>): Promise<number | undefined> {
  const { groupId, memberId } = join
  const joined = await send(visit, JoinGroup, join)
  // A leader would have to run the program's assignor.
  if (joined === undefined || !isFine(joined) || joined.leader === memberId) return undefined
  const { generationId = -1, protocolType = null, protocolName = null } = joined
  const member = { groupId, generationId, memberId, groupInstanceId: null }
  let answer: ResponseOf<typeof Heartbeat> | undefined = await send(visit, SyncGroup, {
    ...member,
    protocolType,
    protocolName,
    assignments: [],
  })
  while (isFine(answer) && (await staysOn(visit))) answer = await send(visit, Heartbeat, member)
  return answer?.errorCode
}

async function visitByHeartbeats(visit: Visit, { api, ...join }: Beat & { readonly api: Api }): Promise<void> {
  const heartbeat = api as typeof ConsumerGroupHeartbeat
  const isStreams = api === (StreamsGroupHeartbeat as Api)
  let request = { ...join, memberId: visit.name, instanceId: null, ...(isStreams && { processId: visit.name, userEndpoint: null }) }
  do {
    const answer = await send(visit, heartbeat, request)
    if (answer === undefined || !isFine(answer)) break
    const owned = answer.assignment?.topicPartitions
    const { activeTasks, standbyTasks, warmupTasks } = answer as Partial<ResponseOf<typeof StreamsGroupHeartbeat>>
    request = {
      ...request,
      memberEpoch: answer.memberEpoch,
      topicPartitions: owned?.map(({ topicId, partitions }) => ({ topicId, partitions: [...partitions] })) ?? request.topicPartitions,
      ...(isStreams && { topology: null }),
      ...(activeTasks && { activeTasks, standbyTasks, warmupTasks }),
    }
  } while (await staysOn(visit))
  await send(visit, heartbeat, { ...request, memberEpoch: -1 })
}

/** Undefined while the group has no coordinator. */
async function send<A extends Api>(
  { view }: Visit,
  api: A,
  request: RequestOf<A> & { readonly groupId: string },
): Promise<ResponseOf<A> | undefined> {
  const coordinator = view.coordinatorOf(request.groupId)
  return coordinator && requestDirectly(coordinator, api, request)
}

function isFine(answer: { readonly errorCode?: number | undefined } | undefined): boolean {
  return answer !== undefined && (answer.errorCode ?? NONE) === NONE
}

async function staysOn(visit: Visit): Promise<boolean> {
  await visit.nextHeartbeat()
  return !visit.isOver()
}
