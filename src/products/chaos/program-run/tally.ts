// Counts the outputs of each input, and compares them with those that its line of the sample gave without faults.
import { CHECKED, countText, namesErrors, type Place } from '../state/places.ts'
import type { Findings } from './result.ts'
import type { Input, Output, Position } from './subject.ts'

/** An input that Kafka has acknowledged, or that the program has accepted. */
export interface Sent extends Input {
  /** The time at which its write began. */
  readonly sentMs: number
  readonly isAborted: boolean
  /** Undefined if it is aborted. */
  readonly slot?: Slot
  /** For an entity with several events, the newest that is written. */
  lastPlace?: Position | undefined
}

/** Names an input in all experiments: by the index of its partition in `Profile.lanes`, and the number of inputs before it there. */
export interface Slot {
  readonly lane: number
  readonly position: number
}

/** The numbers of outputs that one line of the sample gives. */
export interface Expectation {
  /** In all topics together. 0: the program filters the line out. */
  readonly total: number
  /** Only the topics that have got an output. `least` is 0 if the program chooses among topics. */
  readonly byTopic: ReadonlyMap<string, { readonly least: number; readonly usual: number }>
}

/** By `kindOf`. */
export type Expectations = ReadonlyMap<string, Expectation>

export interface Tally {
  /** Each partition in its order. */
  readonly inputs: readonly Sent[]
  readonly outputs: readonly Output[]
  /** The outputs by the id of their input. */
  readonly byId: ReadonlyMap<string, readonly Output[]>
  placeOf(name: string): Place
}

export function tallyOf(inputs: readonly Sent[], outputs: readonly Output[], placeOf: Tally['placeOf']): Tally {
  return { inputs, outputs, placeOf, byId: Map.groupBy(outputs, ({ id }) => id) }
}

/** Adds an input before those of its partition with higher offsets. After a retry, writes can be acknowledged out of order. */
export function insertInOrder(inputs: Sent[], input: Sent): void {
  let at = inputs.length
  for (let i = at - 1; i >= 0 && input.place !== undefined; i--) {
    if (partitionOf(inputs[i]!) !== partitionOf(input)) continue
    if (inputs[i]!.place!.offset < input.place.offset) break
    at = i
  }
  inputs.splice(at, 0, input)
}

/** Names the partition of an input or output. All that have none, from `--feed` or `--check`, count as one. */
export function partitionOf({ place }: { readonly place?: { readonly topic: string; readonly partition: number } | undefined }): string {
  return place === undefined ? '' : `${place.topic}-${place.partition}`
}

/** The same line may give other outputs in another topic. */
export function kindOf({ line, place }: { readonly line: number; readonly place?: { readonly topic: string } | undefined }): string {
  return `${line} ${place?.topic ?? ''}`
}

/** A line of which some inputs have an output is expected to give one always. */
export function learnExpectations(inputs: readonly Sent[], { byId }: Tally): Expectations {
  const expectations = new Map<string, Expectation>()
  for (const [kind, ofKind] of Map.groupBy(inputs, kindOf)) {
    const handled = ofKind.map(({ id }) => byId.get(id) ?? []).filter(outputs => outputs.length > 0)
    const counts = handled.map(countsByTopic)
    const topics = new Set(counts.flatMap(each => [...each.keys()]))
    const byTopic = [...topics].map(topic => {
      const all = counts.map(each => each.get(topic) ?? 0)
      return [topic, { least: Math.min(...all), usual: Math.min(...all.filter(count => count > 0)) }] as const
    })
    expectations.set(kind, {
      total: handled.length === 0 ? 0 : Math.min(...handled.map(({ length }) => length)),
      byTopic: new Map(byTopic),
    })
  }
  return expectations
}

/** The places that some line of the sample always reaches. */
export function steadyPlacesOf(expectations: Expectations | undefined): string[] {
  return [...(expectations?.values() ?? [])].flatMap(({ byTopic }) =>
    [...byTopic].flatMap(([place, { least }]) => (least > 0 ? place : [])),
  )
}

/** Such as "1 row in stock_moves, and 0 rows in audit", for an input that has only some of its outputs. */
export function partsText(input: Sent, { byId }: Tally, expectations: Expectations): string {
  const counts = countsByTopic(byId.get(input.id) ?? [])
  const parts = [...expectations.get(kindOf(input))!.byTopic].map(([place, { least }]) => {
    const count = counts.get(place) ?? 0
    return { count, text: `${countText(count, place)}${count > 0 && count < least ? ` in place of ${least}` : ''}` }
  })
  return parts
    .sort((a, b) => b.count - a.count)
    .map(({ text }) => text)
    .join(', and ')
}

/** A dead letter counts as handled. */
export function isHandled(input: Sent, tally: Tally, expectations: Expectations): boolean {
  return hasUsualOutputs(input, tally, expectations) || isDeadLetter(input, tally, expectations)
}

/** True if the input has a dead letter in place of its usual outputs. */
export function isDeadLetter(input: Sent, tally: Tally, expectations: Expectations | undefined): boolean {
  return (
    expectations !== undefined &&
    deadLetterPlaceOf(input, tally, expectations) !== undefined &&
    !hasUsualOutputs(input, tally, expectations)
  )
}

