// `ottla restore`: restores from an archive, into a new directory or into a running cluster.
import { type RestoreOptions, type RestoreProgress, type RestoreReport, restore as run } from '../../../src/index/archive/restore.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import { parseTime } from '../../../src/products/operations/written-time.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { parseTopics } from '../records/topic-choice.ts'
import { MOST_NODES } from '../start/options.ts'
import { NO_BACKUP, UsageError, whole } from '../terminal/failure.ts'
import { print, printJson, remark, remarkInPlace } from '../terminal/output.ts'
import { durationMs } from '../typed/quantity.ts'
import { reportText } from './restore-text.ts'

export interface RestoreFlags extends ClientOptions {
  readonly data?: string
  readonly nodes?: string
  readonly prefix?: string
  readonly at?: string
  readonly topic?: readonly string[]
  readonly replicationFactor?: string
  readonly keepRecords?: true
  readonly acceptInconsistent?: true
  readonly skipDamaged?: true
  readonly archiveKeyFile?: string
  readonly clusterSecretFile?: string
  readonly execute?: true
  /** True if -b was typed, and does not come from the environment. */
  readonly namesCluster: boolean
}

export async function restore(archive: string, flags: RestoreFlags): Promise<void> {
  const options = optionsOf(archive, flags)
  const report =
    options.prefix === undefined
      ? await untilSignal(options)
      : await withKafka(flags, (_, __, cluster) => untilSignal({ ...options, cluster }))
  if (flags.json) await printJson(report)
  else await print(reportText(report, options))
  if (report.groups.some(({ refusal }) => refusal !== null)) process.exitCode = 1
}

function optionsOf(archive: string, flags: RestoreFlags): RestoreOptions {
  const { data, prefix, topic } = flags
  if (data !== undefined && (prefix !== undefined || flags.namesCluster))
    throw new UsageError('--data restores into a new directory, and --prefix and -b into a running cluster: give one of the two')
  if (archive === '' || data === '') throw new UsageError(`${data === '' ? '--data' : 'the address of the archive'} is empty`)
  if (data === undefined && prefix === undefined)
    throw new UsageError('specify where to restore: --data DIR for a new cluster, or --prefix restored. for topics in a running one')
  if (prefix !== undefined && flags.nodes !== undefined)
    throw new UsageError('-n requires --data: a restore cannot change the number of nodes of a running cluster')
  if (!/^[\w.-]*$/.test(prefix ?? '')) throw new UsageError(`--prefix is '${prefix}': expected letters, digits and . _ -`)
  const nodes = data === undefined ? undefined : whole('-n', flags.nodes ?? '1', 1, MOST_NODES)
  const replicationFactor = flags.replicationFactor === undefined ? undefined : whole('-r', flags.replicationFactor, 1, 32_767)
  if (nodes !== undefined && replicationFactor !== undefined && replicationFactor > nodes)
    throw new UsageError(`-r ${replicationFactor} needs as many nodes: add -n ${replicationFactor}`)
  return {
    archive,
    dataDirectory: data,
    nodes,
    prefix,
    replicationFactor,
    at: flags.at === undefined ? undefined : timeOf(flags.at),
    topics: topic?.flatMap<string | RegExp>(text => parseTopics([text])),
    keyFile: flags.archiveKeyFile,
    clusterSecretFile: flags.clusterSecretFile,
    keepRecords: flags.keepRecords === true,
    acceptInconsistent: flags.acceptInconsistent === true,
    skipDamaged: flags.skipDamaged === true,
    execute: flags.execute === true,
  }
}

function timeOf(text: string): number {
  const ageMs = /^\d+$/.test(text) ? undefined : durationMs(text)
  const timeMs = parseTime(text, 'local') ?? (ageMs === undefined ? undefined : Date.now() - ageMs)
  if (timeMs !== undefined) return timeMs
  throw new UsageError(`--at is '${text}': expected a time such as '2026-12-22 14:05+01:00', or a time ago such as 90m or 2d`)
}

/** The first Ctrl-C lets the restore remove what it has written. The second one ends the process at once. */
async function untilSignal(options: RestoreOptions): Promise<RestoreReport> {
  const stopping = new AbortController()
  const stop = () => stopping.abort(new Error('the restore was stopped. Run the same command to start over.'))
  process.once('SIGINT', stop).once('SIGTERM', stop)
  let shown = ''
  const onProgress = ({ restoredBytes, totalBytes }: RestoreProgress): void => {
    const line = `${Math.floor((100 * restoredBytes) / Math.max(1, totalBytes))}% of ${sizeText(totalBytes)}`
    if (line !== shown) remarkInPlace(line)
    shown = line
  }
  try {
    return await run({ ...options, onProgress, signal: stopping.signal })
  } catch (error) {
    throw withoutAdvice(error as Error)
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop)
    if (shown !== '') remark('\n')
  }
}

/** The command line's advice for these codes is about a broker or about `ottla start`. The messages of a restore have their own. */
function withoutAdvice(error: Error & { readonly codeName?: string }): Error {
  if ('isWithoutBackup' in error) return Object.assign(new Error(error.message), { exitCode: NO_BACKUP })
  return error.name === 'EnvError' || error.codeName === 'TOPIC_ALREADY_EXISTS' || error.codeName === 'UNSUPPORTED_VERSION'
    ? new Error(error.message)
    : error
}
