// The state of a streams group (KIP-1071): its topology, and the facts for which its tasks were distributed.
// Facts: Kafka's StreamsGroup, StreamsGroupMember.
import type { StreamsGroupHeartbeat } from '../../../protocol/api/88-streams-group-heartbeat.ts'
import type { RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import { assignmentBytes, progressOf, type Rules } from '../assigned/group.ts'
import { NEW_ASSIGNMENT } from '../assigned/reconcile.ts'
import { type KindRecord, sumOf } from '../assigned/records.ts'
import type { AssignedSettings, CurrentAssignment, Group, GroupEpoch, Member, MemberFacts } from '../assigned/types.ts'
import { type TaskSet, taskSet } from './tasks.ts'

export type StreamsRequest = RequestOf<typeof StreamsGroupHeartbeat>
export type StreamsResponse = ResponseOf<typeof StreamsGroupHeartbeat>

/** The parts of an application that exchange data only by topics. Each of its subtopologies runs as tasks of its own. */
export type Topology = NonNullable<StreamsRequest['topology']>
export type Subtopology = Topology['subtopologies'][number]

export interface StreamsKind {
  readonly name: 'streams'
  readonly state: Basis & {
    /** The topology of the first member. Undefined: no member has joined yet. */
    topology: Topology | undefined
  }
  readonly facts: StreamsFacts
  /** `assigned` and `revoking` hold tasks (tasks.ts). */
  readonly current: CurrentAssignment
  readonly epoch: GroupEpoch & Readonly<Basis>
  readonly topics: Topology
  readonly settings: StreamsSettings
}

export type StreamsGroup = Group<StreamsKind>
export type StreamsMember = Member<StreamsKind>
export type StreamsRecord = KindRecord<StreamsKind>

/** The facts besides members and topics for which the epoch of the group stands. */
interface Basis {
  /** The epoch of the topology if all of its topics exist as they should; otherwise -1. */
  validatedEpoch: number
  /** The number of standby tasks; undefined: unknown. */
  standbyReplicas: number | undefined
  /** The keys of client tags, joined by commas. */
  rackTags: string
}

export interface StreamsSettings extends AssignedSettings {
  /** How long the first member waits for others before it gets tasks. */
  readonly initialDelayMs: number
  /** Standby tasks for each active task with a state. */
  readonly standbyReplicas: number
  /** Keys of client tags. The active task and the standby tasks go to members whose tags have different values. */
  readonly rackTags: readonly string[]
}

export interface StreamsFacts extends Omit<MemberFacts, 'classic'> {
  readonly instanceId: string | null
  readonly rebalanceTimeoutMs: number
  readonly topologyEpoch: number
  /** The members of one process have the same id. They share a directory for their states, so a process runs a task only once. */
  readonly processId: string
  /** The address at which the member answers questions about its state. */
  readonly userEndpoint: { readonly host: string; readonly port: number } | null
  /** Sorted by key. */
  readonly clientTags: readonly { readonly key: string; readonly value: string }[]
}

const NEW_FACTS: StreamsFacts = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: '',
  userEndpoint: null,
  clientTags: [],
}

export const STREAMS_RULES: Rules<StreamsKind> = {
  kind: 'streams',
  newState: () => ({ topology: undefined, validatedEpoch: -1, standbyReplicas: undefined, rackTags: '' }),
  newMember: { facts: NEW_FACTS, current: NEW_ASSIGNMENT },
  apply(group, record) {
    if (record.type === 'topics') group.topology = record.value ?? undefined
    if (record.type !== 'epoch') return
    group.validatedEpoch = record.value?.validatedEpoch ?? -1
    group.standbyReplicas = record.value?.standbyReplicas
    group.rackTags = record.value?.rackTags ?? ''
  },
  stateOf: group => (group.topology?.epoch === group.validatedEpoch ? progressOf(group) : 'NotReady'),
  bytesOfMember: ({ facts: { processId, clientTags }, current }) =>
    2 * processId.length + sumOf(clientTags, ({ key, value }) => 100 + 2 * (key.length + value.length)) + assignmentBytes(current),
  bytesOfState: ({ topology }) => topologyBytes(topology),
  afterRemoval: ({ kind, groupId, epoch, metadataHash, validatedEpoch, standbyReplicas, rackTags }) => [
    { kind, groupId, type: 'epoch', value: { epoch: epoch + 1, metadataHash, validatedEpoch, standbyReplicas, rackTags } },
  ],
}

/** About how many bytes of memory the topology takes. */
export function topologyBytes(topology: Topology | null | undefined): number {
  let bytes = 0
  for (const each of topology?.subtopologies ?? []) {
    bytes += 1000 + 2 * each.subtopologyId.length
    for (const name of [...each.sourceTopics, ...each.repartitionSinkTopics]) bytes += 32 + 2 * name.length
    for (const { name, topicConfigs } of internalTopicsOf(each)) {
      bytes += 200 + 2 * name.length
      for (const { key, value } of topicConfigs) bytes += 100 + 2 * (key.length + value.length)
    }
    for (const { sourceTopics, repartitionSourceTopics } of each.copartitionGroups)
      bytes += 200 + 8 * (sourceTopics.length + repartitionSourceTopics.length)
  }
  return bytes
}

/** The topics that the application has for itself: between subtopologies, and for copies of states. */
export function internalTopicsOf({ repartitionSourceTopics, stateChangelogTopics }: Subtopology) {
  return [...repartitionSourceTopics, ...stateChangelogTopics]
}

/** The names of the topics that a subtopology reads. */
export function inputsOf({ sourceTopics, repartitionSourceTopics }: Subtopology): readonly string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)]
}

/** The topics that the members read, with the active tasks that read them. */
export function readTopics({ topology, members }: StreamsGroup): ReadonlyMap<string, TaskSet> {
  const subtopologies = members.size === 0 ? [] : (topology?.subtopologies ?? [])
  return new Map(subtopologies.flatMap(each => inputsOf(each).map(topic => [topic, taskSet('active', each.subtopologyId)] as const)))
}
