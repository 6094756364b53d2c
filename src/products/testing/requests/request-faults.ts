// Faults of single requests, and the list of requests that clients have sent. Each embedded node passes its requests through here
// before they reach their handlers.

import { CloseConnection, type HandlerResult, type Interceptor, type RequestContext } from '../../../broker/handler.ts'
import type { Clock } from '../../../env/env.ts'
import { releaseAll } from '../../../limits/read-memory.ts'
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import { Metadata } from '../../../protocol/api/03-metadata.ts'
import { KafkaError } from '../../../protocol/errors.ts'
import type { Api } from '../../../protocol/schema.ts'
import { type Given, optionNotNull, required } from '../../../util/input/options.ts'
import { flag, milliseconds, name, text, whole } from '../../../util/input/shape.ts'
import { APIS_BY_PARTITION, answerWithError, errorIn, type InterceptedRequest, namesPartition, serve } from './error-answer.ts'
import { type FetchBody, FetchedPartitions } from './fetched-partitions.ts'
import { apiCalled, errorCalled } from './names.ts'
import { type Body, groupsOf, namesGroups, namesTopics, topicOf, topicsOf } from './subject.ts'
import { ActiveThrottle } from './throttle.ts'

export const REQUEST_FILTER = {
  /** Only requests that name this topic. */
  topic: optionNotNull(name),
  /** Only requests that name this consumer group. */
  group: optionNotNull(name),
  /** Only requests of clients with this `client.id`. */
  clientId: optionNotNull(text),
  /** Only requests to this node. */
  node: optionNotNull(whole(0)),
}

/** Selects requests of clients. */
export interface RequestFilter extends Given<typeof REQUEST_FILTER> {}

export const REQUEST_FAULT = {
  /** Only requests that name this partition of `topic`. With `error`, the other partitions of a request are served. */
  partition: optionNotNull(whole(0)),
  /**
   * Kafka's name of an error, such as 'NOT_ENOUGH_REPLICAS'; older names and librdkafka's are understood too.
   * The request is not done, and the answer has this error.
   * With `topic`, only that topic gets the error; the other topics of the request are served.
   */
  error: optionNotNull(name),
  /** The request is done, but the client does not learn it: its connection closes in place of the answer. */
  loseAnswer: optionNotNull(flag),
  /** The request is not done, and the connection of the client closes. */
  close: optionNotNull(flag),
  /** Time in milliseconds by which the answer, or the end of the connection, is late. */
  delayMs: optionNotNull(milliseconds),
  /** Number of requests to which the fault applies. Default: all, until `undo()`. */
  times: optionNotNull(whole(1)),
}

/** A fault of single requests. It needs at least one of `error`, `loseAnswer`, `close` and `delayMs`. */
export interface RequestFault extends RequestFilter, Given<typeof REQUEST_FAULT> {}

export const THROTTLE = {
  /** Time in milliseconds that each response names, and for which the connection then rests. */
  throttleMs: required(whole(1, 3_600_000)),
  /** Only requests of this API. Default: Produce, Fetch and ShareFetch. */
  api: optionNotNull(name),
  times: REQUEST_FAULT.times,
}

/** Which requests are throttled, and for how long. */
export interface Throttle extends RequestFilter, Given<typeof THROTTLE> {}

/** A fault that `cluster.fail` or `cluster.throttle` has caused. */
export interface CausedFault extends Disposable {
  /** Number of requests to which it has applied. */
  readonly applied: number
  /** Ends the fault. Answers that it delays are sent now. */
  undo(): void
}

/** A request of a client, as a broker has received it. */
export interface ClientRequest {
  /** Name of the API, such as 'Produce'. */
  readonly api: string
  readonly version: number
  /** `client.id` of the client; '' if it gave none. */
  readonly clientId: string
  /** The topics that the request names, at most 100. */
  readonly topics: readonly string[]
  /** The consumer groups that the request names, at most 100. */
  readonly groups: readonly string[]
  /** Id of the node that received it. */
  readonly node: number
  /** Time of its arrival in milliseconds since 1970. */
  readonly timestamp: number
  /** False while the request waits, and for good if it gets no answer. */
  readonly answered: boolean
  /** Kafka's name of the first error in the answer; undefined if there is none. */
  readonly error: string | undefined
}

type Subject = Pick<ClientRequest, 'topics' | 'groups' | 'clientId' | 'node'>
type NotedRequest = { -readonly [F in keyof ClientRequest]: ClientRequest[F] }

/** The requests that Kafka's quotas of bytes throttle. */
const THROTTLED_APIS = ['Produce', 'Fetch', 'ShareFetch']
/** Number of requests that are kept. */
const KEPT_REQUESTS = 10_000
/** Number of topics, and of groups, that are kept of one request. */
const KEPT_NAMES = 100

export class RequestFaults {
  readonly #faults = new Set<ActiveFault>()
  readonly #throttles = new Set<ActiveThrottle<Subject>>()
  #requests: NotedRequest[] = []

