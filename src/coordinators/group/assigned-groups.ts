// The groups of one partition of __consumer_offsets to whose members the coordinator assigns partitions or tasks, of all protocols. An id
// belongs to one group.
import { GROUP_ID_NOT_FOUND, NONE } from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Instant } from '../runtime/shard.ts'
import type { GroupState } from './classic/types.ts'
import type { ExpiringGroup } from './committed-offsets.ts'
import { type Committer, judgeCommit, judgeFetch } from './consumer/commits.ts'
import { ConsumerGroups } from './consumer/consumer-groups.ts'
import { subscribedTopics } from './consumer/group.ts'
import { isConsumerRecord } from './consumer/records.ts'
import type { ConsumerWorld } from './consumer/types.ts'
import type { Removal } from './held-groups.ts'
import type { MemberMemory } from './member-memory.ts'
import type { AssignedRecord } from './records.ts'
import { isShareGroupRecord } from './share-group/records.ts'
import { ShareGroups, type ShareWorld } from './share-group/share-groups.ts'
import { readTopics, type StreamsGroupState } from './streams/group.ts'
import { StreamsGroups, type StreamsWorld } from './streams/streams-groups.ts'

export interface ListedGroup {
  readonly groupId: string
  readonly protocolType: string
  readonly groupState: GroupState | StreamsGroupState
  readonly groupType: 'classic' | 'consumer' | 'share' | 'streams'
}

/** The parts of the cluster on which the groups depend. */
export type GroupWorld = ConsumerWorld & ShareWorld & StreamsWorld

type OneProtocol = ConsumerGroups | ShareGroups | StreamsGroups

export class AssignedGroups {
  /** Groups with the consumer protocol. */
  readonly consumers: ConsumerGroups
  readonly sharers: ShareGroups
  readonly streams: StreamsGroups
  readonly #all: readonly OneProtocol[]

  constructor(world: GroupWorld, memory: MemberMemory) {
    this.consumers = new ConsumerGroups(world, memory)
    this.sharers = new ShareGroups(world, memory)
    this.streams = new StreamsGroups(world, memory)
    this.#all = [this.consumers, this.sharers, this.streams]
  }

  /** @param at  undefined while the log is loaded */
  apply(record: AssignedRecord, at?: Instant): void {
    if (isConsumerRecord(record)) this.consumers.apply(record, at)
    else if (isShareGroupRecord(record)) this.sharers.apply(record, at)
    else this.streams.apply(record, at)
  }

  loaded(at: Instant): void {
    for (const groups of this.#all) groups.loaded(at)
  }

  clear(): void {
    for (const groups of this.#all) groups.clear()
  }

  get size(): number {
    return this.#all.reduce((sum, { size }) => sum + size, 0)
  }

  /** @param except  a group with this protocol does not count */
  has(groupId: string, except?: OneProtocol): boolean {
    return this.#all.some(groups => groups !== except && groups.get(groupId) !== undefined)
  }

  /** Undefined: there is no such group. */
  memberCount(groupId: string): number | undefined {
    return this.#all.map(groups => groups.get(groupId)?.members.size).find(count => count !== undefined)
  }

  deletionOf(groupId: string): readonly AssignedRecord[] {
    return this.#all.flatMap((groups): readonly AssignedRecord[] => groups.deletionOf(groupId))
  }

  list(): ListedGroup[] {
    return this.#all.flatMap((groups): ListedGroup[] => groups.list())
  }

  // ------------------------------------------------------------------------------------------------------------------------------ offsets

  /** @returns the error for the whole commit; undefined: there is no such group */
  judgeCommit(groupId: string, committer: Committer, topicIdOf: (topic: string) => Uuid | undefined): number | undefined {
    const [consumers, streams] = [this.consumers.get(groupId), this.streams.get(groupId)]
    if (consumers !== undefined) return judgeCommit(consumers.members, committer, topicIdOf)
    if (streams !== undefined) return judgeCommit(streams.members, committer, topic => readTopics(streams).get(topic))
    return this.sharers.get(groupId) === undefined ? undefined : GROUP_ID_NOT_FOUND
  }

  /** The error for a client that fetches offsets of a group. @param memberId  null: the client is no member */
  judgeFetch(groupId: string, memberId: string | null, memberEpoch: number): number {
    const group = this.consumers.get(groupId) ?? this.streams.get(groupId)
    return group === undefined ? NONE : judgeFetch(group.members, memberId, memberEpoch)
  }

  /** The groups that may have committed offsets. */
  withOffsets(): ExpiringGroup[] {
    return [this.consumers, this.streams].flatMap(groups => groups.all().map(({ groupId }) => this.withOffsetsOf(groupId)!))
  }

  /** As in Kafka, offsets of such a group expire after their commit, also while it is empty. Undefined: there is no such group. */
  withOffsetsOf(groupId: string): ExpiringGroup | undefined {
    const [consumers, streams] = [this.consumers.get(groupId), this.streams.get(groupId)]
    const names = consumers !== undefined ? subscribedTopics(consumers) : streams && readTopics(streams)
    return names && { groupId, offsetExpiry: 'sinceCommit', currentStateSinceMs: -1, isSubscribedTo: topic => names.has(topic) }
  }

  // --------------------------------------------------------------------------------------------------------------------------------- time

  /** As `Instant.now`. Infinity: there are no members. */
  get deadline(): number {
    return Math.min(...this.#all.map(({ deadline }) => deadline))
  }

  tick(at: Instant): Removal[] {
    return this.#all.flatMap(groups => groups.tick(at))
  }
}
