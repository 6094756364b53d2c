// Latency with one record in flight: 100 bytes, produced with acks=all to one partition, acknowledged and read back.
// The same client measures both brokers.
import { type Bench, withAdmin } from '../bench.ts'
import { MODES } from '../peers.ts'

/** Records that a new broker is measured with while it still compiles its code. The probe sends 200 others before them. */
const FIRST_RECORDS = 1500

export function benchLatency(bench: Bench): Promise<void> {
  return latency(bench, 'latency', 1)
}

/** With replication factor 3. */
export function benchClusterLatency(bench: Bench): Promise<void> {
  return latency(bench, 'cluster-latency', 3)
}

async function latency(bench: Bench, cell: string, nodeCount: number): Promise<void> {
  const count = bench.quick ? 1000 : 5000
  const probe = await bench.probe()
  for (const mode of MODES) {
    await bench.withPeers({ ...mode, nodeCount }, async peers => {
      for (const peer of peers) {
        await withAdmin(peer, admin => admin.createTopics([{ name: 'first', numPartitions: 1 }]))
        const { p99 } = await probe.latency({ bootstrap: peer.bootstrap, topic: 'first', count: FIRST_RECORDS, bytes: 100 })
        bench.say(`${mode.id}, first records, ${peer.name}: p99 ${(p99 / 1000).toFixed(2)} ms`)
        bench.results.add(`${cell}.${mode.id}.first-p99`, peer.name, p99 / 1000)
      }
      // Round 0 is a warm-up for both brokers.
      for (let round = 0; round <= bench.rounds(3); round++) {
        for (const peer of peers) {
          const topic = `latency-${round}`
          await withAdmin(peer, admin => admin.createTopics([{ name: topic, numPartitions: 1 }]))
          const { p50, p99, p999 } = await probe.latency({ bootstrap: peer.bootstrap, topic, count, bytes: 100 })
          const [ms50, ms99, ms999] = [p50 / 1000, p99 / 1000, p999 / 1000]
          bench.say(
            `${mode.id}, round ${round}, ${peer.name}: p50 ${ms50.toFixed(3)} ms, p99 ${ms99.toFixed(2)} ms, p99.9 ${ms999.toFixed(2)} ms`,
          )
          if (round === 0) continue
          bench.results.add(`${cell}.${mode.id}.p50`, peer.name, ms50)
          bench.results.add(`${cell}.${mode.id}.p99`, peer.name, ms99)
          bench.results.add(`${cell}.${mode.id}.p999`, peer.name, ms999)
        }
      }
    })
  }
}
