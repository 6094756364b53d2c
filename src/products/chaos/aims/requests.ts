// Watches the requests of clients where they reach the brokers. So the steps of a program are known whichever client it uses.

import type { Broker } from '../../../broker/broker.ts'
import { CloseConnection, type HandlerResult, type Interceptor, type RequestContext } from '../../../broker/handler.ts'
import type { Fetch } from '../../../protocol/api/01-fetch.ts'
import type { Api, RequestOf, ResponseOf } from '../../../protocol/schema.ts'
import type { SeenStep, Step } from './steps.ts'

/** A request that has reached a broker. */
export interface Exchange {
  readonly api: Api
  readonly broker: Broker
  /** Name of the client's process. */
  readonly sender: string
  /** The name of the client library, if it has told it. */
  readonly software?: string | undefined
  readonly request: unknown
}

export interface RequestListener {
  /** Names the process that has sent a request. A simulation knows it by its host, and a run on real time by the listener. */
  senderOf(context: RequestContext): string
  /** @returns a function for the answer, if it is of interest */
  onRequest(exchange: Exchange): ((response: never) => void) | undefined
  /** @returns true if the connection breaks at this step */
  onStep(step: SeenStep): boolean
}

/** Each API has another shape. */
// biome-ignore lint/suspicious/noExplicitAny: see above
type Message = any

interface StepsOfApi {
  readonly before?: Step
  readonly after?: Step
  /** Undefined if this request or answer is no step. `response` is undefined before the answer. */
  subject(broker: Broker, request: Message, response: Message): string | undefined
}

const COMMIT = { before: 'before commit', after: 'after commit' } as const
const offsetsOf: StepsOfApi['subject'] = (broker, { topics: [topic] }) => {
  const [first] = topic?.partitions ?? []
  return first && `offset ${first.committedOffset} of ${topicName(broker, topic)}-${first.partitionIndex}`
}
const joinsWithEpoch: StepsOfApi = { before: 'join', subject: (_, { groupId, memberEpoch }) => (memberEpoch === 0 ? groupId : undefined) }
const fetches: StepsOfApi = {
  after: 'after fetch',
  subject: (broker, _, { responses }: ResponseOf<typeof Fetch>) => {
    const topic = responses.find(({ partitions }) => partitions.some(({ records }) => (records?.length ?? 0) > 0))
    return topic && topicName(broker, topic)
  },
}

const STEPS_BY_API: Readonly<Record<string, StepsOfApi>> = {
  Produce: { before: 'before write', after: 'after write', subject: (broker, { topicData: [topic] }) => topic && topicName(broker, topic) },
  Fetch: fetches,
  ShareFetch: fetches,
  OffsetCommit: { ...COMMIT, subject: offsetsOf },
  TxnOffsetCommit: { ...COMMIT, subject: offsetsOf },
  EndTxn: { ...COMMIT, subject: (_, { committed }) => (committed ? 'a transaction' : undefined) },
  ShareAcknowledge: { ...COMMIT, subject: () => 'acknowledgements' },
  JoinGroup: { before: 'join', subject: (_, { groupId }) => groupId },
  ConsumerGroupHeartbeat: joinsWithEpoch,
  ShareGroupHeartbeat: joinsWithEpoch,
}

/** Requests name a topic, or give its id. */
export interface TopicReference {
  readonly name?: string | undefined
  readonly topic?: string | undefined
  readonly topicId?: string | undefined
}

export function topicName({ image }: Broker, { name, topic, topicId = '' }: TopicReference): string {
  return name || topic || (image.topicsById.get(topicId)?.name ?? topicId)
}

export function watchRequests(listener: RequestListener): Interceptor {
  return (handler, broker, request: RequestOf<Api>, context) => {
    const steps = STEPS_BY_API[handler.api.name]
    const sender = listener.senderOf(context)
    const breaksAt = (step: Step | undefined, response?: unknown): boolean => {
      const subject = step && steps?.subject(broker, request, response)
      return subject !== undefined && listener.onStep({ step: step!, sender, receiver: `node-${broker.nodeId}`, subject })
    }
    if (breaksAt(steps?.before)) return new CloseConnection('a simulated fault')
    const onAnswer = listener.onRequest({ api: handler.api, broker, sender, software: context.session.software?.name, request })
    const answered = (answer: HandlerResult<Api>): HandlerResult<Api> => {
      if (typeof answer === 'symbol' || answer instanceof CloseConnection) return answer
      if (breaksAt(steps?.after, answer)) return new CloseConnection('a simulated fault')
      onAnswer?.(answer as never)
      return answer
    }
    const answer = handler.handle(broker, request, context)
    return answer instanceof Promise ? answer.then(answered) : answered(answer)
  }
}
