// A reporter of Vitest for .ci/run. It adds each skipped and each failed test to the lists at the end of the run (.ci/steps).
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Reporter, TestCase, TestModule } from 'vitest/node'

/** These words in a name mark a test that no installation could make run, such as one for another release of Node. */
const BY_NATURE = 'does not apply'

export default class SkipReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const lines = modules.flatMap(({ children, relativeModuleId }) =>
      [...children.allTests('skipped')]
        .filter(({ fullName }) => !fullName.includes(BY_NATURE))
        .map(({ fullName }) => `${relativeModuleId} > ${fullName}\n`),
    )
    appendFileSync(join(process.env['CI_WORK']!, 'skipped'), lines.join(''))
    const failed = modules.flatMap(({ children, relativeModuleId }) =>
      [...children.allTests('failed')].map(test => `${relativeModuleId} > ${test.fullName}: ${firstErrorOf(test)}\n`),
    )
    appendFileSync(join(process.env['CI_WORK']!, 'failed'), failed.join(''))
  }
}

function firstErrorOf(test: TestCase): string {
  return (test.result().errors?.[0]?.message ?? '').replace(/\s+/g, ' ').slice(0, 300)
}
