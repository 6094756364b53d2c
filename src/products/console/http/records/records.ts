// The routes that list, show and export the records of a topic.
import type { ConsumedRecord, OffsetSpec } from '../../../../client/api.ts'
import { plainText } from '../../../../util/quote.ts'
import { verb } from '../../../../util/words.ts'
import { OperationError } from '../../../operations/failure.ts'
import { startsOfLast } from '../../../operations/logs/last-records.ts'
import { RangeReader } from '../../../operations/records/range-reader.ts'
import { listed } from '../../../operations/state/words.ts'
import { positionOf, type WrittenOffset } from '../../../operations/written-time.ts'
import type { Context, Streamed } from '../context.ts'
import type { RecordDetails, RecordList, RequestOf, Selection, ShownRecord } from '../contract.ts'
import { CHARACTERS_IN_LIST, DecodedRecord, type View, viewOf } from './decoded.ts'
import { type Filter, parseFilter } from './filter.ts'
import { addRead, advance, beginListing, type Cursor, decodeCursor, encodeBookmarks, encodeCursor, finish, type Range } from './listing.ts'

/** After this time a list answers with what it has found. */
const SEARCH_MS = 1000
/** Windows grow while they are read in less than this time. */
const QUICK_READ_MS = 100
const MOST_WINDOW_LENGTH = 1_000_000
const CHARACTERS_OF_RECORD = 1_000_000
const MOST_GROUPS = 100
/** The time for finding out the size of an export. nginx waits 60 s for an answer to begin. */
const MEASURING_MS = 20_000

export interface Search {
  readonly view: View
  readonly filter: Filter | undefined
}

export function searchOf(request: Selection): Search {
  return { view: viewOf(request), filter: parseFilter(request.filter) }
}

export async function listRecords(context: Context, request: RequestOf<'listRecords'>): Promise<RecordList> {
  const { clock } = context.env
  const { topic, limit = 100 } = request
  const search = searchOf(request)
  const { cursor, problem } =
    request.cursor === undefined ? await firstCursor(context, request, 'end') : { cursor: decodeCursor(request.cursor) }
  const listing = beginListing<ShownRecord>(cursor, limit)
  await using reader = new RangeReader(clock, context.client.kafka, { topic, partitionCount: cursor.ranges.length })
  const untilMs = clock.now() + SEARCH_MS
  let scanned = 0
  let length = Math.ceil(limit / Math.max(1, cursor.ranges.length)) + 1
  for (let windows = advance(listing, length); windows.length > 0 && clock.now() < untilMs; windows = advance(listing, length)) {
    const startMs = clock.now()
    const reads = new Map(
      windows.map(window => [window.partition, { window, found: [] as ShownRecord[], frontier: undefined as number | undefined }]),
    )
    for await (const records of reader.read(windows, context.signal)) {
      await context.client.schemas.prepare(search.view, records)
      scanned += records.length
      for (const record of records) {
        const read = reads.get(record.partition)!
        if (!cursor.isBackwards || read.frontier === undefined) read.frontier = record.timestamp
        const decoded = cursor.isBackwards || read.found.length < limit ? fitting(search, record) : undefined
        if (decoded !== undefined && read.found.push(decoded.shown(CHARACTERS_IN_LIST)) > limit) read.found.shift()
      }
    }
    for (const read of reads.values()) addRead(listing, read)
    const isFull = [...reads.values()].some(({ found }) => found.length * windows.length >= limit)
    if (!isFull && clock.now() - startMs < QUICK_READ_MS) length = Math.min(MOST_WINDOW_LENGTH, length * 4)
  }
  const ranges = finish(listing)
  return {
    records: listing.listed,
    scanned,
    remaining: ranges.reduce((sum, { start, end }) => sum + end - start, 0),
    next: ranges.length === 0 ? null : encodeCursor({ ...cursor, ranges }),
    follow: encodeBookmarks(cursor.ends),
    ...(problem === undefined ? {} : { problem }),
  }
}

/** Returns undefined if the filter does not take the record. */
export function fitting({ view, filter }: Search, record: ConsumedRecord): DecodedRecord | undefined {
  const decoded = new DecodedRecord(record, view)
  return filter === undefined || filter(decoded) ? decoded : undefined
}

export async function describeRecord(context: Context, request: RequestOf<'describeRecord'>): Promise<RecordDetails> {
  const { topic, partition, offset } = request
  const view = viewOf(request)
  const [record, state] = await Promise.all([readRecord(context, request), context.client.states.describing({ topics: [topic] })])
  await context.client.schemas.prepare(view, [record])
  const groupIds = new Set(state.topics.find(({ name }) => name === topic)?.groups.map(({ groupId }) => groupId))
  const groups = state.groups
    .filter(({ groupId }) => groupIds.has(groupId))
    .slice(0, MOST_GROUPS)
    .map(({ groupId, partitions }) => {
      const at = partitions.find(each => each.topic === topic && each.partition === partition)?.offset ?? null
      return { groupId, offset: at, hasRead: at !== null && at > offset }
    })
  context.client.states.show({ groups: groups.map(({ groupId }) => groupId) })
  return { topic, record: new DecodedRecord(record, view).shown(CHARACTERS_OF_RECORD), groups }
}

type Place = Pick<RequestOf<'describeRecord'>, 'topic' | 'partition' | 'offset'>

