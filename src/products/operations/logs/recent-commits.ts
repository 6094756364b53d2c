// Finds consumers that commit the offsets of a group without being members, as those do that assign their partitions themselves (Flink,
// Spark). Brokers let the offsets of such a group be changed, and the consumer's next commit undoes that.
// No request tells when an offset was committed, so the evidence is the end of __consumer_offsets. A reset writes the same records as a
// consumer. It has no leader epoch, and rarely comes three times in a row without going back.
import type { Kafka } from '../../../client/kafka.ts'
import { OFFSETS_TOPIC } from '../../../coordinators/group/records.ts'
import { partitionOfKey } from '../../../coordinators/runtime/coordinator-runtime.ts'
import { type Clock, sleep } from '../../../env/env.ts'
import { keyOf } from '../../../protocol/assignment/topic-partition.ts'
import { GROUP_ID_NOT_FOUND, ProtocolError, TOPIC_AUTHORIZATION_FAILED } from '../../../protocol/errors.ts'
import { OffsetCommit } from '../../../protocol/stored/classic-group.ts'
import { recordType } from '../../../protocol/stored/coordinator-record.ts'
import { plainText } from '../../../util/quote.ts'
import { duration } from '../../../util/words.ts'
import { LogReader, unlessCode } from './log-reader.ts'

export interface Commit {
  /** By the coordinator's clock. */
  readonly at: number
  readonly offset: number
  /** -1 if the commit has none. */
  readonly leaderEpoch: number
}

export interface CommitterQuestion {
  readonly groupId: string
  /** The partitions that are changed. Default: all. */
  readonly partitions?: readonly { readonly topic: string; readonly partition: number }[] | undefined
  readonly signal?: AbortSignal | undefined
}

const HISTORY_MS = 15 * 60_000
const HISTORY_RECORDS = 20_000
const KEPT_COMMITS = 9
/** Twice the interval at which most clients commit by default. */
const LEAST_SILENCE_MS = 10_000
/** Without the permission to read the history, the offsets are watched for so long. */
const WATCH_MS = 1500

/** Returns a warning if a consumer without membership seems to be running. */
export async function committerWarning(
  { clock }: { readonly clock: Clock },
  kafka: Pick<Kafka, 'openCluster' | 'admin'>,
  { groupId, partitions, signal }: CommitterQuestion,
): Promise<string | undefined> {
  await using logs = new LogReader(kafka, signal)
  const [group] = (await logs.admin.describeGroups([groupId], logs.waiting).catch(unlessCode(GROUP_ID_NOT_FOUND))) ?? []
  if (group === undefined || group.members.length > 0 || group.protocolType === 'share') return undefined
  const wanted = partitions && new Set(partitions.map(keyOf))
  const history = await commitsOf(logs, groupId, clock.wallTime() - HISTORY_MS).catch(unlessCode(TOPIC_AUTHORIZATION_FAILED))
  const ages =
    history === undefined
      ? await watch(clock, logs, groupId)
      : [...history].map(([key, commits]) => [key, runningAgeMs(commits, clock.wallTime())] as const)
  const ageMs = ages.reduce(
    (least, [key, age]) => (age === undefined || wanted?.has(key) === false ? least : Math.min(least, age)),
    Infinity,
  )
  if (ageMs === Infinity) return undefined
  return (
    `Group ${plainText(groupId)} has no member, but its offsets are being committed, most recently ${duration(Math.max(1000, ageMs))} ` +
    'ago. If a consumer with manually assigned partitions is still running, its next commit will overwrite this change: ' +
    'stop that consumer first.'
  )
}

/**
 * Returns the age of the last commit; undefined if the commits look like resets, or like those of a consumer that has stopped.
 * @param commits  of one partition, the newest last
 */
export function runningAgeMs(commits: readonly Commit[], now: number): number | undefined {
  const last = commits.at(-1)
  if (last === undefined) return undefined
  const steps = commits.slice(1).map(({ at, offset }, i) => ({ pauseMs: at - commits[i]!.at, goesOn: offset >= commits[i]!.offset }))
  const isSteady = steps.length >= 2 && steps.slice(-2).every(({ goesOn }) => goesOn)
  // An earlier reset may lie among the commits of a consumer.
  const isConsumer = last.leaderEpoch >= 0 || isSteady || steps.filter(({ goesOn }) => goesOn).length >= KEPT_COMMITS - 3
  const usualPauseMs = steps.map(({ pauseMs }) => pauseMs).sort((a, b) => a - b)[steps.length >> 1] ?? 0
  return isConsumer && now - last.at <= Math.max(LEAST_SILENCE_MS, 2 * usualPauseMs) ? now - last.at : undefined
}

/** By `topic-partition`: the commits since the last member has left. Undefined if the user does not see the topic. */
async function commitsOf(logs: LogReader, groupId: string, since: number): Promise<Map<string, Commit[]> | undefined> {
  const { admin, waiting } = logs
  // Brokers log a refusal, but not a topic that a list leaves out.
  const described = (await admin.describeTopics(null, waiting)).find(({ name }) => name === OFFSETS_TOPIC)
  if (described === undefined) return undefined
  const place = { topic: OFFSETS_TOPIC, partition: partitionOfKey(groupId, described.partitions.length) }
  const [first] = await admin.listOffsets([{ ...place, spec: { timestamp: Math.max(0, Math.floor(since)) } }], waiting)
  const endOffset = (await logs.offsets([place], 'latest'))[0]!
  const startOffset = first!.offset < 0 ? endOffset : Math.max(first!.offset, endOffset - HISTORY_RECORDS)
  const commits = new Map<string, Commit[]>()
  const id = Buffer.from(groupId)
  // Each key of a group begins with its type and the group's id, which has its length before it.
  const isOfGroup = (key: Buffer) => key.length >= 4 && key.readUInt16BE(2) === id.length && id.equals(key.subarray(4, 4 + id.length))
  for await (const { records } of logs.chunks({ ...place, startOffset, endOffset, isCommitted: false })) {
    for (const { key, value, timestamp } of records) if (key !== null && isOfGroup(key)) apply(commits, { key, value, at: timestamp })
  }
  return commits
}

function apply(commits: Map<string, Commit[]>, { key, value, at }: { key: Buffer; value: Buffer | null; at: number }): void {
  // All other records are about members, so the commits before them were those of members.
  if (recordType(key) !== OffsetCommit.type) {
    commits.clear()
    return
  }
  try {
    const name = keyOf(OffsetCommit.decodeKey(key))
    const commit = value && OffsetCommit.decodeValue(value).value
    if (commit === null) commits.delete(name)
    else
      commits.set(name, [...(commits.get(name) ?? []), { at, offset: commit.offset, leaderEpoch: commit.leaderEpoch }].slice(-KEPT_COMMITS))
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
  }
}

/** Returns the age 0 for each partition whose offset moves within a moment. */
async function watch(clock: Clock, { admin, waiting }: LogReader, groupId: string): Promise<(readonly [string, number])[]> {
  const before = new Map((await admin.listGroupOffsets(groupId, waiting)).map(each => [keyOf(each), each.offset]))
  if (before.size === 0) return []
  await sleep(clock, WATCH_MS)
  const after = await admin.listGroupOffsets(groupId, waiting)
  return after.filter(each => before.get(keyOf(each)) !== each.offset).map(each => [keyOf(each), 0])
}
