// One topic: its figures, and a tab each for records, partitions, groups and settings.

import type { VNode } from 'preact'
import type { PartitionState } from '../../../../operations/state/cluster-state.ts'
import type { TopicDetails } from '../../../http/contract.ts'
import { ChangeButton, Permitted } from '../../changes/change.tsx'
import { WriteRecord } from '../../changes/records.tsx'
import { RepairControl } from '../../changes/repairs.tsx'
import { AddPartitions, ElectLeaders, MoveCopies } from '../../changes/topics.tsx'
import { Concerns } from '../../cluster/concerns.tsx'
import { HealthBadge, Partitions } from '../../cluster/partitions.tsx'
import { Surrounded } from '../../cluster/surroundings.tsx'
import { OFTEN_MS, useRead } from '../../data/live.ts'
import { hrefOf, type RecordPlace, type TopicTab } from '../../data/places.ts'
import { below } from '../../data/root.ts'
import { Failed, Page, Part } from '../../parts/page.tsx'
import { Pager, usePageRequest } from '../../parts/paging.tsx'
import { Facts, Notice } from '../../parts/status.tsx'
import { count, rate, size, UNKNOWN } from '../../text/amounts.ts'
import { Groups } from '../group-list.tsx'
import { COUNT_HINT } from '../topic-list.tsx'
import { RecordsTab } from './records.tsx'
import { SettingsTab } from './settings.tsx'

const TABS: Readonly<Record<TopicTab, string>> = { records: 'Records', partitions: 'Partitions', groups: 'Groups', settings: 'Settings' }
const PARENT = { title: 'Topics', href: below('/topics') }

interface TopicProps {
  readonly topic: string
  readonly tab: TopicTab
  readonly record: RecordPlace | null
}

export function TopicPage({ topic, tab, record }: TopicProps): VNode {
  const { offset, limit } = usePageRequest()
  const read = useRead('/api/topic/describe', { topic, offset, limit }, OFTEN_MS)
  const row = read.answer?.topic
  if (read.failure?.kind === 'not-found' || read.failure?.kind === 'denied' || read.failure?.kind === 'invalid')
    return (
      <Page title={topic} parent={PARENT}>
        <Failed failure={read.failure} />
      </Page>
    )
  const write = (
    <ChangeButton route="/api/produce" look="primary" icon="plus" dialog={<WriteRecord topic={topic} />}>
      Write record
    </ChangeButton>
  )
  const facts = {
    Health: row === undefined ? UNKNOWN : <HealthBadge row={row} />,
    Records: <span title={COUNT_HINT}>{count(row?.recordCount)}</span>,
    'Per second': rate(row?.recordsPerSecond),
    Size: size(row?.sizeBytes),
    Partitions: count(row?.partitionCount),
    Replicas: count(row?.replicationFactor),
  }
  return (
    <Permitted topic={topic}>
      <Page title={topic} parent={PARENT} actions={write}>
        <Facts facts={facts} />
        {read.answer !== undefined && <Troubles details={read.answer} />}
        <div class="stack">
          <nav class="tabs" aria-label="Parts of the topic">
            {Object.entries(TABS).map(([name, title]) => (
              <a
                key={name}
                href={`${hrefOf('topics', topic)}${name === 'records' ? '' : `/${name}`}`}
                aria-current={name === tab ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </nav>
          {tab === 'records' && <RecordsTab topic={topic} partitionCount={row?.partitionCount ?? 0} record={record} />}
          {tab === 'partitions' && (
            <Part read={read} needs={['topics', 'offsets', 'disks']}>
              {details => <PartitionsTab details={details} />}
            </Part>
          )}
          {tab === 'groups' && <Groups topic={topic} />}
          {tab === 'settings' && <SettingsTab topic={topic} />}
        </div>
      </Page>
    </Permitted>
  )
}

/** Why groups stand still here, and which records no list shows yet. */
function Troubles({ details: { topic, causes, transactions } }: { readonly details: TopicDetails }): VNode {
  const findings = causes.map(({ groupId, cause }, index) => ({
    ...cause,
    id: String(index),
    subject: { type: 'group', groupId } as const,
  }))
  const held = transactions.flatMap(({ partitions }) => partitions.filter(each => each.topic === topic.name && (each.heldRecords ?? 0) > 0))
  const partitions = [...new Set(held.map(({ partition }) => partition))]
  // The oldest transaction of a partition holds back the records of all later ones too.
  const heldIn = (partition: number) => Math.max(...held.map(each => (each.partition === partition ? each.heldRecords! : 0)))
  const heldCount = partitions.reduce((sum, partition) => sum + heldIn(partition), 0)
  const names = transactions.map(({ transactionalId, producerId }) => transactionalId ?? `of producer ${producerId}`)
  return (
    <>
      {findings.length > 0 && (
        <Surrounded by={{ repairControl: repair => <RepairControl repair={repair} /> }}>
          <Concerns concerns={findings} />
        </Surrounded>
      )}
      {heldCount > 0 && (
        <Notice>
          <p>
            {count(heldCount)} {heldCount === 1 ? 'record waits' : 'records wait'} behind the open{' '}
            <a href={below('/transactions')}>
              {names.length === 1 ? 'transaction' : 'transactions'} {names.join(', ')}
            </a>
            . They are listed here, and reach consumers with read_committed, when the transaction ends.
          </p>
        </Notice>
      )}
    </>
  )
}

function PartitionsTab({ details: { topic, partitions, brokers, demotedBrokers } }: { readonly details: TopicDetails }): VNode {
  const partitionControls = (partition: PartitionState): VNode => (
    <ChangeButton
      route="/api/partition/reassign"
      look="plain"
      label={`Move partition ${partition.partition}`}
      dialog={<MoveCopies topic={topic.name} partition={partition} brokers={brokers} />}
    >
      Move…
    </ChangeButton>
  )
  return (
    <>
      <div class="beside">
        <p class="quiet">A partition keeps its records in order. One replica leads; the others follow, and take over if its broker dies.</p>
        <div class="row">
          {brokers.length > 1 && (
            <ChangeButton route="/api/partition/elect" dialog={<ElectLeaders topic={topic.name} />}>
              Restore leaders…
            </ChangeButton>
          )}
          <ChangeButton route="/api/topic/alter" dialog={<AddPartitions topic={topic.name} present={topic.partitionCount} />}>
            Add partitions…
          </ChangeButton>
        </div>
      </div>
      <Surrounded by={brokers.length > 1 ? { partitionControls } : {}}>
        <Partitions partitions={partitions.rows} demotedBrokers={demotedBrokers} />
      </Surrounded>
      <Pager total={partitions.total} />
    </>
  )
}
