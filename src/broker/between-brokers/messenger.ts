// Sends the messages of the table (messages.ts) to other brokers, and answers theirs.
import type { Peers } from '../../net/rpc/peers.ts'
import {
  BROKER_MESSAGES,
  type BrokerMessage,
  type MessageName,
  type MessageReceivers,
  type RequestTo,
  type ResponseTo,
} from './messages.ts'

/** The connections to the other nodes. */
export interface BrokerNetwork {
  readonly peers: Pick<Peers, 'request'>
  onRequest(method: number, handler: (payload: Buffer) => Promise<readonly Uint8Array[]>): void
}

/** The longest wait for the answer of another broker. */
const TIMEOUT_MS = 10_000

export class Messenger {
  readonly #parts: MessageReceivers
  readonly #network: BrokerNetwork | undefined

  /** @param network  undefined on a node alone */
  constructor(parts: MessageReceivers, network: BrokerNetwork | undefined) {
    this.#parts = parts
    this.#network = network
    for (const { number, codec, answer } of Object.values<BrokerMessage<unknown, unknown>>(BROKER_MESSAGES))
      network?.onRequest(number, async payload => codec.response.encode(await answer(parts, codec.request.decode(payload))))
  }

  /** See `Broker.ask`. */
  ask<N extends MessageName>(brokerId: number, name: N, request: RequestTo<N>): Promise<ResponseTo<N> | undefined> {
    if (brokerId !== this.#parts.broker.nodeId) return askOther(this.#network?.peers, brokerId, name, request)
    return (BROKER_MESSAGES[name] as BrokerMessage<unknown, ResponseTo<N>>).answer(this.#parts, request)
  }
}

/** As `Broker.ask`, for a broker other than this one. @param peers  undefined on a node alone */
export async function askOther<N extends MessageName>(
  peers: BrokerNetwork['peers'] | undefined,
  brokerId: number,
  name: N,
  request: RequestTo<N>,
): Promise<ResponseTo<N> | undefined> {
  if (peers === undefined) return undefined
  const { number, lane, codec } = BROKER_MESSAGES[name] as BrokerMessage<unknown, ResponseTo<N>>
  try {
    return codec.response.decode(await peers.request(brokerId, lane, number, codec.request.encode(request), { timeoutMs: TIMEOUT_MS }))
  } catch {
    // The broker has gone, is too busy, or is of a release that does not know the message.
    return undefined
  }
}
