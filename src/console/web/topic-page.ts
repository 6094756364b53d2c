// The page of a topic: its records, partitions, groups and settings, and a form that writes a record.
import type { Admin } from '../../client/api.ts'
import { parseTime } from '../written-time.ts'
import { PATIENCE_MS, type ShownCluster } from './cluster.ts'
import { type Html, html } from './html.ts'
import { type FoundRecords, findRecords, type RecordQuery, readRecord, type ShownRecord } from './latest-records.ts'
import { bytesCell, bytesText, details, groupLink, live, page, table, timeText } from './layout.ts'
import { healthOf } from './overview-page.ts'
import { lagsOfGroups, nameOf, offsetsOf } from './partition-offsets.ts'

/** As much of a value as the page of its record shows. */
const WHOLE_BYTES = 1024 * 1024

/** Fields of the form on the page; '' if they are empty. */
export interface Search {
  readonly partition: string
  /** An offset, or a time such as 2026-01-31T12:00. */
  readonly from: string
  readonly text: string
}

/** @throws KafkaError UNKNOWN_TOPIC_OR_PARTITION; UserError if the search is not valid */
export async function topicPage(cluster: ShownCluster, topic: string, search: Search): Promise<string> {
  const { admin } = cluster
  const [description] = await admin.describeTopics([topic])
  const { partitions } = description!
  const led = partitions.filter(({ leaderId }) => leaderId >= 0).map(({ partition }) => partition)
  const query = queryOf(topic, search, led)
  const [found, starts, ends, groups, settings] = await Promise.all([
    findRecords(cluster, query),
    offsetsOf(admin, [description!], 'earliest'),
    offsetsOf(admin, [description!], 'latest'),
    groupsOf(admin, topic),
    admin.describeConfigs([{ type: 'topic', name: topic }]),
  ])
  const rows = partitions.map(({ partition, leaderId, replicas, isr }) => {
    const [start, end] = [starts.get(nameOf(topic, partition)), ends.get(nameOf(topic, partition))]
    return [
      partition,
      start === undefined || end === undefined ? 'unknown' : end - start,
      start ?? 'unknown',
      end ?? 'unknown',
      leaderId < 0 ? html`<span class="bad">none</span>` : String(leaderId),
      replicas.join(),
      isr.join(),
    ]
  })
  const counts = await lagsOfGroups(
    admin,
    groups.map(({ offsets }) => offsets),
    { starts, ends },
  )
  const lags = groups.map(({ groupId }, i) => [groupLink(groupId), counts[i]!])
  const own = settings[0]!.entries.filter(({ source }) => source === 'topic').map(({ name, value }) => [name, value ?? ''])
  const partitionTable = table(['partition', '#records', '#first offset', '#next offset', 'leader', 'copies', 'in sync'], rows)
  return page(
    topic,
    html`<h1>${topic}</h1>
${details(`Partitions (${partitions.length})`, live('partitions', partitionTable))}
${details(`Groups (${lags.length})`, live('groups', lags.length === 0 ? html`<p class="quiet">No group has committed an offset.</p>` : table(['id', '#lag'], lags)))}
${details(`Settings of its own (${own.length})`, own.length === 0 ? html`<p class="quiet">It has the settings of the brokers.</p>` : table(['key', 'value'], own))}
${details('Write a record', writeForm(topic, partitions.length))}
<h2>Records ${live('health', html`${healthOf(partitions)}`)}</h2>${searchForm(search, partitions.length)}
${live('records', recordsPart(topic, search, found))}`,
  )
}

function recordsPart(topic: string, { partition, from, text }: Search, { records, readCount, isComplete }: FoundRecords): Html {
  const isSearch = partition !== '' || from !== '' || text !== ''
  const empty = isSearch ? 'No record fits.' : 'There is no record.'
  return html`${text === '' ? '' : html`<p class="quiet">Searched in ${readCount.toLocaleString('en')} records.</p>`}
${isComplete ? '' : html`<p class="bad">Not all records arrived within ${PATIENCE_MS / 1000} s.</p>`}
${records.length > 0 ? recordTable(topic, records) : isComplete ? html`<p class="quiet">${empty}</p>` : ''}`
}

