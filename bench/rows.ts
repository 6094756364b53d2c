// All rows of the table of figures, in order, with their goals.
// A goal is a ratio of the medians, Ottla / Apache Kafka, or a value for Ottla alone, or both.

export interface Row {
  readonly id: string
  readonly what: string
  readonly unit: string
  readonly better: 'lower' | 'higher'
  /** Goal for the ratio Ottla / Apache Kafka. */
  readonly ratio?: number
  /** Goal for the value of Ottla alone. */
  readonly limit?: number
}

const modes = [
  ['flushed', 'flushed before the ack'],
  ['paged', 'page cache'],
] as const

function load(cell: string, what: string, ratio = 1.2): Row[] {
  return modes.flatMap(([mode, how]): Row[] => [
    { id: `${cell}.${mode}.rate`, what: `${what}, ${how}`, unit: 'MB/s', better: 'higher', ratio },
    { id: `${cell}.${mode}.cpu`, what: `${what}, ${how}`, unit: 'broker CPU-s/GB', better: 'lower', ratio: 0.5 },
    { id: `${cell}.${mode}.p99`, what: `${what}, ${how}`, unit: 'p99 ms', better: 'lower' },
    { id: `${cell}.${mode}.rss`, what: `${what}, ${how}`, unit: 'RSS MB then', better: 'lower' },
  ])
}

function cores(id: string, what: string): Row[] {
  const on = (cores: string, how: string): Row[] => [
    { id: `cores.${id}.${cores}.rate`, what: `${what}, ${how}`, unit: 'MB/s', better: 'higher' },
    { id: `cores.${id}.${cores}.cpu`, what: `${what}, ${how}`, unit: 'broker CPU-s/GB', better: 'lower' },
  ]
  const busiest: Row = {
    id: `cores.${id}.all.busiest`,
    what: `${what}, all cores`,
    unit: 'CPU-s/GB of the busiest thread',
    better: 'lower',
  }
  return [...on('one', 'one core'), ...on('all', 'all cores'), busiest]
}

function latency(cell: string, what: string): Row[] {
  return modes.flatMap(([mode, how]): Row[] => [
    { id: `${cell}.${mode}.p50`, what: `${what}, ${how}`, unit: 'p50 ms', better: 'lower', ratio: 0.5 },
    { id: `${cell}.${mode}.p99`, what: `${what}, ${how}`, unit: 'p99 ms', better: 'lower', ratio: 0.33 },
    { id: `${cell}.${mode}.p999`, what: `${what}, ${how}`, unit: 'p99.9 ms', better: 'lower' },
    { id: `${cell}.${mode}.first-p99`, what: `${what}, ${how}`, unit: 'p99 ms, first 1,500 records', better: 'lower' },
  ])
}

function keyed(what: string): Row[] {
  return modes.flatMap(([mode, how]): Row[] => [
    { id: `keyed.${mode}.p50`, what: `${what}, ${how}`, unit: 'p50 ms', better: 'lower' },
    { id: `keyed.${mode}.p99`, what: `${what}, ${how}`, unit: 'p99 ms', better: 'lower' },
    { id: `keyed.${mode}.cpu`, what: `${what}, ${how}`, unit: 'cores of the brokers', better: 'lower' },
  ])
}

function limping(id: string, trouble: string, limit?: number): Row[] {
  const what = `3 nodes, 100 records a second: ${trouble}`
  return [
    { id: `limping.${id}.p50`, what, unit: 'p50 ms', better: 'lower' },
    { id: `limping.${id}.p99`, what, unit: 'p99 ms', better: 'lower', ...(limit === undefined ? {} : { limit }) },
  ]
}

function fault(cell: string, what: string, goal: Pick<Row, 'limit' | 'ratio'>, goalOfJava = goal): Row[] {
  return [
    { id: `${cell}.java`, what, unit: 'longest wait ms, Java', better: 'lower', ...goalOfJava },
    { id: `${cell}.librdkafka`, what, unit: 'longest wait ms, librdkafka', better: 'lower', ...goal },
  ]
}

function busyNodes(what: string): Row[] {
  return [
    ...fault('busy-nodes', what, { limit: 5000 }),
    { id: 'busy-nodes.seconds', what, unit: 's for the creation', better: 'lower' },
    ...['errors', 'elections', 'fencings', 'demotions'].map(
      (unit): Row => ({ id: `busy-nodes.${unit}`, what, unit, better: 'lower', limit: 0 }),
    ),
  ]
}

