// The second half of a verdict. If the ids show no loss (verdict.ts), the final state must be that of a reference with the same input.
import { grouped } from '../../../util/grouped.ts'
import { plainText } from '../../../util/quote.ts'
import { some } from '../../../util/words.ts'
import { differenceText, fieldName, noiseNames } from '../state/difference-text.ts'
import { type Comparison, type Finding, findingsIn, unaccountedIn, uncheckedSumIn } from '../state/evidence.ts'
import { viewsOf } from '../state/noise.ts'
import { aliasesOf, kindOfPlace, placeName } from '../state/places.ts'
import { type FinalState, type ReferencePair, restrictedTo, type StateWrite } from '../state/state.ts'
import { droppedWrites, placesChangedBy } from '../state/write-counts.ts'
import { OK } from '../story/events.ts'
import type { Profile } from './profile.ts'
import { type OnTestbed, pairOf, type References } from './references.ts'
import type { Outcome } from './result.ts'
import { type Settled, settle } from './settling.ts'
import { hasDependencies } from './subject.ts'
import { deadLetterPlaceOf, findingsOf, partitionOf, type Sent, type Slot } from './tally.ts'
import { type Testbed, Undecided } from './testbed.ts'
import { breaksPromise, type Decision, worstOf } from './verdict.ts'

/** The rest of a verdict, for the time after the testbed has closed. @throws Undecided */
export type Conclusion = (onTestbed: OnTestbed) => Promise<Decision>

/** Ends the input, and takes the final state. @throws Undecided */
export async function endExperiment(testbed: Testbed, profile: Profile, references: References, decision: Decision): Promise<Conclusion> {
  const { flow, settings } = testbed
  const { habits } = references
  flow.pace = 'stopped'
  // Refusals make the input of `--feed` differ from one experiment to the next.
  if (settings.in.length > 0) flow.play(references.slotsFrom(flow.longestLane))
  const settled = await settle(testbed, profile, {
    habits,
    lacksWork(state) {
      const ending = endingOf(testbed, references, state, [])
      const reference = references.known(slotsOf(ending.inputs))
      return reference && compare(ending, reference).findings.some(({ evidence }) => evidence !== 'repeated')
    },
  })
  const isInBatch = (input: Sent) => settled.unfinished.includes(input.id) && (habits.keepsTail || !testbed.isCommitted(input))
  const ending = endingOf(testbed, references, settled, settled.inputs.filter(isInBatch))
  return async onTestbed => decisionOf(ending, await comparedWithReferences(ending, profile, onTestbed), decision)
}

/** An experiment at its end. */
interface Ending extends Pick<Comparison, 'hasRedelivery' | 'mayHaveLostMemory' | 'failedTopics'>, Pick<Decision, 'findings'> {
  readonly testbed: Testbed
  readonly references: References
  readonly state: FinalState
  /** The inputs that the state should hold. A refused one is among them if it has outputs. */
  readonly inputs: readonly Sent[]
  /** The ids of those that went to dead letters, and of those in an open batch. */
  readonly dead: ReadonlySet<string>
  readonly unfinished: readonly string[]
}

interface Compared {
  readonly comparison: Comparison
  readonly findings: readonly Finding[]
}

function endingOf(testbed: Testbed, references: References, state: FinalState, open: readonly Sent[]): Ending {
  const [{ tally }, { refused }] = [testbed.ledger, testbed.flow]
  const { expectations } = references.profile
  const inputs = [...tally.inputs.filter(({ isAborted }) => !isAborted), ...refused.filter(({ id }) => tally.byId.has(id))]
  const judged = inputs.filter(input => !open.includes(input))
  const deliveries = [...grouped(testbed.since(0, 'delivery'), place => partitionOf({ place })).values()]
  return {
    testbed,
    references,
    state,
    inputs,
    dead: new Set(inputs.flatMap(input => (deadLetterPlaceOf(input, tally, expectations) === undefined ? [] : input.id))),
    unfinished: open.map(({ id }) => id),
    findings: findingsOf(judged, tally, { expectations, ordered: testbed.settings.ordered }),
    hasRedelivery: hasAborted(testbed) || deliveries.some(all => all.some((each, i) => each.firstOffset <= (all[i - 1]?.lastOffset ?? -1))),
    mayHaveLostMemory: testbed.ledger.isCountedByOffsets && testbed.since(0, 'end').length > 0,
    failedTopics: testbed.since(0, 'write').flatMap(({ topic, answer }) => (answer === OK ? [] : topic)),
  }
}

const hasAborted = ({ ledger }: Testbed): boolean => ledger.tally.inputs.some(({ isAborted }) => isAborted)

const slotsOf = (inputs: readonly Sent[]): Slot[] => inputs.map(({ slot }) => slot!)

/** The shared reference has all inputs. One without the dead letters is only needed if other rows differ, such as a sum. */
async function comparedWithReferences(ending: Ending, profile: Profile, onTestbed: OnTestbed): Promise<Compared> {
  const { references, inputs, dead, testbed } = ending
  let slots = slotsOf(inputs)
  let reference = await references.fitting(onTestbed, slots, profile)
  if (dead.size > 0 && compare(ending, reference).findings.some(({ evidence }) => evidence !== 'repeated')) {
    slots = slotsOf(inputs.filter(({ id }) => !dead.has(id)))
    reference = await references.run(onTestbed, slots, 'mixed')
  }
  const first = compare(ending, reference)
  if (first.findings.length === 0 && unaccountedOf(ending, first) === undefined) return first
  const hasGaps = slots.length < inputs.length || hasAborted(testbed) || testbed.since(0, 'bad-record').length > 0
  return compare(ending, reference, pairOf(reference, await references.run(onTestbed, slots, hasGaps ? 'shifted' : 'reversed')))
}

