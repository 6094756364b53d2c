// Nodes far apart: three nodes of Ottla with a round trip of 2, 30 or 150 ms between them, or one node 150 ms from two near ones.
// The links lose nothing and have no limit of bandwidth. The producer is near to all nodes, so the figures show only the cluster's part.
// It is not idempotent: librdkafka would then wait for each batch of a partition before it sends the next.

import type { Cluster } from '../../test/harness/cluster.ts'
import { Network } from '../../test/harness/network.ts'
import type { Bench } from '../bench.ts'
import { pause } from '../peers.ts'
import { BROKERS, eventsOf, startCluster } from './hosted-cluster.ts'
import { type Period, percentile, period, producing } from './load.ts'

/** The round trip of each node to the others. The fourth node joins later. */
const DISTANCES = [
  { id: '2', roundTripsMs: [2, 2, 2, 2] },
  { id: '30', roundTripsMs: [30, 30, 30, 30] },
  { id: '150', roundTripsMs: [150, 150, 150, 150] },
  { id: 'one-far', roundTripsMs: [2, 2, 150, 150] },
] as const

const JOINER = 4
const PARTITIONS = 6
const MANY_PARTITIONS = 24
/** The producer reports every 100th record of 1 KiB. */
const MEGABYTES_A_REPORT = (100 * 1024) / 1e6
/** Log events that must not happen while nothing is broken: an election, a fenced broker, a change of an in-sync set. */
const UPSETS = ['became metadata leader', 'fenced broker', 'proposed an in-sync set']

type Note = (figure: string, value: number) => void

export async function benchDistance(bench: Bench): Promise<void> {
  const whyNot = await Network.whyNot(network => network.setApart([2, 2]))
  if (whyNot !== undefined) return bench.say(`left out, because it needs root, iproute2 and /dev/net/tun: ${whyNot}`)
  for (let round = 0; round < bench.rounds(1); round++) {
    for (const { id, roundTripsMs } of DISTANCES) {
      for (const peer of bench.peerNames.filter(name => name !== 'kafka')) {
        const note: Note = (figure, value) => {
          bench.results.add(`distance.${id}.${figure}`, peer, value)
          bench.say(`${id}, ${peer}: ${figure} ${value.toFixed(1)}`)
        }
        using network = await Network.open(JOINER)
        await network.setApart(roundTripsMs)
        const startedMs = Date.now()
        await using cluster = await startCluster(bench, peer, { network, spares: 1 })
        note('form', (await whenStarted(cluster, BROKERS)) - startedMs)
        await measure(cluster, { periodMs: bench.quick ? 4000 : 15_000, note })
      }
    }
  }
}

export async function measure(cluster: Cluster, { periodMs, note }: { periodMs: number; note: Note }): Promise<void> {
  const steady = { pace: 'steady', topic: 'steady', partitionCount: PARTITIONS, isIdempotent: false } as const
  await cluster.createTopic(steady.topic, PARTITIONS)
  await cluster.untilInSync()
  const upsets = () => BROKERS.flatMap(id => eventsOf(cluster, id)).filter(({ event }) => UPSETS.includes(event)).length
  const before = upsets()
  await pause(periodMs)
  const [waits, calm] = await producing(cluster, steady, () => settledPeriod(periodMs))
  note('p50', percentile(waits, calm, 0.5))
  note('p99', percentile(waits, calm, 0.99))
  note('one', await throughput(cluster, { partitionCount: 1, periodMs }))
  note('many', await throughput(cluster, { partitionCount: MANY_PARTITIONS, periodMs }))
  note('upsets', upsets() - before)

  const joiningMs = Date.now()
  cluster.start(JOINER)
  note('join', (await whenStarted(cluster, [JOINER])) - joiningMs)

  const controller = await cluster.controller()
  const [gaps, failover] = await producing(cluster, steady, async () => {
    await pause(1000)
    const killed = period(5000)
    void cluster.kill(controller)
    return killed
  })
  note('failover', percentile(gaps, failover, 1))
}

/** @returns MB/s that were acknowledged */
async function throughput(cluster: Cluster, o: { partitionCount: number; periodMs: number }): Promise<number> {
  const load = { pace: 'full', topic: `full-${o.partitionCount}`, partitionCount: o.partitionCount, isIdempotent: false } as const
  await cluster.createTopic(load.topic, load.partitionCount)
  const [waits, { fromMs, toMs }] = await producing(cluster, load, () => settledPeriod(o.periodMs))
  const reports = waits.filter(({ sentMs, waitMs }) => sentMs + waitMs >= fromMs && sentMs + waitMs < toMs)
  return (reports.length * MEGABYTES_A_REPORT) / ((toMs - fromMs) / 1000)
}

/** Begins when TCP has found the speed of the links. */
async function settledPeriod(ms: number): Promise<Period> {
  await pause(3000)
  return period(ms)
}

/** @returns the wall time at which the last of these nodes was ready for clients */
export async function whenStarted(cluster: Cluster, ids: readonly number[]): Promise<number> {
  const times = () => ids.map(id => Date.parse(eventsOf(cluster, id).find(({ event }) => event === 'started node')?.time ?? ''))
  await cluster.until(`nodes ${ids.join()} have started`, async () => times().every(Number.isFinite))
  return Math.max(...times())
}
