// A chaos run of any program: first without faults, then each experiment, each on a clean cluster.
import { RealClock } from '../../../env/real/clock.ts'
import { holdWhile } from '../../../env/real/hold.ts'
import type { World } from '../../testing/embedded/machines.ts'
import { eventsOf, type LogEvent } from '../story/events.ts'
import { hintsOf } from '../story/hints.ts'
import type { HarmKind } from '../story/life.ts'
import { readable, withoutRepeats } from '../story/output.ts'
import { seenOf } from '../story/seen.ts'
import { type RecordStory, storyOf } from '../story/story.ts'
import { timelineOf } from '../story/timeline.ts'
import { EXPERIMENTS, obstacleOf } from './experiments.ts'
import type { Profile } from './profile.ts'
import {
  EXPERIMENT_NAMES,
  type ExperimentResult,
  type Findings,
  type Outcome,
  type RunListener,
  type RunResult,
  WITHOUT_FAULTS,
} from './result.ts'
import type { OpenSubject, RunSettings } from './subject.ts'
import { overtaken } from './tally.ts'
import { Mishap, Testbed, type TestbedOptions, Undecided } from './testbed.ts'
import { DoesNotWork, tryExperiment, tryWithoutFaults } from './trial.ts'
import { breaksPromise, type Decision, verdictOf } from './verdict.ts'

const OUTPUT_LINES = 20
/** How often an experiment begins anew after a `Mishap`. No verdict on the program is ever tried again. */
const RETRIES = 2
/** Time from SIGTERM to SIGKILL at the end of an experiment. */
const GRACE_MS = 10_000
const NO_FINDINGS: Findings = { inputs: 0, outputs: 0, outputsByTopic: {}, missing: [], twice: [], aborted: [], outOfOrder: [] }
/** The outcomes that the program's output and its requests help to explain. */
const UNEXPLAINED: readonly Outcome[] = ['does-not-work', 'undecided', 'stuck', 'does-not-come-back']
const HARMS: Partial<Record<Outcome, HarmKind>> = {
  lost: 'lost',
  twice: 'twice',
  aborted: 'aborted',
  'out-of-order': 'reordered',
  stuck: 'stuck',
  'does-not-come-back': 'gone',
}

type Heading = Pick<ExperimentResult, 'name' | 'title' | 'round'>
type Ending = Pick<ExperimentResult, 'outcome' | 'detail'> &
  Partial<Pick<Decision, 'findings'>> & { readonly story?: RecordStory | undefined; readonly isMishap?: boolean }

/**
 * @param world  time and network of the clusters. Default: the real ones
 * @throws the error of `open`, or of a cluster that cannot start, before the first result; later ones leave their experiment undecided
 */
export function runProgram(settings: RunSettings, open: OpenSubject, listener: RunListener = {}, world?: World): Promise<RunResult> {
  return holdWhile(() => new Run(settings, open, listener, world).all())
}

class Run {
  readonly #testbeds: Omit<TestbedOptions, 'profile' | 'onWait' | 'hasOneLeader'>
  readonly #listener: RunListener
  readonly #plan: readonly (Heading & { readonly name: keyof typeof EXPERIMENTS })[]
  readonly #results: ExperimentResult[] = []
  readonly #logs: (readonly LogEvent[])[] = []
  #graceMs = GRACE_MS

