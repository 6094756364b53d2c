// Groups with the consumer protocol (KIP-848), with the default settings of brokers and clients:
// - the time until partitions are with their new readers when a member leaves or joins (bench/native/Members.java)
// - in full also the price of that: the CPU time of a broker whose members only send heartbeats, as often as it tells them to
import { join } from 'node:path'
import { ROOT } from '../../build/root.ts'
import { realEnv } from '../../src/env/real/env.ts'
import { realLogger } from '../../src/env/real/logger.ts'
import { Connection } from '../../src/net/kafka/connection.ts'
import { ConsumerGroupHeartbeat } from '../../src/protocol/api/68-consumer-group-heartbeat.ts'
import { errorName, NONE } from '../../src/protocol/errors.ts'
import { type Bench, withAdmin } from '../bench.ts'
import { cpuSeconds, type Peer, pause, runJava } from '../peers.ts'

const SOURCE = join(ROOT, 'bench', 'native', 'Members.java')
const TOPIC = 'members'
/** Three members can share them evenly, and so can four. */
const PARTITIONS = 12
const IDLE_COUNTS = [10, 1000]
const GROUP_SIZE = 10
const TIMEOUT_MS = 30_000
/** Idle members begin at random moments within Kafka's interval, so that their heartbeats do not come in bursts. */
const SPREAD_MS = 5000

export async function benchMembers(bench: Bench): Promise<void> {
  await bench.withPeers({}, async peers => {
    for (const peer of peers) {
      await withAdmin(peer, admin => admin.createTopics([{ name: TOPIC, numPartitions: PARTITIONS }]))
      // One round takes Kafka more than 10 s.
      const rounds = bench.rounds(peer.name === 'kafka' && !bench.inFull ? 3 : 7)
      const lines = await runJava(SOURCE, [peer.bootstrap, TOPIC, String(PARTITIONS), String(rounds)])
      for (const line of lines.split('\n')) {
        const times = JSON.parse(line) as { leave: number; join: number }
        for (const what of ['leave', 'join'] as const) bench.results.add(`members.${what}`, peer.name, times[what])
        bench.say(`${peer.name}: ${line}`)
      }
    }
    if (!bench.inFull) return
    for (const count of IDLE_COUNTS) {
      for (const peer of peers) {
        const { percent, perSecond } = await idleCost(peer, { count, watchMs: bench.quick ? 3000 : 30_000 })
        bench.results.add(`members.idle-${count}`, peer.name, percent)
        bench.say(`${count} idle members, ${peer.name}: ${perSecond.toFixed(0)} heartbeats a second, ${percent.toFixed(1)} % of a core`)
      }
    }
  })
}

interface Crowd {
  heartbeatCount: number
  isOver: boolean
}

/** The broker's share of a core, and the heartbeats that it gets. The coordinator must be loaded already. */
async function idleCost(
  peer: Peer,
  { count, watchMs }: { count: number; watchMs: number },
): Promise<{ percent: number; perSecond: number }> {
  const crowd: Crowd = { heartbeatCount: 0, isOver: false }
  const [host, port] = peer.bootstrap.split(':')
  const env = realEnv({ logger: realLogger({ level: 'warn' }) })
  const members = Array.from({ length: count }, async (_, i) => {
    await pause(Math.random() * SPREAD_MS)
    const connection = await Connection.open(env, { host: host!, port: Number(port), clientId: 'bench', timeoutMs: TIMEOUT_MS })
    const names = { groupId: `idle-${count}-${Math.floor(i / GROUP_SIZE)}`, memberId: `member-${i}` }
    await stay(connection, names, crowd).finally(() => connection.close())
  })
  const watch = async () => {
    await pause(4 * SPREAD_MS)
    const [cpuBefore, countBefore] = [cpuSeconds(peer.pid), crowd.heartbeatCount]
    await pause(watchMs)
    crowd.isOver = true
    const seconds = watchMs / 1000
    return { percent: ((cpuSeconds(peer.pid) - cpuBefore) / seconds) * 100, perSecond: (crowd.heartbeatCount - countBefore) / seconds }
  }
  const [cost] = await Promise.all([watch(), Promise.all(members)])
  return cost
}

/** A member joins, confirms each assignment at once, and leaves at the end. */
async function stay(connection: Connection, names: { groupId: string; memberId: string }, crowd: Crowd): Promise<void> {
  const send = async (fields: { memberEpoch: number }) => {
    const answer = await connection.request(ConsumerGroupHeartbeat, { ...names, ...fields }, { timeoutMs: TIMEOUT_MS })
    if (answer.errorCode !== NONE) throw new Error(`a heartbeat was answered with ${errorName(answer.errorCode)}`)
    crowd.heartbeatCount++
    return answer
  }
  const joining = { memberEpoch: 0, rebalanceTimeoutMs: 300_000, subscribedTopicNames: [TOPIC], topicPartitions: [] }
  for (let answer = await send(joining); !crowd.isOver;) {
    const { memberEpoch, assignment, heartbeatIntervalMs } = answer
    if (assignment === null) await pause(heartbeatIntervalMs)
    answer = await send({ memberEpoch, ...assignment })
  }
  await send({ memberEpoch: -1 })
}
