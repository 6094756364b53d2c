// Rules that must hold for a broker between any two events. Throws at the first violation.
// A simulation runs these checks some ten thousand times, so they compare numbers, and build text only for a violation.

import type { Broker } from '../../broker/broker.ts'
import type { LocalReplica } from '../../replication/local-replica.ts'
import { AssertionError } from '../../util/assert.ts'

/** The state of a replica at the last check. */
interface LastSeen {
  logStartOffset: number
  /** -1 if it was not the leader. */
  leaderEpoch: number
  highWatermark: number
}

/** The broker process that led a partition in each leader epoch, by topic id, partition and epoch. */
export type Leaders = Map<string, string>

/** Checks a broker over all its restarts: remembers values that must never go back or be used twice. */
export class Invariants {
  readonly #lastSeen = new WeakMap<LocalReplica, LastSeen>()
  readonly #leaders: Leaders
  /** Log start offset by topic id and partition. */
  readonly #logStartOffsets = new Map<string, number>()

  readonly #copiesMove: boolean
  readonly #isLoose: (topic: string) => boolean

  /**
   * @param leaders  shared by all brokers of a cluster
   * @param o.copiesMove  true: a broker may lose a replica and later get a new one, which starts empty
   * @param o.isLoose  true for topics that do not flush before they acknowledge.
   * After a power loss the next leader may have fewer records, and a lower log start offset
   */
  constructor(
    leaders: Leaders = new Map(),
    { copiesMove = false, isLoose = () => false }: { readonly copiesMove?: boolean; readonly isLoose?: (topic: string) => boolean } = {},
  ) {
    this.#leaders = leaders
    this.#copiesMove = copiesMove
    this.#isLoose = isLoose
  }

  check(broker: Pick<Broker, 'nodeId' | 'replicas'>, processNumber: number): void {
    for (const replica of broker.replicas.all()) {
      const last = this.#lastSeen.get(replica)
      if (last === undefined) this.#lastSeen.set(replica, this.#firstSeen(replica))
      else this.#checkReplica(replica, last, { processNumber, brokerId: broker.nodeId })
    }
  }

  #firstSeen(replica: LocalReplica): LastSeen {
    const key = `${replica.topicId} ${replica.partition}`
    const { logStartOffset, logEndOffset } = replica.log
    const isNew = this.#copiesMove && logEndOffset === 0
    if (isNew) this.#logStartOffsets.delete(key)
    const before = this.#logStartOffsets.get(key) ?? 0
    if (logStartOffset < before && !this.#mayGoBack(replica))
      broken(replica, `its log start went back from ${before} to ${logStartOffset} after a restart`)
    return { logStartOffset, leaderEpoch: -1, highWatermark: 0 }
  }

  #checkReplica(replica: LocalReplica, last: LastSeen, { processNumber, brokerId }: { processNumber: number; brokerId: number }): void {
    const { log, leader } = replica
    const { logStartOffset, flushedOffset, ackableOffset, writtenOffset, logEndOffset } = log
    if (logStartOffset > logEndOffset) broken(replica, `starts at ${logStartOffset} after its end ${logEndOffset}`)
    if (flushedOffset > writtenOffset) broken(replica, `is flushed up to ${flushedOffset}, written up to ${writtenOffset}`)
    if (writtenOffset > logEndOffset) broken(replica, `is written up to ${writtenOffset}, its end is ${logEndOffset}`)
    if (ackableOffset > writtenOffset) broken(replica, `may be acknowledged up to ${ackableOffset}, written up to ${writtenOffset}`)
    if (logStartOffset !== last.logStartOffset) {
      if (logStartOffset < last.logStartOffset && !this.#mayGoBack(replica))
        broken(replica, `its log start went back from ${last.logStartOffset} to ${logStartOffset}`)
      last.logStartOffset = logStartOffset
      this.#logStartOffsets.set(`${replica.topicId} ${replica.partition}`, logStartOffset)
    }
    if (leader === undefined) return

    const { leaderEpoch, highWatermark } = leader
    if (highWatermark > ackableOffset)
      broken(replica, `has the high watermark ${highWatermark}, but may acknowledge only up to ${ackableOffset}`)
    if (leaderEpoch !== last.leaderEpoch) this.#noteLeader(replica, leaderEpoch, `${processNumber} of broker ${brokerId}`)
    else if (highWatermark < last.highWatermark)
      broken(replica, `high watermark went back from ${last.highWatermark} to ${highWatermark} in epoch ${leaderEpoch}`)
    last.leaderEpoch = leaderEpoch
    last.highWatermark = highWatermark
  }

  /** A follower that has lost its first segments begins again, empty and at offset 0. */
  #mayGoBack({ topic, leader, log }: LocalReplica): boolean {
    return this.#isLoose(topic) || (leader === undefined && log.logEndOffset === 0)
  }

  #noteLeader(replica: LocalReplica, leaderEpoch: number, processNumber: string): void {
    const key = `${replica.topicId} ${replica.partition} ${leaderEpoch}`
    const before = this.#leaders.get(key) ?? processNumber
    if (before !== processNumber)
      broken(
        replica,
        `is led under epoch ${leaderEpoch} by process ${processNumber}, but process ${before} has already led it in that epoch`,
      )
    this.#leaders.set(key, processNumber)
  }
}

function broken(replica: LocalReplica, how: string): never {
  throw new AssertionError(`${replica.topic}-${replica.partition}: ${how}`)
}
