// Tells whether a call comes from the program's own function for records, as in `each: async () => { … await consumer.close() }`.
// `close` waits for that function, so the function must not wait for `close`.
// Fact: the stack of an error names the functions that await the present one. AsyncLocalStorage would also follow work that the
// function has started and does not await.
import type { Random } from '../../../env/env.ts'

export class OwnCalls {
  readonly #name: string
  readonly #follow: <T>(work: () => Promise<T>) => Promise<T>

  constructor(random: Random) {
    this.#name = `functionOfConsumer_${random.bytes(6).toString('hex')}`
    const functions = { [this.#name]: async <T>(work: () => Promise<T>) => await work() }
    this.#follow = functions[this.#name]!
  }

  /** Calls made by `work`, and by what it awaits, are recognised. */
  follow<T>(work: () => Promise<T>): Promise<T> {
    return this.#follow(work)
  }

  /** Whether the present call was made by such work. */
  get isPresent(): boolean {
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = Number.POSITIVE_INFINITY
    const { stack = '' } = new Error('Who calls?')
    Error.stackTraceLimit = stackTraceLimit
    return stack.includes(this.#name)
  }
}
