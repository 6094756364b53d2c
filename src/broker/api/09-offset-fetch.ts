// OffsetFetch: the committed offsets of one group (up to v7) or of several (from v8 on). KIP-447 (requireStable), KIP-709.
// - a partition without a commit has offset -1 and no error; so have all partitions of a group that does not exist
// - topics null (v2+): all committed offsets, of the topics that the client may describe
// - commits for a deleted topic are never returned, even if a full disk or too few replicas have kept the broker from deleting them
// - requireStable: a partition with an offset in an open transaction gets UNSTABLE_OFFSET_COMMIT, and clients ask again
// - requireStable also waits for commits in flight. If that takes too long, the response is UNSTABLE_OFFSET_COMMIT
// - a new coordinator may have newer offsets, so every request first confirms this broker's leadership (src/broker/leadership-proof.ts)
// - v9: a member of a group with the consumer protocol is refused if its epoch is old (KIP-848)
// - v10: topics are identified by id
// We differ from Kafka: the error of a group is repeated at each requested partition (Kafka does so only below v2, which has no other field
// for it). librdkafka ignores partitions that are missing in the response: its consumer would never ask again and read nothing. With
// requireStable the partitions get UNSTABLE_OFFSET_COMMIT; then librdkafka asks again, and finds the new coordinator by the error of the
// group.

import { isGone } from '../../coordinators/group/existing-partitions.ts'
import { type CommittedOffset, OFFSETS_TOPIC } from '../../coordinators/group/records.ts'
import type { Shard } from '../../coordinators/group/shard.ts'
import { OffsetFetch } from '../../protocol/api/09-offset-fetch.ts'
import {
  GROUP_AUTHORIZATION_FAILED,
  isRetriable,
  NONE,
  NOT_COORDINATOR,
  TOPIC_AUTHORIZATION_FAILED,
  UNKNOWN_TOPIC_ID,
  UNSTABLE_OFFSET_COMMIT,
} from '../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../protocol/schema.ts'
import { type Uuid, ZERO_UUID } from '../../util/uuid.ts'
import type { Broker } from '../broker.ts'
import { handler, type RequestContext } from '../handler.ts'
import { LeadershipProof } from '../leadership-proof.ts'

type Request = RequestOf<typeof OffsetFetch>
type Response = ResponseOf<typeof OffsetFetch>
type Topics = NonNullable<Response['topics']>

interface GroupResponse {
  readonly groupId: string
  readonly topics: Topics
  readonly errorCode: number
}

interface GroupQuery {
  readonly groupId: string
  /** `topicId` only from version 10 on, and then `name` is ''. */
  readonly topics: readonly { readonly name: string; readonly topicId?: Uuid; readonly partitionIndexes: readonly number[] }[] | null
  /** Only from version 9 on. */
  readonly memberId?: string | null
  readonly memberEpoch?: number
}

/** Number of partitions that are looked up without yielding to other requests. */
const PARTITIONS_PER_READ = 256
const FIRST_VERSION_OF_GROUPS = 8
const FIRST_VERSION_WITH_IDS = 10

export const offsetFetch = handler(OffsetFetch, {
  async handle(broker, request, context) {
    const { version } = context
    const responses: GroupResponse[] = []
    const fetchOffsets = version < FIRST_VERSION_WITH_IDS ? fetchGroup : fetchGroupByIds
    const proof = new LeadershipProof(broker)
    for (const query of queriesOf(request, version)) {
      const found = await fetchOffsets(broker, query, request.requireStable, context)
      const isCurrent =
        found.errorCode !== NONE || (await proof.holdsForCoordinator(OFFSETS_TOPIC, broker.groups.partitionOf(query.groupId)!))
      responses.push(isCurrent ? found : refused(query, NOT_COORDINATOR, request.requireStable))
    }
    return compose(responses, version)
  },
  failed(request, { errorCode }, { version }) {
    const responses = queriesOf(request, version).map(query => refused(query, errorCode, request.requireStable))
    return compose(responses, version)
  },
})

function queriesOf(request: Request, version: number): readonly GroupQuery[] {
  return version >= FIRST_VERSION_OF_GROUPS ? request.groups : [request]
}

async function fetchGroupByIds(broker: Broker, query: GroupQuery, requireStable: boolean, context: RequestContext): Promise<GroupResponse> {
  const { topicsById } = broker.image
  const idOf = new Map((query.topics ?? []).map(({ topicId = ZERO_UUID }) => [topicsById.get(topicId)?.name, topicId]))
  const named = query.topics?.map(topic => ({ ...topic, name: topicsById.get(topic.topicId ?? ZERO_UUID)?.name ?? '' })) ?? null
  const response = await fetchGroup(broker, { ...query, topics: named?.filter(({ name }) => name !== '') ?? null }, requireStable, context)
  const known = response.topics.flatMap(topic => {
    const topicId = idOf.get(topic.name) ?? broker.image.topics.get(topic.name)?.topicId
    return topicId === undefined ? [] : [{ ...topic, topicId }]
  })
  const unknown = refused({ ...query, topics: named?.filter(({ name }) => name === '') ?? null }, UNKNOWN_TOPIC_ID, false)
  return { ...response, topics: [...known, ...unknown.topics] }
}

