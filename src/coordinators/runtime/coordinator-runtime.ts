// The runtime of one coordinator, which keeps its state in the partitions of an internal topic. This broker coordinates what lives in the
// partitions that it leads. The runtime follows the leaderships, gives each request to the shard of its partition, and answers when the
// shard has decided. Facts: Kafka's CoordinatorRuntime.
import type { Env, Timer } from '../../env/env.ts'
import { COORDINATOR_LOAD_IN_PROGRESS, NONE, NOT_COORDINATOR } from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { assert } from '../../util/assert.ts'
import { LedPartition, type PartitionOwner, type PartitionWorld } from './led-partition.ts'
import type { Decision, Effect, Instant, RequestToken, Shard } from './shard.ts'

export interface CoordinatorOptions<S extends Shard> extends PartitionOwner<S> {
  /** The internal topic. Other topics are ignored. */
  readonly topic: string
  /** A decision that every shard makes from time to time. */
  readonly maintenance: { readonly intervalMs: () => number; readonly decide: Decision<S> }
  /** Called when an assertion fails while a shard is loaded: the node must not go on. */
  readonly fail: (error: Error) => void
}

/** The decision about a request. The shard answers the token, now or later. */
export type RequestDecision<S> = (shard: S, request: RequestToken, at: Instant) => readonly Effect[]

export interface ShardRequest<S, T> {
  readonly decide: RequestDecision<S>
  /** The answer when this broker has no shard for the request: NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. */
  readonly refused: (errorCode: number) => T
  /** The records may share a batch with those of other such requests. */
  readonly sharesBatch?: boolean
  /**
   * The request proves that its client is alive. It is decided even if another broker may be the coordinator, and answered with
   * NOT_COORDINATOR.
   */
  readonly isHeartbeat?: boolean
  /** Called when the answer has to wait. The function it returns is called when the answer is given. */
  readonly parked?: (request: RequestToken) => () => void
}

export interface Read<S, T> {
  readonly read: (shard: S) => T
  readonly refused: (errorCode: number) => T
}

/** The shards of a broker, standing still at known offsets. */
export interface Pause {
  /** No record at or behind `endOffset` has had an effect. Shards that are loading, or whose lease is over, are missing. */
  readonly ends: readonly { readonly partition: number; readonly leaderEpoch: number; readonly endOffset: number }[]
  /** Ends the pause. @returns whether all shards of `ends` stood still until now, and no other broker can have taken one over */
  resume(): boolean
}

/** Requests name their partition by its index. Undefined: the topic does not exist yet. */
type PartitionIndex = number | undefined

export class CoordinatorRuntime<S extends Shard> {
  readonly #env: Env
  readonly #o: CoordinatorOptions<S>
  readonly #world: PartitionWorld
  readonly #partitions = new Map<number, LedPartition<S>>()
  /** Requests without an answer, by token. */
  readonly #waiting = new Map<RequestToken, (body: unknown) => void>()
  #lastToken = 0
  #maintenance: Timer | undefined
  #closed = false

  constructor(env: Env, o: CoordinatorOptions<S>) {
    this.#env = env
    this.#o = o
    const answer = (request: RequestToken, body: unknown) => this.#answer(request, body)
    this.#world = { clock: env.clock, logger: env.logger, answer, fail: o.fail }
  }

  // --------------------------------------------------------------------------------------------------------------------------- leaderships

