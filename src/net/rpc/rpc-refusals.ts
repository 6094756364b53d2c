// Logs each refusal of a node only once, because a refused node tries again and again for the same reason.
import type { Logger } from '../../env/env.ts'

/** The memory of logged refusals is cleared beyond this size, because the names come from outside. */
const MAX_LOGGED = 256

export class RefusalLog {
  readonly #logger: Logger
  readonly #event: string
  readonly #logged = new Set<string>()

  constructor(logger: Logger, event: string) {
    this.#logger = logger
    this.#event = event
  }

  tell(peer: string, reason: string): void {
    const key = `${peer} ${reason}`
    if (this.#logged.has(key)) return
    if (this.#logged.size >= MAX_LOGGED) this.#logged.clear()
    this.#logged.add(key)
    this.#logger.log('error', this.#event, { peer, reason })
  }

  /** The node was accepted, so its next refusal is logged again. */
  forget(peer: string): void {
    for (const key of this.#logged) if (key.startsWith(`${peer} `)) this.#logged.delete(key)
  }
}
