// Sends requests to the active controller: on this node when it leads the metadata log, or else on the leader that the quorum names.
// If there is no leader for a moment, or the leader stops during a request, the router tries again until the request's deadline. The
// outcome of an interrupted request is unknown, so it may be decided twice (repeats.ts).
// Facts: Kafka's ForwardingManager and NodeToControllerChannelManager do the same for requests that brokers forward.

import { type Env, EnvError, type Timer, within } from '../../env/env.ts'
import { GrowingPause } from '../../env/growing-pause.ts'
import { KafkaError, NOT_CONTROLLER, REQUEST_TIMED_OUT } from '../../protocol/errors.ts'
import type { Leadership } from '../../raft/core/quorum.ts'
import { type Uuid, uuidToBytes } from '../../util/uuid.ts'
import { REQUEST_ID_BYTES } from '../decide/topics.ts'
import type { MetadataPublisher } from '../image/publisher.ts'
import { decodeAnswer, decodeOperation, encodeAnswer, encodeOperation } from './operation-codecs.ts'
import { type ControllerOperations, type OperationName, type OperationResult, operationsBy } from './operations.ts'
import { type KnownMetadata, REPEAT_RULES, type RepeatRule } from './repeats.ts'

/** The connection to `answerOperation` on other nodes. */
export interface ControllerTransport {
  /** Rejects with EnvError when the node cannot be reached or closes the connection, or with the KafkaError of the other node. */
  request(nodeId: number, payload: readonly Uint8Array[], timeoutMs: number): Promise<Buffer>
}

export interface ControllerRouterOptions {
  readonly nodeId: number
  /** The random id of this process. Its request ids count on from there. */
  readonly incarnationId: Uuid
  readonly quorum: Leadership & Pick<KnownMetadata, 'voters'>
  /** Announces new leaders of the metadata log. */
  readonly publisher: MetadataPublisher
  /** The controller of this node; undefined when it has none. */
  readonly local: ControllerOperations | undefined
  readonly transport: ControllerTransport
  /** Deadline of requests without a time-out of their own. */
  readonly timeoutMs: number
  /** Shorter than `timeoutMs`, because the next heartbeat replaces a late one. */
  readonly heartbeatTimeoutMs: number
}

/** Shortest deadline, even if the client asks for less: finding the controller takes time. */
const LEAST_TIMEOUT_MS = 1000
/** Longer than an election. */
const DESCRIBE_TIMEOUT_MS = 3000
const FIRST_PAUSE_MS = 10
const MAX_PAUSE_MS = 200

/**
 * Carries out a request from another node.
 * @throws KafkaError NOT_CONTROLLER from the controller; UNSUPPORTED_VERSION or INVALID_REQUEST when the request cannot be read
 */
export async function answerOperation(controller: ControllerOperations, payload: Buffer): Promise<readonly Uint8Array[]> {
  const { name, request } = decodeOperation(payload)
  const perform = controller[name] as AnyOperation
  return encodeAnswer(name, await perform(request))
}

/** The controller on another node. */
export class RemoteController {
  readonly #transport: ControllerTransport
  readonly #nodeId: number

  constructor(transport: ControllerTransport, nodeId: number) {
    this.#transport = transport
    this.#nodeId = nodeId
  }

  async ask(name: OperationName, request: unknown, timeoutMs: number): Promise<OperationResult<unknown>> {
    return decodeAnswer(name, await this.#transport.request(this.#nodeId, encodeOperation(name, request), timeoutMs))
  }
}

/** Any operation. Its codec checks the request and the response. */
type AnyOperation = (request: unknown) => Promise<OperationResult<unknown>>

type Outcome = { readonly answer: OperationResult<unknown> } | { readonly failure: unknown; readonly isUnsent?: true }

interface Asking {
  readonly nodeId: number
  readonly abandon: () => void
}

export class ControllerRouter {
  readonly operations: ControllerOperations = operationsBy((name, request) =>
    this.#ask(name, name === 'createTopics' ? { ...(request as object), requestId: this.#nextRequestId++ } : request),
  )

  readonly #env: Env
  readonly #o: ControllerRouterOptions
  /** Requests that other nodes have not answered yet. */
  readonly #asking = new Set<Asking>()
  /** Each function ends the pause of a request that waits for a leader. */
  readonly #pausing = new Set<() => void>()
  #nextRequestId: number
  #closed = false

  constructor(env: Env, options: ControllerRouterOptions) {
    this.#env = env
    this.#o = options
    this.#nextRequestId = uuidToBytes(options.incarnationId).readUIntBE(0, REQUEST_ID_BYTES)
    options.publisher.subscribe({
      applied: () => {},
      leaderChanged: ({ leaderId }) => this.#leaderChanged(leaderId),
    })
  }

