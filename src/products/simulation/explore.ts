// A whole simulation test: a run without faults, twice; the runs that have failed before; then the seeds, until one fails.

import { environmentVariable } from '../../env/real/process.ts'
import { visible } from '../../util/quote.ts'
import { counted } from '../../util/words.ts'
import type { DrawnStory } from '../operations/drawing/timeline.ts'
import { drawPlan, type Profile } from './draw-plan.ts'
import type { Plan } from './faults.ts'
import { harmOf } from './harm/harm.ts'
import { keepRun, keptRuns, keptRunsFile } from './kept-runs.ts'
import { differenceMessage, failureMessage, messageOf, noFaultMessage, timed } from './messages.ts'
import { writeReport } from './report.ts'
import { type RunResult, runPlan, type Scenario, type Watching } from './run/run.ts'
import { sharedStateOf } from './sandbox/shared-state/shared-state.ts'
import { printAtOnce, shortPath, type TestRunner } from './sandbox/test-file.ts'
import { runSeeds, type Seeds } from './seeds.ts'
import { smallestFailure } from './smallest.ts'
import { help, type Task } from './worker-pool.ts'

export interface SimulatedTest extends Scenario {
  readonly name: string
  /** The name, with a number if an earlier test of the file has the same one. */
  readonly key: string
  readonly runner: TestRunner['name']
}

const COMMANDS: Readonly<Record<TestRunner['name'], string>> = { vitest: 'npx vitest run', jest: 'npx jest', 'node:test': 'node --test' }

/** The run without drawn faults. It shows what the programs do, so that faults can aim at it. */
const CALM: Plan = { seed: 0, faults: [] }
const MAX_DRAWS = 4

/** @throws Error with the story of the smallest run that fails */
export async function explore(test: SimulatedTest): Promise<void> {
  const onlySeed = wholeVariable('OTTLA_SEED')
  const calm = await runTwice(test, CALM, { seeksEarlyFunctions: true })
  if (calm.failure !== undefined) throw await explained(test, calm)
  for (const warning of [...calm.causes, ...calm.warnings]) warn(test, `without random faults, ${warning}`)
  const seeds = seedsAfter(test, calm)
  const kept = test.settings.keepFailures ? keptRuns(test.file, test.key) : []
  if (onlySeed === 0) return replay(test, CALM)
  if (onlySeed !== undefined) return replay(test, kept.find(({ seed }) => seed === onlySeed) ?? (await seeds.runSeed(onlySeed)).plan)
  for (const plan of kept) await runKept(test, plan)
  const count = wholeVariable('OTTLA_SEEDS') ?? test.settings.seeds
  const { failed, withoutFault } = await runSeeds(test, seeds, count)
  if (failed !== undefined) throw await explained(test, failed)
  if (withoutFault === 0 || test.settings.faults.length === 0) return
  if (withoutFault === count) throw new Error(noFaultMessage(test.settings.faults))
  warn(test, `no random fault happened in ${withoutFault} of ${count} seeds.`)
}

/** Does the part of a helper in a test that another process explores. */
export function helpExplore(test: SimulatedTest, task: Task): Promise<void> {
  return help(task, async () => seedsAfter(test, await runPlan(test, CALM, { seeksEarlyFunctions: true })))
}

function seedsAfter(test: SimulatedTest, calm: RunResult): Seeds {
  return { calm, runSeed: seed => runWithFaults(test, seed, calm.profile) }
}

/** Each seed has its own times and steps, so its faults may all miss. That run then shows where to aim. */
async function runWithFaults(test: SimulatedTest, seed: number, calm: Profile): Promise<RunResult> {
  const run = wholeVariable('OTTLA_TWICE') === 1 ? runTwice : runPlan
  for (let attempt = 1, profile = calm; ; attempt++) {
    const result = await run(test, drawPlan({ seed, attempt, types: test.settings.faults }, profile))
    if (result.failure !== undefined || result.happened.length > 0 || result.plan.faults.length === 0 || attempt === MAX_DRAWS)
      return result
    profile = result.profile
  }
}

async function runKept(test: SimulatedTest, plan: Plan): Promise<void> {
  const result = await runPlan(test, plan)
  if (result.failure !== undefined) throw await explained(test, result)
  if (result.happened.length === plan.faults.length) return
  const missed = `${plan.faults.length - result.happened.length} of its ${counted(plan.faults.length, 'fault')} did not happen`
  const advice = `If the program has another name or other steps now, change or delete the entry in ${shortPath(keptRunsFile(test.file))}.`
  warn(test, `the kept run of seed ${plan.seed} passes, but ${missed}. ${advice}`)
}

function warn({ name }: SimulatedTest, text: string): void {
  printAtOnce(`Warning: ${visible(name)}: ${text}\n`)
}

