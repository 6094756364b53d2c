// The membership in a share group: heartbeats to its coordinator, whose answers say which partitions to read.
// Facts (KIP-932): the member chooses its id. If the coordinator has forgotten or fenced it, it joins again with epoch 0. Members read the
// same partitions side by side, so none waits for another to give up a partition.
import { type Timer, within } from '../../../env/env.ts'
import { ShareGroupHeartbeat } from '../../../protocol/api/76-share-group-heartbeat.ts'
import { FENCED_MEMBER_EPOCH, KafkaError, NONE, UNKNOWN_MEMBER_ID } from '../../../protocol/errors.ts'
import { type Uuid, uuidFromBytes } from '../../../util/uuid.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { asFailure, mayWorkLater, refusal } from '../cluster/operation.ts'
import { backoffMs, coordinatorIsAway } from '../cluster/retry.ts'
import { GroupCoordinator } from '../group/coordinator.ts'

export interface AssignedTopic {
  readonly topicId: Uuid
  readonly partitions: readonly number[]
}

export interface MembershipPorts {
  assigned(topics: readonly AssignedTopic[]): void
  /** The group does not take the member. Heartbeats go on, in case that changes. */
  refused(error: Error): void
}

const JOINS = 0
const LEAVES = -1

export class ShareMembership {
  readonly memberId: Uuid
  readonly #cluster: Cluster
  readonly #coordinator: GroupCoordinator
  readonly #ports: MembershipPorts
  #topics: readonly string[]
  /** The topics that the coordinator knows of. */
  #sentTopics: readonly string[] | undefined
  #epoch = JOINS
  #isOver = false
  #endPause: () => void = () => undefined
  readonly #living: Promise<void>

  /** Joins the group. */
  constructor(cluster: Cluster, o: { readonly groupId: string; readonly topics: readonly string[] }, ports: MembershipPorts) {
    this.memberId = uuidFromBytes(cluster.env.random.bytes(16))
    this.#cluster = cluster
    this.#coordinator = new GroupCoordinator(cluster, o.groupId)
    this.#topics = o.topics
    this.#ports = ports
    this.#living = this.#live()
  }

  subscribe(topics: readonly string[]): void {
    this.#topics = topics
    this.#endPause()
  }

  async leave(timeoutMs: number): Promise<void> {
    this.#isOver = true
    this.#endPause()
    await within(this.#cluster.env.clock, timeoutMs, this.#living)
    if (this.#epoch === JOINS) return
    // The coordinator notices by itself, later, that the member is gone.
    await this.#send(LEAVES, null, timeoutMs).catch(asFailure)
  }

  async #live(): Promise<void> {
    const { options, env } = this.#cluster
    for (let failures = 0; !this.#isOver;) {
      let waitMs: number
      try {
        waitMs = await this.#beat()
        failures = 0
      } catch (thrown) {
        const error = asFailure(thrown)
        if (!(error instanceof KafkaError) || coordinatorIsAway(error.code)) this.#coordinator.forget()
        if (!mayWorkLater(error) && !this.#isOver) this.#ports.refused(error)
        waitMs = backoffMs(options.backoff, ++failures, env.random.fraction())
      }
      if (!this.#isOver) await this.#pause(waitMs)
    }
  }

  /** @returns the time until the next heartbeat */
  async #beat(): Promise<number> {
    const topics = this.#topics
    const isKnown = this.#epoch !== JOINS && topics === this.#sentTopics
    const answer = await this.#send(this.#epoch, isKnown ? null : topics)
    if (answer.errorCode === UNKNOWN_MEMBER_ID || answer.errorCode === FENCED_MEMBER_EPOCH) {
      this.#epoch = JOINS
      return 0
    }
    if (answer.errorCode !== NONE) throw refusal(answer.errorCode, `share group '${this.#coordinator.groupId}'`, answer.errorMessage)
    this.#epoch = answer.memberEpoch
    this.#sentTopics = topics
    if (answer.assignment !== null) this.#ports.assigned(answer.assignment.topicPartitions)
    return topics === this.#topics ? answer.heartbeatIntervalMs : 0
  }

  #send(memberEpoch: number, topics: readonly string[] | null, timeoutMs = this.#cluster.options.requestTimeoutMs) {
    const { memberId } = this
    const { groupId } = this.#coordinator
    const subscribedTopicNames = topics && [...topics]
    return this.#coordinator.request(
      ShareGroupHeartbeat,
      { groupId, memberId, memberEpoch, rackId: null, subscribedTopicNames },
      { timeoutMs },
    )
  }

  #pause(waitMs: number): Promise<void> {
    return new Promise(resolve => {
      const end = () => {
        timer.cancel()
        resolve()
      }
      const timer: Timer = this.#cluster.env.clock.setTimer(waitMs, end)
      this.#endPause = end
    })
  }
}
