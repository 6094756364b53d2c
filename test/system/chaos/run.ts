// npm run chaos: faults in a cluster of real processes under load (rounds.ts).
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { cacheDirectory } from '../../harness/install.ts'
import { gapsTable } from './gaps.ts'
import { runOperations, type StepReport } from './operations.ts'
import { KINDS, type Kind, type RoundReport, runChaos } from './rounds.ts'
import { runStorm } from './storm.ts'
import { BASE_PORT } from './trial.ts'
import type { TrialResult } from './verdict.ts'
import { WRITERS, type WriterName } from './writers/start-writer.ts'

const HELP = `npm run chaos [-- options]
  --rounds a=N,b   ${KINDS.join(', ')}, each N times, mixed
                   (default: kill-leader=4,kill-leader-controller=2,kill-controller=2,pause=2,cut=2,cut-internal=1,roll=1)
  --nodes N        number of brokers (default 3)
  --controllers N  number of separate controllers; 0: the brokers vote
                   (default: 3 in a third of the runs and of the storms, else 0; always 0 with --kafka and --operations)
  --operations     no trouble, but what an operator does (operations.ts): 5 nodes, 100 partitions
  --storm A..B     for each of these seeds: kills and pauses without a break (storm.ts), 5 nodes, librdkafka
  --seconds N      of each storm (default 120)
  --port N         the nodes of a storm listen on the 20 ports after this one (default ${BASE_PORT})
  --writers a,b    ${WRITERS.join(', ')} (default: ours, and librdkafka and java where they are installed)
  --kafka DIR      instead of Ottla: Apache Kafka, whose jars are in this folder
  --jars DIR       the jars of Apache Kafka's tools for the Java producer (default: --kafka, or those of npm run compat)
  -X key=value     a setting of every node; repeatable
Cuts need the right to make network namespaces (Linux, root). librdkafka's Node binding comes with: npm run compat -- --install
`
const DEFAULT_ROUNDS = 'kill-leader=4,kill-leader-controller=2,kill-controller=2,pause=2,cut=2,cut-internal=1,roll=1'

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: DEFAULT_ROUNDS },
    nodes: { type: 'string', default: '3' },
    controllers: { type: 'string' },
    operations: { type: 'boolean', default: false },
    storm: { type: 'string' },
    seconds: { type: 'string', default: '120' },
    port: { type: 'string', default: String(BASE_PORT) },
    writers: { type: 'string' },
    kafka: { type: 'string' },
    jars: { type: 'string' },
    set: { type: 'string', short: 'X', multiple: true, default: [] },
    help: { type: 'boolean', short: 'h', default: false },
  },
})
if (values.help) {
  process.stdout.write(HELP)
  process.exit(0)
}

if (values.controllers !== undefined && !/^\d$/.test(values.controllers)) throw new Error('--controllers takes a number from 0 to 9')
if (Number(values.controllers) > 0 && (values.kafka !== undefined || values.operations))
  throw new Error('--kafka and --operations run combined nodes: leave --controllers out')

const packages = join(cacheDirectory(), 'npm')
const hasBinding = existsSync(join(packages, 'node_modules/@confluentinc/kafka-javascript/build/Release/confluent-kafka-javascript.node'))
if (values.storm !== undefined) process.exit(await storms(values.storm))

const compatJars = join(cacheDirectory(), 'kafka-4.3.1', 'libs')
const jars = values.jars ?? values.kafka ?? compatJars
const wanted = values.writers?.split(',') ?? ['ours', 'librdkafka', 'java']
const writers: WriterName[] = []
for (const word of wanted) {
  const name = WRITERS.find(known => known === word)
  if (name === undefined) throw new Error(`no writer is called ${word}: ${WRITERS.join(', ')}`)
  const missing = name.startsWith('librdkafka') ? !hasBinding : name.startsWith('java') ? !existsSync(jars) : false
  if (missing) process.stdout.write(`${name}: not run, it is not installed\n`)
  else writers.push(name)
}

if (values.operations) process.exit(await operate())

const controllers = values.kafka === undefined ? controllersOf(Date.now()) : 0
process.stdout.write(`${values.nodes} brokers, --controllers ${controllers}\n`)
const rounds: RoundReport[] = []
let verdicts: ReadonlyMap<WriterName, TrialResult> = new Map()
const failures: string[] = []
try {
  const report = await runChaos({
    rounds: mix(values.rounds),
    nodes: Number(values.nodes),
    controllers,
    writers,
    settings: values.set,
    kafka: values.kafka,
    packages,
    jars,
    onRound(round) {
      rounds.push(round)
      process.stdout.write(
        `round ${String(round.round).padStart(3)}: ${round.kind.padEnd(22)} node ${round.victim} for ${round.troubleMs} ms: no acks for ${gapsText(round.gaps)}; in sync again after ${round.healMs} ms\n`,
      )
    },
  })
  verdicts = report.verdicts
  failures.push(...report.failures, ...report.refusals.slice(0, 10).map(each => `given up: ${each}`))
} catch (error) {
  failures.push((error as Error).message)
}
process.stdout.write(`${gapsTable(rounds)}\n\n${countsText([...verdicts.values()])}\n`)
for (const failure of failures) process.stdout.write(`${failure}\n`)
process.stdout.write(`${rounds.length} rounds, ${failures.length} failures\n`)
process.exit(failures.length === 0 ? 0 : 1)

