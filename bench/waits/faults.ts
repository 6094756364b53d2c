// Faults under which a cluster must go on taking writes, one cell each. fault-round.ts says how they are measured.
import { run } from '../../test/harness/process.ts'
import type { Bench } from '../bench.ts'
import { pause } from '../peers.ts'
import { benchFault, type FaultCell, type Struck, TOPIC } from './fault-round.ts'
import { BOOTSTRAP, type HostedCluster, VOTERS } from './hosted-cluster.ts'
import { CLIENTS } from './hosts.ts'
import { librdkafkaWriter } from './writers.ts'

const EVERY_MS = 250
const GROUP = 'billing'
/** A full packet has 1,500 bytes. */
const LARGE_BYTES = 1400
const KILLS = { count: 3, apartMs: 7000, downMs: 3000 }
const BUSY_CORES = 0.2

const FAULTS: Readonly<Record<string, FaultCell>> = {
  'hung-leader': { prepare: atNode(plainBroker, hangDisk) },
  'hung-controller': { prepare: atNode(cluster => cluster.controller(), hangDisk) },
  'hung-coordinator': {
    prepare: async cluster => ({
      writing: { partitions: await cluster.whenBalanced(), everyMs: EVERY_MS, waitsForAcks: true, group: GROUP },
      strike: async () => hangDisk(cluster, (await cluster.group(GROUP)).coordinator),
    }),
  },
  'hung-follower': { prepare: atNode(plainBroker, hangDisk, { onlyWhereItFollows: true }) },
  'cut-off-leader': { hasSeparateController: true, prepare: atNode(plainBroker, dropPackets(0)) },
  'large-packets': { prepare: atNode(plainBroker, dropPackets(LARGE_BYTES)) },
  'repeated-kills': {
    prepare: async cluster => ({
      writing: { partitions: (await cluster.whenBalanced()).slice(0, 1), everyMs: 10 },
      strike: () => killLeaders(cluster),
    }),
  },
  'busy-nodes': {
    isWithoutKafka: true,
    prepare: async (cluster, bench) => ({
      writing: { partitions: await cluster.whenBalanced(), everyMs: 300 },
      strike: () => createWithLittleCpu(cluster, bench),
    }),
  },
  'large-failover': { prepare: prepareLargeFailover },
}

export const FAULT_CELLS: Readonly<Record<string, (bench: Bench) => Promise<void>>> = Object.fromEntries(
  Object.entries(FAULTS).map(([name, cell]) => [name, (bench: Bench) => benchFault(bench, name, cell)]),
)

type Fault = (cluster: HostedCluster, node: number) => Promise<Struck>

/** The clients write to the partition that the node leads, and to the two that it follows. */
function atNode(
  choose: (cluster: HostedCluster) => Promise<number>,
  fault: Fault,
  o = { onlyWhereItFollows: false },
): FaultCell['prepare'] {
  return async cluster => {
    const [all, node] = await Promise.all([cluster.whenBalanced(), choose(cluster)])
    const partitions = all.filter(({ leader }) => !o.onlyWhereItFollows || leader !== node)
    return { writing: { partitions, everyMs: EVERY_MS }, strike: () => fault(cluster, node) }
  }
}

/** A broker that is not the active controller. */
async function plainBroker(cluster: HostedCluster): Promise<number> {
  const controller = await cluster.controller()
  return VOTERS.findLast(id => id !== controller)!
}

async function hangDisk(cluster: HostedCluster, node: number): Promise<Struck> {
  cluster.hangDisk(node)
  return { what: `the disk of node ${node} hung`, heal: () => cluster.setSlow(node, false) }
}

/** Drops packets between the node and the other brokers. */
function dropPackets(aboveBytes: number): Fault {
  return async ({ hosts }, node) => {
    const others = VOTERS.filter(id => id !== node)
    await hosts.cut(node, others, { aboveBytes })
    return { what: `the links of node ${node} failed`, heal: async () => void (await Promise.all(VOTERS.map(id => hosts.heal(id)))) }
  }
}

async function killLeaders(cluster: HostedCluster): Promise<Struck> {
  const killed: number[] = []
  let due = pause(0)
  for (;;) {
    const { leader } = (await cluster.partitions())[0]!
    await due
    // Apache Kafka may have no leader by now.
    const node = VOTERS.includes(leader) ? leader : killed.at(-1)!
    cluster.signal(node, 'SIGKILL')
    due = pause(KILLS.apartMs)
    await pause(KILLS.downMs)
    await cluster.startNode(node)
    if (killed.push(node) === KILLS.count) return { what: `the kills of nodes ${killed.join()} began` }
    // As late as possible, because the leadership may return to the restarted node.
    await pause(KILLS.apartMs - KILLS.downMs - 300)
  }
}

async function createWithLittleCpu(cluster: HostedCluster, bench: Bench): Promise<Struck> {
  const since = new Date().toISOString()
  const count = (id: number, event: string) => cluster.events(id).filter(each => each.time! >= since && each.event.startsWith(event)).length
  const ofAll = (event: string) => VOTERS.reduce((sum, id) => sum + count(id, event), 0)
  const heal = cluster.limitCpu(BUSY_CORES)
  const errors = await createMany(cluster, bench)
  const seconds = (Date.now() - Date.parse(since)) / 1000
  return {
    what: [...new Set(errors), 'the creation began'].join('; '),
    figures: () => ({
      seconds,
      errors: errors.length,
      elections: ofAll('became metadata leader'),
      fencings: ofAll('fenced broker'),
      // Each node logs each demotion.
      demotions: Math.max(...VOTERS.map(id => count(id, 'demoted a node'))),
    }),
    heal,
  }
}

/** The clients write to the last partition that the node leads in each topic. A record for each of its 3,333 would measure the disk. */
async function prepareLargeFailover(cluster: HostedCluster, bench: Bench): ReturnType<FaultCell['prepare']> {
  const errors = await createMany(cluster, bench)
  if (errors.length > 0) throw new Error(`${errors.length} topics were not created: ${[...new Set(errors)].join()}`)
  const [all, node] = [await cluster.whenBalanced(), await plainBroker(cluster)]
  const partitions = [...new Map(all.filter(({ leader }) => leader === node).map(each => [each.topic, each])).values()]
  return {
    writing: { partitions, everyMs: 1000, waitsForAcks: true },
    async strike() {
      cluster.signal(node, 'SIGKILL')
      return { what: `node ${node}, a leader in ${partitions.length} topics, was killed` }
    },
  }
}

/** Creates 100 topics with 100 partitions each. @returns the error of each topic that failed */
async function createMany({ hosts }: HostedCluster, { quick }: Bench): Promise<string[]> {
  const topics = Array.from({ length: quick ? 10 : 100 }, (_, i) => `${TOPIC}-${i}`)
  const { stdout } = await run(...hosts.on(CLIENTS, [await librdkafkaWriter(), 'create', BOOTSTRAP, ...topics]), { timeoutMs: 660_000 })
  return stdout.toString().split('\n').filter(Boolean)
}
