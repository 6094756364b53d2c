// Follows each batch over the disks, and each partition through the metadata, and notes when a limit of the manual begins to apply.
// A limit counts only for the batches that it concerns, and only if it applied before the partition went on without them.
import { maxTimestamp, recordCount } from '../../src/protocol/batch.ts'
import { SLOW_DISK_PAUSE } from '../../src/replication/high-watermarks.ts'
import { type Election, electionBetween } from '../branches.ts'
import type { Machine, PartitionState, ScriptCluster } from './cluster.ts'
import { type Harm, hasSetAside, intactBatches, isTorn } from './disks.ts'
import { type Limit, limitOf } from './limits.ts'

const REVIEW_MS = 250
/** A node that has just started or been healed needs this time to reach the others. */
const REACHED_MS = 1000
/** A follower hears of a high watermark with its next fetch, within half a second, and stores it within another half. */
const STORED_MS = 1100

/** A batch is known by its offset and its timestamp. The clients give each record a batch and a timestamp of its own. */
export interface BatchId {
  readonly offset: number
  readonly timestamp: number
}

export interface TrackedBatch extends BatchId {
  /** The replicas that had it at the last review. */
  keepers: readonly number[]
  /** The harm that took it, for each node that has not got it back. */
  readonly losers: Map<number, Harm>
  /** The replicas that have stored that it was acknowledged, and so must set it aside instead of dropping it. */
  readonly informed: Set<number>
  /** True once compaction has removed it from a replica. That replica still counts as a keeper, and has nothing to set aside. */
  isCompacted: boolean
  /** True if compaction had removed it when the leader took over the records of another history. */
  isSkipped: boolean
  /** Infinity until a client gets its acknowledgement. */
  acknowledgedMs: number
  /** True once another write was acknowledged at its offset. */
  isReplaced: boolean
  limit: Limit | undefined
}

export interface TrackedPartition {
  state: PartitionState
  /** The last ISR that met min.insync.replicas. */
  holders: readonly number[]
  lowestMinIsr: number
  isElectedUncleanly: boolean
  /** The replicas that were harmed, have a torn write, or have set aside records of another history, until they are in sync again. */
  readonly damaged: Map<number, Harm | 'torn' | 'diverged'>
  readonly batches: Map<string, TrackedBatch>
}

interface ReadLog {
  readonly endOffset: number
  /** Also true if compaction has removed the batch. */
  readonly has: (batch: TrackedBatch) => boolean
  readonly hasCompacted: (batch: TrackedBatch) => boolean
}

const keyOf = ({ offset, timestamp }: BatchId): string => `${offset} ${timestamp}`

export class Ledger {
  readonly partitions = new Map<string, TrackedPartition>()
  /** Descriptions of acknowledged records that a crash took from an in-sync replica. */
  readonly unflushed: string[] = []
  /** The kinds of elections that the metadata have shown. */
  readonly elections = new Set<Election>()
  /** The nodes that have met another history of the metadata, until a node gives up its history. */
  readonly dissenterIds = new Set<number>()
  /** True once the operator has allowed unclean elections. */
  allowsUnclean: boolean
  readonly #cluster: ScriptCluster
  /** The nodes that have given up their history of the metadata, until they have started. */
  readonly #yieldedIds = new Set<number>()
  /** The time of the last fault, or of the last change of the metadata. */
  #calmSinceMs = 0

