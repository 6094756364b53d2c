// The answer of a request that a fault gives an error. It has the error code where Kafka has it for that API and version, so each client
// reacts as to a real broker. Each handler knows the answer to a failed request (`failed`); this file limits it to one topic
// or partition.
//
// Two APIs differ:
// - Metadata has its errors at the topics. The brokers are in the answer all the same.
// - Fetch has its errors at the partitions. Partitions without an error stand beside them.
// A few errors of these two concern no topic, and stand at the top.
import type { Broker } from '../../../broker/broker.ts'
import { CloseConnection, type Handler, type HandlerResult, NO_RESPONSE, type RequestContext } from '../../../broker/handler.ts'
import { firstErrorIn } from '../../../metrics/first-error.ts'
import { Fetch } from '../../../protocol/api/01-fetch.ts'
import { Metadata } from '../../../protocol/api/03-metadata.ts'
import {
  errorMessage,
  errorName,
  FETCH_SESSION_ID_NOT_FOUND,
  FETCH_SESSION_TOPIC_ID_ERROR,
  INVALID_FETCH_SESSION_EPOCH,
  LEADER_NOT_AVAILABLE,
  NONE,
  REBOOTSTRAP_REQUIRED,
} from '../../../protocol/errors.ts'
import type { Api, ResponseOf } from '../../../protocol/schema.ts'
import type { FetchedTopic } from './fetched-partitions.ts'
import { type Body, divide, isOfTopic, joinTopics, type NameOf, type Part, topicOf } from './subject.ts'

/** A decoded request on its way to its handler. */
export interface InterceptedRequest {
  readonly handler: Handler
  readonly broker: Broker
  readonly body: Body
  readonly context: RequestContext
  readonly nameOf: NameOf
  /** Only for Fetch. */
  readonly fetched: readonly FetchedTopic[]
}

type AnyAnswer = HandlerResult<Api> | Promise<HandlerResult<Api>>

/** Errors of Fetch and Metadata that concern no topic. */
const ERRORS_AT_TOP: readonly number[] = [
  FETCH_SESSION_ID_NOT_FOUND,
  INVALID_FETCH_SESSION_EPOCH,
  FETCH_SESSION_TOPIC_ID_ERROR,
  REBOOTSTRAP_REQUIRED,
]

export function serve({ handler, broker, body, context }: InterceptedRequest): AnyAnswer {
  return handler.handle(broker, body as never, context)
}

/** The APIs that can fail for one partition. */
export const APIS_BY_PARTITION: readonly string[] = [
  'Produce',
  'Fetch',
  'ListOffsets',
  'Metadata',
  'OffsetCommit',
  'TxnOffsetCommit',
  'OffsetForLeaderEpoch',
  'DeleteRecords',
]

export function namesPartition(
  { handler, broker, body, nameOf, fetched }: InterceptedRequest,
  part: Part & { readonly topic: string; readonly partition: number },
): boolean {
  const { topic, partition } = part
  if (handler.api === (Metadata as unknown)) return broker.image.topics.get(topic)?.partitions[partition] !== undefined
  if (handler.api === (Fetch as unknown)) return fetched.some(each => topicOf(each, nameOf) === topic && each.partitions.has(partition))
  return divide(body, part, nameOf).hasNamed
}

/** @param part  only this part of the request gets the error, and the rest is served */
export function answerWithError(asked: InterceptedRequest, errorCode: number, part: Part): AnyAnswer {
  const { handler, body, nameOf } = asked
  if (ERRORS_AT_TOP.includes(errorCode)) return failed(asked, body, errorCode)
  if (handler.api === (Fetch as unknown)) return failedFetch(asked, errorCode, part)
  if (handler.api === (Metadata as unknown))
    return part.partition === undefined ? failedMetadata(asked, errorCode, part) : failedPartitionOfMetadata(asked, errorCode, part)
  if (part.topic === undefined) return failed(asked, body, errorCode)
  const { named, rest, hasRest } = divide(body, part, nameOf)
  const failure = failed(asked, hasRest ? named : body, errorCode)
  if (!hasRest || !isBody(failure) || !hasErrorInList(handler.api, failure)) return failure
  return after(serve({ ...asked, body: rest }), answer => (isBody(answer) ? withEntriesOf(answer, failure, nameOf) : answer))
}

