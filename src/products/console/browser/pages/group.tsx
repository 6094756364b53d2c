// One group: why it stands still, where it stands, and who its members are.

import type { VNode } from 'preact'
import type { GroupPartitionState, MemberState } from '../../../operations/state/cluster-state.ts'
import type { GroupDetails } from '../../http/contract.ts'
import { ChangeButton, Permitted } from '../changes/change.tsx'
import { DeleteGroup, MoveOffsets, SkipRecord } from '../changes/groups.tsx'
import { LagChart } from '../cluster/charts.tsx'
import { Causes } from '../cluster/concerns.tsx'
import { Positions } from '../cluster/partitions.tsx'
import { Surrounded } from '../cluster/surroundings.tsx'
import { OFTEN_MS, useRead } from '../data/live.ts'
import { below } from '../data/root.ts'
import { Page, Panel, Part, ProblemNotice } from '../parts/page.tsx'
import { Pager, usePageRequest } from '../parts/paging.tsx'
import { Empty, Facts, Notice } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'
import { count, duration, rate } from '../text/amounts.ts'
import { GROUP_KINDS } from './group-list.tsx'

const MEMBER_COLUMNS: readonly Column<MemberState>[] = [
  { title: 'Client', cell: ({ clientId, instanceId }) => (instanceId === null ? clientId : `${clientId} (${instanceId})`) },
  { title: 'Host', width: 10, cell: ({ host }) => host.replace(/^\//, '') },
  { title: 'Subscribes to', cell: ({ topics }) => topics.join(', ') },
  { title: 'Member id', cell: ({ memberId }) => <span class="quiet small">{memberId}</span> },
]

export function GroupPage({ group }: { readonly group: string }): VNode {
  const read = useRead('/api/group/describe', { ...usePageRequest(), group }, OFTEN_MS)
  const { answer } = read
  const actions = answer !== undefined && (
    <>
      <ChangeButton route="/api/group/reset-offsets" dialog={<MoveOffsets group={group} topics={topicsOf(answer)} />}>
        Move offsets…
      </ChangeButton>
      <ChangeButton route="/api/group/delete" dialog={<DeleteGroup group={group} />}>
        Delete…
      </ChangeButton>
    </>
  )
  return (
    <Permitted group={group}>
      <Page title={group || '(no name)'} parent={{ title: 'Groups', href: below('/groups') }} actions={actions}>
        <Part read={read} needs={['groups']}>
          {details => <Group details={details} />}
        </Part>
      </Page>
    </Permitted>
  )
}

function topicsOf({ group, partitions }: GroupDetails): string[] {
  return [...new Set([...group.topics, ...partitions.rows.map(({ topic }) => topic)])].sort()
}

function Group({ details: { group, causes, lags, members, partitions } }: { readonly details: GroupDetails }): VNode {
  const { groupId, severity, sentence, lag, lagSeconds, trend, problem } = group
  const facts = {
    'Lag, in records': `${count(lag)}${lag && trend !== null && trend !== 'steady' ? `, ${trend}` : ''}`,
    'Behind by': duration(lag ? lagSeconds : null),
    'Per second': rate(group.recordsPerSecond),
    Members: count(group.memberCount),
    State: group.state,
    Kind: GROUP_KINDS[group.kind],
  }
  return (
    <>
      {causes[0]?.sentence === sentence ? (
        <section aria-label={severity === 'ok' ? 'What was seen' : 'Why it is stalled'}>
          <Causes causes={causes} />
        </section>
      ) : (
        <Notice severity={severity}>
          <p class="sentence large">{sentence}</p>
        </Notice>
      )}
      {problem !== null && problem.sentence !== sentence && <ProblemNotice problem={problem} />}
      <Facts facts={facts} />
      {lags.length > 0 && (
        <Panel title="Lag">
          <LagChart lags={lags} />
        </Panel>
      )}
      <Panel title="Partitions">
        {partitions.total === 0 ? (
          <Empty title="The group has no committed offset yet.">Offsets appear here when a member commits.</Empty>
        ) : (
          <Surrounded by={{ positionControls: position => <PositionControls group={groupId} position={position} causes={causes} /> }}>
            <Positions group={{ causes, members, partitions: partitions.rows }} />
          </Surrounded>
        )}
        <Pager total={partitions.total} />
      </Panel>
      <Panel title="Members">
        {members.length === 0 ? (
          <Empty title="No consumer of this group is running.">
            The group keeps its offsets, and the next member continues from there.
          </Empty>
        ) : (
          <Table label="Members" columns={MEMBER_COLUMNS} rows={members} keyOf={({ memberId }) => memberId} />
        )}
      </Panel>
    </>
  )
}

interface PositionProps extends Pick<GroupDetails, 'causes'> {
  readonly group: string
  readonly position: GroupPartitionState
}

function PositionControls({ group, position, causes }: PositionProps): VNode {
  const { topic, partition, offset, lag, memberIds } = position
  const where = `in partition ${partition} of ${topic}`
  return (
    <>
      {offset !== null && Boolean(lag) && (memberIds.length === 0 || causes[position.causeIndex ?? -1]?.kind === 'failing-record') && (
        <ChangeButton
          route="/api/group/skip"
          look="plain"
          label={`Skip one record ${where}`}
          dialog={<SkipRecord request={{ group, topic, partition, offset }} />}
        >
          Skip one…
        </ChangeButton>
      )}
      <ChangeButton
        route="/api/group/reset-offsets"
        look="plain"
        label={`Move the offset ${where}`}
        dialog={<MoveOffsets group={group} topics={[topic]} partition={partition} />}
      >
        Move…
      </ChangeButton>
    </>
  )
}
