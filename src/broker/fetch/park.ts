// The one way in which Fetch and ShareFetch wait for records. A parked request holds no memory for its answer.
import { nextTurn } from '../../env/env.ts'
import { type FetchWatch, ParkedFetch } from '../../replication/purgatory.ts'
import type { Broker } from '../broker.ts'
import type { RequestContext } from '../handler.ts'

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
