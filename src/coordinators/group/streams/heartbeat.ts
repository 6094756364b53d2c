// The decision about a heartbeat of a member of a streams group that joins or stays:
// - the first member gives the group its topology. Members with another one of the same epoch are refused
// - if members, topics, the topology or the number of standby tasks have changed, the epoch of the group rises
// - if the target assignment is older than the group, an assignor distributes the tasks anew. While topics are missing, nobody gets a task
// - the member takes the next step towards its target
//
// Facts: KIP-1071; GroupMetadataManager.streamsGroupHeartbeat, maybeUpdateStreamsTargetAssignment. We differ from Kafka:
// - A member that names other tasks than it has gets them again, because the last answer may be lost.
// - Tasks that do not exist may be named. So an application survives that its topic is made anew with fewer partitions.
import { INVALID_REQUEST, NONE } from '../../../protocol/errors.ts'
import { StreamsGroupTopology } from '../../../protocol/stored/streams-group.ts'
import { deletionOfMember } from '../assigned/group.ts'
import type { Admission, Decision } from '../assigned/held-groups.ts'
import { membersWith } from '../assigned/members.ts'
import { reconcile, samePartitions } from '../assigned/reconcile.ts'
import { type Assignment, aim, hashOf } from '../assigned/target.ts'
import {
  type Client,
  type CurrentAssignment,
  NO_PARTITIONS,
  type OwnedPartitions,
  type Refusal,
  type Situation,
} from '../assigned/types.ts'
import { assignTasks } from './assignor.ts'
import {
  inputsOf,
  type StreamsFacts,
  type StreamsGroup,
  type StreamsKind,
  type StreamsMember,
  type StreamsRecord,
  type StreamsRequest,
  type StreamsResponse,
  type StreamsSettings,
  type Topology,
} from './group.ts'
import { kindOf, listsOf, subtopologyOf, tasksOf, withoutEpochs } from './tasks.ts'
import { type ResolvedTopology, resolveTopology, STATUS, type Status } from './topology.ts'

export interface StreamsHeartbeat extends Client {
  readonly kind: 'streams'
  readonly body: StreamsRequest
  /** The version of StreamsGroupHeartbeat. */
  readonly apiVersion: number
}

/** The facts for the decision that are not in the log. */
interface Known {
  /** The topology of the group as it fits the topics of the cluster, if that is known already. */
  readonly resolved: ResolvedTopology | undefined
  /** The group still waits for more members. */
  readonly isWaiting: boolean
  /** The tasks in the request (see `ownedBy`). */
  readonly owned: OwnedPartitions
}

export interface StreamsDecision extends Decision<StreamsKind, StreamsResponse> {
  /** The member as it will be. */
  readonly member: StreamsMember
  /** All members as they will be, except for the assignment of this one. */
  readonly members: ReadonlyMap<string, StreamsMember>
  /** The member has an address, and joins or gets other tasks than before. The others have to learn it. */
  readonly isMoved: boolean
  readonly resolved: ResolvedTopology
}

