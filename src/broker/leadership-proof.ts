// Some responses can cost a client its position: OFFSET_OUT_OF_RANGE, a diverging or unknown epoch, "no record after this time", the latest
// offset, and committed offsets. A leader that has been replaced must not give them, because its successor may have newer records. The
// lease is not enough: the controller may move a leadership while the lease lasts. So the broker asks the controller,
// which asks its majority.
// We differ from Kafka, whose leader gives these responses until it learns of its successor.
import { within } from '../env/env.ts'
import { TIME } from '../limits/budgets.ts'
import { KafkaError, UNSUPPORTED_VERSION } from '../protocol/errors.ts'
import type { LocalReplica } from '../replication/local-replica.ts'
import type { Broker } from './broker.ts'

const WAIT_MS = TIME.leadershipProof.size

/** Belongs to one request, and asks the controller at most once. */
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
}

/** False if this is the only replica, so that its latest offset needs no proof. */
export function canBeReplaced({ leader }: LocalReplica): boolean {
  return leader?.followers.size !== 0
}

/** The questions of one broker to the controller. One is under way at a time, and all requests that come meanwhile share the next one. */
export class Confirmations {
  readonly #broker: Broker
  #last: Promise<unknown> = Promise.resolve()
  #next: Promise<boolean> | undefined

  constructor(broker: Broker) {
    this.#broker = broker
  }

  /** Settles with true when the image has every change that was committed before this call, and with false if that takes too long. */
  next(): Promise<boolean> {
    this.#last = this.#next ??= this.#last.then(() => {
      this.#next = undefined
      return this.#ask()
    })
    return this.#next
  }

  async #ask(): Promise<boolean> {
    const { env, controller } = this.#broker
    let isConfirmed = false
    const asked = this.#broker.agreed(controller.confirmMetadata({ timeoutMs: WAIT_MS })).then(
      () => (isConfirmed = true),
      (error: unknown) => {
        // Under a controller of an older release the lease has to do.
        if (error instanceof KafkaError) isConfirmed = error.code === UNSUPPORTED_VERSION
        else if (!this.#broker.closing) throw error
      },
    )
    await within(env.clock, WAIT_MS, asked)
    return isConfirmed
  }
}
