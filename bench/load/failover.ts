// Failover: how long producers wait when the leader of their partition is killed with SIGKILL. Three nodes, replication factor 3.
// Kafka's Java producer (../native/Failover.java) and librdkafka (../native/probe.c) watch the same kill. Each is one process for all
// rounds, and in each round it:
// 1. reads a line with a topic, writes to it with a new producer, one record after another, and prints `writing`
// 2. reads `killed`, writes some more records, and prints its longest wait for an acknowledgement in milliseconds
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { ROOT } from '../../build/root.ts'
import { lastLines } from '../../test/harness/process.ts'
import { type Bench, withAdmin } from '../bench.ts'
import { compiled } from '../native.ts'
import { killProcess, localKafka, type Peer, pause } from '../peers.ts'

const SOURCE = join(ROOT, 'bench', 'native', 'Failover.java')
const NODE_IDS = [1, 2, 3]
const TIMEOUT_MS = 120_000
const ROUNDS = 30
/** A round takes Apache Kafka 20 s. None of these kills its active controller, whose election would add to its time. */
const KAFKA_ROUNDS = 2
/** The goal is set for this round, in the order of their times. */
const JUDGED_RANK = 28

interface Producer {
  /** Sends a line, and returns the next one that the process prints. */
  tell(line: string): Promise<string>
  close(): void
}

export async function benchFailover(bench: Bench): Promise<void> {
  const java = ['-Xmx512m', ...(await localKafka()).javaOptions, SOURCE]
  const binary = await compiled('probe.c', ['-lrdkafka'])
  await bench.withPeers({ nodeCount: NODE_IDS.length }, async peers => {
    for (const peer of peers) {
      const producers = [startProducer('java', [...java, peer.bootstrap]), startProducer(binary, ['failover', peer.bootstrap])]
      try {
        await measure(bench, peer, producers)
      } finally {
        for (const producer of producers) producer.close()
      }
    }
  })
}

/** @param producers  Java, then librdkafka */
async function measure(bench: Bench, peer: Peer, producers: readonly Producer[]): Promise<void> {
  const roundCount = peer.name === 'kafka' ? Math.min(KAFKA_ROUNDS, bench.rounds(ROUNDS)) : bench.rounds(ROUNDS)
  const rounds: number[][] = []
  for (let round = 1; round <= roundCount; round++) {
    const topic = `failover-${round}`
    const isController = round % NODE_IDS.length === 0
    const leader = await createTopic(peer, topic, { isController })
    await Promise.all(producers.map(producer => producer.tell(topic)))
    await killProcess(peer.pids[leader - 1]!)
    const times = (await Promise.all(producers.map(producer => producer.tell('killed')))).map(Number)
    rounds.push(times)
    const [java, librdkafka] = times.map(Math.round)
    bench.say(`round ${round}, ${peer.name}${isController ? ', the active controller' : ''}: Java ${java} ms, librdkafka ${librdkafka} ms`)
    if (round === roundCount) break
    await peer.startNode(leader)
    await leaderWhenInSync(peer, topic)
  }
  for (const [i, id] of ['failover.time', 'failover.librdkafka'].entries()) {
    const sorted = rounds.map(times => times[i]!).sort((a, b) => a - b)
    for (const times of rounds) bench.results.add(id, peer.name, times[i]!)
    bench.results.add(`${id}.slow`, peer.name, sorted[Math.ceil((roundCount * JUDGED_RANK) / ROUNDS) - 1]!)
  }
}

/** @returns the leader of its partition, which is the active controller or not */
async function createTopic(peer: Peer, topic: string, { isController }: { isController: boolean }): Promise<number> {
  const wanted = await withAdmin(peer, async admin => {
    await until(`${peer.name} has three brokers`, async () => (await admin.describeCluster()).brokers.length === NODE_IDS.length)
    const { leaderId } = await admin.describeMetadataQuorum()
    const others = NODE_IDS.filter(id => id !== leaderId)
    const replicas = isController ? [leaderId, ...others] : [...others, leaderId]
    await admin.createTopics([{ name: topic, assignments: [replicas] }])
    return replicas[0]!
  })
  const leader = await leaderWhenInSync(peer, topic)
  if (leader !== wanted) throw new Error(`node ${leader} of ${peer.name} leads the partition, not node ${wanted}`)
  return leader
}

function startProducer(command: string, args: readonly string[]): Producer {
  const child = spawn(command, args)
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const closed = new Promise(resolve => child.once('close', resolve))
  let said = ''
  child.stderr.on('data', chunk => (said += chunk))
  for (const emitter of [child, child.stdin]) emitter.on('error', (error: Error) => (said += `\n${error.message}`))
  const close = (): void => void child.kill('SIGKILL')
  return {
    async tell(line) {
      const late = setTimeout(close, TIMEOUT_MS)
      child.stdin.write(`${line}\n`)
      const { done, value } = await lines.next()
      clearTimeout(late)
      if (!done) return value
      await closed
      throw new Error(`${command} gave no answer to "${line}"; it said: ${lastLines(said)}`)
    },
    close,
  }
}

function leaderWhenInSync(peer: Peer, topic: string): Promise<number> {
  return withAdmin(peer, async admin => {
    let leader = -1
    await until(`all replicas of ${peer.name} are in sync`, async () => {
      const partition = (await admin.describeTopics([topic]))[0]!.partitions[0]!
      leader = partition.leaderId
      return leader >= 0 && partition.isr.length === NODE_IDS.length
    })
    return leader
  })
}

/** A broker that has just started may answer with an error, so errors count only at the deadline. */
async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS
  for (;;) {
    const outcome = await holds().catch((error: Error) => error)
    if (outcome === true) return
    if (performance.now() > deadline) throw new Error(`waited ${TIMEOUT_MS} ms until ${what}${outcome ? `: ${outcome.message}` : ''}`)
    await pause(20)
  }
}
