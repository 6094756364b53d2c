// Finds the first record that a failed run has lost or doubled. The run without faults shows how many outputs each input should have.

import type { EventOf, LogEvent } from '../../chaos/story/events.ts'
import { EventIndex, type HarmedRecord, type HarmKind, lifeOf, skippingStart } from '../../chaos/story/life.ts'
import { drawnStory, type RecordStory, storyOf } from '../../chaos/story/story.ts'
import type { DrawnStory } from '../../operations/drawing/timeline.ts'
import type { RunResult } from '../run/run.ts'
import { fieldsOfEffect, shapeOf, valuesOf } from './fields.ts'
import { type Flow, flowsOf, type Work, workOf } from './flows.ts'
import { handoverOf } from './handover.ts'

/** A record without an output may still be on its way, unless the run went on for this long. */
const OVERDUE_MS = 5000
/** Doubles are often allowed, so a loss is more likely the reason why the test fails. */
const KINDS: readonly HarmKind[] = ['lost', 'twice', 'reordered', 'stuck']

export interface Runs {
  /** Both were played with a log. Without a run that has passed, `calm` is undefined. */
  readonly failed: RunResult
  readonly calm: RunResult | undefined
  /** The message of the failure. */
  readonly message: string
}

/** Undefined if the run shows no harm. */
export function harmOf({ failed, calm, message }: Runs): DrawnStory | undefined {
  const programs = failed.profile.programs.map(({ hosts }) => {
    const [work, usual] = [workOf(failed.log!, hosts), calm && workOf(calm.log!, hosts)]
    return { work, usual, flows: flowsOf(usual ? [usual, work] : [work]) }
  })
  const named = new Set(message.split(/[^\w-]+/))
  const endMs = failed.profile.durationMs
  const stories = programs.flatMap(({ flows, ...runs }) => flows.flatMap(flow => storiesOf({ ...runs, flow, named, endMs })))
  const rank = ({ harm, cause }: RecordStory) => 2 * KINDS.indexOf(harm as HarmKind) + (cause === undefined ? 1 : 0)
  const [first] = stories.sort((a, b) => rank(a) - rank(b) || (a.clauses[0]?.atMs ?? 0) - (b.clauses[0]?.atMs ?? 0))
  if (first !== undefined) return drawnStory(first)
  const isSeen = ({ links, ownTopic }: Flow) => links.size > 0 && ownTopic === undefined
  return programs.map(({ work, flows }) => handoverOf(work.facts, { mayHaveLost: !flows.some(isSeen) })).find(story => story !== undefined)
}

interface Case {
  readonly work: Work
  readonly usual: Work | undefined
  readonly flow: Flow
  /** The words in the message of the failure. */
  readonly named: ReadonlySet<string>
  readonly endMs: number
}

function storiesOf(harmed: Case): RecordStory[] {
  const { work, usual, flow, named, endMs } = harmed
  const events = withIds(work, flow)
  const facts = new EventIndex(events, { endsProcesses: false })
  const records = recordsOf(work, flow)
  const tallies = [...flow.links.keys()].flatMap(shape => {
    const found = idsIn(work, flow, shape)
    const outputs = [work, usual].some(each => each?.outputs.get(shape)?.[0]?.event.type === 'write') ? [shape] : []
    const expected = expectedIn(usual ?? work, flow, shape, { hasPassed: usual !== undefined })
    return found === undefined ? [] : [{ shape, outputs, expected, counts: countsOf(found) }]
  })
  // Such as a dead letter.
  const hasOtherOutput = (id: string) => tallies.some(({ counts, expected }) => counts.has(id) && expected(id) === 0)
  return tallies.flatMap(({ shape, outputs, expected, counts }) => {
    const kindOf = (record: HarmedRecord): HarmKind | undefined => {
      const [count, wanted] = [counts.get(record.id) ?? 0, expected(record.id)]
      if (wanted === undefined || count === wanted || hasOtherOutput(record.id)) return undefined
      if (count > wanted) return 'twice'
      const life = lifeOf(facts, record, outputs)
      if (life.commit !== undefined || life.accepted !== undefined || skippingStart(life) !== undefined) return 'lost'
      const isInDatabase = life.effects.some(effect => effect.type === 'statement' && facts.isLasting(effect))
      if (life.requests.length > 0) return isInDatabase && record.writtenAtMs! + OVERDUE_MS < endMs ? 'lost' : undefined
      // A program with inputs may make the record anew, with other values, when it gets its input again.
      const isSource = facts.of('delivery', 'call').length === 0
      if (flow.ownTopic !== undefined) return isSource && life.writes.every(({ atMs }) => atMs + OVERDUE_MS < endMs) ? 'lost' : undefined
      return record.place !== undefined && record.writtenAtMs! + OVERDUE_MS < endMs ? 'stuck' : undefined
    }
    const judged = records.map(record => ({ record, kind: kindOf(record) }))
    const overtaken =
      outputs.length > 0 && usual !== undefined && overtakenIn(usual, flow, shape).length === 0 ? overtakenIn(work, flow, shape) : []
    return KINDS.flatMap(kind => {
      const all = kind === 'reordered' ? overtaken : judged.flatMap(each => (each.kind === kind ? [each.record] : []))
      const inMessage = all.filter(({ id }) => named.has(id))
      if (all.length === 0) return []
      const story = storyOf(facts, { kind, outputs, records: inMessage.length > 0 ? inMessage : all }, process => process)
      const isOverdue = (story.clauses.at(-1)?.atMs ?? 0) + OVERDUE_MS < endMs
      return story.cause !== undefined || (usual !== undefined && (kind !== 'lost' || isOverdue)) ? [story] : []
    })
  })
}

