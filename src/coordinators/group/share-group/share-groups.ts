// All share groups of one partition of __consumer_offsets, and the sessions of their members, which are not in the log. A core: no I/O, no
// clock. Facts: KIP-932; Kafka's GroupMetadataManager.
import type { ShareGroupDescribe } from '../../../protocol/api/77-share-group-describe.ts'
import { COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND, NONE, UNKNOWN_MEMBER_ID } from '../../../protocol/errors.ts'
import type { ResponseOf } from '../../../protocol/schema.ts'
import type { Uuid } from '../../../util/uuid.ts'
import type { Instant } from '../../runtime/shard.ts'
import { hashOf } from '../consumer/group.ts'
import { LEAVES, type Topics } from '../consumer/types.ts'
import { type Held, HeldGroups, type Removal } from '../held-groups.ts'
import type { MemberMemory } from '../member-memory.ts'
import {
  applyShareRecord,
  deletionOfSharers,
  emptyShareGroup,
  removalOfSharer,
  type ShareGroup,
  type ShareMember,
  type StartedTopic,
  shareMemberBytes,
  subscribedNames,
} from './group.ts'
import { decideShareHeartbeat, refusedShareHeartbeat, type ShareDecision, type ShareHeartbeat, type ShareSettings } from './heartbeat.ts'
import type { ShareGroupRecord } from './records.ts'

export type DescribedShareGroup = ResponseOf<typeof ShareGroupDescribe>['groups'][number]

/** The parts of the cluster on which share groups depend. */
export interface ShareWorld {
  readonly topics: () => Topics
  readonly shareSettingsOf: (groupId: string) => ShareSettings
}

const ASSIGNOR = 'simple'

export class ShareGroups {
  readonly #world: ShareWorld
  readonly #memory: MemberMemory
  readonly #groups: HeldGroups<ShareGroup, ShareMember, ShareGroupRecord>

  constructor(world: ShareWorld, memory: MemberMemory) {
    this.#world = world
    this.#memory = memory
    const kind = { groupType: 'shareGroup', empty: emptyShareGroup, apply: applyShareRecord, bytesOf: shareMemberBytes } as const
    this.#groups = new HeldGroups(kind, memory)
  }

  get size(): number {
    return this.#groups.size
  }
  get(groupId: string): ShareGroup | undefined {
    return this.#groups.get(groupId)?.group
  }

  // ------------------------------------------------------------------------------------------------------------------------------ records

  /** @param at  undefined while the log is loaded: sessions begin afterwards */
  apply(record: ShareGroupRecord, at?: Instant): void {
    const held = this.#groups.apply(record)
    if (held !== undefined && 'memberId' in record && at !== undefined) this.#watch(held, record.memberId, at)
  }

  loaded(at: Instant): void {
    for (const held of this.#groups.values()) for (const memberId of held.group.members.keys()) this.#watch(held, memberId, at)
  }

  clear(): void {
    this.#groups.clear()
  }

  #watch({ group, sessions }: Held<ShareGroup>, memberId: string, at: Instant): void {
    if (!group.members.has(memberId)) sessions.delete(memberId)
    else if (!sessions.has(memberId)) this.#renew(sessions, memberId, at, this.#world.shareSettingsOf(group.groupId))
  }

