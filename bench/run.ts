// npm run bench: measures the figures in the documentation (README.md in this folder).
// Ottla and Apache Kafka run in turns (A B A B …), so that changes of the machine affect both.
import { existsSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { ROOT } from '../build/root.ts'
import { Bench } from './bench.ts'
import { CELLS } from './cells.ts'
import { fastestTable } from './fastest/table.ts'
import { MANUAL_CELLS, MANUAL_IDS, manualFigures, manualTable } from './manual.ts'
import { PAGE_CELLS } from './page.ts'
import { localKafka, stopAll } from './peers.ts'
import { report } from './report.ts'
import { aligned, type Figure, type PeerName, table, tableOfBuilds, tableOfPeers } from './results.ts'
import { save, withSavedPeers } from './saved.ts'
import { FAULT_CELLS } from './waits/faults.ts'

const NAMES = Object.keys(CELLS)
const FAULT_NAMES = Object.keys(FAULT_CELLS)

const HELP = `npm run bench [-- options]
Measures the rows of docs/operate/performance.md beside Apache Kafka, in about 40 minutes.
  --all              the rows of bench/README.md too, in about two hours
  --only CELL,CELL   these cells alone: ${NAMES.join(', ')}
                     "faults" stands for the cells from ${FAULT_NAMES[0]} to ${FAULT_NAMES.at(-1)}
  --peers NAME,NAME  the brokers in those cells: ottla, kafka, and with --against: other, mixed (a cluster with nodes of both builds)
  --rounds N         counted rounds of each cell (default: as many as it needs)
  --quick            one short round of each cell: a trial, which is not saved
  --against FOLDER   beside another built checkout of Ottla instead of other brokers, not saved; "." shows the spread
  --alone            without other brokers, not saved
  --tiered-gb N      size of the topic in the cell tiered, of which a tenth is on the disk (default: 10)
  --archive ADDRESS  a bucket for the cells with tiered storage (default: a temporary folder)
  --report           afterwards, write the saved figures into README.md, docs/operate/performance.md and bench/README.md
  --report-only      the same without measuring
Figures are printed, and saved in bench/results/. Needs Linux, Java 25, Maven, gcc and librdkafka; bench/README.md has the rest.
`

const OPTIONS = {
  all: { type: 'boolean', default: false },
  only: { type: 'string' },
  against: { type: 'string' },
  alone: { type: 'boolean', default: false },
  peers: { type: 'string' },
  rounds: { type: 'string' },
  'tiered-gb': { type: 'string' },
  archive: { type: 'string' },
  quick: { type: 'boolean', default: false },
  report: { type: 'boolean', default: false },
  'report-only': { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const

function refuse(why: string): never {
  process.stderr.write(`${why}\n`)
  process.exit(2)
}

function parsed() {
  try {
    return parseArgs({ options: OPTIONS }).values
  } catch (error) {
    return refuse(`${(error as Error).message}\n\n${HELP}`)
  }
}

const values = parsed()
if (values.help) {
  process.stdout.write(HELP)
  process.exit(0)
}
const wanted = values.only?.split(',').flatMap(name => (name === 'faults' ? FAULT_NAMES : name)) ?? [
  ...MANUAL_CELLS,
  ...(values.all ? PAGE_CELLS : []),
]
const unknown = wanted.filter(name => !NAMES.includes(name))
if (unknown.length > 0) refuse(`--only ${unknown.join(',')}: there are ${NAMES.join(', ')}`)
const rounds = values.rounds === undefined ? undefined : Number(values.rounds)
if (rounds !== undefined && !(Number.isInteger(rounds) && rounds > 0)) refuse(`--rounds ${values.rounds}: a number of 1 or more`)
const tieredGigabytes = values['tiered-gb'] === undefined ? undefined : Number(values['tiered-gb'])
if (tieredGigabytes !== undefined && !(tieredGigabytes >= 0.1)) refuse(`--tiered-gb ${values['tiered-gb']}: a number from 0.1 on`)
const against = values.against === undefined ? undefined : resolve(values.against)
if (against !== undefined && !existsSync(join(against, 'dist', 'bin', 'ottla.js'))) {
  refuse(`--against ${values.against}: no build of Ottla is in this folder; run npm ci there`)
}
if (against !== undefined && values.alone) refuse('--alone and --against exclude each other')
const peers = values.peers?.split(',') as PeerName[] | undefined
const possiblePeers = against === undefined ? ['ottla', 'kafka'] : ['ottla', 'kafka', 'other', 'mixed']
if (peers?.some(peer => !possiblePeers.includes(peer)))
  refuse(`--peers ${values.peers}: there are ottla, kafka, and with --against: other, mixed`)
if (peers !== undefined && values.alone) refuse('--alone and --peers exclude each other')
if (peers !== undefined && wanted.some(name => !FAULT_NAMES.includes(name)))
  refuse(`--peers needs --only with some of ${FAULT_NAMES.join(', ')}`)
const isSaved = !values.quick && !values.alone && against === undefined

/** @returns the cells that failed, each with its reason */
async function measure(): Promise<string[]> {
  if (process.platform !== 'linux') refuse('The benchmarks need Linux: they read CPU time and memory from /proc.')
  await localKafka().catch((error: Error) => refuse(error.message))
  const bench = new Bench({ quick: values.quick, rounds, tieredGigabytes, archive: values.archive, against, alone: values.alone, peers })
  const failures: string[] = []
  const whole: Figure[] = []
  for (const name of NAMES.filter(name => wanted.includes(name))) {
    bench.enter(name, { inFull: values.all || !MANUAL_CELLS.has(name) || FAULT_NAMES.includes(name) })
    try {
      await CELLS[name]!(bench)
    } catch (error) {
      // The run continues, because the other cells are still useful.
      bench.say(`failed: ${(error as Error).message}`)
      failures.push(`${name}: ${(error as Error).message}`)
      continue
    }
    const figures = bench.results.figures().filter(({ row }) => row.id.startsWith(`${name}.`) && (bench.inFull || MANUAL_IDS.has(row.id)))
    whole.push(...figures)
    // A run that is interrupted keeps the figures of its finished cells.
    if (!isSaved) continue
    const saved = peers === undefined ? figures : withSavedPeers('all', figures)
    if (bench.inFull) save('all', saved)
    save(
      'manual',
      saved.filter(({ row }) => MANUAL_IDS.has(row.id)),
    )
  }
  print(whole)
  return failures
}

function print(figures: readonly Figure[]): void {
  if (figures.length === 0) return
  const say = (text: string) => process.stdout.write(`\n${text.trimEnd()}\n`)
  if (peers !== undefined) say(tableOfPeers(figures, peers))
  else if (against !== undefined) say(tableOfBuilds(figures))
  else if (values.all || values.only !== undefined) say(table(figures))
  else say(aligned(manualTable(manualFigures(figures).filter(({ ottla }) => ottla !== undefined))))
  if (figures.some(({ values }) => values.floor !== undefined)) say(fastestTable(figures))
  if (values.quick) say('A trial: loads are smaller than the rows say. Nothing was saved.')
  else if (isSaved) say('Saved in bench/results/.')
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => void stopAll().finally(() => process.exit(130)))

const failures = values['report-only'] ? [] : await measure()
if (values.report || values['report-only']) {
  for (const [path, text] of report()) {
    writeFileSync(join(ROOT, path), text)
    process.stdout.write(`written: ${path}\n`)
  }
}
for (const failure of failures) process.stderr.write(`not measured: ${failure}\n`)
process.exit(failures.length > 0 ? 1 : 0)
