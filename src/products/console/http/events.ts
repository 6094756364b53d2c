// Server-sent events: their text, and the stream that repeats reads and sends the answers that have changed.
import { sleep } from '../../../env/env.ts'
import { failureOf } from '../../operations/failure.ts'
import type { Context, Streamed } from './context.ts'
import type { Drawn, WatchEvents } from './contract.ts'

/** One of the events that `Events` has by their names. */
export type ServerEvent<Events> = {
  [Name in keyof Events]: { readonly name: Name; readonly data: Events[Name]; readonly id?: string }
}[keyof Events]

/** The pause of a read whose answer is not made of the state of the cluster. */
const WATCH_MS = 500
/** A stream that says nothing for so long gets a comment. Proxies then keep it open, and a client that is gone is noticed. */
const SILENCE_MS = 15_000

type AnyEvent = { readonly name: string; readonly data: unknown; readonly id?: string }

const COMMENT = ':\n\n'

/** @param events  undefined stands for a comment, and a string is sent as it is. An error becomes the last event */
export function eventStream({ signal }: Context, events: AsyncIterable<AnyEvent | string | undefined>): Streamed {
  async function* texts(): AsyncGenerator<string> {
    try {
      for await (const event of events) yield typeof event === 'object' ? textOf(event) : (event ?? COMMENT)
    } catch (error) {
      yield textOf({ name: 'failure', data: failureOf(signal.aborted ? signal.reason : error) })
    }
  }
  // Without the second header, nginx would collect the events.
  return { headers: { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' }, stream: texts() }
}

function textOf({ name, data, id }: AnyEvent): string {
  return `event: ${name}\n${id === undefined ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`
}

/**
 * Yields the texts of events. A read of the state of the cluster is repeated with each new state.
 * Each read has its own pace, so a slow one does not hold up the others.
 */
export async function* watch(
  { env: { clock }, client, signal }: Context,
  reads: readonly (() => Promise<unknown>)[],
): AsyncGenerator<string> {
  const ask = (index: number): Promise<ServerEvent<WatchEvents>> =>
    reads[index]!().then(
      answer => ({ name: 'answer', data: { index, answer } }),
      (error: unknown) => ({ name: 'failure', data: { index, failure: failureOf(error) } }),
    )
  const pending = reads.map((_, index) => ask(index))
  const sent = reads.map(() => '')
  for (let sentAtMs = clock.now(); ;) {
    const event = await Promise.race(pending)
    signal.throwIfAborted()
    const { index } = event.data
    const text = textOf(event)
    if (text !== sent[index] || clock.now() - sentAtMs > SILENCE_MS) {
      yield text === sent[index] ? COMMENT : text
      sent[index] = text
      sentAtMs = clock.now()
    }
    const { builtAt } = (event.name === 'answer' ? event.data.answer : {}) as Partial<Drawn>
    const pause = builtAt === undefined ? sleep(clock, WATCH_MS) : client.states.after(builtAt)
    pending[index] = pause.then(() => (signal.aborted ? event : ask(index)))
  }
}