/** @throws OperationError if there is no such record */
export async function readRecord(context: Context, { topic, partition, offset }: Place): Promise<ConsumedRecord> {
  const record = await firstRecord(context, { topic, partition, offset }, offset + 1)
  if (record !== undefined) return record
  const reason = 'It is not written yet, was deleted or compacted, or belongs to a transaction that is not committed.'
  throw new OperationError('not-found', `There is no record at offset ${offset} of ${topic}-${partition}. ${reason}`)
}

/** Returns the first record from an offset on, and before `end`. */
export async function firstRecord(context: Context, place: Place, end = Number.POSITIVE_INFINITY): Promise<ConsumedRecord | undefined> {
  const { topic, partition, offset } = place
  const { cursor, problem } = await firstCursor(context, { topic, partition: [partition], from: String(offset) }, 'beginning')
  if (problem !== undefined) throw new OperationError('unreachable', problem)
  await using reader = new RangeReader(context.env.clock, context.client.kafka, { topic, partitionCount: 1 })
  const ranges = cursor.ranges.map(range => ({ ...range, end: Math.min(range.end, end) }))
  for await (const [record] of reader.read(ranges, context.signal)) return record
  return undefined
}

/** The lines of each partition are in its order. */
export async function exportRecords(context: Context, request: RequestOf<'exportRecords'>): Promise<Streamed> {
  const search = searchOf(request)
  const { cursor, problem } = await firstCursor(context, request, 'beginning')
  if (cursor.isBackwards) throw new OperationError('invalid', 'An export goes forwards, so it cannot begin at the end.')
  if (problem !== undefined) throw new OperationError('unreachable', `${problem} Name the other partitions to export them alone.`)
  const { topic, limit = Number.POSITIVE_INFINITY } = request
  async function* file(signal: AbortSignal): AsyncGenerator<string> {
    await using reader = new RangeReader(context.env.clock, context.client.kafka, { topic, partitionCount: cursor.ranges.length })
    let left = limit
    for await (const records of reader.read(cursor.ranges, signal)) {
      await context.client.schemas.prepare(search.view, records)
      const lines = records.flatMap(record => fitting(search, record)?.exported() ?? []).slice(0, left)
      if (lines.length > 0) yield lines.join('')
      left -= lines.length
      if (left === 0) return
    }
  }
  async function measure(): Promise<number | undefined> {
    const late = new AbortController()
    const timer = context.env.clock.setTimer(MEASURING_MS, () => late.abort())
    let sizeBytes = 0
    try {
      for await (const lines of file(AbortSignal.any([context.signal, late.signal]))) sizeBytes += Buffer.byteLength(lines)
      return sizeBytes
    } catch (error) {
      if (late.signal.aborted) return undefined
      throw error
    } finally {
      timer.cancel()
    }
  }
  // The topic exists, so its name has no character that a header would mind.
  return {
    headers: { 'content-type': 'application/x-ndjson', 'content-disposition': `attachment; filename="${topic}.jsonl"` },
    stream: file(context.signal),
    measure,
  }
}

/** Looks up the offsets that a request is about. Records of open transactions lie behind their end. */
export async function firstCursor(
  { env, client }: Context,
  request: Pick<RequestOf<'listRecords'>, 'topic' | 'partition' | 'from'>,
  defaultFrom: 'beginning' | 'end',
): Promise<{ readonly cursor: Cursor; readonly problem?: string }> {
  const { topic, from = defaultFrom } = request
  const position = positionOf(from.trim(), { nowMs: env.clock.wallTime(), zone: 'UTC' })
  if (position === undefined)
    throw new OperationError('invalid', `from is '${plainText(from)}': expected beginning, end, an offset, 15m, or 2026-01-31T12:00:00Z.`)
  const chosen = await client.partitionsOf(topic, request.partition)
  const partitions = chosen.filter(({ leaderId }) => leaderId >= 0).map(({ partition }) => partition)
  const ask = async (spec: OffsetSpec) => {
    const queries = partitions.map(partition => ({ topic, partition, spec }))
    return (await client.admin.listOffsets(queries, { isolationLevel: 'read_committed' })).map(({ offset }) => offset)
  }
  const [starts, ends, atTime] = await Promise.all([
    ask('earliest'),
    ask('latest'),
    position.type === 'time' ? ask({ timestamp: position.timestamp }) : [],
  ])
  const logs = partitions.map((partition, i) => ({ topic, partition, startOffset: starts[i]!, endOffset: ends[i]!, isCommitted: true }))
  const found = position.type === 'beforeEnd' ? await startsOfLast(client.kafka, logs, position.count) : atTime
  const ranges = partitions
    .map((partition, i): Range => ({ partition, start: Math.max(starts[i]!, startOf(position, ends[i]!, found[i] ?? -1)), end: ends[i]! }))
    .filter(({ start, end }) => start < end)
  const cursor = { isBackwards: position.type === 'latest', ranges, ends: new Map(partitions.map((partition, i) => [partition, ends[i]!])) }
  const offline = chosen.filter(({ leaderId }) => leaderId < 0).map(({ partition }) => partition)
  if (offline.length === 0) return { cursor }
  const subject = `${verb(offline.length, 'Partition', 'Partitions')} ${listed(offline)} of ${topic} ${verb(offline.length, 'has', 'have')}`
  return { cursor, problem: `${subject} no leader, and cannot be read.` }
}

/** @param found  the offset of the position's time, or of the first of its last records; -1 if all records are older */
function startOf(position: WrittenOffset, end: number, found: number): number {
  if (position.type === 'offset') return position.offset
  if (position.type === 'beforeEnd' || position.type === 'time') return found === -1 ? end : found
  return 0
}
