// The pages of release 0.2.0 needed no script, and programs may still fetch them or post to their form. They get the same facts as text.
import type { HttpAnswer, HttpRequest } from '../../../../env/http.ts'
import { plainText } from '../../../../util/quote.ts'
import { OperationError, unless } from '../../../operations/failure.ts'
import type { Reads, RequestOf, ShownBytes, ShownRecord } from '../contract.ts'

export interface Address {
  readonly path: string
  readonly parameters: URLSearchParams
}

/** Calls a route with the rights of the request's user. */
export type CallRoute = (path: string, request: Readonly<Record<string, unknown>>) => Promise<unknown>

type Read = <Path extends keyof Reads>(path: Path, request: Reads[Path]['request']) => Promise<Reads[Path]['answer']>
type Cell = string | number | null

const MOST_ROWS = 1000
const MOST_RECORDS = 50
/** Each call searches for about a second. */
const MOST_CALLS = 5

/** Returns '' for a page that release 0.2.0 did not have. */
export async function textOfPage({ path, parameters }: Address, ask: CallRoute): Promise<string> {
  const read = ask as Read
  const [, kind, name, partition, offset] = segmentsOf(path)
  if (kind === '') return overview(read)
  if (!name) return ''
  if (kind === 'groups') return group(read, name)
  if (kind !== 'topics') return ''
  const hide = parameters.getAll('hide').filter(fields => fields !== '')
  if (!offset) return partition ? '' : topic(read, { name, hide }, parameters)
  const { record } = await read('/api/record/describe', { topic: name, hide, partition: Number(partition), offset: Number(offset) })
  return records([record])
}

async function overview(read: Read): Promise<string> {
  const page = { limit: MOST_ROWS }
  const [status, topics, groups] = await Promise.all([
    read('/api/cluster/status', { brief: true }),
    read('/api/topic/list', page),
    read('/api/group/list', page),
  ])
  return [
    status.summary.sentence,
    table(
      'Node Address Status',
      status.nodes.map(node => [node.nodeId, node.address, node.status]),
      'There is no node.',
    ),
    table(
      'Topic Partitions Records',
      topics.rows.map(row => [row.name, row.partitionCount, row.recordCount]),
      'There is no topic.',
    ),
    table(
      'Group State Lag',
      groups.rows.map(row => [row.groupId, row.state, row.lag]),
      'There is no group.',
    ),
  ].join('\n\n')
}

async function group(read: Read, groupId: string): Promise<string> {
  const details = await read('/api/group/describe', { group: groupId, limit: MOST_ROWS })
  const rows = details.partitions.rows.map(row => [row.topic, row.partition, row.offset, row.endOffset, row.lag])
  return [groupId, details.group.sentence, table('Topic Partition Offset End Lag', rows, 'It has no offsets.')].join('\n\n')
}

async function topic(
  read: Read,
  { name, hide }: { readonly name: string; readonly hide: readonly string[] },
  parameters: URLSearchParams,
): Promise<string> {
  const [partition, from, filter] = ['partition', 'from', 'text'].map(key => parameters.get(key) || undefined)
  const selection = { ...(partition && { partition: [Number(partition)] }), ...(from && { from }), ...(filter && { filter }) }
  const [details, found, config] = await Promise.all([
    read('/api/topic/describe', { topic: name, limit: MOST_ROWS }),
    findRecords(read, { topic: name, hide, ...selection }),
    read('/api/config/describe', { topic: name }).catch(unless('denied')),
  ])
  const changed = (config?.settings ?? []).filter(({ isChanged }) => isChanged)
  const partitions = details.partitions.rows.map(row => [row.partition, row.logStartOffset, row.highWatermark, row.leaderId])
  return [
    name,
    found.length > 0 ? records(found) : Object.keys(selection).length > 0 ? 'No record matches.' : 'There is no record.',
    `Partitions (${details.topic.partitionCount})\n${table('Partition Start End Leader', partitions, '')}`,
    table(
      'Group Lag',
      details.groups.map(({ groupId, lag }) => [groupId, lag]),
      'No group reads it.',
    ),
    table(
      'Setting Value',
      changed.map(setting => [setting.name, setting.value]),
      'No setting was changed.',
    ),
  ].join('\n\n')
}

async function findRecords(read: Read, request: RequestOf<'listRecords'>): Promise<readonly ShownRecord[]> {
  const found: ShownRecord[] = []
  for (let calls = 0, cursor = ''; calls < MOST_CALLS && found.length < MOST_RECORDS; calls++) {
    const { records, next } = await read('/api/record/list', { ...request, limit: MOST_RECORDS - found.length, ...(cursor && { cursor }) })
    found.push(...records)
    if (next === null) break
    cursor = next
  }
  return found
}

function records(shown: readonly ShownRecord[]): string {
  const textOf = ({ format, text, isCut }: ShownBytes) =>
    format === 'null' ? 'null' : `${format === 'hex' ? 'bytes ' : ''}${text}${isCut ? ' …' : ''}`
  const rows = shown.map(({ partition, offset, timestamp, key, value, headers }) => [
    `${partition}/${offset}`,
    new Date(timestamp).toJSON() ?? String(timestamp),
    textOf(key),
    textOf(value),
    headers.map(header => `${header.name}=${textOf(header.value)}`).join(' '),
  ])
  return table('Place Time Key Value Headers', rows, '')
}

function table(head: string, rows: readonly (readonly Cell[])[], empty: string): string {
  return rows.length === 0 ? empty : [head.split(' '), ...rows].map(row => row.map(cell => cell ?? 'unknown').join('\t')).join('\n')
}

/** As a producer would, the form creates a topic that does not exist. */
export async function writeByForm({ body }: HttpRequest, { path }: Address, ask: CallRoute): Promise<HttpAnswer> {
  const topic = segmentsOf(path)[2]!
  const form = new URLSearchParams(body)
  const [key, partition] = [form.get('key'), form.get('partition')]
  // A form sends line breaks as two characters.
  const value = (form.get('value') ?? '').replaceAll('\r\n', '\n')
  const write = () =>
    ask('/api/produce', { topic, value, ...(key && { key }), ...(partition && { partition: Number(partition) }), execute: true })
  if ((await write().catch(unless('not-found'))) === undefined) {
    await ask('/api/topic/create', { topic, execute: true }).catch(unless('refused'))
    await write()
  }
  return { status: 303, headers: { location: `/topics/${encodeURIComponent(topic)}` }, body: '' }
}

function segmentsOf(path: string): readonly string[] {
  try {
    return path.split('/').map(decodeURIComponent)
  } catch (cause) {
    throw new OperationError('invalid', `The address ${plainText(path)} is not encoded correctly.`, { cause })
  }
}
