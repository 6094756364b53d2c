// Confirms that this broker is still the leader, before it sends a response that could make a consumer reset its position. These responses
// are OFFSET_OUT_OF_RANGE, a diverging or unknown epoch, "no record after this time", the latest offset, and committed offsets. The same
// goes for an error that would end a producer's transaction.
//
// Example: broker 1 leads, and its log ends at offset 100. The controller moves the leadership to broker 2, and broker 1 has not heard of
// it yet. A consumer reads up to 120 from broker 2, gets stale metadata, and fetches offset 120 from broker 1. OFFSET_OUT_OF_RANGE would
// trigger auto.offset.reset, and the consumer would skip or repeat records.
//
// A valid lease does not rule this out, because the controller may move a leadership during the lease. So broker 1 first catches up with
// the controller, which confirms its own leadership with a majority. Broker 1 then sees the new epoch and returns NOT_LEADER_OR_FOLLOWER.
// We differ from Kafka, whose old leader sends these responses until it learns of its successor.
import { within } from '../env/env.ts'
import { TIME } from '../limits/budgets.ts'
import { KafkaError, UNSUPPORTED_VERSION } from '../protocol/errors.ts'
import type { LocalReplica } from '../replication/local-replica.ts'
import type { Broker } from './broker.ts'

const WAIT_MS = TIME.leadershipProof.size

/** Confirms leadership for the partitions of one client request, with at most one round trip to the controller. */
export class LeadershipProof {
  readonly #broker: Broker
  #confirmed: Promise<boolean> | undefined

  constructor(broker: Broker) {
    this.#broker = broker
  }

  /** Whether it is certain that no other broker had taken over the partition when the request came. */
  async holdsFor(replica: LocalReplica): Promise<boolean> {
    const { leader, topicId, partition } = replica
    if (leader === undefined || replica.isLeaseOver) return false
    if (leader.followers.size === 0) return true
    const { leaderEpoch } = leader
    this.#confirmed ??= this.#broker.confirmations.next()
    if (!(await this.#confirmed)) return false
    return this.#broker.image.topicsById.get(topicId)?.partitions[partition]?.leaderEpoch === leaderEpoch
  }

  /** The same for a coordinator, which keeps its state in this partition of an internal topic. */
  async holdsForCoordinator(topic: string, partition: number): Promise<boolean> {
    const { image, replicas } = this.#broker
    const topicId = image.topics.get(topic)?.topicId
    const replica = topicId === undefined ? undefined : replicas.replicaOf(topicId, partition)
    return replica !== undefined && (!canBeReplaced(replica) || (await this.holdsFor(replica)))
  }
}

/** False if this leader is the partition's only replica. No other broker can take over then, so leadership needs no confirmation. */
export function canBeReplaced({ leader }: LocalReplica): boolean {
  return leader?.followers.size !== 0
}

/**
 * Confirms with the controller that this broker's metadata is up to date. Only one such request is in flight at a time. Callers that arrive
 * in the meantime share the next request.
 */
export class MetadataConfirmations {
  readonly #broker: Broker
  #last: Promise<unknown> = Promise.resolve()
  #next: Promise<boolean> | undefined

  constructor(broker: Broker) {
    this.#broker = broker
  }

  /** Resolves to true once the metadata image has every change that was committed before this call, or to false on a timeout. */
  next(): Promise<boolean> {
    this.#last = this.#next ??= this.#last.then(() => {
      this.#next = undefined
      return this.#confirm()
    })
    return this.#next
  }

  async #confirm(): Promise<boolean> {
    const { env, controller } = this.#broker
    let isConfirmed = false
    const confirmation = this.#broker.afterApplied(controller.confirmMetadata({ timeoutMs: WAIT_MS })).then(
      () => (isConfirmed = true),
      (error: unknown) => {
        // A controller of an older release does not support this request. In that case, rely on the leadership lease alone.
        if (error instanceof KafkaError) isConfirmed = error.code === UNSUPPORTED_VERSION
        else if (!this.#broker.closing) throw error
      },
    )
    await within(env.clock, WAIT_MS, confirmation)
    return isConfirmed
  }
}
