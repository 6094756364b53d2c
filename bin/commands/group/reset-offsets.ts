// `ottla group reset-offsets`: changes the offsets from which a group continues.

import type { Admin } from '../../../src/index.ts'
import { visible } from '../../../src/util/quote.ts'
import { counted } from '../../../src/util/words.ts'
import { type ClientOptions, withKafka } from '../connection/connection.ts'
import { parsePosition } from '../records/position.ts'
import { UsageError, whole } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { durationOption } from '../typed/quantity.ts'
import { findPartitions, parseTopicPartitions } from '../typed/topic-partitions.ts'
import { warnOfCommitter } from './committer.ts'
import { offsetsFor, readOffsetsFile } from './offsets-file.ts'

export interface ResetOptions extends ClientOptions {
  readonly topic: readonly string[]
  readonly allTopics?: true
  readonly toEarliest?: true
  readonly toLatest?: true
  readonly toOffset?: string
  readonly toDatetime?: string
  readonly byDuration?: string
  readonly shiftBy?: string
  readonly fromFile?: string
  readonly execute?: true
}

type PlanReset = Admin['progress']['planReset']
type ResetPlan = Awaited<ReturnType<PlanReset>>
export type ResetTarget = Parameters<PlanReset>[0]['target']

export async function reset(groupId: string, options: ResetOptions): Promise<void> {
  const wanted = parseTopicPartitions(options.topic)
  const target = targetOf(groupId, options)
  if (target.type !== 'offsets' && (wanted.length === 0) !== (options.allTopics === true)) {
    throw new UsageError(
      'name the topics: --topic NAME (or NAME:0,1), more than once if needed, or --all-topics for all topics with committed offsets',
    )
  }
  await withKafka(options, async (_kafka, admin, connection) => {
    const partitions = options.allTopics || target.type === 'offsets' ? undefined : await findPartitions(admin, wanted)
    const plan = await admin.progress.planReset({ groupId, target, partitions })
    const { memberCount = 0, moves, obstacles } = plan
    if (options.execute && memberCount > 0) {
      throw new Error(
        `${groupId} has ${counted(memberCount, 'member')}, and offsets can be moved only while it has none.\nStop the members first. To list them: ottla group describe ${groupId}`,
      )
    }
    if (obstacles[0] !== undefined) throw new Error(obstacleText(groupId, obstacles[0]))
    if (moves.length === 0)
      throw new Error(`${groupId} has no committed offsets. Name the topics: --topic NAME. To list the groups: ottla group list`)
    await warnOfCommitter(connection, groupId, moves)
    if (options.execute) await admin.progress.executeReset(plan)
    await show(plan, { executed: options.execute === true, json: options.json === true })
  })
}

function targetOf(groupId: string, options: ResetOptions): ResetTarget {
  const given: ResetTarget[] = []
  if (options.toEarliest) given.push({ type: 'earliest' })
  if (options.toLatest) given.push({ type: 'latest' })
  if (options.toOffset !== undefined) given.push({ type: 'offset', offset: whole('--to-offset', options.toOffset, 0) })
  if (options.toDatetime !== undefined) given.push({ type: 'time', timestamp: timeOf(options.toDatetime) })
  if (options.byDuration !== undefined) {
    given.push({ type: 'time', timestamp: Math.max(0, Date.now() - durationOption('--by-duration', options.byDuration)) })
  }
  if (options.shiftBy !== undefined) given.push({ type: 'shift', by: whole('--shift-by', options.shiftBy, -Number.MAX_SAFE_INTEGER) })
  if (options.fromFile !== undefined) given.push(savedTarget(groupId, options.fromFile, options.topic))
  if (given.length === 1) return given[0]!
  throw new UsageError(
    'specify where to move the offsets: give one of --to-earliest, --to-latest, --to-offset N, --to-datetime TIME, --by-duration 2h, --shift-by N, --from-file FILE',
  )
}

/** @param topics  as --topic takes them. Empty: all of the file */
function savedTarget(groupId: string, path: string, topics: readonly string[]): ResetTarget {
  const wanted = parseTopicPartitions(topics)
  const offsets = offsetsFor(readOffsetsFile(path), groupId).filter(
    ({ topic, partition }) =>
      wanted.length === 0 || wanted.some(each => each.topic === topic && each.partitions?.includes(partition) !== false),
  )
  if (offsets.length === 0)
    throw new Error(`${path} has no offsets of group ${visible(groupId)}${wanted.length > 0 ? ' for these topics' : ''}`)
  return { type: 'offsets', offsets }
}

function timeOf(text: string): number {
  const usage = `--to-datetime is '${text}': expected 2026-01-31, 2026-01-31T12:00:00Z or @1700000000000`
  if (!/^@?\d{4}-|^@\d+$/.test(text)) throw new UsageError(usage)
  const position = parsePosition(text, '--to-datetime')
  if (position.type !== 'time') throw new UsageError(usage)
  return position.timestamp
}

function obstacleText(groupId: string, { topic, partition, reason }: ResetPlan['obstacles'][number]): string {
  const name = `${topic}-${partition}`
  return reason === 'no leader'
    ? `${name} does not exist, or has no leader at the moment. Leave it out, or check it with: ottla topic describe ${topic}`
    : `${groupId} has no committed offset for ${name} to shift. Use --to-earliest, --to-latest or --to-offset.`
}

async function show(
  { group: { groupId }, memberCount, moves }: ResetPlan,
  o: { readonly executed: boolean; readonly json: boolean },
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
  if (memberCount === undefined) await print(`\nGroup ${visible(groupId)} does not exist yet and will be created.`)
  if (memberCount !== undefined && memberCount > 0)
    await print(`\n${visible(groupId)} has ${counted(memberCount, 'member')}: they must stop first.`)
  await print('\nNothing was changed. To do it, add --execute.\n')
}
