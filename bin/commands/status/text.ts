// Formats a status as text. Does no I/O.

import { sizeText } from '../../../src/limits/sizes.ts'
import {
  type ClusterStatus,
  concernText,
  isStall,
  type NodeStatus,
  type TopicStatus,
} from '../../../src/products/operations/state/status.ts'
import { formatAddress } from '../../../src/util/address.ts'
import { visible } from '../../../src/util/quote.ts'
import { counted, duration } from '../../../src/util/words.ts'
import { table } from '../terminal/table.ts'
import { budgetsText } from './disk-budgets.ts'

export interface TextOptions {
  /** Records per second by broker and by topic, if known. */
  readonly rates?: Rates | undefined
  /** Largest number of topics to list. Topics with problems come first. */
  readonly topicCount: number
}

export interface Rates {
  readonly brokers: ReadonlyMap<number, number>
  readonly topics: ReadonlyMap<string, number>
}

export function statusText(status: ClusterStatus, options: TextOptions): string {
  const parts = [headline(status), quorumLine(status), archiveLine(status), `\n${nodeTable(status, options)}`, budgetsText(status.nodes)]
  for (const line of concernLines(status)) parts.push(`\n${line}\n`)
  if (status.topics.length > 0) parts.push(`\n${topicTable(status, options)}`)
  return parts.join('')
}

function headline({ clusterId, nodes, topics }: ClusterStatus): string {
  const brokers = nodes.filter(({ state }) => state !== 'controller')
  const lacking = (['down', 'silent', 'stalled', 'demoted'] as const).flatMap(wanted => {
    const count = brokers.filter(node => stateText(node) === wanted).length
    return count === 0 ? [] : [`${count} ${wanted}`]
  })
  const partitions = topics.reduce((total, topic) => total + topic.partitions.length, 0)
  const facts = [
    `${counted(brokers.length, 'broker')}${lacking.length === 0 ? '' : ` (${lacking.join(', ')})`}`,
    counted(topics.length, 'topic'),
    counted(partitions, 'partition'),
  ]
  return `${clusterId ?? 'a cluster without an id'}  ${facts.join(', ')}\n`
}

function quorumLine({ quorum, quorumError }: ClusterStatus): string {
  if (quorum === null) return `Quorum: not known. ${quorumError}\n`
  const { leaderId, leaderEpoch, highWatermark, voters, observers } = quorum
  const facts = [
    leaderId < 0 ? 'no leader' : `led by node ${leaderId}`,
    `epoch ${leaderEpoch}`,
    `high watermark ${highWatermark}`,
    `voters ${voters.join(', ')}`,
    ...(observers.length === 0 ? [] : [`observers ${observers.join(', ')}`]),
  ]
  return `Quorum: ${facts.join(', ')}\n`
}

const NOT_WHOLE: Readonly<Record<string, string>> = { unknown: 'state unknown, because it has not responded', damaged: 'DAMAGED' }

function archiveLine({ archive }: ClusterStatus): string {
  if (archive === undefined) return ''
  const { address, wholeAgeMs, wholeness, missingRecords, missingBytes } = archive
  const whole =
    wholeAgeMs === null ? (NOT_WHOLE[wholeness] ?? 'no complete restore point yet') : `complete up to ${duration(wholeAgeMs)} ago`
  const missing = `${counted(missingRecords, 'newer record')} (${sizeText(missingBytes)}) missing`
  return `Archive: ${visible(address)}, ${whole}${missingRecords === 0 || wholeness === 'unknown' ? '' : `, ${missing}`}\n`
}

function nodeTable({ nodes }: ClusterStatus, { rates }: TextOptions): string {
  const racks = nodes.some(({ rack }) => rack !== null)
  const head = ['NODE', 'ADDRESS', ...(racks ? ['RACK'] : []), 'STATE', 'QUORUM']
  head.push('LEADS', 'IN SYNC', 'DATA', 'FREE', ...(rates === undefined ? [] : ['RECORDS/S']))
  const releases = nodes.some(({ release }) => release !== undefined)
  if (releases) head.push('RELEASE')
  const rows = nodes.map(node => [
    String(node.id),
    node.host === null || node.port === null ? '' : formatAddress({ host: node.host, port: node.port }),
    ...(racks ? [node.rack ?? ''] : []),
    stateText(node),
    roleText(node),
    String(node.leads),
    `${node.replicas - node.outOfSync}/${node.replicas}`,
    sizeText(node.sizeBytes),
    sizeText(node.usableBytes),
    ...(rates === undefined ? [] : [rateText(rates.brokers.get(node.id))]),
    ...(releases ? [node.release ?? ''] : []),
  ])
  return table(head, rows)
}

