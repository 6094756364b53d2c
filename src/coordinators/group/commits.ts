// The records and the answers of OffsetCommit. Pure functions.
import type { OffsetCommit } from '../../protocol/api/08-offset-commit.ts'
import { NONE, OFFSET_METADATA_TOO_LARGE, UNKNOWN_TOPIC_ID } from '../../protocol/errors.ts'
import type { RequestOf } from '../../protocol/schema.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'
import { mergeTopics } from './existing-partitions.ts'
import type { CommittingProducer, OffsetRecord } from './records.ts'

export type CommitRequest = RequestOf<typeof OffsetCommit>
export interface CommitResponse {
  readonly topics: readonly {
    readonly name: string
    /** The zero UUID if the request has names only. */
    readonly topicId: Uuid
    readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: number }[]
  }[]
}

export function commitRecords(
  {
    body,
    topicIdOf,
    producer,
  }: { body: CommitRequest; topicIdOf: (topic: string) => Uuid | undefined; producer?: CommittingProducer | undefined },
  { metadataMaxBytes, wallTime }: { metadataMaxBytes: number; wallTime: number },
): OffsetRecord[] {
  const { groupId, retentionTimeMs } = body
  const expireTimestampMs = retentionTimeMs === -1 ? -1 : wallTime + retentionTimeMs
  const records: OffsetRecord[] = []
  for (const { name, partitions } of body.topics) {
    const topicId = topicIdOf(name) ?? ZERO_UUID
    for (const { partitionIndex, committedOffset: offset, committedLeaderEpoch: leaderEpoch, committedMetadata } of partitions) {
      const metadata = committedMetadata ?? ''
      if (metadata.length > metadataMaxBytes) continue
      const value = { offset, leaderEpoch, metadata, commitTimestampMs: wallTime, expireTimestampMs, topicId }
      records.push({ type: 'offset', groupId, topic: name, partition: partitionIndex, value, producer })
    }
  }
  return records
}

/** The answer is built when it is sent; until then only the request is in memory. */
export function acceptedCommit({ topics }: CommitRequest, metadataMaxBytes: number): CommitResponse {
  const codeOf = (metadata: string | null) => ((metadata?.length ?? 0) > metadataMaxBytes ? OFFSET_METADATA_TOO_LARGE : NONE)
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex, committedMetadata }) => ({ partitionIndex, errorCode: codeOf(committedMetadata) })),
    })),
  }
}

/** An answer with the same error for all partitions of the request. */
export function refusedCommit({ topics }: Pick<CommitRequest, 'topics'>, errorCode: number): CommitResponse {
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }
}

/** The answer for topics with unknown ids. As in Kafka, each id is in it once, however often the request has it. */
export function refusedIds(topics: CommitRequest['topics']): CommitResponse['topics'] {
  return mergeTopics(refusedCommit({ topics }, UNKNOWN_TOPIC_ID).topics, ({ topicId }) => topicId)
}
