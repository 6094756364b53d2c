// A classic group. Its members join and form a generation, and their leader assigns the partitions. When members come or go, all join
// again. The group is an event machine: events go in through `step`, effects come out. Its durable part is one record (stored.ts). table.ts
// has the reactions to all events. Facts: KIP-62, KIP-345, KIP-394, KIP-814; Kafka's ClassicGroup and GroupMetadataManager.
import { NONE } from '../../../protocol/errors.ts'
import { assert, unreachable } from '../../../util/assert.ts'
import type { Instant } from '../../runtime/shard.ts'
import { join, settleInstance } from './joining.ts'
import { dismissAll, leave, remove, settleEnd, unload } from './leaving.ts'
import { loseIdentities, prepareRebalance, resumeJoinPhase } from './rebalance.ts'
import { EMPTY, emptyGroup, type Group, type Member, memberBytes, noteStored } from './roster.ts'
import { deadlineOf, heartbeat, judgeCommit, passTime } from './sessions.ts'
import { fromValue } from './stored.ts'
import { CONSUMER } from './subscription.ts'
import { settleAssignment, sync } from './syncing.ts'
import { TABLE } from './table.ts'
import type {
  Committer,
  GroupDescription,
  GroupEffect,
  GroupEvent,
  GroupMetadataValue,
  GroupSettings,
  GroupState,
  OffsetExpiry,
} from './types.ts'

export class ClassicGroup {
  readonly #group: Group

  private constructor(group: Group) {
    this.#group = group
  }

  /** A new group without members and without a record in the log. */
  static create(groupId: string, settings: GroupSettings): ClassicGroup {
    return new ClassicGroup(emptyGroup(groupId, settings))
  }

  /**
   * The group as its last record describes it. All sessions begin now. The group starts a rebalance if the record was written during one,
   * or if it has more members than group.max.size.
   */
  static fromRecord(groupId: string, value: GroupMetadataValue, at: Instant, settings: GroupSettings): ClassicGroup {
    const group = fromValue(groupId, value, at, settings)
    const members = [...group.members.values()]
    if (members.length > settings.maxSize) prepareRebalance(group, 'group.max.size was lowered', at)
    else if (members.length > 0 && members.every(({ assignment }) => assignment.length === 0))
      prepareRebalance(group, 'nothing is assigned', at)
    return new ClassicGroup(group)
  }

  step(event: GroupEvent, at: Instant): GroupEffect[] {
    const group = this.#group
    run(group, event, at)
    const { effects } = group
    group.effects = []
    return effects
  }