function stateText({ state, stall, demotion }: NodeStatus): string {
  if (state === 'controller') return ''
  if (stall !== undefined) return 'stalled'
  return state === 'up' && demotion !== undefined ? 'demoted' : state
}

/** A follower that has not fetched for this long is shown as silent. Followers fetch at least twice a second. */
const SILENT_MS = 1500
/** A smaller lag is normal and not shown. */
const BEHIND = 100

function roleText({ role, lostVote, silentMs, metadataLag }: NodeStatus): string {
  if (role === null || role === 'leader') return role ?? ''
  if (silentMs === null || metadataLag === null) return `${role}, silent`
  if (silentMs > SILENT_MS) return `${role}, silent for ${duration(silentMs)}`
  if (metadataLag > BEHIND) return `${role}, ${metadataLag} behind`
  return lostVote ? `${role}, no vote` : role
}

function rateText(perSecond: number | undefined): string {
  return perSecond === undefined ? '' : Math.round(perSecond).toLocaleString('en-US')
}

function concernLines({ topics, concerns, underReplicated }: ClusterStatus): string[] {
  const has = (wanted: string) => concerns.some(({ kind }) => kind === wanted)
  const lines = concerns.map(concernText)
  if (has('no-quorum')) return [...lines, 'Leaders and in-sync replicas are shown as of the last committed metadata.']
  if (has('partitions') || concerns.some(isStall) || topics.length === 0) return lines
  return [`All replicas are in sync${underReplicated.length === 0 ? '' : ', except on demoted brokers'}.`, ...lines]
}

function topicTable({ topics, stuck }: ClusterStatus, { rates, topicCount }: TextOptions): string {
  const stuckTopics = new Set(stuck.map(name => name.replace(/-\d+$/, '')))
  const lacking = (topic: TopicStatus) =>
    stuckTopics.has(topic.name) || topic.partitions.some(({ isr, replicas, leader }) => leader < 0 || isr.length < replicas.length) ? 1 : 0
  const rate = (topic: TopicStatus) => rates?.topics.get(topic.name) ?? 0
  const sorted = [...topics].sort(
    (a, b) => lacking(b) - lacking(a) || Number(a.isInternal) - Number(b.isInternal) || rate(b) - rate(a) || (a.name < b.name ? -1 : 1),
  )
  const head = ['TOPIC', 'PARTITIONS', 'REPLICAS', 'IN SYNC', 'LED BY (NODE:PARTITIONS)', ...(rates === undefined ? [] : ['RECORDS/S'])]
  const hasBudgets = topics.some(({ smallestBudget }) => smallestBudget !== undefined)
  if (hasBudgets) head.push('SMALLEST BUDGET')
  const rows = sorted
    .slice(0, topicCount)
    .map(topic => [
      topic.name,
      String(topic.partitions.length),
      String(topic.replicationFactor),
      inSync(topic),
      ledBy(topic),
      ...(rates === undefined ? [] : [rateText(rates.topics.get(topic.name))]),
      ...(hasBudgets ? [budgetText(topic)] : []),
    ])
  const more = topics.length - topicCount
  return `${table(head, rows)}${more > 0 ? `and ${counted(more, 'topic')} more\n` : ''}`
}

function budgetText({ smallestBudget: budget }: TopicStatus): string {
  return budget === undefined ? '' : `node ${budget.nodeId} (${sizeText(budget.budgetBytes)})`
}

function inSync({ partitions }: TopicStatus): string {
  const total = partitions.reduce((count, { replicas }) => count + replicas.length, 0)
  const present = partitions.reduce((count, { isr }) => count + isr.length, 0)
  return `${present}/${total}`
}

function ledBy({ partitions }: TopicStatus): string {
  const counts = new Map<number, number>()
  for (const { leader } of partitions) counts.set(leader, (counts.get(leader) ?? 0) + 1)
  return [...counts]
    .sort(([a], [b]) => a - b)
    .map(([leader, count]) => `${leader < 0 ? 'none' : leader}:${count}`)
    .join(' ')
}