  /** Fails all requests without an answer, and later ones. */
  close(): void {
    this.#closed = true
    for (const { abandon } of this.#asking) abandon()
    for (const wake of this.#pausing) wake()
  }

  async #ask(name: OperationName, request: unknown): Promise<OperationResult<unknown>> {
    const deadline = this.#env.clock.now() + this.#timeoutOf(name, request)
    const pause = new GrowingPause({ firstMs: FIRST_PAUSE_MS, longestMs: MAX_PAUSE_MS })
    const correct = (REPEAT_RULES[name] as RepeatRule<unknown, unknown> | undefined)?.(request, this.#known)
    let isRepeat = false
    for (;;) {
      if (this.#closed) throw new KafkaError(NOT_CONTROLLER, 'The node is closing.')
      const leftMs = deadline - this.#env.clock.now()
      if (leftMs <= 0) throw new KafkaError(REQUEST_TIMED_OUT, 'No active controller responded in time.')
      const { isLeader, leaderId } = this.#o.quorum
      const outcome = await this.#try(name, request, leftMs)
      if ('answer' in outcome)
        return isRepeat && correct !== undefined ? this.#corrected(outcome.answer, correct, deadline) : outcome.answer
      if (!isWorthAnotherTry(outcome.failure)) throw outcome.failure
      isRepeat ||= outcome.isUnsent !== true
      // If there is a new leader, ask it without a pause.
      const now = this.#o.quorum
      if (now.leaderId !== -1 && (now.isLeader !== isLeader || now.leaderId !== leaderId)) continue
      await this.#pause(Math.min(pause.next(), Math.max(0, deadline - this.#env.clock.now())))
    }
  }

  async #corrected(
    { response, offset }: OperationResult<unknown>,
    correct: ReturnType<RepeatRule<unknown, unknown>>,
    deadline: number,
  ): Promise<OperationResult<unknown>> {
    const { clock } = this.#env
    const { publisher } = this.#o
    await within(clock, Math.max(0, deadline - clock.now()), publisher.whenApplied(offset))
    if (publisher.image.offset < offset) throw new KafkaError(REQUEST_TIMED_OUT, 'The change did not reach this node in time.')
    return { response: correct(response, this.#known), offset }
  }

  get #known(): KnownMetadata {
    return { image: this.#o.publisher.image, voters: this.#o.quorum.voters }
  }

  #timeoutOf(name: OperationName, request: unknown): number {
    if (name === 'heartbeat') return this.#o.heartbeatTimeoutMs
    // A client that asks for the state of the quorum should learn soon that it has no leader.
    if (name === 'describeQuorum') return Math.min(this.#o.timeoutMs, DESCRIBE_TIMEOUT_MS)
    const own = (request as { readonly timeoutMs?: unknown }).timeoutMs
    return typeof own === 'number'
      ? Math.min(Math.max(own, LEAST_TIMEOUT_MS), Math.max(this.#o.timeoutMs, LEAST_TIMEOUT_MS))
      : this.#o.timeoutMs
  }

  async #try(name: OperationName, request: unknown, timeoutMs: number): Promise<Outcome> {
    const { nodeId, quorum, local, transport } = this.#o
    const { isLeader, leaderId } = quorum
    if (isLeader && local !== undefined) return outcomeOf((local[name] as AnyOperation)(request))
    if (leaderId === -1 || leaderId === nodeId) return { failure: new KafkaError(NOT_CONTROLLER), isUnsent: true }
    return new Promise(resolve => {
      const asking = { nodeId: leaderId, abandon: () => settle({ failure: new KafkaError(NOT_CONTROLLER) }) }
      const settle = (outcome: Outcome) => {
        this.#asking.delete(asking)
        resolve(outcome)
      }
      this.#asking.add(asking)
      outcomeOf(new RemoteController(transport, leaderId).ask(name, request, timeoutMs)).then(settle)
    })
  }

  /** A former leader may never answer, so its requests are sent again. */
  #leaderChanged(leaderId: number): void {
    if (leaderId === -1) return
    for (const { nodeId, abandon } of this.#asking) if (nodeId !== leaderId) abandon()
    for (const wake of this.#pausing) wake()
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise(resolve => {
      const wake = () => {
        timer.cancel()
        this.#pausing.delete(wake)
        resolve()
      }
      const timer: Timer = this.#env.clock.setTimer(delayMs, wake)
      this.#pausing.add(wake)
    })
  }
}

function outcomeOf(answer: Promise<OperationResult<unknown>>): Promise<Outcome> {
  return answer.then(
    it => ({ answer: it }),
    (failure: unknown) => ({ failure }),
  )
}

function isWorthAnotherTry(failure: unknown): boolean {
  if (failure instanceof KafkaError) return failure.code === NOT_CONTROLLER || failure.code === REQUEST_TIMED_OUT
  return failure instanceof EnvError
}
