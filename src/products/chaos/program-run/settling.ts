// Waits for the final state of a program whose input has stopped.
// A reference needs the program's port and its store, so it runs only after the experiment. Whether work is outstanding must show
// without it: an input lacks an output, its rows are not yet as those of its line usually are, or it waits in a queue.
import { grouped } from '../../../util/grouped.ts'
import { duration } from '../../../util/words.ts'
import { rowText } from '../state/differences.ts'
import { type Views, viewed } from '../state/noise.ts'
import type { Statements } from '../state/places.ts'
import type { FinalState, StateRow } from '../state/state.ts'
import { droppedWrites } from '../state/write-counts.ts'
import { commitWaitMs, patienceMs } from './aiming.ts'
import type { Profile } from './profile.ts'
import { hasDependencies } from './subject.ts'
import { deadLetterPlaceOf, isHandled, kindOf, type Sent } from './tally.ts'
import { type Testbed, Undecided } from './testbed.ts'
import { QUEUE_PATIENCE, QUIET_MS } from './verdict.ts'

export interface Settled extends FinalState {
  readonly inputs: readonly Sent[]
  /** The ids of inputs that have not come out, as in a batch that only more input would fill. */
  readonly unfinished: readonly string[]
  /** From the first input until all had come out. */
  readonly workMs: number
  /** From then until the last change of the state. */
  readonly lagMs: number
  /** The tables in which the program has looked for work meanwhile. */
  readonly polled: readonly string[]
}

/** The way in which the program finishes without faults. */
export interface Habits extends Pick<Settled, 'lagMs'> {
  /** True if some inputs stay unfinished. */
  readonly keepsTail: boolean
  /** The rows without noise. */
  steady(rows: readonly StateRow[]): StateRow[]
  /** The facts that all inputs of a line have in their rows, by `kindOf`. See `factsOf`. */
  readonly shapes: ReadonlyMap<string, readonly string[]>
}

export interface Settling {
  /** Undefined for the first pair of references. */
  readonly habits?: Habits
  /** For the second of that pair. */
  readonly lagMs?: number
  /** For an experiment: whether work is missing beside its reference. Undefined while that has not run. */
  lacksWork?(state: FinalState): boolean | undefined
}

const POLL_MS = 100
/** Time without a change after which the state is final, if nothing is outstanding. The first reference waits for workers with timers. */
const FINAL_MS = { usual: 400, first: 2500, polling: 6000 }

/** @throws Undecided if the program does not finish */
export async function settle(testbed: Testbed, profile: Profile, o: Settling): Promise<Settled> {
  const { flow, traffic, offsets, nowMs } = testbed
  const beganMs = nowMs()
  let [progress, text, progressMs, changeMs] = ['', '', beganMs, beganMs]
  let through: { readonly atMs: number; readonly polls: ReadonlyMap<string, number> } | undefined
  for (; ; await testbed.wait('its final state', POLL_MS)) {
    const { tally, readMs } = flow
    const state = flow.state()
    const inputs = tally.inputs.filter(({ isAborted }) => !isAborted)
    const isDone = (input: Sent) => (flow.isCountedByOffsets ? flow.seen.has(input.id) : isHandled(input, tally, profile.expectations))
    const open = inputs.filter(input => flow.isUnderWay(input) || !isDone(input))
    const rows = o.habits?.steady(state.rows) ?? state.rows
    const retries = offsets.waitingIn(flow.queueTopics.filter(topic => !profile.writes.includes(topic)))
    const [newProgress, newText] = [
      `${inputs.length} ${open.length} ${tally.outputs.length} ${retries.length}`,
      rows.map(rowText).sort().join(),
    ]
    if (newProgress !== progress) [progress, progressMs] = [newProgress, nowMs()]
    // Before the noise is known, a heartbeat in a table would never end.
    const isRestless = o.habits === undefined && through !== undefined && nowMs() - through.atMs > QUIET_MS.held
    if (newText !== text && !isRestless) [text, changeMs] = [newText, nowMs()]
    if (open.length === 0 && !flow.isWriting) through ??= { atMs: progressMs, polls: traffic.polls() }
    const polled = [...traffic.polls()].flatMap(([table, count]) => (through && count > (through.polls.get(table) ?? 0) ? table : []))
    const wait = waitOf(testbed, profile, { ...o, state, rows, inputs, open, polled })
    const sinceMs = o.habits === undefined && through === undefined ? progressMs : Math.max(progressMs, changeMs)
    const isOver = readMs - sinceMs >= wait.ms
    if ((isOver && wait.what !== undefined) || nowMs() - beganMs > QUEUE_PATIENCE * patienceMs(profile))
      throw new Undecided(`after ${duration(nowMs() - beganMs)} Ottla still waits for ${wait.what ?? 'its final state'}`)
    if (!isOver) continue
    const lagMs = through === undefined || isRestless ? 0 : Math.max(0, changeMs - through.atMs)
    return { ...state, inputs, unfinished: open.map(({ id }) => id), workMs: progressMs - flow.begun[0]!, lagMs, polled }
  }
}

