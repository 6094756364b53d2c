// Finds out which outputs of a program belong to which input. A test does not say so, but its runs show it: some field of the inputs is
// different in each, and comes again in a field of the outputs.

import type { EventOf, LogEvent, Place } from '../../chaos/story/events.ts'
import { EventIndex } from '../../chaos/story/life.ts'
import type { RunLog } from '../run/run-log.ts'
import { fieldsOfEffect, nameOfField, shapeOf, valuesOf } from './fields.ts'

/** An id differs in at least this part of the inputs. A test may send some twice. */
const DISTINCT = 0.45
/** At least this part of the outputs of one shape hold the id of an input. */
const MATCHING = 0.8

export interface Input {
  readonly fields: readonly string[]
  /** The time at which it was written, or its call began. */
  readonly atMs: number
  readonly place?: Place & { readonly offset: number }
  readonly call?: EventOf<'call'>
}

/** A record, a call or a statement of a program, whether or not it has succeeded. */
export interface Output {
  readonly fields: readonly string[]
  readonly event: EventOf<'write' | 'call' | 'statement'>
}

/** One program in one run. */
export interface Work {
  readonly log: RunLog
  /** Its own events, its incoming calls, and the faults. */
  readonly events: readonly LogEvent[]
  readonly facts: EventIndex
  /** By topic, or by the shape of the call. */
  readonly inputs: ReadonlyMap<string, readonly Input[]>
  /** By topic, or by the shape of the call or statement. */
  readonly outputs: ReadonlyMap<string, readonly Output[]>
}

export interface Flow {
  /** The key in `Work.inputs`. */
  readonly source: string
  readonly idField: string
  /** The field that holds the id, by the key in `Work.outputs`. */
  readonly links: ReadonlyMap<string, string>
  /** Set if the program makes these records itself. */
  readonly ownTopic?: string
}

/** The source of records that stem from no input: the program makes them itself. No topic has such a name. */
const ownRecordsOf = (topic: string): string => `own ${topic}`

/** @param hosts  the copies of the program */
export function workOf(log: RunLog, hosts: readonly string[]): Work {
  const isIncoming = (event: LogEvent): event is EventOf<'call'> => event.type === 'call' && hosts.includes(event.server)
  const events = log.events.filter(event => !('process' in event) || hosts.includes(event.process) || isIncoming(event))
  const facts = new EventIndex(events, { endsProcesses: false })
  const inputs = new Map<string, Input[]>()
  const outputs = new Map<string, Output[]>()
  const add = <T>(map: Map<string, T[]>, key: string, item: T) => map.get(key)?.push(item) ?? map.set(key, [item])
  const writtenAt = new Map<string, number>()
  for (const write of log.events)
    if (write.type === 'write' && write.offset !== undefined)
      for (const index of write.records.keys()) writtenAt.set(`${write.topic} ${write.partition} ${write.offset + index}`, write.atMs)
  for (const topic of new Set(facts.of('position', 'delivery').map(each => each.topic)))
    for (const { partition, offset, fields } of log.stored.get(topic) ?? [])
      add(inputs, topic, { fields, place: { topic, partition, offset }, atMs: writtenAt.get(`${topic} ${partition} ${offset}`) ?? 0 })
  for (const event of facts.of('write', 'call', 'statement')) {
    if (event.type === 'write') for (const { ids: fields } of event.records) add(outputs, event.topic, { fields, event })
    else if (!isIncoming(event)) add(outputs, shapeOf(event), { fields: fieldsOfEffect(event), event })
    else if (event.method !== 'GET') add(inputs, shapeOf(event), { fields: fieldsOfEffect(event), call: event, atMs: event.sinceMs })
  }
  for (const [topic, written] of outputs) {
    const firsts = new Map(written.toReversed().map(({ fields, event }) => [fields.join(), { fields, atMs: event.atMs }]))
    if (written[0]!.event.type === 'write') inputs.set(ownRecordsOf(topic), [...firsts.values()].reverse())
  }
  for (const list of inputs.values()) list.sort((a, b) => a.atMs - b.atMs)
  return { log, events, facts, inputs, outputs }
}

