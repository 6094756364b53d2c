// One partition of a coordinator's topic while this broker leads it. It loads the shard from the log and then performs the effects of the
// shard's decisions: it appends records, waits for the high watermark and answers requests. Each decision has a batch of its own, which is
// appended at once. Only decisions that may share a batch are collected until the end of the current turn of the event loop. If the
// leadership ends and begins again, a new object is made: nothing of the old one is used.

import { type Clock, isFullDisk, type Logger, nextTurn, type Timer } from '../../env/env.ts'
import { OncePerTurn } from '../../env/once-per-turn.ts'
import {
  COORDINATOR_LOAD_IN_PROGRESS,
  KAFKA_STORAGE_ERROR,
  KafkaError,
  NONE,
  NOT_COORDINATOR,
  NOT_ENOUGH_REPLICAS,
  NOT_LEADER_OR_FOLLOWER,
  REQUEST_TIMED_OUT,
} from '../../protocol/errors.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { LeadershipLease } from './leadership-lease.ts'
import type { Append, Decision, Effect, Instant, RequestToken, Shard } from './shard.ts'
import { ShardTimer } from './shard-timer.ts'

const LOAD_CHUNK_BYTES = 1024 * 1024
/** Time after which the log is read again when the disk could not read it. */
const READ_AGAIN_MS = 1000

/** The coordinator of which a partition is a part. */
export interface PartitionOwner<S extends Shard> {
  /** The kind of state, for log lines: "group". */
  readonly kind: string
  /** An empty shard for the log of this replica. */
  readonly newShard: (replica: LocalReplica) => S
  /** The first decision after loading, before any request. */
  readonly loaded: Decision<S>
  /** Carries out a `task` of the shard. Not needed if the shards have none. */
  readonly perform?: (task: unknown, replica: LocalReplica) => void
}

export interface PartitionWorld {
  readonly clock: Clock
  readonly logger: Logger
  readonly answer: (request: RequestToken, body: unknown) => void
  readonly fail: (error: Error) => void
}

/** A shard that does not learn of new durable records, so that none of them has an effect. */
export interface ShardPause {
  /** All records that had an effect lie below this offset, and are durable. */
  readonly endOffset: number
  /** Deliveries of the high watermark, in their order. */
  readonly deferred: (() => void)[]
}

export class LedPartition<S extends Shard> {
  readonly replica: LocalReplica
  readonly #owner: PartitionOwner<S>
  readonly #world: PartitionWorld
  readonly #leaderEpoch: number
  readonly #lease: LeadershipLease
  readonly #timer: ShardTimer
  #shard: S
  /**
   * loading: the log is read · failed: its records cannot be understood · active: requests are served · closed: the leadership or the node
   * has ended
   */
  #state: 'loading' | 'failed' | 'active' | 'closed' = 'loading'
  #readAgainTimer: Timer | undefined
  /** Set while effects are performed. New effects join the end of the list. */
  #effects: Effect[] | undefined
  /** Functions that wait until the high watermark reaches an offset. Each is called then, or with an error when the leadership ends. */
  readonly #waits = new Set<(errorCode: number) => void>()
  /**
   * Appends that will share a batch. They go to the log at the end of this turn, or before the next decision that has a batch of its own.
   */
  #gathered: Append[] = []
  #gatheredBytes = 0
  readonly #appending: OncePerTurn
  #isGathering = false
  /** The shard knows that all records below this offset are durable. */
  #durableOffset = 0
  #pause: ShardPause | undefined

