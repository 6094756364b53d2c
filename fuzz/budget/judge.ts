// Watches the nodes of a simulation with disk budgets. It knows the positions of groups from the clients, not from the brokers.
// - No log starts after a record that a group has not read, unless DeleteRecords asked for it.
// - No data directory is larger than its budget.
// - In the end all copies start at the same offset and have the same bytes.
// - In a run without faults no replica leaves the in-sync set, and no write is refused while a read segment is left.
import type { SimWorld } from '../../src/env/virtual/world.ts'
import { TIME } from '../../src/limits/budgets.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { firstDifference, storedBatches } from '../../src/products/simulation/cluster/stored-batches.ts'
import type { LocalReplica } from '../../src/replication/local-replica.ts'

/** A commit may be too late for a deletion that was decided this long before it: the age of the positions, and a flush. */
const RACE_MS = TIME.groupPositions.size + 500
/** A budget has noticed a commit after this time. */
const NOTICED_MS = 1000
const SIZES_EVERY = 16

/** An offset that a coordinator may have named until `untilMs`. Infinity: the group has none. */
interface Possible {
  readonly offset: number
  untilMs: number
}

export class BudgetJudge {
  /** By partition, then by group, the oldest first. */
  readonly #possible = new Map<string, Map<string, Possible[]>>()
  /** By partition: the offset before which an administrator may have deleted the records. */
  readonly #deletedBefore = new Map<string, number>()
  /** By partition: the highest start of any copy so far. */
  readonly #starts = new Map<string, number>()
  /** The last time at which each node showed its logs. A start that it stored just before a crash shows only after the restart. */
  readonly #seenAtMs = new Map<ClusterNode, number>()
  readonly #world: SimWorld
  readonly #budgets: ReadonlyMap<ClusterNode, number>
  #eventCount = 0

  /** @param budgets  all nodes with their budget in bytes; Infinity: none */
  constructor(world: SimWorld, budgets: ReadonlyMap<ClusterNode, number>) {
    this.#world = world
    this.#budgets = budgets
  }

