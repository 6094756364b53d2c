// The first run of a program. It shows whether the program works, and gives the profile by which experiments aim and judge.

import { duration, some } from '../../../util/words.ts'
import { isLookup, isStore, kindOfStore } from '../dependencies/dependency.ts'
import { CHECKED, kindOfPlace, placeName, suggestionOf } from '../state/places.ts'
import { begin, crashLoopOf } from './beginning.ts'
import { decide } from './facts.ts'
import { LEAST_WINDOW } from './flow.ts'
import { ANY_STORE, countsText, emptyPlacesOf, isUsualStore, mainCandidatesOf, resultPlacesOf, untestedText } from './main-place.ts'
import { FIRST_COMMIT_MS } from './offsets.ts'
import { type Course, commitMsOf, habitsOf, type Profile } from './profile.ts'
import type { References } from './references.ts'
import { keyedLanes, lanesOf } from './script.ts'
import { placesOf, unsteadyStores } from './stores.ts'
import { hasDependencies } from './subject.ts'
import { followsInput, watchForSums } from './sums.ts'
import { countsByTopic, hasOrder, hasOutputIn, placeNameOf } from './tally.ts'
import { type Testbed, Undecided } from './testbed.ts'
import { type Decision, QUIET_MS, STUCK_MS } from './verdict.ts'

/** Number of inputs without faults, unless the sample needs more. */
const INPUTS = 50
/** Time after which the run without faults tries no more lines of a long sample. */
const SAMPLE_MS = 20_000

const STEADY_SUMS = 'If a sum depends on the order of its inputs, give them one key in the sample'
const SHOW_RESULTS = 'Name a field that the program stores with --id, or print the results with --check'

/** The program does not work without faults. The message is a clause that says why. */
export class DoesNotWork extends Error {}

export interface FirstRun {
  readonly decision: Decision
  readonly profile: Profile
  /**
   * @param references  or the reason why there are none
   * @throws DoesNotWork, Undecided if the usual results hold no ids, and cannot be judged by a comparison
   */
  checkSums(references: References | string): void
}

/** @throws DoesNotWork, Undecided */
export async function tryWithoutFaults(testbed: Testbed): Promise<FirstRun> {
  const { flow, ledger, settings, nowMs, log } = testbed
  const { stuckMs = STUCK_MS, dependencies = [] } = settings
  const startedMs = nowMs()
  const failure = await begin(testbed, { copies: settings.copies, limitMs: stuckMs })
  if (failure !== undefined) throw new DoesNotWork(failure)
  const [startMs, beganMs] = [nowMs() - startedMs, nowMs()]
  // Each line is sent twice, which shows whether its outputs depend on the line alone.
  const count = Math.max(INPUTS, 2 * settings.lineCount * Math.max(1, settings.in.length))
  const sampledMs = (await testbed.until('its input', SAMPLE_MS, () => flow.begun[count - 1])) ?? nowMs()
  const { sentMs, sums } = await firstResults(testbed, { startMs, beganMs })
  const liftedMs = Math.max(sampledMs, sentMs)
  ledger.isCountedByOffsets =
    sums.length > 0 && ledger.tally.outputs.every(output => suggestionOf(placeNameOf(output), settings) !== 'result')
  flow.isProbing = true

  const latencyMs = () =>
    ledger.isCountedByOffsets
      ? (commitMsOf(log.events) ?? QUIET_MS.whole)
      : ledger.tally.inputs.reduce((most, { id, sentMs }) => Math.max(most, (ledger.seen.get(id)?.firstMs ?? 0) - sentMs), 0)
  const question = { liftedMs, expectations: undefined, pace: () => ({ startMs, latencyMs: latencyMs(), commitMs: undefined }) }
  const works = async () => checkWorks(testbed, await decide(testbed, question))
  await works()
  const hasOffsets = habitsOf(log.events).hasGroup || testbed.since(0, 'position').some(({ source }) => source === 'committed')
  if (hasOffsets) await testbed.until('its first commit', FIRST_COMMIT_MS - (nowMs() - beganMs), () => commitMsOf(log.events) !== undefined)
  // A topic that stays empty counts as one for dead letters, so a slow second output needs its time.
  const hasAll = () => settings.out.every(topic => sums.includes(topic) || ledger.tally.outputs.some(({ place }) => place?.topic === topic))
  await testbed.until('outputs in the other topics', QUIET_MS.filtered, hasAll)
  await testbed.must('its connection to its database', STUCK_MS, () => !testbed.mayBypass)
  await testbed.until('its rows and calls', QUIET_MS.held, () =>
    dependencies.every(kind => kind === 'proxy' || storesOf(testbed).map(kindOfStore).includes(kind)),
  )
  if (hasDependencies(settings)) {
    const { judged } = await works()
    ledger.leaveOut(unsteadyStores(judged, ledger.tally, testbed.traffic.usedStores(), settings))
  }
  const decision = await works()
  const { judged } = decision
  if (settings.ordered && !hasOrder(judged, ledger.tally))
    throw new Undecided('--ordered has nothing to compare: the outputs of each input are in several partitions. Give them one key')
  const [habits, { rows }] = [habitsOf(log.events), ledger.state()]
  if (ledger.isCountedByOffsets) flow.window = Math.max(LEAST_WINDOW, 2 * habits.commitSpan)
  const course = courseOf(testbed, decision)
  const untested = untestedText(settings, topic => course.places.some(({ name, role }) => name === topic && role === 'dead-letters'))
  return {
    decision: { ...decision, detail: decision.detail || untested },
    profile: { ...habits, ...course, stuckMs, startMs, latencyMs: latencyMs() },
    checkSums(references) {
      if (sums.length === 0 || (typeof references !== 'string' && sums.some(place => followsInput(place, rows, references)))) return
      const reason =
        typeof references === 'string'
          ? `it cannot be compared: ${references}`
          : `no reproducible value there depends on the input. ${STEADY_SUMS}. ${SHOW_RESULTS}`
      const text = `it writes to ${some(sums.map(placeName))}, but the ids of the inputs are not stored there, and ${reason}`
      throw sums.some(isStore) || typeof references === 'string' ? new Undecided(text) : new DoesNotWork(text)
    },
  }
}

