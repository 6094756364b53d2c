// `run` of a share consumer: joins the group, gives records to the program's function, and leaves the group at the end.
//
// Promises:
// - A record is accepted only when its call has ended well. Otherwise the group delivers it again.
// - Records stay locked for this member while the program works on them, however long that takes.
// - Few records wait here, so that other members get their part: as many as the program takes in half a second, and none if calls are slow.
//   A record that was locked for nothing counts as delivered, and the brokers drop it after some deliveries.
import { type Timer, within } from '../../env/env.ts'
import type { Cluster } from '../engine/cluster/cluster.ts'
import { OwnCalls } from '../engine/reading/own-calls.ts'
import { Turns } from '../engine/reading/turns.ts'
import { ACCEPT, REJECT, RELEASE, type SharedRecord } from '../engine/share-group/acquired.ts'
import { BrokerSession, type Delivery, type SharedPartition } from '../engine/share-group/broker-session.ts'
import { type AssignedTopic, ShareMembership } from '../engine/share-group/membership.ts'
import type { Producer } from '../producer/producer.ts'
import { abandonLetters } from '../run/dead-letters.ts'
import { type Processing, processRecords } from '../run/processing.ts'
import type { RunOptions, RunSettings } from '../run/run.ts'
import { onAbort } from '../signal.ts'

/** Options of `run()` of a share consumer. */
export interface ShareRunOptions<R = SharedRecord>
  extends Pick<RunSettings<R>, 'concurrency' | 'retries' | 'retryBackoffMs' | 'retryBackoffMaxMs' | 'deadLetterTopic' | 'signal'> {
  /** Processes one record. The group delivers it again if the process ends before the call does. */
  readonly each: (record: R) => unknown
  /** Converts each record first, such as `orders.decode` of a typed topic. Default: records have bytes. */
  readonly decode?: (record: SharedRecord) => R
  /**
   * Called with a record that failed after all retries, or that cannot be decoded. If it returns, the group does not deliver the record
   * again, and puts it into the dead letter topic of the group, if there is one; if it throws, the run ends with that error. Default: the
   * run ends with the error of the record, unless there is a `deadLetterTopic`.
   */
  readonly onError?: (error: Error, record: SharedRecord) => unknown
}

export interface ShareRunPorts {
  readonly groupId: string
  readonly topics: readonly string[]
  readonly openProducer: () => Producer
}

/** How often sessions look for locks to renew, and topics are asked for. */
const TICK_MS = 500
const MOST_WAITING = 500
/** How long a broker may hold a fetch back while it has no records. */
const IDLE_WAIT_MS = 500
/** The same while other brokers wait for their turn. */
const TURN_MS = 100

export class ShareRun<R> {
  readonly #cluster: Cluster
  readonly #ports: ShareRunPorts
  readonly #concurrency: number
  readonly #processing: Processing<R>
  readonly #ownCalls: OwnCalls
  readonly #turns: Turns
  readonly #membership: ShareMembership
  /** By node id. */
  readonly #sessions = new Map<number, BrokerSession>()
  #topics: readonly string[]
  #assigned: readonly AssignedTopic[] = []
  #targets: ReadonlyMap<number, readonly SharedPartition[]> = new Map()
  /** Locked records that the program has not got yet. */
  readonly #waiting: Delivery[] = []
  /** Records that `onError` has given up. */
  readonly #rejected = new WeakSet<SharedRecord>()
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
  #failure: { readonly error: unknown } | undefined
  #wakers: (() => void)[] = []
  #producer: Producer | undefined
  #timer: Timer | undefined

