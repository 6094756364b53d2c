// kafkajs repeats a commit that has failed only with its next records. If a fault hits the last one, a correct program keeps a lag for
// ever. Records of such a lag count as done if all of this was seen:
// - the group has got each of them in a fetch response
// - a member has tried to commit them
// - the member that has their partition now has long been fetching from behind them, so it is not at work on them again

import type { Broker } from '../../../broker/broker.ts'
import { CloseConnection, type Interceptor } from '../../../broker/handler.ts'
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import { OffsetCommit } from '../../../protocol/api/08-offset-commit.ts'
import * as batch from '../../../protocol/batch.ts'
import type { Api, RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import type { Join } from '../../chaos/aims/idle-member.ts'
import { topicName } from '../../chaos/aims/requests.ts'
import type { GroupPosition, PartitionRef } from '../../testing/fixtures/cluster-view.ts'
import type { KafkaView } from '../../testing/fixtures/kafka-view.ts'
import { subscribedTopics } from '../../testing/requests/group-readers.ts'
import type { TriedCommit } from '../sandbox/kafkajs-consumers.ts'
import { AFTER_FAULT_MS } from './rest.ts'
import type { Story } from './story.ts'

/** kafkajs has this assignor and, unlike `ottla/kafkajs`, tells no name of its software. */
const ASSIGNOR_OF_KAFKAJS = 'RoundRobinAssigner'

/** The fetches of one host from one partition. */
interface Reading {
  /** The offset of the newest fetch. */
  offset: number
  /** Times of the first and of the newest fetch from this offset. */
  sinceMs: number
  lastMs: number
  /** The offsets that each response has brought. The end is exclusive. */
  readonly delivered: { readonly start: number; readonly end: number }[]
}

export interface UnsentParts {
  readonly story: Story
  /** By host and group. */
  readonly joins: ReadonlyMap<string, ReadonlyMap<string, Join>>
}

export class UnsentCommits {
  readonly #parts: UnsentParts
  /** By host, topic and partition. */
  readonly #readings = new Map<string, Reading>()
  /** The highest offset of a failed commit, by group, topic and partition. */
  readonly #tried = new Map<string, number>()

  constructor(parts: UnsentParts) {
    this.#parts = parts
  }

  /** Returns an interceptor that notes the requests of kafkajs, and passes them on. */
  around(next: Interceptor): Interceptor {
    return (handler, broker, request, context) => {
      const [host, body] = [context.connection.clientHost, request as unknown]
      const answer = next(handler, broker, request, context)
      if (context.session.software || !this.#parts.joins.has(host)) return answer
      // A process that is killed at this request never sees its commit fail.
      if (handler.api === (OffsetCommit as Api) && answer instanceof CloseConnection)
        this.noteFailed(commitOf(broker, body as RequestOf<typeof OffsetCommit>))
      if (handler.api !== (Fetch as Api)) return answer
      const onAnswer = this.#noteFetch(broker, host, body as RequestOf<typeof Fetch>)
      if (answer instanceof Promise) answer.then(onAnswer, () => undefined)
      else onAnswer(answer)
      return answer
    }
  }

  noteFailed({ groupId, topics }: TriedCommit): void {
    for (const { topic, partitions } of topics) {
      for (const { partition, offset } of partitions) {
        const key = keyOf(groupId, { topic, partition })
        this.#tried.set(key, Math.max(Number(offset), this.#tried.get(key) ?? 0))
      }
    }
  }

  /**
   * Judges the lag of a group whose members have long been fetching from the end.
   * @returns true if its records are done; else the reason why they are not, or undefined for any other group
   */
  async explainLag(view: KafkaView, groupId: string): Promise<true | string | undefined> {
    if (view.group(groupId)?.state !== 'Stable') return undefined
    const positions = await view.positions(groupId)
    const hasNoLagAt = async (offsetOf: (position: GroupPosition) => number) =>
      (await view.lagAt(positions.map(each => ({ ...each, offset: Math.max(each.offset, offsetOf(each)) })))) === 0
    if (positions.length === 0 || !(await hasNoLagAt(each => this.#restingOffset(groupId, each)))) return undefined
    if (!(await hasNoLagAt(each => this.#deliveredOffset(view, groupId, each)))) return 'has skipped records'
    const isTried = this.#parts.story.hasFaults && (await hasNoLagAt(each => this.#tried.get(keyOf(groupId, each)) ?? 0))
    return isTried || 'was not seen to commit all records'
  }

  /** @returns a function for the answer */
  #noteFetch(broker: Broker, host: string, { topics }: RequestOf<typeof Fetch>): (answer: unknown) => void {
    const { nowMs } = this.#parts.story
    const starts = new Map<string, number>()
    for (const topic of topics) {
      for (const { partition, fetchOffset: offset } of topic.partitions) {
        const key = keyOf(host, { topic: topicName(broker, topic), partition })
        const reading = this.#readings.get(key) ?? { offset, sinceMs: nowMs, lastMs: nowMs, delivered: [] }
        Object.assign(reading, { offset, sinceMs: reading.offset === offset ? reading.sinceMs : nowMs, lastMs: nowMs })
        this.#readings.set(key, reading)
        starts.set(key, offset)
      }
    }
    return answer => {
      for (const { partitions, ...topic } of (answer as Partial<ResponseOf<typeof Fetch>>).responses ?? []) {
        for (const { partitionIndex: partition, records } of partitions) {
          const key = keyOf(host, { topic: topicName(broker, topic), partition })
          const [start, end] = [starts.get(key), endOffsetOf(Buffer.concat([records ?? []].flat()))]
          if (start !== undefined && end > start) this.#readings.get(key)!.delivered.push({ start, end })
        }
      }
    }
  }

  /** kafkajs fetches from behind the last record that its handler has finished. Other clients fetch ahead of their handlers. */
  #restingOffset(groupId: string, position: PartitionRef): number {
    const { nowMs } = this.#parts.story
    const rests = ({ sinceMs, lastMs }: Reading) => lastMs - sinceMs >= AFTER_FAULT_MS && nowMs - lastMs < AFTER_FAULT_MS
    return Math.max(0, ...this.#readingsOf(groupId, position).flatMap(reading => (rests(reading) ? [reading.offset] : [])))
  }

  /** The end of the records that the group has got without a gap, from its position on, or from where it began to read. */
  #deliveredOffset(view: KafkaView, groupId: string, position: GroupPosition): number {
    const ranges = this.#readingsOf(groupId, position).flatMap(({ delivered }) => delivered)
    const first = Math.max(position.offset, view.firstFetch(groupId, position) ?? 0)
    return ranges
      .sort((a, b) => a.start - b.start)
      .reduce((offset, { start, end }) => (start <= offset ? Math.max(offset, end) : offset), first)
  }

  #readingsOf(groupId: string, position: PartitionRef): Reading[] {
    return [...this.#parts.joins].flatMap(([host, joins]) => {
      // A fetch names no group, so this must be the only one that reads the topic there.
      const reads = (join: Join) => !('protocols' in join) || subscribedTopics(join.protocols).includes(position.topic)
      const [reader, other] = [...joins.values()].filter(reads)
      const isKafkajs = reader !== undefined && 'protocols' in reader && reader.protocols.some(({ name }) => name === ASSIGNOR_OF_KAFKAJS)
      return isKafkajs && reader.groupId === groupId && other === undefined ? (this.#readings.get(keyOf(host, position)) ?? []) : []
    })
  }
}

function commitOf(broker: Broker, { groupId, topics }: RequestOf<typeof OffsetCommit>): TriedCommit {
  return {
    groupId,
    topics: topics.map(topic => ({
      topic: topicName(broker, topic),
      partitions: topic.partitions.map(({ partitionIndex: partition, committedOffset: offset }) => ({ partition, offset })),
    })),
  }
}

/** The offset after the last whole batch; 0 if there is none. */
function endOffsetOf(bytes: Buffer): number {
  let endOffset = 0
  for (let at = 0; at + batch.BATCH_HEADER_BYTES <= bytes.length; at += batch.batchSize(bytes, at)) {
    if (at + batch.batchSize(bytes, at) <= bytes.length) endOffset = batch.baseOffset(bytes, at) + batch.lastOffsetDelta(bytes, at) + 1
  }
  return endOffset
}

function keyOf(owner: string, { topic, partition }: PartitionRef): string {
  return `${owner} ${topic}-${partition}`
}
