import type { VNode } from 'preact'
import type { Setting } from '../../../http/contract.ts'
import { ChangeButton } from '../../changes/change.tsx'
import { ChangeSetting, DeleteTopic, EmptyTopic } from '../../changes/topics.tsx'
import { useParameter } from '../../data/address.ts'
import { SELDOM_MS, useRead } from '../../data/live.ts'
import { Part } from '../../parts/page.tsx'
import { NoMatch, SearchField } from '../../parts/paging.tsx'
import { type Column, Table } from '../../parts/table.tsx'
import { UNKNOWN } from '../../text/amounts.ts'

/** The settings that people look for. They follow the changed ones. */
const MEANINGS: ReadonlyMap<string, string> = new Map([
  ['retention.ms', 'How long records are kept'],
  ['retention.bytes', 'How large a partition may grow before its oldest records are deleted'],
  ['cleanup.policy', 'delete: old records are deleted. compact: the last record of each key stays'],
  ['min.insync.replicas', 'How many replicas must have a record before a write with acks=all succeeds'],
  ['max.message.bytes', 'The largest batch of records that a producer may write'],
  ['compression.type', 'How batches are stored. producer: as they were sent'],
])

export function SettingsTab({ topic }: { readonly topic: string }): VNode {
  const read = useRead('/api/config/describe', { topic }, SELDOM_MS)
  const search = useParameter('search').trim().toLowerCase()
  const change = (setting: Setting): VNode => (
    <ChangeButton
      route="/api/config/set"
      look="plain"
      label={`Change ${setting.name}`}
      dialog={<ChangeSetting topic={topic} setting={setting} />}
    >
      Change…
    </ChangeButton>
  )
  const columns: Column<Setting>[] = [
    { title: 'Setting', cell: ({ name }) => <Name name={name} /> },
    { title: 'Value', width: 15, cell: setting => <Value setting={setting} /> },
    { title: 'Default', width: 11, cell: ({ defaultWords }) => <span class="quiet">{defaultWords ?? UNKNOWN}</span> },
    { title: '', width: 7, cell: setting => !setting.isReadOnly && change(setting) },
  ]
  return (
    <>
      <div class="toolbar">
        <SearchField label="Search settings" />
        <div class="row push">
          <ChangeButton route="/api/topic/delete-records" dialog={<EmptyTopic topic={topic} />}>
            Empty topic…
          </ChangeButton>
          <ChangeButton route="/api/topic/delete" dialog={<DeleteTopic topic={topic} />}>
            Delete topic…
          </ChangeButton>
        </div>
      </div>
      <Part read={read}>
        {({ settings }) => {
          const rows = settings.filter(({ name }) => `${name} ${MEANINGS.get(name) ?? ''}`.toLowerCase().includes(search))
          if (rows.length === 0) return <NoMatch noun="setting" />
          return <Table label="Settings" columns={columns} rows={rows.sort((a, b) => rankOf(a) - rankOf(b))} keyOf={({ name }) => name} />
        }}
      </Part>
    </>
  )
}

function rankOf({ name, isChanged }: Setting): number {
  if (isChanged) return -1
  return MEANINGS.has(name) ? [...MEANINGS.keys()].indexOf(name) : MEANINGS.size
}

function Name({ name }: { readonly name: string }): VNode {
  return (
    <>
      <code>{name}</code>
      {MEANINGS.has(name) && <p class="quiet small">{MEANINGS.get(name)}</p>}
    </>
  )
}

function Value({ setting: { value, words, isChanged } }: { readonly setting: Setting }): VNode {
  return (
    <span title={value ?? undefined}>
      {isChanged ? <strong>{words}</strong> : words} {isChanged && <span class="tag">changed</span>}
    </span>
  )
}
