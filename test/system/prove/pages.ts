// Writes the results into the README, Reliability and Conformance. The README adds up only results of one state of the source.
import { filled, markdown } from '../../../build/generated-blocks.ts'
import type { Check } from './checks.ts'
import { countsText, type Results } from './results.ts'

const COMMAND = 'npm run prove'
/** The README's sums: the beginning of the checks' names, the unit, and the text after the number. */
const SUMS = [
  ['sim-', 'seeds', 'simulated runs with crashes, power cuts or bad disks'],
  ['kafka-', 'tests', "of Apache Kafka's own tests"],
  ['suite-', 'tests', 'tests of client libraries'],
  ['differential', 'responses', "responses compared with Kafka's"],
] as const

/** @returns the new text of each page, by its path from the root */
export function pagesOf(checks: readonly Check[], results: Results): Map<string, string> {
  const tableOf = (page: Check['page']) => ({
    results: table(
      checks.filter(check => check.page === page),
      results,
    ),
  })
  return new Map([
    filled('README.md', COMMAND, { results: summaryOf(checks, results) }),
    filled('docs/operate/reliability.md', COMMAND, tableOf('reliability')),
    filled('docs/reference/conformance.md', COMMAND, tableOf('conformance')),
  ])
}

function table(checks: readonly Check[], results: Results): string {
  const rows = checks.map(({ name, what }) => {
    const result = results[name]
    const outcome =
      result === undefined ? 'no result yet' : result.outcome === 'passed' ? `passed: ${countsText(result.counts)}` : '**failed**'
    return [`\`${name}\``, what, outcome, result?.commit ?? '']
  })
  return markdown([['check', 'what it tests', 'result', 'commit'], ...rows], '---|---|---|---')
}

export function summaryOf(checks: readonly Check[], results: Results): string {
  const latest = Object.values(results).at(-1)
  if (latest === undefined) return `None of its ${checks.length} checks has a result yet.`
  const current = checks.flatMap(({ name }) => (results[name]?.fingerprint === latest.fingerprint ? [{ name, ...results[name] }] : []))
  const passed = current.filter(({ outcome }) => outcome === 'passed')
  const sums = SUMS.flatMap(([prefix, unit, text]) => {
    const sum = passed.filter(({ name }) => name.startsWith(prefix)).reduce((all, { counts }) => all + (counts[unit] ?? 0), 0)
    return sum === 0 ? [] : [`- ${sum.toLocaleString('en-US')} ${text}`]
  })
  const tally = countsText({ passed: passed.length, failed: current.length - passed.length, 'not run': checks.length - current.length })
  return [`Its checks at commit ${latest.commit}: ${tally}.`, ...sums].join('\n')
}
