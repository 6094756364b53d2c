// The second comparison: Ottla beside kfake and beside the floor of Node, all acknowledging from the page cache.
import { markdown } from '../../build/generated-blocks.ts'
import { type Figure, median, show } from '../results.ts'

interface Line {
  /** Id of the row in bench/rows.ts. */
  readonly id: string
  readonly what: string
  /** The most that Ottla should need. */
  readonly goal?: number
}

const LINES: readonly Line[] = [
  { id: 'produce.paged.rate', what: 'produce 1 KiB, MB/s' },
  { id: 'produce.paged.cpu', what: 'produce 1 KiB, CPU-s/GB', goal: 2 },
  { id: 'produce-small.paged.rate', what: 'produce 100 B, MB/s' },
  { id: 'produce-small.paged.cpu', what: 'produce 100 B, CPU-s/GB', goal: 5 },
  { id: 'catch-up.warm.rate', what: 'catch-up read, MB/s' },
  { id: 'catch-up.warm.cpu', what: 'catch-up read, CPU-s/GB', goal: 0.5 },
  { id: 'consume.rate', what: 'consume in a group, MB/s' },
  { id: 'consume.cpu', what: 'consume in a group, CPU-s/GB', goal: 0.5 },
  { id: 'latency.paged.first-p99', what: 'one in flight, first 1,500 records, p99 ms', goal: 1.5 },
  { id: 'start.time', what: 'start of a process → first record, ms', goal: 150 },
  { id: 'produce-small.paged.rss', what: 'memory after producing 100 B, MB', goal: 70 },
  { id: 'idle.rss', what: 'memory when idle, MB', goal: 45 },
]

export function fastestTable(figures: readonly Figure[]): string {
  const rows = LINES.flatMap(({ id, what, goal }) => {
    const values = figures.find(({ row }) => row.id === id)?.values
    if (values?.ottla === undefined) return []
    const measured = [values.floor, values.kfake].map(rounds => (rounds ? `${show(median(values.ottla!) / median(rounds))}×` : '–'))
    return [[what, show(median(values.ottla)), goal === undefined ? '' : `≤ ${goal}`, ...measured]]
  })
  return markdown([['what', 'Ottla', 'goal', 'Ottla ÷ floor of Node', 'Ottla ÷ kfake'], ...rows], '---|--:|--:|--:|--:')
}
