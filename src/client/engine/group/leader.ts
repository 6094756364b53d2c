// The work of a member that leads its classic group: it assigns the partitions, and notices when topics get more or fewer of them.

import { decodeSubscription, decodeTopics, encodeAssignment } from '../../../protocol/assignment/blobs.ts'
import * as errors from '../../../protocol/errors.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, type Deadline } from '../cluster/operation.ts'
import type { MemberSubscription } from './assignment.ts'
import { ASSIGNORS, type Assignor, type AssignorName, assignCustom, type CustomAssignor } from './assignors.ts'
import type { GroupCoordinator } from './coordinator.ts'
import { fetchAssignedPartitions } from './described.ts'
import { type JoinedMember, type MemberAssignment, NO_GENERATION } from './membership.ts'

/** After this time the leader assigns partitions without the topics whose metadata has not come. */
const TOPICS_TIMEOUT_MS = 5000

/** The part of the answer to JoinGroup that only the leader gets. */
interface Joined {
  /** Name of the assignor that the group has chosen. */
  readonly protocolName: string
  readonly members: readonly JoinedMember[]
}

export class GroupLeader {
  readonly #coordinator: GroupCoordinator
  readonly #cluster: Cluster
  readonly #assignors: readonly (AssignorName | CustomAssignor)[]
  /** The partition count of each topic at the time of the current assignment; undefined: the topic did not exist. */
  #assignedCounts = new Map<string, number | undefined>()

  constructor(coordinator: GroupCoordinator, assignors: readonly (AssignorName | CustomAssignor)[]) {
    this.#coordinator = coordinator
    this.#cluster = coordinator.cluster
    this.#assignors = assignors
  }

  /**
   * Assigns the partitions of all subscribed topics.
   * @param isOver  true if the result is no longer needed. The assignor is not called then, and nothing is assigned
   * @throws KafkaError INCONSISTENT_GROUP_PROTOCOL if the assignor is unknown or throws
   */
  async assign({ protocolName, members }: Joined, isOver: () => boolean): Promise<readonly MemberAssignment[]> {
    const custom = this.#assignors.find(assignor => typeof assignor !== 'string' && assignor.name === protocolName)
    const assignor: Assignor | undefined = ASSIGNORS[protocolName as AssignorName]
    if (custom === undefined && assignor === undefined)
      throw new errors.KafkaError(
        errors.INCONSISTENT_GROUP_PROTOCOL,
        `the group chose the assignor '${protocolName}', which this consumer does not have`,
      )
    const subscriptions = members.map(member => this.#subscriptionOf(protocolName, member))
    const topics = [...new Set(subscriptions.flatMap(subscription => [...subscription.topics]))]
    await this.#learn(topics)
    if (isOver()) return []
    const counts = new Map(topics.map(topic => [topic, this.#partitionCount(topic)]))
    this.#assignedCounts = counts
    if (typeof custom === 'object') return assignCustom(custom, members)
    const existing = new Map([...counts].filter((entry): entry is [string, number] => entry[1] !== undefined))
    const assignment = assignor.assign(subscriptions, existing)
    return [...assignment].map(([memberId, partitions]) => ({ memberId, assignment: encodeAssignment(partitions) }))
  }

  /**
   * Finds the partition counts of an assignment that an earlier process of this static member made.
   * They are taken from the assignment and not from the metadata, because partitions created in the meantime are not assigned yet.
   * @param isOver  true if the assignment is no longer the current one
   * @returns whether the counts were found
   */
  async recall({ protocolName, members }: Joined, deadline: Deadline, isOver: () => boolean): Promise<boolean> {
    const topics = new Set(members.flatMap(member => [...this.#subscriptionOf(protocolName, member).topics]))
    const [assigned] = await Promise.all([
      this.#coordinator.retrying(deadline, () => fetchAssignedPartitions(this.#coordinator)),
      this.#learn([...topics]),
    ])
    if (isOver() || assigned === undefined) return false
    const counts = new Map([...topics].map((topic): [string, number | undefined] => [topic, undefined]))
    for (const { topic } of assigned) if (counts.has(topic)) counts.set(topic, (counts.get(topic) ?? 0) + 1)
    this.#assignedCounts = counts
    return true
  }

  /** Returns a reason for a rebalance for each topic whose partition count has changed. Each change is returned once. */
  takeChanges(): string[] {
    const reasons: string[] = []
    for (const [topic, count] of this.#assignedCounts) {
      const now = this.#partitionCount(topic)
      if (now === count) continue
      this.#assignedCounts.set(topic, now)
      reasons.push(`topic '${topic}' has ${now ?? 'no'} partitions, not ${count ?? 'none'}`)
    }
    return reasons
  }

  /** Keeps the metadata of the assigned topics up to date. */
  wantTopics(): void {
    for (const topic of this.#assignedCounts.keys()) this.#cluster.want(topic)
  }

  forgetAssignment(): void {
    this.#assignedCounts = new Map()
  }

  #subscriptionOf(protocolName: string, { memberId, groupInstanceId, metadata }: JoinedMember): MemberSubscription {
    try {
      if (protocolName in ASSIGNORS) return { memberId, groupInstanceId, ...decodeSubscription(protocolName, metadata) }
      return { memberId, groupInstanceId, topics: new Set(decodeTopics(metadata)), owned: [], generationId: NO_GENERATION }
    } catch (error) {
      if (!(error instanceof errors.ProtocolError)) throw error
      const fields = { group: this.#coordinator.groupId, memberId, reason: error.message }
      this.#cluster.env.logger.log('warn', 'consumer cannot read the subscription of another member, which gets no partitions', fields)
      return { memberId, groupInstanceId, topics: new Set(), owned: [], generationId: NO_GENERATION }
    }
  }

  /** Waits until the metadata of every topic is known, or the topic is known not to exist. */
  async #learn(topics: readonly string[]): Promise<void> {
    const { metadata } = this.#cluster
    for (const topic of topics) this.#cluster.want(topic)
    const isDecided = (topic: string) => {
      const refused = metadata.topicErrors.get(topic)?.errorCode
      return metadata.topics.has(topic) || (refused !== undefined && refused !== errors.LEADER_NOT_AVAILABLE)
    }
    const goal = `the topics of group '${this.#coordinator.groupId}'`
    await this.#cluster
      .until(() => (topics.every(isDecided) ? true : undefined), { timeoutMs: TOPICS_TIMEOUT_MS, goal })
      .catch(error => void asFailure(error))
  }

  #partitionCount(topic: string): number | undefined {
    return this.#cluster.metadata.topics.get(topic)?.partitions.length
  }
}
