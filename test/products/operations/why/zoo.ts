// Healthy readers on virtual time, each with the habits of a real program, and the state that the console has of them after each poll.
import { type ConsumerSettings, Kafka } from '../../../../src/client/kafka.ts'
import { sleep } from '../../../../src/env/env.ts'
import { SimWorld } from '../../../../src/env/virtual/world.ts'
import type { ClusterState } from '../../../../src/products/operations/state/cluster-state.ts'
import { watchCluster } from '../../../../src/products/operations/state/watcher.ts'
import { type Explanation, explainGroup } from '../../../../src/products/operations/why/explain.ts'
import { SimulatedCluster } from '../../../../src/products/simulation/cluster/cluster.ts'

export type Trouble = 'hangs' | 'ends'

export interface Habits extends ConsumerSettings {
  readonly clientId?: string
  /** Default: the name of the group. */
  readonly topic?: string
  readonly assigns?: boolean
  /** Default: 5 s. */
  readonly commitMs?: number
  /** True: it also commits offsets that have not moved, as Java's consumer does. */
  readonly repeats?: boolean
  /** The time that a record takes, by its offset. */
  readonly workMs?: (offset: number) => number
}

export interface Feed {
  readonly everyMs?: number
  readonly partitions?: number
  readonly count?: number
  /** The timestamps of the records lie so far back. */
  readonly ageMs?: number
}

export interface Zoo {
  /** The state after each poll so far. */
  readonly states: readonly ClusterState[]
  now(): number
  sleep(ms: number): Promise<void>
  /** Creates a topic, and writes a record to each partition at this interval, until `count` are there. */
  feed(topic: string, options?: Feed): Promise<void>
  /** Creates a topic, and writes to it in transactions that last so long. The result makes the producer hang. */
  feedInTransactions(topic: string, openMs: number): Promise<() => void>
  /** Does what `ottla why` does. */
  why(groupId: string): Promise<Explanation>
  /** Starts a consumer. The result breaks it. */
  read(groupId: string, habits?: Habits): (trouble: Trouble) => void
}

export async function inZoo<T>(play: (zoo: Zoo) => Promise<T>): Promise<T> {
  const world = new SimWorld(1)
  const properties = { 'offsets.topic.num.partitions': '1', 'offsets.topic.replication.factor': '1' }
  const failures: unknown[] = []
  const cluster = new SimulatedCluster(world, { nodes: 1, properties, fail: reason => failures.push(reason) })
  const env = world.env('programs')
  const { clock } = env
  const client = (clientId: string) => new Kafka(env, { bootstrapServers: cluster.brokers.join(), clientId })
  const behind = (work: () => Promise<void>) => void work().catch(error => failures.push(error))
  const topics = new Set<string>()
  const states: ClusterState[] = []

  async function feed(topic: string, { everyMs = 2000, partitions = 1, count = Number.POSITIVE_INFINITY, ageMs = 0 } = {}): Promise<void> {
    if (!topics.has(topic)) await feeder.admin().createTopics([{ name: topic, numPartitions: partitions }])
    topics.add(topic)
    behind(async () => {
      for (let i = 0; i < count; i++) {
        const timestamp = clock.wallTime() - ageMs
        await producer.sendBatch(Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value: 'x', timestamp })))
        await sleep(clock, everyMs)
      }
    })
  }

  async function feedInTransactions(topic: string, openMs: number): Promise<() => void> {
    await feeder.admin().createTopics([{ name: topic }])
    const writer = client('writer').producer({ transactionalId: topic, transactionTimeoutMs: 900_000 })
    let hangs = false
    behind(async () => {
      for (;;) {
        await writer.transaction(async transaction => {
          for (const endAt = clock.now() + openMs; hangs || clock.now() < endAt; await sleep(clock, 3000))
            if (!hangs) await transaction.send({ topic, value: 'x', timestamp: clock.wallTime() - 3_600_000 })
        })
      }
    })
    return () => void (hangs = true)
  }

  function read(groupId: string, habits: Habits = {}) {
    const { clientId = 'consumer', topic = groupId, assigns = false, commitMs = 5000, repeats = false, workMs, ...settings } = habits
    const kafka = client(clientId)
    const consumer = kafka.consumer({ groupId, autoCommit: false, autoOffsetReset: 'earliest', fetchMaxWaitMs: 2000, ...settings })
    let trouble: Trouble | undefined
    if (assigns) consumer.assign([{ topic, partition: 0, position: 'earliest' }])
    else consumer.subscribe([topic])
    behind(async () => {
      const done = new Map<number, number>()
      const commit = async () => {
        const offsets = [...done].map(([partition, offset]) => ({ topic, partition, offset }))
        if (!repeats) done.clear()
        // A rebalance may have taken the partitions.
        if (offsets.length > 0) await consumer.commit(offsets).catch(() => {})
      }
      for (let dueAt = clock.now() + commitMs; trouble === undefined;) {
        for (const { partition, offset } of await consumer.poll({ maxWaitMs: 1000 })) {
          await sleep(clock, workMs?.(offset) ?? 0)
          done.set(partition, offset + 1)
        }
        if (clock.now() < dueAt || trouble !== undefined) continue
        dueAt = clock.now() + commitMs
        await commit()
      }
      if (trouble !== 'ends') return
      await commit()
      await kafka.close()
    })
    return (next: Trouble) => void (trouble = next)
  }

  const why = (groupId: string) => explainGroup(env, client('why'), { groupId, watchMs: 12_000 })
  const feeder = client('feeder')
  const producer = feeder.producer()
  const result = await world.run(async () => {
    await cluster.start()
    watchCluster(env, client('console'), { pollMs: 1500 }).view({ topics: [], groups: [] }, state => states.push(state))
    return play({ states, now: () => clock.wallTime(), sleep: ms => sleep(clock, ms), feed, feedInTransactions, read, why })
  })
  if (failures.length + world.failures.length > 0) throw failures[0] ?? world.failures[0]!.error
  return result
}
