// The second half of a verdict. If the ids show no loss (verdict.ts), the final state must be that of a reference with the same input.
import { some, verb } from '../../../util/words.ts'
import { differenceText, noiseNames } from '../state/difference-text.ts'
import { viewsOf } from '../state/noise.ts'
import { type Finding, ignoreOptions, judgeState, unrepeatedText } from '../state/rules.ts'
import { type Comparison, type FinalState, type ReferencePair, restrictedTo, type StateWrite } from '../state/state.ts'
import { hasFailed, placesChangedBy, unrepeatedWrites } from '../state/write-counts.ts'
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
      return reference && mayLackWork(compare(ending, reference))
    },
  })
  const isInBatch = (input: Sent) => settled.unfinished.includes(input.id) && (habits.keepsTail || !testbed.isCommitted(input))
  const ending = endingOf(testbed, references, settled, settled.inputs.filter(isInBatch))
  return async onTestbed => decisionOf(ending, await comparedWithReferences(ending, profile, onTestbed), decision)
}

/** An experiment at its end. */
interface Ending extends Pick<Comparison, 'dead' | 'hasRedelivery' | 'mayHaveLostMemory' | 'failedTopics'>, Pick<Decision, 'findings'> {
  readonly testbed: Testbed
  readonly references: References
  readonly state: FinalState
  /** The inputs that the state should hold. A refused one is among them if it has outputs. */
  readonly inputs: readonly Sent[]
  /** The ids of those in an open batch. */
  readonly unfinished: readonly string[]
}

type Compared = ReturnType<typeof judgeState> & Pick<Comparison, 'twice' | 'views'>

const mayLackWork = ({ findings, open }: Compared): boolean => open.length > 0 || findings.some(({ evidence }) => evidence !== 'repeated')

function endingOf(testbed: Testbed, references: References, state: FinalState, open: readonly Sent[]): Ending {
  const [{ tally }, { refused }] = [testbed.ledger, testbed.flow]
  const { expectations } = references.profile
  const inputs = [...tally.inputs.filter(({ isAborted }) => !isAborted), ...refused.filter(({ id }) => tally.byId.has(id))]
  const judged = inputs.filter(input => !open.includes(input))
  const deliveries = [...Map.groupBy(testbed.since(0, 'delivery'), place => partitionOf({ place })).values()]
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
  if (dead.size > 0 && mayLackWork(compare(ending, reference))) {
    slots = slotsOf(inputs.filter(({ id }) => !dead.has(id)))
    reference = await references.run(onTestbed, slots, 'mixed')
  }
  const first = compare(ending, reference)
  if (first.findings.length + first.open.length === 0) return first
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
  const views = confirming ? viewsOf(pairs, references.viewing) : references.views
  // An input may have a further output without faults too, such as a line that names the last order.
  const usual = findingsOf(reference.inputs, reference.tally, { expectations: references.profile.expectations, ordered: false }).twice
  const twice = ending.findings.twice.length <= usual.length ? [] : ending.findings.twice.filter(id => !usual.includes(id))
  const [actual, expected] = [restrictedTo(ending.state, id => kept.has(id)), restrictedTo(reference, id => kept.has(id))]
  const hasPartialInputs = reference.inputs.length < ending.inputs.length || mayHoldRefused
  const judged = judgeState({ ...ending, actual, expected, pairs, views, viewing: references.viewing, twice, hasPartialInputs })
  const findings = judged.findings
    .filter(({ ids, evidence }) => evidence === 'repeated' || !ids.some(id => dead.has(id)))
    // Nothing shows how much of an open batch is in a sum.
    .map((each): Finding => (each.ids.length === 0 && unfinished.size > 0 ? { ...each, evidence: 'none' } : each))
  return { ...judged, findings, twice, views }
}

function decisionOf(ending: Ending, compared: Compared, before: Decision): Decision {
  const [{ testbed, references, state }, { twice, views, open, guesses, uncompared }] = [ending, compared]
  const { settings, ledger } = testbed
  const findings = { ...ending.findings, twice, missing: [] }
  const noise = noiseNames(views).filter(name => !noiseNames(references.views).includes(name))
  const detail = [before.detail, noise.length > 0 && `also not compared: ${some(noise, 2)}`].filter(Boolean).join('; ')
  const byIds: Decision = { ...before, detail, outcome: worstOf(findings, settings), findings, judged: ending.inputs, guesses, uncompared }
  const explained = (evidence: Finding['evidence'], outcome: Outcome): Decision[] => {
    const own = compared.findings.filter(each => each.evidence === evidence)
    if (own.length === 0) return []
    const ids = [...new Set(own.flatMap(each => (each.ids.length > 0 ? each.ids : each.miscounts.flatMap(({ id }) => id ?? []))))]
    const harmed = { missing: { missing: ids }, repeated: { twice: [...new Set([...ids, ...findings.twice])] }, none: {} }[evidence]
    const differing = { findings: [...new Set([...own, ...compared.findings])], text: differenceText(own), ids, writes: state.writes }
    return [{ ...byIds, outcome, findings: { ...findings, ...harmed }, differing }]
  }
  const candidates = [
    ...explained('missing', hasDependencies(settings) && !ledger.isCountedByOffsets ? 'half' : 'lost'),
    ...explained('repeated', hasAborted(testbed) ? 'aborted' : 'twice'),
    ...explained('none', 'differs'),
    ...(settings.sameState ? explained('repeated', 'differs') : []),
    byIds,
  ]
  const violation = candidates.find(({ outcome }) => breaksPromise(outcome, settings))
  const repeated = `a repeated write may have changed ${some(uncompared, 2)}, which also ${verb(uncompared.length, 'differs', 'differ')} between runs without faults`
  const doubt =
    open[0] ?? (settings.exactlyOnce && uncompared[0] && `${repeated}. If that does not matter, add ${ignoreOptions(uncompared)}`)
  return violation ?? (doubt ? { ...byIds, outcome: 'undecided', detail: doubt } : candidates[0]!)
}

/** For a run without references. @throws Undecided if a write has failed, and only the state could show that it does not matter */
export function checkWritesCameAgain({ ledger, settings }: Testbed, { expectations }: Profile, { judged }: Decision): void {
  const alive = new Set(judged.flatMap(input => (deadLetterPlaceOf(input, ledger.tally, expectations) === undefined ? input.id : [])))
  const { writes } = restrictedTo(ledger.state(), id => alive.has(id))
  const placesOf = ({ subject }: StateWrite) => placesChangedBy([subject], writes).filter(place => ledger.placeOf(place).isCompared)
  // Equal writes without ids look like a second attempt.
  const isUnseen = (write: StateWrite) => write.ids.length === 0 && placesOf(write).some(place => !ledger.placeOf(place).showsIds)
  const failed = [
    ...unrepeatedWrites(writes).filter(({ ids }) => ids.length > 0),
    ...writes.filter(each => hasFailed(each) && isUnseen(each)),
  ]
  const open = failed.find(each => placesOf(each)[0])
  const reason = settings.hasCheck && !settings.hasReset ? 'it is only compared with --reset' : 'it is not compared'
  if (open !== undefined) throw new Undecided(unrepeatedText(open, placesOf(open)[0]!, reason, { isUnseen: isUnseen(open) }))
}
