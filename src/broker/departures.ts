// Brokers that have just gone. It takes some milliseconds until other brokers lead their partitions. An answer that names an old leader
// costs the client its retry backoff (at least 100 ms in every client), so answers about leaders wait for the election.
// A broker that was fenced without warning stays in Metadata for a while, as long as in Kafka. Consumers of librdkafka can hang for minutes
// if their coordinator disappears from the list before they have found the next one (its issues 5456, 5511).
import type { Env, Timer } from '../env/env.ts'
import type { ImageChange, MetadataImage } from '../metadata/image/image.ts'

/** Longest wait for an election. After it, requests are answered from the metadata as they are: there may be no controller. */
const MAX_WAIT_MS = 250
/** Time for which a fenced broker is still listed. Kafka fences a silent broker after 9 s. */
const LISTED_MS = 10_000

export class Departures {
  readonly #env: Env
  readonly #rolesTaken: () => Promise<void>
  /** Brokers whose partitions may still have no new leader. Each timer ends the wait for its broker. */
  readonly #gone = new Map<number, Timer>()
  /** Connections with a waiting request whose successors must wait behind it. */
  readonly #heldUp = new Set<object>()
  #waiting: (() => void)[] = []
  /** The end of each fenced broker's time in the list. */
  readonly #listedUntil = new Map<number, number>()

  /** @param rolesTaken  settles when this broker has become leader and follower of its partitions as the metadata say */
  constructor(env: Env, rolesTaken: () => Promise<void>) {
    this.#env = env
    this.#rolesTaken = rolesTaken
  }

  /** The connection with that broker has ended. */
  lost(brokerId: number, image: MetadataImage): void {
    if (this.#gone.has(brokerId) || !serves(brokerId, image)) return
    this.#gone.set(
      brokerId,
      this.#env.clock.setTimer(MAX_WAIT_MS, () => this.#forget(brokerId)),
    )
  }

  /** There is a new connection with that broker. */
  back(brokerId: number): void {
    this.#forget(brokerId)
  }

  /** Call it after each change of the metadata, when the image and the replicas have applied it. */
  applied(image: MetadataImage, changes: readonly ImageChange[] = []): void {
    for (const change of changes) if (change.type === 'brokerChanged') this.#brokerChanged(change)
    for (const brokerId of this.#gone.keys()) if (!serves(brokerId, image)) void this.#rolesTaken().then(() => this.#forget(brokerId))
  }

  /** A broker that has handed its leaderships over in order to stop leaves the list at once. */
  #brokerChanged({ brokerId, broker, previous }: Extract<ImageChange, { type: 'brokerChanged' }>): void {
    if (broker?.fenced !== true) this.#listedUntil.delete(brokerId)
    else if (previous?.fenced === false && !previous.shuttingDown) this.#listedUntil.set(brokerId, this.#env.clock.now() + LISTED_MS)
  }

  /** Ids of the fenced brokers that Metadata still lists. They lead nothing, and their replicas count as offline. */
  justFenced(): number[] {
    const now = this.#env.clock.now()
    return [...this.#listedUntil].flatMap(([brokerId, until]) => (now < until ? [brokerId] : []))
  }

  /** Settles when the partitions of the lost brokers have new leaders, or after the longest wait. Undefined when no broker is lost. */
  newLeaders(): Promise<void> | undefined {
    return this.#gone.size === 0 ? undefined : new Promise(resolve => this.#waiting.push(resolve))
  }

  /**
   * The same for requests that must stay in order: once a request of a connection waits, later ones wait behind it.
   * @param isNeeded  whether this request depends on a new leader
   */
  newLeadersInOrder(connection: object, isNeeded: () => boolean): Promise<void> | undefined {
    if (this.#gone.size === 0 || !(this.#heldUp.has(connection) || isNeeded())) return undefined
    this.#heldUp.add(connection)
    return this.newLeaders()
  }

  close(): void {
    for (const brokerId of [...this.#gone.keys()]) this.#forget(brokerId)
  }

  #forget(brokerId: number): void {
    this.#gone.get(brokerId)?.cancel()
    if (!this.#gone.delete(brokerId) || this.#gone.size > 0) return
    this.#heldUp.clear()
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

function serves(brokerId: number, { brokers }: MetadataImage): boolean {
  return brokers.get(brokerId)?.fenced === false
}
