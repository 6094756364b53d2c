// `ottla quorum recover`: makes a stopped node the only voter of its cluster.

import { type Recovered, recoverDirectory } from '../../../src/index/command-line/recover-quorum.ts'
import { nodeDirectory, readClusterFile } from '../../../src/products/local-cluster/cluster-file.ts'
import { counted } from '../../../src/util/words.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'

export interface RecoverOptions {
  readonly data: string
  /** Node ids, separated by commas. */
  readonly keep?: string
  readonly startEmpty?: true
  readonly execute?: true
  readonly json?: true
}

export async function recover(options: RecoverOptions): Promise<void> {
  const { data: directory } = options
  if (readClusterFile(directory) !== undefined)
    throw new UsageError(
      `${directory} holds a cluster. Specify the directory of the surviving node, such as --data ${nodeDirectory(directory, 1)}`,
    )
  const keep = options.keep?.split(',').map(text => whole('--keep', text.trim(), 0)) ?? []
  const executed = options.execute === true
  const found = await recoverDirectory({ directory, keep, startsEmpty: options.startEmpty === true, executes: executed }).catch(error => {
    throw error.code === 'ELOCKED' ? new Error(stillRuns(directory)) : error
  })
  if (options.json) await printJson({ executed, ...found })
  else if (found.isSalvaged && found.lostVoters.length === 0) await print(salvageText(found, executed))
  else await print([nodesText(found), ...lossesOf(found), executed ? nextSteps(found) : NOT_DONE].map(part => `${part}\n`).join('\n'))
}

const NO_RETENTION =
  'An old retention setting could delete records, so every topic gets retention.ms=-1 and retention.bytes=-1. ' +
  'Restore your retention settings afterwards.'

const NOT_DONE =
  'If a majority of the voters can still be started with their data, do that instead: it loses nothing.\nNothing was changed. To do it, add --execute.'

/** For a node that was the only voter before. */
function salvageText({ nodeId, metadata, partitions }: Recovered, executed: boolean): string {
  const topics = [...new Set(partitions.map(({ topic }) => topic))].sort()
  return [
    `The metadata of node ${nodeId} is damaged. It is intact up to offset ${metadata.endOffset} in epoch ${metadata.epoch}.`,
    'Later changes are missing: topics, settings, users and ACLs.',
    NO_RETENTION,
    `Topics that keep all their records: ${topics.join(', ') || 'none'}`,
    'The records of other topics go to logs/set-aside at the next start (ottla set-aside list).',
    'With tiered storage, start the node with its archive: it reads older records from there.',
    '',
    executed
      ? 'The damaged files are kept as meta.damaged-N. Start the node with its usual command, and check its settings, users and ACLs.\n'
      : 'Restoring a backup of the data directory may lose less. Nothing was changed. To continue with this metadata, add --execute.\n',
  ].join('\n')
}

function stillRuns(directory: string): string {
  return (
    `the node with the data in ${directory} is still running. Stop it only when you are sure that most voters are permanently lost:\n` +
    'after a restart it cannot serve clients until it is recovered.'
  )
}

function nodesText({
  clusterId,
  nodeId,
  metadata,
  lostVoters,
  keptBrokers,
  lostBrokers,
  settings,
  recoveryId,
  isSalvaged,
}: Recovered): string {
  const lowered = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
  return [
    `Node ${nodeId} ${recoveryId === null ? 'becomes' : 'is now'} the only voter of cluster ${clusterId}.`,
    ...(isSalvaged ? ['Its metadata is damaged. Only the entries before the damage are kept.', NO_RETENTION] : []),
    ...lostVoters.map(({ nodeId: id, addresses }) =>
      addresses.length === 0
        ? `Voter ${id} was not contacted, because its address is not known. Make sure that it is not running.`
        : `Voter ${id} does not respond at ${addresses.join(', ')}, or no longer has its data.`,
    ),
    ...(lostBrokers.length === 0
      ? []
      : [`Brokers that lose their replicas: ${lostBrokers.join(', ')}. Use --keep for those that still have their data.`]),
    ...(keptBrokers.length === 0 ? [] : [`Brokers that keep their replicas: ${keptBrokers.join(', ')}.`]),
    ...(lowered.length === 0 ? [] : [`New defaults of all brokers: ${lowered.join(' ')}`]),
    '',
    `This node's metadata log ends in epoch ${metadata.epoch} at offset ${metadata.endOffset}. If the other voters continued without ` +
      'this node, their later changes are missing: topics, settings, users, ACLs, records and committed offsets.',
  ].join('\n')
}

const FATES = {
  'in sync': 'in sync at that point',
  behind: 'OUT OF SYNC at that point, so acknowledged records may be missing',
  empty: 'WITHOUT A REPLICA, and recreated empty',
  offline: 'WITHOUT A REPLICA, and without a leader until a node with a replica rejoins (--start-empty recreates them empty)',
} as const

function lossesOf({ partitions }: Recovered): string[] {
  return Object.entries(FATES).flatMap(([fate, text]) => {
    const found = partitions.filter(each => each.fate === fate)
    const topics = [...new Set(found.map(({ topic }) => topic))].sort().map(topic => {
      const numbers = found.filter(each => each.topic === topic).map(({ partition }) => partition)
      const isWhole = numbers.length === partitions.filter(each => each.topic === topic).length
      return `  ${topic}: ${isWhole ? `all of ${numbers.length}` : numbers.join(', ')}${fate === 'in sync' ? '' : (INTERNAL[topic] ?? '')}`
    })
    return found.length === 0 ? [] : [[`${counted(found.length, 'partition')} ${text}:`, ...topics].join('\n')]
  })
}

const INTERNAL: Readonly<Record<string, string>> = Object.assign(Object.create(null), {
  __consumer_offsets: ' (groups lose committed offsets)',
  __transaction_state: ' (transactions may stay open: ottla transaction abort --help)',
  __share_group_state: ' (share groups lose their progress)',
})

function nextSteps({ nodeId, recoveryId }: Recovered): string {
  return [
    `Start node ${nodeId} with its usual command. All other data directories of the cluster can no longer join as they are. To add a node:`,
    `  start it with an empty directory, or with its old one and -X controller.quorum.rejoin=${recoveryId}`,
    '  then: ottla quorum add ID --execute, and ottla partition reassign for more replicas',
  ].join('\n')
}
