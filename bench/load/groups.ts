// Rebalances: eight members with Apache Kafka's own consumer (bench/native/Groups.java, one process) join a group, one leaves,
// and the others restart one after another, each when the group is stable again.
// Neither broker delays the first rebalance (group.initial.rebalance.delay.ms=0). Members learn of a rebalance from their heartbeats,
// so the heartbeat interval matters: it is once very short, which shows the time of the broker, and once the default.
import { join } from 'node:path'
import { ROOT } from '../../build/root.ts'
import { type Bench, withAdmin } from '../bench.ts'
import { cpuSeconds, type Peer, runJava } from '../peers.ts'

const SOURCE = join(ROOT, 'bench', 'native', 'Groups.java')
const TOPIC = 'groups'
const MEMBERS = 8
const PARTITIONS = 16
const NO_DELAY = 'group.initial.rebalance.delay.ms=0'

const INTERVALS = [
  { id: 'quick', heartbeatMs: 20 },
  { id: 'usual', heartbeatMs: 3000 },
] as const

interface Times {
  readonly join: number
  readonly leave: number
  readonly rolling: number
}

export async function benchGroups(bench: Bench): Promise<void> {
  await bench.withPeers({ ottla: [NO_DELAY], kafka: [NO_DELAY] }, async peers => {
    for (const peer of peers) {
      await withAdmin(peer, admin => admin.createTopics([{ name: TOPIC, numPartitions: PARTITIONS }]))
      await run(peer, { name: 'warm-up', rounds: bench.quick ? 2 : 10, heartbeatMs: 20 })
    }
    for (const { id, heartbeatMs } of INTERVALS) {
      for (let round = 0; round < bench.rounds(id === 'quick' ? 5 : 2); round++) {
        for (const peer of peers) {
          const before = cpuSeconds(peer.pid)
          // The first round is a warm-up of the client.
          const [, ...counted] = await run(peer, { name: `${id}-${round}`, rounds: id === 'quick' ? 4 : 2, heartbeatMs })
          const cpuMs = ((cpuSeconds(peer.pid) - before) / (counted.length + 1)) * 1e3
          for (const times of counted) {
            for (const what of ['join', 'leave', 'rolling'] as const) bench.results.add(`groups.${id}.${what}`, peer.name, times[what])
          }
          bench.results.add(`groups.${id}.cpu`, peer.name, cpuMs)
          bench.say(
            `${id}, round ${round + 1}, ${peer.name}: ${counted.map(times => JSON.stringify(times)).join(' ')}, ${cpuMs.toFixed(0)} ms of CPU`,
          )
        }
      }
    }
  })
}

/** Returns the times until the group is stable, in milliseconds, for each round. */
async function run(peer: Peer, o: { name: string; rounds: number; heartbeatMs: number }): Promise<Times[]> {
  const args = [peer.bootstrap, TOPIC, o.name, String(MEMBERS), String(PARTITIONS), String(o.rounds), String(o.heartbeatMs)]
  return (await runJava(SOURCE, args)).split('\n').map(line => JSON.parse(line) as Times)
}
