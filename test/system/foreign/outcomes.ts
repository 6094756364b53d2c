// Reads the outcome of each test from the output of `go test -v` or `pytest -rA`. Subtests of Go count as part of their test.
import type { Suite } from './suites.ts'

const OUTCOME = /^(?:--- (PASS|FAIL|SKIP): (\S+)|(PASS|FAIL|SKIP|ERROR)(?:P?ED)? (\S+\.py\S*))/gm
const STARTED = /^=== RUN +([^\s/]+)$/gm

export interface Outcomes {
  readonly passed: string[]
  readonly failed: string[]
  /** Tests that skipped themselves, or failed with a listed reason. */
  readonly leftOut: string[]
}

/** A test that began and has no outcome has failed. So has a run that fails without a failed test, or in which no test passed. */
export function outcomesOf(run: { readonly output: string; readonly code: number | null }, mayFail: Suite['mayFail'] = {}): Outcomes {
  const byName = new Map([...run.output.matchAll(STARTED)].map(([, name]) => [name!, 'UNFINISHED']))
  for (const match of run.output.matchAll(OUTCOME)) byName.set((match[2] ?? match[4])!, (match[1] ?? match[3])!)
  const outcomes: Outcomes = { passed: [], failed: [], leftOut: [] }
  for (const [name, word] of byName) {
    const isLeftOut = word === 'SKIP' || (word === 'FAIL' && name in mayFail)
    outcomes[word === 'PASS' ? 'passed' : isLeftOut ? 'leftOut' : 'failed'].push(name)
  }
  const isExplained = run.code === 0 || (run.code === 1 && [...byName.values()].includes('FAIL'))
  if (!isExplained || /^panic: /m.test(run.output) || outcomes.passed.length === 0) outcomes.failed.push('the run as a whole')
  return outcomes
}
