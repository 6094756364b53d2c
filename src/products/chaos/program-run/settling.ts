// Waits for the final state of a program whose input has stopped.
// A reference needs the program's port and its store, so it runs only after the experiment. Whether work is outstanding must show
// without it: an input lacks an output, its rows are not yet as those of its line usually are, or it waits in a queue.
import { duration } from '../../../util/words.ts'
import { rowText } from '../state/differences.ts'
import { type Views, viewed } from '../state/noise.ts'
import type { Statements } from '../state/places.ts'
import type { FinalState, StateRow } from '../state/state.ts'
import { unrepeatedWrites } from '../state/write-counts.ts'
import { commitWaitMs, patienceMs } from './aiming.ts'
import type { Profile } from './profile.ts'
import { hasDependencies } from './subject.ts'
import { deadLetterPlaceOf, isDeadLetter, isHandled, kindOf, type Sent, type Tally } from './tally.ts'
import { type Testbed, Undecided } from './testbed.ts'
import { QUEUE_PATIENCE, QUIET_MS } from './verdict.ts'

export interface Settled extends FinalState {
  readonly inputs: readonly Sent[]
  readonly tally: Tally
  /** The ids of inputs that have not come out, as in a batch that only more input would fill. */
  readonly unfinished: readonly string[]
  /** Number of inputs that have only a dead letter. */
  readonly deadCount: number
  /** See `Offsets.isPassed`. */
  readonly hasPassedAll: boolean
  /** From the first input until all had come out. */
  readonly workMs: number
  /** The longest time between two changes of the state after that. */
  readonly lagMs: number
  /** The tables in which the program has looked for work meanwhile. */
  readonly polled: readonly string[]
}

