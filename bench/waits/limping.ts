// A limping node: how long the records of a steady producer wait while one of three nodes has a bad link or a slow disk.
// Kafka is not measured: its defaults wait 30 s for a slow follower, which its operators would lower for such nodes.
// The trouble ends with the measured period, so the last records wait less than they otherwise would.

import type { Bench } from '../bench.ts'
import { compiled } from '../native.ts'
import { pause } from '../peers.ts'
import { HostedCluster, VOTERS } from './hosted-cluster.ts'
import { Hosts } from './hosts.ts'
import { percentile, period, producing } from './load.ts'

const PARTITIONS = 6
const LOSS_PERCENT = 30
const WARM_UP_MS = 4000
/** The time that a cluster has to deal with the trouble. */
const GRACE_MS = 10_000

interface Trouble {
  readonly id: string
  readonly isOfController: boolean
  set(cluster: HostedCluster, node: number, isOn: boolean): Promise<void> | void
}

const badLink: Trouble['set'] = ({ hosts }, node, isOn) => (isOn ? hosts.lose(node, LOSS_PERCENT) : hosts.heal(node))

const TROUBLES: readonly Trouble[] = [
  { id: 'disk', isOfController: false, set: (cluster, node, isOn) => cluster.setSlow(node, isOn) },
  { id: 'link', isOfController: false, set: badLink },
  { id: 'controller', isOfController: true, set: badLink },
]

export async function benchLimping(bench: Bench): Promise<void> {
  const whyNot = await Hosts.whyNot(hosts => hosts.lose(1, LOSS_PERCENT))
  if (whyNot !== undefined) return bench.say(`left out, because it needs root, iproute2 and nftables: ${whyNot}`)
  const slowDisk = await compiled('slow-disk.c', ['-shared', '-fPIC', '-ldl'])
  for (let round = 0; round < bench.rounds(1); round++) {
    for (const peer of bench.peerNames.filter(name => name !== 'kafka')) {
      // Ottla remembers which node has limped, so each trouble gets a new cluster.
      for (const trouble of TROUBLES) {
        await Hosts.with(VOTERS.length, async hosts => {
          await hosts.sendSinglePackets()
          await HostedCluster.with(bench, hosts, { peer, slowDisk }, cluster => measure(bench, cluster, trouble))
        })
      }
    }
  }
}

async function measure(bench: Bench, cluster: HostedCluster, trouble: Trouble): Promise<void> {
  const topic = trouble.id
  await cluster.createTopic(topic, PARTITIONS)
  await cluster.whenInSync(topic)
  const isFirst = trouble === TROUBLES[0]
  const load = { topic, partitionCount: PARTITIONS, isIdempotent: true }
  if (isFirst) await producing(cluster, { ...load, pace: 'brisk' }, () => pause(WARM_UP_MS))
  const controller = await cluster.controller()
  const node = trouble.isOfController ? controller : VOTERS.findLast(id => id !== controller)!
  const [waits, { calm, limping }] = await producing(cluster, { ...load, pace: 'steady' }, async () => {
    await pause(1000)
    const calm = isFirst ? await period(4000) : undefined
    await trouble.set(cluster, node, true)
    await pause(GRACE_MS)
    const limping = await period(8000)
    await trouble.set(cluster, node, false)
    return { calm, limping }
  })
  for (const [id, when] of [['calm', calm] as const, [trouble.id, limping] as const]) {
    if (when === undefined) continue
    const [p50, p99] = [percentile(waits, when, 0.5), percentile(waits, when, 0.99)]
    bench.results.add(`limping.${id}.p50`, cluster.peer, p50)
    bench.results.add(`limping.${id}.p99`, cluster.peer, p99)
    bench.say(`${cluster.peer}, ${id}: p50 ${p50.toFixed(1)} ms, p99 ${p99.toFixed(1)} ms`)
  }
}