/** The first input with each id. */
function recordsOf({ inputs }: Work, { source, idField, ownTopic }: Flow): HarmedRecord[] {
  const records = new Map<string, HarmedRecord>()
  for (const { fields, place, atMs } of inputs.get(source) ?? [])
    for (const id of valuesOf(fields, idField)) if (!records.has(id)) records.set(id, { id, place, writtenAtMs: atMs, ownTopic })
  return [...records.values()]
}

/** The events of the program, with the ids of the inputs in place of all fields. */
function withIds({ events }: Work, { source, idField, links }: Flow): LogEvent[] {
  const idsOf = (fields: readonly string[], name: string | undefined) => (name === undefined ? [] : valuesOf(fields, name))
  return events.map(event => {
    if (event.type === 'write')
      return { ...event, records: event.records.map(record => ({ ...record, ids: idsOf(record.ids, links.get(event.topic)) })) }
    if (event.type !== 'call' && event.type !== 'statement') return event
    const isInput = shapeOf(event) === source
    return { ...event, isInput, ids: idsOf(fieldsOfEffect(event), isInput ? idField : links.get(shapeOf(event))) }
  })
}

/** The id of each output that has taken effect. Undefined if the outputs of this shape change nothing, or are not known. */
function idsIn({ log, outputs, facts }: Work, { links }: Flow, shape: string): string[] | undefined {
  const hasEffect = (event: EventOf<'write' | 'call' | 'statement'>) =>
    event.type === 'statement' ? facts.isLasting(event) : event.type === 'call' && event.method !== 'GET' && (event.status ?? 500) < 300
  const own = outputs.get(shape) ?? []
  const done = log.stored.get(shape) ?? (own[0]?.event.type === 'write' ? undefined : own.filter(({ event }) => hasEffect(event)))
  return done?.flatMap(({ fields }) => valuesOf(fields, links.get(shape)!))
}

function countsOf(items: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1)
  return counts
}

/** Returns the number of outputs that an input should have; undefined if that is not known, as for a filter with random ids. */
function expectedIn(
  usual: Work,
  flow: Flow,
  shape: string,
  { hasPassed }: { readonly hasPassed: boolean },
): (id: string) => number | undefined {
  const counts = countsOf(idsIn(usual, flow, shape) ?? [])
  const byId = new Map(recordsOf(usual, flow).map(({ id }) => [id, counts.get(id) ?? 0]))
  const numbers = new Set(byId.values())
  if (!hasPassed) return () => (counts.size === 0 ? undefined : Math.min(...counts.values()))
  return id => (numbers.size === 1 ? [...numbers][0] : byId.get(id))
}

/** The inputs whose first output stands behind that of a later input of their partition. Calls have no order. */
function overtakenIn(work: Work, flow: Flow, topic: string): HarmedRecord[] {
  const records = new Map(recordsOf(work, flow).map((record, index) => [record.id, { record, index: record.place?.offset ?? index }]))
  const latest = new Map<string, { readonly record: HarmedRecord; readonly index: number }>()
  return (work.log.stored.get(topic) ?? []).flatMap(({ partition, fields }) => {
    const own = records.get(valuesOf(fields, flow.links.get(topic)!)[0] ?? '')
    if (own === undefined || (own.record.place ?? flow.ownTopic) === undefined) return []
    records.delete(own.record.id)
    const way = `${own.record.place?.partition} ${partition}`
    const later = latest.get(way)
    if (later !== undefined && later.index > own.index) return [{ ...own.record, overtakenBy: later.record.id }]
    latest.set(way, own)
    return []
  })
}
