// Counts the requests of clients. It stands in front of the handlers, so a node that serves no metrics does no work for them.
import { CloseConnection, type HandlerResult, type Interceptor, NO_RESPONSE } from '../../broker/handler.ts'
import type { Clock } from '../../env/env.ts'
import type { MetadataImage } from '../../metadata/image/image.ts'
import { Durations } from '../../metrics/durations.ts'
import { firstErrorIn } from '../../metrics/first-error.ts'
import type { MetricsPage } from '../../metrics/page.ts'
import { Produce } from '../../protocol/api/00-produce.ts'
import { Fetch } from '../../protocol/api/01-fetch.ts'
import { ShareFetch } from '../../protocol/api/78-share-fetch.ts'
import { recordCount } from '../../protocol/batch.ts'
import { errorName, KafkaError, NONE, UNKNOWN_SERVER_ERROR } from '../../protocol/errors.ts'
import type { Api, RequestOf, ResponseOf } from '../../protocol/schema.ts'

/** Kafka's quantiles, written as in its metrics. */
const QUANTILES = ['0.50', '0.75', '0.95', '0.98', '0.99', '0.999']

/** By the end of the metric's name. */
const TOPIC_METRICS = {
  messagesIn: 'kafka_server_brokertopicmetrics_messagesin_total',
  bytesIn: 'kafka_server_brokertopicmetrics_bytesin_total',
  bytesOut: 'kafka_server_brokertopicmetrics_bytesout_total',
  produced: 'kafka_server_brokertopicmetrics_totalproducerequests_total',
  produceFailed: 'kafka_server_brokertopicmetrics_failedproducerequests_total',
  fetched: 'kafka_server_brokertopicmetrics_totalfetchrequests_total',
  fetchFailed: 'kafka_server_brokertopicmetrics_failedfetchrequests_total',
} as const
type TopicCounts = Record<keyof typeof TOPIC_METRICS, number>

interface ApiCounts {
  readonly api: Api
  readonly byVersion: Map<number, number>
  readonly byError: Map<number, number>
  readonly durations: Durations
}

export class RequestCounters {
  readonly #clock: Clock
  readonly #all = noCounts()
  readonly #topics = new Map<string, TopicCounts>()
  readonly #apis = new Map<Api, ApiCounts>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @param next  receives the requests in place of their handlers */
  inFrontOf(next?: Interceptor): Interceptor {
    return (handler, broker, request, context) => {
      const counts = this.#countsOf(handler.api)
      add(counts.byVersion, context.version)
      const startedAt = this.#clock.now()
      const answered = (answer: HandlerResult<Api>) => {
        this.#ended(counts, startedAt, errorIn(handler.api, answer))
        if (handler.api === (Produce as Api)) this.#produced(request as never, answer as never, broker.image)
        else if (handler.api === (Fetch as Api) || handler.api === (ShareFetch as Api)) this.#fetched(answer as never, broker.image)
      }
      const failed = (error: unknown) => this.#ended(counts, startedAt, error instanceof KafkaError ? error.code : UNKNOWN_SERVER_ERROR)
      try {
        const answer = next === undefined ? handler.handle(broker, request as never, context) : next(handler, broker, request, context)
        if (answer instanceof Promise) answer.then(answered, failed)
        else answered(answer)
        return answer
      } catch (error) {
        failed(error)
        throw error
      }
    }
  }

  /** Counts a batch that reached its topic without a request of a client. */
  writtenByBroker(topic: string, batch: Buffer, image: MetadataImage): void {
    this.#written(this.#topic(topic, image), batch)
  }

