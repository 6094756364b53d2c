// Why the archive falls behind on this node. A problem never stops the node: it is logged once, and shown in the status until it is over.
import { EnvError, type Logger } from '../../env/env.ts'
import { KafkaError, ProtocolError } from '../../protocol/errors.ts'
import { PackError } from '../../util/pack.ts'

/** The work that has failed. The status shows the problem of the first one that has any. */
const WORKS = [
  'writing notes',
  'reading notes',
  'copying new records',
  'copying a backlog',
  'copying segments',
  'deleting old objects',
] as const
export type Work = (typeof WORKS)[number]

/** While a problem lasts, its text may change with each attempt. */
const LOG_AGAIN_MS = 600_000
const EXPECTED = [EnvError, KafkaError, ProtocolError, PackError]

export class Problems {
  readonly #o: { readonly logger: Logger; readonly now: () => number; readonly fail: (error: Error) => void }
  readonly #open = new Map<Work, { readonly cause: string; readonly loggedAt: number }>()
  #isClosed = false

  constructor(o: { readonly logger: Logger; readonly now: () => number; readonly fail: (error: Error) => void }) {
    this.#o = o
  }

  get first(): string | undefined {
    const work = WORKS.find(each => this.#open.has(each))
    return work && `${work} fails: ${this.#open.get(work)!.cause}`
  }

  /** Runs the work, and notes how it ended. An error that comes from neither the store nor a log stops the node. */
  async watch<T>(work: Work, run: () => Promise<T>): Promise<T | undefined> {
    try {
      const result = await run()
      if (this.#open.delete(work)) this.#o.logger.log('info', 'reached the archive again', { work })
      return result
    } catch (error) {
      if (this.#isClosed) return undefined
      if (EXPECTED.some(kind => error instanceof kind)) this.#failed(work, error as Error)
      else this.#o.fail(error as Error)
      return undefined
    }
  }

  /** This node has no such work now. */
  forget(work: Work): void {
    this.#open.delete(work)
  }

  /** The calls that the closing ends are no problems. */
  close(): void {
    this.#isClosed = true
  }

  #failed(work: Work, error: Error): void {
    const now = this.#o.now()
    const { loggedAt = Number.NEGATIVE_INFINITY } = this.#open.get(work) ?? {}
    const isDue = now - loggedAt >= LOG_AGAIN_MS
    this.#open.set(work, { cause: error.message, loggedAt: isDue ? now : loggedAt })
    if (isDue) this.#o.logger.log('warn', 'failed to keep the archive up to date', { work, cause: error.message })
  }
}
