// The result of a chaos run of a program in JUnit's XML, which CI servers show. Pure.

import { type ExperimentResult, type RunResult, WITHOUT_FAULTS } from '../../../src/products/chaos/program-run/result.ts'
import type { RunSettings } from '../../../src/products/chaos/program-run/subject.ts'
import { visibleLines } from '../../../src/util/quote.ts'
import { explanationOf, findingOf, titleOf } from './result-text.ts'

/** @param again  returns the command that repeats an experiment */
export function junitOf(
  { experiments, durationMs }: RunResult,
  settings: RunSettings,
  again: (result: ExperimentResult) => string,
): string {
  const count = (element: string) => experiments.filter(result => elementOf(result) === element).length
  const totals = `tests="${experiments.length}" failures="${count('failure')}" errors="${count('error')}" skipped="${count('skipped')}"`
  const suite = `name="ottla chaos run" ${totals} time="${seconds(durationMs)}"`
  const cases = experiments.map(result => {
    const element = elementOf(result)
    const name = settings.repeat > 1 && result.name !== WITHOUT_FAULTS ? `${result.name} ${result.round}` : result.name
    const message = escaped(`${titleOf(result, settings)}: ${findingOf(result, settings)}`)
    const text = escaped([...explanationOf(result), `Again: ${again(result)}`].join('\n'))
    const content = {
      'system-out': `<system-out>${message}</system-out>`,
      skipped: `<skipped message="${message}"/>`,
      failure: `<failure type="${result.outcome}" message="${message}">${text}</failure>`,
      error: `<error type="${result.outcome}" message="${message}">${text}</error>`,
    }[element]
    return `    <testcase classname="ottla.chaos" name="${name}" time="${seconds(result.durationMs)}">\n      ${content}\n    </testcase>\n`
  })
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites>\n  <testsuite ${suite}>\n${cases.join('')}  </testsuite>\n</testsuites>\n`
}

function elementOf({ outcome, breaksPromise }: ExperimentResult): 'failure' | 'error' | 'skipped' | 'system-out' {
  if (outcome === 'undecided' || outcome === 'does-not-work') return 'error'
  return breaksPromise ? 'failure' : outcome === 'cannot-aim' ? 'skipped' : 'system-out'
}

const seconds = (ms: number): string => (ms / 1000).toFixed(3)

/** XML has no way to write most control characters, nor the last two of the basic plane. */
function escaped(text: string): string {
  return visibleLines(text)
    .replace(/[\ufffe\uffff]/g, '\ufffd')
    .replace(/[&<>"]/g, character => `&#${character.charCodeAt(0)};`)
}
