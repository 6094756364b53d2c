// Log lines that clients can cause at will, such as refused requests. The same line is written only now and then, and the total number is
// limited too.
import type { Env, LogLevel } from './env.ts'

export interface LogLimits {
  readonly repeatedAfterMs: number
  /** The most different lines in that time. */
  readonly maxLines: number
}

export class LimitedLog {
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #limits: LogLimits
  /** Time of each line by its key, the oldest first. */
  readonly #loggedAt = new Map<string, number>()
  #skippedCount = 0

  constructor(env: Pick<Env, 'clock' | 'logger'>, limits: LogLimits) {
    this.#env = env
    this.#limits = limits
  }

  /** @param key  equal for lines that say the same */
  tell(key: string, level: LogLevel, event: string, fields: Readonly<Record<string, unknown>>): void {
    const now = this.#env.clock.now()
    const { repeatedAfterMs, maxLines } = this.#limits
    for (const [old, loggedMs] of this.#loggedAt) {
      if (now - loggedMs < repeatedAfterMs) break
      this.#loggedAt.delete(old)
    }
    if (this.#loggedAt.has(key) || this.#loggedAt.size >= maxLines) {
      this.#skippedCount++
      return
    }
    this.#loggedAt.set(key, now)
    const skipped = this.#skippedCount === 0 ? {} : { notTold: this.#skippedCount }
    this.#skippedCount = 0
    this.#env.logger.log(level, event, { ...fields, ...skipped })
  }
}