/** The way in which the program finishes without faults. */
export interface Habits extends Pick<Settled, 'lagMs'> {
  /** True if some inputs stay unfinished. */
  readonly keepsTail: boolean
  /** True if it has committed all its input in the end. */
  readonly passesAll: boolean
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

/** Time without a change after which the state is final, if nothing is outstanding. The first reference waits for workers with timers. */
const FINAL_MS = { usual: 400, first: 2500, firstWithTables: 5500 }

/** @throws Undecided if the program does not finish */
export function settle(testbed: Testbed, profile: Profile, o: Settling): Promise<Settled> {
  const { flow, ledger, traffic, offsets, nowMs } = testbed
  const beganMs = nowMs()
  let [counts, text, progressMs, changeMs, gapMs] = ['', '', beganMs, beganMs, 0]
  /** The polls until all inputs had come out. */
  let earlierPolls: ReadonlyMap<string, number> | undefined
  return testbed.untilJudged<Settled>(() => {
    const [{ tally, readMs }, state] = [ledger, ledger.state()]
    const inputs = tally.inputs.filter(({ isAborted }) => !isAborted)
    const isDone = (input: Sent) => (ledger.isCountedByOffsets ? ledger.seen.has(input.id) : isHandled(input, tally, profile.expectations))
    const open = inputs.filter(input => flow.isUnderWay(input) || !isDone(input))
    const rows = o.habits?.steady(state.rows) ?? state.rows
    const retries = offsets.waitingIn(ledger.queueTopics.filter(topic => !profile.writes.includes(topic)))
    const hasPassedAll = inputs.every(input => offsets.isPassed(input.lastPlace ?? input.place))
    const newCounts = String([inputs, open, tally.outputs, retries].map(({ length }) => length))
    if (newCounts !== counts) [counts, progressMs] = [newCounts, nowMs()]
    // A heartbeat in a table never ends. Once the noise is known, that is rare, and a backlog is more likely.
    const isRestless = nowMs() - progressMs > (o.habits === undefined ? QUIET_MS.held : 2 * patienceMs(profile))
    const newText = rows.map(rowText).sort().join()
    if (newText !== text && earlierPolls !== undefined) gapMs = isRestless ? 0 : Math.max(gapMs, nowMs() - changeMs)
    if (newText !== text && !isRestless) [text, changeMs] = [newText, nowMs()]
    if (open.length === 0 && !flow.isWriting) earlierPolls ??= traffic.polls()
    const polled = [...traffic.polls()].flatMap(([table, count]) => (earlierPolls && count > (earlierPolls.get(table) ?? 0) ? table : []))
    const wait = waitOf(testbed, profile, { ...o, state, rows, inputs, open, polled, hasPassedAll })
    const waitedMs = readMs - Math.max(progressMs, changeMs)
    if ((waitedMs >= wait.ms && wait.what !== undefined) || nowMs() - beganMs > QUEUE_PATIENCE * patienceMs(profile))
      throw new Undecided(`after ${duration(nowMs() - beganMs)} Ottla still waits for ${wait.what ?? 'the end of its outputs'}`)
    if (waitedMs < wait.ms) return { waitsFor: wait.what ?? 'its final state', waitedMs, leftMs: wait.ms - waitedMs }
    const unfinished = open.map(({ id }) => id)
    const deadCount = inputs.filter(input => isDeadLetter(input, tally, profile.expectations)).length
    return { ...state, inputs, tally, unfinished, deadCount, hasPassedAll, workMs: progressMs - flow.begun[0]!, lagMs: gapMs, polled }
  })
}

interface Progress extends Settling, Pick<Settled, 'inputs' | 'polled' | 'hasPassedAll'> {
  readonly state: FinalState
  /** Without noise, if that is known. */
  readonly rows: readonly StateRow[]
  /** The inputs that have not come out. */
  readonly open: readonly Sent[]
}

/** The time without a change after which the wait ends. With `what`, it ends without a verdict. */
function waitOf(testbed: Testbed, profile: Profile, now: Progress): { readonly ms: number; readonly what?: string } {
  const { flow, ledger, offsets } = testbed
  const { habits, lagMs = habits?.lagMs, open, hasPassedAll, state } = now
  const [heldMs, stuckMs, queueMs] = [QUIET_MS.held + profile.latencyMs, patienceMs(profile), QUEUE_PATIENCE * profile.stuckMs]
  const finalMs = lagMs === undefined ? firstWaitMs(testbed, profile, state) : FINAL_MS.usual + 2 * lagMs
  if (flow.isWriting) return { ms: stuckMs, what: 'the end of its input' }
  const lacksWork = open.length > 0 ? undefined : now.lacksWork?.(state)
  if (lacksWork === false) return { ms: finalMs }

  // Work that Kafka would deliver again is not lost, however long the program takes.
  const waiting = offsets.waitingIn(ledger.queueTopics)
  const retry = waiting.find(({ topic }) => !profile.writes.includes(topic))
  if (retry !== undefined) return { ms: queueMs, what: `its records in ${retry.topic}` }
  const dropped = new Set(unrepeatedWrites(state.writes).flatMap(({ ids }) => ids))
  const failed = now.inputs.filter(({ id }) => dropped.has(id) && !isDead(testbed, profile, id))
  if (failed.some(({ place }) => !offsets.isPassed(place)) && !habits?.keepsTail) return { ms: queueMs, what: 'its commit' }

  // Inputs without outputs are in a batch that will never fill, or still on their way.
  if (open.length > 0 && habits?.keepsTail) return { ms: Math.max(FINAL_MS.first, profile.latencyMs) }
  if (open.length > 0)
    return { ms: habits && (open.some(ledger.isQueued) || !hasPassedAll) ? stuckMs : Math.max(heldMs, commitWaitMs(profile)) }

  // All inputs have come out, but a worker or a retry may still change their rows.
  const behind = placesBehind(testbed, profile, now)
  const isWorkedOff = (place: string) => ledger.placeOf(place).role === 'queue' || [...now.polled, ...profile.polled].includes(place)
  if (behind.some(isWorkedOff)) return { ms: stuckMs }
  const owesCommit = habits?.passesAll && !hasPassedAll
  if (lacksWork || behind.length + failed.length > 0) return { ms: owesCommit ? stuckMs : Math.max(finalMs, heldMs) }

  // A sum shows no input, so only the commits tell that it is whole.
  const isWhole = now.rows.every(({ ids }) => ids.length > 0) || (hasPassedAll && waiting.length === 0)
  return { ms: isWhole ? finalMs : owesCommit ? stuckMs : Math.max(finalMs, commitWaitMs(profile)) }
}

function firstWaitMs({ settings }: Testbed, { targets }: Profile, { writes }: FinalState): number {
  if (targets.postgres.some(target => !writes.some(({ subject }) => subject === target))) return QUIET_MS.held
  return targets.postgres.length > 0
    ? FINAL_MS.firstWithTables
    : hasDependencies(settings) || settings.hasCheck
      ? FINAL_MS.first
      : FINAL_MS.usual
}

function isDead({ ledger: { tally } }: Testbed, { expectations }: Profile, id: string): boolean {
  const input = tally.inputs.find(each => each.id === id)
  return input === undefined || deadLetterPlaceOf(input, tally, expectations) !== undefined
}

/** The places in which the rows of some input are not yet as usual. */
function placesBehind(testbed: Testbed, profile: Profile, { habits, rows, inputs }: Progress): string[] {
  const byInput = Map.groupBy(rows, ({ ids }) => String(ids))
  const places = inputs.flatMap(input => {
    const own = byInput.get(input.id) ?? []
    const [facts, usual] = [new Set(factsOf(own)), habits?.shapes.get(kindOf(input)) ?? []]
    const queued = own.map(({ place }) => place).filter(place => testbed.ledger.placeOf(place).role === 'queue' && !usual.includes(place))
    const lacking = usual.filter(fact => !facts.has(fact)).map(fact => fact.split('\n')[0]!)
    return habits === undefined || queued.length + lacking.length === 0 || isDead(testbed, profile, input.id) ? [] : [...queued, ...lacking]
  })
  return [...new Set(places)]
}

/** The place of each row, and each of its fields with the place before it. */
function factsOf(rows: readonly StateRow[]): string[] {
  return rows.flatMap(({ place, fields }) => [place, ...Object.entries(fields).map(field => `${place}\n${field}`)])
}

export function finishingHabitsOf(runs: readonly [Settled, Settled], views: Views, statements: Statements): Habits {
  const steady = (rows: readonly StateRow[]) => viewed(rows, views, statements)
  const shapes = new Map<string, readonly string[]>()
  for (const { rows, inputs, unfinished } of runs) {
    const byInput = Map.groupBy(steady(rows), ({ ids }) => String(ids))
    for (const input of inputs.filter(({ id }) => !unfinished.includes(id))) {
      const facts = factsOf(byInput.get(input.id) ?? [])
      shapes.set(kindOf(input), shapes.get(kindOf(input))?.filter(fact => facts.includes(fact)) ?? facts)
    }
  }
  const [lagMs, keepsTail] = [Math.max(...runs.map(run => run.lagMs)), runs.some(({ unfinished }) => unfinished.length > 0)]
  return { steady, shapes, lagMs, keepsTail, passesAll: runs.every(({ hasPassedAll }) => hasPassedAll) }
}
