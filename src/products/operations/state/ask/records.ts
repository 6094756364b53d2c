// Reads the few records that the state needs: the first ones that wait for a group, the history of groups that rest or rebalance, and
// the last record of a topic, which shows whether it holds dead letters. All reading shares one budget of bytes.
// Without the permission to read a topic, each of its offsets counts as a record, and the rest stays unknown.
import { asFailure, type FetchedBatches, fetchBatches, recordsIn } from '../../../../client/engine.ts'
import { countLags } from '../../../../metrics/lag.ts'
import { KafkaError, TOPIC_AUTHORIZATION_FAILED } from '../../../../protocol/errors.ts'
import { deadLetterOf, isOfRetryTopic } from '../../redrive/dead-letter.ts'
import { applyRecord, forgetUnlisted } from '../../why/history.ts'
import { STANDSTILL_MS } from '../../why/rhythm.ts'
import {
  type GroupFacts,
  type GroupLog,
  type PartitionFacts,
  partitionOf,
  type ReadPartition,
  sumOfAll,
  type TopicFacts,
  withoutOffset,
} from '../facts.ts'
import { backlogOf, hasHistory, logPartitionOf, startOf, waitingIn } from '../lag.ts'
import { isOver, mayAskAgain, type Poll } from './poll.ts'

/** The most that one poll reads. */
export interface ReadLimits {
  readonly bytes: number
  /** The number of partitions whose waiting records are read. */
  readonly backlogs: number
  /** The number of partitions of __consumer_offsets, and the number of their last records that make up the history. */
  readonly groupLogs: number
  readonly historyRecords: number
  /** The number of topics whose last record is read, beside those that are likely to hold dead letters. 0: none at all. */
  readonly lastRecords: number
}

const BACKLOG_BYTES = 32 * 1024
const HISTORY_BYTES = 256 * 1024
/** Records that wait are counted again after this time at the earliest. */
const RECOUNT_MS = 2000
/** The last record may be followed by markers of transactions. */
const TAIL_OFFSETS = 4
const MOST_LIKELY_TOPICS = 50
/** Each read opens a file on the broker. With more topics than this the reading goes on for minutes, so a poll reads fewer. */
const MANY_TOPICS = { count: 500, lastRecords: 2 }
/** The history of a group is followed for so long after its members have changed. */
const CHANGED_MS = 60_000
const DEAD_LETTER_NAME = /dlq|dlt|dead|fail|error/i

export async function readBacklogs(poll: Poll, reads: readonly ReadPartition[], limits: ReadLimits): Promise<void> {
  const due = reads.flatMap(read => {
    const partition = partitionOf(poll.facts, read)
    return partition !== undefined && mayRead(poll, partition) && isUncounted(poll, read, partition) ? [{ read, partition }] : []
  })
  due.sort((a, b) => (a.read.backlog?.readAt ?? 0) - (b.read.backlog?.readAt ?? 0))
  await inTurns(due.slice(0, limits.backlogs), ({ read, partition }) => readBacklog(poll, read, partition))
}

/** Counts the records of whole topics, as for a group that has read nothing. */
export async function readWholeTopics(poll: Poll, topics: readonly TopicFacts[], limits: ReadLimits): Promise<void> {
  for (const topic of topics) topic.unread = topic.partitions.map((each, i) => topic.unread[i] ?? withoutOffset(each, poll.at))
  const reads = topics.flatMap(({ unread }) => unread)
  await readBacklogs(poll, reads, limits)
}

function isUncounted(poll: Poll, read: ReadPartition, partition: PartitionFacts): boolean {
  if (startOf(read, partition) >= (partition.highWatermark ?? 0)) return false
  const known = backlogOf(read, partition)
  if (known?.endOffset === partition.highWatermark && known.lastStableOffset === partition.lastStableOffset) return false
  return (known?.recordCount ?? 0) === 0 || isOver(poll, known!.readAt, RECOUNT_MS)
}

