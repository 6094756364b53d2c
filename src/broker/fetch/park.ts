// The one way in which Fetch and ShareFetch wait for records: look at the partitions, park, and look again. A parked request holds no
// memory for its answer.
import { nextTurn } from '../../env/env.ts'
import { type FetchWatch, ParkedFetch } from '../../replication/purgatory.ts'
import type { Broker } from '../broker.ts'
import type { RequestContext } from '../handler.ts'
import type { ReadBudget } from './answer-memory.ts'

/**
 * - look again: enough bytes may be there, or a partition has changed
 * - answer now: the request may not wait any longer. Its time is over, the broker closes, or too many partitions are awaited
 * - gone: the client has closed the connection
 */
export type AfterParking = 'look again' | 'answer now' | 'gone'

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

/** Why a request looks at its partitions. */
export type Occasion = 'first look' | Exclude<AfterParking, 'gone'>

/** The result of one look: the answer, or what the request waits for. On the occasion `answer now` it must be the answer. */
export type Looked<Answer> = { readonly answer: Answer } | Parking

/** The limits of a request, lowered to those of the broker and of the client's quota. */
export function limitsOf({ config }: Broker, request: FetchLimits, { allowance }: RequestContext): FetchLimits {
  const maxBytes = Math.min(request.maxBytes, config['fetch.max.bytes'], allowance?.maxFetchBytes ?? request.maxBytes)
  return { minBytes: Math.min(request.minBytes, maxBytes), maxBytes, maxWaitMs: request.maxWaitMs }
}

/** Looks and parks in turns. Each look begins with a whole budget. @returns undefined when the client has gone */
export async function lookAndPark<Answer>(
  broker: Broker,
  { minBytes, maxBytes, maxWaitMs }: FetchLimits,
  context: RequestContext,
  look: (budget: ReadBudget, occasion: Occasion) => Promise<Looked<Answer>>,
): Promise<Answer | undefined> {
  const budget = broker.answerMemory.budgetFor(maxBytes)
  try {
    let next: Occasion | 'gone' = maxWaitMs > 0 && minBytes > 0 ? 'first look' : 'answer now'
    while (next !== 'gone') {
      const looked = await look(budget, next)
      if ('answer' in looked) return looked.answer
      budget.giveBack()
      next = await park(broker, looked, context)
    }
    return undefined
  } finally {
    budget.giveBack()
  }
}

/** Never settles within the current turn of the event loop, so a request that parks again and again holds up no other one. */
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
  return mayWait && env.clock.now() < deadline ? 'look again' : 'answer now'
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
