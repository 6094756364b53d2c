// The cluster of the cells in this folder: three brokers of Ottla or of Apache Kafka, each on a host of its own.
import { cliOf, ottla } from '../../test/harness/broker.ts'
import { Cluster, type ClusterOptions } from '../../test/harness/cluster.ts'
import type { Partition } from '../../test/harness/requests.ts'
import type { Bench } from '../bench.ts'
import { localKafka } from '../peers.ts'
import type { PeerName } from '../results.ts'
import type { Committed } from './writes.ts'

/** They are also the voters, unless the cluster has a separate controller. */
export const BROKERS: readonly number[] = [1, 2, 3]

export async function startCluster(bench: Bench, peer: PeerName, options: Omit<ClusterOptions, 'brokers'>): Promise<Cluster> {
  return Cluster.start({
    ...options,
    brokers: BROKERS.length,
    timeoutMs: 120_000,
    args: ['--console', 'off'],
    ...(peer === 'kafka' && { kafka: await localKafka(), settings: ['min.insync.replicas=2'] }),
    ...((peer === 'other' || peer === 'mixed') && { cli: cliOf(bench.against!) }),
  })
}

/** The log of one of Ottla's nodes. */
export function eventsOf(cluster: Cluster, id: number): { event: string; time?: string }[] {
  return (cluster.log(id).match(/^\{.*\}$/gm) ?? []).map(line => JSON.parse(line))
}

export function untilBalanced(cluster: Cluster): Promise<Partition[]> {
  return cluster.until('the preferred replicas lead', async () => {
    const partitions = await cluster.untilInSync()
    return partitions.every(({ leader, replicas }) => leader === replicas[0]) && partitions
  })
}

/** A broker that is not the active controller. */
export async function plainBroker(cluster: Cluster): Promise<number> {
  const controller = await cluster.controller()
  return BROKERS.findLast(id => id !== controller)!
}

export function describeGroup(cluster: Cluster, groupId: string): Promise<{ coordinator: number; partitions: Committed[] }> {
  const args = ['group', 'describe', groupId, '--json', '--bootstrap-server', cluster.bootstrap]
  return cluster.until('the group is described', async () => JSON.parse(await ottla(args)))
}
