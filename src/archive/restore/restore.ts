// A restore from its beginning to its end: it opens the archive, makes a plan (plan.ts), and writes it to the target.
// The archive is only read, so its cluster may go on writing to it.
import type { KafkaSettings } from '../../client/kafka.ts'
import { TRANSACTIONS_TOPIC } from '../../coordinators/transaction/records.ts'
import { type Env, EnvError } from '../../env/env.ts'
import { restoreDirectory } from './directory.ts'
import { type NodeTarget, refuseUsedDirectory, restoreNodes, topicsOfCluster } from './nodes.ts'
import { type RestoreArchive, withArchive } from './opening.ts'
import { type PlanOptions, planRestore } from './plan.ts'
import type { ProgressOptions } from './progress.ts'
import { type RestoreReport, reportOf } from './report.ts'
import { restoreIntoCluster } from './running-cluster.ts'
import type { Source } from './source.ts'

export type RestoreTarget =
  /** The directory of `ottla start --data`, with `-n` if there are several nodes. */
  | { readonly directory: string; readonly nodeCount: number }
  /** A data directory for each node, which may lie on different hosts. */
  | { readonly nodes: readonly NodeTarget[] }
  | { readonly cluster: KafkaSettings; readonly prefix: string }

export interface ArchiveRestore extends Omit<PlanOptions, 'withSchemas'>, ProgressOptions {
  /** The address of the archive. */
  readonly archive: string
  readonly keyFile?: string | undefined
  readonly target: RestoreTarget
  /** Default: as each topic had, or the number of nodes if that is less. */
  readonly replicationFactor?: number | undefined
  /** False: nothing is changed. */
  readonly executes: boolean
}

/** @throws as `restore` of the library */
export async function restoreArchive(env: Env, options: ArchiveRestore): Promise<RestoreReport> {
  const { target, signal } = options
  signal?.throwIfAborted()
  if ('directory' in target) await refuseUsedDirectory(env.disk, target.directory)
  return withArchive(env, { ...options, address: options.archive }, archive => restoreFrom(env, archive, options))
}

async function restoreFrom(env: Env, archive: RestoreArchive, options: ArchiveRestore): Promise<RestoreReport> {
  const { target } = options
  const plan = await planRestore(env.clock, archive, { ...options, withSchemas: !('cluster' in target) })
  if (options.executes && options.acceptsInconsistent !== true) refuseHalfTransactions(plan.source)
  if ('cluster' in target) return restoreIntoCluster(env, plan, { ...options, ...target })
  if (plan.source.missingUsers?.cause === 'wrong cluster secret')
    throw new EnvError(
      'ENOKEY',
      'The cluster secret does not match that of the archived cluster. If you omit the secret, the restore skips the users.',
    )
  const shape = { ...options, nodeCount: 'nodes' in target ? target.nodes.length : target.nodeCount }
  const nowMs = env.clock.wallTime()
  const report = reportOf(plan, topicsOfCluster(plan, shape, nowMs).slice(0, plan.topics.length), nowMs)
  if (!options.executes) return report
  const written =
    'nodes' in target ? restoreNodes(env, plan, { ...options, ...target }) : restoreDirectory(env, plan, { ...options, ...target })
  return { ...report, executed: true, clusterId: await written }
}

function refuseHalfTransactions({ consistent, image }: Source): void {
  if (consistent !== undefined || !image.topics.has(TRANSACTIONS_TOPIC)) return
  throw new EnvError(
    'ENOENT',
    'The archive has no consistent restore point up to this time, so transactions could be restored only in part. ' +
      'Choose a later time, or take that risk with --accept-inconsistent.',
  )
}
