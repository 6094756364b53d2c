// The groups of one partition of __consumer_offsets to whose members the coordinator assigns partitions or tasks, of all three kinds
// (assigned/kinds.ts). An id belongs to one group, and this file says when a group of another kind may take it.
import { GROUP_ID_NOT_FOUND, NONE } from '../../protocol/errors.ts'
import type { Uuid } from '../../util/uuid.ts'
import type { Instant } from '../runtime/shard.ts'
import { refusedHeartbeat } from './assigned/answers.ts'
import { type Committer, judgeCommit, judgeFetch } from './assigned/commits.ts'
import type { HeldGroups, Removal } from './assigned/held-groups.ts'
import { KINDS, type KindName } from './assigned/kinds.ts'
import { isReconciled } from './assigned/reconcile.ts'
import type { AssignedState, Refusal } from './assigned/types.ts'
import type { ClassicGroup } from './classic/classic-group.ts'
import type { GroupState } from './classic/types.ts'
import type { ExpiringGroup } from './committed-offsets.ts'
import { ConsumerGroups } from './consumer/consumer-groups.ts'
import { subscribedTopics } from './consumer/group.ts'
import type { ConsumerHeartbeat } from './consumer/heartbeat.ts'
import type { ConsumerKind, ConsumerRecord, ConsumerWorld } from './consumer/types.ts'
import type { MemberMemory } from './member-memory.ts'
import type { AssignedRecord, RecordOfGroup } from './records.ts'
import type { ShareKind } from './share-group/group.ts'
import type { ShareHeartbeat } from './share-group/heartbeat.ts'
import { ShareGroups, type ShareWorld } from './share-group/share-groups.ts'
import { readTopics, type StreamsKind } from './streams/group.ts'
import type { StreamsHeartbeat } from './streams/heartbeat.ts'
import { refusedStreamsReply, StreamsGroups, type StreamsWorld } from './streams/streams-groups.ts'

export interface ListedGroup {
  readonly groupId: string
  readonly protocolType: string
  readonly groupState: GroupState | AssignedState
  readonly groupType: 'classic' | KindName
}

/** The parts of the cluster on which the groups depend. */
export type GroupWorld = ConsumerWorld & ShareWorld & StreamsWorld

export type Heartbeat = ConsumerHeartbeat | ShareHeartbeat | StreamsHeartbeat

/** The answer to a heartbeat that is refused. */
export const REFUSED_HEARTBEAT: Readonly<Record<KindName, (refusal: Refusal) => unknown>> = {
  consumer: refusedHeartbeat,
  share: refusedHeartbeat,
  streams: refusedStreamsReply,
}

export interface MemberDecision {
  readonly records: readonly RecordOfGroup[]
  readonly answer: unknown
}

type OneKind = HeldGroups<ConsumerKind> | HeldGroups<ShareKind> | HeldGroups<StreamsKind>
type AnyRemoval = Removal<ConsumerKind> | Removal<ShareKind> | Removal<StreamsKind>

export class AssignedGroups {
  /** Groups with the consumer protocol. */
  readonly consumers: ConsumerGroups
  readonly shares: ShareGroups
  readonly streams: StreamsGroups
  readonly #all: readonly OneKind[]

  constructor(world: GroupWorld, memory: MemberMemory) {
    this.consumers = new ConsumerGroups(world, memory)
    this.shares = new ShareGroups(world, memory)
    this.streams = new StreamsGroups(world, memory)
    this.#all = [this.consumers.held, this.shares.held, this.streams.held]
  }

  /** @param at  undefined while the log is loaded */
  apply(record: AssignedRecord, at?: Instant): void {
    if (record.kind === 'consumer') this.consumers.held.apply(record, at)
    else if (record.kind === 'share') this.shares.held.apply(record, at)
    else this.streams.apply(record, at)
  }

  loaded(at: Instant): void {
    for (const groups of this.#all) groups.loaded(at)
  }

  clear(): void {
    this.consumers.held.clear()
    this.shares.held.clear()
    this.streams.clear()
  }

  get size(): number {
    return this.#all.reduce((sum, { size }) => sum + size, 0)
  }

  /** Undefined: there is no such group. */
  kindOf(groupId: string): KindName | undefined {
    return this.#holding(groupId)?.kind
  }

  /** Undefined: there is no such group. */
  memberCount(groupId: string): number | undefined {
    return this.#holding(groupId)?.get(groupId)?.members.size
  }

  /** Rises with each member that joins or leaves. Undefined: there is no such group. */
  epochOf(groupId: string): number | undefined {
    return this.#holding(groupId)?.get(groupId)?.epoch
  }

  /** Whether the member has yet to get its part of the newest assignment, or to give up partitions for it. */
  isWaiting(groupId: string, memberId: string): boolean {
    const group = this.#holding(groupId)?.get(groupId)
    const current = group?.members.get(memberId)?.current
    if (group === undefined || current === undefined) return false
    return 'state' in current ? !isReconciled(current, group.epoch) : current.memberEpoch !== group.epoch
  }

  deletionOf(groupId: string): readonly AssignedRecord[] {
    return this.#holding(groupId)?.deletionOf(groupId) ?? []
  }

  list(): ListedGroup[] {
    return this.#all.flatMap((groups): ListedGroup[] => groups.list())
  }

  #holding(groupId: string): OneKind | undefined {
    return this.#all.find(groups => groups.get(groupId) !== undefined)
  }

