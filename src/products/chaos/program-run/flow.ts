// The input of one experiment, and the reading of its result. Input flows steadily, so that a fault always finds work under way.
// A program that falls behind gets only a trickle: a backlog would make the experiment long, and a batch must still be able to fill.

import { type Clock, sleep } from '../../../env/env.ts'
import { type Place, placeOf, UNUSED } from '../state/places.ts'
import type { FinalState } from '../state/state.ts'
import type { RequestLog } from '../story/request-log.ts'
import { PARTITIONS } from './cluster.ts'
import type { Offsets } from './offsets.ts'
import type { Course } from './profile.ts'
import { firstLineAt, type Lane, lanesOf, lineAt } from './script.ts'
import { shrunkStores } from './stores.ts'
import { hasDependencies, type Output, type RunSettings, type Traffic } from './subject.ts'
import { isDeadLetter, isHandled, kindOf, partitionOf, placeNameOf, type Sent, type Slot, type Tally, tallyOf } from './tally.ts'

const INPUT_EVERY_MS = 40
/** See `Profile.slowsDown`: it begins after this many inputs, and ends at this factor. */
const STEADY_INPUTS = 120
const MOST_SLOWING = 5
/** Time between two inputs of a partition in which the program is behind. */
const TRICKLE_MS = 3000
const EVENT_POLL_MS = 200
export const LEAST_WINDOW = 20
/** Number of inputs in each burst of a high load. */
const HIGH_LOAD_BURST = 8
const READ_EVERY_MS = { topics: 40, outside: 300 }
/** An input that Kafka has not acknowledged for this long shows a trouble of Ottla's own. */
const OVERDUE_MS = 30_000

export interface FlowOptions {
  readonly clock: Clock
  readonly nowMs: () => number
  readonly traffic: Traffic
  readonly log: RequestLog
  readonly settings: RunSettings
  readonly offsets: Offsets
  /** Undefined without faults, where all lines of the sample are tried. */
  readonly course: Course | undefined
}

interface OpenLane extends Lane {
  /** Number of inputs that it has begun to write. */
  position: number
  readonly sent: Sent[]
  /** Start times of the writes that are not acknowledged yet. */
  readonly pending: number[]
  lastMs: number
}

export class Flow {
  /** Inputs are added at once, outputs at each reading. */
  tally: Tally
  readonly seen = new Map<string, { readonly firstMs: number; lastMs: number }>()
  /** See `Input.isRefused`. The tally has their outputs, but not them. */
  readonly refused: Sent[] = []
  /** Without faults: the stores that have turned out not to show each input (stores.ts). */
  readonly leftOut = new Set<string>()
  /** The stores from which an id has vanished. */
  readonly shrunk = new Set<string>()
  /** The time at which the last reading of the outputs began. */
  readMs = 0
  /** The first error of the traffic. */
  failure: Error | undefined
  /** The times at which the writes of all inputs began. With `--feed`, only of those that the program has accepted. */
  readonly begun: number[] = []
  /** Number of inputs by which the program may be behind in a partition. Undefined: as many as it needed for its first output. */
  window: number | undefined
  /** `stopped` is final. After it, only `play` writes input. */
  pace: 'steady' | 'trickle' | 'stopped' = 'steady'
  /** True for a program that has only sums. An input is `seen` then when the program has passed its offset. */
  isCountedByOffsets: boolean
  /** Without faults: true if only lines that are known to give an output are sent; if some reach a place of `resultPlacesOf`, only these. */
  isProbing = false
  /**
   * While it is set, the program always has inputs in its hands. Bursts fill the window, for a program that is quick. Then single inputs
   * go on, for one that has just flushed its batch: `beyond` is the number of them that a partition gets beyond the window.
   */
  highLoad: { readonly beyond: number } | undefined
  readonly #o: FlowOptions
  readonly #inputs: Sent[] = []
  readonly #lanes: readonly OpenLane[]
  readonly #places: Map<string, Place>
  readonly #underWay = new Set<Sent>()
  readonly #toFeed: Slot[] = []
  /** For each dependency, the number of writes before the first input, such as those of a migration. */
  #earlierWrites: readonly number[] = []
  /** The last reading, with the stores that are left out. */
  #outputs: readonly Output[] = []
  #isClosed = false