export function decideStreamsHeartbeat(
  { group, found, situation }: Admission<StreamsKind>,
  heartbeat: StreamsHeartbeat,
  known: Known,
): StreamsDecision | Refusal {
  const { body } = heartbeat
  const { kind, groupId } = group
  const { before, replaced, isResized } = found
  const { memberId } = before
  const { settings } = situation
  const { owned } = known
  const topology = topologyFor(group, body)
  if ('errorCode' in topology) return topology
  const resolved = (topology === group.topology ? known.resolved : undefined) ?? resolveTopology(topology, situation.topics)
  if ('errorCode' in resolved) return resolved
  const facts = updated(before.facts, heartbeat)
  const member = { ...before, facts }
  const records: StreamsRecord[] = []
  const targets = replaced === undefined ? group.targets : inherit(group, { from: replaced.memberId, to: memberId }, records)
  const isChanged = isResized || replaced !== undefined || facts !== before.facts
  if (isChanged) records.push({ kind, groupId, type: 'member', memberId, value: facts })
  if (topology !== group.topology) records.push({ kind, groupId, type: 'topics', value: topology })
  const members = isChanged ? membersWith(group, member, replaced) : group.members
  const after = { ...group, topology, members, targets }
  const isRegrouped = isResized || RELEVANT_FACTS.some(key => !isSameFact(facts[key], before.facts[key]))
  const epoch = raiseEpoch(after, { isRegrouped, resolved, isCompared: resolved === known.resolved }, situation, records)
  const { targetEpoch, target } = known.isWaiting
    ? { targetEpoch: group.targetEpoch, target: NO_PARTITIONS }
    : aim(after, { epoch, memberId, assign: () => assignAll(after, resolved, settings) }, situation, records)
  const isFree = freeFor(member, members)
  const current = reconcile(before.current, { targetEpoch, target, isResubscribed: false, isSubscribed: () => true, isFree, owned })
  if (current !== before.current || replaced !== undefined)
    records.push({ kind, groupId, type: 'memberAssignment', memberId, value: current })
  // At the end, so that the group is never without members.
  if (replaced !== undefined) records.push(...deletionOfMember(group, replaced.memberId))
  const hasNewTasks = body.memberEpoch === 0 || !samePartitions(before.current.assigned, current.assigned)
  const delay = known.isWaiting ? 'initial rebalance delay' : targetEpoch < epoch ? 'assignment interval' : undefined
  const status = statusOf({ topology, facts, resolved, delay, rackTags: heartbeat.apiVersion < 1 ? [] : settings.rackTags })
  const tasks = hasNewTasks || !hasAll(current, owned) ? listsOf(withoutEpochs(current.assigned)) : NO_LISTS
  const { heartbeatIntervalMs } = settings
  const answer = { ...answerOf(memberId, current.memberEpoch), heartbeatIntervalMs, ...FOR_WARM_UP, status, ...tasks }
  const isMoved = hasNewTasks && (before.facts.userEndpoint ?? facts.userEndpoint) !== null
  return { records, answer, member: { ...member, current }, members, isMoved, resolved }
}

/** Kafka's defaults. Members send these offsets for warm-up tasks, of which there are none. */
const FOR_WARM_UP = { taskOffsetIntervalMs: 60_000, acceptableRecoveryLag: 10_000 }

/** If one of these changes, the tasks may have to be distributed anew. */
const RELEVANT_FACTS = ['topologyEpoch', 'rackId', 'clientTags', 'processId'] as const satisfies readonly (keyof StreamsFacts)[]

const NO_LISTS = { activeTasks: null, standbyTasks: null, warmupTasks: null }

function answerOf(memberId: string, memberEpoch: number) {
  return {
    errorCode: NONE,
    errorMessage: null,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
    acceptableRecoveryLagLegacy: 0,
    taskOffsetIntervalMs: 0,
    acceptableRecoveryLag: -1,
    topologyDescriptionRequired: false,
    status: [],
    ...NO_LISTS,
    endpointInformationEpoch: 0,
    partitionsByUserEndpoint: null,
  } satisfies StreamsResponse
}

/** The answer to a member that leaves, with the epoch that it has sent. */
export function answerToStreamsLeave({ memberId, memberEpoch }: StreamsRequest): StreamsResponse {
  return answerOf(memberId, memberEpoch)
}

export function refusedStreamsHeartbeat({ errorCode, errorMessage }: Refusal): StreamsResponse {
  return { ...answerOf('', 0), errorCode, errorMessage }
}

// -------------------------------------------------------------------------------------------------------------------------- the topology

/** The topology that the group has after this request. @returns `group.topology` itself if it stays */
function topologyFor({ groupId, topology }: StreamsGroup, { topology: sent }: StreamsRequest): Topology | Refusal {
  if (topology === undefined) return sent ?? { errorCode: INVALID_REQUEST, errorMessage: `Group ${groupId} has no topology yet.` }
  if (sent === null || sent.epoch < topology.epoch || bytesOf(sent).equals(bytesOf(topology))) return topology
  return { errorCode: INVALID_REQUEST, errorMessage: 'Topology updates are not supported yet.' }
}