async function fetchGroup(broker: Broker, query: GroupQuery, requireStable: boolean, context: RequestContext): Promise<GroupResponse> {
  const { groupId } = query
  const { slices } = context
  if (!context.may('DESCRIBE', 'GROUP', groupId)) return refused(query, GROUP_AUTHORIZATION_FAILED, requireStable)
  if (requireStable || broker.groups.runtime.mayBeStale(broker.groups.partitionOf(groupId))) {
    const errorCode = await broker.groups.readStable(groupId, { read: () => NONE, refused: code => code })
    if (errorCode !== NONE) return refused(query, requireStable ? errorCode : NOT_COORDINATOR, requireStable)
  }
  // Every read checks again that this broker is the coordinator. After a coordinator change, offsets would otherwise look uncommitted.
  const read = <T>(part: (shard: Shard) => T) => broker.groups.read<T | number>(groupId, { read: part, refused: code => code })
  const stale = read(shard => shard.assigned.judgeFetch(groupId, query.memberId ?? null, query.memberEpoch ?? -1))
  if (stale !== NONE) return refused(query, stale, requireStable)
  const isOver = (topic: string, value: CommittedOffset) => isGone(broker.image, topic, value.topicId)
  const all = read(shard => (query.topics === null ? allOf(shard, groupId, isOver, requireStable) : []))
  if (typeof all === 'number') return refused(query, all, requireStable)
  const mayDescribe = (name: string) => context.may('DESCRIBE', 'TOPIC', name)
  const topics = all.filter(({ name }) => mayDescribe(name))
  for (const { name, partitionIndexes } of query.topics ?? []) {
    if (!mayDescribe(name)) {
      topics.push({ name, partitions: partitionIndexes.map(index => committedAt(index, undefined, TOPIC_AUTHORIZATION_FAILED)) })
      continue
    }
    const partitions: ReturnType<typeof committedAt>[] = []
    for (let i = 0; i < partitionIndexes.length; i += PARTITIONS_PER_READ) {
      const indexes = partitionIndexes.slice(i, i + PARTITIONS_PER_READ)
      if (slices.isOver(indexes.length)) await slices.next()
      const part = read(shard =>
        indexes.map(index => {
          if (requireStable && shard.offsets.isUnstable(groupId, name, index)) return committedAt(index, undefined, UNSTABLE_OFFSET_COMMIT)
          const value = shard.offsets.get(groupId, name, index)
          return committedAt(index, value !== undefined && isOver(name, value) ? undefined : value)
        }),
      )
      if (typeof part === 'number') return refused(query, part, requireStable)
      partitions.push(...part)
    }
    topics.push({ name, partitions })
  }
  return { groupId, topics, errorCode: NONE }
}

function refused({ groupId, topics }: GroupQuery, errorCode: number, requireStable: boolean): GroupResponse {
  const errorOfPartition = requireStable && isRetriable(errorCode) ? UNSTABLE_OFFSET_COMMIT : errorCode
  const isOfPartitions = errorCode === UNSTABLE_OFFSET_COMMIT
  return {
    groupId,
    topics: (topics ?? []).map(({ name, topicId = ZERO_UUID, partitionIndexes }) => ({
      name,
      topicId,
      partitions: partitionIndexes.map(index => committedAt(index, undefined, errorOfPartition)),
    })),
    // A request for all offsets lists no partitions, so the error must be reported at the group level.
    errorCode: !isOfPartitions ? errorCode : topics === null ? NOT_COORDINATOR : NONE,
  }
}

function allOf(shard: Shard, groupId: string, isOver: (topic: string, value: CommittedOffset) => boolean, requireStable: boolean): Topics {
  const shown = (topic: string, partition: number, value: CommittedOffset) =>
    requireStable && shard.offsets.isUnstable(groupId, topic, partition)
      ? committedAt(partition, undefined, UNSTABLE_OFFSET_COMMIT)
      : committedAt(partition, value)
  return shard.offsets.all(groupId).flatMap(({ topic, partitions }) => {
    const there = partitions.filter(({ value }) => !isOver(topic, value))
    return there.length === 0 ? [] : [{ name: topic, partitions: there.map(({ partition, value }) => shown(topic, partition, value)) }]
  })
}

function committedAt(partitionIndex: number, value: CommittedOffset | undefined, errorCode = NONE) {
  return {
    partitionIndex,
    committedOffset: value?.offset ?? -1,
    committedLeaderEpoch: value?.leaderEpoch ?? -1,
    metadata: value?.metadata ?? '',
    errorCode,
  }
}

function compose(groups: GroupResponse[], version: number): Response {
  if (version >= FIRST_VERSION_OF_GROUPS) return { groups }
  const { topics, errorCode } = groups[0]!
  return { topics, errorCode }
}