  // ------------------------------------------------------------------------------------------------------------------------------ members

  /**
   * @param classic  the classic group with the id in the request
   * @returns undefined if the id belongs to a group of another kind, which stays
   */
  heartbeat(heartbeat: Heartbeat, classic: ClassicGroup | undefined, at: Instant): MemberDecision | undefined {
    const { kind, body } = heartbeat
    const converted = this.claim({ kind, groupId: body.groupId, joins: body.memberEpoch === 0 }, classic)
    if (converted === undefined) return undefined
    if ('errorCode' in converted) return { records: [], answer: REFUSED_HEARTBEAT[kind](converted) }
    const decision = this.#decide(heartbeat, converted, at)
    if ('errorCode' in decision) return { records: [], answer: REFUSED_HEARTBEAT[kind](decision) }
    if (classic === undefined || classic.isForgettable || decision.records.length === 0) return decision
    const records = [{ type: 'group', groupId: body.groupId, value: null } as const, ...converted, ...decision.records]
    return { records, answer: decision.answer }
  }

  /**
   * A request needs a group of this kind with this id.
   * @returns the records that bring the members of the classic group along; a refusal or undefined if the id belongs to a group that stays
   */
  claim(
    { kind, groupId, joins }: { readonly kind: KindName; readonly groupId: string; readonly joins: boolean },
    classic: ClassicGroup | undefined,
  ): readonly ConsumerRecord[] | Refusal | undefined {
    if ((this.kindOf(groupId) ?? kind) !== kind) return undefined
    if (classic === undefined) return []
    const replaces = KINDS.replacesClassicGroup[kind]
    if (replaces === 'never' || !joins) return undefined
    if (classic.judgeDelete() === NONE) return []
    return replaces === 'inUse' ? this.consumers.convert(classic) : undefined
  }

  #decide(heartbeat: Heartbeat, converted: readonly ConsumerRecord[], at: Instant): MemberDecision | Refusal {
    if (heartbeat.kind === 'consumer') return this.consumers.heartbeat(heartbeat, at, converted)
    return heartbeat.kind === 'share' ? this.shares.heartbeat(heartbeat, at) : this.streams.heartbeat(heartbeat, at)
  }

  /** The records that remove members. Undefined: there is no such group. */
  expel(groupId: string, memberIds: readonly string[], at: Instant): readonly RecordOfGroup[] | undefined {
    return this.#holding(groupId)?.expel(groupId, memberIds, at)
  }

  /** Whether the group ends when a client with the classic protocol joins it. */
  yieldsToClassicGroup(groupId: string): boolean {
    const kind = this.kindOf(groupId)
    return kind !== undefined && KINDS.yieldsToClassicGroup[kind] && this.memberCount(groupId) === 0
  }

  // ------------------------------------------------------------------------------------------------------------------------------ offsets

  /** @returns the error for the whole commit; undefined: there is no such group */
  judgeCommit(groupId: string, committer: Committer, topicIdOf: (topic: string) => Uuid | undefined): number | undefined {
    const [consumers, streams] = [this.consumers.held.get(groupId), this.streams.held.get(groupId)]
    if (consumers !== undefined) return judgeCommit(consumers.members, committer, topicIdOf)
    if (streams !== undefined) return judgeCommit(streams.members, committer, topic => readTopics(streams).get(topic))
    return this.shares.held.get(groupId) === undefined ? undefined : GROUP_ID_NOT_FOUND
  }

  /** The error for a client that fetches offsets of a group. @param memberId  null: the client is no member */
  judgeFetch(groupId: string, memberId: string | null, memberEpoch: number): number {
    const group = this.consumers.held.get(groupId) ?? this.streams.held.get(groupId)
    return group === undefined ? NONE : judgeFetch(group.members, memberId, memberEpoch)
  }

  /** The groups that may have committed offsets. */
  withOffsets(): ExpiringGroup[] {
    return [...this.consumers.held.all(), ...this.streams.held.all()].map(({ groupId }) => this.withOffsetsOf(groupId)!)
  }

  /** As in Kafka, offsets of such a group expire after their commit, also while it is empty. Undefined: there is no such group. */
  withOffsetsOf(groupId: string): ExpiringGroup | undefined {
    const [consumers, streams] = [this.consumers.held.get(groupId), this.streams.held.get(groupId)]
    const names = consumers !== undefined ? subscribedTopics(consumers) : streams && readTopics(streams)
    return names && { groupId, offsetExpiry: 'sinceCommit', currentStateSinceMs: -1, isSubscribedTo: topic => names.has(topic) }
  }

  // --------------------------------------------------------------------------------------------------------------------------------- time

  /** As `Instant.now`. Infinity: there are no members. */
  get deadline(): number {
    return Math.min(...this.#all.map(({ deadline }) => deadline))
  }

  tick(at: Instant): AnyRemoval[] {
    return this.#all.flatMap((groups): AnyRemoval[] => groups.tick(at))
  }
}
