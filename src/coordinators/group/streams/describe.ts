// Streams groups as StreamsGroupDescribe shows them, and the places where members answer questions about the state of the application.
import type { StreamsGroupDescribe } from '../../../protocol/api/89-streams-group-describe.ts'
import { NONE } from '../../../protocol/errors.ts'
import type { ResponseOf } from '../../../protocol/schema.ts'
import { stateOf } from '../assigned/group.ts'
import { type AssignedPartitions, NO_PARTITIONS, type Topics } from '../assigned/types.ts'
import { TASK_ASSIGNOR } from './assignor.ts'
import { inputsOf, STREAMS_RULES, type StreamsGroup, type StreamsMember, type StreamsResponse, type Subtopology } from './group.ts'
import { idsOf, listsOf, type TaskKind, withoutEpochs } from './tasks.ts'
import type { ResolvedTopology } from './topology.ts'
import type { TopologyDescription } from './topology-descriptions.ts'

export type DescribedStreamsGroup = ResponseOf<typeof StreamsGroupDescribe>['groups'][number]

/** Statuses of the description of a topology. The numbers are Kafka's. */
const DESCRIPTION = { notRequested: 0, notStored: 1, available: 3 } as const

export interface DescribedParts {
  /** Undefined: not all topics are as the application needs them, and internal ones have no number of partitions yet. */
  readonly resolved: ResolvedTopology | undefined
  /** Undefined: no member has sent it yet. Null: nobody wants to know it. */
  readonly description: TopologyDescription | undefined | null
}

export function describeStreamsGroup(group: StreamsGroup, { resolved, description }: DescribedParts): DescribedStreamsGroup {
  const { groupId, topology, members, targets } = group
  const subtopologies = topology?.subtopologies.map(subtopology => describeSubtopology(subtopology, resolved)) ?? []
  return {
    errorCode: NONE,
    errorMessage: null,
    groupId,
    groupState: stateOf(STREAMS_RULES, group),
    groupEpoch: group.epoch,
    assignmentEpoch: group.targetEpoch,
    topology: topology === undefined ? null : { epoch: topology.epoch, subtopologies: sortedBy(subtopologies, each => each.subtopologyId) },
    members: [...members.values()].map(({ memberId, facts, current }) => {
      const { rebalanceTimeoutMs: _, ...shown } = facts
      return {
        memberId,
        memberEpoch: current.memberEpoch,
        ...shown,
        taskOffsets: [],
        taskEndOffsets: [],
        assignment: listsOf(withoutEpochs(current.assigned)),
        targetAssignment: listsOf(targets.get(memberId) ?? NO_PARTITIONS),
        isClassic: false,
      }
    }),
    topologyDescription: description ?? null,
    topologyDescriptionStatus:
      description === null ? DESCRIPTION.notRequested : description === undefined ? DESCRIPTION.notStored : DESCRIPTION.available,
    assignorName: TASK_ASSIGNOR,
  }
}

function describeSubtopology(subtopology: Subtopology, resolved: ResolvedTopology | undefined) {
  const { subtopologyId, sourceTopics, repartitionSinkTopics, stateChangelogTopics, repartitionSourceTopics } = subtopology
  const described = (topics: Subtopology['stateChangelogTopics']) =>
    sortedBy(topics, ({ name }) => name).map(topic => ({
      ...topic,
      partitions: resolved?.partitionCounts.get(topic.name) ?? topic.partitions,
    }))
  return {
    subtopologyId,
    sourceTopics: [...sourceTopics].sort(),
    repartitionSinkTopics: [...repartitionSinkTopics].sort(),
    stateChangelogTopics: described(stateChangelogTopics),
    repartitionSourceTopics: described(repartitionSourceTopics),
  }
}

function sortedBy<T>(list: readonly T[], nameOf: (each: T) => string): T[] {
  return [...list].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
}

/** The partitions whose records each member with an address has worked on, so that an application finds the member with a state. */
export function partitionsByEndpoint(
  members: Iterable<StreamsMember>,
  { subtopologies }: { readonly subtopologies: readonly Subtopology[] },
  { byName }: Topics,
): NonNullable<StreamsResponse['partitionsByUserEndpoint']> {
  const inputs = new Map(subtopologies.map(subtopology => [subtopology.subtopologyId, inputsOf(subtopology)]))
  const read = (assigned: AssignedPartitions, kind: TaskKind) =>
    idsOf(withoutEpochs(assigned), kind).flatMap(({ subtopologyId, partitions }) =>
      (inputs.get(subtopologyId) ?? []).map(topic => {
        const count = byName.get(topic)?.partitions.length ?? 0
        return { topic, partitions: partitions.filter(partition => partition < count) }
      }),
    )
  return [...members].flatMap(({ facts: { userEndpoint }, current: { assigned } }) => {
    if (userEndpoint === null) return []
    return [{ userEndpoint, activePartitions: read(assigned, 'active'), standbyPartitions: read(assigned, 'standby') }]
  })
}
