// `ottla group reset-offsets`: changes the offsets from which a group continues.
import type { Admin, GroupDescription } from '../../../src/index.ts'
import { type ClientOptions, withAdmin } from '../connection.ts'
import { UsageError, whole } from '../failure.ts'
import { counted } from '../group.ts'
import { print, printJson, table, visible } from '../output.ts'
import { parsePosition } from '../records/position.ts'
import { findPartitions, parseTopicPartitions, type TopicPartition } from '../topic-partitions.ts'
import { durationOption } from '../typed/quantity.ts'

export interface ResetOptions extends ClientOptions {
  readonly topic: readonly string[]
  readonly allTopics?: true
  readonly toEarliest?: true
  readonly toLatest?: true
  readonly toOffset?: string
  readonly toDatetime?: string
  readonly byDuration?: string
  readonly shiftBy?: string
  readonly execute?: true
}

type Target =
  | { readonly type: 'earliest' | 'latest' }
  | { readonly type: 'offset'; readonly offset: number }
  | { readonly type: 'time'; readonly timestamp: number }
  | { readonly type: 'shift'; readonly by: number }

interface Move extends TopicPartition {
  /** Committed offset now; null if there is none. */
  readonly from: number | null
  readonly to: number
  /** True if the requested offset lies outside the log, so that the nearest valid one is used. */
  readonly clamped: boolean
}

export async function reset(groupId: string, options: ResetOptions): Promise<void> {
  const target = targetOf(options)
  const wanted = parseTopicPartitions(options.topic)
  if ((wanted.length === 0) !== (options.allTopics === true)) {
    throw new UsageError(
      'name the topics: --topic NAME (or NAME:0,1), more than once if needed, or --all-topics for all topics with committed offsets',
    )
  }
  await withAdmin(options, async admin => {
    const described = await describedOrNot(admin, groupId)
    const group = described ?? { groupId, protocolType: 'consumer' }
    const memberCount = described?.members.length
    if (options.execute && memberCount !== undefined && memberCount > 0) {
      throw new Error(
        `${groupId} has ${counted(memberCount, 'member')}, and offsets can be moved only while it has none.\nStop them first. To list them: ottla group describe ${groupId}`,
      )
    }
    const committed = new Map(
      (await admin.progress.offsets(group)).map(({ topic, partition, offset }) => [`${topic}-${partition}`, { topic, partition, offset }]),
    )
    const partitions = options.allTopics ? [...committed.values()] : await findPartitions(admin, wanted)
    if (partitions.length === 0)
      throw new Error(`${groupId} has no committed offsets. Name the topics: --topic NAME. To list the groups: ottla group list`)
    const moves = await plan(admin, groupId, target, partitions, committed)
    if (options.execute)
      await admin.progress.alterOffsets(
        group,
        moves.map(({ topic, partition, to }) => ({ topic, partition, offset: to })),
      )
    await show(groupId, moves, { memberCount, executed: options.execute === true, json: options.json === true })
  })
}

function targetOf(options: ResetOptions): Target {
  const given: Target[] = []
  if (options.toEarliest) given.push({ type: 'earliest' })
  if (options.toLatest) given.push({ type: 'latest' })
  if (options.toOffset !== undefined) given.push({ type: 'offset', offset: whole('--to-offset', options.toOffset, 0) })
  if (options.toDatetime !== undefined) given.push({ type: 'time', timestamp: timeOf(options.toDatetime) })
  if (options.byDuration !== undefined) {
    given.push({ type: 'time', timestamp: Math.max(0, Date.now() - durationOption('--by-duration', options.byDuration)) })
  }
  if (options.shiftBy !== undefined) given.push({ type: 'shift', by: whole('--shift-by', options.shiftBy, -Number.MAX_SAFE_INTEGER) })
  if (given.length === 1) return given[0]!
  throw new UsageError(
    'say where to move the offsets: give one of --to-earliest, --to-latest, --to-offset N, --to-datetime TIME, --by-duration 2h, --shift-by N',
  )
}

