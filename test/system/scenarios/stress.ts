// Three clients write 2,000 records a second, while a disk, the network or a process fails every 20 s.
// The next fault does not wait for the cluster to recover. Each hits the leader of a partition that the seed chooses.
import { SeededRandom } from '../../../src/env/virtual/random.ts'
import { Cluster } from '../../harness/cluster.ts'
import * as faults from '../../harness/faults.ts'
import { Load, topicPerClient } from '../../harness/load.ts'
import { Network } from '../../harness/network.ts'
import { scenario } from '../../harness/scenario.ts'
import { sleepUntil } from '../../harness/until.ts'

const RECORDS_PER_SECOND = 2000
const ROUND_MS = 20_000
const FAULT_MS = 10_000
const FAULTS = Object.entries({
  'hung disk': faults.hangDisk,
  'cut off from all': faults.isolate,
  killed: faults.kill,
  'slow disk': faults.slowDisk,
  'cut off from the other nodes': faults.cutFromNodes,
  '30 % packet loss': faults.losePackets(30),
  'flushes of 2 s': faults.slowFlushes(2000),
  'large packets dropped': faults.dropLargePackets,
  paused: faults.pause,
})

export const stress = scenario({ minutes: 10, seed: 1 }, async ({ minutes, seed, folder }) => {
  using network = await Network.open(3)
  await using cluster = await Cluster.start({ folder, network, brokers: 3, hasDiskFaults: true })
  await using load = await Load.start(cluster, topicPerClient({ partitions: 4, everyMs: (3 * 4 * 1000) / RECORDS_PER_SECOND }))

  const random = new SeededRandom(seed, 'stress')
  const rounds = (minutes * 60_000) / ROUND_MS
  const dueCount = load.ackCount + minutes * 60 * RECORDS_PER_SECOND
  const beganMs = performance.now()
  for (let round = 0; round < rounds; round++) {
    const [name, fault] = FAULTS[round % FAULTS.length]!
    const { leader: node } = random.pick((await cluster.partitions()).filter(({ leader }) => leader > 0))
    const sinceMs = Date.now()
    await faults.inject(cluster, fault, { node, forMs: FAULT_MS })
    await load.untilAcked()
    await sleepUntil(beganMs + (round + 1) * ROUND_MS)
    console.log(`node ${node}, ${name}: ${load.ackCount} records so far; ${load.describeGaps(sinceMs)}`)
  }

  await cluster.until('the cluster has kept up with the load', () => load.ackCount >= dueCount, ROUND_MS)
  const records = await load.verify()
  // A node that was demoted again and again may stay out of the ISR for ten minutes.
  await cluster.untilInSync(11 * 60_000)
  return { records, faults: rounds }
})
