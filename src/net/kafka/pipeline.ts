// The order of requests and responses on one connection. Pure.
//
// Facts: a client may send many requests before the first response,
// and responses leave strictly in request order (kafka.network.SocketServer pauses the connection until the response has left).
// A request starts when all earlier ones have been answered. Difference from Kafka: successive requests may run at
// the same time if they are of a kind that may overlap (Produce and OffsetCommit). Their appends happen in call order,
// and they only wait for the disk and for replication. So one connection can have several acks=all batches or commits in flight.
// They also start before a Metadata request that waits among them. During a failover librdkafka sends one every few records, and each
// would otherwise cost one more round of replication.

import type { BufferRef } from '../../util/buffer-pool.ts'

/** The result of a request: the chunks of its response, nothing to send (acks=0), or the end of the connection with a reason. */
export type Outcome =
  | { readonly type: 'answer'; readonly chunks: readonly Uint8Array[]; readonly sent?: (() => void) | undefined }
  | { readonly type: 'nothing' }
  | { readonly type: 'close'; readonly reason: string; readonly advice?: string | undefined }

/** `overlaps`: runs together with others of this kind. `gives way`: waits for those before it, and lets those behind it join them. */
export type Order = 'alone' | 'overlaps' | 'gives way'

export interface Exchange {
  /** Size of the frame. It counts as in flight until the outcome is taken or the frame is released. */
  sizeBytes: number
  frame: Buffer
  /** Reference to the frame's memory. The exchange holds it until the handler releases it. */
  readonly bufferRef: BufferRef | undefined
  readonly order: Order
  started: boolean
  outcome: Outcome | undefined
}

/**
 * At most this many requests of a connection run at a time. Those that wait for the same flush are answered in one go, and other clients
 * wait meanwhile. One chunk from the socket can hold several hundred.
 */
const MAX_RUNNING = 64

const NO_BYTES = Buffer.alloc(0)

export class Pipeline {
  /** All exchanges whose outcome was not taken yet, oldest first. They start at index `#head`. */
  #exchanges: Exchange[] = []
  #head = 0
  /** Index after the last exchange that has started. */
  #next = 0
  /** True if the last exchange that has started overlaps with others. */
  #runningOverlaps = true
  #inFlightBytes = 0

  get inFlightBytes(): number {
    return this.#inFlightBytes
  }

  get inFlightCount(): number {
    return this.#exchanges.length - this.#head
  }

  add(frame: Buffer, order: Order, bufferRef?: BufferRef): void {
    this.#push({ frame, bufferRef, sizeBytes: frame.length, order, started: false, outcome: undefined })
  }

  /** Ends the connection after everything accepted so far has been answered. */
  addClose(reason: string, advice?: string): void {
    this.#push({
      frame: NO_BYTES,
      bufferRef: undefined,
      sizeBytes: 0,
      order: 'alone',
      started: false,
      outcome: { type: 'close', reason, advice },
    })
  }

  #push(exchange: Exchange): void {
    this.#exchanges.push(exchange)
    this.#inFlightBytes += exchange.sizeBytes
  }

  /** Releases the frame of a request that is not answered yet. */
  releaseFrame(exchange: Exchange): void {
    this.#inFlightBytes -= exchange.sizeBytes
    exchange.sizeBytes = 0
    exchange.frame = NO_BYTES
  }

  /** The request that `start` would return. */
  peek(): Exchange | undefined {
    const oldest = this.#exchanges[this.#head]
    if (oldest?.started !== true) return oldest?.outcome === undefined ? oldest : undefined
    for (let i = this.#next; this.#runningOverlaps && i < this.#head + MAX_RUNNING; i++) {
      const exchange = this.#exchanges[i]
      if (exchange?.order !== 'gives way') return exchange?.order === 'overlaps' ? exchange : undefined
    }
    return undefined
  }

  /** Starts the next request and returns it; undefined if none may start now. */
  start(): Exchange | undefined {
    const exchange = this.peek()
    if (exchange === undefined) return undefined
    exchange.started = true
    const hasGivenWay = this.#head < this.#next && exchange.order === 'gives way'
    if (hasGivenWay) return exchange
    this.#runningOverlaps = exchange.order === 'overlaps'
    this.#next = this.#exchanges.indexOf(exchange, this.#next) + 1
    return exchange
  }

  /** The outcome of the oldest request; undefined if it has none yet. */
  take(): Outcome | undefined {
    const exchange = this.#exchanges[this.#head]
    if (exchange?.outcome === undefined) return undefined
    this.#head++
    this.#next = Math.max(this.#next, this.#head)
    this.#inFlightBytes -= exchange.sizeBytes
    if (this.#head === this.#exchanges.length) {
      this.#exchanges = []
      this.#head = this.#next = 0
    } else if (this.#head >= 64) {
      this.#exchanges.splice(0, this.#head)
      this.#next -= this.#head
      this.#head = 0
    }
    return exchange.outcome
  }

  /** Forgets everything, because the connection has closed. Memory of requests that were not started is released. */
  clear(): void {
    for (const { started, bufferRef } of this.#exchanges) if (!started) bufferRef?.release()
    this.#exchanges = []
    this.#head = this.#next = this.#inFlightBytes = 0
  }
}
