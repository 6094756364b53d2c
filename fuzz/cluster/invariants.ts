// Rules that a whole cluster must keep between any two events (docs/internals/ARCHITECTURE.md, rules that must never break).
// Throws at the first violation. The checks run after every event, so they compare numbers, and build text only for a violation.
// The logs are compared from time to time and at the end.

import type { Broker } from '../../src/broker/broker.ts'
import type { SimHost } from '../../src/env/virtual/host.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../src/metadata/image/image.ts'
import { encodeRecord } from '../../src/metadata/image/records.ts'
import { formatLevel } from '../../src/metadata/image/release.ts'
import { recordsOf } from '../../src/metadata/image/snapshot.ts'
import type { Node } from '../../src/node/node.ts'
import type { ClusterNode } from '../../src/products/simulation/cluster/node.ts'
import { firstDifference, storedBatches } from '../../src/products/simulation/cluster/stored-batches.ts'
import { Invariants, type Leaders } from '../../src/products/testing/invariants.ts'
import { knowsLatest } from '../../src/replication/leader/leader.ts'
import type { LocalReplica } from '../../src/replication/local-replica.ts'
import { AssertionError } from '../../src/util/assert.ts'
import { crc32c } from '../../src/util/crc32c.ts'
import { committedDifference } from './committed-reads.ts'

/** Number of events between two comparisons of all logs. */
const LOGS_EVERY = 4000

/** The facts of a run that decide which rules hold. */
export interface RunFacts {
  /** True for a single broker. */
  readonly isAlone: boolean
  /** True if partitions move between brokers. */
  readonly moves: boolean
  /** True if stored records are damaged on purpose. */
  readonly damages: boolean
  /** A topic that is not listed is taken to flush first, and may delete records. */
  readonly topics: readonly TopicFacts[]
}

export interface TopicFacts {
  readonly name: string
  /** True if records are flushed before they are acknowledged. */
  readonly flushesFirst: boolean
  readonly compacts: boolean
  /** True if no record is ever deleted. */
  readonly keepsAll: boolean
}

/** A node, with its state at the last check. */
interface Watched {
  readonly node: ClusterNode
  /** Rules for its current disk. */
  invariants: Invariants
  directory: string
  /** Offset up to which it had applied the metadata. */
  imageOffset: number
  processNumber: number
}

export class ClusterInvariants {
  readonly #topics: readonly TopicFacts[]
  readonly #damages: boolean
  readonly #watched: readonly Watched[]
  readonly #byHost: ReadonlyMap<SimHost, Watched>
  /** Hash of the metadata image at each offset, with the first node that reached it. */
  readonly #images = new Map<number, { readonly hash: number; readonly nodeId: number }>()
  /** Node id of the controller, by raft epoch. */
  readonly #controllers = new Map<number, number>()
  /** The newest image that any node has applied. */
  #newest: MetadataImage | undefined
  /**
   * Highest high watermark by topic id and partition, for topics that flush before they acknowledge.
   * No later leader may have a shorter log.
   */
  readonly #promised = new Map<string, { readonly offset: number; readonly leaderEpoch: number }>()
  /** State of each leader at the last check. */
  readonly #leaders = new WeakMap<LocalReplica, { leaderEpoch: number; highWatermark: number }>()
  readonly #ofNewDisk: () => Invariants
  #events = 0

