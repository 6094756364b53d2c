// Takes records of a share group: it is a member of the group, and has a session with each leader of its partitions (share-group/).
//
// Promise: few records wait here, so that other members get their part: as many as the program takes in half a second, and none if calls
// are slow. A record that was locked for nothing counts as delivered, and the brokers drop it after some deliveries.
import { type Timer, within } from '../../env/env.ts'
import type { Cluster } from './cluster/cluster.ts'
import { Turns } from './reading/turns.ts'
import { ACCEPT, REJECT, RELEASE } from './share-group/acquired.ts'
import { BrokerSession, type Delivery, type SharedPartition } from './share-group/broker-session.ts'
import { type AssignedTopic, ShareMembership } from './share-group/membership.ts'

export interface ShareReaderOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  /** Number of loops that call `next`. */
  readonly concurrency: number
}

const ACKNOWLEDGEMENTS = { accept: ACCEPT, release: RELEASE, reject: REJECT } as const
/** How often sessions look for locks to renew, and topics are asked for. */
const TICK_MS = 500
const MOST_WAITING = 500
/** How long a broker may hold a fetch back while it has no records. */
const IDLE_WAIT_MS = 500
/** The same while other brokers wait for their turn. */
const TURN_MS = 100

export class ShareReader {
  readonly turns: Turns
  readonly #cluster: Cluster
  readonly #options: ShareReaderOptions
  readonly #onFailure: (error: Error) => void
  readonly #membership: ShareMembership
  /** By node id. */
  readonly #sessions = new Map<number, BrokerSession>()
  #topics: readonly string[]
  #assigned: readonly AssignedTopic[] = []
  #targets: ReadonlyMap<number, readonly SharedPartition[]> = new Map()
  /** Locked records that the program has not got yet. */
  readonly #waiting: Delivery[] = []
  /** How many records may wait while all calls are busy. */
  #mostWaiting = 0
  /** Number of records that the program got since the last tick. */
  #takenCount = 0
  /** Number of loops that wait for a record. */
  #idleCount = 0
  /** How many records each broker is asked for at the moment. */
  readonly #asked = new Map<number, number>()
  /** The brokers that have answered since a record came. */
  readonly #answered = new Set<number>()
  #isOver = false
  #wakers: (() => void)[] = []
  #timer: Timer | undefined
  #offChange: (() => void) | undefined