  constructor(cluster: Cluster, options: ShareRunOptions<R>, ports: ShareRunPorts) {
    const { random, clock, logger } = cluster.env
    this.#cluster = cluster
    this.#ports = ports
    this.#topics = ports.topics
    this.#concurrency = options.concurrency ?? 1
    this.#ownCalls = new OwnCalls(random)
    this.#turns = new Turns(clock)
    this.#processing = {
      // The records are those that this class gives to `processRecords`.
      options: { ...options, ...this.#rejecting(options) } as RunOptions<R>,
      random,
      logger,
      observation: cluster.observation,
      groupId: ports.groupId,
      pause: (_, waitMs) => this.#pause(waitMs),
      producer: () => (this.#producer ??= ports.openProducer()),
    }
    this.#membership = new ShareMembership(cluster, ports, {
      assigned: topics => {
        this.#assigned = topics
        this.#place()
      },
      refused: error => this.#refused(error),
    })
  }

  /** Whether the present call comes from the program's function, or from one that it awaits. */
  get isCaller(): boolean {
    return this.#ownCalls.isPresent
  }

  subscribe(topics: readonly string[]): void {
    this.#topics = topics
    this.#membership.subscribe(topics)
  }

  /** Resolves when the run is over and the member has left the group. Rejects with the error that ended the run. */
  async done(): Promise<void> {
    const { signal } = this.#processing.options
    const forget = signal == null ? undefined : onAbort(signal, () => this.end())
    if (signal?.aborted === true) this.end()
    const ignore = this.#cluster.onChange(() => this.#place())
    this.#tick()
    try {
      await Promise.all(Array.from({ length: this.#concurrency }, () => this.#work()))
    } finally {
      forget?.()
      ignore()
      this.#timer?.cancel()
      await this.#leave()
    }
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Calls under way go on to their end. */
  end(): void {
    this.#isOver = true
    // A call under way may take long.
    for (const delivery of this.#waiting.splice(0)) delivery.session.settle(delivery, RELEASE)
    this.#wake()
  }

  /** The time for closing is over. Copies for the dead-letter topic are not waited for, and their records come again. */
  abandon(): void {
    abandonLetters(this.#producer)
  }

  /** After the end, errors only say that the client is closed. */
  #refused(error: Error): void {
    if (!this.#isOver) this.#fail(error)
  }

  #fail(error: unknown): void {
    this.#failure ??= { error }
    this.end()
  }

  async #leave(): Promise<void> {
    const { clock } = this.#cluster.env
    const { requestTimeoutMs } = this.#cluster.options
    await within(clock, requestTimeoutMs, Promise.all([...this.#sessions.values()].map(session => session.close())))
    await this.#membership.leave(requestTimeoutMs)
    await this.#producer?.close()
  }

  // -------------------------------------------------------------------------------------------------------------------------- processing

  /** One of as many loops as calls are allowed at the same time. */
  async #work(): Promise<void> {
    for (let delivery = await this.#next(); delivery !== undefined; delivery = await this.#next()) {
      const { record, session } = delivery
      let isDone = false
      try {
        isDone = await this.#ownCalls.follow(() => processRecords(this.#processing, [record]))
      } catch (error) {
        this.#fail(error)
      }
      session.settle(delivery, !isDone ? RELEASE : this.#rejected.has(record) ? REJECT : ACCEPT)
      if (this.#turns.isDueAtRecord()) await this.#turns.take()
    }
  }

  /** Without a `deadLetterTopic`, the group itself may put the record aside. */
  #rejecting({ onError, deadLetterTopic }: ShareRunOptions<R>): Pick<ShareRunOptions<R>, 'onError'> {
    if (onError === undefined || deadLetterTopic !== undefined) return {}
    return {
      onError: async (error, record) => {
        await onError(error, record)
        this.#rejected.add(record)
      },
    }
  }

  /** Returns undefined when the run is over. */
  async #next(): Promise<Delivery | undefined> {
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

  /** @returns false if the run is over */
  async #pause(waitMs: number): Promise<boolean> {
    const { clock } = this.#cluster.env
    for (const endsAtMs = clock.now() + waitMs; !this.#isOver && clock.now() < endsAtMs; )
      await within(clock, endsAtMs - clock.now(), new Promise<void>(resolve => void this.#wakers.push(resolve)))
    return !this.#isOver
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
  #roomAt(nodeId: number): number {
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
    this.#mostWaiting = this.#takenCount > this.#concurrency ? Math.min(MOST_WAITING, this.#takenCount) : 0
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
      groupId: this.#ports.groupId,
      memberId: this.#membership.memberId,
      targetsAt: id => this.#targets.get(id) ?? [],
      roomAt: id => this.#roomAt(id),
      asks: (id, count) => this.#asks(id, count),
      waitMsAt: id => this.#waitMsAt(id),
      take: deliveries => {
        if (deliveries.length === 0) return
        if (this.#isOver) {
          for (const delivery of deliveries) delivery.session.settle(delivery, RELEASE)
          return
        }
        this.#answered.clear()
        this.#waiting.push(...deliveries)
        const { topic, partition } = deliveries[0]!.target
        const event = { groupId: this.#ports.groupId, topic, partition, recordCount: deliveries.length }
        this.#cluster.observation.tell('ottla.consumer.received', () => event)
        this.#wake()
      },
      refused: error => this.#refused(error),
    })
  }
}
