// The history of all writes and reads, taken from the requests of the clients, for the judge of `ottla/testing`.
// The records of a user's program have no ids. So a record is named by its producer id and sequence, or else by the first timestamp of its
// batch. Whether a record that is sent again may be stored twice is the program's choice, and for the test to judge.

import type { Broker } from '../../../broker/broker.ts'
import { isInternalTopic } from '../../../coordinators/internal-topics.ts'
import type { TopicImage } from '../../../metadata/image/image.ts'
import { Produce } from '../../../protocol/api/00-produce.ts'
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import * as batch from '../../../protocol/batch.ts'
import { NONE } from '../../../protocol/errors.ts'
import type { Api, RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import { type Exchange, topicName } from '../../chaos/aims/requests.ts'
import type { Anomaly } from '../../chaos/judge/anomalies.ts'
import { checkHistory } from '../../chaos/judge/check-history.ts'
import { History, type SeenRecord } from '../../chaos/judge/history.ts'
import type { SimulatedCluster } from '../cluster/cluster.ts'
import { storedBatches } from '../cluster/stored-batches.ts'

export class WireHistory {
  readonly #history = new History()
  readonly #sent = new Set<string>()
  /** The highest leader epoch in which a client got an answer, by `topicId-partition`. */
  readonly #epochs = new Map<string, number>()

  /** @returns a function for the answer */
  note({ api, broker, sender, request }: Exchange): ((response: never) => void) | undefined {
    if (api === (Produce as Api)) return this.#produce(broker, sender, request as RequestOf<typeof Produce>)
    return api === (Fetch as Api) ? response => this.#read(broker, sender, response) : undefined
  }

  /** Compares the history with the logs of the leaders. Partitions without a leader are judged by the history alone. */
  judge({ nodes }: SimulatedCluster): Anomaly[] {
    const finals = nodes.flatMap(({ node, host: { storage }, directory }) =>
      [...(node?.broker.replicas.all() ?? [])].flatMap(({ topic, topicId, partition, leader, log }) => {
        if (leader === undefined || isInternalTopic(topic) || log.config.cleanupPolicy.includes('compact')) return []
        if (this.#isDeposed(node!.broker, topicId, partition)) return []
        const batches = [...(storedBatches({ storage, directory }, topic, partition) ?? [])]
        const { logStartOffset, logEndOffset: endOffset } = log
        const records = batches
          .flatMap(({ bytes }) => recordsOf(topicId, partition, bytes))
          .filter(({ offset }) => offset >= logStartOffset)
        return [{ type: 'final', topic: `${topic} ${topicId}`, partition, logStartOffset, endOffset, records } as const]
      }),
    )
    return checkHistory([...this.#history.events, ...finals], { hasGaps: () => true, leadersDie: true })
  }

  /** A broker that stands still or is cut off may take itself for a leader, and lacks what its successor has acknowledged. */
  #isDeposed({ image }: Broker, topicId: string, partition: number): boolean {
    const epoch = image.topicsById.get(topicId)?.partitions[partition]?.leaderEpoch ?? -1
    return epoch < (this.#epochs.get(`${topicId}-${partition}`) ?? 0)
  }

  #noteEpoch(topic: TopicImage | undefined, partition: number): void {
    const key = `${topic?.topicId}-${partition}`
    this.#epochs.set(key, Math.max(this.#epochs.get(key) ?? 0, topic?.partitions[partition]?.leaderEpoch ?? 0))
  }

  #produce(broker: Broker, producer: string, { acks, topicData }: RequestOf<typeof Produce>) {
    const idsOf = new Map<string, readonly string[]>()
    for (const { partitionData, ...reference } of topicData) {
      const topic = broker.image.topics.get(topicName(broker, reference))
      for (const { index: partition, records } of topic === undefined ? [] : partitionData) {
        const ids = recordsOf(topic!.topicId, partition, records).map(({ id }) => id!)
        idsOf.set(`${topic!.name}-${partition}`, ids)
        const place = { topic: `${topic!.name} ${topic!.topicId}`, partition }
        for (const id of ids.filter(each => !this.#sent.has(each))) {
          this.#sent.add(id)
          this.#history.add({ type: 'sent', ...place, id, producer, acks: acks as -1 | 0 | 1, idempotent: false })
        }
      }
    }
    return ({ responses }: ResponseOf<typeof Produce>): void => {
      for (const { partitionResponses, ...reference } of responses) {
        for (const { index, errorCode = NONE, baseOffset } of partitionResponses) {
          const ids = errorCode === NONE && baseOffset >= 0 ? (idsOf.get(`${topicName(broker, reference)}-${index}`) ?? []) : []
          if (ids.length > 0) this.#noteEpoch(broker.image.topics.get(topicName(broker, reference)), index)
          for (const [delta, id] of ids.entries()) this.#history.add({ type: 'acked', id, offset: baseOffset + delta })
        }
      }
    }
  }

  #read(broker: Broker, sender: string, { responses }: ResponseOf<typeof Fetch>): void {
    for (const { partitions, ...reference } of responses) {
      const topic = broker.image.topics.get(topicName(broker, reference))
      if (topic === undefined || isInternalTopic(topic.name)) continue
      for (const { partitionIndex: partition, records: chunks } of partitions) {
        const records = recordsOf(topic.topicId, partition, Buffer.concat([chunks ?? []].flat()))
        const reader = `${sender}, fetch ${this.#history.events.length}`
        if (records.length === 0) continue
        this.#noteEpoch(topic, partition)
        this.#history.add({ type: 'read', topic: `${topic.name} ${topic.topicId}`, partition, reader, records })
      }
    }
  }
}

/** The records of all whole batches, without the markers of transactions. */
function recordsOf(topicId: string, partition: number, bytes: Buffer | null): SeenRecord[] {
  const records: SeenRecord[] = []
  for (let at = 0; bytes !== null && at + batch.BATCH_HEADER_BYTES <= bytes.length; at += batch.batchSize(bytes, at)) {
    if (batch.isControl(bytes, at) || at + batch.batchSize(bytes, at) > bytes.length) continue
    const [producerId, sequence] = [batch.producerId(bytes, at), batch.baseSequence(bytes, at)]
    const source = producerId < 0 ? batch.baseTimestamp(bytes, at) : `${producerId}/${batch.producerEpoch(bytes, at)}`
    for (let delta = 0; delta <= batch.lastOffsetDelta(bytes, at); delta++) {
      const id = `record ${Math.max(sequence, 0) + delta} of ${source} for ${topicId}-${partition}`
      records.push({ id, offset: batch.baseOffset(bytes, at) + delta, intact: true })
    }
  }
  return records
}
