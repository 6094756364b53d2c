// The saved results of the matrix, and the tables of the manual's page that show them.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { filled, markdown } from '../../../../build/generated-blocks.ts'
import { ROOT } from '../../../../build/root.ts'
import { EXCUSES, excuseFor } from './excuses.ts'
import { FAULTS, type FaultName } from './faults.ts'
import type { Finding } from './judge.ts'
import { LIBRARIES, type LibraryName, PROFILES } from './libraries.ts'
import type { Cell, CellName } from './round.ts'

/** By broker, library, profile and fault, with a space between them: `holds`, `could not tell`, or the kinds of the findings. */
type Results = Record<string, string>

const PAGE = 'docs/reference/clients-under-faults.md'
/** Outside of `test`, so that new results do not make those of the release gate stale. */
const RESULTS = join(ROOT, 'docs/reference/clients-under-faults.json')

const BROKERS = { ottla: 'Ottla', kafka: 'Apache Kafka 4.4' } as const
const FAULT_NAMES = Object.keys(FAULTS) as FaultName[]

const readResults = (): Results => JSON.parse(readFileSync(RESULTS, 'utf8'))
const keyOf = ({ broker, library, profile, fault }: CellName) => `${broker} ${library} ${profile} ${fault}`

/** Replaces the saved results of these cells, and writes the page. */
export function saveResults(cells: readonly Cell[]): void {
  const results = readResults()
  for (const cell of cells) results[keyOf(cell)] = cell.outcome === 'violated' ? cell.findings.map(({ kind }) => kind).join() : cell.outcome
  writeFileSync(RESULTS, `${JSON.stringify(Object.fromEntries(Object.entries(results).sort()), null, 2)}\n`)
  const [path, text] = page()
  writeFileSync(join(ROOT, path), text)
}

export function page(): [path: string, text: string] {
  const results = readResults()
  const brokers = Object.keys(BROKERS) as CellName['broker'][]
  const rows = Object.entries(LIBRARIES).flatMap(([library, { title }]) =>
    PROFILES.map(profile => [
      title,
      profile,
      ...brokers.map(broker => summaryOf(results, { broker, library: library as LibraryName, profile })),
    ]),
  )
  const table = markdown([['client', 'timeouts', ...Object.values(BROKERS)], ...rows], '---|---|---|---')
  return filled(PAGE, 'npm run prove -- scenario clients --save', {
    results: [table, ...brokers.flatMap(broker => gapsOf(results, broker))].join('\n\n'),
    causes: EXCUSES.map(({ reason }, i) => `${i + 1}. ${reason}`).join('\n'),
  })
}

/** A count, and a line for each cause: `14 of 15 hold<br>**lost, torn transaction** (8): late requests`. */
function summaryOf(results: Results, row: Omit<CellName, 'fault'>): string {
  const played = FAULT_NAMES.filter(fault => keyOf({ ...row, fault }) in results)
  const bad = played.filter(fault => results[keyOf({ ...row, fault })] !== 'holds')
  if (bad.length === 0) return played.length === 0 ? 'not played' : `all ${played.length} hold`
  const byCause = new Map<string, { kinds: Set<string>; titles: Set<string> }>()
  for (const fault of bad) {
    for (const kind of results[keyOf({ ...row, fault })]!.split(',')) {
      const excuse = excuseFor({ ...row, fault }, kind as Finding['kind'])
      const cause = excuse === undefined ? '' : ` (${EXCUSES.indexOf(excuse) + 1})`
      const { kinds, titles } = byCause.get(cause) ?? { kinds: new Set(), titles: new Set() }
      byCause.set(cause, { kinds: kinds.add(kind), titles: titles.add(FAULTS[fault].title) })
    }
  }
  const findings = [...byCause].map(([cause, { kinds, titles }]) => `**${[...kinds].join(', ')}**${cause}: ${[...titles].join(', ')}`)
  return [`${played.length - bad.length} of ${played.length} hold`, ...findings].join('<br>')
}

/** A paragraph that names the faults without any result, if there are some. */
function gapsOf(results: Results, broker: CellName['broker']): string[] {
  const isPlayed = (fault: FaultName) => Object.keys(results).some(key => key.startsWith(`${broker} `) && key.endsWith(` ${fault}`))
  const titles = FAULT_NAMES.filter(fault => !isPlayed(fault)).map(fault => FAULTS[fault].title)
  return titles.length === 0 ? [] : [`Not played on ${BROKERS[broker]}: ${titles.join(', ')}.`]
}
