// Sends the messages of the table (messages.ts) to other brokers, and answers theirs.
import type { Peers } from '../../net/rpc/peers.ts'
import { type Answering, BROKER_MESSAGES, type BrokerMessage, type MessageName, type RequestTo, type ResponseTo } from './messages.ts'

/** The connections to the other nodes. */
export interface BrokerNetwork {
  readonly peers: Pick<Peers, 'request'>
  onRequest(method: number, handler: (payload: Buffer) => Promise<readonly Uint8Array[]>): void
}

/** The longest wait for the answer of another broker. */
const TIMEOUT_MS = 10_000

export class Messenger {
  readonly #parts: Answering
  readonly #network: BrokerNetwork | undefined

  /** @param network  undefined on a node alone */
  constructor(parts: Answering, network: BrokerNetwork | undefined) {
    this.#parts = parts
    this.#network = network
    for (const { number, codec, answer } of Object.values<BrokerMessage<unknown, unknown>>(BROKER_MESSAGES))
      network?.onRequest(number, async payload => codec.response.encode(await answer(parts, codec.request.decode(payload))))
  }

  /** See `Broker.ask`. */
  ask<N extends MessageName>(brokerId: number, name: N, request: RequestTo<N>): Promise<ResponseTo<N> | undefined> {
    const message = BROKER_MESSAGES[name] as BrokerMessage<unknown, ResponseTo<N>>
    return brokerId === this.#parts.broker.nodeId ? message.answer(this.#parts, request) : this.#send(brokerId, message, request)
  }

  async #send<Q, A>(brokerId: number, { number, lane, codec }: BrokerMessage<Q, A>, request: Q): Promise<A | undefined> {
    if (this.#network === undefined) return undefined
    const { peers } = this.#network
    try {
      return codec.response.decode(await peers.request(brokerId, lane, number, codec.request.encode(request), { timeoutMs: TIMEOUT_MS }))
    } catch {
      // The broker has gone, is too busy, or is of a release that does not know the message.
      return undefined
    }
  }
}
