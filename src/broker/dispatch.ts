// Dispatches a request: decodes its header and body, calls the handler, and encodes the response. There are three kinds of errors:
// - errors of the client (ProtocolError, an unknown API or version) close its connection and affect no other
// - expected errors are error codes in the response
// - internal errors (a failed assertion) stop the node
// If a handler throws, the client still gets an error response.

import type { Clock } from '../env/env.ts'
import { EnvError } from '../env/env.ts'
import type { ClientQuotas } from '../limits/client-quotas.ts'
import { releaseAll } from '../limits/read-memory.ts'
import type { IncomingRequest, ServerConnection } from '../net/kafka/server.ts'
import { Fetch } from '../protocol/api/01-fetch.ts'
import { ApiVersions } from '../protocol/api/18-api-versions.ts'
import { STEP_ELEMENTS } from '../protocol/codec.ts'
import { KAFKA_STORAGE_ERROR, KafkaError, ProtocolError, UNKNOWN_SERVER_ERROR } from '../protocol/errors.ts'
import { decodeRequestHeader, encodeResponse, encodeResponseInSteps, type RequestHeader } from '../protocol/message.ts'
import type { Api, Fields, Layout, ResponseOf } from '../protocol/schema.ts'
import { type AclOperation, type Authorizer, CLUSTER_NAME, type ResourceType } from '../security/authorizer.ts'
import { RefusalLog } from '../security/refusal-log.ts'
import { isLoggedIn, type Login, type LoginResult, readsRaw, step } from '../security/sasl/login.ts'
import { AssertionError } from '../util/assert.ts'
import type { BufferRef, Releasable } from '../util/buffer-pool.ts'
import { ADVERTISED, type AdvertisedApi, WITH_UNSTABLE } from './advertised.ts'
import { unsupportedApiVersions } from './api/18-api-versions.ts'
import { HANDLERS } from './api-table.ts'
import type { AdminNode, Broker } from './broker.ts'
import {
  type AdminHandler,
  CloseConnection,
  type Handler,
  type HandlerResult,
  type Interceptor,
  NO_RESPONSE,
  type RequestContext,
} from './handler.ts'
import { RequestQuota } from './limits/request-quota.ts'
import { handleRawToken, type Logins, loginContextOf } from './logins.ts'
import { type ClientSession, sessionOf } from './session.ts'
import { TimeSlices } from './time-slices.ts'

const PRODUCE = 0
const METADATA = 3
const OFFSET_COMMIT = 8
const SHORT_COMMIT_BYTES = 4096
/**
 * Limit on the estimated memory of a decoded request. It allows about 20,000 partitions in a fetch, or 25,000 to 60,000 names. A larger
 * request closes its connection.
 */
const MAX_REQUEST_BYTES = 4 * 1024 * 1024
/** OffsetCommit has a higher limit on decoded memory, because a group may commit more than 100,000 partitions at once. */
const MAX_COMMIT_BYTES = 16 * 1024 * 1024

interface Served {
  readonly handler: Handler
  readonly minVersion: number
  readonly maxVersion: number
  /** True if the decoded request points into the frame's buffer. Otherwise the buffer can be reused right after decoding. */
  readonly holdsBytes: boolean
}

/** The served APIs, indexed by API key. */
type ServedApis = readonly (Served | undefined)[]

function servedApis(handlers: Iterable<Handler>, versions: readonly AdvertisedApi[]): ServedApis {
  const served: Served[] = []
  for (const handler of handlers) {
    const { api } = handler
    const { minVersion, maxVersion } = versions.find(({ apiKey }) => apiKey === api.key)!
    served[api.key] = { handler, minVersion: Math.max(minVersion, api.minVersion), maxVersion, holdsBytes: holdsBytes(api.request) }
  }
  return served
}

const STABLE_APIS = servedApis(HANDLERS.values(), ADVERTISED)

function holdsBytes(fields: Fields): boolean {
  return Object.values(fields).some(({ layout }) => layoutHoldsBytes(layout))
}