function timeOf(text: string): number {
  const usage = `--to-datetime is '${text}': expected 2026-01-31, 2026-01-31T12:00:00Z or @1700000000000`
  if (!/^@?\d{4}-|^@\d+$/.test(text)) throw new UsageError(usage)
  const position = parsePosition(text, '--to-datetime')
  if (position.type !== 'time') throw new UsageError(usage)
  return position.timestamp
}

/** Returns undefined if the group does not exist. */
async function describedOrNot(admin: Admin, groupId: string): Promise<GroupDescription | undefined> {
  try {
    const [group] = await admin.describeGroups([groupId])
    return group
  } catch (error) {
    if ((error as { codeName?: string }).codeName === 'GROUP_ID_NOT_FOUND') return undefined
    throw error
  }
}

async function plan(
  admin: Admin,
  groupId: string,
  target: Target,
  partitions: readonly TopicPartition[],
  committed: ReadonlyMap<string, { readonly offset: number }>,
): Promise<Move[]> {
  const ranges = await admin.progress.ranges(partitions)
  const found =
    target.type === 'time' ? await admin.listOffsets(partitions.map(({ topic, partition }) => ({ topic, partition, spec: target }))) : []
  return partitions.map(({ topic, partition }, i) => {
    const key = `${topic}-${partition}`
    const range = ranges.get(key)
    if (range === undefined)
      throw new Error(
        `${key} does not exist, or has no leader at the moment. Leave it out, or check it with: ottla topic describe ${topic}`,
      )
    const from = committed.get(key)?.offset ?? null
    if (target.type === 'shift' && from === null) {
      throw new Error(`${groupId} has no committed offset of ${key} to shift. Use --to-earliest, --to-latest or --to-offset.`)
    }
    const asked = askedOffset(target, from ?? 0, range, found[i]?.offset ?? -1)
    const to = Math.min(Math.max(asked, range.start), range.end)
    return { topic, partition, from, to, clamped: to !== asked }
  })
}

function askedOffset(target: Target, from: number, { start, end }: { start: number; end: number }, found: number): number {
  switch (target.type) {
    case 'earliest':
      return start
    case 'latest':
      return end
    case 'offset':
      return target.offset
    case 'shift':
      return from + target.by
    // All records are older than the given time, so the group continues at the end.
    case 'time':
      return found < 0 ? end : found
  }
}

async function show(
  groupId: string,
  moves: readonly Move[],
  o: { readonly memberCount: number | undefined; readonly executed: boolean; readonly json: boolean },
): Promise<void> {
  if (o.json) {
    for (const { topic, partition, from, to, clamped } of moves) {
      await printJson({ groupId, topic, partition, fromOffset: from, toOffset: to, clamped, executed: o.executed })
    }
    return
  }
  const rows = moves.map(({ topic, partition, from, to, clamped }) => [
    topic,
    String(partition),
    from === null ? '' : String(from),
    String(to),
    from === null ? '' : to > from ? `+${to - from}` : String(to - from),
    clamped ? 'limited to the log' : '',
  ])
  const hasNotes = moves.some(({ clamped }) => clamped)
  const head = ['TOPIC', 'PARTITION', 'FROM', 'TO', 'BY', ...(hasNotes ? ['NOTE'] : [])]
  await print(table(head, rows))
  if (o.executed) {
    await print(`\n${visible(groupId)} continues from these offsets.\n`)
    return
  }
  if (o.memberCount === undefined) await print(`\nGroup ${visible(groupId)} does not exist yet and will be created.`)
  if (o.memberCount !== undefined && o.memberCount > 0)
    await print(`\n${visible(groupId)} has ${counted(o.memberCount, 'member')}: they must stop first.`)
  await print('\nNothing was changed. To do it, add --execute.\n')
}
