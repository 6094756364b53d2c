// A slow majority: how long writes stand still after kill -9 of the controller, while the flushes of one other node or of all are slow.
// Both brokers have their defaults. The disks become slow a second before the kill.
// If the producer gives up, that round counts as its time limit, and is the last one of its cluster.

import type { Cluster } from '../../test/harness/cluster.ts'
import { type Heal, slowFlushes } from '../../test/harness/faults.ts'
import { Network } from '../../test/harness/network.ts'
import type { Bench } from '../bench.ts'
import { pause } from '../peers.ts'
import { BROKERS, startCluster } from './hosted-cluster.ts'
import { GAVE_UP, GaveUp, percentile, period, producing } from './load.ts'

const TOPIC = 'orders'
const PARTITIONS = 3

const FAULTS = [
  { id: 'one', flushMs: 400, isOfAll: false, rounds: 10 },
  { id: 'all', flushMs: 2000, isOfAll: true, rounds: 3 },
] as const

export async function benchSlowMajority(bench: Bench): Promise<void> {
  const whyNot = await Network.whyNot()
  if (whyNot !== undefined) return bench.say(`left out, because it needs root and iproute2: ${whyNot}`)
  const rounds = FAULTS.flatMap(trouble => Array.from({ length: bench.rounds(trouble.rounds) }, (_, round) => ({ ...trouble, round })))
  for (const peer of bench.peerNames) {
    // Ottla remembers which node has limped, so each round gets a new cluster. Kafka keeps its cluster, to save time.
    for (const ofCluster of peer === 'kafka' ? [rounds] : rounds.map(round => [round])) {
      using network = await Network.open(BROKERS.length)
      await using cluster = await startCluster(bench, peer, { network, hasDiskFaults: true })
      await cluster.createTopic(TOPIC, PARTITIONS)
      for (const round of ofCluster) {
        const waitMs = await killController(cluster, round).catch(error => {
          if (!(error instanceof GaveUp)) throw error
          return GAVE_UP.afterMs
        })
        bench.results.add(`slow-majority.${round.id}`, peer, waitMs)
        bench.say(`${peer}, ${round.id}: ${waitMs.toFixed(0)} ms`)
        if (waitMs === GAVE_UP.afterMs) break
      }
    }
  }
}

/** @returns the longest wait of a record that was sent just after the kill */
async function killController(
  cluster: Cluster,
  { flushMs, isOfAll, round }: (typeof FAULTS)[number] & { readonly round: number },
): Promise<number> {
  await cluster.untilInSync()
  const controller = await cluster.controller()
  const slow = isOfAll ? BROKERS : [BROKERS.filter(id => id !== controller)[round % 2]!]
  const load = { pace: 'steady', topic: TOPIC, partitionCount: PARTITIONS, isIdempotent: false } as const
  const heals: Heal[] = []
  const [waits, killed] = await producing(cluster, load, async () => {
    for (const id of slow) heals.push(await slowFlushes(flushMs)(cluster, id))
    await pause(1000)
    void cluster.kill(controller)
    return period(200)
  })
  for (const heal of heals) await heal()
  cluster.start(controller)
  return percentile(waits, killed, 1)
}
