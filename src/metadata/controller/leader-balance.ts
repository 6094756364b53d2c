// Times at which the active controller returns leaderships to preferred replicas (auto.leader.rebalance.enable): every
// leader.imbalance.check.interval.seconds as in Kafka, and shortly after a preferred replica is in sync again. Otherwise two of three
// brokers would serve everything for minutes after a restart. src/metadata/decide/elections.ts chooses the partitions.
import type { Env, Timer } from '../../env/env.ts'
import { isUnbalanced } from '../decide/elections.ts'
import { isPreferable } from '../decide/partitions.ts'
import { type ImageChange, isDemoted, type MetadataImage } from '../image/image.ts'

/** Delay after the first replica is in sync again. Others follow meanwhile, and one decision moves them all. */
const SETTLE_MS = 1500

export interface LeaderBalanceOptions {
  readonly intervalMs: number
  /** True: as in Kafka, a replica that is in sync again waits for the end of the interval. */
  readonly isOnlyPeriodic?: boolean
  /** Moves leaderships. Settles with true when there are more to move, and never rejects. */
  readonly balance: () => Promise<boolean>
}

/** Lives as long as the controller is active. */
export class LeaderBalance {
  readonly #env: Env
  readonly #o: LeaderBalanceOptions
  #timer: Timer | undefined
  #isSoon = false
  #closed = false

  /** @param image  the metadata at the moment of activation */
  constructor(env: Env, options: LeaderBalanceOptions, image: MetadataImage) {
    this.#env = env
    this.#o = options
    const preferable = isPreferable(image)
    const found = [...image.topics.values()].some(({ partitions }) => partitions.some(partition => isUnbalanced(partition, preferable)))
    this.#arm(found && options.isOnlyPeriodic !== true)
  }

  applied(changes: readonly ImageChange[], image: MetadataImage): void {
    if (this.#isSoon || this.#o.isOnlyPeriodic === true) return
    const preferable = isPreferable(image)
    const unbalances = (change: ImageChange) =>
      change.type === 'partitionChanged'
        ? isUnbalanced(change.partition, preferable)
        : change.type === 'brokerChanged' && isDemoted(change.previous) && !isDemoted(change.broker)
    if (changes.some(unbalances)) this.#arm(true)
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #arm(isSoon: boolean): void {
    if (this.#closed) return
    this.#timer?.cancel()
    this.#isSoon = isSoon
    this.#timer = this.#env.clock.setTimer(isSoon ? SETTLE_MS : this.#o.intervalMs, () => {
      // A replica that is in sync from now on may be too late for this decision, and starts the timer again.
      this.#isSoon = false
      this.#o.balance().then(isMore => this.#arm(isMore || this.#isSoon))
    })
  }
}
