// Catch-up reads: a consumer with librdkafka reads 16 partitions of 1 KiB records from the start, once from the page cache and once from
// the disk. How the records were flushed when they were written makes no difference, so there is only one mode.
// Kafka copies its files to the socket in the kernel (sendfile); Ottla has to copy them itself.
import { type Bench, withAdmin } from '../bench.ts'
import { cpuSeconds, evictSegments, NEVER, residentMegabytes } from '../peers.ts'
import { producerPerformance } from './producer-performance.ts'

const TOPIC = 'catch-up'
const PARTITIONS = 16
const RECORD_BYTES = 1024

export async function benchCatchUp(bench: Bench): Promise<void> {
  const count = bench.quick ? 500_000 : 2_000_000
  const probe = await bench.probe()
  await bench.withPeers({ ottla: [`log.flush.interval.messages=${NEVER}`], withFastest: true }, async peers => {
    for (const peer of peers) {
      await withAdmin(peer, admin => admin.createTopics([{ name: TOPIC, numPartitions: PARTITIONS }]))
      const load = { topic: TOPIC, records: count, recordBytes: RECORD_BYTES, batchBytes: 131_072 }
      const { megabytesPerSecond } = await producerPerformance(peer, load)
      bench.say(`filled ${peer.name} at ${megabytesPerSecond.toFixed(0)} MB/s`)
    }
    for (let round = 0; round <= bench.rounds(3); round++) {
      for (const cache of ['warm', 'cold'] as const) {
        // Round 0 is a warm-up for both brokers.
        if ((round === 0 || !bench.inFull) && cache === 'cold') continue
        for (const peer of peers) {
          if (cache === 'cold' && (peer.name === 'kfake' || peer.name === 'floor')) continue
          if (cache === 'cold') await evictSegments(peer)
          const before = cpuSeconds(peer.pid)
          const {
            bytes,
            seconds,
            cpuSeconds: clientCpu,
          } = await probe.read({ bootstrap: peer.bootstrap, topic: TOPIC, partitions: PARTITIONS, count })
          const perGigabyte = (cpuSeconds(peer.pid) - before) / (bytes / 1e9)
          const rate = bytes / 1e6 / seconds
          bench.say(
            `${cache}, round ${round}, ${peer.name}: ${rate.toFixed(0)} MB/s, ${perGigabyte.toFixed(2)} CPU-s/GB (the client ${(clientCpu / (bytes / 1e9)).toFixed(2)})`,
          )
          if (round === 0) continue
          bench.results.add(`catch-up.${cache}.rate`, peer.name, rate)
          bench.results.add(`catch-up.${cache}.cpu`, peer.name, perGigabyte)
          bench.results.add(`catch-up.${cache}.rss`, peer.name, residentMegabytes(peer.pid))
        }
      }
    }
  })
}
