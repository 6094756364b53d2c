// Judges the runs of Kafka's tests by not-passing.txt. A test is a method of a class, however many layouts and parameters it runs with.
import { type Entry, entryOf, REASONS } from './lists.ts'

export interface Run {
  readonly method: string
  /** `skipped`: by the test itself. `inapplicable`: the shim cannot give it this layout. */
  readonly outcome: 'passed' | 'failed' | 'skipped' | 'inapplicable'
  readonly cause: string
  readonly ms: number
}

export interface Test extends Run {
  readonly className: string
  readonly outcome: 'passed' | 'failed' | 'skipped'
  readonly runCount: number
  /** The cause of the first failure, if the test was run again. */
  readonly retriedAfter?: string
}

/** A test passes if a run passes and none fails. */
export function testsOf(className: string, runs: readonly Run[]): Test[] {
  return [...new Set(runs.map(({ method }) => method))].map(method => {
    const own = runs.filter(run => run.method === method)
    const first = (wanted: Run['outcome']) => own.find(run => run.outcome === wanted)
    const { outcome, cause } = first('failed') ?? first('passed') ?? first('inapplicable') ?? own[0]!
    const ms = own.reduce((sum, run) => sum + run.ms, 0)
    return { className, method, outcome: outcome === 'inapplicable' ? 'failed' : outcome, cause, ms, runCount: own.length }
  })
}

/** Says why the test fails the run; undefined if it ended as the list expects. */
export function surpriseOf(test: Test, notPassing: readonly Entry[]): string | undefined {
  const isListed = test.method !== '(class)' && entryOf(notPassing, test) !== undefined
  if (test.outcome === 'failed' && !isListed) return test.cause
  return test.outcome === 'passed' && isListed ? 'It passes: take it out of not-passing.txt.' : undefined
}

/** A table in Markdown, with a row for each suite. */
export function tableOf(suites: ReadonlyMap<string, readonly Test[]>, notPassing: readonly Entry[]): string {
  const failsFor = (reason?: string) => (test: Test) => test.outcome === 'failed' && entryOf(notPassing, test)?.heading === reason
  const columns: Record<string, (test: Test) => boolean> = {
    ran: test => test.outcome !== 'skipped',
    passed: test => test.outcome === 'passed',
    'of these, at a retry': test => test.outcome === 'passed' && test.retriedAfter !== undefined,
    ...Object.fromEntries(Object.entries(REASONS).map(([reason, text]) => [text, failsFor(reason)])),
    'not listed': failsFor(),
  }
  const rows = [...suites, ['all', [...suites.values()].flat()] as const].map(([suite, tests]) => [
    suite,
    ...Object.values(columns).map(counts => tests.filter(counts).length),
  ])
  const names = Object.keys(columns)
  return [['suite', ...names], ['---', ...names.map(() => '--:')], ...rows].map(cells => `| ${cells.join(' | ')} |`).join('\n')
}