  constructor(settings: RunSettings, open: OpenSubject, listener: RunListener, world: World | undefined) {
    const names = EXPERIMENT_NAMES.filter(name => settings.only?.includes(name) ?? EXPERIMENTS[name].isFor?.(settings) ?? true)
    this.#testbeds = { clock: world?.clock ?? new RealClock(), world, settings, open, signal: listener.signal }
    this.#listener = listener
    this.#plan = names.flatMap(name =>
      Array.from({ length: settings.repeat }, (_, i) => ({ name, title: EXPERIMENTS[name].title, round: i + 1 })),
    )
  }

  async all(): Promise<RunResult> {
    const { clock, settings } = this.#testbeds
    const beganAt = clock.now()
    let profile: Profile | undefined
    await this.#one({ name: WITHOUT_FAULTS, title: 'without faults', round: 1 }, undefined, async testbed => {
      const tried = await tryWithoutFaults(testbed)
      profile = tried.profile
      return tried.decision
    })
    for (const heading of this.#plan) {
      if (profile === undefined) break
      const experiment = EXPERIMENTS[heading.name]
      const obstacle = obstacleOf(experiment, profile, settings)
      if (obstacle === undefined) await this.#one(heading, profile, testbed => tryExperiment(testbed, experiment, profile!))
      else this.#report(heading, { outcome: 'cannot-aim', detail: obstacle }, [], 0)
    }
    return {
      verdict: verdictOf(this.#results),
      experiments: this.#results,
      hints: hintsOf(this.#logs),
      durationMs: Math.round(clock.now() - beganAt),
    }
  }

  async #one(
    heading: Heading,
    profile: Profile | undefined,
    attempt: (testbed: Testbed) => Promise<Decision>,
    retries = RETRIES,
  ): Promise<void> {
    const { clock, signal } = this.#testbeds
    const beganAt = clock.now()
    const progress = { name: heading.name, title: heading.title, number: this.#results.length + 1, total: this.#plan.length + 1 }
    const onWait: TestbedOptions['onWait'] = ({ flow }, what) =>
      this.#listener.onProgress?.({ ...progress, doing: `waiting for ${what}`, inputs: flow.count, outputs: flow.tally.outputs.length })
    const hasOneLeader = heading.name !== WITHOUT_FAULTS && EXPERIMENTS[heading.name].hasOneLeader === true
    let testbed: Testbed
    try {
      testbed = await Testbed.open({ ...this.#testbeds, profile, hasOneLeader, onWait })
    } catch (error) {
      if (profile === undefined) throw error
      signal?.throwIfAborted()
      return this.#report(heading, { outcome: 'undecided', detail: (error as Error).message }, [], clock.now() - beganAt)
    }
    let ending: Ending
    let events: readonly LogEvent[]
    try {
      ending = await attempt(testbed).then(decision => ({ ...decision, story: storyFor(testbed, decision) }), endingOf)
      // The end of the processes is not part of the experiment.
      events = [...testbed.log.events]
    } finally {
      // A program that ignores SIGTERM would cost this time in each experiment.
      if (!(await testbed.close(signal?.aborted ? 0 : this.#graceMs))) this.#graceMs = 0
    }
    if (ending.isMishap && retries > 0) return this.#one(heading, profile, attempt, retries - 1)
    this.#logs.push(events)
    this.#report(heading, ending, events, clock.now() - beganAt)
  }

  #report(
    heading: Heading,
    { outcome, detail, findings = NO_FINDINGS, story }: Ending,
    events: readonly LogEvent[],
    durationMs: number,
  ): void {
    const isUnexplained = UNEXPLAINED.includes(outcome) && events.length > 0
    const output = isUnexplained ? withoutRepeats(eventsOf(events, 'output')).slice(-OUTPUT_LINES) : []
    const result: ExperimentResult = {
      ...heading,
      outcome,
      breaksPromise: breaksPromise(outcome, this.#testbeds.settings),
      detail,
      ...findings,
      durationMs: Math.round(durationMs),
      output: output.map(({ text }) => readable(text)),
      brokersSaw: isUnexplained ? seenOf(events) : [],
      ...(story && { story }),
      timeline: timelineOf(events, story),
    }
    this.#results.push(result)
    this.#listener.onResult?.(result)
  }
}

function endingOf(error: unknown): Ending {
  if (error instanceof DoesNotWork) return { outcome: 'does-not-work', detail: error.message }
  if (error instanceof Undecided) return { outcome: 'undecided', detail: error.message, isMishap: error instanceof Mishap }
  throw error
}

function storyFor({ log, flow: { tally }, settings }: Testbed, { outcome, findings, judged }: Decision): RecordStory | undefined {
  const kind = HARMS[outcome]
  if (kind === undefined) return undefined
  const ids = new Set(
    { twice: findings.twice, aborted: findings.aborted, reordered: findings.outOfOrder }[kind as string] ?? findings.missing,
  )
  const overtakers = kind === 'reordered' ? overtaken(judged, tally) : undefined
  const records = tally.inputs
    .filter(({ id }) => ids.has(id))
    .map(({ id, place, sentMs }) => ({ id, place, writtenAtMs: sentMs, overtakenBy: overtakers?.get(id) }))
  return storyOf(log.events, { kind, outputs: settings.out, records, hasHiddenStore: settings.hasReset === true || settings.hasCheck })
}