function layoutHoldsBytes({ kind, element, fields }: Layout): boolean {
  if (kind === 'bytes' || kind === 'records') return true
  return (element !== undefined && layoutHoldsBytes(element.layout)) || (fields !== undefined && holdsBytes(fields))
}

/**
 * Whether a request may start while earlier requests of its connection still wait for their responses. This is safe for Produce and
 * OffsetCommit: they append in order, and then only wait for the flush and replication. Large commits are excluded, because their decoded
 * requests would pile up in memory.
 */
export function mayOverlap(frame: Buffer): boolean {
  if (frame.length < 2) return false
  const apiKey = frame.readInt16BE(0)
  return apiKey === PRODUCE || (apiKey === OFFSET_COMMIT && frame.length <= SHORT_COMMIT_BYTES)
}

/**
 * Whether later requests of the connection may start before this request. True for Metadata: the client sent the later requests without
 * waiting for the Metadata response, so they cannot depend on it.
 */
export function givesWay(frame: Buffer): boolean {
  return frame.length >= 2 && frame.readInt16BE(0) === METADATA
}

/**
 * Whether a request is expensive to decode. A long list of names takes many times its wire size in memory. Large Produce requests are
 * cheap: they consist mostly of record bytes, and the decoder limits their partition count.
 */
export function isHeavy(frame: Buffer): boolean {
  return frame.length >= HEAVY_BYTES && frame.readInt16BE(0) !== PRODUCE
}

const HEAVY_BYTES = 64 * 1024
const HOW_TO_LOG_IN = 'set security.protocol=SASL_PLAINTEXT (or SASL_SSL), sasl.mechanism and the user in the client'

export interface DispatcherOptions {
  /** Called with an internal error. The node must stop then. */
  readonly fail: (error: Error) => void
  /** Without an authorizer, every client may do everything. */
  readonly authorizer?: Authorizer | undefined
  /** The cluster's client quotas. The caller keeps this object up to date. */
  readonly quotas?: ClientQuotas | undefined
  /** The SASL settings by listener. Undefined if no listener uses SASL. */
  readonly logins?: Logins | undefined
  /** If set, each request goes to this function instead of directly to its handler. */
  readonly intercept?: Interceptor | undefined
  /** Also serves the versions that Kafka calls unstable. */
  readonly allowsUnstable?: boolean
}

export class Dispatcher {
  readonly #broker: Broker
  readonly #access: Access | undefined
  readonly #quotas: ClientQuotas | undefined
  readonly #logins: Logins | undefined
  readonly #fail: (error: Error) => void
  readonly #intercept: Interceptor | undefined
  #served: ServedApis

  /** Creates a dispatcher for a controller's admin listener, which serves only the given handlers. */
  static forController(node: AdminNode, handlers: readonly AdminHandler[], o: Omit<DispatcherOptions, 'intercept'>): Dispatcher {
    // The cast is safe: the dispatcher and admin handlers use only the fields of `AdminNode`.
    const dispatcher = new Dispatcher(node as Broker, o)
    dispatcher.#served = servedApis(handlers, ADVERTISED)
    return dispatcher
  }

  constructor(broker: Broker, o: DispatcherOptions) {
    this.#served = o.allowsUnstable ? servedApis(HANDLERS.values(), WITH_UNSTABLE) : STABLE_APIS
    this.#broker = broker
    this.#access = o.authorizer && { authorizer: o.authorizer, refusals: new RefusalLog(broker.env) }
    this.#quotas = o.quotas
    this.#logins = o.logins
    this.#fail = o.fail
    this.#intercept = o.intercept
  }