/** Runs one plan, and prints all that happens in it. */
async function replay(test: SimulatedTest, plan: Plan): Promise<void> {
  const first = await runTwice(test, plan)
  const result = first.failure === undefined ? first : await smallestFailure(test, first)
  const lines = [...result.story, ...result.output].sort((a, b) => a.atMs - b.atMs)
  printAtOnce([`${visible(test.name)}, seed ${plan.seed}, trace ${result.hash}`, ...lines.map(timed), ''].join('\n'))
  if (result.failure !== undefined) throw await failureOf(test, result)
  const page = await writeReport(test, result)
  if (page !== undefined) printAtOnce(`As a page: ${page}\n`)
}

/** @throws Error if the runs differ, or if the program does something that cannot be simulated */
async function runTwice(test: SimulatedTest, plan: Plan, first: Watching = {}): Promise<RunResult> {
  const run = async (watching: Watching) => unlessRefused(await runPlan(test, plan, { ...watching, notesActs: true }))
  const [one, other] = [await run(first), await run({})]
  if (areAlike(one, other)) return one
  const state = sharedStateOf(test)
  const resetCount = state.resetFiles.size
  const error = await differenceOf(test, one, other)
  // Three things that packages do show only now: they keep state on this path, load late, or cannot be put back to before their first use.
  const hasBroken = one.failure === undefined && other.failure !== undefined && resetCount > 0
  if (state.hasOwnCache || !(state.resetFiles.size > resetCount || state.loadedLate.size > 0 || hasBroken)) throw error
  state.keepFirstRun()
  const [again, last] = [await run({}), await run({})]
  if (areAlike(again, last) && (again.failure === undefined) === (one.failure === undefined)) return again
  throw error
}

function areAlike(one: RunResult, other: RunResult): boolean {
  return one.hash === other.hash && (one.failure === undefined) === (other.failure === undefined)
}

/** A real clock on a path that only this plan takes would be the better explanation, so one more run looks for it. */
async function differenceOf(test: SimulatedTest, one: RunResult, other: RunResult): Promise<Error> {
  unlessRefused(await runPlan(test, one.plan, { seeksEarlyFunctions: true }))
  return new Error(differenceMessage(one, other, sharedStateOf(test)))
}

function unlessRefused(result: RunResult): RunResult {
  if (result.failure?.isRefusal) throw result.failure.error
  return result
}

async function explained(test: SimulatedTest, failed: RunResult): Promise<Error> {
  const again = await runTwice(test, unlessRefused(failed).plan)
  if (again.failure === undefined) return differenceOf(test, failed, again)
  return failureOf(test, await smallestFailure(test, again))
}

async function failureOf(test: SimulatedTest, result: RunResult): Promise<Error> {
  const { plan, failure } = result
  const logged = await withLog(test, result)
  const harm = logged.log && (await harmIn(test, logged))
  const hints = [
    `Again: OTTLA_SEED=${plan.seed} ${COMMANDS[test.runner]} ${shortPath(test.file)}`,
    `As a page: ${(await writeReport(test, logged, harm)) ?? 'the same with OTTLA_REPORT=run.html'}`,
  ]
  if (test.settings.keepFailures && plan.seed !== 0) hints.push(keep(test, plan))
  const error = new Error(failureMessage(logged, harm, hints))
  // The runner shows the line of the failed expectation. As a cause, the error would be printed twice.
  const frames = String(Object(failure?.error).stack).match(/^ +at .*$/gm) ?? []
  return Object.assign(error, { stack: [`Error: ${error.message}`, ...frames].join('\n') })
}

/** Plays a run once more with a request log, which would make all runs slower. */
async function withLog(test: SimulatedTest, result: RunResult): Promise<RunResult> {
  const again = test.signal.aborted || result.profile.programs.length === 0 ? result : await runPlan(test, result.plan, { isLogging: true })
  return again.hash === result.hash ? again : result
}

async function harmIn(test: SimulatedTest, failed: RunResult): Promise<DrawnStory | undefined> {
  const calm = failed.plan.seed === 0 || test.signal.aborted ? undefined : await runPlan(test, CALM, { isLogging: true })
  return harmOf({ failed, calm: calm?.failure === undefined ? calm : undefined, message: messageOf(failed.failure?.error) })
}

/** @returns a sentence about it */
function keep({ file, key }: SimulatedTest, plan: Plan): string {
  try {
    keepRun(file, key, plan)
    return `This run is kept in ${shortPath(keptRunsFile(file))}, and runs first from now on.`
  } catch (error) {
    return `This run could not be kept: ${(error as Error).message}`
  }
}

function wholeVariable(name: string): number | undefined {
  const text = environmentVariable(name)?.trim() || undefined
  if (text !== undefined && !/^\d{1,15}$/.test(text)) throw new RangeError(`${name} must be a whole number, not ${JSON.stringify(text)}.`)
  return text === undefined ? undefined : Number(text)
}
