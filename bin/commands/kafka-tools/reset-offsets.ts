// `ottla kafka-consumer-groups --reset-offsets`
import type { Admin } from '../../../src/index.ts'
import { print, visible, warn } from '../output.ts'
import { ToolError } from './arguments.ts'
import { chosenGroups, chosenPartitions, columns, describeConsumerGroup, type GroupArguments } from './consumer-groups.ts'

const TARGETS = ['to-earliest', 'to-latest', 'to-current', 'to-offset', 'to-datetime', 'by-duration', 'shift-by'] as const

interface Partition {
  readonly topic: string
  readonly partition: number
}

export async function resetOffsets(admin: Admin, given: GroupArguments): Promise<void> {
  given.one(...TARGETS)
  if (given.has('execute') && given.has('dry-run')) throw new ToolError('Option --execute and --dry-run cannot be used together')
  if (!given.has('execute') && !given.has('dry-run') && !given.has('export'))
    warn('WARN: No action will be performed as the --execute option is missing.')
  const rows: string[][] = []
  for (const groupId of await chosenGroups(admin, given)) {
    const state = (await describeConsumerGroup(admin, groupId))?.state
    if (state !== undefined && state !== 'Empty' && state !== 'Dead')
      throw new Error(`Assignments can only be reset if the group '${visible(groupId)}' is inactive, but the current state is ${state}.`)
    const partitions = await chosenPartitions(admin, given, groupId)
    const offsets = await newOffsets(admin, given, groupId, partitions)
    const moves = partitions.map((target, i) => ({ ...target, offset: offsets[i]! }))
    if (given.has('execute')) await admin.alterGroupOffsets(groupId, moves)
    rows.push(...moves.map(({ topic, partition, offset }) => [groupId, topic, String(partition), String(offset)]))
  }
  const csv = rows.map(([groupId, ...rest]) => (given.all('group').length === 1 ? rest : [visible(groupId!), ...rest]).join())
  await print(
    given.has('export') ? `${csv.join('\n')}\n` : `\n${columns([15, 15, 10], [['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET'], ...rows])}`,
  )
}

/** Offsets outside of a log become its first or last one. */
async function newOffsets(admin: Admin, given: GroupArguments, groupId: string, partitions: readonly Partition[]): Promise<number[]> {
  const find = async (spec: 'earliest' | 'latest' | { readonly timestamp: number }) =>
    (await admin.listOffsets(partitions.map(target => ({ ...target, spec })))).map(({ offset }) => offset)
  const [starts, ends] = await Promise.all([find('earliest'), find('latest')])
  if (given.has('to-earliest')) return starts
  if (given.has('to-latest')) return ends
  if (given.has('to-datetime') || given.has('by-duration')) {
    const found = await find({
      timestamp: given.has('to-datetime') ? timeOf(given.need('to-datetime')) : Date.now() - durationOf(given.need('by-duration')),
    })
    return found.map((offset, i) => (offset < 0 ? ends[i]! : offset))
  }
  const committed = new Map((await admin.listGroupOffsets(groupId)).map(each => [`${each.topic}:${each.partition}`, each.offset]))
  const toOffset = given.number('to-offset')
  const shift = given.number('shift-by', Number.MIN_SAFE_INTEGER) ?? 0
  return partitions.map(({ topic, partition }, i) => {
    const current = committed.get(`${topic}:${partition}`)
    if (current === undefined && given.has('shift-by'))
      throw new Error(`Cannot shift offset for partition ${topic}-${partition} since there is no current committed offset`)
    return Math.min(ends[i]!, Math.max(starts[i]!, toOffset ?? (current ?? ends[i]!) + shift))
  })
}

/** Parses 2026-01-31T12:00:00.000, with a time zone or in UTC. */
function timeOf(text: string): number {
  const time = Date.parse(/T.*(Z|[+-]\d\d:?\d\d)$/.test(text) ? text : `${text}Z`)
  if (!/^\d{4}-\d\d-\d\dT/.test(text) || Number.isNaN(time))
    throw new ToolError(`--to-datetime is '${text}': expected YYYY-MM-DDThh:mm:ss.sss`)
  return time
}

/** Parses an ISO 8601 duration such as P7D or PT1H30M. @returns milliseconds */
function durationOf(text: string): number {
  const match = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i.exec(text)
  if (match === null || text.length < 3) throw new ToolError(`--by-duration is '${text}': expected PnDTnHnMnS, such as P7D or PT1H`)
  const [days, hours, minutes, seconds] = match.slice(1).map(part => Number(part ?? 0)) as [number, number, number, number]
  return (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000
}