function bytesOf(topology: Topology): Buffer {
  const subtopologies = [...topology.subtopologies].sort((a, b) => (a.subtopologyId < b.subtopologyId ? -1 : 1))
  return StreamsGroupTopology.encodeValue(0, { ...topology, subtopologies })
}

function statusOf(o: {
  readonly topology: Topology
  readonly facts: StreamsFacts
  readonly resolved: ResolvedTopology
  /** The setting that delays the assignment, in Kafka's words. */
  readonly delay: string | undefined
  readonly rackTags: readonly string[]
}): Status[] {
  const { topology, facts, resolved, delay, rackTags } = o
  const status: Status[] = []
  if (facts.topologyEpoch < topology.epoch) {
    const statusDetail = `The member has topology epoch ${facts.topologyEpoch}, but the group has topology epoch ${topology.epoch}.`
    status.push({ statusCode: STATUS.staleTopology, statusDetail })
  }
  if (delay !== undefined)
    status.push({ statusCode: STATUS.assignmentDelayed, statusDetail: `Assignment delayed due to the configured ${delay}.` })
  if (resolved.trouble !== undefined) status.push(resolved.trouble)
  const missing = rackTags.filter(tag => valueOfTag(facts, tag) === undefined)
  if (missing.length > 0) {
    const statusDetail = `Standby tasks are spread by client tags that this member does not have: ${missing.join(', ')}. Set client.tag.NAME.`
    status.push({ statusCode: STATUS.missingClientTags, statusDetail })
  }
  return status
}

function valueOfTag({ clientTags }: StreamsFacts, tag: string): string | undefined {
  return clientTags.find(({ key }) => key === tag)?.value
}

// ---------------------------------------------------------------------------------------------------------------------------- the member

/** Gives the target of a static member to its new id. @returns the targets of the group afterwards */
function inherit(
  group: StreamsGroup,
  { from, to }: { readonly from: string; readonly to: string },
  records: StreamsRecord[],
): StreamsGroup['targets'] {
  const { kind, groupId } = group
  const targets = new Map(group.targets)
  const target = targets.get(from) ?? NO_PARTITIONS
  targets.delete(from)
  records.push({ kind, groupId, type: 'memberTarget', memberId: to, value: target })
  return targets.set(to, target)
}

/** The tasks that the member says it owns; null: it does not say. */
export function ownedBy({ activeTasks, standbyTasks, warmupTasks }: StreamsRequest): OwnedPartitions {
  if (activeTasks === null || standbyTasks === null || warmupTasks === null) return null
  return [...tasksOf({ activeTasks, standbyTasks, warmupTasks })].map(([topicId, partitions]) => ({ topicId, partitions }))
}

/** Whether the member owns the tasks that it is assigned, and no others. One that does not say is believed to. */
function hasAll({ assigned }: CurrentAssignment, owned: OwnedPartitions): boolean {
  if (owned === null) return true
  const isAssigned = ({ topicId, partitions }: (typeof owned)[number]) => {
    const epochs = assigned.get(topicId)
    return epochs?.size === partitions.length && partitions.every(partition => epochs.has(partition))
  }
  return owned.length === assigned.size && owned.every(isAssigned)
}

/**
 * Fields that the member leaves out keep their values, but a member that joins without an address has none.
 * @returns `before` itself if nothing has changed
 */
function updated(before: StreamsFacts, { body, clientId, clientHost }: StreamsHeartbeat): StreamsFacts {
  const { memberEpoch, instanceId, rackId, rebalanceTimeoutMs, topology, processId, userEndpoint, clientTags } = body
  const after: StreamsFacts = {
    instanceId: instanceId ?? before.instanceId,
    rackId: rackId ?? before.rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: topology?.epoch ?? before.topologyEpoch,
    processId: processId ?? before.processId,
    userEndpoint: memberEpoch === 0 ? userEndpoint : (userEndpoint ?? before.userEndpoint),
    clientTags: clientTags === null ? before.clientTags : [...clientTags].sort((a, b) => (a.key < b.key ? -1 : 1)),
  }
  const isSame = (Object.keys(after) as (keyof StreamsFacts)[]).every(key => isSameFact(after[key], before[key]))
  return isSame ? before : after
}

