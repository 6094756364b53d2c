// `ottla kafka-consumer-groups --reset-offsets`

import type { Admin } from '../../../src/index.ts'
import type { ResetTarget } from '../group/reset-offsets.ts'
import { columns } from '../output/table.ts'
import { print, visible, warn } from '../output.ts'
import { ToolError } from './arguments.ts'
import { chosenGroups, chosenPartitions, describeConsumerGroup, type GroupArguments } from './consumer-groups.ts'

const TARGETS = ['to-earliest', 'to-latest', 'to-current', 'to-offset', 'to-datetime', 'by-duration', 'shift-by'] as const

export async function resetOffsets(admin: Admin, given: GroupArguments): Promise<void> {
  const option = given.one(...TARGETS)
  if (given.has('execute') && given.has('dry-run')) throw new ToolError('Option --execute and --dry-run cannot be used together')
  if (!given.has('execute') && !given.has('dry-run') && !given.has('export'))
    warn('WARN: No action will be performed as the --execute option is missing.')
  const rows: string[][] = []
  for (const groupId of await chosenGroups(admin, given)) {
    const state = (await describeConsumerGroup(admin, groupId))?.state
    if (state !== undefined && state !== 'Empty' && state !== 'Dead')
      throw new Error(`Assignments can only be reset if the group '${visible(groupId)}' is inactive, but the current state is ${state}.`)
    const partitions = await chosenPartitions(admin, given, groupId)
    const plan = await admin.progress.planReset({ groupId, target: targetOf(option, given), partitions, waitsForLeaders: true })
    const [unshifted] = plan.obstacles
    if (unshifted !== undefined)
      throw new Error(
        `Cannot shift offset for partition ${unshifted.topic}-${unshifted.partition} since there is no current committed offset`,
      )
    if (given.has('execute')) await admin.progress.executeReset(plan)
    rows.push(...plan.moves.map(({ topic, partition, to }) => [groupId, topic, String(partition), String(to)]))
  }
  const csv = rows.map(([groupId, ...rest]) => (given.all('group').length === 1 ? rest : [visible(groupId!), ...rest]).join())
  await print(
    given.has('export') ? `${csv.join('\n')}\n` : `\n${columns([15, 15, 10], [['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET'], ...rows])}`,
  )
}

function targetOf(option: (typeof TARGETS)[number], given: GroupArguments): ResetTarget {
  switch (option) {
    case 'to-earliest':
      return { type: 'earliest' }
    case 'to-latest':
      return { type: 'latest' }
    case 'to-current':
      return { type: 'current' }
    case 'to-offset':
      return { type: 'offset', offset: given.number(option)! }
    case 'to-datetime':
      return { type: 'time', timestamp: timeOf(given.need(option)) }
    case 'by-duration':
      return { type: 'time', timestamp: Date.now() - durationOf(given.need(option)) }
    case 'shift-by':
      return { type: 'shift', by: given.number(option, Number.MIN_SAFE_INTEGER)! }
  }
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
