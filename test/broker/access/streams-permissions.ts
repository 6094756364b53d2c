// The answers to members and administrators of streams groups who lack a permission (test/broker/authorization.test.ts).
import { expect } from 'vitest'
import { StreamsGroupHeartbeat } from '../../../src/protocol/api/88-streams-group-heartbeat.ts'
import { StreamsGroupDescribe } from '../../../src/protocol/api/89-streams-group-describe.ts'
import { StreamsGroupTopologyDescriptionUpdate } from '../../../src/protocol/api/93-streams-group-topology-description-update.ts'
import type { RequestIn } from '../../../src/protocol/schema.ts'
import { topologyOf } from '../../coordinators/group/streams/topology-of.ts'
import { type Case, fine, groupRefused, topicRefused, when } from '../transactions/permission-case.ts'

const DESCRIPTION = { groupId: 'g', memberId: 'm', topologyEpoch: 0, topologyDescription: { subtopologies: [], globalStores: [] } }
const describing = { groupIds: ['g'], includeAuthorizedOperations: true }

export const STREAMS_CASES: readonly Case[] = [
  when(['READ GROUP g'], StreamsGroupHeartbeat, 0, joining('0: open'), groupRefused),
  when(['DESCRIBE TOPIC secret'], StreamsGroupHeartbeat, 0, joining('0: open secret'), topicRefused),
  when(['CREATE CLUSTER', 'CREATE TOPIC states'], StreamsGroupHeartbeat, 0, joining('0: open | states'), {
    ...fine,
    activeTasks: [],
    status: [{ statusDetail: expect.stringContaining('Unauthorized to CREATE on topics states.') }],
  }),
  when(['DESCRIBE GROUP g'], StreamsGroupDescribe, 0, describing, { groups: [{ groupId: 'g', ...groupRefused }] }),
  when(['READ GROUP g'], StreamsGroupTopologyDescriptionUpdate, 0, DESCRIPTION, groupRefused),
]

function joining(topology: string): RequestIn<typeof StreamsGroupHeartbeat> {
  return {
    groupId: 'g',
    memberId: 'm',
    memberEpoch: 0,
    endpointInformationEpoch: 0,
    rebalanceTimeoutMs: 1000,
    topology: topologyOf(topology),
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    processId: 'p',
    userEndpoint: null,
    clientTags: [],
    taskOffsets: null,
    taskEndOffsets: null,
  }
}
