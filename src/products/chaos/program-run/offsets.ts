// How far the program has come in each partition that it reads: those of its input, and those of its own queues.
import type { ClusterView } from '../../testing/fixtures/cluster-view.ts'
import { eventsOf } from '../story/events.ts'
import type { RequestLog } from '../story/request-log.ts'
import type { Position } from './subject.ts'
import { partitionOf } from './tally.ts'

/** Longest interval of commits that is waited for. Flink and Kafka Connect commit each minute. */
export const FIRST_COMMIT_MS = 65_000
/** A program that commits no offsets is taken to be done with a record this long after its delivery. */
const WORK_MS = 1000

export interface OffsetsOptions {
  readonly view: ClusterView
  readonly log: RequestLog
  readonly nowMs: () => number
  /** The topics of the input. */
  readonly topics: readonly string[]
  /** Whether the program commits offsets. Undefined in the run without faults. */
  readonly commits: boolean | undefined
}

export class Offsets {
  readonly #o: OffsetsOptions
  /** The highest offset that a group of the program has committed, by `partitionOf`. */
  readonly #committed = new Map<string, number>()
  /** The lowest among the groups that have members now. */
  readonly #slowest = new Map<string, number>()

  constructor(o: OffsetsOptions) {
    this.#o = o
  }

  /** Reads the committed offsets from the coordinators. */
  poll(): void {
    const { view, topics } = this.#o
    this.#slowest.clear()
    for (const { groupId, isShared, members } of view.groups()) {
      const inputs = topics.flatMap(topic => view.topic(topic)?.partitions.map((_, partition) => ({ topic, partition })) ?? [])
      const offsets = isShared
        ? inputs.map(place => ({ ...place, offset: view.shareStart(groupId, place) ?? -1 }))
        : view.committed(groupId)
      for (const place of offsets.filter(({ offset }) => offset >= 0)) {
        const [partition, { offset }] = [partitionOf({ place }), place]
        this.#committed.set(partition, Math.max(offset, this.#committed.get(partition) ?? 0))
        if (members.length > 0) this.#slowest.set(partition, Math.min(offset, this.#slowest.get(partition) ?? offset))
      }
    }
  }

  /** True if a group has an offset in this partition. A share group has one from its first fetch on. */
  has(partition: string): boolean {
    return this.#committed.has(partition)
  }

  readonly isCommitted = (place: Position | undefined): boolean =>
    place !== undefined && place.offset < (this.#committed.get(partitionOf({ place })) ?? 0)

  /** True if the program is done with the record, as far as a broker can tell. An input of `--feed` is done when it is accepted. */
  readonly isPassed = (place: Position | undefined): boolean => {
    const { view, nowMs, commits = this.#committed.size > 0 || (view.groups().length > 0 && nowMs() < FIRST_COMMIT_MS) } = this.#o
    if (place === undefined) return true
    return commits
      ? this.isCommitted(place) && place.offset < (this.#slowest.get(partitionOf({ place })) ?? Infinity)
      : this.isWorkedOn(place)
  }

  /** True if the program has had the record for a moment. */
  isWorkedOn(place: Position): boolean {
    return this.#o.nowMs() - this.deliveredMs(place) > WORK_MS
  }

  /** The time of the first delivery of this record or a later one; Infinity if there was none. */
  deliveredMs({ topic, partition, offset }: Position): number {
    const first = this.#o.log.events.find(
      event => event.type === 'delivery' && event.topic === topic && event.partition === partition && event.lastOffset >= offset,
    )
    return first?.atMs ?? Number.POSITIVE_INFINITY
  }

  /** The topics beside the input for which a group of the program has asked for offsets. */
  consumedTopics(): string[] {
    const asked = eventsOf(this.#o.log.events, 'position').flatMap(({ source, topic }) => (source === 'committed' ? topic : []))
    return [...new Set(asked)].filter(topic => !this.#o.topics.includes(topic))
  }

  /** The records that the program has written to these topics, and has not committed past. */
  waitingIn(topics: readonly string[]): { readonly topic: string; readonly ids: readonly string[] }[] {
    const writes = topics.length === 0 ? [] : eventsOf(this.#o.log.events, 'write').filter(({ topic }) => topics.includes(topic))
    return writes.flatMap(({ topic, partition, offset, records }) =>
      records.flatMap(({ ids }, i) =>
        offset === undefined || this.isCommitted({ topic, partition, offset: offset + i }) ? [] : { topic, ids },
      ),
    )
  }
}
