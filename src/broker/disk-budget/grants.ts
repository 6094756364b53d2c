// The leader's side of disk budgets. A node with a budget grants each broker, also itself, a number of bytes that it may append to the
// partitions with a copy on that node. So a follower never has to refuse records, and the smallest budget among the replicas counts.
// - When a grant is used up, produce requests wait for the next one.
// - When the budget is full, they get KAFKA_STORAGE_ERROR, as on a full disk. Coordinators append regardless.
// - The grant of another broker ends when that broker is fenced, or has not renewed it for TIME.diskGrant. It then copies nothing.
// Without a budget in the cluster there is no grant, and nothing here does any work.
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
  /** A request that is admitted may take this much more than is left. */
  readonly overdraftBytes: number
  /** Larger batches are refused for good, because one of them could use up the margin. */
  readonly maxBatchBytes: number
  /** The message for producers; null: the budget is not full. */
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
   * Replaces the node's last grant. Records that the node has not copied yet were not in its count, so they are taken from the new one.
   * @returns the bytes that are left
   */
  renew(grant: Grant, replicas: readonly LocalReplica[]): number {
    const { nodeId, grantBytes } = grant
    const aheadBytes = replicas.reduce((sum, { leader }) => sum + (leader === undefined ? 0 : bytesAheadOf(leader, nodeId)), 0)
    const endsAtMs = nodeId === this.#nodeId ? Number.POSITIVE_INFINITY : this.#clock.now() + TIME.diskGrant.size
    this.#byNode.set(nodeId, { ...grant, endsAtMs, leftBytes: grantBytes - aheadBytes })
    this.wake()
    return grantBytes - aheadBytes
  }

  /** To be called with every committed change. */
  applied(changes: readonly ImageChange[]): void {
    if (this.isEmpty) return
    for (const change of changes) {
      if (change.type !== 'brokerChanged') continue
      this.own?.decideSoon()
      if (change.brokerId !== this.#nodeId && change.broker?.fenced !== false && this.#byNode.delete(change.brokerId)) this.wake()
    }
  }

  /** Whether a client's records for this partition must wait for the next grant. */
  mustWait(replica: LocalReplica): boolean {
    const grants = this.#of(replica)
    return grants.every(({ refusal }) => refusal === null) && grants.some(({ leftBytes }) => leftBytes <= 0)
  }

  /**
   * Settles when a grant has changed, or at `dueMs`. From then on the grants that are still used up refuse records, until they are renewed.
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
        const message = `The record batch has ${b.length} bytes, and the disk budget of node ${nodeId} takes at most ${maxBatchBytes} at once`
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

  /** The grants of the nodes that have a copy of the partition. */
  #of({ leader }: LocalReplica): HeldGrant[] {
    const now = this.#clock.now()
    const found: HeldGrant[] = []
    for (const [nodeId, grant] of this.#byNode) {
      if (grant.endsAtMs < now) this.#byNode.delete(nodeId)
      else if (nodeId === this.#nodeId || leader?.followers.has(nodeId) === true) found.push(grant)
    }
    return found
  }

  /** Requests that wait look at the grants again. */
  wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

function tooSlow(nodeId: number): string {
  return `Node ${nodeId} is at its disk budget, and has not freed space for these records yet`
}
