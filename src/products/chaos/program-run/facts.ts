// Collects the facts of a running experiment for the judge (verdict.ts), until it decides.
import { endsOf } from './beginning.ts'
import { isWhole } from './cluster.ts'
import type { Expectations, Sent } from './ledger.ts'
import { resultPlacesOf } from './main-place.ts'
import { type Stage, withLimit } from './stage.ts'
import { isGone } from './supervisor.ts'
import { type Decision, type Facts, judge, type Pace } from './verdict.ts'

const JUDGE_EVERY_MS = 100
/** A process that has run for this long after its usual start does not crash at its start. */
const STEADY_MS = 5000

export interface Question {
  readonly liftedMs: number
  /** Undefined without faults. */
  readonly expectations: Expectations | undefined
  pace(): Pace
}

export async function decide(stage: Stage, question: Question): Promise<Decision> {
  for (;;) {
    const answer = judge(factsOf(stage, question), stage.settings)
    if (!('waitsFor' in answer)) return answer
    await stage.wait(withLimit(answer.waitsFor, answer), JUDGE_EVERY_MS)
  }
}

function factsOf(stage: Stage, { liftedMs, expectations, ...question }: Question): Facts {
  const { flow, view } = stage
  const { ledger, partitions, seen, readMs: nowMs } = flow
  const pace = question.pace()
  return {
    nowMs,
    liftedMs,
    partitions,
    resultPlaces: resultPlacesOf(stage.settings),
    ledger,
    expectations,
    pace,
    seen,
    isCommitted: stage.isCommitted,
    mayBeHeld: input => mayBeHeld(stage, input),
    absence: absenceOf(stage, pace, liftedMs),
    trouble: !isWhole(view) ? 'the brokers have not recovered' : flow.isOverdue ? 'Ottla could not write its input' : undefined,
  }
}

/**
 * A copy is absent if it has ended repeatedly since it last worked, or if its restart has not reached a broker.
 * Among several copies, one that runs on in silence may be standing by.
 */
function absenceOf(stage: Stage, { startMs }: Pace, liftedMs: number): Facts['absence'] {
  const { supervisor, nowMs, flow } = stage
  const isAlone = supervisor.newest.length === 1
  for (const newest of supervisor.newest) {
    const own = supervisor.all.filter(({ copy }) => copy === newest.copy)
    const workedMs = isAlone
      ? [...flow.seen.values()].at(-1)?.firstMs
      : stage.since(liftedMs, 'write', 'commit').findLast(({ process, isDone }) => isDone && process === newest.name)?.atMs
    const sinceMs = Math.max(liftedMs, workedMs ?? 0)
    const ended = own.filter(({ state, startedMs }) => state === 'exited' && startedMs > sinceMs)
    const isSteady = !isGone(newest) && nowMs() - newest.startedMs > 2 * startMs + STEADY_MS
    if (ended.length > 1 && (isAlone || !isSteady)) return { sinceMs, text: endsOf(ended) }
    const isSilent = own.length > 1 && newest.lastRequestMs === undefined
    if (isSilent && (isAlone || !isSteady)) return { sinceMs, text: 'since its restart it has sent no request' }
  }
  return undefined
}

/** A program may keep an input in a store or a topic of its own, or else only in a process that was given it. */
function mayBeHeld(stage: Stage, input: Sent): boolean {
  const { settings, supervisor } = stage
  const { place } = input
  if (place === undefined || settings.hasReset || stage.since(0, 'write').some(({ topic }) => !settings.out.includes(topic))) return true
  return supervisor.newest.some(({ name, startedMs }) =>
    stage.deliveriesOf(input).some(({ process, atMs }) => process === name && atMs >= startedMs),
  )
}
