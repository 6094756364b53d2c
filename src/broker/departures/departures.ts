// Tracks brokers that have just died or disconnected, so that clients fail over quickly.
// - Electing new leaders takes a few milliseconds, but a response with the old leader costs the client its retry backoff (100 ms or more).
//   So responses that name leaders wait for the election.
// - A client may notice a dead broker before this broker does. So leaders are pinged before a response names them (leader-checks.ts).
// - A broker that was fenced stays in Metadata for ten more seconds. librdkafka's consumers and transactions can hang for minutes if their
//   coordinator disappears from the list before they have found the next one (librdkafka issues 5456 and 5511).
import type { Env, Timer } from '../../env/env.ts'
import type { ImageChange, MetadataImage } from '../../metadata/image/image.ts'
import type { Peers } from '../../net/rpc/peers.ts'
import type { ClientSession } from '../session.ts'
import { type Event, newLeaderChecks, PING_TIMEOUT_MS, step } from './leader-checks.ts'

/** Maximum wait for a leader election, since the controller may be down too. After it, responses use the current metadata. */
const MAX_WAIT_MS = 250
/**
 * Maximum wait for a leader election if the old leader's process is known to have exited. It is longer, because naming that leader is
 * useless, and a new controller may have to be elected first.
 */
const MAX_WAIT_ENDED_MS = 1000
/** Time for which a fenced broker is still listed. Kafka fences a silent broker after 9 s. */
const LISTED_MS = 10_000

export interface DeparturesOptions {
  readonly nodeId: number
  readonly image: () => MetadataImage
  /** Resolves when this broker's replicas have become leaders or followers according to the current metadata. */
  readonly rolesTaken: () => Promise<void>
  /** Pings other brokers. If undefined, responses name leaders without checking that they are alive. */
  readonly prober: Pick<Peers, 'probe'> | undefined
}

export class Departures {
  readonly #env: Env
  readonly #o: DeparturesOptions
  readonly #checks = newLeaderChecks<() => void>()
  /** Brokers whose process has exited but that are not fenced yet. The set prevents a second election wait for the same exit. */
  readonly #ended = new Set<number>()
  /** Dead or disconnected brokers whose partitions may still need new leaders. Each timer limits how long responses wait for that. */
  readonly #gone = new Map<number, Timer>()
  /** Connections that have a request waiting for an election. Their later requests must wait too, to stay in order. */
  readonly #heldUp = new Set<object>()
  #waiting: (() => void)[] = []
  /** The time at which the last wait for an election ended. */
  #electedAt = Number.NEGATIVE_INFINITY
  #isClosed = false
  /** For each recently fenced broker, the time until which Metadata still lists it, and whether it did a controlled shutdown. */
  readonly #listed = new Map<number, { readonly untilMs: number; readonly hasStopped: boolean }>()

  constructor(env: Env, options: DeparturesOptions) {
    this.#env = env
    this.#o = options
  }