function compare(ending: Ending, reference: Settled, confirming?: ReferencePair): Compared {
  const { references, testbed, dead } = ending
  const { flow, ledger } = testbed
  const unfinished = new Set([...ending.unfinished, ...reference.unfinished])
  const kept = new Set(reference.inputs.flatMap(({ id }) => (unfinished.has(id) ? [] : id)))
  const pairs = [references.pair, ...(confirming ? [confirming] : [])]
  const mayHoldRefused = ledger.isCountedByOffsets && flow.refused.some(({ sentMs }) => sentMs > flow.begun[0]!)
  const comparison: Comparison = {
    ...ending,
    actual: restrictedTo(ending.state, id => kept.has(id)),
    expected: restrictedTo(reference, id => kept.has(id)),
    pairs,
    views: confirming ? viewsOf(pairs, references.viewing) : references.views,
    statements: testbed.settings,
    twice: ending.findings.twice,
    hasPartialInputs: reference.inputs.length < ending.inputs.length || mayHoldRefused,
  }
  const findings = findingsIn(comparison)
    .filter(({ ids, evidence }) => evidence === 'repeated' || !ids.some(id => dead.has(id)))
    // Nothing shows how much of an open batch is in a sum.
    .map((each): Finding => (each.ids.length === 0 && unfinished.size > 0 ? { ...each, evidence: 'none' } : each))
  return { comparison, findings }
}

function unaccountedOf({ dead }: Ending, { comparison }: Compared): ReturnType<typeof unaccountedIn> {
  return unaccountedIn({ ...comparison, actual: restrictedTo(comparison.actual, id => !dead.has(id)) })
}

function decisionOf(ending: Ending, compared: Compared, before: Decision): Decision {
  const { testbed, findings, state } = ending
  const { settings, ledger } = testbed
  const byIds: Decision = {
    ...before,
    detail: [before.detail, ...blindSpotsOf(ending, compared)].filter(Boolean).join('; '),
    outcome: worstOf(findings, settings),
    findings: { ...findings, missing: [] },
    judged: ending.inputs,
  }
  const explained = (evidence: Finding['evidence'], outcome: Outcome): Decision[] => {
    const own = compared.findings.filter(each => each.evidence === evidence)
    if (own.length === 0) return []
    const ids = [...new Set(own.flatMap(each => (each.ids.length > 0 ? each.ids : each.miscounts.flatMap(({ id }) => id ?? []))))]
    const harmed = { missing: { missing: ids }, repeated: { twice: [...new Set([...ids, ...findings.twice])] }, none: {} }[evidence]
    const differing = { findings: [...new Set([...own, ...compared.findings])], text: differenceText(own), ids, writes: state.writes }
    return [{ ...byIds, outcome, findings: { ...byIds.findings, ...harmed }, differing }]
  }
  const candidates = [
    ...explained('missing', hasDependencies(settings) && !ledger.isCountedByOffsets ? 'half' : 'lost'),
    ...explained('repeated', hasAborted(testbed) ? 'aborted' : 'twice'),
    ...explained('none', 'differs'),
    byIds,
  ]
  const violation = candidates.find(({ outcome }) => breaksPromise(outcome, settings))
  const unaccounted = unaccountedOf(ending, compared)
  if (violation !== undefined || unaccounted === undefined) return violation ?? candidates[0]!
  throw notRepeated(...unaccounted, 'it also differs between runs without faults')
}

/** The things that this comparison could not see, beyond the noise that the first result names. As clauses. */
function blindSpotsOf({ references }: Ending, { comparison }: Compared): string[] {
  const [known, sum] = [noiseNames(references.views), uncheckedSumIn(comparison)]
  const further = noiseNames(comparison.views).filter(name => !known.includes(name))
  return [
    ...(further.length === 0 ? [] : [`also ignored as noise: ${some(further, 4)}`]),
    ...(sum === undefined ? [] : [`a write was repeated, and ${fieldName(...sum)} is ignored as noise, so it may hold an input twice`]),
  ]
}

/** For a run without references. @throws Undecided if a write has failed, and only the state could show that it does not matter */
export function checkWritesCameAgain({ ledger, settings }: Testbed, { expectations }: Profile, { judged }: Decision): void {
  const alive = new Set(judged.flatMap(input => (deadLetterPlaceOf(input, ledger.tally, expectations) === undefined ? input.id : [])))
  const { writes } = restrictedTo(ledger.state(), id => alive.has(id))
  const placesOf = ({ subject }: StateWrite) => placesChangedBy([subject], writes).filter(place => ledger.placeOf(place).role === 'result')
  // Equal writes without ids look like a second attempt.
  const isUnseen = (write: StateWrite) =>
    !settings.hasCheck && write.ids.length === 0 && placesOf(write).some(place => !ledger.placeOf(place).showsIds)
  const failed = writes.filter(({ isHit, isCommitted }) => isHit && !isCommitted)
  const open = [...droppedWrites(writes).filter(({ ids }) => ids.length > 0), ...failed.filter(isUnseen)].find(each => placesOf(each)[0])
  if (open !== undefined) throw notRepeated(open, placesOf(open)[0]!, 'the final state is not compared')
}

function notRepeated({ subject }: StateWrite, place: string, reason: string): Undecided {
  return new Undecided(
    `${plainText(subject)} has failed, and was not seen again. Nothing shows that ${placeName(place)} is right: ${reason}. ` +
      `If that ${kindOfPlace(place)} does not matter, add --ignore ${aliasesOf(place)[0]}`,
  )
}
