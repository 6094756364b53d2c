// The input of one experiment, and the reading of its result. Input flows steadily, so that a fault always finds work under way.
// A program that falls behind gets only a trickle: a backlog would make the experiment long, and a batch must still be able to fill.

import { type Clock, sleep } from '../../../env/env.ts'
import type { RequestLog } from '../story/request-log.ts'
import { PARTITIONS } from './cluster.ts'
import { ANY_STORE, resultPlacesOf } from './main-place.ts'
import { isQueue, shrunkStores } from './stores.ts'
import { hasDependencies, type Input, type Output, type RunSettings, type Traffic } from './subject.ts'
import {
  countsByTopic,
  type Expectations,
  hasOutputIn,
  isDeadLetter,
  kindOf,
  partitionOf,
  type Sent,
  steadyPlacesOf,
  type Tally,
  tallyOf,
} from './tally.ts'

const INPUT_EVERY_MS = 40
/** Time between two inputs of a partition in which the program is behind. */
const TRICKLE_MS = 3000
const LEAST_WINDOW = 20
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
  /** Undefined without faults, where all lines of the sample are tried. */
  readonly expectations: Expectations | undefined
  /** Number of inputs by which the program may be behind in a partition. Undefined: as many as it needed for its first output. */
  readonly window: number | undefined
  /** See `Flow.leftOut`. */
  readonly leftOut: readonly string[]
}

/** One partition of the input; for `--feed`, all of it. */
interface Lane {
  readonly place: { readonly topic: string; readonly partition: number } | undefined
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
  /** The stores whose outputs do not count (stores.ts). */
  readonly leftOut: Set<string>
  /** The stores from which an id has vanished. */
  readonly shrunk = new Set<string>()
  /** The time at which the last reading of the outputs began. */
  readMs = 0
  /** The first error of the traffic. */
  failure: Error | undefined
  /** The times at which the writes of all inputs began. With `--feed`, only of those that the program has accepted. */
  readonly begun: number[] = []
  window: number | undefined
  /** True: only lines that are known to give an output are sent; if some reach a place of `resultPlacesOf`, only these. */
  isProbing = false
  /**
   * While it is set, the program always has inputs in its hands. Bursts fill the window, for a program that is quick. Then single inputs
   * go on, for one that has just flushed its batch: `beyond` is the number of them that a partition gets beyond the window.
   */
  highLoad: { readonly beyond: number } | undefined
  readonly #o: FlowOptions
  readonly #inputs: Sent[] = []
  readonly #lanes: readonly Lane[]
  /** Number of inputs that each topic has got. */
  readonly #turns = new Map<string | undefined, number>()
  /** The last reading, with the stores that are left out. */
  #outputs: readonly Output[] = []
  #isClosed = false