  constructor(nodes: readonly ClusterNode[], { isAlone, topics, moves, damages }: RunFacts) {
    const leaders: Leaders = new Map()
    this.#topics = topics
    this.#damages = damages
    this.#ofNewDisk = () => new Invariants(leaders, { copiesMove: moves, isLoose: topic => !isAlone && !this.#flushesFirst(topic) })
    this.#watched = nodes.map(node => {
      return { node, directory: node.directory, invariants: this.#ofNewDisk(), imageOffset: -1, processNumber: 0 }
    })
    this.#byHost = new Map(this.#watched.map(watched => [watched.node.host, watched]))
  }

  get newest(): MetadataImage | undefined {
    return this.#newest
  }

  /** @param host  the host that had the event; nothing has changed on the others */
  check(host: SimHost | undefined): void {
    const watched = host === undefined ? undefined : this.#byHost.get(host)
    if (watched !== undefined) this.#checkNode(watched)
    if (++this.#events % LOGS_EVERY === 0) this.checkLogs()
  }

  #checkNode(watched: Watched): void {
    const { node } = watched
    if (node.node === undefined || node.closing) return
    if (watched.directory !== node.directory) {
      watched.directory = node.directory
      watched.invariants = this.#ofNewDisk()
    }
    const { image } = node.node
    this.#checkController(node)
    if (watched.processNumber !== node.processNumber || watched.imageOffset !== image.offset) {
      watched.processNumber = node.processNumber
      watched.imageOffset = image.offset
      this.#checkImage(node.node)
    }
    const { broker } = node
    if (broker === undefined) return
    watched.invariants.check(broker, node.processNumber)
    for (const replica of broker.replicas.all()) this.#checkLeader(broker, replica)
  }

  #checkController(node: ClusterNode): void {
    const { quorum, nodeId } = node.node!
    if (!quorum.isLeader) return
    const before = this.#controllers.get(quorum.epoch)
    if (before === undefined) this.#controllers.set(quorum.epoch, nodeId)
    else if (before !== nodeId) broken(`nodes ${before} and ${nodeId} both lead the metadata log in epoch ${quorum.epoch}`)
  }

  #checkImage({ image, nodeId }: Node): void {
    const hash = hashOf(image)
    const before = this.#images.get(image.offset)
    if (before !== undefined && before.hash !== hash)
      broken(`nodes ${before.nodeId} and ${nodeId} have applied different things up to offset ${image.offset}`)
    if (before !== undefined) return
    this.#images.set(image.offset, { hash, nodeId })
    for (const topic of image.topics.values()) for (const state of topic.partitions) checkPartition(topic, state)
    if (this.#newest === undefined || image.offset > this.#newest.offset) this.#newest = image
  }

  #checkLeader(broker: Broker, replica: LocalReplica): void {
    const { leader, log } = replica
    // A leader that still compares its log serves nobody.
    if (leader === undefined || replica.takeover.comparison !== undefined) return
    const { leaderEpoch, highWatermark } = leader
    const last = this.#leaders.get(replica)
    if (last?.leaderEpoch === leaderEpoch && last.highWatermark === highWatermark) return
    this.#leaders.set(replica, { leaderEpoch, highWatermark })
    const key = `${replica.topicId} ${replica.partition}`
    if (last?.leaderEpoch !== leaderEpoch) {
      // A node that was paused during its election may learn of it when another one leads already.
      const promised = this.#promised.get(key)
      const isLater = promised !== undefined && promised.leaderEpoch < leaderEpoch
      const isShorter = isLater && log.logEndOffset < promised.offset
      if (isShorter && !this.#damages && this.#flushesFirst(replica.topic) && !this.#isFoundOut(broker.nodeId, replica))
        broken(
          `broker ${broker.nodeId} leads ${replica.topic}-${replica.partition} in epoch ${leaderEpoch} with a log up to ${log.logEndOffset}, though the high watermark was ${promised.offset}`,
        )
    }
    if (highWatermark > (this.#promised.get(key)?.offset ?? 0)) this.#promised.set(key, { offset: highWatermark, leaderEpoch })
  }

  /** A restored backup may lead for a moment while there are eligible leader replicas. No record is acknowledged in that time. */
  #isFoundOut(brokerId: number, { topicId, partition }: LocalReplica): boolean {
    const elr = this.#newest?.topicsById.get(topicId)?.partitions[partition]?.elr ?? []
    return elr.length > 0 && this.#watched.some(({ node }) => node.id === brokerId && node.isRestored)
  }

  /**
   * Checks that all in-sync replicas have the same bytes up to the high watermark, on running and stopped nodes. In a compacted topic, a
   * consumer with read_committed must get the same from each.
   */
  checkLogs(): void {
    for (const { node } of this.#watched) {
      if (node.broker === undefined || node.closing) continue
      for (const replica of node.broker.replicas.all()) {
        if (replica.leader !== undefined) this.#compare(node, replica, replica.leader.highWatermark)
      }
    }
  }

  /** Checks that all replicas have all records. */
  checkWhole(): void {
    for (const { node } of this.#watched) {
      for (const replica of node.broker?.replicas.all() ?? []) {
        if (replica.leader !== undefined) this.#compare(node, replica, replica.log.logEndOffset)
      }
    }
  }

  #compare(leading: ClusterNode, replica: LocalReplica, endOffset: number): void {
    const { topic, topicId, partition, log } = replica
    const state = this.#newest?.topicsById.get(topicId)?.partitions[partition]
    // Skips a former leader: another ISR agreed to the high watermark that it still shows.
    if (state === undefined || state.leaderEpoch !== replica.leader!.leaderEpoch) return
    const compacts = this.#compacts(topic)
    // A new leader's high watermark may be lower than an earlier one, up to which a replica has compacted its log.
    if (compacts && !knowsLatest(replica.leader!)) return
    const batches = storedBatches(diskOf(leading), topic, partition)
    if (batches === undefined) return
    for (const id of state.isr) {
      const member = this.#watched.find(({ node }) => node.id === id)?.node
      if (member === undefined || member === leading) continue
      // Skips a node whose disk was replaced, while the cluster does not know it yet.
      if (member.lostDirectoryId !== undefined && this.#newest!.brokers.get(id)?.directoryId === member.lostDirectoryId) continue
      // Skips a node that started from a backup and has not caught up.
      if (member.isRestored && !member.serves) continue
      const copy = findReplica(member, topicId, partition)
      if (copy === undefined && !this.#flushesFirst(topic)) continue
      const theirs = storedBatches(diskOf(member), topic, partition)
      if (theirs === undefined) {
        if (endOffset > log.localStartOffset) broken(`broker ${id} is in sync for ${topic}-${partition} and has no log of it`)
        continue
      }
      // As a leader it would make the others delete the records before its start.
      if (copy !== undefined && copy.log.logStartOffset > 0 && this.#topics.some(({ name, keepsAll }) => name === topic && keepsAll))
        broken(`broker ${id} is in sync for ${topic}-${partition}, but its log starts at ${copy.log.logStartOffset}`)
      const logStartOffset = copy?.log.localStartOffset ?? firstOffset(theirs)
      // Retention may have emptied a log. Its start is then known only once it is open again.
      if (logStartOffset === undefined) continue
      const copies = [
        { batches, logStartOffset: log.localStartOffset },
        { batches: theirs, logStartOffset },
      ] as const
      let difference = firstDifference(...copies, endOffset)
      if (difference !== undefined && compacts) difference = committedDifference(...copies, endOffset)
      if (difference !== undefined)
        broken(`${topic}-${partition}, leader ${leading.id} and broker ${id}, which is in sync, differ below ${endOffset}: ${difference}`)
    }
  }

  #flushesFirst(topic: string): boolean {
    return this.#topics.find(({ name }) => name === topic)?.flushesFirst ?? true
  }

  #compacts(topic: string): boolean {
    return (
      topic === '__consumer_offsets' ||
      topic === '__transaction_state' ||
      this.#topics.some(({ name, compacts }) => name === topic && compacts)
    )
  }
}