function distance(id: string, apart: string): Row[] {
  const row = (figure: string, unit: string, better: Row['better'] = 'lower'): Row => {
    return { id: `distance.${id}.${figure}`, what: `3 nodes, ${apart}`, unit, better }
  }
  return [
    row('p50', 'a write, p50 ms'),
    row('p99', 'a write, p99 ms'),
    row('one', 'one partition, MB/s', 'higher'),
    row('many', '24 partitions, MB/s', 'higher'),
    row('upsets', 'needless elections, fencings and in-sync changes'),
    row('failover', 'the controller is killed, longest wait ms'),
    row('form', 'forming the cluster, ms'),
    row('join', 'joining it, ms'),
  ]
}

function transactions(cell: string, what: string): Row[] {
  return modes.flatMap(([mode, how]): Row[] => [
    { id: `${cell}.${mode}.rate`, what: `${what}, ${how}`, unit: 'transactions/s', better: 'higher', ratio: 1.2 },
    { id: `${cell}.${mode}.p99`, what: `${what}, ${how}`, unit: 'p99 ms', better: 'lower', ratio: 0.7 },
    { id: `${cell}.${mode}.cpu`, what: `${what}, ${how}`, unit: 'broker CPU µs each', better: 'lower' },
  ])
}

function catchUp(id: string, what: string): Row[] {
  return [
    { id: `catch-up.${id}.rate`, what, unit: 'MB/s', better: 'higher', ratio: 0.9 },
    { id: `catch-up.${id}.cpu`, what, unit: 'broker CPU-s/GB', better: 'lower', ratio: 1.5 },
    { id: `catch-up.${id}.rss`, what, unit: 'RSS MB then', better: 'lower' },
  ]
}

function tiered(id: string, what: string): Row[] {
  const clients = { librdkafka: 'librdkafka', java: "Java's consumer", ottla: 'our client' }
  return [
    ...Object.entries(clients).map(
      ([key, name]): Row => ({ id: `tiered.${id}.${key}`, what: `${what}, ${name}`, unit: 'MB/s', better: 'higher' }),
    ),
    { id: `tiered.${id}.cpu`, what: `${what}, librdkafka`, unit: 'broker CPU-s/GB', better: 'lower' },
    { id: `tiered.${id}.rss`, what: `${what}, librdkafka`, unit: 'RSS MB at most', better: 'lower' },
    { id: `tiered.${id}.requests`, what: `${what}, librdkafka`, unit: 'requests to the store/GB', better: 'lower' },
  ]
}

function tieredTail(id: string): Row[] {
  const what = `write → read at the end, beside 20 MB/s, ${id} an archive`
  return [
    { id: `tiered-tail.${id}.p50`, what, unit: 'p50 ms', better: 'lower' },
    { id: `tiered-tail.${id}.p99`, what, unit: 'p99 ms', better: 'lower' },
    { id: `tiered-tail.${id}.cpu`, what, unit: 'broker CPU-s/GB', better: 'lower' },
  ]
}

/**
 * The first start and later ones.
 * @param id  the cell, and what the row is about in it
 */
function inProcess(id: string, o: { first: string; again: string; limit: number }): Row[] {
  return [
    { id: `${id}.first`, what: o.first, unit: 'ms', better: 'lower', limit: o.limit },
    { id: `${id}.again`, what: o.again, unit: 'ms', better: 'lower', limit: o.limit },
  ]
}

function nodeInProcess(id: string, where: string): Row[] {
  return inProcess(`start-in-process.${id}`, {
    first: `start in process, ${where} → first record acked and read`,
    again: `start in process, ${where}, another node in that process`,
    limit: 15,
  })
}

function scale(name: string, what: string): Row[] {
  return [
    { id: `scale.${name}.cpu`, what, unit: 'times the CPU', better: 'lower', limit: 11 },
    { id: `scale.${name}.rss`, what, unit: 'times the memory', better: 'lower', limit: 11 },
  ]
}

function consolePage(id: string, page: string): Row[] {
  const time = consoleTime(id, page)
  return [{ id: `console.${id}.cpu`, what: time.what, unit: 'added CPU, of a core in %', better: 'lower', limit: 5 }, time]
}