  constructor(cluster: ScriptCluster) {
    this.#cluster = cluster
    this.allowsUnclean = cluster.setup.unclean === 1
    cluster.onMetadata = () => this.#metadataChanged()
    cluster.world.logListeners.push((event, fields, host) => {
      const nodeId = () => cluster.machines.find(({ node }) => node.host === host)!.id
      if (event === 'met another history of the metadata') this.dissenterIds.add(nodeId())
      if (event === 'gave up its history of the metadata') {
        this.dissenterIds.clear()
        this.#yieldedIds.add(nodeId())
      }
      if (event === 'started node') this.#yieldedIds.delete(nodeId())
      if (event === 'set aside an unknown log' && this.#yieldedIds.has(nodeId())) this.#movedAway(String(fields!['folder']), nodeId())
      const partition = this.partitions.get(`${fields?.['topic']}-${fields?.['partition']}`)
      if (partition === undefined) return
      if (event === 'set aside records of another history') {
        this.#historyLost(partition, Number(fields!['from']))
        partition.damaged.set(nodeId(), 'diverged')
      }
      if (event === 'left records without their expired tombstones') this.#tombstonesLost(partition, Number(fields!['startOffset']))
    })
    this.#reviewRegularly()
  }

  acknowledged(name: string, id: BatchId): void {
    const partition = this.partitions.get(name)!
    this.#review(partition)
    partition.isElectedUncleanly = false
    const batch = this.#track(partition, id)
    batch.acknowledgedMs = this.#cluster.world.now
    for (const other of partition.batches.values()) other.isReplaced ||= other.offset === id.offset && other !== batch
  }

  /** Call it before a node stops, or loses its network or its disk for a time. Notes what the replicas have stored until then. */
  disturbed(): void {
    const cluster = this.#cluster
    const storedMs = cluster.world.now - STORED_MS
    const isQuick = (id: number) => cluster.machine(id).node.node!.flushes.recentMs < SLOW_DISK_PAUSE.leastMs
    this.review()
    for (const { state, batches } of this.#calmSinceMs < storedMs ? this.partitions.values() : []) {
      if (state.isr.length < state.minIsr || !state.isr.every(id => cluster.isAvailable(cluster.machine(id), STORED_MS))) continue
      for (const { acknowledgedMs, keepers, informed } of batches.values())
        if (acknowledgedMs < storedMs) for (const id of keepers) if (state.isr.includes(id) && isQuick(id)) informed.add(id)
    }
    this.#calmSinceMs = cluster.world.now
  }

  /** Performs a crash, and notes what it does to the logs. */
  crash(machine: Machine, perform: () => void): void {
    this.disturbed()
    this.#take(machine, perform, ({ state }, batch) => {
      // A crash in the middle of compaction leaves files that only the next start puts in their place.
      const isPromised = Number.isFinite(batch.acknowledgedMs) && batch.limit === undefined && this.#cluster.setup.compact === 0
      if (isPromised && state.isr.includes(machine.id))
        this.unflushed.push(`node ${machine.id} lost offset ${batch.offset} of ${state.name}`)
    })
    for (const { state, damaged } of this.partitions.values())
      if (!damaged.has(machine.id) && isTorn(machine.node, state)) damaged.set(machine.id, 'torn')
  }

  /** Performs a harm, and notes the batches that it takes. */
  harm(machine: Machine, harm: Harm, perform: () => void): void {
    const { id } = machine
    // A node notices that its log ends below its stored high watermark.
    this.#take(machine, perform, (_, { losers, informed }) => losers.set(id, harm === 'shorten' && informed.has(id) ? 'flip' : harm))
    for (const { damaged, batches } of this.partitions.values()) {
      damaged.set(id, harm)
      for (const { informed, losers } of batches.values()) {
        informed.delete(id)
        // An old copy also hides the damage that the node would have noticed.
        if (harm === 'restore' && losers.has(id)) losers.set(id, harm)
      }
    }
  }

  /** A recovery of the quorum has left these replicas, and any of them may lead. */
  recovered(name: string, replicas: readonly number[]): void {
    const partition = this.partitions.get(name)!
    this.#review(partition)
    partition.holders = replicas
    for (const batch of partition.batches.values())
      if (batch.keepers.length > 0 && replicas.some(id => !batch.keepers.includes(id))) batch.limit ??= 'recovered'
  }

  review(): void {
    for (const partition of this.partitions.values()) this.#review(partition)
  }

  /** Returns the batch as the last review saw it. */
  find(name: string, id: BatchId): TrackedBatch | undefined {
    return this.partitions.get(name)?.batches.get(keyOf(id))
  }

  #take(machine: Machine, perform: () => void, taken: (partition: TrackedPartition, batch: TrackedBatch) => void): void {
    this.review()
    perform()
    for (const partition of this.partitions.values()) {
      const { has } = this.#logOf(machine.id, partition)
      for (const batch of partition.batches.values()) if (batch.keepers.includes(machine.id) && !has(batch)) taken(partition, batch)
      this.#review(partition, machine.id)
    }
  }

  #reviewRegularly(): void {
    for (const partition of this.partitions.values()) if (isAtRisk(partition)) this.#review(partition)
    this.#cluster.world.schedule(REVIEW_MS, 'script', () => this.#reviewRegularly())
  }

  #metadataChanged(): void {
    this.#calmSinceMs = this.#cluster.world.now
    for (const state of this.#cluster.partitions) {
      const { name, leader, isr, minIsr } = state
      const empty = { state, holders: isr, lowestMinIsr: minIsr, isElectedUncleanly: false, damaged: new Map(), batches: new Map() }
      const partition: TrackedPartition = this.partitions.get(name) ?? empty
      this.partitions.set(name, partition)
      const before = partition.state
      const election = electionBetween(before, state)
      if (election !== undefined) this.elections.add(election)
      // A leader that is fenced in the commit that elects it shows only in the ELR.
      const elected = leader === -1 ? state.elr : [leader]
      const isOutsider = elected.length > 0 && elected.every(id => ![...before.isr, ...before.elr].includes(id))
      partition.isElectedUncleanly ||= isOutsider && this.allowsUnclean
      partition.state = state
      // If min.insync.replicas has risen in the same commit, the ISRs may have met the old value.
      const meets = ({ length }: readonly number[]) => length >= Math.min(minIsr, before.minIsr)
      const holders = this.#cluster.isrsBetween(before, state).findLast(meets) ?? partition.holders
      partition.holders = holders.filter(id => state.replicas.includes(id))
      partition.lowestMinIsr = Math.min(partition.lowestMinIsr, minIsr)
      if (isAtRisk(partition) || before.replicas.length !== state.replicas.length) this.#review(partition)
    }
  }

  /** @param victimId  the node whose disk a step has just changed */
  #review(partition: TrackedPartition, victimId?: number): void {
    const cluster = this.#cluster
    const { state, holders, isElectedUncleanly, lowestMinIsr: minIsr, damaged } = partition
    const logs = state.replicas.map(nodeId => ({ nodeId, ...this.#logOf(nodeId, partition) }))
    const isDropped = (id: number) => damaged.get(id) === 'torn' && !state.isr.includes(id) && !state.elr.includes(id)
    const distrustedIds = holders.filter(id => damaged.get(id) === 'restore' || isDropped(id))
    for (const batch of partition.batches.values()) {
      const isJustTaken = batch.keepers.length > 0 && batch.keepers.every(id => id === victimId || !state.replicas.includes(id))
      batch.keepers = logs.filter(({ has }) => has(batch)).map(({ nodeId }) => nodeId)
      for (const id of batch.keepers) batch.losers.delete(id)
      const compacted = logs.filter(({ hasCompacted }) => hasCompacted(batch)).map(({ nodeId }) => nodeId)
      batch.isCompacted ||= compacted.length > 0
      for (const id of batch.informed) if (!state.replicas.includes(id) || compacted.includes(id)) batch.informed.delete(id)
      const keepers = batch.keepers.map(nodeId => ({ nodeId, isAvailable: cluster.isAvailable(cluster.machine(nodeId), REACHED_MS) }))
      const losers = [...batch.losers].map(([nodeId, harm]) => ({ nodeId, harm, upMs: cluster.upMsOf(cluster.machine(nodeId)) }))
      const limit = batch.isReplaced
        ? undefined
        : limitOf({ keepers, losers, holders, distrustedIds, minIsr, isJustTaken, isElectedUncleanly })
      batch.limit = limit === 'lastCopy' ? limit : (batch.limit ?? limit)
    }
    const inSync = logs.filter(({ nodeId }) => state.isr.includes(nodeId))
    const isLevel = inSync.every(
      ({ nodeId, endOffset }) => endOffset === inSync[0]!.endOffset && cluster.isAvailable(cluster.machine(nodeId)),
    )
    if (!isLevel || inSync.length < state.minIsr) return
    for (const id of state.isr) damaged.delete(id)
    if (inSync.length < logs.length) return
    // The partition is whole. A limit that took nothing does not excuse a later loss.
    partition.isElectedUncleanly = false
    for (const batch of partition.batches.values()) if (batch.keepers.length === logs.length) batch.limit = undefined
  }

  /** Reads a log, and begins to track its new batches. */
  #logOf(nodeId: number, partition: TrackedPartition): ReadLog {
    const stored = intactBatches(this.#cluster.machine(nodeId).node, partition.state)
    const endOffset = stored.at(-1)?.endOffset ?? 0
    const filled = stored.filter(({ bytes }) => recordCount(bytes, 0) > 0)
    const byOffset = new Map(
      filled.map(({ baseOffset: offset, bytes }) => [offset, this.#track(partition, { offset, timestamp: maxTimestamp(bytes, 0) })]),
    )
    const hasCompacted = ({ offset, isReplaced }: TrackedBatch) =>
      this.#cluster.setup.compact === 1 && offset < endOffset && !byOffset.has(offset) && !isReplaced
    return { endOffset, hasCompacted, has: batch => byOffset.get(batch.offset) === batch || hasCompacted(batch) }
  }

  #track({ batches }: TrackedPartition, id: BatchId): TrackedBatch {
    let batch = batches.get(keyOf(id))
    if (batch === undefined) {
      batch = {
        ...id,
        keepers: [],
        losers: new Map(),
        informed: new Set(),
        isCompacted: false,
        isSkipped: false,
        acknowledgedMs: Number.POSITIVE_INFINITY,
        isReplaced: false,
        limit: undefined,
      }
      batches.set(keyOf(id), batch)
    }
    return batch
  }

  /** A node has given up its history of the metadata, and the leader has not taken its records from this offset on. */
  #historyLost(partition: TrackedPartition, fromOffset: number): void {
    this.#review(partition)
    const later = [...partition.batches.values()].filter(({ offset }) => offset >= fromOffset)
    const leaderBatches = later.filter(({ keepers }) => keepers.includes(partition.state.leader))
    const wasWritten = leaderBatches.some(batch => later.some(other => other !== batch && other.offset === batch.offset))
    const limit = wasWritten || partition.state.isr.length < partition.state.minIsr ? 'twoHistories' : undefined
    // The limit of 10 s is for nodes that lack only records.
    for (const batch of later) if (batch.limit === undefined || batch.limit === 'late') batch.limit = limit
  }

  /** A node has given up its history of the metadata, and has set a log aside without an offer. */
  #movedAway(name: string, nodeId: number): void {
    const partition = this.partitions.get(name)
    if (partition === undefined || partition.state.replicas.includes(nodeId)) return
    for (const batch of partition.batches.values())
      if (batch.keepers.length === 0 && hasSetAside(this.#cluster.machine(nodeId).node, batch.timestamp)) batch.limit ??= 'movedAway'
  }

  /** A node has given up its history of the metadata, and the leader has taken a compacted log from this offset on. */
  #tombstonesLost(partition: TrackedPartition, fromOffset: number): void {
    this.#review(partition)
    for (const batch of partition.batches.values()) batch.isSkipped ||= batch.isCompacted && batch.offset >= fromOffset
  }
}

function isAtRisk({ damaged, isElectedUncleanly, batches }: TrackedPartition): boolean {
  return (
    damaged.size > 0 || isElectedUncleanly || [...batches.values()].some(({ losers, keepers }) => losers.size > 0 && keepers.length > 0)
  )
}
