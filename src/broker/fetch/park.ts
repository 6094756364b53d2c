// Long polling for Fetch and ShareFetch: read the partitions, "park" the request if there is too little data (like Kafka's purgatory), and
// read again. A parked request holds no memory for its response.
import { nextTurn } from '../../env/env.ts'
import { type FetchWatch, ParkedFetch } from '../../replication/purgatory.ts'
import type { Broker } from '../broker.ts'
import type { RequestContext } from '../handler.ts'
import type { ReadBudget } from './answer-memory.ts'

/**
 * Why a parked fetch stopped waiting:
 * - read again: enough bytes may be available, or a partition has changed
 * - respond now: maxWaitMs has passed, the broker is closing, or too many partitions are being watched
 * - gone: the client has closed the connection
 */
export type AfterParking = 'read again' | 'answer now' | 'gone'

export interface Parking {
  readonly watches: readonly FetchWatch[]
  readonly minBytes: number
  readonly maxWaitMs: number
  /** Other events that end the wait. `wait` returns a function that stops listening. */
  readonly events?: readonly { wait(goOn: () => void): () => void }[]
}

export interface FetchLimits {
  readonly minBytes: number
  readonly maxBytes: number
  readonly maxWaitMs: number
}

/** Why a request reads its partitions. */
export type Occasion = 'first read' | Exclude<AfterParking, 'gone'>

/** The result of one read: the response, or the conditions to wait for. After `respond now` it must be the response. */
export type ReadResult<Answer> = { readonly answer: Answer } | Parking

/** The limits of a request, lowered to those of the broker and of the client's quota. */
export function limitsOf({ config }: Broker, request: FetchLimits, { allowance }: RequestContext): FetchLimits {
  const maxBytes = Math.min(request.maxBytes, config['fetch.max.bytes'], allowance?.maxFetchBytes ?? request.maxBytes)
  return { minBytes: Math.min(request.minBytes, maxBytes), maxBytes, maxWaitMs: request.maxWaitMs }
}

/** Alternates between reading and waiting until `read` returns a response. @returns undefined if the client has disconnected */
export async function readOrPark<Answer>(
  broker: Broker,
  { minBytes, maxBytes, maxWaitMs }: FetchLimits,
  context: RequestContext,
  read: (budget: ReadBudget, occasion: Occasion) => Promise<ReadResult<Answer>>,
): Promise<Answer | undefined> {
  const budget = broker.answerMemory.budgetFor(maxBytes)
  try {
    let next: Occasion | 'gone' = maxWaitMs > 0 && minBytes > 0 ? 'first read' : 'answer now'
    while (next !== 'gone') {
      const result = await read(budget, next)
      if ('answer' in result) return result.answer
      budget.giveBack()
      next = await park(broker, result, context)
    }
    return undefined
  } finally {
    budget.giveBack()
  }
}

/** Waits for records or a timeout. Always yields to the event loop, so a request that parks repeatedly cannot starve other requests. */
export async function park(broker: Broker, parking: Parking, { connection }: Pick<RequestContext, 'connection'>): Promise<AfterParking> {
  const { env, answerMemory } = broker
  const { watches, maxWaitMs } = parking
  const turn = nextTurn(env.clock)
  const deadline = env.clock.now() + maxWaitMs
  const mayWait = maxWaitMs > 0 && !connection.closed && !broker.closing && answerMemory.watch(watches.length)
  if (mayWait) {
    await woken(broker, parking, connection)
    answerMemory.unwatch(watches.length)
  }
  await turn
  if (connection.closed) return 'gone'
  return mayWait && env.clock.now() < deadline ? 'read again' : 'answer now'
}

function woken({ env }: Broker, { watches, minBytes, maxWaitMs, events = [] }: Parking, connection: RequestContext['connection']) {
  return new Promise<void>(resolve => {
    const answer = () => {
      for (const stop of stops) stop()
      resolve()
    }
    const waiting = new ParkedFetch({ watches, minBytes, answer })
    const wake = () => waiting.answer()
    const stops = [connection.onClose(wake), ...events.map(event => event.wait(wake))]
    waiting.park(env.clock, maxWaitMs)
  })
}
