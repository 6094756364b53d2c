// The screen of `cluster watch`: shows as much as fits into the terminal, with problems first. Does no I/O.
import type { ClusterState } from '../../../src/products/operations/state/cluster-state.ts'
import type { ClusterStatus } from '../../../src/products/operations/state/status.ts'
import { visible } from '../../../src/util/quote.ts'
import { type Rates, statusText } from './text.ts'

export interface Frame {
  readonly status: ClusterStatus
  readonly rates: Rates
  /** Newest event first. */
  readonly events: ClusterState['events']
  /** Text of the last line. Default: how to end the program. */
  readonly note: string | undefined
  readonly width: number
  readonly height: number
  readonly colours: boolean
}

const FOOTER = 'q or Ctrl-C ends this'
const FEWEST_EVENTS = 3
const MOST_EVENTS = 12

/** Returns at most `height` lines with at most `width` characters each, not counting colour codes. */
export function frameLines(frame: Frame): string[] {
  const { status, rates, events: history, height } = frame
  const textLines = (topicCount: number) => statusText(status, { rates, topicCount }).trimEnd().split('\n')
  const least = textLines(0).length
  const heading = history.length === 0 ? 0 : 2
  const wantedEvents = Math.min(history.length, MOST_EVENTS)
  const forTopics = Math.max(0, height - 2 - least - heading - wantedEvents)
  const topicCount = Math.max(0, Math.min(status.topics.length, forTopics + 1))
  const lines = textLines(topicCount)
  const linesForEvents = Math.max(height - 2 - lines.length - heading, Math.min(FEWEST_EVENTS, wantedEvents))
  const events = history.slice(0, Math.min(wantedEvents, linesForEvents)).reverse()
  const top = Math.max(0, height - 2 - heading - events.length)
  const body = [...lines.slice(0, top), ...(events.length === 0 ? [] : ['', 'LATELY']), ...events.map(eventText)]
  const all = [...body, ...Array.from({ length: Math.max(0, height - 1 - body.length) }, () => ''), frame.note ?? FOOTER]
  const severities = new Map([
    ...status.concerns.map(({ sentence, severity }) => [sentence, severity] as const),
    ...events.map(event => [eventText(event), event.severity] as const),
  ])
  return all.slice(-height).map(line => {
    const shown = visible(line).slice(0, frame.width)
    const severity = severities.get(line)
    const paint = severity === undefined ? PAINTS.find(([pattern]) => pattern.test(line))?.[1] : COLOURS[severity]
    return frame.colours && paint !== undefined ? `\x1b[${paint}m${shown}\x1b[0m` : shown
  })
}

export function eventText({ happenedAt, sentence, count }: ClusterState['events'][number]): string {
  return `${timeText(happenedAt)}  ${sentence}${count > 1 ? ` (${count} times)` : ''}`
}

/** Formats a time as local time, such as 12:03:04.5. */
export function timeText(atMs: number): string {
  const at = new Date(atMs)
  const two = (value: number) => String(value).padStart(2, '0')
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${Math.floor(at.getMilliseconds() / 100)}`
}

const RED = 31
const YELLOW = 33
const GREEN = 32
const BOLD = 1
const DIM = 2

const COLOURS = { critical: RED, warning: YELLOW, ok: GREEN }

/** Colours of the lines that are neither concerns nor events. */
const PAINTS: readonly (readonly [RegExp, number])[] = [
  [/^(NODE|TOPIC|LATELY)\b/, BOLD],
  [/^ *\d+ .* (down|silent|stalled) |^The cluster (does not respond|cannot tell)/, RED],
  [/^ *\d+ .* demoted |^Quorum: not known/, YELLOW],
  [/^All replicas are in sync/, GREEN],
  [/^q or Ctrl-C/, DIM],
]