  /** Topics that no longer exist are forgotten. */
  putInto(page: MetricsPage, { topics }: MetadataImage): void {
    const now = this.#clock.now()
    for (const topic of this.#topics.keys()) if (!topics.has(topic)) this.#topics.delete(topic)
    for (const key of Object.keys(TOPIC_METRICS) as (keyof TopicCounts)[]) {
      page.put(TOPIC_METRICS[key], this.#all[key])
      for (const [topic, counts] of this.#topics) page.put(TOPIC_METRICS[key], counts[key], { topic })
    }
    for (const { request, byVersion, byError, durations } of [...this.#apis.values()].flatMap(named)) {
      for (const [version, count] of byVersion) page.put('kafka_network_requestmetrics_requests_total', count, { request, version })
      for (const [code, count] of byError)
        page.put('kafka_network_requestmetrics_errors_total', count, { request, error: code === NONE ? 'NONE' : errorName(code) })
      const values = durations.quantiles(QUANTILES.map(Number), now)
      const quantiles = Object.fromEntries(QUANTILES.map((text, i) => [text, values[i]!]))
      const { count, sumMs: sum } = durations
      page.putSummary('kafka_network_requestmetrics_totaltimems', { count, sum, quantiles }, { request })
    }
  }

  #countsOf(api: Api): ApiCounts {
    let counts = this.#apis.get(api)
    if (counts === undefined) this.#apis.set(api, (counts = { api, byVersion: new Map(), byError: new Map(), durations: new Durations() }))
    return counts
  }

  #ended({ byError, durations }: ApiCounts, startedAt: number, errorCode: number): void {
    const now = this.#clock.now()
    add(byError, errorCode)
    durations.add(now - startedAt, now)
  }

  #produced({ topicData }: RequestOf<typeof Produce>, answer: HandlerResult<typeof Produce>, image: MetadataImage): void {
    const responses = isMessage(answer) ? answer.responses : undefined
    // An answer has the topics and partitions of its request, in their order. Topics without partitions are left out.
    let answeredTopics = 0
    for (const { name, topicId, partitionData } of topicData) {
      if (partitionData.length === 0) continue
      const results = responses?.[answeredTopics++]?.partitionResponses
      const counts = this.#topic(name || image.topicsById.get(topicId)?.name, image)
      for (const [i, { records }] of partitionData.entries()) {
        count(this.#all, counts, 'produced', 1)
        if (records === null || (results?.[i]?.errorCode ?? NONE) !== NONE) count(this.#all, counts, 'produceFailed', 1)
        else this.#written(counts, records)
      }
    }
  }

  #written(counts: TopicCounts | undefined, batch: Uint8Array): void {
    count(this.#all, counts, 'messagesIn', recordCount(batch, 0))
    count(this.#all, counts, 'bytesIn', batch.length)
  }

  /** The answer to a share fetch has the same fields, without the name of the topic. */
  #fetched(answer: HandlerResult<typeof Fetch>, image: MetadataImage): void {
    if (!isMessage(answer)) return
    for (const { topic, topicId, partitions } of answer.responses) {
      const counts = this.#topic(topic || image.topicsById.get(topicId ?? '')?.name, image)
      for (const { errorCode = NONE, records } of partitions) {
        count(this.#all, counts, 'fetched', 1)
        if (errorCode !== NONE) count(this.#all, counts, 'fetchFailed', 1)
        else count(this.#all, counts, 'bytesOut', sizeOf(records))
      }
    }
  }

  /** Clients may name any topic, so only existing ones have counters of their own. */
  #topic(name: string | undefined, { topics }: MetadataImage): TopicCounts | undefined {
    if (name === undefined) return undefined
    let counts = this.#topics.get(name)
    if (counts === undefined && topics.has(name)) this.#topics.set(name, (counts = noCounts()))
    return counts
  }
}

/** As in Kafka, the fetch requests of consumers have two names: in its cluster, followers send fetch requests as well. */
function named({ api, ...counts }: ApiCounts) {
  const names = api === (Fetch as Api) ? ['Fetch', 'FetchConsumer'] : [api.name]
  return names.map(request => ({ request, ...counts }))
}

function noCounts(): TopicCounts {
  return { messagesIn: 0, bytesIn: 0, bytesOut: 0, produced: 0, produceFailed: 0, fetched: 0, fetchFailed: 0 }
}

function count(all: TopicCounts, ofTopic: TopicCounts | undefined, key: keyof TopicCounts, amount: number): void {
  all[key] += amount
  if (ofTopic !== undefined) ofTopic[key] += amount
}

function add(counts: Map<number, number>, key: number): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}

function isMessage<A extends Api>(answer: HandlerResult<A>): answer is ResponseOf<A> {
  return answer !== NO_RESPONSE && !(answer instanceof CloseConnection)
}

function errorIn({ response }: Api, answer: HandlerResult<Api>): number {
  return isMessage(answer) ? firstErrorIn(response, answer as object) : NONE
}

function sizeOf(records: Uint8Array | readonly Uint8Array[] | null | undefined): number {
  if (records == null) return 0
  return records instanceof Uint8Array ? records.length : records.reduce((sum, { length }) => sum + length, 0)
}
