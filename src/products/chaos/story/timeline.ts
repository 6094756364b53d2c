// Turns a request log into the drawing of its processes over time, for the page of a run.

import { counted } from '../../../util/words.ts'
import type { DrawnStory, Lane, Mark, Timeline } from '../../operations/drawing/timeline.ts'
import { effectText, happeningText } from './clauses.ts'
import { type Attempt, type LogEvent, NO_ANSWER, OK } from './events.ts'
import { EventIndex, hasFailed } from './life.ts'
import { isTrouble, outputLine } from './output.ts'
import { capitalized } from './story.ts'

/** A page stays small: a longer run keeps the marks that are nearest to its story. */
const MAX_MARKS = 1500
const ALWAYS_KEPT: readonly Mark['kind'][] = ['fault', 'process']

export function timelineOf(events: readonly LogEvent[], story?: Pick<DrawnStory, 'clauses'>, endMs = events.at(-1)?.atMs ?? 0): Timeline {
  const facts = new EventIndex(events, { endsProcesses: false })
  const clauses = story?.clauses ?? []
  const all = facts.all.flatMap((event): Mark[] => {
    const mark = markOf(event)
    if (mark === undefined) return []
    const lane = 'process' in event ? event.process : undefined
    return [{ ...mark, atMs: Math.round(event.atMs), ...(lane !== undefined && { lane }) }]
  })
  const [fromMs, untilMs] = [clauses[0]?.atMs ?? facts.of('fault', 'end', 'stop', 'pause')[0]?.atMs ?? 0, clauses.at(-1)?.atMs]
  const distance = ({ kind, atMs }: Mark) => (ALWAYS_KEPT.includes(kind) ? -1 : Math.max(0, fromMs - atMs, atMs - (untilMs ?? fromMs)))
  const kept = new Set(all.toSorted((a, b) => distance(a) - distance(b)).slice(0, MAX_MARKS))
  return { endMs, lanes: lanesOf(facts, endMs), marks: all.filter(mark => kept.has(mark)), omittedMarks: all.length - kept.size }
}

function lanesOf(facts: EventIndex, endMs: number): Lane[] {
  const names = new Set(facts.all.flatMap(event => ('process' in event && markOf(event) !== undefined ? [event.process] : [])))
  return [...names].sort().map(name => {
    const changes = facts.of('start', 'end', 'pause', 'resume').filter(({ process }) => process === name)
    const spans = changes.flatMap(({ type, atMs }, index) => {
      const state = type === 'pause' ? 'paused' : 'running'
      return type === 'end' ? [] : [{ state, fromMs: Math.round(atMs), untilMs: Math.round(changes[index + 1]?.atMs ?? endMs) } as const]
    })
    return { name, spans }
  })
}

function markOf(event: LogEvent): Pick<Mark, 'kind' | 'text' | 'isTrouble'> | undefined {
  const mark = (kind: Mark['kind'], text: string, isTrouble = false) => ({ kind, text, ...(isTrouble && { isTrouble }) })
  const attempt = (kind: Mark['kind'], text: string, { answer = NO_ANSWER, isDone }: Attempt) => {
    if (answer === OK) return mark(kind, text)
    return mark(kind, `${text}: ${isDone ? 'done, but ' : ''}${answer}`, true)
  }
  switch (event.type) {
    case 'delivery':
      return mark('delivery', `Gets ${offsetsText(event.firstOffset, event.lastOffset)} of ${event.topic}-${event.partition}`)
    case 'write': {
      const text = `Writes ${counted(event.records.length, 'record')} to ${event.topic}-${event.partition}`
      return event.acks === 0 ? mark('write', `${text} with acks=0`) : attempt('write', text, event)
    }
    case 'commit': {
      const { share, offset, topic, partition, transactionalId } = event
      const what = share ? `${capitalized(share.verb)}s ${offsetsText(share.firstOffset, offset - 1)}` : `Commits offset ${offset}`
      return attempt('commit', `${what} of ${topic}-${partition}${transactionalId === undefined ? '' : ' in its transaction'}`, event)
    }
    case 'transaction':
      return attempt(
        'commit',
        event.verb === 'init' ? `Takes the transactional id ${event.transactionalId}` : `${capitalized(event.verb)}s its transaction`,
        event,
      )
    case 'call':
    case 'statement':
    case 'exchange':
      return mark('work', capitalized(effectText(event, () => '').trim()), hasFailed(event) || event.isAnswerLost)
    case 'output':
      return event.text.trim() === '' ? undefined : mark('output', outputLine(event).text, isTrouble(event.text))
    case 'member':
      if (event.change === 'join' || event.change === 'leave')
        return mark('group', `${capitalized(event.change)}s the group ${event.group}`)
      return mark('group', capitalized(happeningText(event, () => '')!.trim()), event.change === 'removed')
    case 'fault':
    case 'healed':
      return mark('fault', event.text, event.type === 'fault')
    default: {
      const text = happeningText(event, () => '')
      return text === undefined ? undefined : mark('process', capitalized(text.trim()), event.type !== 'start' && event.type !== 'resume')
    }
  }
}

export function offsetsText(first: number, last: number): string {
  return first === last ? `offset ${first}` : `offsets ${first} to ${last}`
}