  receive(request: IncomingRequest): void {
    try {
      const { frame } = request
      const session = sessionOf(request.connection, this.#logins)
      if (session.login !== undefined && !this.#mayServe(request, session, session.login)) return
      const routed = route(frame, this.#served)
      if (routed === 'unknown version of ApiVersions') {
        request.respond(encodeResponse(ApiVersions, 0, frame.readInt32BE(4), unsupportedApiVersions()))
        return
      }
      const { handler, header } = routed
      const context = new Context(this.#broker.env.clock, this.#access, request, header)
      // Quotas do not apply before authentication. All such clients are User:ANONYMOUS, so one could use up the quota and delay the logins
      // of all others.
      const awaitsLogin = session.login !== undefined && session.login.session === undefined
      if (this.#quotas?.isEmpty === false && !awaitsLogin) context.quota = this.#quota(this.#quotas, context, header.apiKey, frame.length)
      const codec = handler.api.req(header.apiVersion)
      if (isHeavy(frame)) {
        const maxBytes = header.apiKey === OFFSET_COMMIT ? MAX_COMMIT_BYTES : MAX_REQUEST_BYTES
        const steps = codec.decodeInSteps(frame, header.bodyStart, frame.length, maxBytes)
        context.slices.run(steps, STEP_ELEMENTS).then(
          body => this.#serve({ request, ...routed, context, body: body as never }),
          error => this.#unreadable(error, request),
        )
        return
      }
      // Bytes after the message are ignored, as in Kafka: librdkafka 2.15 sends three extra bytes after a Metadata v13 request for brokers
      // only.
      const body = codec.decodePrefix(frame, header.bodyStart, frame.length, MAX_REQUEST_BYTES) as never
      this.#serve({ request, handler, header, context, body })
    } catch (error) {
      this.#unreadable(error, request)
    }
  }

  /** Returns false if the client must authenticate first. In that case this method deals with the request, and no handler sees it. */
  #mayServe(request: IncomingRequest, session: ClientSession, login: Login): boolean {
    const { env } = this.#broker
    if (isLoggedIn(login, env.clock.now())) return true
    if (readsRaw(login)) {
      handleRawToken(this.#broker, session, request).catch(error => this.#stop(error, request))
      return false
    }
    const apiKey = request.frame.length < 2 ? -1 : request.frame.readInt16BE(0)
    const result = step(login, { type: 'request', apiKey }, loginContextOf(env))
    if (result.type === 'serve') return true
    if (result.type === 'refuse') this.#refuse(request, result)
    else request.close('reason' in result ? result.reason : result.type, login.session === undefined ? HOW_TO_LOG_IN : undefined)
    return false
  }

  /** Sends an error response for the request's API, and then closes the connection. */
  #refuse(request: IncomingRequest, { errorCode, message: errorMessage }: Omit<Extract<LoginResult, { type: 'refuse' }>, 'type'>): void {
    const { frame } = request
    const routed = route(frame, this.#served)
    if (routed === 'unknown version of ApiVersions') {
      request.close(errorMessage)
      return
    }
    const { handler, header } = routed
    const context = new Context(this.#broker.env.clock, this.#access, request, header)
    context.closeReason = errorMessage
    const body = handler.api.req(header.apiVersion).decodePrefix(frame, header.bodyStart, frame.length, MAX_REQUEST_BYTES) as never
    const work = { request, handler, header, context, body }
    this.#send(work, handler.failed(body, { errorCode, errorMessage }, context))
  }

  #unreadable(error: unknown, request: IncomingRequest): void {
    if (!(error instanceof ProtocolError)) {
      this.#stop(error, request)
      return
    }
    // The rejected request's buffer may be as large as 100 MB, so release it now instead of waiting for garbage collection.
    request.bufferRef?.release()
    request.close(error.message, error.advice)
  }

  #serve(work: PendingRequest): void {
    const { request, header } = work
    if (header.apiKey !== PRODUCE) request.releaseFrame()
    if (!this.#served[header.apiKey]!.holdsBytes) request.bufferRef?.release()
    let result: HandlerResult<Api> | Promise<HandlerResult<Api>>
    const { quota } = work.context
    const startedAt = quota === undefined ? 0 : this.#broker.env.clock.now()
    try {
      result =
        this.#intercept === undefined
          ? work.handler.handle(this.#broker, work.body, work.context)
          : this.#intercept(work.handler, this.#broker, work.body, work.context)
    } catch (error) {
      this.#sendFailure(work, error)
      return
    }
    quota?.chargeTime(this.#broker.env.clock.now() - startedAt)
    if (result instanceof Promise) {
      result.then(
        settled => this.#send(work, settled),
        error => this.#sendFailure(work, error),
      )
    } else {
      this.#send(work, result)
    }
  }

  #quota(quotas: ClientQuotas, { session, clientId }: Context, apiKey: number, requestBytes: number): RequestQuota {
    const quota = new RequestQuota(this.#broker.env.clock, quotas, { user: session.principal.name, clientId })
    if (apiKey === PRODUCE) quota.charge('producer_byte_rate', requestBytes)
    return quota
  }

  #send(work: PendingRequest, given: HandlerResult<Api>): void {
    const result = withThrottleTime(work, given)
    if (work.context.wasLong && result !== NO_RESPONSE && !(result instanceof CloseConnection)) {
      const { handler, header } = work
      const steps = encodeResponseInSteps(handler.api, header.apiVersion, header.correlationId, result as never)
      work.context.slices.run(steps, STEP_ELEMENTS).then(
        outcome => this.#settle(work, outcome),
        error => this.#sendFailure(work, error),
      )
      return
    }
    let outcome: Outcome
    try {
      outcome = encodeResult(work, result)
    } catch (error) {
      this.#sendFailure(work, error)
      return
    }
    this.#settle(work, outcome)
  }

  #settle(work: PendingRequest, outcome: Outcome): void {
    if (work.handler.releasesRequestBuffer) work.request.bufferRef?.release()
    settle(work.request, outcome, work.context.responseBuffers)
    const throttleMs = throttleMsOf(work.context)
    if (throttleMs > 0) work.request.connection.throttle(throttleMs)
    if (work.context.closeReason !== undefined) work.request.connection.drain(work.context.closeReason)
  }

  #sendFailure(work: PendingRequest, error: unknown): void {
    let outcome: Outcome
    try {
      outcome =
        error instanceof ProtocolError
          ? new CloseConnection(error.message)
          : encodeResult(work, work.handler.failed(work.body, this.#errorFor(error, work.handler), work.context))
    } catch (second) {
      this.#stop(second, work.request)
      return
    }
    settle(work.request, outcome)
    if (error instanceof AssertionError) this.#fail(error)
  }

  #errorFor(error: unknown, handler: Handler): { errorCode: number; errorMessage: string } {
    if (error instanceof KafkaError) return { errorCode: error.code, errorMessage: error.message }
    const cause = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#broker.env.logger.log('error', 'request failed', { api: handler.api.name, cause })
    if (error instanceof EnvError) return { errorCode: KAFKA_STORAGE_ERROR, errorMessage: error.message }
    return { errorCode: UNKNOWN_SERVER_ERROR, errorMessage: 'The broker had an internal error. Look for "request failed" in its log.' }
  }

  /** Closes the connection and stops the node, after an internal error that cannot be turned into a response. */
  #stop(error: unknown, request: IncomingRequest): void {
    request.close('the node had an internal error, and is stopping')
    this.#fail(error instanceof Error ? error : new Error(String(error)))
  }
}

/** A decoded request that has not got its response yet. */
interface PendingRequest {
  readonly request: IncomingRequest
  readonly handler: Handler
  readonly header: RequestHeader
  /** The request body, decoded by the codec of `handler.api`. Its type is `never`, so that it can be passed to any handler. */
  readonly body: never
  readonly context: Context
}

interface Access {
  readonly authorizer: Authorizer
  readonly refusals: RefusalLog
}

class Context implements RequestContext {
  readonly version: number
  readonly clientId: string
  readonly connection: ServerConnection
  readonly session: ClientSession
  readonly bufferRef: BufferRef | undefined
  responseBuffers: readonly Releasable[] | undefined
  quota: RequestQuota | undefined
  throttleMs = 0
  closeReason: string | undefined
  readonly #clock: Clock
  readonly #access: Access | undefined
  readonly #apiKey: number
  #slices: TimeSlices | undefined

  constructor(
    clock: Clock,
    access: Access | undefined,
    { connection, bufferRef }: IncomingRequest,
    { apiKey, apiVersion, clientId }: RequestHeader,
  ) {
    this.version = apiVersion
    this.clientId = clientId
    this.connection = connection
    this.session = sessionOf(connection)
    this.session.clientId = clientId
    this.bufferRef = bufferRef
    this.#clock = clock
    this.#access = access
    this.#apiKey = apiKey
  }

  may(operation: AclOperation, type: ResourceType, name = CLUSTER_NAME): boolean {
    if (this.maySilently(operation, type, name)) return true
    this.#access?.refusals.tell(this.session, { api: apiOf(this.#apiKey)!.name, operation, type, name })
    return false
  }

  maySilently(operation: AclOperation, type: ResourceType, name = CLUSTER_NAME): boolean {
    return this.#access === undefined || this.#access.authorizer.allows(this.session, operation, type, name)
  }

  mayOnAny(operation: AclOperation, type: ResourceType): boolean {
    return this.#access === undefined || this.#access.authorizer.allowsOnAny(this.session, operation, type)
  }

  /** Created lazily, because most requests are too short to need time slices. */
  get slices(): TimeSlices {
    this.#slices ??= new TimeSlices(this.#clock, this.connection)
    return this.#slices
  }

  get wasLong(): boolean {
    return this.#slices?.wasLong === true
  }
}

const apiOf = (key: number): Api | undefined => STABLE_APIS[key]?.handler.api

/** @throws ProtocolError when the header is damaged, or the API or version is not served */
function route(frame: Buffer, apis: ServedApis): Pick<PendingRequest, 'handler' | 'header'> | 'unknown version of ApiVersions' {
  const header = decodeRequestHeader(frame, apiOf)
  const api = apis[header.apiKey]
  if (api === undefined) {
    throw new ProtocolError(`API key ${header.apiKey} is not served`)
  }
  const { handler, minVersion, maxVersion } = api
  const { apiVersion } = header
  if (apiVersion < minVersion || apiVersion > maxVersion) {
    if (handler.api === ApiVersions) return 'unknown version of ApiVersions'
    const served = `${handler.api.name} v${apiVersion} is not served, only v${minVersion} to v${maxVersion}`
    throw new ProtocolError(
      served,
      apiVersion < minVersion ? { advice: 'update the client: it uses a protocol version from before Kafka 2.1' } : {},
    )
  }
  return { handler, header }
}

/** Sets `throttleTimeMs` in the response. For Fetch, it first charges the returned bytes to the client's quota. */
function withThrottleTime({ handler, context }: PendingRequest, result: HandlerResult<Api>): HandlerResult<Api> {
  if (result === NO_RESPONSE || result instanceof CloseConnection) return result
  if (handler.api === Fetch) context.quota?.charge('consumer_byte_rate', recordBytes(result as ResponseOf<typeof Fetch>))
  const throttleMs = throttleMsOf(context)
  return throttleMs === 0 || !('throttleTimeMs' in handler.api.response) ? result : { ...result, throttleTimeMs: throttleMs }
}

function throttleMsOf({ quota, throttleMs }: Context): number {
  return Math.max(quota?.throttleMs ?? 0, throttleMs)
}

function recordBytes({ responses }: ResponseOf<typeof Fetch>): number {
  let bytes = 0
  for (const { partitions } of responses)
    for (const { records } of partitions)
      for (const { length } of records instanceof Uint8Array ? [records] : (records ?? [])) bytes += length
  return bytes
}

type Outcome = Uint8Array[] | typeof NO_RESPONSE | CloseConnection

function encodeResult({ handler, header }: PendingRequest, result: HandlerResult<Api>): Outcome {
  if (result === NO_RESPONSE || result instanceof CloseConnection) return result
  return encodeResponse(handler.api, header.apiVersion, header.correlationId, result as never)
}

/** @param bufferRefs  the pooled buffers that the response points into; released after it is sent */
function settle(request: IncomingRequest, outcome: Outcome, bufferRefs?: readonly Releasable[]): void {
  if (outcome === NO_RESPONSE) request.respondNothing()
  else if (outcome instanceof CloseConnection) request.close(outcome.reason)
  else if (bufferRefs === undefined) request.respond(outcome)
  else request.respond(outcome, () => releaseAll(bufferRefs))
}
