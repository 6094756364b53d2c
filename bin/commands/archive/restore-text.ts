// The text that `ottla restore` prints: the restore point, its topics and groups, what is missing, and the next step.
import type { MissingOffsets, RestoredTopic, RestoreOptions, RestoreReport } from '../../../src/index/archive/restore.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import { visible } from '../../../src/util/quote.ts'
import { counted, duration, some } from '../../../src/util/words.ts'
import { pasted } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'

const DAY_MS = 86_400_000

export function reportText(report: RestoreReport, options: RestoreOptions): string {
  const { executed, timeMs, archivedClusterId, topics } = report
  const ageMs = Math.max(0, Date.now() - timeMs)
  const age = ageMs < 3 * DAY_MS ? duration(ageMs) : `${Math.round(ageMs / DAY_MS)} days`
  const head = `${executed ? 'Restored' : 'Would restore'} ${timeText(timeMs)} (${age} ago) of cluster ${archivedClusterId}.`
  const rows = table(['TOPIC', 'PARTITIONS', 'REPLICAS', 'OFFSETS', 'SIZE'], topics.map(rowOf)).trimEnd()
  const warnings = [...damageWarnings(report), ...warningsOf(report, options)].map(line => `Warning: ${line}`)
  const parts = [
    [head],
    [topics.length === 0 ? 'No topics.' : rows],
    contentsOf(report),
    damageOf(report),
    warnings,
    nextSteps(report, options),
  ]
  return `${parts.flatMap(lines => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n')}\n`
}

function rowOf({ name, partitions, replicationFactor, sizeBytes }: RestoredTopic): string[] {
  const offsetCount = partitions.reduce((sum, { logStartOffset, endOffset }) => sum + endOffset - logStartOffset, 0)
  return [name, `${partitions.length}`, `${replicationFactor}`, offsetCount.toLocaleString('en-US'), sizeText(sizeBytes)]
}

function contentsOf({ groups, users, aclCount, transactions: { committed, aborted } }: RestoreReport): string[] {
  const groupIds = groups.filter(({ refusal }) => refusal === null).map(({ groupId }) => groupId)
  return [
    groupIds.length > 0 && `${counted(groupIds.length, 'group')}: ${namesText(groupIds)}`,
    users.length > 0 && `${counted(users.length, 'user')}: ${namesText(users)}`,
    aclCount > 0 && `${counted(aclCount, 'ACL')}, which apply only on nodes that start with an authorizer`,
    committed + aborted > 0 && `${counted(committed + aborted, 'open transaction')}: ${committed} committed, ${aborted} aborted`,
  ].filter(line => line !== false)
}

/** Lists every lost offset, and then the causes. */
function damageOf({ damagedPartitions }: RestoreReport): string[] {
  if (damagedPartitions.length === 0) return []
  const rangeOf = ({ firstOffset, lastOffset }: Pick<MissingOffsets, 'firstOffset' | 'lastOffset'>) =>
    firstOffset === lastOffset ? `${firstOffset}` : `${firstOffset} to ${lastOffset}`
  const lines = damagedPartitions.flatMap(({ topic, partition, missing, aborted }) => [
    `  ${topic}-${partition}: ${missing.map(rangeOf).join(', ')}`,
    ...aborted.map(
      each => `    aborted, because its last records may be lost: the transaction of producer ${each.producerId} at ${rangeOf(each)}`,
    ),
  ])
  const causes = new Set(damagedPartitions.flatMap(({ missing }) => missing.map(({ cause }) => `  ${cause}`)))
  return ['Missing offsets:', ...lines, 'Causes:', ...causes]
}

const WHEN_DAMAGED: ReadonlyMap<string, string> = new Map([
  ['__consumer_offsets', 'Offset commits are missing. A group may read records again, or have no offset and follow auto.offset.reset.'],
  ['__share_group_state', 'Acknowledgements of share groups are missing. A group may get records again, or have no position.'],
  ['__transaction_state', 'The outcomes of some transactions are missing. An open transaction is aborted unless its commit is certain.'],
  ['_schemas', 'Schemas are missing. Records that use them cannot be decoded, and the registry may give their ids to new schemas.'],
])