  constructor(o: FlowOptions) {
    const lanes = o.course?.lanes ?? lanesOf(o.settings, o.traffic.lines)
    this.#o = o
    this.#lanes = lanes.map(lane => ({ ...lane, position: 0, sent: [], pending: [], lastMs: 0 }))
    this.#places = new Map(o.course?.places.map(place => [place.name, place]))
    this.window = o.course?.window
    this.isCountedByOffsets = o.course?.isCountedByOffsets ?? false
    this.tally = tallyOf(this.#inputs, [], this.placeOf)
  }

  /** A place that was not used without faults gets its role at its first use. In the run without faults, each counts as written. */
  readonly placeOf = (name: string): Place => {
    const { course, settings, offsets } = this.#o
    if (!this.#places.has(name)) {
      const use = { ...UNUSED, isWritten: course === undefined, isConsumed: offsets.consumedTopics().includes(name) }
      this.#places.set(name, placeOf(name, use, settings))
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

  /** The most inputs that a partition has got. */
  get longestLane(): number {
    return Math.max(...this.#lanes.map(({ position }) => position))
  }

  get isWriting(): boolean {
    return this.#toFeed.length > 0 || this.#lanes.some(({ pending }) => pending.length > 0)
  }

  /** True for an entity of which the program has not had all events yet. */
  readonly isUnderWay = (input: Sent): boolean => this.#underWay.has(input)

  get partitions(): string[] {
    return this.#lanes.map(partitionOf)
  }

  get count(): number {
    return this.begun.length
  }

  get isOverdue(): boolean {
    return this.#lanes.some(({ place, pending }) => place !== undefined && pending.some(sinceMs => this.#o.nowMs() - sinceMs > OVERDUE_MS))
  }

  /** True if an input of each partition has come out, and not as a dead letter. */
  get isThrough(): boolean {
    const isOut = (input: Sent) => this.seen.has(input.id) && !isDeadLetter(input, this.tally, this.#o.course?.expectations)
    return this.#lanes.every(({ sent }) => sent.some(isOut))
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

  begin(): void {
    this.#watch(this.#send())
    this.#watch(this.#read())
  }

  /** Writes those of these inputs that are not written yet. For `--feed`, call it only once. */
  play(slots: readonly Slot[]): void {
    if (this.#o.settings.in.length === 0) {
      this.#toFeed.push(...slots)
      this.#watch(this.#feedAll())
    } else
      for (const { lane, position } of slots)
        if (position >= this.#lanes[lane]!.position) this.#watch(this.#write(this.#lanes[lane]!, position))
  }

  /** Writes this many inputs to each partition at once. */
  burst(count: number): void {
    for (const lane of this.#lanes) for (let i = 0; i < count && lane.place !== undefined; i++) this.#watch(this.#write(lane))
  }

  /** Writes this many inputs to each partition in a transaction that is aborted. */
  async abort(count: number): Promise<void> {
    const sentMs = this.#o.nowMs()
    const orders = this.#lanes.flatMap(lane => Array.from({ length: count }, (_, i) => ({ ...lane.place!, line: this.#lineAt(lane, i) })))
    for (const input of await this.#o.traffic.writeAborted(orders)) this.#inputs.push({ ...input, sentMs, isAborted: true })
  }

  /** Writes a bad record to each partition, with this many inputs before it and behind it. */
  async spoil(count: number): Promise<void> {
    const { traffic, log } = this.#o
    this.burst(count)
    const written = this.#lanes.map(lane => traffic.writeBad({ ...lane.place!, line: this.#lineAt(lane) }))
    this.burst(count)
    for (const place of await Promise.all(written)) log.note({ type: 'bad-record', ...place })
  }

  close(): void {
    this.#isClosed = true
  }

  async #send(): Promise<void> {
    const { clock, nowMs, settings, course } = this.#o
    for (let turn = 0; !this.#isClosed && this.pace !== 'stopped'; turn++) {
      const lane = this.#lanes[turn % this.#lanes.length]!
      if (
        (this.pace === 'steady' && !this.#isBehind(lane, this.highLoad?.beyond)) ||
        nowMs() - lane.lastMs >= TRICKLE_MS / (lane.place === undefined ? PARTITIONS.length : 1)
      ) {
        if (lane.place === undefined) await this.#write(lane)
        else for (let left = this.highLoad && !this.#isBehind(lane) ? HIGH_LOAD_BURST : 1; left > 0; left--) this.#watch(this.#write(lane))
      }
      const slowing = course?.slowsDown && !this.highLoad ? Math.min(Math.max(1, (this.count / STEADY_INPUTS) ** 2), MOST_SLOWING) : 1
      await sleep(clock, settings.inputEveryMs ?? slowing * INPUT_EVERY_MS)
    }
  }

  /** Offers each input until the program accepts it. */
  async #feedAll(): Promise<void> {
    while (this.#toFeed.length > 0 && !this.#isClosed) {
      const { count } = this
      await this.#write(this.#lanes[0]!, this.#toFeed[0]!.position)
      if (this.count > count) this.#toFeed.shift()
      else await sleep(this.#o.clock, INPUT_EVERY_MS)
    }
  }

  #isBehind({ sent, pending }: OpenLane, beyond = 0): boolean {
    const { course } = this.#o
    const isOut = (input: Sent) => this.seen.has(input.id) && (!course?.slowsDown || isHandled(input, this.tally, course.expectations))
    const waiting = sent.slice(sent.findLastIndex(isOut) + 1)
    const expected = waiting.filter(input => this.isCountedByOffsets || course?.expectations.get(kindOf(input))?.total !== 0)
    return pending.length + expected.length >= (this.window ?? Number.POSITIVE_INFINITY) + beyond
  }

  async #write(lane: OpenLane, position = lane.position): Promise<void> {
    const { traffic, log, nowMs, course } = this.#o
    const { place, pending } = lane
    const [sentMs, line, slot] = [nowMs(), this.#lineAt(lane, position), { lane: this.#lanes.indexOf(lane), position }]
    const name = course?.sharesIds ? `${slot.lane} ${position}` : undefined
    if (this.count === 0) this.#earlierWrites = traffic.writes().map(({ length }) => length)
    lane.position = position + 1
    lane.lastMs = sentMs
    pending.push(sentMs)
    if (place !== undefined) this.begun.push(sentMs)
    const [input] = place === undefined ? await traffic.feed(line, name) : [await traffic.write({ ...place, line, name })]
    pending.splice(pending.indexOf(sentMs), 1)
    if (input === undefined || this.#isClosed) return
    const sent = { ...input, sentMs, slot, isAborted: false }
    if (input.isRefused) return void this.refused.push(sent)
    lane.sent.push(sent)
    this.#inputs.push(sent)
    if (place !== undefined) return this.#writeLaterEvents(sent, name)
    this.begun.push(sentMs)
    log.note({ type: 'accepted', id: input.id })
  }

  /** Two topics have no order, so an event in another topic waits until the program is done with the one before. */
  async #writeLaterEvents(input: Sent, name: string | undefined): Promise<void> {
    const { traffic, offsets, clock } = this.#o
    const [{ id, line }, { topics }] = [input, traffic.lines[input.line]!]
    if (topics.length === 1) return
    let last = input.place!
    this.#underWay.add(input)
    for (let index = 1; index < topics.length && !this.#isClosed; index++) {
      const topic = topics[index] ?? last.topic
      while (topic !== last.topic && !offsets.isPassed(last) && !this.#isClosed) await sleep(clock, EVENT_POLL_MS)
      last = input.lastPlace = (await traffic.write({ topic, partition: last.partition, line, name, event: { id, index } })).place!
    }
    while (!offsets.isCommitted(last) && !offsets.isWorkedOn(last) && !this.#isClosed) await sleep(clock, EVENT_POLL_MS)
    this.#underWay.delete(input)
  }

  #lineAt(lane: OpenLane, position = lane.position): number {
    const { settings, course } = this.#o
    if (course !== undefined) return lineAt(lane, position, settings, course.firstExpectations)
    // A feed that is refused has not used its line.
    return firstLineAt(lane, lane.place === undefined ? this.count : position, settings, this.isProbing ? this.tally : undefined)
  }

  async #read(): Promise<void> {
    const { clock, nowMs, traffic, settings } = this.#o
    while (!this.#isClosed) {
      const readMs = nowMs()
      const outputs = [...(await traffic.outputs())]
      if (this.#isClosed) return
      const shrunk = shrunkStores(this.#outputs, outputs)
      this.#outputs = outputs
      for (const store of shrunk) this.shrunk.add(store)
      if (this.#o.course === undefined) this.leaveOut(shrunk)
      this.#count()
      this.readMs = readMs
      if (outputs.length > 0) this.window ??= Math.max(LEAST_WINDOW, Math.ceil((2 * this.count) / this.#lanes.length))
      await sleep(clock, settings.hasCheck || hasDependencies(settings) ? READ_EVERY_MS.outside : READ_EVERY_MS.topics)
    }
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

  #watch(work: Promise<void>): void {
    work.catch((error: Error) => {
      if (!this.#isClosed) this.failure ??= error
    })
  }
}
