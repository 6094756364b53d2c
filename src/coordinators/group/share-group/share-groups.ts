// The requests to the share groups of one partition of __consumer_offsets. A core: no I/O, no clock. Facts: KIP-932; Kafka's
// GroupMetadataManager.
import type { ShareGroupDescribe } from '../../../protocol/api/77-share-group-describe.ts'
import { GROUP_ID_NOT_FOUND, NONE } from '../../../protocol/errors.ts'
import type { ResponseOf } from '../../../protocol/schema.ts'
import type { Instant } from '../../runtime/shard.ts'
import { type AssignmentResponse, answerToLeave, describePartitions } from '../assigned/answers.ts'
import { emptyGroup, namesBytes, stateOf } from '../assigned/group.ts'
import { type Decision, HeldGroups } from '../assigned/held-groups.ts'
import type { AssignedSettings, Refusal, Topics } from '../assigned/types.ts'
import type { MemberMemory } from '../member-memory.ts'
import { SHARE_RULES, type ShareGroupRecord, type ShareKind, type StartedTopics } from './group.ts'
import { decideShareHeartbeat, type ShareHeartbeat } from './heartbeat.ts'

export type DescribedShareGroup = ResponseOf<typeof ShareGroupDescribe>['groups'][number]

/** The parts of the cluster on which share groups depend. */
export interface ShareWorld {
  readonly topics: () => Topics
  readonly shareSettingsOf: (groupId: string) => AssignedSettings
}

const ASSIGNOR = 'simple'

export class ShareGroups {
  readonly held: HeldGroups<ShareKind>
  readonly #world: ShareWorld

  constructor(world: ShareWorld, memory: MemberMemory) {
    this.held = new HeldGroups({ rules: SHARE_RULES, memory, topics: world.topics, settingsOf: world.shareSettingsOf })
    this.#world = world
  }

  /** A member joins, stays or leaves. */
  heartbeat(heartbeat: ShareHeartbeat, at: Instant): Decision<ShareKind, AssignmentResponse> | Refusal {
    const { body } = heartbeat
    if (body.memberEpoch < 0) {
      // For a member that leaves, Kafka does not name the kind of the group.
      if (this.held.get(body.groupId) === undefined)
        return { errorCode: GROUP_ID_NOT_FOUND, errorMessage: `Group ${body.groupId} not found.` }
      return this.held.leave(body, answerToLeave(body), at)
    }
    const admission = this.held.admit(body, { owned: null, topicsBytes: namesBytes(body.subscribedTopicNames ?? []) }, at)
    if ('errorCode' in admission) return admission
    const decision = decideShareHeartbeat(admission, heartbeat)
    this.held.accepted(admission, decision.records, at)
    return decision
  }

  /**
   * An administrator sets or deletes offsets of the group.
   * @param change  the started topics afterwards
   * @returns undefined if the group has members
   */
  restart(groupId: string, change: (before: StartedTopics) => StartedTopics): ShareGroupRecord[] | undefined {
    const { kind, members, epoch, started } = this.held.get(groupId) ?? emptyGroup(SHARE_RULES, groupId)
    if (members.size > 0) return undefined
    return [
      { kind, groupId, type: 'epoch', value: { epoch: epoch + 1, metadataHash: 0n } },
      { kind, groupId, type: 'topics', value: change(started) },
    ]
  }

  /** Undefined: there is no such group. */
  describe(groupId: string): DescribedShareGroup | undefined {
    const group = this.held.get(groupId)
    if (group === undefined) return undefined
    const topics = this.#world.topics()
    return {
      errorCode: NONE,
      errorMessage: null,
      groupId,
      groupState: stateOf(SHARE_RULES, group),
      groupEpoch: group.epoch,
      assignmentEpoch: group.targetEpoch,
      assignorName: ASSIGNOR,
      members: [...group.members.values()].map(({ memberId, facts: { topicNames, ...client }, current }) => ({
        memberId,
        ...client,
        subscribedTopicNames: topicNames,
        memberEpoch: current.memberEpoch,
        assignment: { topicPartitions: describePartitions(current.assigned, topics) },
      })),
    }
  }
}