interface Progress extends Settling, Pick<Settled, 'inputs' | 'polled'> {
  readonly state: FinalState
  /** Without noise, if that is known. */
  readonly rows: readonly StateRow[]
  /** The inputs that have not come out. */
  readonly open: readonly Sent[]
}

/** The time without a change after which the wait ends. With `what`, it ends without a verdict. */
function waitOf(testbed: Testbed, profile: Profile, now: Progress): { readonly ms: number; readonly what?: string } {
  const { flow, offsets, settings } = testbed
  const { habits, lagMs = habits?.lagMs, inputs, open } = now
  if (flow.isWriting) return { ms: patienceMs(profile), what: 'the end of its input' }
  const waiting = offsets.waitingIn(flow.queueTopics)
  const retry = waiting.find(({ topic }) => !profile.writes.includes(topic))
  const lacksWork = open.length > 0 ? undefined : now.lacksWork?.(now.state)
  if (retry !== undefined && lacksWork !== false) return { ms: QUEUE_PATIENCE * profile.stuckMs, what: `its records in ${retry.topic}` }
  const heldMs = QUIET_MS.held + profile.latencyMs
  const isPassed = (input: Sent) => !flow.isUnderWay(input) && offsets.isPassed(input.lastPlace ?? input.place)
  if (open.length > 0) {
    if (habits?.keepsTail) return { ms: Math.max(FINAL_MS.first, profile.latencyMs) }
    const mayCome = habits !== undefined && (open.some(flow.isQueued) || !open.every(isPassed))
    return { ms: mayCome ? patienceMs(profile) : Math.max(heldMs, commitWaitMs(profile)) }
  }
  const firstMs =
    now.polled.length > 0 ? FINAL_MS.polling : hasDependencies(settings) || settings.hasCheck ? FINAL_MS.first : FINAL_MS.usual
  const finalMs = lagMs === undefined ? firstMs : FINAL_MS.usual + 2 * lagMs
  if (lacksWork === false) return { ms: finalMs }
  const behind = placesBehind(testbed, profile, now)
  const isWorkedOff = (place: string) => flow.placeOf(place).role === 'queue' || [...now.polled, ...profile.polled].includes(place)
  if (behind.some(isWorkedOff)) return { ms: patienceMs(profile) }
  const hasDropped = droppedWrites(now.state.writes).some(({ ids }) => ids.some(id => !isDead(testbed, profile, id)))
  if (lacksWork || behind.length > 0 || hasDropped) return { ms: Math.max(finalMs, heldMs) }
  // A sum shows no input, and may be written only at a commit.
  const hasSums = now.rows.some(({ ids }) => ids.length === 0)
  return { ms: hasSums && (waiting.length > 0 || !inputs.every(isPassed)) ? Math.max(finalMs, commitWaitMs(profile)) : finalMs }
}

function isDead({ flow: { tally } }: Testbed, { expectations }: Profile, id: string): boolean {
  const input = tally.inputs.find(each => each.id === id)
  return input === undefined || deadLetterPlaceOf(input, tally, expectations) !== undefined
}

/** The places in which the rows of some input are not yet as usual. */
function placesBehind(testbed: Testbed, profile: Profile, { habits, rows, inputs }: Progress): string[] {
  const byInput = grouped(rows, ({ ids }) => String(ids))
  const places = inputs.flatMap(input => {
    const own = byInput.get(input.id) ?? []
    const [facts, usual] = [new Set(factsOf(own)), habits?.shapes.get(kindOf(input)) ?? []]
    const queued = own.map(({ place }) => place).filter(place => testbed.flow.placeOf(place).role === 'queue' && !usual.includes(place))
    const lacking = usual.filter(fact => !facts.has(fact)).map(fact => fact.split('\n')[0]!)
    return habits === undefined || queued.length + lacking.length === 0 || isDead(testbed, profile, input.id) ? [] : [...queued, ...lacking]
  })
  return [...new Set(places)]
}

/** The place of each row, and each of its fields with the place before it. */
function factsOf(rows: readonly StateRow[]): string[] {
  return rows.flatMap(({ place, fields }) => [place, ...Object.entries(fields).map(field => `${place}\n${field}`)])
}

export function settlingOf(runs: readonly [Settled, Settled], views: Views, statements: Statements): Habits {
  const steady = (rows: readonly StateRow[]) => viewed(rows, views, statements)
  const shapes = new Map<string, readonly string[]>()
  for (const { rows, inputs, unfinished } of runs) {
    const byInput = grouped(steady(rows), ({ ids }) => String(ids))
    for (const input of inputs.filter(({ id }) => !unfinished.includes(id))) {
      const facts = factsOf(byInput.get(input.id) ?? [])
      shapes.set(kindOf(input), shapes.get(kindOf(input))?.filter(fact => facts.includes(fact)) ?? facts)
    }
  }
  const [lagMs, keepsTail] = [Math.max(...runs.map(run => run.lagMs)), runs.some(({ unfinished }) => unfinished.length > 0)]
  return { steady, shapes, lagMs, keepsTail }
}