function checkPartition({ name }: TopicImage, { partition, replicas, isr, elr, leader }: PartitionImage): void {
  if (leader !== -1 && !isr.includes(leader)) broken(`${name}-${partition} is led by ${leader}, the ISR is ${isr.join(', ')}`)
  const strange = [...isr, ...elr].find(id => !replicas.includes(id))
  if (strange !== undefined)
    broken(`${name}-${partition} has ${strange} in its in-sync or eligible set, its replicas are ${replicas.join(', ')}`)
  const both = isr.find(id => elr.includes(id))
  if (both !== undefined) broken(`${name}-${partition} has ${both} both in sync and eligible`)
}

function diskOf({ host: { storage }, directory }: ClusterNode) {
  return { storage, directory }
}

function findReplica({ broker }: ClusterNode, topicId: string, partition: number): LocalReplica | undefined {
  for (const replica of broker?.replicas.all() ?? []) if (replica.topicId === topicId && replica.partition === partition) return replica
  return undefined
}

/** Returns a hash of the image's content that does not depend on the order of the content. */
function hashOf(image: MetadataImage): number {
  let sum = image.epoch
  for (const record of recordsOf(image)) {
    const bytes = encodeRecord(record, { level: formatLevel(image) })
    sum += crc32c(bytes, 0, bytes.length) >>> 0
  }
  return sum
}

function firstOffset(batches: Iterable<{ readonly baseOffset: number }>): number | undefined {
  for (const { baseOffset } of batches) return baseOffset
  return undefined
}

function broken(how: string): never {
  throw new AssertionError(how)
}
