// Tiered storage, Ottla alone. The archive is a folder beside the data, unless --archive names a bucket.
// - tiered: a topic of which a tenth is on the disk, and a second one of that tenth's size without tiered storage. librdkafka, Java's
//   consumer and our client read both from the start.
// - tiered-tail: the time from a write until a consumer at the end has the record, while another topic gets 20 MB/s. Once on a node without
//   an archive, and once on a node where both topics have tiered storage.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka } from '../../src/index.ts'
import { freePort } from '../../test/free-ports.ts'
import { type Bench, withAdmin } from '../bench.ts'
import { consumerPerformance } from '../load/consume.ts'
import { producerPerformance } from '../load/producer-performance.ts'
import { cpuSeconds, NEVER, type Peer, pause, residentMegabytes, startOttla } from '../peers.ts'

const PARTITIONS = 4
const RECORD_BYTES = 1024
const LOCAL_SHARE = 0.1
/** Segments that a partition has on the disk. */
const LOCAL_SEGMENTS = 4
/** One run of ProducerPerformance writes at most so many records. */
const FILL_RECORDS = 1_000_000
const PAGED = `log.flush.interval.messages=${NEVER}`
const LOAD = { recordBytes: RECORD_BYTES, batchBytes: 131_072 }
const TAIL_PER_SECOND = 20_000
const METRICS_PORT = await freePort()

interface Reading {
  readonly topic: string
  readonly count: number
  readonly group: string
}

export function benchTiered(bench: Bench): Promise<void> {
  const count = Math.round((bench.tieredGigabytes * 1e9) / RECORD_BYTES)
  const counts = { archive: count, local: Math.round(count * LOCAL_SHARE) }
  const localBytes = Math.round((counts.local * RECORD_BYTES) / PARTITIONS)
  return withArchive(bench, async peer => {
    const readers = await readersOf(bench, peer)
    const segments = { 'segment.bytes': Math.max(1024 * 1024, Math.round(localBytes / LOCAL_SEGMENTS)) }
    await createTopic(peer, 'local', segments)
    await createTopic(peer, 'archive', { ...segments, 'remote.storage.enable': true, 'local.retention.bytes': localBytes })
    for (const [topic, records] of Object.entries(counts)) await fill(bench, peer, topic, records)
    bench.say(`${((await leftOnDisk('archive')) / 1e9).toFixed(2)} of ${bench.tieredGigabytes} GB are on the disk`)
    for (let round = 1; round <= bench.rounds(2); round++) {
      for (const [client, read] of Object.entries(readers)) {
        for (const [topic, count] of Object.entries(counts)) {
          const figures = await measure(peer, count, () => read({ topic, count, group: `${topic}-${round}` }))
          bench.say(
            `round ${round}, ${client}, ${topic}: ${JSON.stringify(figures, (_, it) => (typeof it === 'number' ? +it.toFixed(2) : it))}`,
          )
          bench.results.add(`tiered.${topic}.${client}`, 'ottla', figures.rate)
          if (client === 'librdkafka')
            for (const key of ['cpu', 'rss', 'requests'] as const) bench.results.add(`tiered.${topic}.${key}`, 'ottla', figures[key])
        }
      }
    }
  })
}

export async function benchTieredTail(bench: Bench): Promise<void> {
  const probe = await bench.probe()
  const records = TAIL_PER_SECOND * (bench.quick ? 8 : 25)
  const without = await startOttla([PAGED])
  try {
    await withArchive(bench, async tiered => {
      // Round 0 is a warm-up for both nodes.
      for (let round = 0; round <= bench.rounds(3); round++) {
        for (const [name, peer] of Object.entries({ without, with: tiered })) {
          const [topic, other] = [`tail-${round}`, `other-${round}`]
          const configs = { 'segment.bytes': 16 * 1024 * 1024, 'remote.storage.enable': peer === tiered, 'local.retention.bytes': 0 }
          await createTopic(peer, other, configs)
          await createTopic(peer, topic, configs, 1)
          const before = cpuSeconds(peer.pid)
          const writing = producerPerformance(peer, { ...LOAD, topic: other, records, throughput: TAIL_PER_SECOND })
          // The Java producer has started by then, and has filled the first segments.
          await pause(bench.quick ? 4000 : 8000)
          const { p50, p99 } = await probe.latency({ bootstrap: peer.bootstrap, topic, count: bench.quick ? 2000 : 20_000, bytes: 100 })
          await writing
          const figures = { p50: p50 / 1000, p99: p99 / 1000, cpu: (cpuSeconds(peer.pid) - before) / ((records * RECORD_BYTES) / 1e9) }
          await withAdmin(peer, admin => admin.deleteTopics([topic, other]))
          bench.say(
            `round ${round}, ${name} an archive: p50 ${p50.toFixed(0)} µs, p99 ${p99.toFixed(0)} µs, ${figures.cpu.toFixed(2)} CPU-s/GB`,
          )
          if (round > 0) for (const [key, value] of Object.entries(figures)) bench.results.add(`tiered-tail.${name}.${key}`, 'ottla', value)
        }
      }
    })
  } finally {
    await without.stop()
  }
}

