// Formats the results of `ottla archive`. Does no I/O.
import type { ArchivedTopic, ArchiveSummary, RepairResult, VerifyResult } from '../../../src/index/archive/keeping.ts'
import { sizeText } from '../../../src/limits/sizes.ts'
import { visible } from '../../../src/util/quote.ts'
import { counted, duration, some } from '../../../src/util/words.ts'
import { table } from '../terminal/table.ts'

const FAULTS_SHOWN = 20

export function summaryText(summary: ArchiveSummary, nowMs: number): string {
  const { address, clusterId, keyId, objectCount, sizeBytes, noteCount, oldestNoteMs, newest } = summary
  const ago = (timeMs: number) => `${timeText(timeMs)} (${duration(Math.max(0, nowMs - timeMs))} ago)`
  const key = keyId === null ? 'not encrypted' : `encrypted with the key ${keyId}`
  const lines = [
    `${visible(address)}  archive of cluster ${clusterId}, ${key}, ${sizeText(sizeBytes)} in ${counted(objectCount, 'object')}`,
  ]
  if (newest === null) return `${lines[0]}\nIt has no restore point.\n${faultsText(summary.faults)}`
  lines.push(`${counted(noteCount, 'restore point')} from ${timeText(oldestNoteMs ?? newest.timeMs)} to ${ago(newest.timeMs)}`)
  if (newest.clusterId !== clusterId) lines.push(`The newest restore point still belongs to cluster ${newest.clusterId}.`)
  if (newest.wholeAtMs === null) lines.push('No restore point has all partitions yet.')
  else if (newest.wholeAtMs !== newest.timeMs) lines.push(`The newest restore point with all partitions is from ${ago(newest.wholeAtMs)}.`)
  if (newest.missingUsers !== null) {
    const { names, cause } = newest.missingUsers
    const state =
      cause === 'left out' ? 'are left out, because the cluster has no --archive-key-file' : 'can be restored only with the cluster secret'
    lines.push(`The credentials of ${visible(some(names))} ${state}.`)
  }
  const rows = newest.topics.map(topic => [
    topic.name,
    String(topic.partitionCount),
    topic.offsetCount.toLocaleString('en-US'),
    sizeText(topic.sizeBytes),
    stateText(topic),
  ])
  const topics = rows.length === 0 ? '' : `\n${table(['TOPIC', 'PARTITIONS', 'OFFSETS', 'SIZE', 'STATE'], rows)}`
  return `${lines.join('\n')}\n${topics}${faultsText(summary.faults)}`
}

export function resultText(result: VerifyResult | RepairResult): string {
  const found = checkText(result)
  if (!('repaired' in result)) return result.faults.length === 0 ? found : `${found}\nTo store these objects again, add --repair.\n`
  const repaired = result.repaired.length === 0 ? '' : `Repaired:${faultsText(result.repaired)}\n`
  if (result.faults.length === 0) return repaired + found
  const cause = result.lacksCluster
    ? "The remaining damage can be repaired only from the brokers' disks, but no running cluster responded."
    : 'The remaining damage cannot be repaired: no broker has the same bytes on disk.'
  return `${repaired}${found}\n${cause} \`ottla restore --skip-damaged\` restores everything that is intact.\n`
}

function checkText({ noteCount, intactCount, newestIntactMs, sizeBytes, faults }: VerifyResult): string {
  if (noteCount === 0) return 'The archive has no restore point yet.\n'
  const read = `Read ${sizeText(sizeBytes)} of records for ${counted(noteCount, 'restore point')}.`
  if (faults.length === 0) return `${read} All checksums are right.\n`
  const left =
    newestIntactMs === null
      ? 'None of them is intact.'
      : `Intact: ${intactCount}. To restore the newest intact one, use --at '${timeText(newestIntactMs, 'exact')}'.`
  return `${read} ${left}\n${faultsText(faults)}`
}

function stateText({ isRemoved, behind }: ArchivedTopic): string {
  if (isRemoved) return 'removed'
  return behind.length === 0 ? 'whole' : `behind: ${some(behind.toSorted((a, b) => a - b).map(String), 6)}`
}

function faultsText(faults: readonly string[]): string {
  if (faults.length === 0) return ''
  const more = faults.length > FAULTS_SHOWN ? [`and ${faults.length - FAULTS_SHOWN} more; --json has all`] : []
  return `\n${[...faults.slice(0, FAULTS_SHOWN).map(fault => visible(fault)), ...more].join('\n')}\n`
}

function timeText(timeMs: number, precision?: 'exact'): string {
  const text = new Date(timeMs).toISOString()
  return precision === 'exact' ? text : `${text.slice(0, 19).replace('T', ' ')} UTC`
}