  /**
   * @throws RangeError or TypeError if the API or the error does not exist, or the fault can never apply; the message says what is right
   */
  fail(apiName: string, fault: RequestFault): CausedFault {
    const api = apiCalled(apiName)
    const errorCode = fault.error === undefined ? undefined : errorCalled(fault.error)
    checkFilter([api], fault)
    if (fault.partition !== undefined && fault.topic === undefined) throw new TypeError('A partition belongs to a topic: give topic too.')
    if (fault.partition !== undefined && !APIS_BY_PARTITION.includes(api.name))
      throw new TypeError(
        `${api.name} requests cannot fail for one partition: leave partition out, or use ${APIS_BY_PARTITION.join(', ')}.`,
      )
    const outcomes = [fault.error !== undefined, fault.loseAnswer === true, fault.close === true].filter(Boolean).length
    if (outcomes > 1) throw new TypeError('A request fails in one way: give one of error, loseAnswer and close.')
    if (outcomes === 0 && fault.delayMs === undefined)
      throw new TypeError(
        "Say how the request fails: { error: 'NOT_ENOUGH_REPLICAS' }, { loseAnswer: true }, { close: true } or { delayMs: 500 }.",
      )
    const active = new ActiveFault({ api, fault, errorCode, ended: () => this.#faults.delete(active) })
    this.#faults.add(active)
    return caused(active)
  }

  /** @throws RangeError or TypeError as `fail` */
  throttle(throttle: Throttle): CausedFault {
    const apis = (throttle.api === undefined ? THROTTLED_APIS : [throttle.api]).map(apiCalled)
    checkFilter(apis, throttle)
    const concerns = (api: Api, subject: Subject) => apis.includes(api) && isSelected(subject, throttle)
    const active = new ActiveThrottle<Subject>({ ...throttle, concerns, ended: () => this.#throttles.delete(active) })
    this.#throttles.add(active)
    return caused(active)
  }

  /** Ends all faults. */
  heal(): void {
    for (const fault of [...this.#faults, ...this.#throttles]) fault.undo()
  }

  /** Returns the last requests, the oldest first. */
  requests(apiName: string | undefined, filter: RequestFilter): ClientRequest[] {
    const name = apiName === undefined ? undefined : apiCalled(apiName).name
    const selected = this.#requests.filter(request => (name === undefined || request.api === name) && isSelected(request, filter))
    return selected.map(request => ({ ...request }))
  }

  forget(): void {
    this.#requests = []
  }

  /** Returns the function through which a process of this node passes its requests. */
  interceptorOf(node: number): Interceptor {
    const partitions = new FetchedPartitions()
    return (handler, broker, request, context) => {
      const body = request as Body
      const isFetch = handler.api === (Fetch as unknown)
      const fetched = isFetch ? partitions.of(request as unknown as FetchBody) : []
      const nameOf: InterceptedRequest['nameOf'] = id => broker.image.topicsById.get(id)?.name
      const asked = { handler, broker, body, context, nameOf, fetched }
      const subject: Subject = {
        topics: isFetch ? fetched.map(topic => topicOf(topic, nameOf) ?? '') : topicsOf(body, nameOf),
        groups: groupsOf(body),
        clientId: context.clientId,
        node,
      }
      const noted = this.#note(asked, subject)
      const settled = (answer: HandlerResult<Api>) => {
        if (answer instanceof CloseConnection) return answer
        noted.answered = true
        noted.error = errorIn(handler.api, answer)
        if (isFetch) partitions.answered(request as unknown as FetchBody, Number((answer as Body)['sessionId'] ?? 0))
        return answer
      }
      for (const throttle of this.#throttles) throttle.apply(handler.api, subject, context)
      const answer = this.#faults.size === 0 ? serve(asked) : answerWith(this.#faultsFor(asked, subject), asked)
      if (!(answer instanceof Promise)) return settled(answer)
      return answer.then(settled, (error: unknown) => {
        // The dispatcher answers with this error.
        if (error instanceof KafkaError) Object.assign(noted, { answered: true, error: error.codeName })
        throw error
      })
    }
  }

  /** A request has the oldest fault that concerns it. If that refuses one partition, faults that refuse other partitions apply too. */
  #faultsFor(asked: InterceptedRequest, subject: Subject): ActiveFault[] {
    const isAboutAll = asked.handler.api === (Metadata as unknown) && asked.body['topics'] === null
    const whole = isAboutAll ? { ...subject, topics: [...asked.broker.image.topics.keys()] } : subject
    const faults = [...this.#faults].filter(fault => fault.concerns(asked, whole))
    if (faults[0]?.refusedPartition === undefined) return faults.slice(0, 1)
    const keys = faults.map(fault => fault.refusedPartition)
    return faults.filter((_, i) => keys[i] !== undefined && keys.indexOf(keys[i]) === i)
  }

  #note({ handler, broker, context }: InterceptedRequest, { topics, groups, clientId, node }: Subject): NotedRequest {
    const request: NotedRequest = {
      api: handler.api.name,
      version: context.version,
      clientId,
      topics: topics.slice(0, KEPT_NAMES),
      groups: groups.slice(0, KEPT_NAMES),
      node,
      timestamp: broker.env.clock.wallTime(),
      answered: false,
      error: undefined,
    }
    if (this.#requests.length >= 2 * KEPT_REQUESTS) this.#requests = this.#requests.slice(-KEPT_REQUESTS)
    this.#requests.push(request)
    return request
  }
}

/** Each fault passes the part of the request that it does not refuse to the next one. */
function answerWith(
  [fault, ...others]: readonly ActiveFault[],
  asked: InterceptedRequest,
): HandlerResult<Api> | Promise<HandlerResult<Api>> {
  if (fault === undefined) return serve(asked)
  const answer = (_: unknown, body: unknown) => answerWith(others, { ...asked, body: body as Body })
  return fault.answer({ ...asked, handler: { ...asked.handler, handle: answer } })
}

function caused(active: ActiveFault | ActiveThrottle<Subject>): CausedFault {
  const undo = () => active.undo()
  return {
    get applied() {
      return active.applied
    },
    undo,
    [Symbol.dispose]: undo,
  }
}

/** @throws TypeError if no request of these APIs can match the filter */
function checkFilter(apis: readonly Api[], { topic, group }: RequestFilter): void {
  const names = apis.map(api => api.name).join(', ')
  if (topic !== undefined && !apis.some(api => namesTopics(api.request)))
    throw new TypeError(`${names} requests have no topic: leave topic out.`)
  if (group !== undefined && !apis.some(api => namesGroups(api.request)))
    throw new TypeError(`${names} requests have no group: leave group out.`)
}

function isSelected(request: Subject, { topic, group, clientId, node }: RequestFilter): boolean {
  return (
    (topic === undefined || request.topics.includes(topic)) &&
    (group === undefined || request.groups.includes(group)) &&
    (clientId === undefined || request.clientId === clientId) &&
    (node === undefined || request.node === node)
  )
}

/** APIs whose errors stand at the topics, so that a request without topics cannot have one. */
const ERRORS_AT_TOPICS: readonly unknown[] = [Fetch, Metadata]

class ActiveFault {
  readonly #api: Api
  readonly #fault: RequestFault
  readonly #errorCode: number | undefined
  readonly #ended: () => void
  /** Sends the answers that are late. */
  readonly #delayed = new Set<() => void>()
  applied = 0

  constructor(o: { api: Api; fault: RequestFault; errorCode: number | undefined; ended: () => void }) {
    this.#api = o.api
    this.#fault = o.fault
    this.#errorCode = o.errorCode
    this.#ended = o.ended
  }

  undo(): void {
    this.#ended()
    for (const send of [...this.#delayed]) send()
  }

  /** The partition to which the fault gives an error, as a key; undefined for all other faults. */
  get refusedPartition(): string | undefined {
    const { topic, partition } = this.#fault
    return partition === undefined || this.#errorCode === undefined ? undefined : `${topic}-${partition}`
  }

  concerns(asked: InterceptedRequest, request: Subject): boolean {
    const { api } = asked.handler
    const { topic, partition } = this.#fault
    if (api !== this.#api || !isSelected(request, this.#fault)) return false
    if (partition !== undefined) return namesPartition(asked, { topic: topic!, partition })
    return this.#errorCode === undefined || request.topics.length > 0 || !ERRORS_AT_TOPICS.includes(api)
  }

  answer(asked: InterceptedRequest): HandlerResult<Api> | Promise<HandlerResult<Api>> {
    const { topic, partition, loseAnswer, close, delayMs, times = Number.POSITIVE_INFINITY } = this.#fault
    if (++this.applied >= times) this.#ended()
    const answer =
      this.#errorCode !== undefined
        ? answerWithError(asked, this.#errorCode, { topic, partition })
        : close === true
          ? new CloseConnection('an injected fault closed the connection')
          : serve(asked)
    if (loseAnswer !== true && delayMs === undefined) return answer
    return this.#late(answer, asked, loseAnswer === true)
  }

  async #late(
    answer: HandlerResult<Api> | Promise<HandlerResult<Api>>,
    { broker, context }: InterceptedRequest,
    isLost: boolean,
  ): Promise<HandlerResult<Api>> {
    const settled = await answer
    const { delayMs = 0 } = this.#fault
    if (delayMs > 0) await this.#wait(broker.env.clock, delayMs)
    if (!isLost) return settled
    dropMemoryOf(context)
    return new CloseConnection('a fault of the test lost the response')
  }

  #wait(clock: Clock, delayMs: number): Promise<void> {
    return new Promise(resolve => {
      const send = () => {
        timer.cancel()
        this.#delayed.delete(send)
        resolve()
      }
      const timer = clock.setTimer(delayMs, send)
      this.#delayed.add(send)
    })
  }
}

/** An answer that is not sent still holds memory for reads. */
function dropMemoryOf(context: RequestContext): void {
  releaseAll(context.responseBuffers ?? [])
  context.responseBuffers = undefined
}
