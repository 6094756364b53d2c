// A restore on the real disk and network.
import { resolve } from 'node:path'
import type { RestoreReport } from '../../archive/restore/report.ts'
import { restoreArchive } from '../../archive/restore/restore.ts'
import { realEnv } from '../../env/real/env.ts'
import { holdWhile } from '../../env/real/hold.ts'
import { realLogger } from '../../env/real/logger.ts'
import { readSecret } from '../../node/membership/internal-network.ts'
import type { SettledRestoreOptions } from './restore.ts'

export function runRestore(options: SettledRestoreOptions): Promise<RestoreReport> {
  const { at, clusterSecretFile, dataDirectory, nodes = 1, cluster, prefix = '' } = options
  const env = realEnv({ logger: options.logger ?? realLogger({ level: 'warn' }) })
  return holdWhile(async () =>
    restoreArchive(env, {
      ...options,
      atMs: at === undefined ? undefined : Number(at),
      clusterSecret: clusterSecretFile === undefined ? undefined : await readSecret(env, clusterSecretFile),
      endsRetention: options.keepRecords,
      acceptsInconsistent: options.acceptInconsistent,
      skipsDamaged: options.skipDamaged,
      executes: options.execute,
      target: cluster === undefined ? { directory: resolve(dataDirectory!), nodeCount: nodes } : { cluster, prefix },
    }),
  )
}
