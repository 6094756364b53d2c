// The formats of the records of streams groups (types 17 and 19 to 23). Facts: StreamsCoordinatorRecordHelpers.
import {
  StreamsGroupCurrentMemberAssignment,
  StreamsGroupMemberMetadata,
  StreamsGroupMetadata,
  StreamsGroupTargetAssignmentMember,
  StreamsGroupTargetAssignmentMetadata,
  StreamsGroupTopology,
} from '../../../protocol/stored/streams-group.ts'
import { type Layouts, layout, readEpochs, targetLayout } from '../assigned/records.ts'
import { type AssignedPartitions, type CurrentAssignment, MEMBER_STATE, type MemberState, type Partitions } from '../assigned/types.ts'
import type { StreamsFacts, StreamsKind, Topology } from './group.ts'
import { idsOf, listsOf, type TaskKind, taskSet, tasksOf, withoutEpochs } from './tasks.ts'

/** The states of members have other numbers than those of the consumer protocol. */
const FIRST_STATE = 1
const STANDBY_REPLICAS = 'num.standby.replicas'
const RACK_TAGS = 'rack.aware.assignment.tags'

export const STREAMS_LAYOUTS: Layouts<StreamsKind> = {
  member: layout(StreamsGroupMemberMetadata, { write: (facts: StreamsFacts) => facts, read: stored => stored }),
  epoch: layout(StreamsGroupMetadata, {
    write({ epoch, metadataHash, validatedEpoch, standbyReplicas, rackTags }: StreamsKind['epoch']) {
      const lastAssignmentConfigs = [
        ...(standbyReplicas === undefined ? [] : [{ key: STANDBY_REPLICAS, value: String(standbyReplicas) }]),
        ...(rackTags === '' ? [] : [{ key: RACK_TAGS, value: rackTags }]),
      ]
      return { epoch, metadataHash, validatedTopologyEpoch: validatedEpoch, lastAssignmentConfigs }
    },
    read({ epoch, metadataHash, validatedTopologyEpoch, lastAssignmentConfigs }) {
      const configs = new Map(lastAssignmentConfigs?.map(({ key, value }) => [key, value]))
      const replicas = configs.get(STANDBY_REPLICAS)
      const standbyReplicas = replicas === undefined ? undefined : Number(replicas)
      return { epoch, metadataHash, validatedEpoch: validatedTopologyEpoch, standbyReplicas, rackTags: configs.get(RACK_TAGS) ?? '' }
    },
  }),
  topics: layout(StreamsGroupTopology, { write: (topology: Topology) => topology, read: stored => stored }),
  target: targetLayout(StreamsGroupTargetAssignmentMetadata),
  memberTarget: layout(StreamsGroupTargetAssignmentMember, { write: (target: Partitions) => listsOf(target), read: tasksOf }),
  memberAssignment: layout(StreamsGroupCurrentMemberAssignment, {
    write: ({ memberEpoch, previousMemberEpoch, state, assigned, revoking }: CurrentAssignment) => ({
      memberEpoch,
      previousMemberEpoch,
      state: state + FIRST_STATE,
      activeTasks: storedTasks(assigned, 'active'),
      standbyTasks: storedTasks(assigned, 'standby'),
      warmupTasks: storedTasks(assigned, 'warmup'),
      activeTasksPendingRevocation: storedTasks(revoking, 'active'),
      standbyTasksPendingRevocation: storedTasks(revoking, 'standby'),
      warmupTasksPendingRevocation: storedTasks(revoking, 'warmup'),
    }),
    read: ({ memberEpoch, previousMemberEpoch, state, ...tasks }) => ({
      memberEpoch,
      previousMemberEpoch,
      state: memberState(state - FIRST_STATE),
      assigned: readTasks(memberEpoch, { active: tasks.activeTasks, standby: tasks.standbyTasks, warmup: tasks.warmupTasks }),
      revoking: readTasks(memberEpoch, {
        active: tasks.activeTasksPendingRevocation,
        standby: tasks.standbyTasksPendingRevocation,
        warmup: tasks.warmupTasksPendingRevocation,
      }),
    }),
  }),
}

interface StoredTasks {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
  /** Only active tasks have them. */
  readonly assignmentEpochs: readonly number[] | null
}

function storedTasks(assigned: AssignedPartitions, kind: TaskKind): StoredTasks[] {
  return idsOf(withoutEpochs(assigned), kind).map(({ subtopologyId, partitions }) => {
    const epochs = assigned.get(taskSet(kind, subtopologyId))!
    return { subtopologyId, partitions, assignmentEpochs: kind === 'active' ? partitions.map(partition => epochs.get(partition)!) : [] }
  })
}

function readTasks(memberEpoch: number, lists: Readonly<Record<TaskKind, readonly StoredTasks[]>>): AssignedPartitions {
  const kinds = Object.keys(lists) as TaskKind[]
  return new Map(kinds.flatMap(kind => lists[kind].map(tasks => [taskSet(kind, tasks.subtopologyId), readEpochs(tasks, memberEpoch)])))
}

/** A member in a state that this release does not know waits for tasks, and so it is led to its target. */
function memberState(state: number): MemberState {
  return state === MEMBER_STATE.Stable || state === MEMBER_STATE.Unrevoked ? state : MEMBER_STATE.Unreleased
}