  #renew(sessions: Held<ShareGroup>['sessions'], memberId: string, { now }: Instant, { sessionTimeoutMs }: ShareSettings): void {
    const session = { expiresAt: now + sessionTimeoutMs, actsBy: Number.POSITIVE_INFINITY }
    sessions.set(memberId, session)
    this.#groups.note(session)
  }

  // ----------------------------------------------------------------------------------------------------------------------------- requests

  /** A member joins, stays or leaves. */
  heartbeat(heartbeat: ShareHeartbeat, at: Instant): ShareDecision {
    const { groupId, memberId, memberEpoch } = heartbeat.body
    const held = this.#groups.get(groupId)
    if (held === undefined && memberEpoch !== 0)
      return refused(GROUP_ID_NOT_FOUND, memberEpoch === LEAVES ? `Group ${groupId} not found.` : `Share group ${groupId} not found.`)
    if (held !== undefined && memberEpoch === LEAVES) return this.#leave(held.group, memberId)
    const isKnown = held?.group.members.has(memberId) === true
    if (!isKnown && this.#memory.heldBytes >= this.#memory.maxBytes) return refused(COORDINATOR_NOT_AVAILABLE, null)
    const topics = this.#world.topics()
    const settings = this.#world.shareSettingsOf(groupId)
    const world = { topics, settings, areTopicsNew: held?.topicsVersion !== topics.version, wallTime: at.wallTime }
    const decision = decideShareHeartbeat(held?.group ?? emptyShareGroup(groupId), heartbeat, world)
    if (held === undefined || decision.answer.errorCode !== NONE) return decision
    if (isKnown) this.#renew(held.sessions, memberId, at, settings)
    // If the epoch rises, the next heartbeat compares again: the log may refuse the record.
    if (!decision.records.some(({ type }) => type === 'shareGroup')) held.topicsVersion = topics.version
    return decision
  }

  #leave(group: ShareGroup, memberId: string): ShareDecision {
    if (!group.members.has(memberId)) return refused(UNKNOWN_MEMBER_ID, `Member ${memberId} is not a member of group ${group.groupId}.`)
    const answer = { errorCode: NONE, errorMessage: null, memberId, memberEpoch: LEAVES, heartbeatIntervalMs: 0, assignment: null }
    return { records: this.#remove(group, [memberId]), answer }
  }

  #remove({ groupId, members, epoch }: ShareGroup, memberIds: readonly string[]): ShareGroupRecord[] {
    const left = [...members.values()].filter(({ memberId }) => !memberIds.includes(memberId))
    const metadataHash = hashOf(subscribedNames(left), this.#world.topics())
    return [
      ...memberIds.flatMap(memberId => removalOfSharer(groupId, memberId)),
      { type: 'shareGroup', groupId, value: { epoch: epoch + 1, metadataHash } },
    ]
  }

  /**
   * An administrator sets or deletes offsets of the group.
   * @param change  the started topics afterwards
   * @returns undefined if the group has members
   */
  restart(
    groupId: string,
    change: (before: ReadonlyMap<Uuid, StartedTopic>) => ReadonlyMap<Uuid, StartedTopic>,
  ): ShareGroupRecord[] | undefined {
    const { members, epoch, started } = this.get(groupId) ?? emptyShareGroup(groupId)
    if (members.size > 0) return undefined
    return [
      { type: 'shareGroup', groupId, value: { epoch: epoch + 1, metadataHash: 0n } },
      { type: 'shareTopics', groupId, value: change(started) },
    ]
  }

  deletionOf(groupId: string): readonly ShareGroupRecord[] {
    const group = this.get(groupId)
    return group === undefined ? [] : deletionOfSharers(group)
  }

  // -------------------------------------------------------------------------------------------------------------------------------- reads

  list() {
    return [...this.#groups.values()].map(({ group }) => {
      return { groupId: group.groupId, protocolType: 'share', groupState: stateOf(group), groupType: 'share' } as const
    })
  }

  /** Undefined: there is no such group. */
  describe(groupId: string): DescribedShareGroup | undefined {
    const group = this.get(groupId)
    if (group === undefined) return undefined
    const { byId } = this.#world.topics()
    return {
      errorCode: NONE,
      errorMessage: null,
      groupId,
      groupState: stateOf(group),
      groupEpoch: group.epoch,
      assignmentEpoch: group.targetEpoch,
      assignorName: ASSIGNOR,
      members: [...group.members.values()].map(({ memberId, subscription, current }) => {
        const { topicNames: subscribedTopicNames, ...facts } = subscription
        const topicPartitions = [...current.assigned].flatMap(([topicId, partitions]) => {
          const topic = byId.get(topicId)
          return topic === undefined ? [] : [{ topicId, topicName: topic.name, partitions }]
        })
        return { memberId, ...facts, subscribedTopicNames, memberEpoch: current.memberEpoch, assignment: { topicPartitions } }
      }),
    }
  }

  // --------------------------------------------------------------------------------------------------------------------------------- time

  /** As `Instant.now`. Infinity: there are no members. */
  get deadline(): number {
    return this.#groups.deadline
  }

  tick(at: Instant): Removal[] {
    return this.#groups.due(at).map(({ group, memberIds }) => {
      return { groupId: group.groupId, memberIds, records: this.#remove(group, memberIds) }
    })
  }
}

function stateOf({ members }: ShareGroup): 'Empty' | 'Stable' {
  return members.size === 0 ? 'Empty' : 'Stable'
}

function refused(errorCode: number, errorMessage: string | null): ShareDecision {
  return { records: [], answer: refusedShareHeartbeat({ errorCode, errorMessage }) }
}