async function readBacklog(poll: Poll, read: ReadPartition, partition: PartitionFacts): Promise<void> {
  const [startOffset, endOffset] = [startOf(read, partition), partition.highWatermark!]
  const lastStableOffset = partition.lastStableOffset ?? endOffset
  const first = await fetch(poll, partition, { offset: startOffset, maxBytes: BACKLOG_BYTES, isCommitted: false })
  if (first === undefined) return
  const limits = { offsetCount: Number.POSITIVE_INFINITY, partitionBytes: 1, totalBytes: Number.POSITIVE_INFINITY }
  const [recordCount = 0, stableCount = 0] = await countLags(
    [endOffset, lastStableOffset].map(end => ({ startOffset, endOffset: end })),
    async (_, { offset }, take) => take(offset === startOffset ? first.bytes : Buffer.alloc(0)),
    limits,
  )
  const firstRecordAt = orUndefined(() => recordsIn(first, 1))?.records[0]?.timestamp ?? -1
  const counts = { recordCount, stableCount, firstRecordAt: firstRecordAt < 0 ? null : firstRecordAt }
  read.backlog = { readAt: poll.at, startOffset, endOffset, lastStableOffset, ...counts }
}

export async function readHistories(poll: Poll, groups: readonly GroupFacts[], limits: ReadLimits): Promise<void> {
  const { facts } = poll
  const suspects = groups.filter(hasHistory)
  const isBehind = (partition: PartitionFacts) => {
    const log = facts.groupLogs.get(partition.partition)
    return log === undefined || !log.isCurrent || log.nextOffset !== partition.lastStableOffset
  }
  const partitions = [...new Set(suspects.flatMap(({ groupId }) => logPartitionOf(facts, groupId) ?? []))].filter(isBehind)
  const readAt = ({ partition }: PartitionFacts) => facts.groupLogs.get(partition)?.readAt ?? 0
  const due = partitions.filter(partition => mayRead(poll, partition)).sort((a, b) => readAt(a) - readAt(b))
  await inTurns(due.slice(0, limits.groupLogs), partition => readGroupLog(poll, partition, limits))
}

/** True if the group may stand still, or rebalance too often. */
export function needsHistory(poll: Poll, { partitions, members, changedAt }: GroupFacts): boolean {
  if (!isOver(poll, changedAt, CHANGED_MS)) return true
  const rests = (read: ReadPartition) => isOver(poll, read.times.movedAt[0] ?? 0, members.length === 0 ? 0 : STANDSTILL_MS / 2)
  return partitions.size === 0 || [...partitions.values()].some(read => rests(read) && (waitingIn(poll.facts, read) ?? 0) > 0)
}

async function readGroupLog(poll: Poll, partition: PartitionFacts, { historyRecords }: ReadLimits): Promise<void> {
  const { facts } = poll
  const endOffset = partition.lastStableOffset ?? 0
  const startOffset = Math.max(partition.logStartOffset ?? 0, endOffset - historyRecords)
  const known = facts.groupLogs.get(partition.partition)
  // A history with a gap would show members that have left long ago.
  const isUsable = known !== undefined && known.nextOffset >= startOffset && known.nextOffset <= endOffset
  const startAt = startOffset > (partition.logStartOffset ?? 0) ? poll.at : 0
  const log: GroupLog = isUsable ? known : { startAt, nextOffset: startOffset, isCurrent: false, readAt: 0, histories: new Map() }
  facts.groupLogs.set(partition.partition, log)
  log.readAt = poll.at
  let names: Map<string, string> | undefined
  const nameOf = (topicId: string) => (names ??= new Map([...facts.topics.values()].map(topic => [topic.topicId, topic.name]))).get(topicId)
  while (log.nextOffset < endOffset) {
    const fetched = await fetch(poll, partition, { offset: log.nextOffset, maxBytes: HISTORY_BYTES, isCommitted: true })
    const { records = [], nextOffset = log.nextOffset } = (fetched && orUndefined(() => recordsIn(fetched))) ?? {}
    if (nextOffset === log.nextOffset) break
    for (const record of records) if (record.offset < endOffset) applyRecord(log.histories, record, nameOf)
    log.startAt = Math.min(log.startAt, records[0]?.timestamp ?? log.startAt)
    log.nextOffset = Math.min(nextOffset, endOffset)
  }
  log.isCurrent = log.nextOffset === endOffset
  forgetUnlisted(log.histories, facts.groups, facts.listedAt)
}

