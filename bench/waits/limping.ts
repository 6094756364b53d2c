// A limping node: how long the records of a steady producer wait while one of three nodes has a bad link or a slow disk.
// Kafka is not measured: its defaults wait 30 s for a slow follower, which its operators would lower for such nodes.
// The fault ends with the measured period, so the last records wait less than they otherwise would.

import type { Cluster } from '../../test/harness/cluster.ts'
import { losePackets, slowDisk } from '../../test/harness/faults.ts'
import { Network } from '../../test/harness/network.ts'
import type { Bench } from '../bench.ts'
import { pause } from '../peers.ts'
import type { PeerName } from '../results.ts'
import { BROKERS, plainBroker, startCluster } from './hosted-cluster.ts'
import { percentile, period, producing } from './load.ts'

const PARTITIONS = 6
const LOSS_PERCENT = 30
const WARM_UP_MS = 4000
/** The time that a cluster has to deal with the fault. */
const GRACE_MS = 10_000

const CASES = [
  { id: 'disk', isOfController: false, fault: slowDisk },
  { id: 'link', isOfController: false, fault: losePackets(LOSS_PERCENT) },
  { id: 'controller', isOfController: true, fault: losePackets(LOSS_PERCENT) },
] as const

export async function benchLimping(bench: Bench): Promise<void> {
  const whyNot = await Network.whyNot(network => network.lose(1, LOSS_PERCENT))
  if (whyNot !== undefined) return bench.say(`left out, because it needs root, iproute2 and nftables: ${whyNot}`)
  for (let round = 0; round < bench.rounds(3); round++) {
    for (const peer of bench.peerNames.filter(name => name !== 'kafka')) {
      // Ottla remembers which node has limped, so each fault gets a new cluster.
      for (const each of CASES) {
        using network = await Network.open(BROKERS.length)
        await network.sendSinglePackets()
        await using cluster = await startCluster(bench, peer, { network, hasDiskFaults: true })
        await measure(bench, peer, cluster, each)
      }
    }
  }
}

async function measure(
  bench: Bench,
  peer: PeerName,
  cluster: Cluster,
  { id: topic, isOfController, fault }: (typeof CASES)[number],
): Promise<void> {
  await cluster.createTopic(topic, PARTITIONS)
  await cluster.untilInSync()
  const isFirst = topic === CASES[0].id
  const load = { topic, partitionCount: PARTITIONS, isIdempotent: true }
  if (isFirst) await producing(cluster, { ...load, pace: 'brisk' }, () => pause(WARM_UP_MS))
  const node = await (isOfController ? cluster.controller() : plainBroker(cluster))
  const [waits, { calm, limping }] = await producing(cluster, { ...load, pace: 'steady' }, async () => {
    await pause(1000)
    const calm = isFirst ? await period(4000) : undefined
    const heal = await fault(cluster, node)
    await pause(GRACE_MS)
    const limping = await period(8000)
    await heal()
    return { calm, limping }
  })
  for (const [id, when] of [['calm', calm] as const, [topic, limping] as const]) {
    if (when === undefined) continue
    const [p50, p99] = [percentile(waits, when, 0.5), percentile(waits, when, 0.99)]
    bench.results.add(`limping.${id}.p50`, peer, p50)
    bench.results.add(`limping.${id}.p99`, peer, p99)
    bench.say(`${peer}, ${id}: p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`)
  }
}
