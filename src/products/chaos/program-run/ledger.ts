// The inputs of one experiment, and the outputs that were read for them. flow.ts fills the ledger, and verdicts read it.

import { kindOfPlace, markName, type Place, placeOf, UNUSED } from '../state/places.ts'
import type { FinalState } from '../state/state.ts'
import type { Offsets } from './offsets.ts'
import type { Course } from './profile.ts'
import { shrunkStores } from './stores.ts'
import type { Output, RunSettings, Traffic } from './subject.ts'
import { insertInOrder, placeNameOf, type Sent, type Tally, tallyOf } from './tally.ts'

export interface LedgerOptions {
  readonly nowMs: () => number
  readonly traffic: Traffic
  readonly settings: RunSettings
  readonly offsets: Offsets
  /** Undefined without faults, where all lines of the sample are tried. */
  readonly course: Course | undefined
  /** True for a reference. */
  readonly isFaultless: boolean
}

export class Ledger {
  /** Inputs are added at once, outputs at each reading. */
  tally: Tally
  readonly seen = new Map<string, { readonly firstMs: number; lastMs: number }>()
  /** Without faults: the stores that have turned out not to show each input (stores.ts). */
  readonly leftOut = new Set<string>()
  /** The stores from which an id has vanished. */
  readonly shrunk = new Set<string>()
  /** The time at which the last reading of the outputs began. */
  readMs = 0
  /** True for a program that has only sums. An input is `seen` then when the program has passed its offset. */
  isCountedByOffsets: boolean
  readonly #o: LedgerOptions
  readonly #inputs: Sent[] = []
  readonly #places: Map<string, Place>
  /** For each dependency, the number of writes before the first input, such as those of a migration. */
  #earlierWrites: readonly number[] = []
  /** The last reading, with the stores that are left out. */
  #outputs: readonly Output[] = []

  constructor(o: LedgerOptions) {
    this.#o = o
    this.#places = new Map(o.course?.places.map(place => [place.name, place]))
    this.isCountedByOffsets = o.course?.isCountedByOffsets ?? false
    this.tally = tallyOf(this.#inputs, [], this.placeOf)
  }

  /** Call it before the first input. */
  leaveOutEarlierWrites(): void {
    this.#earlierWrites = this.#o.traffic.writes().map(({ length }) => length)
  }

  addInput(input: Sent): void {
    insertInOrder(this.#inputs, input)
  }

  /** @param read  all outputs that existed at `readMs` */
  addReading(read: readonly Output[], readMs: number): void {
    const outputs = this.#withDeadLetters(read)
    const shrunk = shrunkStores(this.#outputs, outputs)
    this.#outputs = outputs
    for (const store of shrunk) this.shrunk.add(store)
    if (this.#o.course === undefined) this.leaveOut(shrunk)
    this.#count()
    this.readMs = readMs
  }

  /** A place that was not used without faults gets its role at its first use. In the run without faults, each counts as written. */
  readonly placeOf = (name: string): Place => {
    const { course, settings, offsets, isFaultless } = this.#o
    if (!this.#places.has(name)) {
      const use = { ...UNUSED, isWritten: course === undefined, isConsumed: offsets.consumedTopics().includes(name) }
      this.#places.set(name, placeOf(name, { ...use, takesInputs: isFaultless }, settings))
    }
    return this.#places.get(name)!
  }

  get queueTopics(): string[] {
    return this.#o.offsets.consumedTopics().filter(topic => this.placeOf(topic).role === 'queue')
  }

  /** The rows as of the last reading, and the writes since the first input. */
  state(): FinalState {
    const { traffic, course } = this.#o
    const rows = traffic.state().filter(({ place }) => this.placeOf(place).isCompared)
    return {
      rows: rows.map(row => (course?.overwritten.includes(row.place) ? { ...row, ids: [] } : row)),
      writes: traffic.writes().flatMap((writes, i) => writes.slice(this.#earlierWrites[i])),
    }
  }

  /** True if an input from after this time has come out. */
  hasOutputSince(sinceMs: number): boolean {
    return this.#inputs.some(({ id, sentMs }) => sentMs > sinceMs && this.seen.has(id))
  }

  /** True if the input has a row in a table such as an outbox. */
  readonly isQueued = (input: Sent): boolean =>
    this.placesOf(input).some(({ name, kind, role }) => kind === 'table' && (role === 'queue' || this.#o.course?.polled.includes(name)))

  /** The places in which the input has an output, also those that do not count. */
  placesOf(input: Sent): Place[] {
    return this.#outputs.filter(({ id }) => id === input.id).map(output => this.placeOf(placeNameOf(output)))
  }

  leaveOut(stores: readonly string[]): void {
    if (stores.length === 0) return
    for (const store of stores) this.leftOut.add(store)
    this.#count()
    for (const id of this.seen.keys()) if (!this.tally.byId.has(id) && !this.isCountedByOffsets) this.seen.delete(id)
  }

  /** A table takes dead letters once a row holds its record. The rows that `--role` names by a field form a place of their own. */
  #withDeadLetters(outputs: readonly Output[]): readonly Output[] {
    const { traffic, settings } = this.#o
    const stated = (settings.roles ?? []).flatMap(([name, role]) => (role === 'dead-letters' ? name : []))
    const marks = new Map<string, string>()
    for (const row of traffic.state()) {
      const { place, ids, fields } = row
      if (this.placeOf(place).role === 'ignored' && kindOfPlace(place) === 'table' && traffic.holdsInput(row))
        this.#places.set(place, placeOf(place, { ...UNUSED, takesInputs: true }, settings))
      for (const [name, value] of stated.length === 0 ? [] : Object.entries(fields)) {
        const mark = stated.find(given => value !== null && [markName(place, name), markName(place, name, value)].includes(given))
        if (mark !== undefined) for (const id of ids) marks.set(`${id} ${place}`, mark)
      }
    }
    return outputs.map(output => {
      const store = marks.get(`${output.id} ${placeNameOf(output)}`)
      return store === undefined ? output : { id: output.id, store }
    })
  }

  #count(): void {
    const [before, nowMs] = [this.tally.byId, this.#o.nowMs()]
    this.tally = tallyOf(
      this.#inputs,
      this.#outputs.filter(output => this.placeOf(placeNameOf(output)).showsIds && !this.leftOut.has(placeNameOf(output))),
      this.placeOf,
    )
    for (const { id, place, isAborted } of this.isCountedByOffsets ? this.#inputs : [])
      if (!isAborted && !this.seen.has(id) && this.#o.offsets.isPassed(place)) this.seen.set(id, { firstMs: nowMs, lastMs: nowMs })
    for (const [id, { length }] of this.tally.byId) {
      const seen = this.seen.get(id)
      if (seen === undefined) this.seen.set(id, { firstMs: nowMs, lastMs: nowMs })
      else if (length !== before.get(id)?.length) seen.lastMs = nowMs
    }
  }
}
