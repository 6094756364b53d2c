// The figures of clients beside each other: saved in one file, and written into bench/README.md as a table.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../build/root.ts'
import { median, type Origin, show, spread } from '../results.ts'
import { CLIENTS, type ClientName } from './adapters.ts'

/** One value for each round, by row and unit, and by client. */
export type ClientValues = Record<string, Partial<Record<ClientName, number[]>>>

export interface SavedClients extends Origin {
  readonly clients: ClientValues
}

const FILE = join(ROOT, 'bench/results/clients.json')
/** The first two are ours. */
const OTHERS = CLIENTS.slice(2)

/** @returns the path of the file */
export function saveClients(saved: SavedClients): string {
  writeFileSync(FILE, `${JSON.stringify(saved, null, 2)}\n`)
  return FILE
}

export function savedClients(): SavedClients | undefined {
  return existsSync(FILE) ? (JSON.parse(readFileSync(FILE, 'utf8')) as SavedClients) : undefined
}

/** The last column compares Ottla's client with the best of the others. */
export function clientTable(values: ClientValues): string {
  const lines = [`| what | unit | ${CLIENTS.join(' | ')} | Ottla ÷ best other |`, `|---|---|${'--:|'.repeat(CLIENTS.length + 1)}`]
  for (const [name, of] of Object.entries(values)) {
    const [what, unit = ''] = name.split(' | ')
    const format = unit === 'records/s' ? (list: number[] | undefined) => (list === undefined ? '–' : thousands(median(list))) : spread
    const medians = OTHERS.flatMap(client => (of[client] === undefined ? [] : [median(of[client])]))
    const best = unit === 'records/s' ? Math.max(...medians) : Math.min(...medians)
    const ratio = of.ottla === undefined || medians.length === 0 ? '' : `**${show(median(of.ottla) / best)}×**`
    lines.push(`| ${what} | ${unit} | ${CLIENTS.map(client => format(of[client])).join(' | ')} | ${ratio} |`)
  }
  return lines.join('\n')
}

function thousands(value: number): string {
  return value < 10_000 ? String(Math.round(value)) : (Math.round(value / 1000) * 1000).toLocaleString('en')
}
