// The second comparison: Ottla beside the fastest brokers and beside the floor of Node, all acknowledging from the page cache.
import { type Figure, median, show } from '../results.ts'

interface Line {
  /** Id of the row in bench/rows.ts. */
  readonly id: string
  readonly what: string
  /** Not measured here: krabka's figure from another run on two cores, with the same loads. */
  readonly krabka: number
  /** The most that Ottla should need, or 'first' for the best figure of all brokers. */
  readonly goal?: number | 'first'
}

const LINES: readonly Line[] = [
  { id: 'produce.paged.rate', what: 'produce 1 KiB, MB/s', krabka: 102 },
  { id: 'produce.paged.cpu', what: 'produce 1 KiB, CPU-s/GB', krabka: 2.3, goal: 2 },
  { id: 'produce-small.paged.rate', what: 'produce 100 B, MB/s', krabka: 28 },
  { id: 'produce-small.paged.cpu', what: 'produce 100 B, CPU-s/GB', krabka: 5.9, goal: 5 },
  { id: 'catch-up.warm.rate', what: 'catch-up read, MB/s', krabka: 595 },
  { id: 'catch-up.warm.cpu', what: 'catch-up read, CPU-s/GB', krabka: 0.72, goal: 0.5 },
  { id: 'consume.rate', what: 'consume in a group, MB/s', krabka: 330, goal: 'first' },
  { id: 'consume.cpu', what: 'consume in a group, CPU-s/GB', krabka: 0.35, goal: 0.5 },
  { id: 'latency.paged.first-p99', what: 'one in flight, first 1,500 records, p99 ms', krabka: 1.9, goal: 1.5 },
  { id: 'start.time', what: 'start of a process → first record, ms', krabka: 50, goal: 150 },
  { id: 'produce-small.paged.rss', what: 'memory after producing 100 B, MB', krabka: 40, goal: 70 },
  { id: 'idle.rss', what: 'memory when idle, MB', krabka: 20, goal: 45 },
]

export function fastestTable(figures: readonly Figure[]): string {
  const rows = LINES.flatMap(({ id, what, krabka, goal }) => {
    const values = figures.find(({ row }) => row.id === id)?.values
    if (values?.ottla === undefined) return []
    const own = median(values.ottla)
    const [kafka, kfake, floor] = [values.kafka, values.kfake, values.floor].map(rounds => rounds && median(rounds))
    const measured = [own, floor, kafka, kfake].map(value => (value === undefined ? '–' : show(value)))
    return [`| ${[what, ...measured, krabka, goal ?? '', verdictOf(own, goal, [kafka, kfake, krabka])].join(' | ')} |`]
  })
  return [
    '| what | Ottla | floor of Node | Apache Kafka | kfake | krabka (quoted) | goal | |',
    '|---|--:|--:|--:|--:|--:|--:|---|',
    ...rows,
  ].join('\n')
}

function verdictOf(own: number, goal: Line['goal'], others: readonly (number | undefined)[]): string {
  if (goal === undefined || (goal === 'first' && others.includes(undefined))) return ''
  return (goal === 'first' ? others.every(other => own >= other!) : own <= goal) ? 'met' : 'missed'
}
