// One experiment from the start of the program to its verdict, and the run without faults.
import { duration } from '../../../util/words.ts'
import { commitWaitMs, patienceMs } from './aiming.ts'
import { begin, crashLoopOf } from './beginning.ts'
import type { Experiment } from './experiments.ts'
import { decide } from './facts.ts'
import { CHECKED, countsText, emptyPlacesOf, mainCandidatesOf, placeName, resultPlacesOf, untestedText } from './main-place.ts'
import { commitMsOf, habitsOf, type Profile } from './profile.ts'
import { countsByTopic, hasOrder, hasOutputIn, partitionOf } from './tally.ts'
import { type Testbed, Undecided } from './testbed.ts'
import { type Decision, QUIET_MS, STUCK_MS } from './verdict.ts'

/** Number of inputs without faults, unless the sample needs more. */
const INPUTS = 50
/** Time after which the run without faults tries no more lines of a long sample. */
const SAMPLE_MS = 20_000
/** Longest interval of commits that is waited for. Flink and Kafka Connect commit each minute. */
const FIRST_COMMIT_MS = 65_000

/** The program does not work without faults. The message is a clause that says why. */
export class DoesNotWork extends Error {}

/** @throws DoesNotWork, Undecided */
export async function tryWithoutFaults(testbed: Testbed): Promise<{ readonly decision: Decision; readonly profile: Profile }> {
  const { flow, settings, nowMs, log } = testbed
  const startedMs = nowMs()
  const failure = await begin(testbed, { copies: settings.copies, limitMs: STUCK_MS })
  if (failure !== undefined) throw new DoesNotWork(failure)
  const [startMs, beganMs] = [nowMs() - startedMs, nowMs()]
  // Each line is sent twice, which shows whether its outputs depend on the line alone.
  const count = Math.max(INPUTS, 2 * settings.lineCount * Math.max(1, settings.in.length))
  const sampledMs = (await testbed.until('its input', SAMPLE_MS, () => flow.begun[count - 1])) ?? nowMs()
  const liftedMs = Math.max(sampledMs, await firstResults(testbed, { startMs, beganMs }))
  flow.isProbing = true

  const latencyMs = () => flow.tally.inputs.reduce((most, { id, sentMs }) => Math.max(most, (flow.seen.get(id)?.firstMs ?? 0) - sentMs), 0)
  const question = { liftedMs, expectations: undefined, pace: () => ({ startMs, latencyMs: latencyMs(), commitMs: undefined }) }
  checkWorks(await decide(testbed, question))
  const hasOffsets = habitsOf(log.events).hasGroup || testbed.since(0, 'position').some(({ source }) => source === 'committed')
  if (hasOffsets) await testbed.until('its first commit', FIRST_COMMIT_MS - (nowMs() - beganMs), () => commitMsOf(log.events) !== undefined)
  // A topic that stays empty counts as one for dead letters, so a slow second output needs its time.
  const hasAll = () => settings.out.every(topic => flow.tally.outputs.some(({ place }) => place?.topic === topic))
  await testbed.until('outputs in the other topics', QUIET_MS.filtered, hasAll)
  const decision = checkWorks(await decide(testbed, question))
  const { expectations, judged } = decision
  if (settings.ordered && !hasOrder(judged, flow.tally))
    throw new Undecided('--ordered has nothing to compare: the outputs of each input lie in several partitions. Give them one key')
  const detail = decision.detail || untestedText(settings, countsByTopic(flow.tally.outputs))
  return {
    decision: { ...decision, detail },
    profile: { ...habitsOf(log.events), startMs, latencyMs: latencyMs(), expectations, window: flow.window },
  }
}

/**
 * Waits for a result in each place that must have one.
 * @returns the time at which the input was written that the last of these results belongs to
 * @throws DoesNotWork, Undecided
 */
async function firstResults(
  testbed: Testbed,
  { startMs, beganMs }: { readonly startMs: number; readonly beganMs: number },
): Promise<number> {
  const { flow, settings, nowMs } = testbed
  const counts = () => countsByTopic(flow.tally.outputs)
  const empty = () => emptyPlacesOf(settings, counts())
  await testbed.until('its first result', FIRST_COMMIT_MS + startMs, () => empty().length === 0 || crashLoopOf(testbed))
  const firstMs = (place: string) => flow.tally.inputs.find(input => hasOutputIn(place, input, flow.tally))?.sentMs ?? 0
  if (empty().length === 0) return Math.max(...resultPlacesOf(settings).map(firstMs))
  const places = flow.seen.size === 0 ? [...settings.out, ...(settings.hasCheck ? [CHECKED] : [])] : empty()
  const none = `no id of an input has appeared in ${places.map(placeName).join(' or ')} within ${duration(nowMs() - beganMs)}`
  if (flow.seen.size === 0) throw new DoesNotWork(crashLoopOf(testbed) ?? none)
  const candidates = mainCandidatesOf(settings)
  if (!settings.hasCheck && candidates.some(place => counts().has(place))) {
    const doubt = `the usual results may belong in ${candidates.join(' or in ')}, and there are ${countsText(settings, counts())}`
    throw new Undecided(`${doubt}. Name the usual topic first in --out, or give it a --sample that reaches both`)
  }
  const advice = 'If it takes only its error path, give it input that it accepts with --sample. Name the usual topic first in --out'
  throw new DoesNotWork(`${none}: there are ${countsText(settings, counts())}. ${advice}`)
}

function checkWorks(decision: Decision): Decision {
  const { outcome, detail, findings } = decision
  if (outcome === 'undecided') throw new Undecided(detail)
  if (outcome === 'stuck' || outcome === 'does-not-come-back') throw new DoesNotWork(detail)
  if (outcome !== 'lost') return decision
  const lacking = `${findings.missing.length} of ${findings.inputs} inputs have no output`
  throw new DoesNotWork(`${lacking}, while others have one that differ from them only in their id`)
}

/** @throws Undecided */
export async function tryExperiment(testbed: Testbed, { begins, run }: Experiment, profile: Profile): Promise<Decision> {
  const { flow, settings } = testbed
  const copies = begins === 'one copy short' ? Math.max(1, settings.copies - 1) : settings.copies
  const failure = await begin(testbed, { copies, limitMs: patienceMs(profile) })
  const advice = settings.hasReset ? '' : '. If it keeps something from the experiment before, empty that with --reset COMMAND'
  if (failure !== undefined) throw new Undecided(`before the fault, ${failure}${advice}`)
  if (begins !== 'at once') {
    await testbed.must('its first outputs, before the fault', patienceMs(profile), () => flow.isThrough)
    // Without a commit in each partition, each restart, and each new leader of a share group, would be 'kill-before-first-commit'.
    const stored = () => testbed.since(0, 'commit').flatMap(place => (place.isDone ? partitionOf({ place }) : []))
    const committed = () => flow.tally.inputs.filter(testbed.isCommitted).map(partitionOf)
    const isCommitted = () => [stored(), committed()].every(partitions => flow.partitions.every(each => partitions.includes(each)))
    if (profile.mayStartAtEnd && profile.commitMs !== undefined) await testbed.until('its first commit', commitWaitMs(profile), isCommitted)
  }
  const remark = await run(testbed, profile)
  flow.highLoad = undefined
  flow.isProbing = true
  const decision = await decide(testbed, { liftedMs: testbed.nowMs(), expectations: profile.expectations, pace: () => profile })
  return { ...decision, detail: decision.detail || (remark ?? '') }
}
