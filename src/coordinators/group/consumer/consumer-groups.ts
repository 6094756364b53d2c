// The requests to the groups with the consumer protocol of one partition of __consumer_offsets. A core: no I/O, no clock. Facts: KIP-848;
// Kafka's GroupMetadataManager.
import type { LeaveGroup } from '../../../protocol/api/13-leave-group.ts'
import { INCONSISTENT_GROUP_PROTOCOL, MESSAGE_TOO_LARGE, NONE, REBALANCE_IN_PROGRESS } from '../../../protocol/errors.ts'
import type { RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import type { Instant } from '../../runtime/shard.ts'
import { type AssignmentResponse, answerToLeave } from '../assigned/answers.ts'
import { namesBytes } from '../assigned/group.ts'
import { type Decision, HeldGroups } from '../assigned/held-groups.ts'
import { identify } from '../assigned/members.ts'
import type { Refusal } from '../assigned/types.ts'
import type { ClassicGroup } from '../classic/classic-group.ts'
import type { GroupEvent, GroupSettings } from '../classic/types.ts'
import type { MemberMemory } from '../member-memory.ts'
import { answerClassicSync, decideClassicJoin, type JoinEvent, judgeClassicHeartbeat, refusedClassicJoin } from './classic-members.ts'
import { toClassicGroup, toConsumerGroup } from './conversion.ts'
import { type DescribedConsumerGroup, describeConsumerGroup } from './describe.ts'
import { CONSUMER_RULES } from './group.ts'
import { type ConsumerHeartbeat, decideHeartbeat } from './heartbeat.ts'
import type { ConsumerGroup, ConsumerKind, ConsumerRecord, ConsumerWorld, HeartbeatRequest } from './types.ts'

type LeaveRequest = RequestOf<typeof LeaveGroup>

/** A request with the classic protocol. */
export type MemberRequest = Extract<GroupEvent, { readonly type: 'join' | 'sync' | 'heartbeat' | 'leave' }>

interface ClassicDecision extends Decision<ConsumerKind, unknown> {
  /** The answer if the log refuses the records. */
  readonly refused: (errorCode: number) => unknown
}

/** Topics of a regular expression are looked up again at most this often. */
const LOOK_UP_MS = 10_000

export class ConsumerGroups {
  readonly held: HeldGroups<ConsumerKind>
  readonly #world: ConsumerWorld

  constructor(world: ConsumerWorld, memory: MemberMemory) {
    const { topics, settingsOf } = world
    this.held = new HeldGroups({ rules: CONSUMER_RULES, memory, topics, settingsOf, conversion: toClassicGroup })
    this.#world = world
  }

  /** Undefined: there is no such group. */
  describe(groupId: string): DescribedConsumerGroup | undefined {
    const group = this.held.get(groupId)
    return group && describeConsumerGroup(group, this.#world.topics(), this.#world.settingsOf(groupId))
  }

  /**
   * A member joins, stays or leaves.
   * @param converted  the records that give the group the consumer protocol, if it is a classic one
   */
  heartbeat(
    heartbeat: ConsumerHeartbeat,
    at: Instant,
    converted: readonly ConsumerRecord[],
  ): Decision<ConsumerKind, AssignmentResponse> | Refusal {
    const { body } = heartbeat
    if (body.memberEpoch < 0) return this.held.leave(body, answerToLeave(body), at)
    const topicsBytes = namesBytes(body.subscribedTopicNames ?? [])
    // The missed answer took no partition away: a member gets to the next epoch only when it has nothing to give up.
    const owned = body.topicPartitions ?? (heartbeat.mayHaveMissedAnswer ? [] : null)
    const admission = this.held.admit(body, { owned, topicsBytes, converted }, at)
    if ('errorCode' in admission) return admission
    const decision = decideHeartbeat(admission, heartbeat)
    this.held.accepted(admission, decision.records, at)
    return decision
  }

  /**
   * Regular expressions whose topics have to be looked up before a heartbeat is decided: one that is new in the group, or all if there are
   * new topics.
   * @param o.refreshMs  after this time they are looked up in any case, because permissions may have changed
   */
  expressionsToResolve(
    request: HeartbeatRequest,
    { wallTime, refreshMs }: { readonly wallTime: number; readonly refreshMs: number },
  ): readonly string[] {
    const known = this.held.get(request.groupId)?.expressions
    const wanted = request.subscribedTopicRegex ?? this.expressionOf(request)
    const isNew = wanted !== '' && known?.has(wanted) !== true
    const { version } = this.#world.topics()
    const isOld = (each: { version: number; timestampMs: number }) =>
      Math.abs(wallTime - each.timestampMs) >= (each.version === version ? refreshMs : LOOK_UP_MS)
    const old = [...(known ?? [])].filter(([, value]) => isOld(value)).map(([expression]) => expression)
    return isNew ? [wanted, ...old] : old
  }

  /** The regular expression that the member had before this heartbeat; '' if it had none. */
  expressionOf({ groupId, memberId }: HeartbeatRequest): string {
    return this.held.get(groupId)?.members.get(memberId)?.facts.expression ?? ''
  }

  /** The topics that were found last for a regular expression. Undefined: no member of the group has this expression. */
  topicsOfExpression(groupId: string, expression: string): readonly string[] | undefined {
    return this.held.get(groupId)?.expressions.get(expression)?.topicNames
  }

  /** Raises the epoch of the group. Its members give up all partitions, and get them again. */
  rebalance(groupId: string): readonly ConsumerRecord[] {
    const group = this.held.get(groupId)
    if (group === undefined) return []
    const { kind, epoch, metadataHash } = group
    group.revokeAllEpoch = epoch + 1
    return [{ kind, groupId, type: 'epoch', value: { epoch: epoch + 1, metadataHash } }]
  }

  /** The records that give a classic group with members the consumer protocol. A refusal: it stays as it is. */
  convert(group: ClassicGroup): readonly ConsumerRecord[] | Refusal {
    return toConsumerGroup(group, this.#world.topics(), this.#world.settingsOf(group.groupId))
  }

  // ----------------------------------------------------------------------------------------------------------------- the classic protocol

  /** A request with the classic protocol. The group exists. */
  classicRequest(event: MemberRequest, settings: GroupSettings, at: Instant): ClassicDecision {
    const group = this.held.get(event.body.groupId)!
    const situation = this.held.situationOf(group.groupId, at)
    const { topics, areTopicsNew } = situation
    switch (event.type) {
      case 'join': {
        const refused = (errorCode: number) => refusedClassicJoin(event, errorCode)
        const errorCode = this.#judgeClassicJoin(event, settings)
        if (errorCode !== NONE) return { records: [], answer: refused(errorCode), refused }
        const decision = decideClassicJoin(group, event, situation)
        this.#hear(group, event, decision.answer.errorCode!, at)
        return { ...decision, refused }
      }
      case 'sync': {
        const answer = answerClassicSync(group, event.body, topics)
        this.#hear(group, event, answer.errorCode!, at)
        return { records: [], answer, refused: errorCode => ({ errorCode, assignment: Buffer.alloc(0) }) }
      }
      case 'heartbeat': {
        const errorCode = judgeClassicHeartbeat(group, event.body, areTopicsNew ? topics : undefined)
        if (errorCode === NONE) this.held.compared(group.groupId, topics)
        this.#hear(group, event, errorCode, at)
        return { records: [], answer: { errorCode }, refused: code => ({ errorCode: code }) }
      }
      case 'leave':
        return { ...this.#leaveGroup(group, event.body, event.apiVersion, at), refused: errorCode => ({ errorCode, members: [] }) }
    }
  }

  #judgeClassicJoin({ body: { groupId, protocols } }: JoinEvent, settings: GroupSettings): number {
    if (protocols.reduce((sum, { metadata }) => sum + metadata.length, 0) > settings.maxRecordBytes) return MESSAGE_TOO_LARGE
    const { mayUpgrade, mayDowngrade } = this.#world.settingsOf(groupId)
    return mayUpgrade || mayDowngrade ? NONE : INCONSISTENT_GROUP_PROTOCOL
  }

  /** Renews the session of a member with the classic protocol. */
  #hear({ groupId, members }: ConsumerGroup, { type, body: { memberId } }: MemberRequest, errorCode: number, { now }: Instant): void {
    const { classic, rebalanceTimeoutMs } = members.get(memberId)?.facts ?? { classic: null, rebalanceTimeoutMs: 0 }
    if (classic === null || (errorCode !== NONE && errorCode !== REBALANCE_IN_PROGRESS)) return
    const expiresAt = now + classic.sessionTimeoutMs
    this.held.changeSession(groupId, memberId, ({ actsBy }) => {
      if (type === 'join') return { expiresAt, actsBy: now + rebalanceTimeoutMs }
      if (errorCode === REBALANCE_IN_PROGRESS) return { expiresAt, actsBy: Math.min(actsBy, now + rebalanceTimeoutMs) }
      return { expiresAt, actsBy: type === 'sync' ? Number.POSITIVE_INFINITY : actsBy }
    })
  }

  /** Administrators use LeaveGroup too. They name static members by their instance ids alone. */
  #leaveGroup(
    group: ConsumerGroup,
    { memberId, members }: LeaveRequest,
    apiVersion: number,
    at: Instant,
  ): Decision<ConsumerKind, ResponseOf<typeof LeaveGroup>> {
    const left = new Set<string>()
    const answers = (apiVersion < 3 ? [{ memberId, groupInstanceId: null }] : members).map(leaver => {
      const { groupInstanceId } = leaver
      const id = leaver.memberId === '' && groupInstanceId !== null ? (group.instances.get(groupInstanceId) ?? '') : leaver.memberId
      const member = identify(group, { memberId: id, instanceId: groupInstanceId })
      if (!('errorCode' in member)) left.add(member.memberId)
      return { memberId: leaver.memberId, groupInstanceId, errorCode: 'errorCode' in member ? member.errorCode : NONE }
    })
    const records = this.held.remove(group, [...left], at)
    const answer = apiVersion < 3 ? { errorCode: answers[0]!.errorCode, members: [] } : { errorCode: NONE, members: answers }
    return { records, answer }
  }
}