function consoleTime(id: string, page: string): Row {
  const what = `console, 5,000 topics and 2,000 groups: the page ${page}`
  return { id: `console.${id}.time`, what, unit: 'until it is drawn, ms', better: 'lower', limit: 300 }
}

function consoleAge(id: string, rows: string, limit: number): Row {
  return { id: `console.${id}.age`, what: `console, 5,000 topics and 2,000 groups: ${rows}`, unit: 'oldest ms', better: 'lower', limit }
}

export const ROWS: readonly Row[] = [
  { id: 'start.time', what: 'cold start of a process → first record acked and read', unit: 'ms', better: 'lower', ratio: 0.06 },
  { id: 'start.rss', what: 'cold start of a process → first record acked and read', unit: 'RSS MB then', better: 'lower' },
  { id: 'start-in-process.import', what: 'loading the package', unit: 'ms', better: 'lower' },
  ...nodeInProcess('memory', 'in memory'),
  ...nodeInProcess('disk', 'on disk'),
  {
    id: 'clean-tests.kafka',
    what: 'a short test with a clean state: new topic and group, 10 records in and out',
    unit: 'ms',
    better: 'lower',
    ratio: 0.033,
  },
  {
    id: 'clean-tests.busy',
    what: 'a short test with a clean state: new topic and group, 10 records in and out',
    unit: "ms, the application's thread works",
    better: 'lower',
  },
  { id: 'clean-tests.mock', what: "the same, beside librdkafka's mock cluster instead of Kafka", unit: 'ms', better: 'lower' },
  { id: 'failover.time', what: '3 nodes: the leader is killed → the next record is acked', unit: 'ms', better: 'lower' },
  { id: 'failover.time.slow', what: '3 nodes: the leader is killed, third slowest of 30 kills', unit: 'ms', better: 'lower', limit: 450 },
  { id: 'failover.librdkafka', what: 'the same kills, with librdkafka instead of Java', unit: 'ms', better: 'lower' },
  { id: 'failover.librdkafka.slow', what: 'the same with librdkafka, third slowest of 30 kills', unit: 'ms', better: 'lower', limit: 450 },
  ...limping('calm', 'all are healthy'),
  ...limping('link', 'one loses 30 % of its packets', 150),
  ...limping('controller', 'the controller loses 30 % of its packets', 150),
  ...limping('disk', 'one disk takes 200 ms a write', 150),
  {
    id: 'slow-majority.one',
    what: "kill -9 of the controller, one voter's flushes take 400 ms (given up after 120 s)",
    unit: 'ms',
    better: 'lower',
    limit: 5000,
  },
  {
    id: 'slow-majority.all',
    what: 'kill -9 of the controller, all flushes take 2 s (given up after 120 s)',
    unit: 'ms',
    better: 'lower',
    limit: 30_000,
  },
  ...fault('hung-leader', "the leader's disk hangs", { limit: 5000 }),
  ...fault('hung-controller', "the leader's disk hangs, on the controller's node", { limit: 5000 }),
  ...fault('hung-coordinator', "the disk of a group's coordinator hangs: commits", { limit: 5000 }),
  ...fault('hung-follower', "a follower's disk hangs", {}),
  ...fault('full-leader', "the leader's disk is full", { limit: 5000 }),
  ...fault('unreadable-leader', "the leader's disk fails reads: a read of an old record", { limit: 5000 }),
  ...fault('cut-link', "the link between the leader and a transaction's coordinator is cut: a commit and its read", { limit: 5000 }),
  ...fault('cut-off-leader', 'the leader is cut off from its followers, not from the controller', { limit: 5000 }),
  ...fault('isolated-leader', 'the leader is cut off from all nodes, not from clients', { limit: 5000 }),
  ...fault('large-packets', "one node's link drops large packets", { limit: 10_000 }),
  ...fault('repeated-kills', 'the leader is killed three times, 7 s apart, and restarts after 3 s', { limit: 450 }, {}),
  ...busyNodes('10,000 partitions are created on 0.2 cores a node, beside writes'),
  ...fault('large-failover', 'kill -9 of one node with 10,000 partitions', { limit: 2000, ratio: 0.2 }),
  { id: 'python.first', what: 'pytest: collection begins → the first test has its broker', unit: 'ms', better: 'lower', limit: 1000 },
  { id: 'python.next', what: 'pytest: a test ends → the next one has a clean broker', unit: 'ms', better: 'lower', limit: 30 },
  {
    id: 'java.first',
    what: "JUnit: the first test has its broker, beside Spring's embedded Kafka",
    unit: 'ms',
    better: 'lower',
    limit: 1500,
  },
  { id: 'java.next', what: 'JUnit: the next class has a clean broker with its topic', unit: 'ms', better: 'lower', limit: 30 },
  {
    id: 'java.container',
    what: "Ottla's KafkaContainer, with Kafka's client loaded: start() → the first record is written",
    unit: 'ms',
    better: 'lower',
    limit: 1000,
  },
  ...load('produce', 'produce 1 KiB × 16 partitions, acks=1'),
  ...load('produce-small', 'produce 100 B × 16 partitions, acks=1'),
  ...cores('large', 'as many records of 1 KiB as it takes'),
  ...cores('small', 'as many records of 100 B as it takes'),
  ...latency('latency', 'one in flight, 100 B, acks=all'),
  ...transactions('transactions', '8 producers, transactions of 10 × 100 B in 2 partitions'),
  ...catchUp('warm', 'catch-up read, 1 KiB × 16 partitions, page cache warm'),
  ...catchUp('cold', 'catch-up read, 1 KiB × 16 partitions, page cache cold'),
  { id: 'tail.without', what: 'produce at 40 MB/s, nobody reads', unit: 'broker CPU-s/GB', better: 'lower' },
  { id: 'tail.groups', what: 'produce at 10 MB/s, eight groups at the tail', unit: 'broker CPU-s/GB', better: 'lower' },
  { id: 'tail.with', what: 'produce at 40 MB/s, one consumer at the tail', unit: 'broker CPU-s/GB', better: 'lower' },
  ...tiered('archive', 'read a topic of which 9 tenths are only in the archive'),
  ...tiered('local', 'read a topic on the disk of the same node'),
  ...tieredTail('without'),
  ...tieredTail('with'),
  { id: 'consume.rate', what: 'consume in a group, 1 KiB × 16 partitions', unit: 'MB/s', better: 'higher', ratio: 0.9 },
  { id: 'consume.cpu', what: 'consume in a group, 1 KiB × 16 partitions', unit: 'broker CPU-s/GB', better: 'lower' },
  { id: 'consume.rss', what: 'consume in a group, 1 KiB × 16 partitions', unit: 'RSS MB then', better: 'lower' },
  { id: 'tls.produce.rate', what: 'over TLS: produce 1 KiB × 16 partitions, page cache', unit: 'MB/s', better: 'higher' },
  { id: 'tls.produce.cpu', what: 'over TLS: produce 1 KiB × 16 partitions, page cache', unit: 'broker CPU-s/GB', better: 'lower' },
  { id: 'tls.consume.rate', what: 'over TLS: consume 1 KiB × 16 partitions in a group', unit: 'MB/s', better: 'higher' },
  { id: 'tls.consume.cpu', what: 'over TLS: consume 1 KiB × 16 partitions in a group', unit: 'broker CPU-s/GB', better: 'lower' },
  { id: 'members.leave', what: 'consumer protocol: one of 4 members leaves → stable', unit: 'ms', better: 'lower', limit: 500 },
  { id: 'members.join', what: 'consumer protocol: a fourth member joins → stable', unit: 'ms', better: 'lower', limit: 500 },
  { id: 'members.idle-10', what: 'consumer protocol: 10 idle members', unit: 'CPU, of a core in %', better: 'lower' },
  { id: 'members.idle-1000', what: 'consumer protocol: 1,000 idle members', unit: 'CPU, of a core in %', better: 'lower' },
  ...modes.flatMap(([mode, how]): Row[] => [
    { id: `commits.${mode}.rate`, what: `offset commits, 50 connections, ${how}`, unit: 'commits/s', better: 'higher' },
    { id: `commits.${mode}.cpu`, what: `offset commits, 50 connections, ${how}`, unit: 'broker CPU µs each', better: 'lower' },
    { id: `commits.${mode}.size`, what: `offset commits, 50 connections, ${how}`, unit: 'bytes of log each', better: 'lower' },
  ]),
  { id: 'commits.restart.time', what: 'process start → a log of 1.1 million commits is loaded', unit: 's', better: 'lower' },
  { id: 'commits.restart.cpu', what: 'process start → a log of 1.1 million commits is loaded', unit: 'CPU-s', better: 'lower' },
  { id: 'compaction.rate', what: 'compaction, 100 B values, 3 records a key', unit: 'MB/s', better: 'higher' },
  { id: 'compaction.cpu', what: 'compaction, 100 B values, 3 records a key', unit: 'broker CPU-s/GB', better: 'lower' },
  { id: 'compaction.rss', what: 'compaction, 100 B values, 3 records a key', unit: 'RSS MB at most', better: 'lower' },
  { id: 'compaction.grown', what: 'compaction, 100 B values, 3 records a key', unit: 'RSS MB more than before', better: 'lower' },
  { id: 'partitions.create', what: '10,000 partitions: created → all have a leader', unit: 's', better: 'lower', ratio: 0.2 },
  { id: 'partitions.rss', what: '10,000 partitions', unit: 'RSS MB', better: 'lower', ratio: 0.5 },
  { id: 'partitions.restart', what: '10,000 partitions: process start → all have a leader', unit: 's', better: 'lower', ratio: 0.1 },
  ...scale('partitions', '100,000 partitions instead of 10,000'),
  ...scale('groups', '10,000 groups instead of 1,000'),
  ...scale('connections', '9,000 connections instead of 900'),
  { id: 'idle.rss', what: 'idle, no topic', unit: 'RSS MB', better: 'lower', limit: 80 },
  { id: 'idle.cpu', what: 'idle, no topic', unit: 'CPU % of a core', better: 'lower' },
  ...consolePage('first', 'Topics as the first one, for 30 s'),
  ...consolePage('topics', 'Topics'),
  ...consolePage('groups', 'Groups'),
  consoleTime('records', 'of the records of a topic'),
  consoleAge('topics', 'topics on the screen', 1000),
  consoleAge('groups', 'groups on the screen', 1000),
  consoleAge('rest', 'all topics and groups', 30_000),
  { id: 'cluster-start.time', what: 'start of 3 nodes → first record acked by all and read', unit: 'ms', better: 'lower', ratio: 0.06 },
  { id: 'cluster-start.rss', what: 'start of 3 nodes → first record acked by all and read', unit: 'RSS MB then', better: 'lower' },
  ...inProcess('cluster-in-process', {
    first: '3 nodes in process, in memory → first record acked and read',
    again: '3 nodes in process, another cluster in that process',
    limit: 50,
  }),
  ...load('cluster-produce', '3 nodes: produce 1 KiB × 16 partitions, RF 3, acks=all', 1.5),
  ...load('cluster-produce-small', '3 nodes: produce 100 B × 16 partitions, RF 3, acks=all', 1.5),
  ...latency('cluster-latency', '3 nodes: one in flight, 100 B, RF 3, acks=all'),
  ...keyed('3 nodes: 2,000 keyed records of 200 B a second, 300 partitions, RF 3'),
  ...transactions('cluster-transactions', '3 nodes: 8 producers, transactions of 10 × 100 B in 2 partitions, RF 3'),
  { id: 'cluster-idle.rss', what: '3 nodes idle, no topic', unit: 'RSS MB of 3 nodes', better: 'lower' },
  { id: 'cluster-idle.cpu', what: '3 nodes idle, no topic', unit: 'CPU % of a core a node', better: 'lower', limit: 1 },
  ...distance('2', 'round trips of 2 ms'),
  ...distance('30', 'round trips of 30 ms'),
  ...distance('150', 'round trips of 150 ms'),
  ...distance('one-far', 'one is 150 ms from the two others'),
  {
    id: 'simulation.calm',
    what: 'simulation: 3 nodes, 2 producers and 2 consumers',
    unit: 'virtual s/CPU-s',
    better: 'higher',
    limit: 50,
  },
  { id: 'simulation.troubled', what: 'simulation: seeds 1–60, with their faults and loads', unit: 'virtual s/CPU-s', better: 'higher' },
]

export const rowOf = (id: string): Row => {
  const row = ROWS.find(row => row.id === id)
  if (row === undefined) throw new Error(`no row '${id}' in bench/rows.ts`)
  return row
}
