// Judges an experiment by its ids, after its faults are lifted. The judge is asked again and again, and either waits or decides.
// If no input is lost, state-verdict.ts goes on.
//
// Input goes on all the time. A *later input* is one that was written after the faults were lifted. The inputs of a partition that stand
// before its first later input with an output are judged; the others may still be on their way, in a batch for example.
// A later input that becomes a dead letter has not come out, and some later input must reach each place for results (main-place.ts).
// Otherwise a program would pass that takes its error path for ever.
// An input is lost only if all this holds:
// - a later input of each partition has come out
// - the program has committed a later offset, if it commits at all. Otherwise its next start would read it again
// - it does not wait in a topic that the program reads
// - no judged input has got an output for a quiet time, and an input from after that time has come out. So a busy machine, on which the
//   program stands still, makes the wait longer

import { duration, some } from '../../../util/words.ts'
import { placeName } from '../state/places.ts'
import type { Differing } from '../story/state-story.ts'
import type { ExperimentResult, Findings, Outcome, Verdict } from './result.ts'
import { hasDependencies, type RunSettings } from './subject.ts'
import {
  type Expectations,
  findingsOf,
  hasOutputIn,
  isDeadLetter,
  kindOf,
  learnExpectations,
  partitionOf,
  partsText,
  type Sent,
  type Tally,
} from './tally.ts'

/** Time without a new output after which the judge decides, in milliseconds. */
export const QUIET_MS = {
  /** Nothing is missing. Only doubles can still come. */
  whole: 1000,
  /** No running process has ever been given the missing inputs. */
  gone: 4000,
  /** Without faults: some lines of the sample have no output at all. */
  filtered: 5000,
  /** A running process may still try again. Clients wait up to 10 s before they connect again. */
  held: 15_000,
}
/** Time without progress after which a program is stuck. A healthy one may have to wait for a session of 45 s. */
export const STUCK_MS = 60_000
/** A program that is still at work after this time is undecided. */
export const LONGEST_MS = 600_000
/** A record may wait in a queue for this many times the limit of a stuck program. Then the experiment is undecided. */
export const QUEUE_PATIENCE = 10

/** `Pace.latencyMs` is the time for a backlog of at least this many inputs, if the program is slower than its input. */
const MEASURED_BACKLOG = 25

const STARVED = 'it makes no progress, but the machine is so busy that the brokers hardly run'

/** The pace of the program, as measured without faults. */
export interface Pace {
  /** From its start until it reads. */
  readonly startMs: number
  /** The longest time from an input to its first output. */
  readonly latencyMs: number
  /** The longest time between two commits. Undefined if it does not commit. */
  readonly commitMs: number | undefined
}

export interface VerdictEvidence {
  /** The time at which the outputs were read. */
  readonly nowMs: number
  readonly liftedMs: number
  /** The partitions of the input, as `partitionOf` names them. */
  readonly partitions: readonly string[]
  /** See `resultPlacesOf`. */
  readonly resultPlaces: readonly string[]
  readonly tally: Tally
  /** Inputs that the program has refused during the faults. They are judged if they have an output. */
  readonly refused: readonly Sent[]
  /** Undefined without faults: they are learned from the tally. */
  readonly expectations: Expectations | undefined
  readonly pace: Pace
  /** The times at which the first and the newest output of an input were seen, by its id. */
  readonly seen: ReadonlyMap<string, { readonly firstMs: number; readonly lastMs: number }>
  isCommitted(input: Sent): boolean
  /** False only if neither a running process nor a store of the program can have the input. */
  mayBeHeld(input: Sent): boolean
  /** True if the input may wait in an outbox. A relay may take as long as a stuck program to try it again. */
  isQueued(input: Sent): boolean
  /** The topic of the program in which a record of an input has waited, and the last reading at which it did, by its id. */
  readonly queued: ReadonlyMap<string, { readonly topic: string; readonly lastMs: number }>
  /** See `Flow.isUnderWay`. */
  isUnderWay(input: Sent): boolean
  /** Says why a copy is not back at work, as a clause, and when it has last worked. Undefined if all are back. */
  readonly absence: { readonly text: string; readonly sinceMs: number } | undefined
  /** See `Testbed.isStarved`. */
  readonly isStarved: boolean
  /** Says why harm may not be the program's fault, as a clause; undefined if it is. */
  readonly trouble: string | undefined
}

export interface Decision extends Partial<Pick<ExperimentResult, 'guesses' | 'uncompared'>> {
  readonly outcome: Outcome
  readonly detail: string
  readonly findings: Findings
  readonly judged: readonly Sent[]
  readonly expectations: Expectations
  /** Only if the outcome comes from the final state. */
  readonly differing?: Differing
}

export interface Waiting {
  readonly waitsFor: string
  /** The time since the last progress, and the time that is left unless there is more. */
  readonly waitedMs: number
  readonly leftMs: number
  /** True if more input would not shorten the wait. */
  readonly isIdle?: true
}

export type Promised = Pick<RunSettings, 'exactlyOnce' | 'ordered' | 'sameState' | 'stuckMs' | 'dependencies'>

