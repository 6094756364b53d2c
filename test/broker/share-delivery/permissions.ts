// The answers to members and administrators of share groups who lack a permission (test/broker/authorization.test.ts).
import { ShareGroupHeartbeat } from '../../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareGroupDescribe } from '../../../src/protocol/api/77-share-group-describe.ts'
import { ShareFetch } from '../../../src/protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../src/protocol/api/79-share-acknowledge.ts'
import { InitializeShareGroupState } from '../../../src/protocol/api/83-initialize-share-group-state.ts'
import { ReadShareGroupState } from '../../../src/protocol/api/84-read-share-group-state.ts'
import { WriteShareGroupState } from '../../../src/protocol/api/85-write-share-group-state.ts'
import { DeleteShareGroupState } from '../../../src/protocol/api/86-delete-share-group-state.ts'
import { ReadShareGroupStateSummary } from '../../../src/protocol/api/87-read-share-group-state-summary.ts'
import { DescribeShareGroupOffsets } from '../../../src/protocol/api/90-describe-share-group-offsets.ts'
import { AlterShareGroupOffsets } from '../../../src/protocol/api/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsets } from '../../../src/protocol/api/92-delete-share-group-offsets.ts'
import { ZERO_UUID } from '../../../src/util/uuid.ts'
import { type Case, clusterRefused, fine, groupRefused, topicRefused, when } from '../transactions/permission-case.ts'

const shareFetching = { maxWaitMs: 0, minBytes: 1, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] }

const state = { partition: 0, stateEpoch: 0, leaderEpoch: 0, startOffset: 0, stateBatches: [] }
const states = { groupId: 'g', topics: [{ topicId: ZERO_UUID, partitions: [state] }] }
const statesRefused = { results: [{ partitions: [clusterRefused] }] }

export const SHARE_CASES: readonly Case[] = [
  when(['CLUSTER_ACTION CLUSTER'], InitializeShareGroupState, 0, states, statesRefused),
  when(['CLUSTER_ACTION CLUSTER'], ReadShareGroupState, 0, states, statesRefused),
  when(['CLUSTER_ACTION CLUSTER'], WriteShareGroupState, 0, states, statesRefused),
  when(['CLUSTER_ACTION CLUSTER'], DeleteShareGroupState, 0, states, statesRefused),
  when(['CLUSTER_ACTION CLUSTER'], ReadShareGroupStateSummary, 0, states, statesRefused),
  when(['READ GROUP g'], ShareGroupHeartbeat, 1, sharing('open'), groupRefused),
  when(['DESCRIBE TOPIC secret'], ShareGroupHeartbeat, 1, sharing('open', 'secret'), topicRefused),
  when(
    ['DESCRIBE GROUP g'],
    ShareGroupDescribe,
    1,
    { groupIds: ['g'], includeAuthorizedOperations: true },
    { groups: [{ groupId: 'g', ...groupRefused }] },
  ),
  when(['READ GROUP g'], ShareFetch, 2, { ...shareFetching, groupId: 'g', memberId: 'm', shareSessionEpoch: 0, topics: [] }, groupRefused),
  when(['READ GROUP g'], ShareAcknowledge, 2, { groupId: 'g', memberId: 'm', shareSessionEpoch: 1, topics: [] }, groupRefused),
  when(
    ['DESCRIBE GROUP g', 'DESCRIBE TOPIC secret'],
    DescribeShareGroupOffsets,
    1,
    { groups: [wantingOffsets('g'), wantingOffsets('h')] },
    {
      groups: [
        { groupId: 'g', ...groupRefused },
        { groupId: 'h', ...fine, topics: [{ topicName: 'secret', partitions: [topicRefused] }] },
      ],
    },
  ),
  when(['READ GROUP g'], AlterShareGroupOffsets, 0, { groupId: 'g', topics: [] }, groupRefused),
  when(
    ['READ TOPIC secret'],
    AlterShareGroupOffsets,
    0,
    { groupId: 'h', topics: [{ topicName: 'secret', partitions: [{ partitionIndex: 0, startOffset: 0 }] }] },
    { ...fine, responses: [{ topicName: 'secret', partitions: [topicRefused] }] },
  ),
  when(['DELETE GROUP g'], DeleteShareGroupOffsets, 0, { groupId: 'g', topics: [] }, groupRefused),
]

function sharing(...subscribedTopicNames: string[]) {
  return { groupId: 'g', memberId: 'm', memberEpoch: 0, subscribedTopicNames }
}

function wantingOffsets(groupId: string) {
  return { groupId, topics: [{ topicName: 'secret', partitions: [0] }] }
}
