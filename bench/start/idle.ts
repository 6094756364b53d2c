// Memory and CPU of an idle broker, and of an idle cluster of three, without topics.
import type { Bench } from '../bench.ts'
import { cpuSecondsOfAll, pause, residentMegabytesOfAll } from '../peers.ts'

/** Just-in-time compilers of both sides work on for a while after the start. */
const SETTLE_MS = 60_000
const WATCH_MS = 30_000

export function benchIdle(bench: Bench): Promise<void> {
  return idle(bench, 'idle', 1)
}

/** Memory of all three nodes, and average CPU of one. */
export function benchClusterIdle(bench: Bench): Promise<void> {
  return idle(bench, 'cluster-idle', 3)
}

async function idle(bench: Bench, cell: string, nodeCount: number): Promise<void> {
  const [settleMs, watchMs] = bench.quick ? [0, 3000] : [SETTLE_MS, WATCH_MS]
  for (let round = 0; round < bench.rounds(1); round++) {
    await bench.withPeers({ nodeCount, withFastest: true }, async peers => {
      await pause(settleMs)
      const before = peers.map(cpuSecondsOfAll)
      await pause(watchMs)
      for (const [i, peer] of peers.entries()) {
        const megabytes = residentMegabytesOfAll(peer)
        const percent = ((cpuSecondsOfAll(peer) - before[i]!) / nodeCount / (watchMs / 1000)) * 100
        bench.results.add(`${cell}.rss`, peer.name, megabytes)
        bench.results.add(`${cell}.cpu`, peer.name, percent)
        bench.say(`round ${round + 1}, ${peer.name}: ${megabytes.toFixed(0)} MB, ${percent.toFixed(1)} % of a core`)
      }
    })
  }
}