  /** Call it when the connection to a broker has closed. */
  hungUp(brokerId: number): void {
    if (!this.#gone.has(brokerId)) this.#awaitElection(brokerId, MAX_WAIT_MS)
  }

  /** Call it when a broker's port refuses connections, which means that its process has exited. */
  ended(brokerId: number): void {
    if (this.#ended.has(brokerId) || !serves(brokerId, this.#o.image())) return
    this.#ended.add(brokerId)
    this.#awaitElection(brokerId, MAX_WAIT_ENDED_MS)
  }

  #awaitElection(brokerId: number, maxMs: number): void {
    if (this.#isClosed || !serves(brokerId, this.#o.image())) return
    this.#gone.get(brokerId)?.cancel()
    this.#gone.set(
      brokerId,
      this.#env.clock.setTimer(maxMs, () => this.#forget(brokerId)),
    )
  }

  /** Call it when a connection to a broker has been established. */
  back(brokerId: number): void {
    this.#ended.delete(brokerId)
    this.#check({ type: 'connected', brokerId })
    this.#forget(brokerId)
  }

  /** Call it after each change of the metadata, when the image and the replicas have applied it. */
  applied(changes: readonly ImageChange[]): void {
    const image = this.#o.image()
    for (const change of changes) if (change.type === 'brokerChanged') this.#brokerChanged(change)
    for (const brokerId of this.#gone.keys()) if (!serves(brokerId, image)) void this.#o.rolesTaken().then(() => this.#forget(brokerId))
  }

  /** Keeps a newly fenced broker listed in Metadata for a while. */
  #brokerChanged({ brokerId, broker, previous }: Extract<ImageChange, { type: 'brokerChanged' }>): void {
    if (broker?.fenced !== false) this.#ended.delete(brokerId)
    if (broker?.fenced !== true) this.#listed.delete(brokerId)
    else if (previous?.fenced === false)
      this.#listed.set(brokerId, { untilMs: this.#env.clock.now() + LISTED_MS, hasStopped: previous.shuttingDown })
  }

  /**
   * Ids of the fenced brokers that Metadata still lists. They lead nothing, and their replicas count as offline.
   * @param o.withStopped  also those that did a controlled shutdown
   */
  justFenced(o: { readonly withStopped: boolean }): number[] {
    const now = this.#env.clock.now()
    return [...this.#listed].flatMap(([brokerId, { untilMs, hasStopped }]) =>
      now < untilMs && (o.withStopped || !hasStopped) ? [brokerId] : [],
    )
  }

  /**
   * Composes a response that names leaders. If one of them turns out to be dead, the response is composed again after the election.
   * @param leadersOf  ids of the leaders in a response; -1 stands for none
   */
  async withLiveLeaders<T>(
    session: Pick<ClientSession, 'leadersCheckedAt'>,
    compose: () => T | Promise<T>,
    leadersOf: (response: T) => Iterable<number>,
  ): Promise<T> {
    await this.newLeaders()
    const response = await compose()
    if (this.#o.prober === undefined) return response
    const leaderIds = [...new Set(leadersOf(response))].filter(id => id >= 0 && id !== this.#o.nodeId)
    if (leaderIds.length === 0) return response
    const checkedAt = (session.leadersCheckedAt ??= new Map())
    await new Promise<void>(waiter => this.#check({ type: 'requested', waiter, leaderIds, checkedAt }))
    if (leaderIds.every(id => !this.#gone.has(id) && serves(id, this.#o.image()))) return response
    await this.newLeaders()
    return compose()
  }

  #check(event: Event<() => void>): void {
    for (const effect of step(this.#checks, event, this.#env.clock.now())) {
      if (effect.type === 'respond') effect.waiter()
      else void this.#ping(effect.brokerId)
    }
  }

  async #ping(brokerId: number): Promise<void> {
    const found = await this.#o.prober!.probe(brokerId, PING_TIMEOUT_MS)
    // A refused connection means that the broker has exited. This may be the first sign of it, since brokers are not always connected.
    if (found === 'refused') this.ended(brokerId)
    this.#check({ type: 'pingEnded', brokerId, hasResponded: typeof found === 'object' })
  }

  /**
   * Resolves when the partitions of dead or disconnected brokers have new leaders, or on a timeout. Undefined if there is no need to wait.
   * @param isNeeded  whether this request depends on a new leader. It is called only while an election is awaited
   */
  newLeaders(isNeeded?: () => boolean): Promise<void> | undefined {
    return this.#gone.size === 0 || isNeeded?.() === false ? undefined : new Promise(resolve => this.#waiting.push(resolve))
  }

  /** Like `newLeaders`, but also defined if an election has ended since that time, so that a request that failed is worth repeating. */
  newLeadersSince(time: number): Promise<void> | undefined {
    return this.newLeaders() ?? (this.#electedAt >= time ? Promise.resolve() : undefined)
  }

  /** Like `newLeaders`, but keeps the order: once one request of a connection waits, its later requests wait too. */
  newLeadersInOrder(connection: object, isNeeded: () => boolean): Promise<void> | undefined {
    if (this.#gone.size === 0 || !(this.#heldUp.has(connection) || isNeeded())) return undefined
    this.#heldUp.add(connection)
    return this.newLeaders()
  }

  close(): void {
    this.#isClosed = true
    for (const brokerId of [...this.#gone.keys()]) this.#forget(brokerId)
  }

  #forget(brokerId: number): void {
    this.#gone.get(brokerId)?.cancel()
    if (!this.#gone.delete(brokerId) || this.#gone.size > 0) return
    this.#electedAt = this.#env.clock.now()
    this.#heldUp.clear()
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

function serves(brokerId: number, { brokers }: MetadataImage): boolean {
  return brokers.get(brokerId)?.fenced === false
}
