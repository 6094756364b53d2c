// How processor time and memory grow when one broker has ten times as much to look after: with a factor of ten, they grow as the work does.
import { realEnv } from '../../src/env/real/env.ts'
import { realLogger } from '../../src/env/real/logger.ts'
import { Kafka } from '../../src/index.ts'
import { Connection } from '../../src/net/kafka/connection.ts'
import { type Bench, withAdmin } from '../bench.ts'
import { cpuSeconds, type Peer, pause, residentMegabytes, startOttla } from '../peers.ts'

const TIMES = 10
/** Requests at the same time. */
const AT_ONCE = 200
const PARTITIONS_EACH = 1000

interface Work {
  readonly name: 'partitions' | 'groups' | 'connections'
  /** Size of the smaller load. */
  readonly count: number
  /** Settles when the load is there. Returns a function that removes what it holds in this process. */
  readonly begin: (peer: Peer, count: number) => Promise<() => void>
}

const WORKS: readonly Work[] = [
  { name: 'partitions', count: 10_000, begin: createPartitions },
  { name: 'groups', count: 1000, begin: commitForGroups },
  { name: 'connections', count: 900, begin: connectMany },
]

export async function benchScale(bench: Bench): Promise<void> {
  for (const work of WORKS) {
    const count = bench.quick ? work.count / 10 : work.count
    const few = await measure(work, count)
    const many = await measure(work, count * TIMES)
    bench.results.add(`scale.${work.name}.cpu`, 'ottla', many.seconds / few.seconds)
    bench.results.add(`scale.${work.name}.rss`, 'ottla', many.megabytes / few.megabytes)
    const costText = ({ seconds, megabytes }: Cost) => `${seconds.toFixed(2)} CPU-s and ${megabytes.toFixed(0)} MB`
    bench.say(`${count} ${work.name}: ${costText(few)}; ${count * TIMES}: ${costText(many)}`)
  }
}

interface Cost {
  readonly seconds: number
  readonly megabytes: number
}

/** Measures the load on a broker that has served a little of it already. */
async function measure({ begin }: Work, count: number): Promise<Cost> {
  const peer = await startOttla()
  try {
    const endWarmUp = await begin(peer, count / TIMES)
    const before = { seconds: cpuSeconds(peer.pid), megabytes: residentMegabytes(peer.pid) }
    const end = await begin(peer, count)
    await pause(1000)
    const cost = { seconds: cpuSeconds(peer.pid) - before.seconds, megabytes: residentMegabytes(peer.pid) - before.megabytes }
    end()
    endWarmUp()
    return cost
  } finally {
    await peer.stop()
  }
}

async function createPartitions(peer: Peer, count: number): Promise<() => void> {
  await withAdmin(peer, async admin => {
    for (let i = 0; i < count; i += PARTITIONS_EACH) {
      const numPartitions = Math.min(PARTITIONS_EACH, count - i)
      await admin.createTopics([{ name: `of-${count}-from-${i}`, numPartitions }], { timeoutMs: 120_000 })
    }
  })
  return () => undefined
}

async function commitForGroups(peer: Peer, count: number): Promise<() => void> {
  const kafka = new Kafka({ bootstrapServers: peer.bootstrap })
  const admin = kafka.admin()
  const topic = `read-by-${count}`
  await admin.createTopics([{ name: topic, numPartitions: 1 }])
  await inTurns(count, i => admin.alterGroupOffsets(`group-${i}-of-${count}`, [{ topic, partition: 0, offset: 0 }]))
  await kafka.close()
  return () => undefined
}

async function connectMany(peer: Peer, count: number): Promise<() => void> {
  const env = realEnv({ logger: realLogger({ level: 'error' }) })
  const [host, port] = peer.bootstrap.split(':')
  const connections: Connection[] = []
  await inTurns(count, async () => {
    connections.push(await Connection.open(env, { host: host!, port: Number(port), clientId: 'bench', timeoutMs: 30_000 }))
  })
  return () => {
    for (const connection of connections) connection.close()
  }
}

async function inTurns(count: number, once: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0
  const worker = async () => {
    while (next < count) await once(next++)
  }
  await Promise.all(Array.from({ length: AT_ONCE }, worker))
}