async function withArchive(bench: Bench, work: (peer: Peer) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-bench-archive-'))
  const address = bench.archive === undefined ? folder : `${bench.archive}/${Date.now()}`
  const tiering = [`archive.address=${address}`, 'remote.log.storage.system.enable=true', `http.listener=127.0.0.1:${METRICS_PORT}`]
  const peer = await startOttla([PAGED, ...tiering])
  try {
    await work(peer)
  } finally {
    await peer.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}

async function createTopic(peer: Peer, name: string, configs: Record<string, number | boolean>, numPartitions = PARTITIONS): Promise<void> {
  await withAdmin(peer, admin => admin.createTopics([{ name, numPartitions, configs }]))
}

async function fill(bench: Bench, peer: Peer, topic: string, count: number): Promise<void> {
  for (let left = count; left > 0; left -= FILL_RECORDS) {
    const { megabytesPerSecond } = await producerPerformance(peer, {
      ...LOAD,
      topic,
      records: Math.min(left, FILL_RECORDS),
    })
    bench.say(`filled ${topic} at ${megabytesPerSecond.toFixed(0)} MB/s`)
  }
}

/** Waits until all closed segments are archived, and no more of them leave the disk. @returns the bytes that stay */
async function leftOnDisk(topic: string): Promise<number> {
  for (let before = -1; ; await pause(2000)) {
    const bytes = await metricOf(`kafka_log_log_size{topic="${topic}"`)
    if (bytes === before && (await metricOf('kafka_server_brokertopicmetrics_remotecopylagsegments ')) === 0) return bytes
    before = bytes
  }
}

/** The clients, each as a function that returns its rate in MB/s. */
async function readersOf(bench: Bench, peer: Peer): Promise<Record<string, (reading: Reading) => Promise<number>>> {
  const probe = await bench.probe()
  return {
    librdkafka: async ({ topic, count }) => {
      const { bytes, seconds } = await probe.read({ bootstrap: peer.bootstrap, topic, partitions: PARTITIONS, count })
      return bytes / 1e6 / seconds
    },
    java: async reading => (await consumerPerformance(peer, reading)).megabytesPerSecond,
    ottla: reading => readWithOurs(peer, reading),
  }
}

async function readWithOurs({ bootstrap }: Peer, { topic, count }: Reading): Promise<number> {
  const kafka = new Kafka({ bootstrapServers: bootstrap })
  try {
    const consumer = kafka.consumer({ autoOffsetReset: 'none' })
    consumer.assign(Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition, position: { offset: 0 } })))
    const begun = performance.now()
    for (let left = count; left > 0;) left -= (await consumer.poll({ maxWaitMs: 1000 })).length
    return (count * RECORD_BYTES) / 1e3 / (performance.now() - begun)
  } finally {
    await kafka.close()
  }
}

/** @returns CPU time and requests to the store for each GB, and the most memory that the node had meanwhile */
async function measure(
  peer: Peer,
  count: number,
  read: () => Promise<number>,
): Promise<Record<'rate' | 'cpu' | 'rss' | 'requests', number>> {
  const requestCount = () => metricOf('kafka_server_brokertopicmetrics_remotefetchrequests_total ')
  const [requestsBefore, cpuBefore] = [await requestCount(), cpuSeconds(peer.pid)]
  let rss = residentMegabytes(peer.pid)
  const sampling = setInterval(() => (rss = Math.max(rss, residentMegabytes(peer.pid))), 100)
  const rate = await read().finally(() => clearInterval(sampling))
  const gigabytes = (count * RECORD_BYTES) / 1e9
  const cpu = (cpuSeconds(peer.pid) - cpuBefore) / gigabytes
  return { rate, cpu, rss, requests: ((await requestCount()) - requestsBefore) / gigabytes }
}

/** The sum of the series that begin with this text. */
async function metricOf(start: string): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${METRICS_PORT}/metrics`)).text()
  const lines = page.split('\n').filter(line => line.startsWith(start))
  if (lines.length === 0) throw new Error(`the node has no metric ${start}`)
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}
