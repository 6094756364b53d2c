// The screen of `cluster watch`: shows as much as fits into the terminal, with problems first. Does no I/O.
import { visible } from '../output.ts'
import { type Change, changeText } from './changes.ts'
import type { ClusterStatus } from './status.ts'
import { type Rates, statusText } from './text.ts'

export interface Seen {
  readonly atMs: number
  readonly change: Change
}

export interface Frame {
  readonly status: ClusterStatus
  readonly rates: Rates
  /** Oldest event first. */
  readonly history: readonly Seen[]
  /** Text of the last line. Default: how to end the program. */
  readonly note: string | undefined
  readonly width: number
  readonly height: number
  readonly colours: boolean
}

/** Approximate width of a partition's name, in characters. */
const NAME_WIDTH = 14
const FOOTER = 'q or Ctrl-C ends this'
const FEWEST_EVENTS = 3
const MOST_EVENTS = 12

/** Returns at most `height` lines with at most `width` characters each, not counting colour codes. */
export function frameLines(frame: Frame): string[] {
  const { status, rates, history, height } = frame
  const nameCount = Math.max(1, Math.floor((frame.width - 45) / NAME_WIDTH))
  const textLines = (topicCount: number) => statusText(status, { rates, topicCount, nameCount }).trimEnd().split('\n')
  const least = textLines(0).length
  const heading = history.length === 0 ? 0 : 2
  const wantedEvents = Math.min(history.length, MOST_EVENTS)
  const forTopics = Math.max(0, height - 2 - least - heading - wantedEvents)
  const topicCount = Math.max(0, Math.min(status.topics.length, forTopics + 1))
  const lines = textLines(topicCount)
  const linesForEvents = Math.max(height - 2 - lines.length - heading, Math.min(FEWEST_EVENTS, wantedEvents))
  const events = history
    .slice(-Math.min(wantedEvents, linesForEvents))
    .map(({ atMs, change }) => `${timeText(atMs)}  ${changeText(change)}`)
  const top = Math.max(0, height - 2 - heading - events.length)
  const body = [...lines.slice(0, top), ...(events.length === 0 ? [] : ['', 'LATELY']), ...events]
  const all = [...body, ...Array.from({ length: Math.max(0, height - 1 - body.length) }, () => ''), frame.note ?? FOOTER]
  return all.slice(-height).map(line => painted(visible(line).slice(0, frame.width), frame.colours))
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

/** Colours for lines that match a pattern. */
const PAINTS: readonly (readonly [RegExp, number])[] = [
  [/^(NODE|TOPIC|LATELY)\b/, BOLD],
  [/^(Without a leader|Without a majority|Below min|no broker answers)/, RED],
  [/^ *\d+ .* (down|silent) /, RED],
  [/(is down|does not answer|no leader)/, RED],
  [/^(Not all replicas|Quorum: no answer|New topics get|Kept on one|Node \d+ came back|The disk of|The certificate of)/, YELLOW],
  [/^\d\d:.* (is out of sync|leads)/, YELLOW],
  [/^\d\d:.* (in sync again|is up)/, GREEN],
  [/^All replicas are in sync/, GREEN],
  [/^q or Ctrl-C/, DIM],
]

function painted(line: string, colours: boolean): string {
  const paint = colours ? PAINTS.find(([pattern]) => pattern.test(line))?.[1] : undefined
  return paint === undefined ? line : `\x1b[${paint}m${line}\x1b[0m`
}
