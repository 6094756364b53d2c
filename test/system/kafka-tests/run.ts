// npm run prove -- kafka-tests: runs Apache Kafka's own integration tests, unchanged, on Ottla. See docs/internals/kafka-tests.md.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join, resolve } from 'node:path'
import { Command, Option } from 'commander'
import { reportCounts } from '../../../build/counts.ts'
import { cacheDirectory } from '../../harness/install.ts'
import { install } from './install.ts'
import { type Entry, entryOf, fullName, readList } from './lists.ts'
import { surpriseOf, type Test, tableOf, testsOf } from './verdict.ts'
import { LAYOUTS, Worker, type WorkerOptions } from './worker.ts'

interface Options extends Omit<WorkerOptions, 'classPath'> {
  readonly only?: string[]
  readonly part?: string[]
  readonly jobs: number
  readonly retry: boolean
  readonly results?: string
  readonly resume?: boolean
  readonly skipListed?: boolean
}

const classes = readList('classes')
const command = new Command('npm run prove -- kafka-tests')
  .addOption(new Option('--on <brokers>', 'whose brokers the tests get').choices(['ottla', 'kafka']).default('ottla'))
  .addOption(new Option('--part <names...>', 'parts of classes.txt').choices([...new Set(classes.map(({ heading }) => heading))]))
  .option('--only <classes...>', 'CLASS or CLASS#METHODS; the package may be left out, and METHODS is a regular expression')
  .addOption(new Option('--layout <controllers>', 'only this layout, for tests that have both').choices(Object.keys(LAYOUTS)))
  .option('--jobs <count>', 'classes at a time', Number, Math.min(8, availableParallelism() + 1))
  .option('--no-retry', 'do not run a failed test a second time')
  .option('--skip-listed', 'do not run the tests of not-passing.txt')
  .option('--results <folder>', 'for the results and the log of each class')
  .option('--resume', 'keep the results in that folder that were as expected, and run the other tests')
const options = command.parse().opts<Options>()
if (!Number.isInteger(options.jobs) || options.jobs < 1) command.error('--jobs must be a whole number from 1')

const notPassing = readList('not-passing').filter(({ heading }) => options.on === 'ottla' || heading === 'kafka')
const neverRun = [...readList('never-run'), ...(options.skipListed ? notPassing : [])]
const folder = resolve(options.results ?? join(cacheDirectory(), 'kafka-tests', `results-${options.on}`))
const queue = selection()
const suites = new Map(queue.map(({ detail }) => [detail, [] as Test[]]))
const classPath = await install(options.on)
const workers = Array.from({ length: options.jobs }, () => new Worker({ ...options, classPath }))
let isInterrupted = false
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, interrupt)
mkdirSync(folder, { recursive: true })
await Promise.all(workers.map(work))
report([...suites.values()].flat())

function selection(): Entry[] {
  const inParts = classes.filter(({ heading }) => options.part?.includes(heading) ?? heading !== 'ci')
  if (options.only === undefined) return inParts
  return options.only.flatMap(text => {
    const [name, methods] = text.split('#')
    const found = inParts.filter(({ className }) => `.${fullName(className)}`.endsWith(`.${name}`))
    if (found.length === 0) command.error(`classes.txt has no class ${name}`)
    return found.map(entry => ({ ...entry, methods: methods ?? entry.methods }))
  })
}

async function work(worker: Worker): Promise<void> {
  for (let entry = queue.shift(); entry !== undefined; entry = queue.shift()) {
    const startMs = Date.now()
    const tests = await runClass(worker, entry)
    suites.get(entry.detail)!.push(...tests)
    const passedCount = tests.filter(({ outcome }) => outcome === 'passed').length
    console.log(`${entry.className}: ${passedCount} of ${tests.length} in ${Math.round((Date.now() - startMs) / 1000)} s`)
  }
  await worker.close()
}

async function runClass(worker: Worker, entry: Entry): Promise<Test[]> {
  const { className, methods, config } = entry
  const [file, log] = [join(folder, `${className}.json`), join(folder, `${className}.log`)]
  if (!options.resume) rmSync(log, { force: true })
  const earlier = options.resume && existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Test[]) : []
  const isSelected = (test: Test) => test.method === '(class)' || entryOf([entry], test) !== undefined
  const kept = earlier.filter(test => !isSelected(test) || surpriseOf(test, notPassing) === undefined)
  const never = [...neverRun.filter(each => each.className === className).map(each => each.methods), ...kept.map(test => test.method)]
  const run = async (only: string) =>
    testsOf(className, await worker.run({ name: fullName(className), only, never: never.join('|'), config, log }))
  const tests = [...kept]
  for (const test of await run(methods)) {
    const needsRetry = options.retry && !isInterrupted && test.outcome === 'failed' && surpriseOf(test, notPassing) !== undefined
    // A class that keeps its cluster in a static field runs only once in a JVM.
    if (needsRetry) await worker.close()
    const [second] = needsRetry ? await run(test.method) : []
    tests.push(second?.outcome === 'passed' ? { ...second, retriedAfter: test.cause } : test)
  }
  if (!tests.some(isSelected) && !options.skipListed)
    tests.push(...testsOf(className, [{ method: '(class)', outcome: 'failed', cause: `no test matches ${methods}`, ms: 0 }]))
  writeFileSync(file, JSON.stringify(tests, null, 1))
  return tests.filter(isSelected)
}

function interrupt(): void {
  isInterrupted = true
  queue.length = 0
  for (const worker of workers) void worker.close()
}

function report(tests: readonly Test[]): void {
  const show = (label: string, { className, method }: Test, text: string | undefined) => {
    if (text !== undefined) console.log(`${label} ${className}#${method}\n  ${text.replace(/\s+/g, ' ').slice(0, 400)}`)
  }
  console.log(`\n${tableOf(suites, notPassing)}\n\nLogs: ${folder}`)
  for (const test of tests) show('RETRIED', test, test.retriedAfter)
  for (const test of tests) show('FAILED', test, surpriseOf(test, notPassing))
  const expected = tests.filter(test => surpriseOf(test, notPassing) === undefined)
  const passed = expected.filter(({ outcome }) => outcome === 'passed')
  reportCounts({
    tests: passed.length,
    'left out': expected.filter(({ outcome }) => outcome === 'failed').length,
    retried: passed.filter(({ retriedAfter }) => retriedAfter !== undefined).length,
  })
  console.log(`${passed.length} passed, ${tests.length - expected.length} failed`)
  process.exitCode = expected.length < tests.length || isInterrupted ? 1 : 0
}