/** Each topic is looked at once, those with a telling name first. A dead letter topic is looked at again when it has grown. */
export async function readLastRecords(poll: Poll, topics: readonly TopicFacts[], limits: ReadLimits): Promise<void> {
  const endSumOf = ({ ends }: TopicFacts) => ends.at(-1)?.value ?? 0
  const isDue = (topic: TopicFacts) => {
    const { lastRecord, isInternal, name, partitions } = topic
    if (isInternal || lastRecord?.endSum === endSumOf(topic)) return false
    const mayHaveChanged =
      lastRecord === null || lastRecord.isDeadLetter || (DEAD_LETTER_NAME.test(name) && isOver(poll, lastRecord.readAt, 10_000))
    return mayHaveChanged && partitions.some(partition => hasRecords(partition) && mayRead(poll, partition))
  }
  const rank = ({ name, lastRecord }: TopicFacts) => (lastRecord?.isDeadLetter || DEAD_LETTER_NAME.test(name) ? 0 : 1)
  const due = topics.filter(isDue).sort((a, b) => rank(a) - rank(b))
  const otherCount = poll.facts.topics.size > MANY_TOPICS.count ? MANY_TOPICS.lastRecords : limits.lastRecords
  const count = Math.min(MOST_LIKELY_TOPICS, due.filter(topic => rank(topic) === 0).length) + otherCount
  await inTurns(limits.lastRecords === 0 ? [] : due.slice(0, count), async topic => {
    const filled = topic.partitions.filter(hasRecords)
    const records = []
    for (const partition of filled) {
      const offset = Math.max(partition.logStartOffset!, partition.highWatermark! - TAIL_OFFSETS)
      const fetched = await fetch(poll, partition, { offset, maxBytes: BACKLOG_BYTES, isCommitted: false })
      if (fetched === undefined) return
      records.push(...(orUndefined(() => recordsIn(fetched, TAIL_OFFSETS))?.records ?? []))
      if (records.length > 0 && !records.some(record => deadLetterOf(record) !== undefined)) break
    }
    const isDeadLetter =
      topic.lastRecord?.isDeadLetter === true || records.some(record => deadLetterOf(record) !== undefined && !isOfRetryTopic(record))
    if (isDeadLetter) poll.facts.deadLetterTopics.add(topic.name)
    // A dead letter may keep the timestamp of the record that has failed.
    const grownAt = (topic.lastRecord?.endSum ?? Number.POSITIVE_INFINITY) < endSumOf(topic) ? topic.lastRecord!.readAt : 0
    const timestamp = records.reduce((newest, record) => Math.max(newest, record.timestamp), grownAt)
    topic.lastRecord = { isDeadLetter, timestamp, readAt: poll.at, endSum: sumOfAll(topic.partitions.map(each => each.highWatermark)) ?? 0 }
  })
}

function hasRecords({ logStartOffset, highWatermark, leaderId }: PartitionFacts): boolean {
  return leaderId >= 0 && logStartOffset !== null && (highWatermark ?? 0) > logStartOffset
}

function mayRead(poll: Poll, { topic, leaderId }: PartitionFacts): boolean {
  return leaderId >= 0 && mayAskAgain(poll, poll.facts.topics.get(topic)?.deniedAt ?? 0)
}

/** Returns undefined if the budget is used up, the leader's disk hangs, or the request fails. A later poll tries again. */
async function fetch(
  poll: Poll,
  { topic, partition, leaderId }: PartitionFacts,
  o: { readonly offset: number; readonly maxBytes: number; readonly isCommitted: boolean },
): Promise<FetchedBatches | undefined> {
  const { facts, brokers } = poll
  const hangs = facts.brokers.get(leaderId)?.progress?.stalls.some(({ diskMs }) => diskMs > 0)
  if (facts.readableBytes <= 0 || hangs) return undefined
  try {
    const place = { topic, partition, ...o }
    const fetched = await brokers.ask(leaderId, (connection, { timeoutMs }) => fetchBatches(connection, place, timeoutMs), 'fetch')
    facts.readableBytes -= fetched.bytes.length
    return fetched
  } catch (error) {
    const failure = asFailure(error)
    const refused = failure instanceof KafkaError && failure.code === TOPIC_AUTHORIZATION_FAILED ? facts.topics.get(topic) : undefined
    if (refused !== undefined) refused.deniedAt = poll.at
    return undefined
  }
}

/** A batch may be damaged, or compressed with a codec that is not installed. */
function orUndefined<T>(decode: () => T): T | undefined {
  try {
    return decode()
  } catch (error) {
    asFailure(error)
    return undefined
  }
}

/** Works on eight items at a time, so that the budget is checked between them. */
async function inTurns<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const queue = items.toReversed()
  const worker = async () => {
    for (let item = queue.pop(); item !== undefined; item = queue.pop()) await work(item)
  }
  await Promise.all(Array.from({ length: 8 }, worker))
}