/** @throws UserError if there is no such record */
export async function recordPage(cluster: ShownCluster, topic: string, partition: number, offset: number): Promise<string> {
  const record = await readRecord(cluster, { topic, partition, offset, mostBytes: WHOLE_BYTES })
  if (record === undefined) throw new UserError(`${topic}-${partition} has no record with the offset ${offset}.`)
  const { key, value, headers, timestamp } = record
  return page(
    `${topic} ${partition}/${offset}`,
    html`<h1><a href="/topics/${encodeURIComponent(topic)}">${topic}</a> ${partition}/${offset}</h1>
<p class="quiet">Partition ${partition}, offset ${offset}, ${timeText(timestamp)}</p>
<h2>Key</h2>${bytesCell(key, { isWhole: true })}
<h2>Value</h2>${bytesCell(value, { isWhole: true })}
${headers.length === 0 ? '' : html`<h2>Headers</h2>${headerTable(headers)}`}`,
  )
}

/** The message is for the user. */
export class UserError extends Error {}

function queryOf(topic: string, { partition, from, text }: Search, led: readonly number[]): RecordQuery {
  const partitions = partition === '' ? led : led.filter(each => String(each) === partition)
  if (partition !== '' && partitions.length === 0) throw new UserError(`${topic} has no partition ${partition} with a leader.`)
  return { topic, partitions, text, from: startOf(from.trim()) }
}

function startOf(from: string): RecordQuery['from'] {
  if (from === '') return undefined
  if (/^\d{1,15}$/.test(from)) return { offset: Number(from) }
  const timestamp = parseTime(from, 'UTC')
  if (timestamp === undefined) throw new UserError(`'${from}' is neither an offset nor a time: write 120, or 2026-01-31 12:00.`)
  return { timestamp }
}

async function groupsOf(admin: Admin, topic: string) {
  const listed = await admin.listGroups()
  const offsets = await Promise.all(
    listed.map(async ({ groupId }) => ({ groupId, offsets: await admin.listGroupOffsets(groupId).catch(() => []) })),
  )
  return offsets
    .map(({ groupId, offsets }) => ({ groupId, offsets: offsets.filter(each => each.topic === topic) }))
    .filter(group => group.offsets.length > 0)
}

function searchForm({ partition, from, text }: Search, count: number): Html {
  const options = ['', ...Array.from({ length: count }, (_, i) => String(i))]
  return html`<form>
<label>text<input name="text" value="${text}"></label>
<label>from offset or time (UTC)<input name="from" value="${from}" placeholder="the newest"></label>
<label>partition${choice('partition', options, partition, 'all')}</label>
<button>Show</button></form>`
}

function writeForm(topic: string, count: number): Html {
  const options = ['', ...Array.from({ length: count }, (_, i) => String(i))]
  return html`<form method="post" action="/topics/${encodeURIComponent(topic)}">
<label>key<input name="key"></label><label>value<textarea name="value" required></textarea></label>
<label>partition${choice('partition', options, '', 'by key')}</label><button>Write</button></form>`
}

function choice(name: string, options: readonly string[], chosen: string, empty: string): Html {
  return html`<select name="${name}">${options.map(option =>
    option === chosen
      ? html`<option value="${option}" selected>${option || empty}</option>`
      : html`<option value="${option}">${option || empty}</option>`,
  )}</select>`
}

function recordTable(topic: string, records: readonly ShownRecord[]): Html {
  return table(
    ['record', 'time (UTC)', 'key', 'value', 'headers'],
    records.map(({ partition, offset, timestamp, key, value, headers }) => [
      html`<a href="/topics/${encodeURIComponent(topic)}/${partition}/${offset}">${partition}/${offset}</a>`,
      html`<span class="time">${timeText(timestamp)}</span>`,
      bytesCell(key),
      bytesCell(value),
      headers.length === 0 ? '' : headerTable(headers),
    ]),
  )
}

function headerTable(headers: ShownRecord['headers']): Html {
  return html`${headers.map(({ name, value }) => html`<pre>${name}: ${bytesText(value)}</pre>`)}`
}