/** @returns the exit code */
async function operate(): Promise<number> {
  if (values.kafka !== undefined) throw new Error('--operations is done by the commands of Ottla, to Ottla: leave --kafka out')
  let longest = 0
  const onStep = ({ step, tookMs, gaps }: StepReport) => {
    longest = Math.max(longest, ...gaps.values())
    process.stdout.write(`${step.padEnd(42)} ${(tookMs / 1000).toFixed(1).padStart(5)} s; no acks for ${gapsText(gaps)}\n`)
  }
  const report = await runOperations({ writers, settings: values.set, packages, jars, onStep }).catch((error: Error) => error)
  if (report instanceof Error) {
    process.stdout.write(`${report.message}\n`)
    return 1
  }
  const { verdicts, failures, refusals } = report
  for (const failure of [...failures, ...refusals.slice(0, 10).map(each => `given up: ${each}`)]) process.stdout.write(`${failure}\n`)
  process.stdout.write(`${countsText([...verdicts.values()])}, ${refusals.length} given up; never more than ${longest} ms without an ack\n`)
  return failures.length + refusals.length === 0 ? 0 : 1
}

/** @returns the exit code */
async function storms(range: string): Promise<number> {
  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(range) ?? []
  const [seconds, port] = [Number(values.seconds), Number(values.port)]
  if (!(Number(first) <= Number(last))) throw new Error(`--storm takes a seed or a range of seeds such as 1..20, not ${range}`)
  if (!(seconds > 0 && Number.isInteger(port) && port > 0)) throw new Error('--seconds and --port take a number above 0')
  if (values.kafka !== undefined) throw new Error('--storm runs Ottla: leave --kafka out')
  if (!hasBinding) throw new Error("--storm needs librdkafka's Node binding: npm run compat -- --install --only librdkafka")
  const all: TrialResult[] = []
  const failed: number[] = []
  for (let seed = Number(first); seed <= Number(last); seed++) {
    const report = await runStorm({ seed, controllers: controllersOf(seed), seconds, port, settings: values.set, packages }).catch(
      (error: Error) => error,
    )
    const failures = report instanceof Error ? [report.message] : report.failures
    if (failures.length > 0) failed.push(seed)
    for (const failure of failures) process.stdout.write(`seed ${seed}: ${failure}\n`)
    if (report instanceof Error) continue
    all.push(...report.verdicts.values())
    const faults = [...report.faults].map(([kind, count]) => `${count} × ${kind}`).join('; ')
    process.stdout.write(`seed ${seed}: ${countsText([...report.verdicts.values()])} (${faults})\n`)
  }
  process.stdout.write(`${countsText(all)}; ${failed.length === 0 ? 'no seed failed' : `failed: ${failed.join(', ')}`}\n`)
  return failed.length === 0 ? 0 : 1
}

/** Every third seed has three separate controllers. */
function controllersOf(seed: number): number {
  return Number(values.controllers ?? (seed % 3 === 0 ? 3 : 0))
}

function countsText(verdicts: readonly TrialResult[]): string {
  const keys = ['acked', 'lost', 'doubled', 'reordered', 'changed'] as const
  return keys.map(key => `${verdicts.reduce((sum, verdict) => sum + verdict[key], 0)} ${key}`).join(', ')
}

/** Distributes the kinds of faults over the whole run. */
function mix(text: string): Kind[] {
  const placed: { kind: Kind; at: number }[] = []
  for (const word of text.split(',')) {
    const [name, number = '1'] = word.split('=')
    const kind = KINDS.find(known => known === name)
    if (kind === undefined) throw new Error(`no kind of round is called ${name}: ${KINDS.join(', ')}`)
    const count = Number(number)
    for (let i = 0; i < count; i++) placed.push({ kind, at: (i + 0.5) / count })
  }
  return placed.sort((a, b) => a.at - b.at).map(({ kind }) => kind)
}

function gapsText(gaps: ReadonlyMap<WriterName, number>): string {
  return [...gaps].map(([name, gap]) => `${name} ${gap} ms`).join(', ')
}