  constructor(o: FlowOptions) {
    const places = o.settings.in.flatMap(topic => PARTITIONS.map(partition => ({ topic, partition })))
    this.#o = o
    this.#lanes = (places.length > 0 ? places : [undefined]).map(place => ({ place, sent: [], pending: [], lastMs: 0 }))
    this.window = o.window
    this.leftOut = new Set(o.leftOut)
    this.tally = tallyOf(this.#inputs, [])
  }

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
    const isOut = (input: Sent) => this.seen.has(input.id) && !isDeadLetter(input, this.tally, this.#o.expectations)
    return this.#lanes.every(({ sent }) => sent.some(isOut))
  }

  /** True if an input from after this time has come out. */
  hasOutputSince(sinceMs: number): boolean {
    return this.#inputs.some(({ id, sentMs }) => sentMs > sinceMs && this.seen.has(id))
  }

  /** True if the input has a row in a table such as an outbox. */
  readonly isQueued = (input: Sent): boolean => this.#outputs.some(({ id, store = '' }) => id === input.id && isQueue(store))

  leaveOut(stores: readonly string[]): void {
    if (stores.length === 0) return
    for (const store of stores) this.leftOut.add(store)
    this.#count()
    for (const id of this.seen.keys()) if (!this.tally.byId.has(id)) this.seen.delete(id)
  }

  begin(): void {
    this.#watch(this.#send())
    this.#watch(this.#read())
  }

  /** Writes this many inputs to each partition at once. */
  burst(count: number): void {
    for (const lane of this.#lanes) for (let i = 0; i < count && lane.place !== undefined; i++) this.#watch(this.#write(lane))
  }

  /** Writes this many inputs to each partition in a transaction that is aborted. */
  async abort(count: number): Promise<void> {
    const sentMs = this.#o.nowMs()
    const orders = this.#lanes.flatMap(lane => Array.from({ length: count }, () => ({ ...lane.place!, line: this.#nextLine(lane) })))
    for (const input of await this.#o.traffic.writeAborted(orders)) this.#inputs.push({ ...input, sentMs, isAborted: true })
  }

  /** Writes a bad record to each partition, with this many inputs before it and behind it. */
  async spoil(count: number): Promise<void> {
    const { traffic, log } = this.#o
    this.burst(count)
    const written = this.#lanes.map(lane => traffic.writeBad({ ...lane.place!, line: this.#nextLine(lane) }))
    this.burst(count)
    for (const place of await Promise.all(written)) log.note({ type: 'bad-record', ...place })
  }

  close(): void {
    this.#isClosed = true
  }

  async #send(): Promise<void> {
    const { clock, nowMs, settings } = this.#o
    for (let turn = 0; !this.#isClosed; turn++) {
      const lane = this.#lanes[turn % this.#lanes.length]!
      if (
        !this.#isBehind(lane, this.highLoad?.beyond) ||
        nowMs() - lane.lastMs >= TRICKLE_MS / (lane.place === undefined ? PARTITIONS.length : 1)
      ) {
        if (lane.place === undefined) await this.#write(lane)
        else for (let left = this.highLoad && !this.#isBehind(lane) ? HIGH_LOAD_BURST : 1; left > 0; left--) this.#watch(this.#write(lane))
      }
      await sleep(clock, settings.inputEveryMs ?? INPUT_EVERY_MS)
    }
  }

  #isBehind({ sent, pending }: Lane, beyond = 0): boolean {
    const waiting = sent.slice(sent.findLastIndex(({ id }) => this.seen.has(id)) + 1)
    const expected = waiting.filter(input => this.#o.expectations?.get(kindOf(input))?.total !== 0)
    return pending.length + expected.length >= (this.window ?? Number.POSITIVE_INFINITY) + beyond
  }

  async #write(lane: Lane): Promise<void> {
    const { traffic, log, nowMs } = this.#o
    const { place, pending } = lane
    const [sentMs, line] = [nowMs(), this.#nextLine(lane)]
    lane.lastMs = sentMs
    pending.push(sentMs)
    if (place !== undefined) this.begun.push(sentMs)
    const inputs: readonly Input[] = place === undefined ? await traffic.feed(line) : [await traffic.write({ ...place, line })]
    pending.splice(pending.indexOf(sentMs), 1)
    for (const input of this.#isClosed ? [] : inputs) {
      const sent = { ...input, sentMs, isAborted: false }
      if (input.isRefused) {
        this.refused.push(sent)
        continue
      }
      lane.sent.push(sent)
      this.#inputs.push(sent)
      if (place !== undefined) continue
      this.begun.push(sentMs)
      log.note({ type: 'accepted', id: input.id })
    }
  }

  /** With a filter, at least each second input gives an output, in a place of `resultPlacesOf` if a line does. */
  #nextLine({ place }: Lane): number {
    const { settings, expectations } = this.#o
    // A feed that is refused has not used its line.
    const turn = place === undefined ? this.count : (this.#turns.get(place.topic) ?? 0)
    this.#turns.set(place?.topic, turn + 1)
    const all = Array.from({ length: settings.lineCount }, (_, line) => line)
    // The places take turns, so that a single good line among many bad ones is sent soon.
    const reached = expectations === undefined ? [...countsByTopic(this.tally.outputs).keys()] : steadyPlacesOf(expectations)
    const [goals, pair] = [resultPlacesOf(settings, reached), Math.floor(turn / 2)]
    const goal = goals[pair % goals.length] ?? ANY_STORE
    if (expectations === undefined) {
      const seen = this.isProbing ? this.#inputs.filter(each => each.place?.topic === place?.topic && this.seen.has(each.id)) : []
      const proven = preferring(seen, input => hasOutputIn(goal, input, this.tally))
      return proven[turn % proven.length]?.line ?? turn % all.length
    }
    const expectedOf = (line: number) => expectations.get(kindOf({ line, place }))
    const known = all.filter(expectedOf)
    const giving = known.filter(line => expectedOf(line)!.total > 0)
    const best = preferring(giving, line => expectedOf(line)!.byTopic.has(goal))
    const isAimed = this.isProbing || turn % 2 === 0
    return (isAimed ? best[Math.floor(pair / Math.max(1, goals.length)) % best.length] : known[pair % known.length]) ?? 0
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
      if (this.#o.expectations === undefined) this.leaveOut(shrunk)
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
      this.#outputs.filter(({ store = '' }) => !this.leftOut.has(store)),
    )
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

/** The items that are good; all if none is. */
function preferring<T>(items: readonly T[], isGood: (item: T) => boolean): readonly T[] {
  return items.some(isGood) ? items.filter(isGood) : items
}
