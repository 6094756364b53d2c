// A simulated cluster for tests of disk budgets, with records of one size and steps that wait until the budget has acted.
import type { Admin, NewTopic, Producer } from '../../../src/client/api.ts'
import { sleep } from '../../../src/env/env.ts'
import type { DiskBudgetReport } from '../../../src/metrics/node-report.ts'
import type { LocalReplica } from '../../../src/replication/local-replica.ts'
import { hostOf, type TestCluster, withCluster } from '../../node/cluster/test-cluster.ts'

/** About 100 records fit into a budget of this size. */
export const BUDGET_BYTES = 1_000_000
export const VALUE = Buffer.alloc(8000, 7)

export class Lab {
  readonly cluster: TestCluster
  readonly admin: Admin
  /** Gives up soon, so that a refusal shows. */
  readonly producer: Producer

  constructor(cluster: TestCluster) {
    this.cluster = cluster
    this.admin = cluster.kafka.admin()
    this.producer = cluster.kafka.producer({ lingerMs: 0, deliveryTimeoutMs: 8000 })
  }

  async createTopic(name: string, o: Omit<NewTopic, 'name'> = {}): Promise<void> {
    await this.admin.createTopics([{ name, ...o }])
  }

  async write(topic: string, count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.producer.send({ topic, key: String(i), value: VALUE })
  }

  /** @returns the number of records that were accepted, and the error of the next one */
  async fill(topic: string): Promise<{ readonly count: number; readonly error: Error }> {
    for (let count = 0; count < 1000; count++) {
      const error = await this.write(topic, 1).catch((refusal: Error) => refusal)
      if (error !== undefined) return { count, error }
    }
    throw new Error(`no write to ${topic} was refused`)
  }

  commit(groupId: string, topic: string, offset: number): Promise<void> {
    return this.admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset }])
  }

  /** Lets virtual time pass, by default enough for several rounds. */
  pass(ms = 3000): Promise<void> {
    return sleep(this.cluster.clientEnv.clock, ms)
  }

  replica(topic: string, nodeId = 1): LocalReplica {
    const { replicas } = this.cluster.node(nodeId).broker
    return replicas.all().find(replica => replica.topic === topic)!
  }

  startOf(topic: string, nodeId = 1): number {
    return this.replica(topic, nodeId).log.logStartOffset
  }

  async report(nodeId = 1): Promise<DiskBudgetReport> {
    return (await this.admin.describeNode(nodeId))!.diskBudgets[0]!
  }

  usedBytes(nodeId = 1): number {
    return this.cluster.world.host(hostOf(nodeId)).storage.tree.usedBytes()
  }

  /** The node's recent log lines that contain the text. */
  lines(text: string, nodeId = 1): string[] {
    return this.cluster.world.host(hostOf(nodeId)).lines.filter(line => line.includes(text))
  }
}

/** @param nodes  the own settings of each node, from node 1 on */
export function inLab(nodes: readonly Readonly<Record<string, string>>[], body: (lab: Lab) => Promise<void>): Promise<void> {
  const voters = nodes.map((_, i) => i + 1)
  const properties = {
    'message.max.bytes': '10000',
    'share.coordinator.state.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
  }
  return withCluster(
    async cluster => {
      await Promise.all(voters.map(id => cluster.start(id, nodes[id - 1])))
      await body(new Lab(cluster))
    },
    { voters, properties, starts: false },
  )
}
