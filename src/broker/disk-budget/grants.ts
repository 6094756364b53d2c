// The leader's side of disk budgets. A node with disk.budget sends every broker, including itself, a "grant": the number of bytes that the
// broker may append to partitions with a replica on that node. So followers need not refuse records, and the smallest budget among a
// partition's replicas applies.
// - When a grant is used up, produce requests wait for the next grant.
// - When the budget is full, they get KAFKA_STORAGE_ERROR, as on a full disk. Coordinators can still append.
// - A grant from another node expires when that node is fenced, or has not renewed it for TIME.diskGrant, since it is not replicating then.
// If no node has a disk budget, there are no grants and this code does nothing.
import { type Clock, within } from '../../env/env.ts'
import { TIME } from '../../limits/budgets.ts'
import { rejected } from '../../log/append/append-result.ts'
import type { Rejected } from '../../log/append/validate.ts'
import type { ImageChange } from '../../metadata/image/image.ts'
import { KAFKA_STORAGE_ERROR, RECORD_LIST_TOO_LARGE } from '../../protocol/errors.ts'
import { bytesAheadOf } from '../../replication/leader/leader.ts'
import type { AppendBudget, LocalReplica } from '../../replication/local-replica.ts'
import type { DiskBudget } from './disk-budget.ts'

export interface Grant {
  /** The node with the budget. */
  readonly nodeId: number
  readonly grantBytes: number
  /** A produce request that has started appending may exceed `grantBytes` by this much. */
  readonly overdraftBytes: number
  /** Larger batches get RECORD_LIST_TOO_LARGE, because a single one could use up the budget's safety margin. */
  readonly maxBatchBytes: number
  /** The error message for producers while the budget is full; otherwise null. */
  readonly refusal: string | null
}

interface HeldGrant extends Omit<Grant, 'refusal'> {
  readonly endsAtMs: number
  leftBytes: number
  refusal: string | null
}

export class Grants implements AppendBudget {
  /** The budget of this node, if it has one. */
  own: DiskBudget | undefined
  /** Records that this broker has deleted as a leader before a group had read them, each counted once. */
  deletedUnreadCount = 0
  readonly #clock: Clock
  readonly #nodeId: number
  readonly #byNode = new Map<number, HeldGrant>()
  #waiting: (() => void)[] = []

  constructor(clock: Clock, nodeId: number) {
    this.#clock = clock
    this.#nodeId = nodeId
  }

  get isEmpty(): boolean {
    return this.#byNode.size === 0
  }

  /**
   * Replaces the previous grant from the same node. Bytes that the node has yet to replicate were missing from its measurement, so they are
   * subtracted: a grant of 10 MB from a follower that lags by 3 MB leaves 7 MB.
   * @returns the bytes that this broker may still append
   */
  renew(grant: Grant, replicas: readonly LocalReplica[]): number {
    const { nodeId, grantBytes } = grant
    const aheadBytes = replicas.reduce((sum, { leader }) => sum + (leader === undefined ? 0 : bytesAheadOf(leader, nodeId)), 0)
    const endsAtMs = nodeId === this.#nodeId ? Number.POSITIVE_INFINITY : this.#clock.now() + TIME.diskGrant.size
    this.#byNode.set(nodeId, { ...grant, endsAtMs, leftBytes: grantBytes - aheadBytes })
    this.wake()
    return grantBytes - aheadBytes
  }

  /** Call it with each committed metadata change. Drops the grants of brokers that were fenced or unregistered. */
  applied(changes: readonly ImageChange[]): void {
    if (this.isEmpty) return
    for (const change of changes) {
      if (change.type !== 'brokerChanged') continue
      this.own?.decideSoon()
      if (change.brokerId !== this.#nodeId && change.broker?.fenced !== false && this.#byNode.delete(change.brokerId)) this.wake()
    }
  }

  /** Whether a produce to this partition must wait until a replica's disk budget grants more bytes. */
  mustWait(replica: LocalReplica): boolean {
    const grants = this.#of(replica)
    return grants.every(({ refusal }) => refusal === null) && grants.some(({ leftBytes }) => leftBytes <= 0)
  }

  /**
   * Each node with a disk budget grants this leader some bytes to append. Resolves when a grant changes, or at the deadline `dueMs`.
   * If the deadline has passed, produce requests that need a used-up grant fail from now on, until that grant is renewed.
   */
  async changed(dueMs: number): Promise<void> {
    const waitMs = dueMs - this.#clock.now()
    if (waitMs > 0) return within(this.#clock, waitMs, new Promise<void>(resolve => this.#waiting.push(resolve)))
    for (const grant of this.#byNode.values()) if (grant.leftBytes <= 0) grant.refusal ??= tooSlow(grant.nodeId)
    this.wake()
  }

  refusalOf(replica: LocalReplica, b: Buffer): Rejected | undefined {
    if (this.isEmpty) return undefined
    for (const { nodeId, maxBatchBytes, leftBytes, overdraftBytes, refusal } of this.#of(replica)) {
      if (b.length > maxBatchBytes) {
        const message = `The record batch has ${b.length} bytes, but the disk budget of node ${nodeId} allows at most ${maxBatchBytes} per batch`
        return rejected(RECORD_LIST_TOO_LARGE, message)
      }
      if (refusal !== null || leftBytes < -overdraftBytes) return rejected(KAFKA_STORAGE_ERROR, refusal ?? tooSlow(nodeId))
    }
    return undefined
  }

  fitting(replica: LocalReplica, records: Buffer): Buffer {
    return this.own?.fitting(replica, records) ?? records
  }

  appended(replica: LocalReplica, bytes: number): void {
    this.own?.appended(bytes)
    if (this.isEmpty || replica.leader === undefined) return
    for (const grant of this.#of(replica)) grant.leftBytes -= bytes
  }

  /** Returns the unexpired grants (allowances of bytes to append) from the nodes that have a replica of this partition. */
  #of({ leader }: LocalReplica): HeldGrant[] {
    const now = this.#clock.now()
    const found: HeldGrant[] = []
    for (const [nodeId, grant] of this.#byNode) {
      if (grant.endsAtMs < now) this.#byNode.delete(nodeId)
      else if (nodeId === this.#nodeId || leader?.followers.has(nodeId) === true) found.push(grant)
    }
    return found
  }

  /** Wakes the produce requests that wait for space in a disk budget, so that they check again. */
  wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

function tooSlow(nodeId: number): string {
  return `Node ${nodeId} has reached its disk budget (disk.budget), and has not freed space for these records yet`
}
