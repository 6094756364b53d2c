// Stands between the program's requests and the brokers. An experiment sets a trigger for a step of the program, or refuses its writes.
import { CloseConnection, type Interceptor } from '../../../broker/handler.ts'
import { sleep } from '../../../env/env.ts'
import type { Produce } from '../../../protocol/api/00-produce.ts'
import type { ShareFetch } from '../../../protocol/api/78-share-fetch.ts'
import type { RequestOf } from '../../../protocol/schema.ts'
import { answerWithError, serve } from '../../testing/requests/error-answer.ts'
import type { Body } from '../../testing/requests/subject.ts'
import { type RequestListener, topicName, watchRequests } from '../aims/requests.ts'
import type { Step } from '../aims/steps.ts'
import { copyOf } from './cluster.ts'
import type { DeadSessions } from './dead-sessions.ts'
import type { Supervised } from './supervisor.ts'

/** A step of the program, while its request is at the broker. */
export interface Caught {
  readonly step: Step
  readonly api: string
  readonly sender: Supervised
  /** Id of the broker. */
  readonly node: number
  /** See `SeenStep.subject`. */
  readonly subject: string
}

/** Acts while the request waits. @returns true if the connection breaks in place of the request, or of its answer */
export type Trigger = (caught: Caught) => boolean

export interface Refusal {
  /** Undefined: all topics. */
  readonly topic?: string | undefined
  /** True: only one partition of `topic`, the first that the program writes to. The others take their writes. */
  readonly isOfOnePartition?: true
  /** Time by which the error is late. Requests behind it are served meanwhile. */
  readonly lateMs?: number
  /** @returns Kafka's code of the error */
  errorFor(acks: number, sender: Supervised): number
}

export interface TriggersOptions {
  newestOf(copy: number): Supervised | undefined
  readonly sessions: DeadSessions
  nowMs(): number
}

export class Triggers {
  trigger: Trigger | undefined
  /** While it is set, the program's writes get an error, and are not stored. */
  refusal: Refusal | undefined
  readonly #o: TriggersOptions
  /** A connection belongs to the process that has sent its first request. */
  readonly #senders = new WeakMap<object, Supervised>()
  /** The partition that a refusal with `isOfOnePartition` has chosen. */
  readonly #partitions = new WeakMap<Refusal, number>()

  constructor(o: TriggersOptions) {
    this.#o = o
  }

  readonly intercept: Interceptor = (handler, broker, request, context) => {
    const copy = copyOf(context)
    const sender = copy === undefined ? undefined : (this.#senders.get(context.connection) ?? this.#o.newestOf(copy))
    if (sender === undefined) return handler.handle(broker, request, context)
    // The kill has come a moment earlier, with this request still in the process.
    if (sender.state === 'killed') return new CloseConnection('its process is killed')
    this.#senders.set(context.connection, sender)
    sender.lastRequestMs = this.#o.nowMs()
    const api = handler.api.name
    const breaksAt = (step: Step, subject: string) => this.trigger?.({ step, api, sender, node: broker.nodeId, subject }) ?? false
    // A member of a share group commits within its next fetch.
    const acknowledges = api === 'ShareFetch' && hasAcknowledgements(request as RequestOf<typeof ShareFetch>)
    if (acknowledges && breaksAt('before commit', 'acknowledgements')) return new CloseConnection('a fault of the experiment')
    const listener: RequestListener = {
      senderOf: () => sender.name,
      onStep: ({ step, subject }) => breaksAt(step, subject),
      onRequest: () => this.#o.sessions.note(sender, handler.api, request),
    }
    const served = watchRequests(listener)(
      { ...handler, handle: () => this.#serve(sender, handler, broker, request, context) },
      broker,
      request,
      context,
    )
    if (!acknowledges) return served
    return Promise.resolve(served).then(settled => {
      const isLost = !(settled instanceof CloseConnection) && breaksAt('after commit', 'acknowledgements')
      return isLost ? new CloseConnection('a fault of the experiment') : settled
    })
  }

  #serve(sender: Supervised, ...[handler, broker, request, context]: Parameters<Interceptor>): ReturnType<Interceptor> {
    const { refusal } = this
    if (refusal === undefined || handler.api.name !== 'Produce') return handler.handle(broker, request, context)
    const { topic, lateMs } = refusal
    const nameOf = (topicId: string) => broker.image.topicsById.get(topicId)?.name
    const asked = { handler, broker, body: request as Body, context, nameOf, fetched: [] }
    const { acks, topicData } = request as RequestOf<typeof Produce>
    const written = topicData
      .filter(reference => topic === undefined || topicName(broker, reference) === topic)
      .flatMap(({ partitionData }) => partitionData.map(({ index }) => index))
    const partition = refusal.isOfOnePartition && (this.#partitions.get(refusal) ?? written[0])
    if (!written.some(index => index === (partition ?? index))) return serve(asked)
    if (partition !== undefined) this.#partitions.set(refusal, partition)
    const answer = answerWithError(asked, refusal.errorFor(acks, sender), { topic, partition })
    return lateMs === undefined ? answer : sleep(broker.env.clock, lateMs).then(() => answer)
  }
}

function hasAcknowledgements({ topics }: RequestOf<typeof ShareFetch>): boolean {
  return topics.some(({ partitions }) => partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0))
}
