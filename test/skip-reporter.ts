// A reporter of Vitest for .ci/run. It adds each skipped test and each failure to the lists at the end of the run (.ci/steps).
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Reporter, SerializedError, TestCase, TestModule } from 'vitest/node'

/** These words in a name mark a test that no installation could make run, such as one that needs IPv6. */
const BY_NATURE = 'does not apply'
/** These words mark a test that the Mac-like conditions keep from running. It must run in every other pass. */
const NOT_ON_MAC_LIKE = ['(needs /dev/full', '(needs bash', '(needs Linux']
const ACCEPTED = [BY_NATURE, ...(process.env['MAC_LIKE'] === '1' ? NOT_ON_MAC_LIKE : [])]

export default class SkipReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const lines = modules.flatMap(({ children, relativeModuleId }) =>
      [...children.allTests('skipped')]
        .filter(test => !hasAny(test, ACCEPTED))
        .map(({ fullName }) => `${relativeModuleId} > ${fullName}\n`),
    )
    appendFileSync(join(process.env['CI_WORK']!, 'skipped'), lines.join(''))
    const failed = [
      ...modules.flatMap(module => failuresIn(module).map(failure => `${module.relativeModuleId} > ${failure}`)),
      ...unhandled.map(error => `${error['VITEST_TEST_PATH'] ?? 'Vitest'} > outside any test: ${shortened(error)}`),
    ]
    appendFileSync(join(process.env['CI_WORK']!, 'failed'), failed.map(line => `${line}\n`).join(''))
  }
}

function hasAny({ fullName }: TestCase, words: readonly string[]): boolean {
  return words.some(each => fullName.includes(each))
}

/** A file also fails if its import or one of its hooks fails, or if its worker crashes. No test fails then. */
function failuresIn(module: TestModule): string[] {
  const { children } = module
  return [
    ...[...children.allTests('failed')].map(test => `${test.fullName}: ${shortened(test.result().errors?.[0])}`),
    ...[module, ...children.allSuites()].flatMap(suite => suite.errors().map(error => `outside any test: ${shortened(error)}`)),
    ...(['queued', 'pending'].includes(module.state()) ? ['the file did not run to its end'] : []),
  ]
}

function shortened(error: SerializedError | undefined): string {
  return (error?.message ?? '').replace(/\s+/g, ' ').slice(0, 300)
}