function failed({ handler, context }: InterceptedRequest, body: Body, errorCode: number): HandlerResult<Api> {
  return handler.failed(body as never, { errorCode, errorMessage: errorMessage(errorCode) }, context)
}

function failedMetadata(asked: InterceptedRequest, errorCode: number, part: Part): AnyAnswer {
  const { body, broker, nameOf } = asked
  const all = [...broker.image.topics.values()].map(({ name, topicId }) => ({ name, topicId }))
  const asks = (body['topics'] as readonly unknown[] | null) ?? all
  const isNamed = (entry: unknown) => isOfTopic(entry, part, nameOf)
  const failure = failed(asked, { ...body, topics: asks.filter(isNamed) }, errorCode) as Body
  return after(serve({ ...asked, body: { ...body, topics: asks.filter(entry => !isNamed(entry)) } }), answer => {
    if (!isBody(answer)) return answer
    // Version 0 has no way to ask for no topic: an empty list means all.
    const others = (answer['topics'] as readonly unknown[]).filter(entry => !isNamed(entry))
    return withEntriesOf({ ...answer, topics: others }, failure, nameOf)
  })
}

function failedPartitionOfMetadata(asked: InterceptedRequest, errorCode: number, part: Part): AnyAnswer {
  const failure = { errorCode, ...(errorCode === LEADER_NOT_AVAILABLE && { leaderId: -1 }) }
  const withFailure = (topic: Body) => ({
    ...topic,
    partitions: (topic['partitions'] as readonly Body[]).map(each =>
      each['partitionIndex'] === part.partition ? { ...each, ...failure } : each,
    ),
  })
  return after(serve(asked), answer => {
    if (!isBody(answer)) return answer
    return {
      ...answer,
      topics: (answer['topics'] as readonly Body[]).map(each => (isOfTopic(each, part, asked.nameOf) ? withFailure(each) : each)),
    }
  })
}

function failedFetch(asked: InterceptedRequest, errorCode: number, part: Part): AnyAnswer {
  const { body, nameOf, fetched } = asked
  const failure = fetched
    .filter(entry => isOfTopic(entry, part, nameOf))
    .map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: (part.partition === undefined ? [...partitions] : [part.partition]).map(partitionIndex => ({
        partitionIndex,
        errorCode,
        highWatermark: -1,
        abortedTransactions: [],
        records: [],
      })),
    }))
  return after(serve({ ...asked, body: { ...body, maxWaitMs: 0 } }), answer => {
    if (!isBody(answer) || (answer['errorCode'] ?? NONE) !== NONE) return answer
    const others = divide({ topics: answer['responses'] }, part, nameOf).rest['topics'] as readonly unknown[]
    return { ...answer, responses: joinTopics(others, failure, nameOf) }
  })
}

function after(answer: AnyAnswer, change: (answer: HandlerResult<Api>) => HandlerResult<Api> | Body): AnyAnswer {
  return answer instanceof Promise ? answer.then(settled => change(settled) as HandlerResult<Api>) : (change(answer) as HandlerResult<Api>)
}

function isBody(answer: HandlerResult<Api>): answer is ResponseOf<Api> & Body {
  return answer !== NO_RESPONSE && !(answer instanceof CloseConnection)
}

/** Adds the entries of `failure` to the lists of the answer for the other topics. */
function withEntriesOf(answer: Body, failure: Body, nameOf: NameOf): Body {
  const joined: Record<string, unknown> = { ...answer }
  for (const [field, entries] of Object.entries(failure)) {
    if (Array.isArray(entries)) joined[field] = joinTopics((answer[field] as readonly unknown[] | undefined) ?? [], entries, nameOf)
  }
  return joined
}

/** Kafka's name of the first error in an answer; undefined if there is none. */
export function errorIn({ response }: Api, answer: HandlerResult<Api>): string | undefined {
  const code = isBody(answer) ? firstErrorIn(response, answer) : NONE
  return code === NONE ? undefined : errorName(code)
}

function hasErrorInList({ response }: Api, answer: Body): boolean {
  return firstErrorIn(response, answer, { onlyInLists: true }) !== NONE
}
