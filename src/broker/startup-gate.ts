// Queues requests that arrive while the node is still starting. The ports open early, because the broker's registration must contain them.
// Registration can take arbitrarily long, so a request waits for at most three seconds. Then its connection is closed, and the client
// retries.
import type { Env, Timer } from '../env/env.ts'
import { TIME } from '../limits/budgets.ts'
import type { IncomingRequest } from '../net/kafka/server.ts'

const MAX_WAIT_MS = TIME.requestsAtStart.size

export class StartupGate {
  readonly #env: Env
  readonly #receive: (request: IncomingRequest) => void
  #held: { readonly request: IncomingRequest; readonly until: number }[] = []
  #isOpen = false
  #timer: Timer | undefined

  constructor(env: Env, receive: (request: IncomingRequest) => void) {
    this.#env = env
    this.#receive = receive
  }

  receive(request: IncomingRequest): void {
    if (this.#isOpen) {
      this.#receive(request)
      return
    }
    this.#held.push({ request, until: this.#env.clock.now() + MAX_WAIT_MS })
    this.#timer ??= this.#env.clock.setTimer(MAX_WAIT_MS, () => this.#closeExpired())
  }

  open(): void {
    this.#isOpen = true
    this.#timer?.cancel()
    for (const { request } of this.#held.splice(0)) this.#receive(request)
  }

  #closeExpired(): void {
    const now = this.#env.clock.now()
    const late = this.#held.filter(({ until }) => until <= now)
    this.#held = this.#held.filter(({ until }) => until > now)
    const [next] = this.#held
    this.#timer = next && this.#env.clock.setTimer(next.until - now, () => this.#closeExpired())
    for (const { request } of late) request.close('the node is still starting, and is waiting for the controller quorum')
  }
}
