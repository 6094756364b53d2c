// The tab of a topic's records: the choice of records, as parameters of the address, and the list.
import type { VNode } from 'preact'
import { useContext } from 'preact/hooks'
import type { Format, Selection } from '../../../http/contract.ts'
import { useRefusal } from '../../changes/change.tsx'
import { AddressContext, navigate, withParameters } from '../../data/address.ts'
import { type Request, urlOf, withToken } from '../../data/api.ts'
import type { RecordPlace } from '../../data/places.ts'
import { ZoneContext } from '../../data/preferences.ts'
import { Button } from '../../parts/button.tsx'
import { SelectField, submitting, TextField, useForm } from '../../parts/fields.tsx'
import { Icon } from '../../parts/icon.tsx'
import { withZone } from '../../text/typed.ts'
import { RecordRows } from './record-rows.tsx'
import { RecordSheet } from './record-sheet.tsx'

const FORMATS: readonly (readonly [Format, string])[] = [
  ['auto', 'automatic'],
  ['text', 'text'],
  ['hex', 'hex'],
  ['number', 'whole number'],
  ['double', 'floating point'],
]

/** The parameters of the address; '' where one is missing. */
type Choice = Readonly<Record<'filter' | 'from' | 'partition' | 'hide' | 'keyFormat' | 'valueFormat', string>>

interface RecordsProps {
  readonly topic: string
  readonly partitionCount: number
  readonly record: RecordPlace | null
}

export function RecordsTab({ topic, partitionCount, record }: RecordsProps): VNode {
  const choice = choiceOf(useContext(AddressContext).searchParams)
  const selection = selectionOf(topic, choice)
  const from = choice.from === '' || choice.from === 'end' ? undefined : choice.from
  const { keyFormat, valueFormat, hide } = selection
  const exportHref = withToken(urlOf('/api/record/export', { ...selection, from }))
  return (
    <>
      <ChoiceForm choice={choice} partitionCount={partitionCount} exportHref={exportHref} />
      <RecordRows key={JSON.stringify(choice)} selection={selection} from={from} isCovered={record !== null} />
      {record !== null && <RecordSheet key={JSON.stringify(record)} request={{ topic, keyFormat, valueFormat, hide, ...record }} />}
    </>
  )
}

function choiceOf(query: URLSearchParams): Choice {
  const get = (name: string): string => query.get(name) ?? ''
  return {
    // Addresses of release 0.2.0 have `text`.
    filter: get('filter') || get('text'),
    from: get('from'),
    partition: get('partition'),
    hide: query.getAll('hide').join(),
    keyFormat: get('keyFormat'),
    valueFormat: get('valueFormat'),
  }
}

function selectionOf(topic: string, { filter, partition, hide, keyFormat, valueFormat }: Choice): Request<Selection> {
  const formatOf = (text: string): Format | undefined => FORMATS.find(([format]) => format === text)?.[0]
  return {
    topic,
    filter: filter || undefined,
    partition: partition === '' ? undefined : [Number(partition)],
    hide: hide.trim() === '' ? [] : [hide],
    keyFormat: formatOf(keyFormat),
    valueFormat: formatOf(valueFormat),
  }
}

function ChoiceForm({
  choice,
  partitionCount,
  exportHref,
}: {
  readonly choice: Choice
  readonly partitionCount: number
  readonly exportHref: string
}): VNode {
  const zone = useContext(ZoneContext)
  const refusal = useRefusal('/api/record/list')
  const [form, bind] = useForm(choice)
  const apply = (change: Partial<Choice> = {}): void =>
    navigate(withParameters({ ...form, filter: form.filter.trim(), from: withZone(form.from.trim(), zone), text: '', ...change }))
  const partitions = Array.from({ length: partitionCount }, (_, partition) => [String(partition), String(partition)] as const)
  const format = (label: string, name: 'keyFormat' | 'valueFormat'): VNode => (
    <SelectField
      label={label}
      choices={FORMATS}
      value={(form[name] || 'auto') as Format}
      onChange={chosen => apply({ [name]: chosen === 'auto' ? '' : chosen })}
    />
  )
  return (
    <form class="stack" aria-label="Choice of records" onSubmit={submitting(apply)}>
      <div class="toolbar">
        <TextField label="Filter" isWide placeholder="Any text, or value.total > 100" {...bind('filter')} />
        <TextField label="From" placeholder="the newest" suggestions={['beginning', '15m', '1h', '24h']} {...bind('from')} />
        <SelectField
          label="Partition"
          choices={[['', 'all'], ...partitions]}
          value={form.partition}
          onChange={partition => apply({ partition })}
        />
        <button type="submit" class="button">
          <Icon name="search" />
          Find
        </button>
        {refusal === undefined ? (
          <a class="button" href={exportHref} download title="All records that match, as lines of JSON">
            <Icon name="download" />
            Export
          </a>
        ) : (
          <Button refusal={refusal}>Export</Button>
        )}
      </div>
      <details class="small">
        <summary>
          Hide fields, formats and help
          {choice.hide !== '' && ` · hidden: ${choice.hide}`}
        </summary>
        <div class="stack card padded">
          <div class="toolbar">
            <TextField label="Hide fields, also in the export" isWide placeholder="value.card.number, header.token" {...bind('hide')} />
            {format('Read keys as', 'keyFormat')}
            {format('Read values as', 'valueFormat')}
            <button type="submit" class="button">
              Apply
            </button>
          </div>
          <Help />
        </div>
      </details>
    </form>
  )
}

function Help(): VNode {
  return (
    <ul class="evidence quiet">
      <li>
        <strong>Filter</strong> finds text in keys, values and headers. It also takes conditions: <code>key = "alice"</code>,{' '}
        <code>value.total &gt; 100 and header.source = "web"</code>, <code>value.items[0].sku contains "tea"</code>.
      </li>
      <li>
        <strong>From</strong> lists forwards: from <code>beginning</code>, from an offset such as <code>1200</code>, from <code>15m</code>{' '}
        ago, or from <code>2026-01-31 12:00</code>. An offset is the number of a record in its partition.
      </li>
    </ul>
  )
}
