// The time limit of one fault, which all its steps share.
import { sleep } from '../../../env/env.ts'
import { type NodeSet, POLL_MS } from '../embedded/node-set.ts'

export class Patience {
  readonly #nodes: NodeSet
  readonly #timeoutMs: number
  readonly #until: number

  constructor(nodes: NodeSet, timeoutMs: number) {
    this.#nodes = nodes
    this.#timeoutMs = timeoutMs
    this.#until = nodes.env.clock.now() + timeoutMs
  }

  /**
   * Looks until there is a result.
   * @param what  describes the condition in the error message
   * @throws Error when the time is over, with the state of the cluster
   */
  async until<T>(what: string, look: () => T | undefined): Promise<T> {
    const { clock } = this.#nodes.env
    for (;;) {
      const found = look()
      if (found !== undefined) return found
      if (clock.now() > this.#until)
        throw new Error(`Timed out after ${this.#timeoutMs} ms waiting until ${what}.\n${this.#nodes.describe()}`)
      await sleep(clock, POLL_MS)
    }
  }

  /** Waits for the answer of a node, which never comes if the node is killed meanwhile. */
  async answer<T>(what: string, asked: T | Promise<T>): Promise<T> {
    let isSettled: true | undefined
    const settle = () => (isSettled = true)
    Promise.resolve(asked).then(settle, settle)
    await this.until(what, () => isSettled)
    return asked
  }
}
