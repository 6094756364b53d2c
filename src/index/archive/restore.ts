// `restore` of the library: checks its options. The code that reads archives is loaded by the first call.

import type { RestoreProgress } from '../../archive/restore/progress.ts'
import type { RestoreReport } from '../../archive/restore/report.ts'
import { KAFKA_FACTS, KAFKA_SETTINGS } from '../../client/internal.ts'
import type { KafkaSettings } from '../../client/kafka.ts'
import type { Logger } from '../../env/env.ts'
import { type Given, option, optionNotNull, optionsOf, required, type Settled } from '../../util/input/options.ts'
import {
  callback,
  either,
  flag,
  having,
  listOf,
  logger,
  matching,
  name,
  readInput,
  refuseUnknown,
  type Shape,
  time,
  whole,
} from '../../util/input/shape.ts'

export type { RestoreProgress } from '../../archive/restore/progress.ts'
export type {
  AbortedRecords,
  DamagedPartition,
  MissingOffsets,
  ReplacedMetadata,
  RestoredGroup,
  RestoredPartition,
  RestoredTopic,
  RestoreReport,
} from '../../archive/restore/report.ts'

const MOST_NODES = 9
const PATTERN = having('exec', 'a RegExp')
const TOPIC = either('a name or a RegExp', name, PATTERN)
const PREFIX = matching<string>('letters, digits and . _ -', value => typeof value === 'string' && /^[\w.-]*$/.test(value))
const CONNECTION = optionsOf(KAFKA_SETTINGS, KAFKA_FACTS) as Shape<KafkaSettings>

const RESTORE_OPTIONS = {
  /** Address of the archive, as its cluster had it: `s3://bucket/prefix`, or a folder. It is only read. */
  archive: required(name),
  /** File with the key of an encrypted archive. */
  keyFile: option(name),
  /** File with the `cluster.secret` of the archived cluster. Needed only for its users, if the archive has no key. */
  clusterSecretFile: option(name),
  /** Restores the last restore point at or before this time: a Date, or milliseconds since 1970. Default: the newest restore point. */
  at: option(time as Shape<number | Date>),
  /** Names of topics, or expressions that find them; each must find one. Groups without a position in these are left out. Default: all. */
  topics: option(either<readonly (string | RegExp)[] | RegExp>('a list of names and RegExps, or a RegExp', listOf(TOPIC), PATTERN)),
  /**
   * Restores a whole cluster into this directory, which must be empty or missing. With one node it is that node's data directory.
   * With more it has theirs, `node-1` and so on, as `ottla start -n` expects them. Give this or `cluster`.
   */
  dataDirectory: option(name),
  /** With `dataDirectory`: the number of nodes, 1 to 9. Default: 1. */
  nodes: option(whole(1, MOST_NODES)),
  /** Restores topics and the positions of groups into this running cluster: the settings of `new Kafka()`. It needs `prefix`. */
  cluster: option(CONNECTION),
  /** With `cluster`: goes before the names of topics and groups, such as `'restored.'`. With `''` they keep their names. */
  prefix: option(PREFIX),
  /** The number of replicas of each topic. Default: as it had, or the number of nodes if that is less. */
  replicationFactor: option(whole(1, 32_767)),
  /** Gives every topic `retention.ms=-1` and `retention.bytes=-1`, so that old records are not deleted at once. Default: false. */
  keepRecords: option(flag, false),
  /**
   * Takes transactions and groups from the restore point of the records even if it lacks the end of some partition. Transactions that wrote
   * to such a partition may then come back in half. Default: false, which takes them from the last consistent restore point.
   */
  acceptInconsistent: option(flag, false),
  /**
   * Restores all that is intact of an archive with damaged or missing objects. `damagedPartitions` of the report lists the lost offsets,
   * and transactions whose end is lost are aborted. A preview then reads all records, and a restore reads them twice. Default: false.
   */
  skipDamaged: option(flag, false),
  /** Carries the restore out. Default: false, which only reports what it would bring back. */
  execute: option(flag, false),
  /** Called whenever records were copied. */
  onProgress: optionNotNull(callback<(progress: RestoreProgress) => void>),
  /** Stops the restore, which then removes what it has written. */
  signal: optionNotNull(having<AbortSignal>('addEventListener', 'an AbortSignal')),
  /** Receives log lines. Default: warnings and errors go to stderr. */
  logger: option(logger<Logger>),
}

/** Options of `restore`. */
export interface RestoreOptions extends Given<typeof RESTORE_OPTIONS, undefined> {}

export type SettledRestoreOptions = Settled<typeof RESTORE_OPTIONS>

const OPTIONS = optionsOf(RESTORE_OPTIONS, {
  expected: "options such as { archive: 's3://bucket/shop', dataDirectory: './again' }",
  instead: { bootstrapServers: 'Use cluster: { bootstrapServers }.', data: 'Use dataDirectory.', time: 'Use at.' },
})

/**
 * Brings back a restore point of an archive: a whole cluster into a new data directory, or topics into a running cluster.
 * Offsets and timestamps stay, and groups go on at their positions. Without `execute` it changes nothing. It never overwrites anything.
 * @throws TypeError or RangeError if an option is not valid or not known; the message names it
 * @throws EnvError ENOENT if the archive has no such time or topic; ENOKEY if a key is missing or wrong; ECORRUPT if the archive is
 * damaged; EEXIST if the directory is not empty; ENOSPC if its disk is too small
 * @throws EnvError ENOENT with `isWithoutBackup: true` if the store has answered, and has no backup at that address
 * @throws KafkaError TOPIC_ALREADY_EXISTS, or another refusal of the running cluster
 * @example
 * ```ts
 * const { timeMs } = await restore({ archive: 's3://bucket/shop', dataDirectory: './again', execute: true })
 * await using node = await startNode({ dataDirectory: './again' })
 * ```
 */
export async function restore(options: RestoreOptions): Promise<RestoreReport> {
  const settled = readInput({ call: 'restore' }, OPTIONS, options, refuseUnknown)
  const conflict = conflictIn(settled)
  if (conflict !== undefined) throw new TypeError(`restore: ${conflict}`)
  return (await import('./run-restore.ts')).runRestore(settled)
}

function conflictIn({ dataDirectory, nodes, cluster, prefix, replicationFactor = 1 }: SettledRestoreOptions): string | undefined {
  if ((dataDirectory === undefined) === (cluster === undefined)) return 'give either dataDirectory or cluster'
  if (cluster === undefined && prefix !== undefined) return 'prefix requires cluster: in a new directory the topics keep their names'
  if (cluster === undefined) return replicationFactor > (nodes ?? 1) ? 'replicationFactor cannot be more than nodes' : undefined
  if (prefix === undefined) return "cluster needs a prefix for the names of topics and groups, such as 'restored.'"
  return nodes === undefined ? undefined : 'nodes requires dataDirectory'
}
