// One fault at a time hits a leader or the active controller of a healthy cluster, while three clients write.
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../../harness/cluster.ts'
import { cutFromNodes, type Fault, inject, isolate, kill, pause, shutDown } from '../../harness/faults.ts'
import { Load, topicPerClient } from '../../harness/load.ts'
import { Network } from '../../harness/network.ts'
import { electPreferredLeaders } from '../../harness/requests.ts'
import { scenario } from '../../harness/scenario.ts'

/** `leader` leads a partition, and is not the active controller if another node leads one. */
type Round = (state: { cluster: Cluster; load: Load; leader: number; controller: number }) => Promise<void>

const ROUNDS = {
  'kill leader': ({ cluster, load, leader }) => failOver(cluster, load, leader),
  'kill controller': ({ cluster, load, controller }) => failOver(cluster, load, controller),
  pause: forFiveSeconds(pause),
  isolate: forFiveSeconds(isolate),
  'cut from nodes': forFiveSeconds(cutFromNodes),
  async 'rolling restart'({ cluster }) {
    for (const node of cluster.ids) {
      await inject(cluster, shutDown, { node, forMs: 0 })
      await cluster.untilInSync()
    }
  },
} satisfies Record<string, Round>

const KILLS = ['kill leader', 'kill controller'] as const
const ORDER = [...KILLS, 'pause', 'isolate', 'cut from nodes', 'rolling restart', ...KILLS, 'pause', ...KILLS, 'isolate', ...KILLS] as const

export const chaos = scenario({ rounds: Number(ORDER.length), controllers: 0 }, async ({ rounds, controllers, folder }) => {
  using network = await Network.open(3 + controllers)
  await using cluster = await Cluster.start({ folder, network, brokers: 3, controllers })
  await using load = await Load.start(cluster, topicPerClient({ partitions: 3, everyMs: 5 }))
  await cluster.untilInSync()
  for (let round = 0; round < rounds; round++) {
    await electPreferredLeaders(cluster.address(1))
    await sleep(500)
    await load.untilAcked()
    const [partitions, controller] = [await cluster.untilInSync(), await cluster.controller()]
    const leaders = cluster.ids.filter(id => id !== controller && partitions.some(({ leader }) => leader === id))
    const [name, leader, sinceMs] = [ORDER[round % ORDER.length]!, leaders[round % leaders.length] ?? controller, Date.now()]
    await ROUNDS[name]({ cluster, load, leader, controller })
    await load.untilAcked()
    await cluster.untilInSync()
    await load.untilAcked()
    console.log(`${name} (leader ${leader}, controller ${controller}): ${Date.now() - sinceMs} ms; ${load.describeGaps(sinceMs)}`)
  }
  return { records: await load.verify(), rounds }
})

/** The cluster must acknowledge records without the node. */
async function failOver(cluster: Cluster, load: Load, node: number): Promise<void> {
  const restart = await kill(cluster, node)
  await load.untilAcked()
  await sleep(300)
  await restart()
}

function forFiveSeconds(fault: Fault): Round {
  return ({ cluster, leader }) => inject(cluster, fault, { node: leader, forMs: 5000 })
}