function courseOf({ flow, ledger, traffic, offsets, settings }: Testbed, { judged, expectations }: Decision): Course {
  const [state, counted] = [ledger.state(), [...countsByTopic(ledger.tally.outputs).keys()]]
  const places = placesOf({ ...state, judged, counted, used: traffic.usedStores(), consumed: offsets.consumedTopics() }, settings)
  const overwritten = places.flatMap(({ name, role }) => (role === 'result' && ledger.shrunk.has(name) ? name : []))
  const sums = [...overwritten, ...state.rows.flatMap(({ place, ids }) => (ids.length === 0 ? place : []))]
  const spread = lanesOf(settings, traffic.lines)
  const keyed = keyedLanes(spread, traffic.lines, expectations)
  // A table adds up over all partitions, so it is not worth leaving one without input.
  const isKeyed = sums.some(place => keyed.length === spread.length || kindOfPlace(place) === 'topic')
  const [{ window }, { isCountedByOffsets }] = [flow, ledger]
  return {
    expectations,
    places,
    overwritten,
    lanes: isKeyed ? keyed : spread,
    window,
    isCountedByOffsets,
    firstExpectations: expectations,
    exhausted: [],
    polled: [],
    sharesIds: false,
    slowsDown: false,
  }
}

/** The stores that the program has written to. */
function storesOf({ ledger, traffic }: Testbed): string[] {
  return [...new Set([...countsByTopic(ledger.tally.outputs).keys(), ...ledger.leftOut, ...traffic.usedStores()])].filter(isStore)
}

/** @throws Undecided if the program writes rows or calls, and no place shows its inputs */
function checkIsSeen(testbed: Testbed): void {
  const stores = storesOf(testbed).filter(store => isUsualStore(store, testbed.settings))
  if (stores.length > 0 && !testbed.ledger.isCountedByOffsets && testbed.ledger.tally.outputs.length === 0 && !testbed.settings.hasCheck)
    throw new Undecided(`it writes to ${some(stores)}, but the ids of the inputs are not stored there. ${SHOW_RESULTS}`)
}

/**
 * Waits for a result in each place that must have one.
 * @returns the time at which the input was written that the last of these results belongs to, and the places that have sums instead
 * @throws DoesNotWork, Undecided
 */
async function firstResults(
  testbed: Testbed,
  { startMs, beganMs }: { readonly startMs: number; readonly beganMs: number },
): Promise<{ readonly sentMs: number; readonly sums: readonly string[] }> {
  const { ledger, settings, nowMs } = testbed
  const counts = () => countsByTopic(ledger.tally.outputs)
  const empty = () => emptyPlacesOf(settings, counts())
  const sumsAmong = watchForSums(testbed)
  const found = await testbed.until(
    'its first result',
    (settings.stuckMs ?? FIRST_COMMIT_MS) + startMs,
    () => empty().length === 0 || crashLoopOf(testbed) || sumsAmong(empty()),
  )
  const firstMs = (place: string) => ledger.tally.inputs.find(input => hasOutputIn(place, input, ledger.tally))?.sentMs ?? 0
  // Beside tables and calls, an empty topic may be one for dead letters.
  const isStored =
    !settings.hasCheck &&
    [...counts().keys()].some(place => isStore(place) && suggestionOf(place, settings) === 'result' && !isLookup(place))
  const sums = Array.isArray(found) && !isStored ? found : []
  if (empty().length === 0 || isStored || sums.length > 0)
    return { sums, sentMs: Math.max(0, ...resultPlacesOf(settings, [...counts().keys()]).map(firstMs)) }
  if (crashLoopOf(testbed) === undefined) checkIsSeen(testbed)
  const places =
    ledger.seen.size === 0
      ? [...settings.out, ...(settings.hasCheck ? [CHECKED] : []), ...(hasDependencies(settings) ? [ANY_STORE] : [])]
      : empty()
  const none = `no id of an input has appeared in ${places.map(placeName).join(' or ')} within ${duration(nowMs() - beganMs)}`
  if (ledger.seen.size === 0) throw new DoesNotWork(crashLoopOf(testbed) ?? none)
  const candidates = mainCandidatesOf(settings)
  if (!settings.hasCheck && candidates.some(place => counts().has(place))) {
    const doubt = `the usual results may belong in ${candidates.join(' or in ')}, and there are ${countsText(settings, counts())}`
    throw new Undecided(`${doubt}. Name the usual topic first in --out, or give a --sample that reaches both`)
  }
  const advice =
    'If the program takes only its error path, give it input that it accepts with --sample. Name the usual topic first in --out'
  throw new DoesNotWork(`${none}: there are ${countsText(settings, counts())}. ${advice}`)
}

function checkWorks(testbed: Testbed, decision: Decision): Decision {
  checkIsSeen(testbed)
  const { outcome, detail, findings } = decision
  if (outcome === 'undecided') throw new Undecided(detail)
  if (outcome === 'stuck' || outcome === 'does-not-come-back') throw new DoesNotWork(detail)
  if (outcome !== 'lost' && outcome !== 'half') return decision
  const lacking = `${findings.missing.length} of ${findings.inputs} inputs have no output`
  throw new DoesNotWork(`${lacking}, although other inputs that differ only in their id have an output`)
}
