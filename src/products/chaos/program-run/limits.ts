// A stock or a credit can run out after more input than the first run has had. Then inputs lack their usual outputs without any fault.
// A reference shows that. The profile learns from it, and the experiment begins anew.
import { some } from '../../../util/words.ts'
import { placeName, placeOf, type Statements, UNUSED } from '../state/places.ts'
import type { Profile } from './profile.ts'
import type { Settled } from './settling.ts'
import { countsByTopic, hasUsualOutputs, learnExpectations, steadyPlacesOf } from './tally.ts'
import { Undecided } from './testbed.ts'

/**
 * @returns the profile that fits this reference too; undefined if the given one does
 * @throws Undecided if some inputs have no output at all, so that ids cannot show a loss
 */
export function widenedProfile(profile: Profile, { inputs, tally, hasPassedAll }: Settled, statements: Statements): Profile | undefined {
  const unusual = inputs.filter(input => !hasUsualOutputs(input, tally, profile.expectations))
  if (unusual.length === 0 || (!hasPassedAll && unusual.every(({ id }) => !tally.byId.has(id)))) return undefined
  const usual = [...new Set(steadyPlacesOf(profile.expectations))]
  if (unusual.some(({ id }) => !tally.byId.has(id)))
    throw new Undecided(
      `even without faults, ${unusual.length} of ${inputs.length} inputs do not reach ${some(usual.map(placeName))}. ` +
        'If a stock or a limit runs out, make it larger',
    )
  const expectations = new Map([...profile.expectations, ...learnExpectations(inputs, tally)])
  const known = profile.places.filter(({ isCompared }) => isCompared).map(({ name }) => name)
  const added = [...countsByTopic(tally.outputs).keys()].filter(name => !known.includes(name))
  return {
    ...profile,
    expectations,
    places: [...profile.places, ...added.map(name => placeOf(name, { ...UNUSED, isWritten: true }, statements))],
    exhausted: [...profile.exhausted, ...usual.filter(place => !steadyPlacesOf(expectations).includes(place))],
  }
}
