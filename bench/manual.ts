// The rows of the manual (docs/operate/performance.md). `npm run bench` runs the cells that they name.
import { type Figure, median } from './results.ts'
import { rowOf } from './rows.ts'

export interface ManualRow {
  /** Id of the row in rows.ts. */
  readonly id: string
  readonly what: string
  readonly unit: 'ms' | 'MB' | 'MB/s' | 's/GB'
  /** The row that has Apache Kafka's figure, if that is another one. */
  readonly kafkaId?: string
  /** The wait at which a round is given up. */
  readonly givenUpMs?: number
  /** Heading of its column in the README, if it stands there too. */
  readonly readme?: string
}

export const MANUAL_ROWS: readonly ManualRow[] = [
  { id: 'start.time', what: 'Start, until a record is read (Kafka on the JVM)', unit: 'ms', readme: 'start' },
  { id: 'idle.rss', what: 'Memory when idle', unit: 'MB', readme: 'memory when idle' },
  { id: 'failover.time', what: 'Failover after the leader is killed', unit: 'ms', readme: 'failover after `kill -9`' },
  { id: 'hung-leader.java', what: "Failover after the leader's disk hangs", unit: 'ms', givenUpMs: 60_000 },
  { id: 'members.leave', what: 'Rebalance after a member leaves', unit: 'ms' },
  { id: 'clean-tests.kafka', what: 'One test in Node, with a new topic and group', unit: 'ms', readme: 'a short test' },
  { id: 'java.first', what: 'JUnit: first test has its broker', unit: 'ms' },
  { id: 'produce.flushed.rate', kafkaId: 'produce.paged.rate', what: 'One producer, only Ottla flushes', unit: 'MB/s' },
  { id: 'consume.rate', what: 'One consumer in a group', unit: 'MB/s' },
  { id: 'catch-up.warm.cpu', what: 'CPU time for reading old records', unit: 's/GB' },
  { id: 'latency.flushed.p50', kafkaId: 'latency.paged.p50', what: 'Median latency, only Ottla flushes', unit: 'ms' },
  {
    id: 'cluster-produce.flushed.rate',
    kafkaId: 'cluster-produce.paged.rate',
    what: 'Three replicas: one producer, only Ottla flushes',
    unit: 'MB/s',
  },
  {
    id: 'cluster-latency.flushed.p50',
    kafkaId: 'cluster-latency.paged.p50',
    what: 'Three replicas: median latency, only Ottla flushes',
    unit: 'ms',
  },
  { id: 'keyed.flushed.p50', kafkaId: 'keyed.paged.p50', what: '300 partitions: median latency, only Ottla flushes', unit: 'ms' },
]

export const MANUAL_IDS: ReadonlySet<string> = new Set(MANUAL_ROWS.flatMap(({ id, kafkaId }) => [id, kafkaId ?? id]))
export const MANUAL_CELLS: ReadonlySet<string> = new Set([...MANUAL_IDS].map(id => id.split('.')[0]!))

export interface ManualFigure extends ManualRow {
  /** One value for each round; undefined if not measured. */
  readonly ottla: readonly number[] | undefined
  readonly kafka: readonly number[] | undefined
  /** How many times better Ottla's median is than Kafka's. Below 1, Kafka is ahead. */
  readonly lead: number | undefined
}

export function manualFigures(figures: readonly Figure[]): ManualFigure[] {
  const valuesOf = (id: string) => figures.find(({ row }) => row.id === id)?.values
  return MANUAL_ROWS.map(row => {
    const [ottla, kafka] = [valuesOf(row.id)?.ottla, valuesOf(row.kafkaId ?? row.id)?.kafka]
    const ratio = ottla && kafka && median(ottla) / median(kafka)
    return { ...row, ottla, kafka, lead: ratio && (rowOf(row.id).better === 'higher' ? ratio : 1 / ratio) }
  })
}

/** Names the broker that is ahead, and by how much. Differences below a fifth are within the spread between runs. */
export function aheadOf(figure: ManualFigure): { readonly who: 'Ottla' | 'Kafka' | undefined; readonly text: string } {
  const { lead } = figure
  if (lead === undefined) return { who: undefined, text: '' }
  const times = Math.max(lead, 1 / lead)
  if (times < 1.2) return { who: undefined, text: 'about equal' }
  const who = lead > 1 ? 'Ottla' : 'Kafka'
  return { who, text: `${who}, ${overOf(figure)}${times.toFixed(times < 10 ? 1 : 0)}×` }
}

/** Kafka's figure is only a lower bound if its rounds were given up. */
const overOf = ({ kafka, givenUpMs }: ManualFigure): string => (kafka !== undefined && median(kafka) === givenUpMs ? 'over ' : '')

/** Formats the median with its unit, and the range of the rounds if asked for. Times from a second on are in seconds. */
export function amount(values: readonly number[] | undefined, unit: ManualRow['unit'], { withRange }: { withRange: boolean }): string {
  if (values === undefined) return 'not measured'
  const middle = median(values)
  const [divisor, shownUnit] = unit === 'ms' && middle >= 1000 ? [1000, 's'] : [1, unit]
  const digits = middle / divisor >= 10 ? 0 : middle / divisor >= 1 ? 1 : 2
  const [shown, lowest, highest] = [middle, Math.min(...values), Math.max(...values)].map(value => (value / divisor).toFixed(digits))
  return `${shown} ${shownUnit}${withRange && lowest !== highest ? ` (${lowest}–${highest})` : ''}`
}

/** The cells of the manual's table, beginning with its headings. */
export function manualTable(figures: readonly ManualFigure[]): string[][] {
  const rows = figures.map(figure => {
    const { what, ottla, kafka, unit } = figure
    const theirs = ottla !== undefined && kafka === undefined ? '–' : overOf(figure) + amount(kafka, unit, { withRange: true })
    return [what, amount(ottla, unit, { withRange: true }), theirs, aheadOf(figure).text]
  })
  return [['', 'Ottla', 'Apache Kafka', 'ahead'], ...rows]
}
