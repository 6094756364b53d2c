// The handler of an API answers decoded requests. It also shapes the answer to a request that fails, so no response is ever missing.

import type { ServerConnection } from '../net/kafka/server.ts'
import type { Api, RequestOf, ResponseOf } from '../protocol/schema.ts'
import type { AclOperation, ResourceType } from '../security/authorizer.ts'
import type { BufferRef, Releasable } from '../util/buffer-pool.ts'
import type { AdminNode, Broker } from './broker.ts'
import type { Allowance } from './limits/allowance.ts'
import type { ClientSession } from './session.ts'
import type { Slices } from './slices.ts'

/** The client asked for no answer (Produce with acks=0). */
export const NO_RESPONSE = Symbol('no response')

/** For errors that the protocol cannot express in a response. */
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
  /** '' when the client gave none. */
  readonly clientId: string
  /** A request that parks must listen to its `onClose`, or a client could park requests without end. */
  readonly connection: ServerConnection
  readonly session: ClientSession
  /** Works through long lists in slices, between which other requests are served. Work that must be done as one happens before or after. */
  readonly slices: Slices
  /** Reference to the request buffer. Call `retain()` to keep bytes after the response (see `keepsNothing`). */
  readonly bufferRef: BufferRef | undefined
  /** Undefined while the cluster has no quotas. */
  readonly allowance?: Allowance | undefined
  /** Set by an interceptor: the client is throttled for at least this long after the answer, in milliseconds. */
  throttleMs?: number
  /** Set by the handler: references to the memory that its answer refers to. They are released once the socket has taken the answer. */
  responseBuffers?: readonly Releasable[] | undefined
  /** Set by the handler: the reason why the connection ends after this answer. */
  endsBecause?: string | undefined
  /**
   * Whether the client may carry out the operation on a resource. A refusal is logged. Always true without an authorizer, and then nothing
   * is allocated.
   * @param name  of the resource; the cluster has none
   */
  may(operation: AclOperation, type: ResourceType, name?: string): boolean
  /** The same without a line in the log: for questions that the client did not ask itself, such as what to show in a list. */
  maySilently(operation: AclOperation, type: ResourceType, name?: string): boolean
  /** Whether the client may carry out the operation on at least one resource of the type. */
  mayOnAny(operation: AclOperation, type: ResourceType): boolean
}

export interface Handler<A extends Api = Api, Parts = Broker> {
  readonly api: A
  readonly answer: (broker: Parts, request: RequestOf<A>, context: RequestContext) => HandlerResult<A> | Promise<HandlerResult<A>>
  /** After the answer, only holders of a retained buffer reference refer to the request's bytes, so their memory can be used again. */
  readonly keepsNothing?: true
  /** The answer when the request failed as a whole. */
  failed(
    request: RequestOf<A>,
    error: { readonly errorCode: number; readonly errorMessage: string },
    context: RequestContext,
  ): HandlerResult<A>
}

/**
 * Receives each request in place of its handler, and calls the handler or answers itself. Nodes that serve metrics count requests with it.
 * Embedded clusters of ottla/testing cause faults with it; no configuration can do that.
 */
export type Interceptor = (
  handler: Handler,
  broker: Broker,
  request: RequestOf<Api>,
  context: RequestContext,
) => HandlerResult<Api> | Promise<HandlerResult<Api>>

export function handler<A extends Api>(api: A, parts: Omit<Handler<A>, 'api'>): Handler {
  // One list holds the handlers of all APIs. The dispatcher gives each of them a request that its own codec decoded.
  return { api, ...parts } as unknown as Handler
}

export type AdminHandler = Handler<Api, AdminNode>

/** A handler that controllers can use too. */
export function adminHandler<A extends Api>(api: A, parts: Omit<Handler<A, AdminNode>, 'api'>): AdminHandler {
  return { api, ...parts } as unknown as AdminHandler
}