/** @param works  the same program in several runs */
export function flowsOf(works: readonly Work[]): Flow[] {
  const idFields = (source: string) => idFieldsOf(works[0]!.inputs.get(source) ?? [])
  const shapes = new Set(works.flatMap(({ outputs }) => [...outputs.keys()]))
  const own = [...shapes].map(ownRecordsOf)
  const sources = new Set(works.flatMap(({ inputs }) => [...inputs.keys()].filter(source => !own.includes(source))))
  const linked = [...sources].flatMap(source => {
    const flows = idFields(source).map(idField => ({ source, idField, links: linksOf(works, source, idField) }))
    return flows.sort((a, b) => b.links.size - a.links.size).slice(0, 1)
  })
  const unlinked = [...shapes].flatMap(topic => {
    const [idField] = linked.some(({ links }) => links.has(topic)) ? [] : idFields(ownRecordsOf(topic))
    return idField === undefined ? [] : [{ source: ownRecordsOf(topic), idField, links: new Map([[topic, idField]]), ownTopic: topic }]
  })
  return [...linked, ...unlinked]
}

/** The likeliest first. */
function idFieldsOf(inputs: readonly Input[]): string[] {
  const distinct = (name: string) => new Set(inputs.flatMap(({ fields }) => valuesOf(fields, name).slice(0, 1))).size
  const names = [...new Set(inputs.flatMap(({ fields }) => fields.map(nameOfField)))].map(name => ({ name, count: distinct(name) }))
  const least = Math.max(DISTINCT * inputs.length, MATCHING * Math.max(...names.map(({ count }) => count)))
  return names
    .filter(({ count }) => count >= least)
    .sort((a, b) => Number(isNamedAsId(b.name)) - Number(isNamedAsId(a.name)) || b.count - a.count)
    .map(({ name }) => name)
}

const isNamedAsId = (name: string): boolean => /[._-]id$|Id$|ID$/.test(name)

function linksOf(works: readonly Work[], source: string, idField: string): Map<string, string> {
  const runs = works.map(work => {
    const inputs = work.inputs.get(source) ?? []
    return { work, byId: new Map(inputs.toReversed().flatMap(input => valuesOf(input.fields, idField).map(id => [id, input] as const))) }
  })
  const shapes = new Set(works.flatMap(({ outputs }) => [...outputs.keys()].filter(shape => shape !== source)))
  return new Map(
    [...shapes].flatMap(shape => {
      const all = runs.flatMap(run => (run.work.outputs.get(shape) ?? []).map(output => ({ ...run, ...output })))
      const names = new Set(all.flatMap(({ fields }) => fields.map(nameOfField)).filter(name => !name.startsWith('answer')))
      const fitting = [...names].flatMap(name => {
        const pairs = all.flatMap(output => {
          const id = valuesOf(output.fields, name)[0] ?? ''
          const input = output.byId.get(id)
          return input === undefined || input.atMs > output.event.atMs ? [] : [{ ...output, id, input }]
        })
        // A constant may equal the id of one input.
        const differs = new Set(pairs.map(({ id }) => id)).size >= Math.min(3, Math.max(...runs.map(({ byId }) => byId.size)))
        return (differs || name === idField) && pairs.length >= MATCHING * all.length ? [{ name, pairs }] : []
      })
      const scored = fitting.map(({ name, pairs }) => {
        const held = fitting.length === 1 ? [] : pairs.filter(({ work, event, input }) => holds(work, event, input))
        return { name, score: held.length + (name === idField || isNamedAsId(name) ? 0.5 : 0) }
      })
      const [best] = scored.sort((a, b) => b.score - a.score)
      return best === undefined ? [] : [[shape, best.name] as const]
    }),
  )
}

/** Whether the process of an output had got the input. A counter of the program looks like an id until its process starts again. */
function holds({ facts }: Work, output: Output['event'], { call, place }: Input): boolean {
  if (place === undefined) return call?.server === output.process
  return facts
    .of('delivery')
    .some(
      each =>
        each.firstOffset <= place.offset &&
        place.offset <= each.lastOffset &&
        each.partition === place.partition &&
        each.atMs <= output.atMs &&
        facts.isSameProcess(each, output),
    )
}
