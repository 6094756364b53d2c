// The ledger of all long runs of `npm run sim -- --minutes M --ledger`, kept in the repository.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Sum, WITH_TRANSACTIONS } from '../../fuzz/summary.ts'
import { ROOT } from '../system/compat/root.ts'

const FILE = join(ROOT, 'test/fuzz/ledger.json')
const NO_TROUBLES = new Set([
  'seeds',
  'twice',
  'virtualMs',
  'cpuMs',
  'events',
  'sent',
  'acked',
  'refused',
  'read',
  'assignments',
  'group commits',
  'offsets fetched',
  'moves',
  'demotions',
  WITH_TRANSACTIONS,
  'transactions',
  'failed transactions',
])

export type Story = 'a broker' | 'a cluster'

interface Run {
  readonly date: string
  readonly story: Story
  /** First and last seed of the run. All seeds between them ran, or with `only` those that have transactions. */
  readonly from: number
  readonly to: number
  readonly only?: 'transactions'
  /** Number of seeds, including some after `to` that single processes had reached. */
  readonly count: number
  /** Number of these seeds that had transactions. Absent if there were none. */
  readonly withTransactions?: number
  /** Number of transactions that were committed. */
  readonly committed?: number
  readonly virtualHours: number
  readonly troubles: Sum
  /** Seeds that failed. */
  readonly failures: readonly number[]
}

export function readLedger(): Run[] {
  return existsSync(FILE) ? (JSON.parse(readFileSync(FILE, 'utf8')) as Run[]) : []
}

/** Returns the first seed that no run has reached. */
export function nextSeed(ledger: readonly Run[], story: Story): number {
  return Math.max(0, ...ledger.filter(run => run.story === story).map(({ to }) => to)) + 1
}

export function runOf(sum: Sum, o: Pick<Run, 'story' | 'from' | 'to' | 'only' | 'failures'>): Run {
  const troubles = Object.fromEntries(Object.entries(sum).filter(([name]) => !NO_TROUBLES.has(name)))
  const virtualHours = Math.round((sum['virtualMs'] ?? 0) / 36_000) / 100
  const withTransactions = sum[WITH_TRANSACTIONS] ?? 0
  const counted = withTransactions === 0 ? {} : { withTransactions, committed: sum['transactions'] ?? 0 }
  return { date: new Date().toISOString().slice(0, 10), ...o, count: sum['seeds'] ?? 0, ...counted, virtualHours, troubles }
}

/** Writes one line per run. */
export function writeLedger(ledger: readonly Run[]): void {
  writeFileSync(FILE, `[\n${ledger.map(run => `  ${JSON.stringify(run)}`).join(',\n')}\n]\n`)
}

/** Formats the ledger as a table. docs/operate/reliability.md quotes its totals. */
export function table(ledger: readonly Run[]): string {
  const rows = ['| simulated | seeds | with transactions | virtual hours | troubles | failed |', '|---|---|---|---|---|---|']
  for (const story of ['a broker', 'a cluster'] as const) {
    const runs = ledger.filter(run => run.story === story)
    if (runs.length === 0) continue
    const total = (value: (run: Run) => number) => runs.reduce((sum, run) => sum + value(run), 0)
    const kinds = [...new Set(runs.flatMap(({ troubles }) => Object.keys(troubles)))]
    const troubles = kinds.map(kind => `${total(run => run.troubles[kind] ?? 0)} ${kind}`).join(', ')
    const cells = [
      story,
      total(({ count }) => count),
      total(({ withTransactions = 0 }) => withTransactions),
      total(run => run.virtualHours).toFixed(1),
      troubles,
      total(run => run.failures.length),
    ]
    rows.push(`| ${cells.join(' | ')} |`)
  }
  return rows.join('\n')
}