  /**
   * To be called before a client commits an offset, or deletes it (Infinity).
   * @returns the function to call when that is acknowledged
   */
  commits(o: { readonly groupId: string; readonly partition: string; readonly offset: number }): () => void {
    const groups = this.#possible.get(o.partition) ?? new Map<string, Possible[]>()
    const earlier = groups.get(o.groupId) ?? [{ offset: Number.POSITIVE_INFINITY, untilMs: Number.POSITIVE_INFINITY }]
    const sinceMs = Math.min(this.#world.now, ...this.#seenAtMs.values()) - RACE_MS
    const recent = earlier.filter(({ untilMs }) => untilMs > sinceMs)
    const next = { offset: o.offset, untilMs: Number.POSITIVE_INFINITY }
    this.#possible.set(o.partition, groups.set(o.groupId, [...recent, next]))
    return () => {
      for (const each of recent) each.untilMs = Math.min(each.untilMs, this.#world.now)
    }
  }

  deletes(partition: string, endOffset: number): void {
    this.#deletedBefore.set(partition, Math.max(endOffset, this.#deletedBefore.get(partition) ?? 0))
  }

  /**
   * To be called after each event.
   * @returns the nodes that have just moved the start of a log before any other copy
   */
  check(): ClusterNode[] {
    const first: ClusterNode[] = []
    const checksSizes = this.#eventCount++ % SIZES_EVERY === 0
    for (const [node, budgetBytes] of this.#budgets) {
      const replicas = replicasOf(node)
      if (replicas.filter(replica => this.#hasMovedStart(node, replica)).length > 0) first.push(node)
      if (replicas.length > 0) this.#seenAtMs.set(node, this.#world.now)
      const usedBytes = checksSizes ? node.host.storage.tree.usedBytes() : 0
      if (usedBytes > budgetBytes) throw new Error(`node ${node.id} holds ${usedBytes} bytes, and its budget is ${budgetBytes}`)
    }
    return first
  }

  /** Promises that hold only while no node fails. @returns whether a write would be refused now */
  checkCalm(): boolean {
    let isRefused = false
    for (const node of this.#budgets.keys()) {
      for (const replica of replicasOf(node).filter(({ leader }) => leader !== undefined)) {
        const { isr, followers } = replica.leader!
        if (isr.length <= followers.size) throw new Error(`only ${isr} are in sync for ${nameOf(replica)}, without any fault`)
        const refusal = node.node!.broker.grants.refusalOf(replica, Buffer.alloc(0))?.errorMessage
        if (refusal === undefined) continue
        isRefused = true
        const full = [...this.#budgets.keys()].find(({ id }) => new RegExp(`node ${id} `, 'i').test(refusal))!
        const read = replicasOf(full).find(copy => this.#hasReadSegment(copy))
        if (read !== undefined) throw new Error(`${refusal}, although the first segment of ${nameOf(read)} is read`)
      }
    }
    return isRefused
  }

  /** @returns the first difference between the copies of a partition; undefined if all are equal */
  difference(): string | undefined {
    const copies = [...this.#budgets.keys()].flatMap(node => replicasOf(node).map(replica => ({ node, replica })))
    for (const leading of copies.filter(({ replica }) => replica.leader !== undefined && !replica.topic.startsWith('__'))) {
      const { logStartOffset, logEndOffset } = leading.replica.log
      for (const other of copies.filter(({ replica }) => replica !== leading.replica && nameOf(replica) === nameOf(leading.replica))) {
        const where = `${nameOf(other.replica)} on nodes ${leading.node.id} and ${other.node.id}`
        if (other.replica.log.logStartOffset !== logStartOffset)
          return `${where} starts at ${logStartOffset} and ${other.replica.log.logStartOffset}`
        const difference = firstDifference(copyOf(leading), copyOf(other), logEndOffset)
        if (difference !== undefined) return `${where}: ${difference}`
      }
    }
    return undefined
  }

  #hasMovedStart(node: ClusterNode, replica: LocalReplica): boolean {
    const { logStartOffset } = replica.log
    if (logStartOffset === 0) return false
    const partition = nameOf(replica)
    if (logStartOffset <= (this.#starts.get(partition) ?? 0)) return false
    this.#starts.set(partition, logStartOffset)
    const readTo = this.#slowest(partition, { sinceMs: (this.#seenAtMs.get(node) ?? this.#world.now) - RACE_MS, pick: Math.max })
    if (logStartOffset > Math.max(readTo, this.#deletedBefore.get(partition) ?? 0))
      throw new Error(`unread records are gone: ${partition} starts at ${logStartOffset} on node ${node.id}, and is read up to ${readTo}`)
    return true
  }

  #hasReadSegment(replica: LocalReplica): boolean {
    const [first] = replica.log.segments
    const readTo = this.#slowest(nameOf(replica), { sinceMs: this.#world.now - NOTICED_MS, pick: Math.min })
    return first !== undefined && first.sizeBytes > 0 && first.endOffset <= readTo
  }

  /** The position of the slowest group; 0 without any. @param o.pick  chooses among the positions that a group had since `sinceMs` */
  #slowest(partition: string, o: { readonly sinceMs: number; readonly pick: (...offsets: number[]) => number }): number {
    const positions = [...(this.#possible.get(partition)?.values() ?? [])].map(possible =>
      o.pick(...possible.filter(({ untilMs }) => untilMs > o.sinceMs).map(({ offset }) => offset)),
    )
    return positions.length === 0 ? 0 : Math.min(...positions)
  }
}

export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`
}

export function replicasOf({ node, closing, isBroker }: ClusterNode): readonly LocalReplica[] {
  return node === undefined || closing || !isBroker ? [] : node.broker.replicas.all()
}

function copyOf({ node, replica: { topic, partition, log } }: { readonly node: ClusterNode; readonly replica: LocalReplica }) {
  const batches = storedBatches({ storage: node.host.storage, directory: node.directory }, topic, partition) ?? []
  return { batches, logStartOffset: log.logStartOffset }
}
