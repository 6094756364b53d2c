import type { VNode } from 'preact'
import type { SubjectRow } from '../../http/contract.ts'
import { ChangeButton, Permitted } from '../changes/change.tsx'
import { AddSchema, SCHEMA_TYPES } from '../changes/schemas.tsx'
import { SELDOM_MS, useRead } from '../data/live.ts'
import { hrefOf } from '../data/places.ts'
import { Page, Part } from '../parts/page.tsx'
import { PagedRows, SearchField, usePageRequest } from '../parts/paging.tsx'
import { Empty } from '../parts/status.tsx'
import { type Column, Table } from '../parts/table.tsx'

const ABOUT = 'A schema says which fields a record has. A subject is the history of one schema, mostly for the values of one topic.'

const COLUMNS: readonly Column<SubjectRow>[] = [
  { title: 'Subject', cell: ({ subject }) => <a href={hrefOf('schemas', subject)}>{subject}</a> },
  { title: 'Type', width: 9, cell: ({ type }) => SCHEMA_TYPES[type] },
  { title: 'Used by', cell: ({ topics }) => <TopicLinks topics={topics} /> },
  { title: 'Latest version', width: 8.5, isFigure: true, cell: ({ latestVersion }) => latestVersion },
]

export function SchemasPage(): VNode {
  const page = usePageRequest()
  const read = useRead('/api/schema/list', page, SELDOM_MS)
  const add = (
    <Permitted route="/api/schema/add">
      <ChangeButton route="/api/schema/add" look="primary" icon="plus" dialog={<AddSchema />}>
        Add schema
      </ChangeButton>
    </Permitted>
  )
  const none = (
    <Empty title="There is no schema yet.">
      Producers register their schemas with a schema registry. The console then decodes their records.
    </Empty>
  )
  return (
    <Page title="Schemas" about={ABOUT} actions={add}>
      <div class="stack">
        <div class="toolbar">
          <SearchField label="Search subjects" />
        </div>
        <Part read={read}>
          {({ rows, total }) => (
            <PagedRows total={total} noun="subject" empty={none}>
              <Table label="Subjects" columns={COLUMNS} rows={rows} keyOf={({ subject }) => subject} />
            </PagedRows>
          )}
        </Part>
      </div>
    </Page>
  )
}

export function TopicLinks({ topics }: { readonly topics: readonly string[] }): VNode {
  if (topics.length === 0) return <span class="quiet">no topic by this name</span>
  return (
    <span class="links">
      {topics.map(topic => (
        <a key={topic} href={hrefOf('topics', topic)}>
          {topic}
        </a>
      ))}
    </span>
  )
}
