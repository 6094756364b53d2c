// Follows a topic as server-sent events. Each record is read once: a client that comes back brings the cursor of its last event.
import type { ConsumedRecord, Consumer } from '../../../client/api.ts'
import type { Context } from '../context.ts'
import type { FollowEvents, FollowRequest } from '../contract.ts'
import type { ServerEvent } from '../events.ts'
import { unless } from '../failure.ts'
import { CHARACTERS_IN_LIST, type DecodedRecord, viewOf } from './decoded.ts'
import { parseFilter } from './filter.ts'
import { decodePositions, encodePositions } from './listing.ts'
import { openConsumer } from './range-reader.ts'
import { firstCursor, fitting } from './records.ts'

const EVENT_MS = 250
const IDLE_EVENT_MS = 1000
/** The time between two looks for new partitions, and for those that have a leader again. */
const PARTITIONS_MS = 5000
const MOST_RECORDS = 100
/** Larger records are cut at once, so that they do not stay in memory until the event. */
const MOST_KEPT_BYTES = 16 * 1024

export async function followRecords(context: Context, request: FollowRequest): Promise<AsyncIterable<ServerEvent<FollowEvents>>> {
  const { clock } = context.env
  const { topic } = request
  const search = { view: viewOf(request), filter: parseFilter(request.filter) }
  const given = context.lastEventId ?? request.cursor
  const { ends } = (await firstCursor(context, { topic, partition: request.partition ?? [] }, 'end')).cursor
  const positions = new Map([...ends, ...[...(given === undefined ? [] : decodePositions(given))].filter(([each]) => ends.has(each))])
  const partitionCount = (await context.client.partitionsOf(topic)).length

  return (async function* () {
    await using consumer = openConsumer(context.client.kafka, { partitionCount: positions.size, fetchMaxWaitMs: 500 })
    assign(consumer, topic, positions)
    for (let lookedAtMs = clock.now(); ; ) {
      const startMs = clock.now()
      const newest: (DecodedRecord | ReturnType<DecodedRecord['shown']>)[] = []
      const counts = { scanned: 0, omitted: 0 }
      for (let leftMs = IDLE_EVENT_MS; leftMs > 0; leftMs = startMs + (counts.scanned > 0 ? EVENT_MS : IDLE_EVENT_MS) - clock.now()) {
        const records = await consumer.poll({ maxWaitMs: leftMs, signal: context.signal })
        await context.client.schemas.prepare(search.view, records)
        counts.scanned += records.length
        for (const record of records) {
          positions.set(record.partition, record.offset + 1)
          const decoded = fitting(search, record)
          if (decoded !== undefined)
            newest.push(isLarge(record) || search.filter !== undefined ? decoded.shown(CHARACTERS_IN_LIST) : decoded)
        }
        counts.omitted += newest.splice(0, newest.length - MOST_RECORDS).length
      }
      const cursor = encodePositions(positions)
      const records = newest
        .map(each => ('shown' in each ? each.shown(CHARACTERS_IN_LIST) : each))
        .sort((a, b) => a.timestamp - b.timestamp)
      yield { name: 'records', id: cursor, data: { records, ...counts, cursor } }
      if (clock.now() - lookedAtMs < PARTITIONS_MS) continue
      if (await addPartitions(context, request, { positions, partitionCount })) assign(consumer, topic, positions)
      lookedAtMs = clock.now()
    }
  })()
}

const isLarge = ({ key, value }: ConsumedRecord): boolean => (key?.length ?? 0) + (value?.length ?? 0) > MOST_KEPT_BYTES

function assign(consumer: Consumer, topic: string, positions: ReadonlyMap<number, number>): void {
  consumer.assign([...positions].map(([partition, offset]) => ({ topic, partition, position: { offset } })))
}

/**
 * A partition that was added is read from its beginning, and one that had no leader from its end.
 * @param known.partitionCount  at the beginning of the stream
 * @returns whether there are new positions
 */
async function addPartitions(
  context: Context,
  { topic, partition: chosen = [] }: FollowRequest,
  known: { readonly positions: Map<number, number>; readonly partitionCount: number },
): Promise<boolean> {
  const partitions = (await context.client.partitionsOf(topic, chosen).catch(unless('unreachable'))) ?? []
  const added = partitions.filter(({ partition, leaderId }) => leaderId >= 0 && !known.positions.has(partition)).map(each => each.partition)
  if (added.length === 0) return false
  const { ends } = (await firstCursor(context, { topic, partition: added }, 'end')).cursor
  for (const [partition, end] of ends) known.positions.set(partition, partition < known.partitionCount ? end : 0)
  return true
}