export function judge(facts: VerdictEvidence, promised: Promised): Decision | Waiting {
  const { nowMs, liftedMs, tally, pace, absence, trouble } = facts
  const { judged, open } = divide(facts)
  const expectations = facts.expectations ?? learnExpectations(judged, tally)
  const findings = findingsOf(judged, tally, { expectations, ordered: promised.ordered })
  const decided = (outcome: Outcome, detail = ''): Decision => ({ outcome, detail, findings, judged, expectations })
  const broken = (outcome: Outcome, detail = '') => (trouble === undefined ? decided(outcome, detail) : decided('undecided', trouble))
  // A slow program may work through its whole backlog before anything comes out.
  const backlog = tally.inputs.filter(({ id, sentMs }) => sentMs <= liftedMs && (facts.seen.get(id)?.firstMs ?? Infinity) > liftedMs).length
  const stuckMs = (promised.stuckMs ?? STUCK_MS) + pace.startMs + pace.latencyMs * (2 + backlog / MEASURED_BACKLOG) + (pace.commitMs ?? 0)
  /** Waits until the program has made no progress for `stuckMs`. Then `outcome` holds. */
  const waiting = (waitsFor: string, progressMs: number, outcome: Outcome, detail = '') => {
    if (nowMs - progressMs >= stuckMs) return facts.isStarved ? decided('undecided', STARVED) : broken(outcome, detail)
    if (nowMs - liftedMs < LONGEST_MS + stuckMs) return { waitsFor, waitedMs: nowMs - progressMs, leftMs: progressMs + stuckMs - nowMs }
    return decided('undecided', `after ${duration(nowMs - liftedMs)} it is still working, and Ottla still waits for ${waitsFor}`)
  }

  const queueWait = (topic: string): Decision | Waiting => {
    const [waitsFor, waitedMs] = [`its records in ${topic}`, nowMs - liftedMs]
    const leftMs = QUEUE_PATIENCE * (promised.stuckMs ?? STUCK_MS) - waitedMs
    if (leftMs > 0) return { waitsFor, waitedMs, leftMs, isIdle: true }
    return decided(
      'undecided',
      `after ${duration(waitedMs)} Ottla still waits for ${waitsFor}. If these inputs count as handled, add --role ${topic}=dead-letters`,
    )
  }

  if (open.length > 0) {
    // Later inputs of the other partitions are no progress: they go on for ever.
    const awaited = tally.inputs.filter(input => input.sentMs <= liftedMs || open.includes(partitionOf(input)))
    const dead = new Set(awaited.filter(input => input.sentMs > liftedMs && isDeadLetter(input, tally, facts.expectations)))
    const progressMs = newestMs(
      awaited.filter(input => !dead.has(input)),
      'firstMs',
      facts,
    )
    const where = open[0] === '' ? '' : ` of ${some(open)}`
    if (absence !== undefined) return waiting(`a later input${where}`, progressMs, 'does-not-come-back', absence.text)
    const detail = `no input${where} has produced an output for ${duration(nowMs - progressMs)}${dead.size > 0 ? ', except as a dead letter' : ''}`
    return waiting(`a later input${where}`, progressMs, 'stuck', detail)
  }
  if (absence !== undefined) return waiting('all copies', absence.sinceMs, 'does-not-come-back', absence.text)

  const missingIds = new Set(findings.missing)
  const lacking = judged.filter(({ id }) => missingIds.has(id))
  const missing = lacking.filter(({ id }) => facts.queued.get(id)?.lastMs !== nowMs)
  if (judged.some(facts.isUnderWay))
    return waiting(
      'the later events of its input',
      newestMs(judged, 'lastMs', facts),
      'stuck',
      'it does not get through all events of an entity',
    )
  if (lacking.length > 0 && missing.length === 0) return queueWait(facts.queued.get(lacking[0]!.id)!.topic)
  const unreached = facts.resultPlaces.find(place => lacksLaterResult(place, facts, expectations))
  if (missing.length === 0 && unreached !== undefined) {
    const [place, sinceMs] = [placeName(unreached), Math.max(newestMs(judged, 'firstMs', facts), throughMs(facts))]
    return waiting(
      `a later input in ${place}`,
      sinceMs,
      'stuck',
      `inputs produce outputs, but none has appeared in ${place} for ${duration(nowMs - sinceMs)}`,
    )
  }
  const dequeuedMs = missing.map(({ id }) => facts.queued.get(id)?.lastMs ?? 0)
  const quietSinceMs = Math.max(newestMs(judged, 'lastMs', facts), throughMs(facts), ...dequeuedMs)
  const quietUntilMs = quietSinceMs + quietMs(facts, { missing, judged, expectations })
  if (missing.length === 0) return nowMs < quietUntilMs ? waiting('a quiet time', nowMs, 'undecided') : decided(worstOf(findings, promised))
  if (pace.commitMs !== undefined && !missing.some(facts.isCommitted)) {
    const detail = `later inputs produce outputs, but for ${duration(nowMs - quietSinceMs)} it has neither finished nor committed earlier ones`
    return waiting('its commit', quietSinceMs, 'stuck', detail)
  }
  const hasGoneOn = tally.inputs.some(input => input.sentMs >= quietUntilMs && isLater(input, facts))
  const isHalf = hasDependencies(promised) && missing.every(({ id }) => tally.byId.has(id))
  const loss: [Outcome, string?] = isHalf ? ['half', halfText(missing[0]!, tally, expectations)] : ['lost']
  if (!hasGoneOn) return waiting('a quiet time', Math.min(nowMs, quietUntilMs), ...loss)
  return missing.every(facts.isQueued) ? waiting('its outbox', quietSinceMs, ...loss) : broken(...loss)
}