  /**
   * Joins the group.
   * @param onFailure  called with an error that does not pass by itself
   */
  constructor(cluster: Cluster, options: ShareReaderOptions, onFailure: (error: Error) => void) {
    this.turns = new Turns(cluster.env.clock)
    this.#cluster = cluster
    this.#options = options
    this.#onFailure = onFailure
    this.#topics = options.topics
    this.#membership = new ShareMembership(cluster, options, {
      assigned: topics => {
        this.#assigned = topics
        this.#place()
      },
      refused: error => this.#refused(error),
    })
  }

  subscribe(topics: readonly string[]): void {
    this.#topics = topics
    this.#membership.subscribe(topics)
  }

  /** Begins to follow the leaders and to renew locks. `leave` must follow. */
  start(): void {
    this.#offChange = this.#cluster.onChange(() => this.#place())
    this.#tick()
  }

  /** Waits for a record, which stays locked until `settle`. Returns undefined after `end`. */
  async next(): Promise<Delivery | undefined> {
    while (!this.#isOver) {
      const next = this.#waiting.shift()
      if (next === undefined) {
        this.#idleCount++
        this.#drive()
        await new Promise<void>(resolve => void this.#wakers.push(resolve))
        this.#idleCount--
        continue
      }
      this.#drive()
      if (!next.session.holds(next)) continue
      this.#takenCount++
      return next
    }
    return undefined
  }

  /** @param outcome  'release': the group delivers the record again. 'reject': it has failed for good */
  settle(delivery: Delivery, outcome: keyof typeof ACKNOWLEDGEMENTS): void {
    delivery.session.settle(delivery, ACKNOWLEDGEMENTS[outcome])
  }

  /** Waits for this long, or until `end`. Returns false after `end`. */
  async pause(waitMs: number): Promise<boolean> {
    const { clock } = this.#cluster.env
    for (const endsAtMs = clock.now() + waitMs; !this.#isOver && clock.now() < endsAtMs;)
      await within(clock, endsAtMs - clock.now(), new Promise<void>(resolve => void this.#wakers.push(resolve)))
    return !this.#isOver
  }

  /** Gives out no more records. Those that wait are released at once, because a call under way may take long. */
  end(): void {
    this.#isOver = true
    for (const delivery of this.#waiting.splice(0)) this.settle(delivery, 'release')
    this.#wake()
  }

  /** Sends the last acknowledgements, and leaves the group. */
  async leave(): Promise<void> {
    const { clock } = this.#cluster.env
    const { requestTimeoutMs } = this.#cluster.options
    this.#offChange?.()
    this.#timer?.cancel()
    await within(clock, requestTimeoutMs, Promise.all([...this.#sessions.values()].map(session => session.close())))
    await this.#membership.leave(requestTimeoutMs)
  }

  /** After the end, errors only say that the client is closed. */
  #refused(error: Error): void {
    if (!this.#isOver) this.#onFailure(error)
  }

  #wake(): void {
    const wakers = this.#wakers
    this.#wakers = []
    for (const wake of wakers) wake()
  }

  // ------------------------------------------------------------------------------------------------------------------------------ reading

  /**
   * The brokers together are asked for no more records than the program can use soon. With few calls at the same time, that is one broker
   * after another.
   */
  #maxRecordsAt(nodeId: number): number {
    if (this.#isOver) return 0
    const wanted = this.#idleCount + this.#mostWaiting
    let missing = wanted - this.#waiting.length
    // Not for a few records, because each fetch takes some time.
    if (missing < wanted / 2) return 0
    for (const [id, count] of this.#asked) if (id !== nodeId) missing -= count
    return Math.max(0, Math.min(missing, Math.ceil(wanted / Math.max(1, this.#targets.size))))
  }

  /** When this broker has answered, the others come before it, and the next one first. */
  #asks(nodeId: number, count: number): void {
    this.#asked.delete(nodeId)
    if (count > 0) {
      this.#asked.set(nodeId, count)
      return
    }
    this.#answered.add(nodeId)
    const sessions = [...this.#sessions]
    const next = sessions.findIndex(([id]) => id === nodeId) + 1
    for (const [id, session] of [...sessions.slice(next), ...sessions.slice(0, next)]) if (id !== nodeId) session.drive()
  }

  /** If the brokers are asked one after another, each is first asked whether it has something. */
  #waitMsAt(nodeId: number): number {
    if (this.#idleCount + this.#mostWaiting >= this.#targets.size) return IDLE_WAIT_MS
    return this.#answered.has(nodeId) ? TURN_MS : 0
  }

  #tick(): void {
    for (const topic of this.#topics) this.#cluster.want(topic)
    this.#mostWaiting = this.#takenCount > this.#options.concurrency ? Math.min(MOST_WAITING, this.#takenCount) : 0
    this.#takenCount = 0
    this.#drive()
    this.#timer = this.#cluster.env.clock.setTimer(TICK_MS, () => this.#tick())
  }

  #drive(): void {
    for (const session of this.#sessions.values()) session.drive()
  }

  /** Finds the leaders of the assigned partitions. */
  #place(): void {
    const { metadata } = this.#cluster
    const targets = new Map<number, SharedPartition[]>()
    for (const { topicId, partitions } of this.#assigned) {
      const [topic, known] = [...metadata.topics].find(([, each]) => each.topicId === topicId) ?? []
      if (topic === undefined) continue
      for (const partition of partitions) {
        const leaderId = known?.partitions[partition]?.leaderId ?? -1
        if (leaderId < 0) continue
        const led = targets.get(leaderId)
        const target = { topicId, topic, partition }
        if (led === undefined) targets.set(leaderId, [target])
        else led.push(target)
      }
    }
    this.#targets = targets
    for (const nodeId of targets.keys()) if (!this.#sessions.has(nodeId)) this.#sessions.set(nodeId, this.#open(nodeId))
    this.#drive()
  }

  #open(nodeId: number): BrokerSession {
    return new BrokerSession(nodeId, {
      cluster: this.#cluster,
      groupId: this.#options.groupId,
      memberId: this.#membership.memberId,
      targetsAt: id => this.#targets.get(id) ?? [],
      maxRecordsAt: id => this.#maxRecordsAt(id),
      asks: (id, count) => this.#asks(id, count),
      waitMsAt: id => this.#waitMsAt(id),
      take: deliveries => {
        if (deliveries.length === 0) return
        if (this.#isOver) {
          for (const delivery of deliveries) this.settle(delivery, 'release')
          return
        }
        this.#answered.clear()
        this.#waiting.push(...deliveries)
        const { topic, partition } = deliveries[0]!.target
        const event = { groupId: this.#options.groupId, topic, partition, recordCount: deliveries.length }
        this.#cluster.observation.publish('ottla.consumer.received', () => event)
        this.#wake()
      },
      refused: error => this.#refused(error),
    })
  }
}
