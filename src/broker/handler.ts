// The interface of request handlers. A handler turns a decoded request into a response. It also builds the error response for a request
// that fails, so no response is ever missing.

import type { ServerConnection } from '../net/kafka/server.ts'
import type { Api, RequestOf, ResponseOf } from '../protocol/schema.ts'
import type { AclOperation, ResourceType } from '../security/authorizer.ts'
import type { BufferRef, Releasable } from '../util/buffer-pool.ts'
import type { AdminNode, Broker } from './broker.ts'
import type { RequestQuota } from './limits/request-quota.ts'
import type { ClientSession } from './session.ts'
import type { TimeSlices } from './time-slices.ts'

/** A handler returns this when the client expects no response (Produce with acks=0). */
export const NO_RESPONSE = Symbol('no response')

/** A handler returns this to close the connection, for errors that the protocol cannot express in a response. */
export class CloseConnection {
  readonly reason: string
  constructor(reason: string) {
    this.reason = reason
  }
}

export type HandlerResult<A extends Api> = ResponseOf<A> | typeof NO_RESPONSE | CloseConnection

/** One request, and the client that sent it. */
export interface RequestContext {
  readonly version: number
  /** The client id from the request header; '' if the client sent none. */
  readonly clientId: string
  /** A request that waits must stop waiting on `onClose`. Otherwise a client could pile up waiting requests by reconnecting. */
  readonly connection: ServerConnection
  readonly session: ClientSession
  /** Lets a handler yield to other requests while it loops over a long list. Do not yield inside work that must be atomic. */
  readonly slices: TimeSlices
  /** Reference to the request buffer. Call `retain()` to keep bytes after the response (see `releasesRequestBuffer`). */
  readonly bufferRef: BufferRef | undefined
  /** Charges this request to the client's quotas. Undefined if the cluster has no quotas. */
  readonly quota?: RequestQuota | undefined
  /** Set by an interceptor: the client is throttled for at least this long after the response, in milliseconds. */
  throttleMs?: number
  /** Set by the handler: the pooled buffers that its response points into. They are released once the response is written. */
  responseBuffers?: readonly Releasable[] | undefined
  /** If the handler sets this, the connection is closed after the response, with this reason. */
  closeReason?: string | undefined
  /**
   * Whether the ACLs allow the client this operation on a resource. A denial is logged. Always true without an authorizer.
   * @param name  the resource name; omit it for the cluster
   */
  may(operation: AclOperation, type: ResourceType, name?: string): boolean
  /** Like `may`, but does not log a denial. Use it where a denial is normal, such as when filtering a list of topics. */
  maySilently(operation: AclOperation, type: ResourceType, name?: string): boolean
  /** Whether the client may carry out the operation on at least one resource of the type. */
  mayOnAny(operation: AclOperation, type: ResourceType): boolean
}

export interface Handler<A extends Api = Api, Parts = Broker> {
  readonly api: A
  readonly handle: (broker: Parts, request: RequestOf<A>, context: RequestContext) => HandlerResult<A> | Promise<HandlerResult<A>>
  /** If true, the dispatcher releases the request buffer with the response. Code that needs the bytes longer must call `retain()`. */
  readonly releasesRequestBuffer?: true
  /** Builds the error response for a request that failed as a whole. */
  failed(
    request: RequestOf<A>,
    error: { readonly errorCode: number; readonly errorMessage: string },
    context: RequestContext,
  ): HandlerResult<A>
}

/**
 * Middleware around handlers: it gets each request, and either calls the handler or responds itself. It is used to count requests for
 * metrics, and by ottla/testing to inject faults. No configuration setting can turn on fault injection.
 */
export type Interceptor = (
  handler: Handler,
  broker: Broker,
  request: RequestOf<Api>,
  context: RequestContext,
) => HandlerResult<Api> | Promise<HandlerResult<Api>>

export function handler<A extends Api>(api: A, parts: Omit<Handler<A>, 'api'>): Handler {
  // The cast lets one list hold the handlers of all APIs. It is safe because the dispatcher decodes each request with its handler's `api`.
  return { api, ...parts } as unknown as Handler
}

export type AdminHandler = Handler<Api, AdminNode>

/** A handler that controllers can use too. */
export function adminHandler<A extends Api>(api: A, parts: Omit<Handler<A, AdminNode>, 'api'>): AdminHandler {
  return { api, ...parts } as unknown as AdminHandler
}
