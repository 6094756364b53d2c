// The options of `ottla kafka-consumer-groups --reset-offsets` that say where the offsets go.
import type { ResetTarget } from '../group/reset-offsets.ts'
import { ToolError } from '../terminal/failure.ts'
import type { GroupArguments } from './consumer-groups.ts'

export const RESET_TARGETS = ['to-earliest', 'to-latest', 'to-current', 'to-offset', 'to-datetime', 'by-duration', 'shift-by'] as const

export function resetTarget(option: (typeof RESET_TARGETS)[number], given: GroupArguments): ResetTarget {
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
