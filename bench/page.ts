// The rows of README.md in this folder. Each guards a goal, or backs a figure in the manual. `npm run bench -- --all` runs their cells.
// The other rows of rows.ts are printed only in the terminal.

const CLIENTS = ['java', 'librdkafka']
const RATE_AND_CPU = ['flushed.rate', 'flushed.cpu']

/** By cell: the ids of its rows, without the cell's name. */
const ROWS_BY_CELL: Readonly<Record<string, readonly string[]>> = {
  'start-in-process': ['import', 'memory.first', 'memory.again'],
  failover: ['time.slow', 'librdkafka.slow'],
  limping: ['calm.p99', 'link.p99', 'controller.p99', 'disk.p99'],
  'slow-majority': ['one', 'all'],
  'hung-leader': ['librdkafka'],
  'hung-controller': CLIENTS,
  'hung-coordinator': CLIENTS,
  'hung-follower': CLIENTS,
  'full-leader': CLIENTS,
  'unreadable-leader': CLIENTS,
  'cut-link': CLIENTS,
  'cut-off-leader': CLIENTS,
  'isolated-leader': CLIENTS,
  'large-packets': CLIENTS,
  'repeated-kills': CLIENTS,
  'busy-nodes': [...CLIENTS, 'errors', 'elections', 'demotions'],
  'large-failover': CLIENTS,
  python: ['first', 'next'],
  java: ['next', 'container'],
  latency: ['flushed.p99', 'paged.p99'],
  produce: ['flushed.cpu', 'paged.cpu'],
  'produce-small': RATE_AND_CPU,
  consume: ['cpu'],
  tls: ['produce.cpu', 'consume.cpu'],
  partitions: ['create', 'rss', 'restart'],
  console: ['first.cpu', 'first.time', 'topics.cpu', 'topics.time', 'topics.age', 'rest.age'],
  clients: [],
  'cluster-start': ['time'],
  'cluster-in-process': ['first'],
  'cluster-produce': ['flushed.cpu'],
  'cluster-produce-small': RATE_AND_CPU,
  'cluster-latency': ['flushed.p99'],
  keyed: ['flushed', 'paged'].flatMap(mode => [`${mode}.p50`, `${mode}.p99`, `${mode}.cpu`]),
  'cluster-transactions': RATE_AND_CPU,
  'cluster-idle': ['rss', 'cpu'],
  distance: ['2', '30', '150'].flatMap(ms => [`${ms}.p50`, `${ms}.one`, `${ms}.failover`]),
  simulation: ['calm'],
}

export const PAGE_CELLS: readonly string[] = Object.keys(ROWS_BY_CELL)
export const PAGE_IDS: ReadonlySet<string> = new Set(PAGE_CELLS.flatMap(cell => ROWS_BY_CELL[cell]!.map(row => `${cell}.${row}`)))
