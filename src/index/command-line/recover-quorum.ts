// For `ottla quorum recover`.
import { resolve } from 'node:path'
import { realEnv } from '../../env/real/env.ts'
import { holdWhile } from '../../env/real/hold.ts'
import { realLogger } from '../../env/real/logger.ts'
import { type Recovered, type RecoverOptions, recoverQuorum } from '../../node/recovery/recover.ts'

export type { Recovered }

/** As `recoverQuorum`, on the real disk and network. */
export function recoverDirectory(options: RecoverOptions): Promise<Recovered> {
  const env = realEnv({ logger: realLogger({ level: 'warn' }) })
  return holdWhile(() => recoverQuorum(env, { ...options, directory: resolve(options.directory) }))
}
