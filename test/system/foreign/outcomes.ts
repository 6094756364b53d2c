// Reads the outcome of each test from the output of its runner. Subtests of Go count as part of their test.
import type { Suite } from './suite.ts'

/** The lines of `go test -v`, `pytest -rA`, `cargo test` and `jest --verbose`. */
const LINES = [
  /^--- (?<word>PASS|FAIL|SKIP): (?<name>\S+)/gm,
  /^(?<word>PASSED|FAILED|SKIPPED|ERROR) (?<name>\S+\.py\S*)/gm,
  /^test (?<name>\S+)(?: - should panic)? \.\.\. (?<word>ok|FAILED|ignored)\b/gm,
  /^ +(?<word>[✓✕○]) (?<name>.+?)(?: \(\d+ m?s\))?$/gm,
]
const STARTED = /^=== RUN +([^\s/]+)$/gm
const CRASHED = /^panic: |\(signal: \d+, /m
const [PASSED, FAILED, SKIPPED] = [/PASS|ok|✓/, /FAIL|✕/, /SKIP|ignored|○/]
/** The exit codes that say that a test has failed. */
const FAILURE_CODES = [1, 101]

export interface Outcomes {
  readonly passed: string[]
  readonly failed: string[]
  /** Tests that skipped themselves, or failed with a listed reason. */
  readonly leftOut: string[]
}

/** A test that began and has no outcome has failed. So has a run that fails without a failed test, or in which too few tests ran. */
export function outcomesOf(
  { output, code }: { readonly output: string; readonly code: number | null },
  { mayFail = {}, hollow, passCount }: Pick<Suite, 'mayFail' | 'hollow' | 'passCount'>,
): Outcomes {
  const ended = LINES.flatMap(line => [...output.matchAll(line)].map(({ groups }) => groups as { name: string; word: string }))
  const unfinished = [...output.matchAll(STARTED)].map(([, name]) => name!).filter(name => !ended.some(test => test.name === name))
  const outcomes: Outcomes = { passed: [], failed: unfinished, leftOut: [] }
  for (const { name, word } of ended) {
    if (PASSED.test(word)) outcomes[hollow?.test(name) ? 'leftOut' : 'passed'].push(name)
    else outcomes[SKIPPED.test(word) || (FAILED.test(word) && name in mayFail) ? 'leftOut' : 'failed'].push(name)
  }
  const isExplained = code === 0 || (FAILURE_CODES.includes(code!) && ended.some(({ word }) => FAILED.test(word)))
  if (!isExplained || CRASHED.test(output) || outcomes.passed.length + outcomes.failed.length < passCount)
    outcomes.failed.push('the run as a whole')
  return outcomes
}