/**
 * The place of an output that the input's line does not usually have. That is one for dead letters, or one in which other lines end,
 * such as a topic of rejected orders. A table needs such a name for that.
 */
export function deadLetterPlaceOf(input: Sent, tally: Tally, expectations: Expectations): string | undefined {
  const usual = expectations.get(kindOf(input))?.byTopic
  const unusual = (tally.byId.get(input.id) ?? []).map(placeNameOf).filter(name => usual?.has(name) === false)
  return unusual.find(name => {
    const { role, kind } = tally.placeOf(name)
    const mayEndInputs = kind === 'table' ? namesErrors(name) : kind !== 'call'
    return role === 'dead-letters' || (role === 'result' && mayEndInputs && !hasUsualOutputs(input, tally, expectations))
  })
}

export function hasUsualOutputs(input: Sent, { byId }: Tally, expectations: Expectations): boolean {
  const expected = expectations.get(kindOf(input))
  if (expected === undefined) return true
  const counts = countsByTopic(byId.get(input.id) ?? [])
  const total = [...expected.byTopic.keys()].reduce((sum, topic) => sum + (counts.get(topic) ?? 0), 0)
  return total >= expected.total && [...expected.byTopic].every(([topic, { least }]) => (counts.get(topic) ?? 0) >= least)
}

export function hasOutputIn(place: string, { id }: Sent, { byId }: Tally): boolean {
  return byId.get(id)?.some(output => placeNameOf(output) === place) ?? false
}

/** @param judged  inputs that are not aborted */
export function findingsOf(
  judged: readonly Sent[],
  tally: Tally,
  o: { readonly expectations: Expectations; readonly ordered: boolean },
): Findings {
  const outputsOf = ({ id }: Sent) => tally.byId.get(id) ?? []
  const isTwice = (input: Sent) =>
    [...countsByTopic(outputsOf(input))].some(
      ([topic, count]) => count > (o.expectations.get(kindOf(input))?.byTopic.get(topic)?.usual ?? 1),
    )
  const ids = (inputs: readonly Sent[]) => inputs.map(({ id }) => id)
  const deadLetters = judged.flatMap(input => deadLetterPlaceOf(input, tally, o.expectations) ?? [])
  return {
    inputs: judged.length,
    outputs: judged.reduce((sum, input) => sum + outputsOf(input).length, 0),
    outputsByTopic: Object.fromEntries(countsByTopic(judged.flatMap(outputsOf))),
    deadLetters: Object.fromEntries([...Map.groupBy(deadLetters, String)].map(([place, { length }]) => [place, length])),
    missing: ids(judged.filter(input => !isHandled(input, tally, o.expectations))),
    twice: ids(judged.filter(isTwice)),
    aborted: ids(tally.inputs.filter(input => input.isAborted && outputsOf(input).length > 0)),
    outOfOrder: o.ordered ? [...overtaken(judged, tally).keys()] : [],
  }
}

/**
 * Finds the inputs whose first output stands behind that of a later input of their partition.
 * @returns the id of that later input, by the id of each
 */
export function overtaken(judged: readonly Sent[], tally: Tally): Map<string, string> {
  const found = new Map<string, string>()
  for (const sequence of sequencesOf(judged, tally)) {
    let newest = sequence[0]!
    for (const each of sequence) {
      if (each.rank < newest.rank) found.set(each.id, newest.id)
      else newest = each
    }
  }
  return found
}

/** False if no two inputs of a partition have outputs whose order could be wrong. */
export function hasOrder(judged: readonly Sent[], tally: Tally): boolean {
  return sequencesOf(judged, tally).some(({ length }) => length > 1)
}

/**
 * For each pair of an input and an output partition, the inputs in the order of their first outputs, each with its rank in the input.
 * Outputs in different partitions have no order, so an input with outputs in several partitions of a topic is left out.
 */
function sequencesOf(judged: readonly Sent[], { outputs, byId }: Tally): { readonly id: string; readonly rank: number }[][] {
  const ranked = new Map(judged.map((input, rank) => [input.id, { input, rank }]))
  const firsts = outputs
    .filter(({ store }) => store === undefined)
    .flatMap(output => {
      const own = ranked.get(output.id)
      const inTopic = byId.get(output.id)!.filter(each => placeNameOf(each) === placeNameOf(output))
      if (own === undefined || inTopic[0] !== output || inTopic.some(each => partitionOf(each) !== partitionOf(output))) return []
      return [{ id: output.id, rank: own.rank, way: `${partitionOf(own.input)} ${partitionOf(output)}` }]
    })
  return [...Map.groupBy(firsts, ({ way }) => way).values()]
}

export const placeNameOf = ({ place, store }: Output): string => place?.topic ?? store ?? CHECKED

/** The outputs of `--check` count under `CHECKED`. */
export function countsByTopic(outputs: readonly Output[]): Map<string, number> {
  return new Map([...Map.groupBy(outputs, placeNameOf)].map(([topic, { length }]) => [topic, length]))
}
