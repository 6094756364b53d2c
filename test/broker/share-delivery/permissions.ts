// The answers to members and administrators of share groups who lack a permission (test/broker/authorization.test.ts).
import { ShareGroupHeartbeat } from '../../../src/protocol/api/76-share-group-heartbeat.ts'
import { ShareGroupDescribe } from '../../../src/protocol/api/77-share-group-describe.ts'
import { ShareFetch } from '../../../src/protocol/api/78-share-fetch.ts'
import { ShareAcknowledge } from '../../../src/protocol/api/79-share-acknowledge.ts'
import { DescribeShareGroupOffsets } from '../../../src/protocol/api/90-describe-share-group-offsets.ts'
import { AlterShareGroupOffsets } from '../../../src/protocol/api/91-alter-share-group-offsets.ts'
import { DeleteShareGroupOffsets } from '../../../src/protocol/api/92-delete-share-group-offsets.ts'
import { type Case, fine, groupRefused, topicRefused, when } from '../transactions/permission-case.ts'

const shareFetching = { maxWaitMs: 0, minBytes: 1, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] }

export const SHARE_CASES: readonly Case[] = [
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
