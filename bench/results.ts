// Figures of repeated runs: medians with their range.
import { execFileSync } from 'node:child_process'
import { cpus, totalmem } from 'node:os'
import { ROOT } from '../build/root.ts'
import { ROWS, type Row, rowOf } from './rows.ts'

/** `kfake` and `floor` are described in fastest/. `other` is another build of Ottla, and `mixed` a cluster with nodes of both builds. */
export type PeerName = 'ottla' | 'kafka' | 'kfake' | 'floor' | 'other' | 'mixed'
/** One value for each round, in order. */
export type Values = Partial<Record<PeerName, number[]>>

export const KAFKA_VERSION = '4.4.0'

export interface Origin {
  /** The version of Apache Kafka; missing if it took no part. */
  readonly kafka?: string
  readonly when: string
  readonly commit: string
  readonly machine: { readonly cpu: string | undefined; readonly cores: number; readonly memoryGiB: number; readonly node: string }
}

export interface Figure {
  readonly row: Row
  readonly values: Values
  /** Ratio of the medians, Ottla / Apache Kafka. */
  readonly ratio: number | undefined
  readonly origin: Origin
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  const middle = sorted.length >> 1
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
}

export class Results {
  readonly origin: Origin
  readonly #values = new Map<string, Values>()

  constructor() {
    const machine = { cpu: cpus()[0]?.model, cores: cpus().length, memoryGiB: Math.round(totalmem() / 2 ** 30), node: process.version }
    this.origin = { when: new Date().toISOString().slice(0, 19), commit: commit(), machine, kafka: KAFKA_VERSION }
  }

  add(id: string, peer: PeerName, value: number): void {
    rowOf(id)
    if (!Number.isFinite(value)) throw new Error(`${id} of ${peer} is ${value}`)
    let values = this.#values.get(id)
    if (values === undefined) this.#values.set(id, (values = {}))
    ;(values[peer] ??= []).push(Number(value.toPrecision(5)))
  }

  figures(): Figure[] {
    return figuresOf(new Map([...this.#values].map(([id, values]) => [id, { values, origin: this.origin }])))
  }
}

export function figuresOf(all: ReadonlyMap<string, { values: Values; origin: Origin }>): Figure[] {
  return ROWS.flatMap(row => {
    const found = all.get(row.id)
    if (found === undefined) return []
    const { ottla, kafka } = found.values
    const ratio = ottla === undefined || kafka === undefined ? undefined : median(ottla) / median(kafka)
    return [{ row, values: found.values, ratio, origin: found.origin }]
  })
}

/** Formats values as median (lowest–highest). */
export function spread(values: readonly number[] | undefined): string {
  if (values === undefined) return '–'
  return values.length === 1 ? show(values[0]!) : `${show(median(values))} (${show(Math.min(...values))}–${show(Math.max(...values))})`
}

export function show(value: number): string {
  return value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(2)
}

export function goalText({ row }: Figure): string {
  const sign = row.better === 'lower' ? '≤' : '≥'
  const goals = [row.limit, row.ratio && `${row.ratio}×`].filter(goal => goal !== undefined)
  return goals.map(goal => `${sign} ${goal}`).join(', ')
}

export function ratioText({ ratio }: Figure): string {
  return ratio === undefined ? '' : `${ratio.toFixed(ratio > 0 && ratio < 0.01 ? 3 : 2)}×`
}

/** Formats the figures of two builds of Ottla for the terminal, one per line. */
export function tableOfBuilds(figures: readonly Figure[]): string {
  const rows = figures.flatMap(({ row, values: { ottla, other } }) => {
    if (ottla === undefined || other === undefined) return []
    const ratio = median(ottla) / median(other)
    const overlap = Math.min(...ottla) <= Math.max(...other) && Math.min(...other) <= Math.max(...ottla)
    const change = overlap || Math.abs(ratio - 1) < 0.05 ? 'the same' : ratio > 1 === (row.better === 'higher') ? 'better' : 'worse'
    return [[row.what, row.unit, spread(ottla), spread(other), `${ratio.toFixed(2)}×`, change]]
  })
  return aligned([['what', 'unit', 'this build', 'the other', 'ratio', 'this build is'], ...rows])
}

/** Formats the figures for the terminal, one per line. */
export function table(figures: readonly Figure[]): string {
  const rows = figures.map(figure => [
    figure.row.what,
    figure.row.unit,
    spread(figure.values.ottla),
    spread(figure.values.kafka),
    ratioText(figure),
    goalText(figure),
  ])
  return aligned([['what', 'unit', 'Ottla', 'Apache Kafka', 'ratio', 'goal'], ...rows])
}

/** Formats the figures of these peers for the terminal, one per line. */
export function tableOfPeers(figures: readonly Figure[], peers: readonly PeerName[]): string {
  const rows = figures.map(figure => [
    figure.row.what,
    figure.row.unit,
    ...peers.map(peer => spread(figure.values[peer])),
    goalText(figure),
  ])
  return aligned([['what', 'unit', ...peers, 'goal'], ...rows])
}

export function aligned(all: readonly (readonly string[])[]): string {
  const widths = all[0]!.map((_, i) => Math.max(...all.map(row => row[i]!.length)))
  const line = (row: readonly string[]) => row.map((cell, i) => cell.padEnd(widths[i]!)).join('  ')
  return `${all.map(row => line(row).trimEnd()).join('\n')}\n`
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], {
      cwd: ROOT,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim()
  } catch {
    return 'unknown'
  }
}