function isSameFact(a: StreamsFacts[keyof StreamsFacts], b: typeof a): boolean {
  return a === b || (typeof a === 'object' && JSON.stringify(a) === JSON.stringify(b))
}

// ------------------------------------------------------------------------------------------------------------------------------ the group

/** @returns the epoch of the group after this request */
function raiseEpoch(
  after: StreamsGroup,
  {
    isRegrouped,
    resolved,
    isCompared,
  }: { readonly isRegrouped: boolean; readonly resolved: ResolvedTopology; readonly isCompared: boolean },
  { topics, settings: { standbyReplicas, rackTags: tags } }: Situation<StreamsKind>,
  records: StreamsRecord[],
): number {
  const { kind, groupId } = after
  const validatedEpoch = resolved.trouble === undefined ? after.topology!.epoch : -1
  const metadataHash = isCompared ? after.metadataHash : hashOf(requiredTopics(after.topology), topics)
  const rackTags = tags.join()
  const value = { metadataHash, validatedEpoch, standbyReplicas, rackTags }
  const isSame = (Object.keys(value) as (keyof typeof value)[]).every(key => value[key] === after[key])
  if (!isRegrouped && isSame) return after.epoch
  const epoch = after.epoch + 1
  records.push({ kind, groupId, type: 'epoch', value: { epoch, ...value } })
  return epoch
}

/** The names of all topics on which the tasks depend. */
function requiredTopics(topology: Topology | undefined): ReadonlySet<string> {
  return new Set((topology?.subtopologies ?? []).flatMap(each => [...inputsOf(each), ...each.stateChangelogTopics.map(({ name }) => name)]))
}

function assignAll({ members, targets, topology }: StreamsGroup, resolved: ResolvedTopology, settings: StreamsSettings): Assignment {
  const workers = [...members.values()].map(({ memberId, facts }) => {
    const tags = settings.rackTags.map(tag => valueOfTag(facts, tag))
    return { memberId, processId: facts.processId, tags, before: targets.get(memberId) ?? NO_PARTITIONS }
  })
  const subtopologies = resolved.trouble === undefined ? topology!.subtopologies : []
  const work = subtopologies.map(({ subtopologyId, stateChangelogTopics }) => {
    return { subtopologyId, taskCount: resolved.taskCounts.get(subtopologyId)!, isStateful: stateChangelogTopics.length > 0 }
  })
  return assignTasks(workers, work, settings.standbyReplicas)
}

/**
 * Tells whether the member may begin a task. Another member may still have it as its active task, or one of the same process, which has its
 * state.
 */
function freeFor({ memberId, facts }: StreamsMember, members: ReadonlyMap<string, StreamsMember>) {
  let taken: { readonly active: Set<string>; readonly inProcess: Set<string> } | undefined
  const find = () => {
    const found = { active: new Set<string>(), inProcess: new Set<string>() }
    for (const other of members.values()) {
      if (other.memberId === memberId) continue
      const isBeside = other.facts.processId === facts.processId
      for (const tasks of [other.current.assigned, other.current.revoking]) {
        for (const [set, epochs] of tasks) {
          if (!isBeside && kindOf(set) !== 'active') continue
          for (const partition of epochs.keys()) {
            const task = `${subtopologyOf(set)}/${partition}`
            if (isBeside) found.inProcess.add(task)
            if (kindOf(set) === 'active') found.active.add(task)
          }
        }
      }
    }
    return found
  }
  return (set: string, partition: number): boolean => {
    taken ??= find()
    const task = `${subtopologyOf(set)}/${partition}`
    return !taken.inProcess.has(task) && !(kindOf(set) === 'active' && taken.active.has(task))
  }
}
