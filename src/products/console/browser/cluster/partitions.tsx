// Partitions as the brokers keep them, and as a group reads them.
import type { ComponentChildren, VNode } from 'preact'
import { useContext } from 'preact/hooks'
import type {
  Cause,
  CauseKind,
  GroupPartitionState,
  GroupState,
  Health,
  PartitionState,
  ReplicaState,
  Severity,
} from '../../../operations/state/cluster-state.ts'
import { Icon } from '../parts/icon.tsx'
import { Badge } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'
import { count, duration, size, UNKNOWN } from '../text/amounts.ts'
import { SubjectLink, SurroundingsContext } from './surroundings.tsx'

const HEALTH: Readonly<Record<Health, readonly [Severity, string]>> = {
  healthy: ['ok', 'healthy'],
  'under-replicated': ['warning', 'replicas missing'],
  'under-min-isr': ['critical', 'too few replicas'],
  offline: ['critical', 'no leader'],
}

const CAUSES: Readonly<Record<CauseKind, string>> = {
  'no-leader': 'no leader',
  'open-transaction': 'an open transaction',
  'before-first-record': 'before the first record',
  'after-last-record': 'after the last record',
  'other-program': 'another program',
  'failing-record': 'a record keeps failing',
  'slow-poll': 'a poll takes too long',
  'no-member': 'no member',
  'not-committing': 'no commits',
  rebalancing: 'rebalances',
}

export const LAG_HINT = 'Lag: the records that the group has not read yet'
export const AGE_HINT = 'The age of the oldest unread record'

export function HealthBadge({ row: { health, isStuck } }: { readonly row: Pick<PartitionState, 'health' | 'isStuck'> }): VNode {
  if (isStuck) return <Badge severity="critical">writes stuck</Badge>
  return <Badge severity={HEALTH[health][0]}>{HEALTH[health][1]}</Badge>
}

interface PartitionsProps {
  readonly partitions: readonly PartitionState[]
  readonly demotedBrokers: readonly number[]
}

export function Partitions({ partitions, demotedBrokers }: PartitionsProps): VNode {
  const { partitionControls } = useContext(SurroundingsContext)
  const columns: Column<PartitionState>[] = [
    { title: 'Partition', width: 5.5, cell: ({ partition }) => <strong>{partition}</strong> },
    { title: 'Health', width: 9.5, cell: row => <HealthBadge row={row} /> },
    { title: 'Replicas', cell: partition => <Copies partition={partition} demotedBrokers={demotedBrokers} /> },
    { title: 'First offset', width: 7.5, isFigure: true, cell: ({ logStartOffset }) => count(logStartOffset) },
    { title: 'Next offset', width: 7.5, isFigure: true, hint: 'The high watermark', cell: ({ highWatermark }) => count(highWatermark) },
    {
      title: 'Size',
      width: 6,
      isFigure: true,
      cell: ({ replicas, leaderId }) => size(replicas.find(each => each.nodeId === leaderId)?.sizeBytes),
    },
    ...controlsColumn(partitionControls, 6),
  ]
  return <Table label="Partitions" columns={columns} rows={partitions} keyOf={({ partition }) => partition} />
}

function Copies({ partition, demotedBrokers }: { readonly partition: PartitionState; readonly demotedBrokers: readonly number[] }): VNode {
  return (
    <ul class="copies">
      {partition.replicas.map(replica => (
        <li key={replica.nodeId} class={copyClass(replica, partition)}>
          {!replica.isInSync && <Icon name="warning" />}
          <strong>Broker {replica.nodeId}</strong>{' '}
          {!replica.isInSync && demotedBrokers.includes(replica.nodeId) ? 'is demoted' : copyWords(replica, partition)}
        </li>
      ))}
    </ul>
  )
}

function copyClass({ nodeId, isInSync }: ReplicaState, { leaderId }: PartitionState): string | undefined {
  if (nodeId === leaderId) return 'leader'
  return isInSync ? undefined : 'warning'
}

function copyWords({ nodeId, isInSync, endOffset }: ReplicaState, { leaderId, highWatermark }: PartitionState): string {
  if (nodeId === leaderId) return 'leads'
  if (isInSync) return 'in sync'
  return endOffset === null || highWatermark === null || endOffset >= highWatermark
    ? 'not in sync'
    : `is ${count(highWatermark - endOffset)} behind`
}

/** The position of a group in each of its partitions. */
export function Positions({ group }: { readonly group: Pick<GroupState, 'partitions' | 'members' | 'causes'> }): VNode {
  const { recordHrefOf, positionControls } = useContext(SurroundingsContext)
  const clients = new Map(group.members.map(({ memberId, clientId, instanceId }) => [memberId, instanceId ?? clientId]))
  const offsetCell = ({ topic, partition, offset, causeIndex }: GroupPartitionState): ComponentChildren =>
    offset === null || !isAtRecord(group.causes[causeIndex ?? -1]) || recordHrefOf === undefined ? (
      count(offset)
    ) : (
      <a href={recordHrefOf(topic, { partition, offset })} title="Open the record that the group reads next">
        {count(offset)}
      </a>
    )
  const stateCell = ({ causeIndex, lag, memberIds }: GroupPartitionState): ComponentChildren => {
    const cause = group.causes[causeIndex ?? -1]
    if (cause?.severity === 'ok') return <span class="quiet">{cause.kind === 'not-committing' ? 'no commit yet' : CAUSES[cause.kind]}</span>
    if (cause !== undefined) return <Badge severity={cause.severity}>{CAUSES[cause.kind]}</Badge>
    return <span class="quiet">{lag === 0 ? 'up to date' : lag !== null && memberIds.length > 0 ? 'reading' : UNKNOWN}</span>
  }
  const columns: Column<GroupPartitionState>[] = [
    { title: 'Topic', cell: ({ topic }) => <SubjectLink subject={{ type: 'topic', topic }}>{topic}</SubjectLink> },
    { title: 'Partition', width: 5, isFigure: true, cell: ({ partition }) => partition },
    { title: 'Position', width: 6.5, isFigure: true, hint: 'The committed offset: the record that the group reads next', cell: offsetCell },
    { title: 'Lag', width: 6, isFigure: true, hint: LAG_HINT, cell: ({ lag }) => count(lag) },
    { title: 'Behind by', width: 6, isFigure: true, hint: AGE_HINT, cell: ({ lag, lagSeconds }) => duration(lag ? lagSeconds : null) },
    { title: 'Member', cell: ({ memberIds }) => memberIds.map(id => clients.get(id) || id).join(', ') || <span class="quiet">none</span> },
    { title: 'State', width: 12.25, cell: stateCell },
    ...controlsColumn(positionControls, 10),
  ]
  return <Table label="Positions" columns={columns} rows={group.partitions} keyOf={({ topic, partition }) => `${topic} ${partition}`} />
}

function isAtRecord(cause: Cause | undefined): boolean {
  return cause !== undefined && !['no-leader', 'open-transaction', 'before-first-record', 'after-last-record'].includes(cause.kind)
}

function controlsColumn<Row>(cell: ((row: Row) => ComponentChildren) | undefined, width: number): Column<Row>[] {
  return cell === undefined ? [] : [{ title: '', width, cell }]
}