  /** To be called when the leadership of a replica has begun or ended. */
  roleChanged(replica: LocalReplica): void {
    if (replica.topic !== this.#o.topic) return
    this.#partitions.get(replica.partition)?.close()
    this.#partitions.delete(replica.partition)
    if (!replica.isServing || this.#closed) return
    this.#partitions.set(replica.partition, new LedPartition(this.#o, this.#world, replica))
    this.#maintenance ??= this.#maintenanceLater()
  }

  /** To be called when another replica may have become the leader. */
  leaseEnded(replica: LocalReplica): void {
    if (replica.topic === this.#o.topic) this.#partitions.get(replica.partition)?.leaseEnded()
  }

  /** To be called after `leaseEnded` when it is certain that no other replica became the leader. */
  leaseRenewed(replica: LocalReplica): void {
    if (replica.topic === this.#o.topic) this.#partitions.get(replica.partition)?.leaseRenewed()
  }

  /**
   * Takes no more requests. Requests that wait for other clients get NOT_COORDINATOR; those with appended records are answered when these
   * are durable.
   */
  close(): void {
    this.#closed = true
    this.#maintenance?.cancel()
    for (const partition of this.#partitions.values()) partition.close()
    this.#partitions.clear()
  }

  /**
   * Lets no further record have an effect, so that other logs can be cut at a moment that fits these. Requests are still decided, and
   * their answers wait.
   * @param maxMs  the pause ends by itself after this time
   */
  pause(maxMs: number): Pause {
    const paused = [...this.#partitions.values()].flatMap(led => {
      const pause = led.pause()
      return pause === undefined ? [] : [{ led, pause }]
    })
    const ends = paused.map(({ led: { replica }, pause }) => ({
      partition: replica.partition,
      leaderEpoch: replica.leader!.leaderEpoch,
      endOffset: pause.endOffset,
    }))
    let isOver = false
    const resume = (): boolean => {
      if (isOver) return false
      isOver = true
      timer.cancel()
      return paused.map(({ led, pause }) => led.resume() === pause && !led.isLeaseOver).every(Boolean)
    }
    const timer = this.#env.clock.setTimer(maxMs, resume)
    return { ends, resume }
  }

  #maintenanceLater(): Timer {
    const { intervalMs, decide } = this.#o.maintenance
    return this.#env.clock.setTimer(intervalMs(), () => {
      this.#maintenance = undefined
      if (this.#partitions.size === 0) return
      this.decideAll(decide)
      this.#maintenance = this.#maintenanceLater()
    })
  }

  // ----------------------------------------------------------------------------------------------------------------------------- decisions

  /** Lets a shard decide about a request. */
  ask<T>(index: PartitionIndex, o: ShardRequest<S, T>): T | Promise<T> {
    const partition = this.#leading(index)
    if (typeof partition === 'number') return o.refused(partition)
    const { isLeaseLongOver } = partition
    if (isLeaseLongOver && o.isHeartbeat !== true) return o.refused(NOT_COORDINATOR)
    const request = ++this.#lastToken
    let answer: { readonly body: unknown } | undefined
    let resolve: ((body: T) => void) | undefined
    this.#waiting.set(request, body => {
      answer = { body }
      resolve?.(body as T)
    })
    partition.decide((shard, at) => o.decide(shard, request, at), { sharesBatch: o.sharesBatch === true })
    if (isLeaseLongOver) return o.refused(NOT_COORDINATOR)
    if (answer !== undefined) return (answer as { readonly body: unknown }).body as T
    const settled = new Promise<T>(give => (resolve = give))
    const unpark = o.parked?.(request)
    return unpark === undefined ? settled : settled.finally(unpark)
  }

  /** To be called when the client of a parked request has gone. Decides nothing if the request has been answered. */
  clientGone(index: PartitionIndex, request: RequestToken, decision: Decision<S>): void {
    const partition = this.#leading(index)
    if (typeof partition !== 'number' && this.#waiting.has(request)) partition.decide(decision)
  }

  /** The result of a task. Decides nothing if this broker does not lead the partition any more. */
  report(index: number, decision: Decision<S>): void {
    this.#partitions.get(index)?.decide(decision)
  }

  /** Every loaded shard decides. */
  decideAll(decision: Decision<S>): void {
    for (const partition of this.#partitions.values()) partition.decide(decision)
  }

  #answer(request: RequestToken, body: unknown): void {
    const give = this.#waiting.get(request)
    assert(give !== undefined, `request ${request} is answered twice`)
    this.#waiting.delete(request)
    give(body)
  }

  // --------------------------------------------------------------------------------------------------------------------------------- reads

  read<T>(index: PartitionIndex, o: Read<S, T>): T {
    const partition = this.#leading(index)
    if (typeof partition === 'number') return o.refused(partition)
    return partition.isLeaseLongOver ? o.refused(NOT_COORDINATOR) : o.read(partition.shard)
  }

  /** Whether this broker has a shard for the partition, though another broker may be the coordinator by now. */
  mayBeStale(index: PartitionIndex): boolean {
    const partition = this.#leading(index)
    return typeof partition !== 'number' && partition.isLeaseOver
  }

  /** Reads when all records appended so far are durable. If that takes too long, the answer is `refused(REQUEST_TIMED_OUT)`. */
  async readStable<T>(index: PartitionIndex, o: Read<S, T> & { readonly timeoutMs: number }): Promise<T> {
    const partition = this.#leading(index)
    if (typeof partition === 'number') return o.refused(partition)
    const errorCode = await partition.settled(o.timeoutMs)
    if (errorCode !== NONE) return o.refused(errorCode)
    return partition.errorCode === NONE ? o.read(partition.shard) : o.refused(partition.errorCode)
  }

  /** Reads from all shards of this broker. @returns COORDINATOR_LOAD_IN_PROGRESS while one of them is loaded */
  readAll<T>(read: (shard: S) => readonly T[]): T[] | number {
    const found: T[] = []
    for (const partition of this.#partitions.values()) {
      if (partition.isLoading) return COORDINATOR_LOAD_IN_PROGRESS
      if (partition.errorCode === NONE) for (const each of read(partition.shard)) found.push(each)
    }
    return found
  }

  /** @returns the partition, or the error for its clients */
  #leading(index: PartitionIndex): LedPartition<S> | number {
    const partition = index === undefined ? undefined : this.#partitions.get(index)
    if (partition === undefined) return NOT_COORDINATOR
    return partition.errorCode === NONE ? partition : partition.errorCode
  }
}

/**
 * The partition in which a coordinator keeps a key: the absolute value of Java's hash code, modulo the number of partitions. Clients of
 * Kafka and its tools rely on that.
 */
export function partitionOfKey(key: string, partitionCount: number): number {
  let hash = 0
  for (let i = 0; i < key.length; i++) hash = (Math.imul(31, hash) + key.charCodeAt(i)) | 0
  // Kafka's Utils.abs returns 0 for the smallest integer.
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitionCount
}
