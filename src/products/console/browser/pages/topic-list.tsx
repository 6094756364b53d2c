import type { VNode } from 'preact'
import type { RequestOf, TopicList, TopicRow } from '../../http/contract.ts'
import { CreateTopicButton } from '../changes/topics.tsx'
import { HealthBadge } from '../cluster/partitions.tsx'
import { navigate, useParameter, withParameters } from '../data/address.ts'
import { OFTEN_MS, useRead } from '../data/live.ts'
import { hrefOf } from '../data/places.ts'
import { CheckField } from '../parts/fields.tsx'
import { Page, Part } from '../parts/page.tsx'
import { PagedRows, SearchField, usePageRequest } from '../parts/paging.tsx'
import { Empty } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'
import { count, rate, size, UNKNOWN } from '../text/amounts.ts'

type Sort = NonNullable<RequestOf<'listTopics'>['sort']>

const SORTS: readonly Sort[] = ['name', 'rate', 'size', 'records', 'lag', 'health']

export const COUNT_HINT = 'In a large topic, markers of transactions, aborted records and the gaps of compaction count too'

const NO_TOPICS = (
  <Empty title="There is no topic yet, or none that you may see.">Create one here, or let a producer write its first record.</Empty>
)

export function TopicsPage(): VNode {
  const page = usePageRequest()
  const internal = useParameter('internal') === 'true'
  const sortText = useParameter('sort')
  const sort = SORTS.find(each => each === sortText) ?? 'name'
  const read = useRead('/api/topic/list', { ...page, internal, sort }, OFTEN_MS)
  return (
    <Page
      title="Topics"
      about="A topic is a named list of records. It is split into partitions, and each of these has replicas."
      actions={<CreateTopicButton />}
    >
      <div class="stack">
        <div class="toolbar">
          <SearchField label="Search topics" />
          <CheckField
            label={`Show internal topics${read.answer === undefined ? '' : ` (${count(read.answer.internalCount)})`}`}
            value={internal}
            onChange={isShown => navigate(withParameters({ internal: isShown ? 'true' : '', page: '' }))}
          />
        </div>
        <Part read={read} needs={['topics', 'offsets']}>
          {list => (
            <PagedRows total={list.total} noun="topic" empty={NO_TOPICS}>
              <Topics list={list} sort={sort} />
            </PagedRows>
          )}
        </Part>
      </div>
    </Page>
  )
}

function Topics({ list, sort }: { readonly list: TopicList; readonly sort: Sort }): VNode {
  const by = (key: Sort): NonNullable<Column<TopicRow>['sort']> => ({
    href: withParameters({ sort: key === 'name' ? '' : key, page: '' }),
    order: key !== sort ? undefined : key === 'name' ? 'ascending' : 'descending',
  })
  const columns: Column<TopicRow>[] = [
    { title: 'Topic', sort: by('name'), cell: ({ name }) => <a href={hrefOf('topics', name)}>{name}</a> },
    { title: 'Health', width: 9.5, sort: by('health'), cell: row => <HealthBadge row={row} /> },
    { title: 'Partitions', width: 6, isFigure: true, cell: ({ partitionCount }) => count(partitionCount) },
    { title: 'Replicas', width: 6, isFigure: true, hint: 'The replication factor', cell: ({ replicationFactor }) => replicationFactor },
    { title: 'Records', width: 8, isFigure: true, hint: COUNT_HINT, sort: by('records'), cell: ({ recordCount }) => count(recordCount) },
    { title: 'Per second', width: 7.5, isFigure: true, sort: by('rate'), cell: ({ recordsPerSecond }) => rate(recordsPerSecond) },
    { title: 'Size', width: 6, isFigure: true, sort: by('size'), cell: ({ sizeBytes }) => size(sizeBytes) },
    { title: 'Groups behind', width: 9, isFigure: true, sort: by('lag'), cell: row => <GroupsBehind row={row} /> },
  ]
  return <Table label="Topics" columns={columns} rows={list.rows} keyOf={({ name }) => name} />
}

function GroupsBehind({ row: { name, groupCount, groupsBehind, lag } }: { readonly row: TopicRow }): VNode {
  if (groupCount === 0) return <span class="quiet">{UNKNOWN}</span>
  return (
    <a href={`${hrefOf('topics', name)}/groups`} title={`The greatest lag: ${count(lag)} records`}>
      {count(groupsBehind)} of {count(groupCount)}
    </a>
  )
}
