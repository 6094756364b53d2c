// Sends this broker's proposed ISR changes to the controller (AlterPartition).
// - All proposals of one turn of the event loop share a request.
// - A partition is in one request at a time. Unlike in Kafka, several requests may be in flight, because one takes seconds on slow disks.
// - Only a refusal is taken from the response. An accepted change takes effect when it arrives in the metadata log.
// - Until then the outcome is unknown, and the proposal is retried.
// Sources: kafka.server.AlterPartitionManager, kafka.cluster.Partition.handleAlterPartitionError.

import type { Env, Timer } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import { OncePerTurn } from '../../env/once-per-turn.ts'
import { INELIGIBLE_REPLICA, INVALID_REQUEST, NONE, OPERATION_NOT_ATTEMPTED } from '../../protocol/errors.ts'
import type { LocalReplica } from '../local-replica.ts'
import { type IsrMember, type IsrRequest, type IsrResponse, keyOf, type ReplicationWorld } from '../replication-world.ts'
import type { ReplicaEffect } from './leader.ts'

type ProposeIsr = Extract<ReplicaEffect, { type: 'proposeIsr' }>

interface Proposal extends ProposeIsr {
  readonly leaderEpoch: number
}

const FIRST_RETRY_MS = 50
const LAST_RETRY_MS = 1000
const MAX_REQUESTS = 3
/** The errors that prove that the controller has not made the change. After any other error, the outcome is unknown. */
const REFUSALS: ReadonlySet<number> = new Set([INELIGIBLE_REPLICA, OPERATION_NOT_ATTEMPTED, INVALID_REQUEST])

export class IsrProposals {
  readonly #env: Env
  readonly #world: ReplicationWorld
  readonly #self: () => IsrMember
  /** The pending proposals: the controller has not refused them, and no newer partition state has arrived in the metadata log. */
  readonly #open = new Map<LocalReplica, Proposal>()
  /** The replicas whose proposals go into the next request. */
  readonly #unsent = new Set<LocalReplica>()
  readonly #sending: OncePerTurn
  /** The replicas of each request that is in flight. */
  readonly #inFlight = new Set<readonly LocalReplica[]>()
  readonly #retryPause = new GrowingPause({ firstMs: FIRST_RETRY_MS, longestMs: LAST_RETRY_MS })
  #timer: Timer | undefined
  #closed = false

  constructor(env: Env, o: { world: ReplicationWorld; self: () => IsrMember }) {
    this.#env = env
    this.#world = o.world
    this.#self = o.self
    this.#sending = new OncePerTurn(env.clock, () => this.#send())
  }

  propose(replica: LocalReplica, effect: ProposeIsr): void {
    if (this.#closed) return
    const { leaderEpoch } = replica.leader!
    this.#open.set(replica, { ...effect, leaderEpoch })
    this.#unsent.add(replica)
    this.#sendSoon()
    const { newIsr, reason } = effect
    const isr = newIsr.map(({ brokerId }) => brokerId)
    this.#env.logger.log('info', 'proposed an in-sync set', { topic: replica.topic, partition: replica.partition, isr, reason })
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #sendSoon(): void {
    if (this.#inFlight.size < MAX_REQUESTS) this.#sending.request()
  }

  #send(): void {
    if (this.#closed || this.#inFlight.size >= MAX_REQUESTS) return
    const waiting = new Set([...this.#inFlight].flat())
    const due = [...this.#unsent].filter(replica => !waiting.has(replica))
    for (const replica of due) this.#unsent.delete(replica)
    const sent = due.filter(replica => this.#isOpen(replica))
    if (sent.length === 0) return
    this.#inFlight.add(sent)
    this.#world.alterPartition(this.#requestFor(sent)).then(
      response => this.#onResponse(sent, response),
      () => this.#onResponse(sent, undefined),
    )
  }

  /** True if the replica's proposal is still pending. Removes it if the partition epoch or the leadership has changed meanwhile. */
  #isOpen(replica: LocalReplica): boolean {
    const proposal = this.#open.get(replica)
    const { leader } = replica
    const isOpen =
      proposal !== undefined &&
      leader?.leaderEpoch === proposal.leaderEpoch &&
      leader.partitionEpoch === proposal.partitionEpoch &&
      leader.proposedIsr !== undefined
    if (!isOpen) this.#open.delete(replica)
    return isOpen
  }

  #requestFor(replicas: readonly LocalReplica[]): IsrRequest {
    const byTopic = new Map<string, { topicId: string; partitions: IsrRequest['topics'][number]['partitions'][number][] }>()
    for (const replica of replicas) {
      const { topicId, partition } = replica
      const { leaderEpoch, partitionEpoch, newIsr } = this.#open.get(replica)!
      let topic = byTopic.get(topicId)
      if (topic === undefined) byTopic.set(topicId, (topic = { topicId, partitions: [] }))
      topic.partitions.push({ partition, leaderEpoch, partitionEpoch, newIsr })
    }
    return { ...this.#self(), topics: [...byTopic.values()] }
  }

  #onResponse(sent: readonly LocalReplica[], response: IsrResponse | undefined): void {
    this.#inFlight.delete(sent)
    if (this.#closed) return
    const codes = new Map<string, number>()
    for (const { topicId, partitions } of response?.errorCode === NONE ? response.topics : []) {
      for (const { partition, errorCode } of partitions) codes.set(keyOf({ topicId, partition }), errorCode)
    }
    let areAgreed = true
    for (const replica of sent) {
      const errorCode = codes.get(keyOf(replica))
      if (errorCode !== NONE) areAgreed = false
      const proposal = this.#open.get(replica)
      if (proposal === undefined || !this.#isOpen(replica)) continue
      if (errorCode !== undefined && REFUSALS.has(errorCode)) {
        this.#open.delete(replica)
        replica.isrRefused(proposal.partitionEpoch)
      }
    }
    if (areAgreed) this.#retryPause.reset()
    this.#retryIn(areAgreed ? LAST_RETRY_MS : this.#retryPause.next())
    if (this.#unsent.size > 0) this.#sendSoon()
  }

  /** Resends the proposals that are still pending after `delayMs`. */
  #retryIn(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = undefined
    for (const replica of [...this.#open.keys()]) this.#isOpen(replica)
    if (this.#open.size === 0) return
    this.#timer = this.#env.clock.setTimer(delayMs, () => {
      this.#timer = undefined
      for (const replica of this.#open.keys()) this.#unsent.add(replica)
      this.#send()
    })
  }
}
