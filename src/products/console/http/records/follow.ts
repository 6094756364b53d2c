// Follows a topic as server-sent events. Each record is read once: a client that comes back brings the cursor of its last event.
import type { ConsumedRecord, Consumer } from '../../../../client/api.ts'
import { sleep } from '../../../../env/env.ts'
import { unless } from '../../../operations/failure.ts'
import { openConsumer, pollPortion } from '../../../operations/records/range-reader.ts'
import type { Context, Streamed } from '../context.ts'
import type { FollowEvents, RequestOf, ShownRecord } from '../contract.ts'
import { eventStream, type ServerEvent } from '../events.ts'
import { CHARACTERS_IN_LIST, type DecodedRecord } from './decoded.ts'
import { decodeBookmarks, encodeBookmarks } from './listing.ts'
import { firstCursor, fitting, type Search, searchOf } from './records.ts'

const EVENT_MS = 250
const IDLE_EVENT_MS = 1000
/** The time between two checks for new partitions, and for those that have a leader again. */
const PARTITIONS_MS = 5000
const MOST_RECORDS = 100
/** Larger records are cut at once, so that they do not stay in memory until the event. */
const MOST_KEPT_BYTES = 16 * 1024
/** Without a filter, no more than this many records are read for one event. Then the follower pauses, and goes on near the end. */
const FLOOD_RECORDS = 1000
const FLOOD_PAUSE_MS = 500

interface Follower {
  readonly context: Context
  readonly request: RequestOf<'followRecords'>
  readonly search: Search
  /** The next offset of each partition that is read. */
  readonly positions: Map<number, number>
  /** The number of partitions at the beginning of the stream. */
  readonly partitionCount: number
}

export async function followRecords(context: Context, request: RequestOf<'followRecords'>): Promise<Streamed> {
  const { topic, partition = [] } = request
  const search = searchOf(request)
  const cursor = context.lastEventId ?? request.cursor
  const given = cursor === undefined ? undefined : decodeBookmarks(cursor)
  const { ends } = (await firstCursor(context, { topic, partition }, 'end')).cursor
  const positions = new Map([...ends].map(([each, end]) => [each, given?.get(each) ?? end]))
  const partitionCount = (await context.client.partitionsOf(topic)).length
  return eventStream(context, events({ context, request, search, positions, partitionCount }))
}

async function* events(follower: Follower): AsyncGenerator<ServerEvent<FollowEvents>> {
  const { context, request, search, positions } = follower
  const { clock } = context.env
  await using consumer = openConsumer(context.client.kafka, { partitionCount: positions.size, fetchMaxWaitMs: 500 })
  assign(consumer, request.topic, positions)
  for (let polledAtMs = clock.now(), skipped = 0; ;) {
    const { records, scanned, omitted } = await collect(follower, consumer)
    const cursor = encodeBookmarks(positions)
    yield { name: 'records', id: cursor, data: { records, scanned, omitted: omitted + skipped, cursor } }
    skipped = 0
    if (search.filter === undefined && scanned >= FLOOD_RECORDS) {
      consumer.assign([])
      await sleep(clock, FLOOD_PAUSE_MS)
      skipped = await skipAhead(follower)
      assign(consumer, request.topic, positions)
    } else if (clock.now() - polledAtMs >= PARTITIONS_MS) {
      if (await addPartitions(follower)) assign(consumer, request.topic, positions)
      polledAtMs = clock.now()
    }
  }
}

/** Reads the records of one event, and moves the positions. */
async function collect({ context, search, positions }: Follower, consumer: Consumer): Promise<Omit<FollowEvents['records'], 'cursor'>> {
  const { clock } = context.env
  const startMs = clock.now()
  const newest: (DecodedRecord | ShownRecord)[] = []
  let [scanned, omitted] = [0, 0]
  for (let leftMs = IDLE_EVENT_MS; leftMs > 0; leftMs = startMs + (scanned > 0 ? EVENT_MS : IDLE_EVENT_MS) - clock.now()) {
    const records = await pollPortion(consumer, { maxWaitMs: leftMs, signal: context.signal })
    await context.client.schemas.prepare(search.view, records)
    for (const record of records) {
      positions.set(record.partition, record.offset + 1)
      const decoded = fitting(search, record)
      // A record keeps the whole answer of its fetch in memory. With a filter, each could be of another one.
      if (decoded !== undefined) newest.push(search.filter !== undefined || isLarge(record) ? decoded.shown(CHARACTERS_IN_LIST) : decoded)
    }
    scanned += records.length
    omitted += newest.splice(0, newest.length - MOST_RECORDS).length
    if (search.filter === undefined && scanned >= FLOOD_RECORDS) break
  }
  const records = newest.map(each => ('shown' in each ? each.shown(CHARACTERS_IN_LIST) : each))
  return { records: records.sort((a, b) => a.timestamp - b.timestamp), scanned, omitted }
}

/** Moves the positions to the last records. Returns the number of offsets that it has passed. */
async function skipAhead({ context, request: { topic }, positions }: Follower): Promise<number> {
  const found = await firstCursor(context, { topic, partition: [...positions.keys()] }, 'end').catch(unless('unreachable'))
  const ends = [...(found?.cursor.ends ?? [])].filter(([partition, end]) => end > positions.get(partition)!)
  let skipped = 0
  for (const [partition, end] of ends) {
    const passed = Math.max(0, end - Math.ceil(MOST_RECORDS / ends.length) - positions.get(partition)!)
    positions.set(partition, positions.get(partition)! + passed)
    skipped += passed
  }
  return skipped
}

const isLarge = ({ key, value }: ConsumedRecord): boolean => (key?.length ?? 0) + (value?.length ?? 0) > MOST_KEPT_BYTES

function assign(consumer: Consumer, topic: string, positions: ReadonlyMap<number, number>): void {
  consumer.assign([...positions].map(([partition, offset]) => ({ topic, partition, position: { offset } })))
}

/** A partition that was added is read from its beginning, and one that had no leader from its end. Returns whether there is one. */
async function addPartitions({ context, request: { topic, partition: chosen }, positions, partitionCount }: Follower): Promise<boolean> {
  const partitions = (await context.client.partitionsOf(topic, chosen).catch(unless('unreachable'))) ?? []
  const added = partitions.filter(({ partition, leaderId }) => leaderId >= 0 && !positions.has(partition)).map(each => each.partition)
  if (added.length === 0) return false
  const { ends } = (await firstCursor(context, { topic, partition: added }, 'end')).cursor
  for (const [partition, end] of ends) positions.set(partition, partition < partitionCount ? end : 0)
  return true
}