  constructor(owner: PartitionOwner<S>, world: PartitionWorld, replica: LocalReplica) {
    this.#owner = owner
    this.#world = world
    this.replica = replica
    this.#leaderEpoch = replica.leader!.leaderEpoch
    this.#lease = new LeadershipLease(world.clock, replica)
    this.#timer = new ShardTimer(world.clock, {
      deadline: () => (this.#state === 'active' ? this.#shard.deadline : undefined),
      due: () => this.decide((shard, at) => shard.tick(at)),
    })
    this.#appending = new OncePerTurn(world.clock, () => {
      this.#appendGathered()
      this.#timer.arm()
    })
    this.#shard = owner.newShard(replica)
    this.#load().catch((error: Error) => this.#loadFailed(error))
  }

  /** The error for requests that arrive now; NONE: the shard may be used. */
  get errorCode(): number {
    if (this.#state === 'active') return NONE
    // A leader that is cut off never finishes loading, and its clients would wait for ever.
    return this.#state === 'loading' && !this.#lease.isLongOver ? COORDINATOR_LOAD_IN_PROGRESS : NOT_COORDINATOR
  }

  /** Another broker may be the coordinator, and know more than this shard. */
  get isLeaseOver(): boolean {
    return this.#lease.isOver
  }

  /** Clients must look for their coordinator: the lease ended a while ago. */
  get isLeaseLongOver(): boolean {
    return this.#lease.isLongOver
  }

  get isLoading(): boolean {
    return this.#state === 'loading'
  }

  leaseEnded(): void {
    if (this.#state === 'active') this.#lease.ended(() => this.decide((shard, at) => shard.dismiss(NOT_COORDINATOR, at)))
  }

  leaseRenewed(): void {
    this.#lease.renewed()
  }

  /** The state, for callers that only read it. */
  get shard(): S {
    return this.#shard
  }

  /**
   * Does nothing unless errorCode is NONE.
   * @param o.sharesBatch  the records may be appended a little later, in one batch with those of other such decisions
   */
  decide(decision: Decision<S>, o: { readonly sharesBatch: boolean } = { sharesBatch: false }): void {
    if (this.#state !== 'active') return
    if (!o.sharesBatch) this.#appendGathered()
    this.#isGathering = o.sharesBatch
    try {
      this.#perform(decision(this.#shard, this.#now()))
    } finally {
      this.#isGathering = false
    }
    this.#timer.arm()
  }

  /**
   * Settles when all records appended so far are durable and this broker is certain to be the coordinator.
   * @returns NONE, NOT_COORDINATOR, or REQUEST_TIMED_OUT
   */
  settled(timeoutMs: number): Promise<number> {
    this.#appendGathered()
    const { log } = this.replica
    return new Promise(resolve => {
      const timer = this.#world.clock.setTimer(timeoutMs, () => resolve(REQUEST_TIMED_OUT))
      const settle = (errorCode: number): void => {
        timer.cancel()
        resolve(errorCode === NONE ? NONE : NOT_COORDINATOR)
      }
      const go = (errorCode: number): void => {
        const { leader } = this.replica
        if (errorCode !== NONE || leader === undefined || this.#lease.isLongOver) settle(NOT_COORDINATOR)
        else if (this.#lease.isOver) this.#lease.wait(go)
        else if (leader.highWatermark >= log.logEndOffset) settle(NONE)
        else this.#wait(log.logEndOffset, settle)
      }
      go(NONE)
    })
  }

  /** Decisions go on, but their answers and tasks wait for `resume`. Undefined unless this broker is certain to be the coordinator. */
  pause(): ShardPause | undefined {
    if (this.#state !== 'active' || this.#lease.isOver || this.replica.leader?.leaderEpoch !== this.#leaderEpoch) return undefined
    this.#pause ??= { endOffset: this.#durableOffset, deferred: [] }
    return this.#pause
  }

  /** @returns the pause that ends now; undefined if there is none, for example because the leadership has ended it */
  resume(): ShardPause | undefined {
    const pause = this.#pause
    this.#pause = undefined
    for (const deliver of pause?.deferred ?? []) deliver()
    return pause
  }

  /**
   * Ends all decisions. Requests that wait for other clients get NOT_COORDINATOR. While the leadership lasts, requests whose records are
   * appended still get their answers when the records are durable.
   */
  close(): void {
    this.resume()
    if (this.#state === 'closed') return
    const isLed = this.replica.leader?.leaderEpoch === this.#leaderEpoch
    const wasActive = this.#state === 'active'
    this.#appendGathered()
    if (wasActive)
      this.#perform(isLed ? this.#shard.release(NOT_COORDINATOR, this.#now()) : this.#shard.unload(NOT_COORDINATOR, this.#now()))
    this.#state = 'closed'
    this.#timer.cancel()
    this.#readAgainTimer?.cancel()
    if (!isLed) this.#endWaits()
    this.#lease.close()
  }

  #endWaits(): void {
    const waits = [...this.#waits]
    this.#waits.clear()
    for (const goOn of waits) goOn(NOT_LEADER_OR_FOLLOWER)
  }

  // -------------------------------------------------------------------------------------------------------------------------------- load

  /** Reads up to the log end offset at the start of the leadership, and waits until all of that is durable. */
  async #load(): Promise<void> {
    const startedAt = this.#world.clock.now()
    const { log } = this.replica
    let endOffset = log.logEndOffset
    for (let offset = log.logStartOffset; offset < endOffset;) {
      const { chunks, nextOffset } = await log.read({ offset, maxBytes: LOAD_CHUNK_BYTES, endOffset, minOneBatch: true })
      if (this.#state !== 'loading') return
      // A follower that is elected may have records that are not written to the disk yet.
      if (nextOffset === offset && log.writtenOffset < endOffset) await log.flush().catch(unlessFull)
      else if (nextOffset === offset) break
      // If the disk is full, the log drops the records that are not written.
      endOffset = Math.min(endOffset, log.logEndOffset)
      this.#shard.load(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))
      offset = nextOffset
      // The newest records are read from memory, without a wait.
      if (offset < endOffset) await nextTurn(this.#world.clock)
      if (this.#state !== 'loading') return
    }
    if (this.replica.leader !== undefined && this.replica.leader.highWatermark < endOffset) {
      const errorCode = await new Promise<number>(resolve => this.#wait(endOffset, resolve))
      if (this.#state !== 'loading') return
      // The disk is full, and the log has dropped records that the shard has read.
      if (errorCode !== NONE) return this.#readAgain()
    }
    const facts = this.#shard.loaded(this.#now())
    this.#state = 'active'
    this.#durableOffset = endOffset
    if (endOffset > 0) {
      const durationMs = Math.round(this.#world.clock.now() - startedAt)
      this.#log('info', `loaded ${this.#owner.kind}s`, { ...facts, endOffset, durationMs })
    }
    this.decide(this.#owner.loaded)
  }

  #loadFailed(error: Error): void {
    if (this.#state === 'closed') return
    this.#log('error', `failed to load ${this.#owner.kind}s`, { cause: error.stack ?? error.message })
    // If the log is damaged, the partition gets another leader, and this object is closed. Other read errors may pass.
    if (error instanceof KafkaError && error.code === KAFKA_STORAGE_ERROR) {
      this.#readAgainTimer = this.#world.clock.setTimer(READ_AGAIN_MS, () => this.#readAgain())
      return
    }
    this.#state = 'failed'
    if (!(error instanceof KafkaError) && error.name === 'AssertionError') this.#world.fail(error)
  }

  #readAgain(): void {
    this.#perform(this.#shard.unload(NOT_COORDINATOR, this.#now()))
    this.#shard = this.#owner.newShard(this.replica)
    this.#state = 'loading'
    this.#load().catch((error: Error) => this.#loadFailed(error))
  }

  // ------------------------------------------------------------------------------------------------------------------------------ effects

  #perform(effects: readonly Effect[]): void {
    if (this.#effects !== undefined) {
      this.#effects.push(...effects)
      return
    }
    const shard = this.#shard
    const queue = (this.#effects = [...effects])
    try {
      for (let i = 0; i < queue.length; i++) {
        // An unloaded shard has already answered the requests for which it would have appended.
        if (queue[i]!.type !== 'append' || shard === this.#shard) this.#performOne(queue[i]!)
      }
    } finally {
      this.#effects = undefined
    }
  }

  #performOne(effect: Effect): void {
    if (effect.type === 'answer') this.#world.answer(effect.request, effect.body)
    else if (effect.type === 'task') this.#owner.perform?.(effect.task, this.replica)
    else if (effect.type === 'log') this.#world.logger.log('info', effect.event, effect.fields)
    else if (this.#isGathering) this.#gather(effect)
    else {
      this.#appendGathered()
      this.#append([effect])
    }
  }

  #gather(append: Append): void {
    const { maxMessageBytes, segmentBytes } = this.replica.log.config
    const bytes = this.#shard.roughBytes(append.records)
    if (this.#gatheredBytes + bytes > Math.min(maxMessageBytes, segmentBytes)) this.#appendGathered()
    this.#gathered.push(append)
    this.#gatheredBytes += bytes
    this.#appending.request()
  }

  #appendGathered(): void {
    if (this.#gathered.length === 0) return
    const appends = this.#gathered
    this.#gathered = []
    this.#gatheredBytes = 0
    this.#append(appends)
  }

  /**
   * Why nothing may be appended now; NONE: it may. In the first two seconds after the end of the lease records are still appended. They
   * count if no other broker became the leader.
   */
  get #refusal(): number {
    const { replica } = this
    if (replica.leader?.leaderEpoch !== this.#leaderEpoch) return NOT_LEADER_OR_FOLLOWER
    if (!this.#lease.isOver || this.#lease.isLongOver) return replica.acksAllRefusal
    return replica.hasMinIsr ? NONE : NOT_ENOUGH_REPLICAS
  }

  /** The appends become one batch: the log takes all of them or none. */
  #append(appends: readonly Append[]): void {
    const { replica } = this
    const refusal = this.#refusal
    if (refusal !== NONE) {
      this.#failed(appends, refusal)
      return
    }
    const shard = this.#shard
    const records = appends.length === 1 ? appends[0]!.records : appends.flatMap(append => append.records)
    const result = replica.appendAsCoordinator(shard.encode(records, this.#world.clock.wallTime()))
    if (!result.ok) {
      this.#failed(appends, result.errorCode)
      return
    }
    const endOffset = result.lastOffset + 1
    const at = this.#now()
    const effects = appends.flatMap(({ id }) => shard.appended(id, endOffset, at))
    this.#wait(endOffset, errorCode => {
      if (errorCode !== NONE) this.resume()
      if (this.#pause === undefined) this.#deliver(shard, { endOffset, errorCode })
      else this.#pause.deferred.push(() => this.#deliver(shard, { endOffset, errorCode }))
    })
    if (effects.length > 0) this.#perform(effects)
  }

  /** The records of an append are durable, or lost. */
  #deliver(shard: S, { endOffset, errorCode }: { readonly endOffset: number; readonly errorCode: number }): void {
    if (shard !== this.#shard) return
    if (errorCode === NONE) {
      this.#durableOffset = endOffset
      this.#perform(shard.durable(endOffset, this.#now()))
    } else this.#lost(errorCode)
    this.#timer.arm()
  }

  #failed(appends: readonly Append[], errorCode: number): void {
    const ids = appends.map(append => append.id)
    this.#perform(this.#shard.failed(ids, errorCode, this.#now()))
  }

  /** Appended records are not in the log any more, but the shard has them. If the leadership lasts, a new shard is loaded. */
  #lost(errorCode: number): void {
    // Unloading answers the requests of these appends too.
    this.#gathered = []
    this.#gatheredBytes = 0
    if (this.#state !== 'active') {
      this.#perform(this.#shard.unload(NOT_COORDINATOR, this.#now()))
      return
    }
    const isLed = this.replica.leader?.leaderEpoch === this.#leaderEpoch
    if (!isLed) {
      this.close()
      return
    }
    this.#log('warn', `lost appended ${this.#owner.kind} records`, { errorCode })
    this.#readAgain()
  }

  #wait(offset: number, goOn: (errorCode: number) => void): void {
    this.#waits.add(goOn)
    this.replica.highWatermarkWaits.add(offset, { settle: (_slot, errorCode) => this.#waits.delete(goOn) && goOn(errorCode) }, 0)
  }

  #log(level: 'info' | 'warn' | 'error', event: string, fields: Readonly<Record<string, string | number>>): void {
    this.#world.logger.log(level, event, { partition: this.replica.partition, ...fields })
  }

  #now(): Instant {
    return { now: this.#world.clock.now(), wallTime: this.#world.clock.wallTime() }
  }
}

function unlessFull(error: unknown): void {
  if (!isFullDisk(error)) throw error
}