  /** When a tick is due, as `Instant.now`. Undefined: nothing is timed. */
  get deadline(): number | undefined {
    return deadlineOf(this.#group)
  }

  get groupId(): string {
    return this.#group.groupId
  }
  get state(): GroupState {
    return this.#group.state
  }
  get generationId(): number {
    return this.#group.generationId
  }
  /** Null: no member has joined yet. */
  get protocolType(): string | null {
    return this.#group.protocolType
  }
  get protocolName(): string | null {
    return this.#group.protocolName
  }
  get leaderId(): string | null {
    return this.#group.leaderId
  }
  get memberCount(): number {
    return this.#group.members.size
  }
  get members(): readonly Readonly<Member>[] {
    return [...this.#group.members.values()]
  }
  /** Milliseconds since 1970; -1: unknown. */
  get currentStateSinceMs(): number {
    return this.#group.stateSinceMs
  }
  /** About how many bytes of memory the members take. */
  get heldBytes(): number {
    return this.#group.heldBytes + this.#group.pendingBytes
  }

  /** The part of `heldBytes` for one member; 0: there is no such member. */
  bytesOf(memberId: string): number {
    const member = this.#group.members.get(memberId)
    return member === undefined ? 0 : memberBytes(member)
  }

  /**
   * Whether the group can be removed without a tombstone: it has no members, no pending member ids and no record. The caller checks for
   * offsets.
   */
  get isForgettable(): boolean {
    const group = this.#group
    return group.state === 'Empty' && group.pending.size === 0 && !group.stored
  }

  /**
   * The error of OffsetCommit and TxnOffsetCommit for all partitions; NONE: the commit is accepted, which renews the session of the member.
   */
  judgeCommit(committer: Committer, at: Instant): number {
    return judgeCommit(this.#group, committer, at)
  }

  /** The error of DeleteGroups; NONE: the group may be deleted. */
  judgeDelete(): number {
    return TABLE.deleteArrives[this.#group.state]
  }

  /**
   * The error of OffsetDelete for the whole request. With NONE, the topics to which the group is subscribed are still refused one by one.
   */
  judgeOffsetDelete(): number {
    const verdict = TABLE.offsetDeleteArrives[this.#group.state]
    if (verdict !== 'ifConsumers') return verdict
    return this.protocolType === CONSUMER ? NONE : TABLE.deleteArrives[this.#group.state]
  }

  /** If the subscription of a consumer cannot be read, the group counts as subscribed to every topic. */
  isSubscribedTo(topic: string): boolean {
    const { subscribedTopics, protocolType } = this.#group
    return subscribedTopics === null ? protocolType === CONSUMER : subscribedTopics.has(topic)
  }

  get offsetExpiry(): OffsetExpiry {
    const { protocolType, state, subscribedTopics } = this.#group
    if (protocolType === null) return 'sinceCommit'
    if (state === 'Empty') return 'sinceEmpty'
    return state === 'Stable' && subscribedTopics !== null ? 'sinceCommit' : 'never'
  }

  /** The metadata of the members is shown only for a Stable group. Before that, no protocol has been chosen. */
  describe(): GroupDescription {
    const { state, protocolType, protocolName, members } = this.#group
    const protocol = state === 'Stable' ? protocolName! : undefined
    return {
      groupState: state,
      protocolType: protocolType ?? '',
      protocolData: protocol ?? '',
      members: [...members.values()].map(member => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        memberMetadata: protocol === undefined ? EMPTY : member.protocols.get(protocol)!,
        memberAssignment: member.assignment,
      })),
    }
  }
}

function run(group: Group, event: GroupEvent, at: Instant): void {
  switch (event.type) {
    case 'join':
      join(group, event, at)
      break
    case 'sync':
      sync(group, event, at)
      break
    case 'heartbeat':
      heartbeat(group, event, at)
      break
    case 'leave':
      leave(group, event, at)
      break
    case 'rebalance':
      if (TABLE.rebalanceOrdered[group.state] === 'rebalance') prepareRebalance(group, 'a test ordered it', at)
      break
    case 'tick':
      passTime(group, at)
      break
    case 'persisted':
      settle(group, event.id, event.errorCode, at)
      break
    case 'gone':
      break
    case 'dismiss':
      dismissAll(group, event.errorCode, at)
      break
    case 'delete':
      assert(TABLE.deleteArrives[group.state] === NONE, `group ${group.groupId} is ${group.state} and would be deleted`)
      remove(group, at)
      break
    case 'unload':
      unload(group, event.errorCode, at)
      break
    default:
      unreachable(event)
  }
}

function settle(group: Group, id: number, errorCode: number, at: Instant): void {
  const write = group.writes.get(id)
  assert(write !== undefined || group.state === 'Dead', `group ${group.groupId} has no write ${id} in flight`)
  if (write === undefined) return
  group.writes.delete(id)
  noteStored(group, id, errorCode)
  switch (write.type) {
    case 'assignment':
      settleAssignment(group, write, errorCode, at)
      break
    case 'instance':
      settleInstance(group, write, errorCode, at)
      break
    case 'identities':
      if (errorCode !== NONE) loseIdentities(group, errorCode, at)
      break
    default:
      settleEnd(write, errorCode)
  }
  resumeJoinPhase(group, at)
}

/**
 * The id for a new member. As in Kafka, it consists of the instance id or the client id, and a random part.
 * @param random  36 characters in Kafka
 */
export function newMemberId(clientId: string, groupInstanceId: string | null, random: string): string {
  // A string in a response has at most 32,767 bytes, so long names are cut. The expression avoids half a character at the end.
  const name = (groupInstanceId ?? clientId).slice(0, NAME_MAX).replace(/[\ud800-\udbff]$/, '')
  return `${name}-${random}`
}

const NAME_MAX = 1000