function halfText(input: Sent, tally: Tally, expectations: Expectations): string {
  return `${input.id}${input.isRefused ? ' was refused, but' : ''} has ${partsText(input, tally, expectations)}`
}

/** The time of the newest output of these inputs, and not before the faults were lifted. */
function newestMs(inputs: readonly Sent[], time: 'firstMs' | 'lastMs', { seen, liftedMs }: VerdictEvidence): number {
  return inputs.reduce((newest, { id }) => Math.max(newest, seen.get(id)?.[time] ?? 0), liftedMs)
}

/** The time from which each partition has had a later input with an output. */
function throughMs(facts: VerdictEvidence): number {
  const later = facts.tally.inputs.filter(input => isLater(input, facts))
  const firstMs = (inputs: readonly Sent[]) => inputs.reduce((first, { id }) => Math.min(first, facts.seen.get(id)!.firstMs), Infinity)
  return Math.max(...[...Map.groupBy(later, partitionOf).values()].map(firstMs))
}

function isLater(input: Sent, { liftedMs, seen, tally, expectations }: VerdictEvidence): boolean {
  return !input.isAborted && input.sentMs > liftedMs && seen.has(input.id) && !isDeadLetter(input, tally, expectations)
}

function lacksLaterResult(place: string, { tally, liftedMs }: VerdictEvidence, expectations: Expectations): boolean {
  const isExpected = [...expectations.values()].some(({ byTopic }) => byTopic.has(place))
  return isExpected && !tally.inputs.some(input => input.sentMs > liftedMs && hasOutputIn(place, input, tally))
}

/** `open`: the partitions of which no later input has come out. */
function divide(facts: VerdictEvidence): { readonly judged: Sent[]; readonly open: string[] } {
  const open = new Set(facts.partitions)
  const judged = facts.tally.inputs.filter(input => {
    if (isLater(input, facts)) open.delete(partitionOf(input))
    return !input.isAborted && open.has(partitionOf(input))
  })
  return { judged: [...judged, ...facts.refused.filter(({ id }) => facts.tally.byId.has(id))], open: [...open] }
}

function quietMs(facts: VerdictEvidence, o: Pick<Decision, 'judged' | 'expectations'> & { readonly missing: readonly Sent[] }): number {
  const slackMs = facts.pace.latencyMs
  if (o.missing.length > 0) return slackMs + (o.missing.some(facts.mayBeHeld) ? QUIET_MS.held : QUIET_MS.gone)
  if (facts.expectations !== undefined) return QUIET_MS.whole
  // Without faults, an input with fewer outputs than the others may only be slow. It would lower what is expected of all.
  const countOf = ({ id }: Sent) => facts.tally.byId.get(id)?.length ?? 0
  if (o.judged.some(input => countOf(input) > o.expectations.get(kindOf(input))!.total)) return slackMs + QUIET_MS.held
  return o.judged.some(input => countOf(input) === 0) ? slackMs + QUIET_MS.filtered : QUIET_MS.whole
}

/** A finding that violates the guarantee comes before one that is allowed. */
export function worstOf({ aborted, twice, outOfOrder }: Findings, promised: Promised): Outcome {
  const found = (
    [
      ['aborted', aborted],
      ['twice', twice],
      ['out-of-order', outOfOrder],
    ] as const
  ).flatMap(([outcome, ids]) => (ids.length > 0 ? [outcome] : []))
  return found.find(outcome => breaksPromise(outcome, promised)) ?? found[0] ?? 'ok'
}

export function breaksPromise(outcome: Outcome, { exactlyOnce, ordered, sameState = false }: Promised): boolean {
  if (outcome === 'differs') return sameState
  if (outcome === 'twice' || outcome === 'aborted') return exactlyOnce
  if (outcome === 'out-of-order') return ordered
  return outcome === 'lost' || outcome === 'half' || outcome === 'stuck' || outcome === 'does-not-come-back'
}

/**
 * An experiment that cannot aim at the program is not held against it. But a promise is only kept if some fault has hit.
 * @param results  the run without faults first
 */
export function verdictOf(results: readonly Pick<ExperimentResult, 'outcome' | 'breaksPromise'>[]): Verdict {
  if (results.some(({ outcome }) => outcome === 'does-not-work')) return 'does-not-work'
  if (results.some(each => each.breaksPromise)) return 'broken'
  if (results.some(({ outcome }) => outcome === 'undecided')) return 'undecided'
  const experiments = results.slice(1)
  return experiments.length > 0 && experiments.every(({ outcome }) => outcome === 'cannot-aim') ? 'undecided' : 'kept'
}