function damageWarnings({ damagedPartitions, mayHavePartialTransactions, replacedMetadata: replaced }: RestoreReport): string[] {
  const warnings = [
    ...[...WHEN_DAMAGED].map(([name, warning]) => damagedPartitions.some(({ topic }) => topic === name) && warning),
    replaced !== null &&
      `${replaced.cause}. Topics, settings, users and ACLs are those of ${replaced.isLater ? 'a later' : 'an earlier'} restore point: ${replaced.object}.`,
    replaced !== null &&
      replaced.unnamedTopics.length > 0 &&
      `The names and settings of these topics are lost: ${replaced.unnamedTopics.join(', ')}.`,
    mayHavePartialTransactions &&
      'Transactions may be restored in part: committed in some partitions, while their other records are missing or aborted.',
  ]
  return warnings.filter(line => line !== false)
}

const WHY_NO_USERS = {
  'left out': 'the archive has neither a key file nor a cluster secret to encrypt their credentials',
  'no cluster secret': 'their credentials are encrypted with the secret of the old cluster. Add --cluster-secret-file FILE',
  'wrong cluster secret': 'the cluster secret does not match that of the old cluster',
} as const

function warningsOf(report: RestoreReport, { skipDamaged }: RestoreOptions): string[] {
  const { timeMs, consistentTimeMs, topics, groups, damagedMoments, removedTopics, missingUsers } = report
  const old = topics.filter(({ isPastRetention }) => isPastRetention).map(({ name }) => name)
  const behind = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partition, behindSinceMs: sinceMs }) =>
      sinceMs === null ? [] : `${name}-${partition} (${sinceMs === 0 ? 'first copy not finished' : timeText(sinceMs)})`,
    ),
  )
  const warnings = [
    damagedMoments.length > 0 &&
      `${counted(damagedMoments.length, 'later restore point')} cannot be read: ${damagedMoments.at(-1)!.cause}.`,
    skipDamaged !== true &&
      damagedMoments.some(({ cause }) => cause.includes('metadata/')) &&
      '--skip-damaged restores the later records with the metadata of another restore point.',
    behind.length > 0 && `These partitions end earlier: ${some(behind)}.`,
    consistentTimeMs === null &&
      "This restore point is not consistent. Transactions may lack records, and a group's offsets may cover input whose output is missing.",
    consistentTimeMs !== null &&
      consistentTimeMs !== timeMs &&
      `Groups and transactions are those of ${timeText(consistentTimeMs)}, the last consistent restore point. Later transactions are aborted; ` +
        '--accept-inconsistent keeps them, at the risk that some lack records.',
    removedTopics.length > 0 && `These topics were removed from the archive: ${namesText(removedTopics)}.`,
    missingUsers !== null && `The users ${namesText(missingUsers.names)} are left out: ${WHY_NO_USERS[missingUsers.cause]}.`,
    old.length > 0 && `Retention will delete old records of ${namesText(old)} within minutes. --keep-records prevents that.`,
    ...groups.map(({ groupId, refusal }) => refusal !== null && `The offsets of ${visible(groupId)} were not set: ${refusal}.`),
  ]
  return warnings.filter(line => line !== false)
}

function nextSteps({ executed, clusterId }: RestoreReport, { dataDirectory, nodes = 1 }: RestoreOptions): string[] {
  if (dataDirectory === undefined)
    return [
      executed ? `The topics are in cluster ${clusterId}.` : `Nothing was changed. To restore into cluster ${clusterId}, add --execute.`,
    ]
  if (!executed) return [`Nothing was changed. To restore ${counted(nodes, 'node')} into ${dataDirectory}, add --execute.`]
  return [
    `To start the new cluster: ottla start --data ${pasted(dataDirectory)}${nodes > 1 ? ` -n ${nodes}` : ''}`,
    'Add the settings that the old nodes were started with, such as listeners and logins, and a new --archive.',
  ]
}

function namesText(names: readonly string[]): string {
  return some(names.map(visible))
}

/** In the form that --at takes, so that it names exactly this restore point. */
function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString()
}
