// The story of a state that differs from its reference: the faults, and the writes that led to the difference.

import { counted } from '../../../util/words.ts'
import { comparedRows } from '../state/difference-text.ts'
import { aliasesOf, kindOfPlace, placeName } from '../state/places.ts'
import type { Finding } from '../state/rules.ts'
import type { StateWrite } from '../state/state.ts'
import { adviceOf, REMEDIES } from './advice.ts'
import { CAUSES } from './causes.ts'
import { type Clause, effectText, happeningText } from './clauses.ts'
import { clientNameOf } from './clients.ts'
import { eventsOf, type LogEvent } from './events.ts'
import { BORDER, EventIndex, hasFailed, lifeOf } from './life.ts'
import { STATE_CAUSES } from './state-causes.ts'
import { namingOf, type RecordStory } from './story.ts'

export interface Differing {
  /** Those that decide the outcome come first. */
  readonly findings: readonly Finding[]
  /** Tells of those, as a clause. */
  readonly text: string
  /** The inputs that those belong to, as far as they are known. */
  readonly ids: readonly string[]
  readonly writes: readonly StateWrite[]
}

const MOST_CLAUSES = 8

/** @param told  the story of the harmed inputs, if their ids are known. A cause of a loss in it is more exact than those here */
export function stateStoryOf(events: readonly LogEvent[], differing: Differing, told: RecordStory | undefined): RecordStory {
  const [story, first] = [explained(events, differing, told), differing.findings[0]!]
  const isOnlyResult =
    first.ids.length === 0 && differing.writes.every(({ changes }) => Object.keys(changes).every(place => place === first.place))
  const isOfInput = first.evidence === 'repeated' && first.ids.length * first.changed.length > 0
  const reason = isOfInput
    ? 'that field only tells of attempts'
    : first.evidence === 'missing' && !isOnlyResult && 'that write does not matter'
  if (!reason || story.advice === undefined) return story
  return { ...story, advice: { ...story.advice, text: `${story.advice.text}. If ${reason}, add --ignore ${ignoring(first)}` } }
}

function explained(events: readonly LogEvent[], { findings, writes }: Differing, told: RecordStory | undefined): RecordStory {
  const [facts, first] = [new EventIndex(events), findings[0]!]
  const { place, evidence, isStale, expected } = first
  const story = { ...(told ?? faultStoryOf(facts, first, writes)), rows: comparedRows(findings) }
  const name = isStale ? 'stale-overwrite' : evidence === 'missing' ? 'write-missing' : evidence === 'repeated' ? 'sum-repeated' : undefined
  const { cause: _, advice: __, ...plain } = story
  if (name === undefined) return { ...plain, harm: 'differs', advice: { text: `if that is intended, add --ignore ${ignoring(first)}` } }
  // A second attempt may have taken a part of the work for the whole. Then a retry alone would not help.
  const isExact = story.cause !== undefined && story.cause.name !== 'failed-statement-skipped'
  if (isExact && (evidence === 'missing' || expected === null)) return story
  const retry = 'request-repeated'
  if (name === 'sum-repeated' && kindOfPlace(place) === 'check' && CAUSES[retry].holds(lifeOf(facts, story.record ?? { id: '' }, [])))
    return { ...plain, cause: { name: retry, text: CAUSES[retry].text }, advice: adviceOf(REMEDIES[retry], undefined) }
  const client = facts.of('write').at(-1)?.client
  const inTopic = { 'sum-repeated': REMEDIES['work-repeated'], 'write-missing': REMEDIES['failed-write-ignored'] }[name as string]
  const advice = adviceOf((kindOfPlace(place) === 'topic' && inTopic) || STATE_CAUSES[name].remedy, client && clientNameOf(client, facts))
  return { ...plain, ...(evidence === 'none' && { harm: 'differs' }), cause: { name, text: STATE_CAUSES[name].text }, advice }
}

/** Gives a write without an id, such as that of a sum, the ids of its transaction. Then the story of its input tells of it. */
export function withIdsOfTransactions(events: readonly LogEvent[]): LogEvent[] {
  const current = new Map<unknown, string>()
  const transactions = Map.groupBy(eventsOf(events, 'statement'), ({ connection, sql, atMs }) => {
    if (BORDER.test(sql)) current.set(connection, /^\s*(begin|start)/i.test(sql) ? `${connection} ${atMs}` : '')
    return current.get(connection) ?? ''
  })
  transactions.delete('')
  const named = new Map<LogEvent, LogEvent>()
  for (const statements of transactions.values()) {
    const ids = [...new Set(statements.flatMap(each => each.ids ?? []))]
    for (const each of statements) if (each.subject !== undefined && each.ids?.length === 0) named.set(each, { ...each, ids })
  }
  return events.map(event => named.get(event) ?? event)
}

const ignoring = ({ place, changed }: Finding): string => [aliasesOf(place)[0], ...changed.slice(0, 1)].join('.')

/** For a sum, which does not show whose write is missing or repeated. */
function faultStoryOf(facts: EventIndex, { place, miscounts }: Finding, writes: readonly StateWrite[]): RecordStory {
  const changing = new Set(writes.flatMap(({ subject, changes }) => (changes[place] ? subject : [])))
  const hits = facts.of('statement', 'call').filter(each => changing.has(each.subject!) && (hasFailed(each) || each.isAnswerLost))
  const name = namingOf(facts.all)
  const happened: Clause[] = [
    ...facts.of('fault', 'end', 'stop', 'pause').map(event => ({ atMs: event.atMs, type: event.type, text: happeningText(event, name)! })),
    ...hits.slice(0, 2).map(effect => ({ atMs: effect.atMs, type: effect.type, process: effect.process, text: effectText(effect, name) })),
  ]
  const counts = miscounts.map(({ subjects, excess }): Clause => {
    const text = `the experiment ended, and ${subjects.join(' and ')} had changed ${counted(Math.abs(excess), 'row')} ${excess < 0 ? 'fewer' : 'more'} than without faults`
    return { atMs: facts.all.at(-1)!.atMs, type: 'statement', text }
  })
  const clauses = [...happened.sort((a, b) => a.atMs - b.atMs).slice(0, MOST_CLAUSES), ...counts]
  const text = clauses.map(({ atMs, text }) => `At ${(atMs / 1000).toFixed(1)} s ${text}.`).join(' ')
  return { harm: 'differs', subject: placeName(place), clauses, text, output: [] }
}
