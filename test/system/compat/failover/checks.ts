// Failures that every client must survive without a restart: the leader of its partition is killed and comes back,
// and then all nodes restart one after another, while the client produces and consumes. The checks compare its acknowledgements and the
// output of its members with the log, and do not rely on what the client says about success.
import { readFileSync } from 'node:fs'
import { silentLogger } from '../../../../src/env/real/logger.ts'
import { Kafka } from '../../../../src/index.ts'
import { Group } from '../../../harness/group.ts'
import { assertNoAnomalies, checkTopic } from '../../../harness/history.ts'
import { partitionsOf, readLogs } from '../../../harness/topics.ts'
import { until } from '../../../harness/until.ts'
import { Writer } from '../../../harness/writer.ts'
import type { Check } from '../client-contract.ts'
import type { GroupClient } from '../group/client.ts'
import type { Nodes } from './nodes.ts'

export const FAILOVER_CHECK = 'failover: the leader is killed, comes back; all restart in turn'

const partitions = 3
/** Long, because these checks are not about speed. */
const timeoutMs = 120_000

export function failoverChecks(client: GroupClient, nodes: Nodes, topicName: (stem: string) => string): Check[] {
  // The next client needs all nodes, even if this one fails. Starting a node that runs is an error.
  const startAll = async () => {
    for (const id of nodes.ids) await nodes.start(id).catch(() => {})
  }
  return [{ name: FAILOVER_CHECK, run: () => failOver(client, nodes, topicName('failover')).finally(startAll) }]
}

async function failOver(client: GroupClient, nodes: Nodes, topic: string): Promise<string> {
  await using kafka = connect(nodes)
  const admin = kafka.admin()
  await admin.createTopics([{ name: topic, numPartitions: partitions, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } }])
  await using writer = new Writer(client.name, client.producer(topic, partitions))
  await using pair = new Group({ topic, partitions, timeoutMs, checksOnlySkips: client.handsOutStale })
  await using single = new Group({ topic, partitions, timeoutMs, checksOnlySkips: true })
  for (const name of ['first', 'second']) pair.join(name, client.launch({ topic, group: `pair-of-${topic}` }))
  if (client.console !== undefined) single.join('console', client.console({ topic, group: `console-of-${topic}` }))
  const groups = [pair, single].filter(({ members }) => members.length > 0)

  const endOffsets = async () => {
    const ends = await admin.listOffsets(partitionsOf(topic, partitions).map(partition => ({ ...partition, spec: 'latest' })))
    return new Map(ends.map(({ partition, offset }) => [partition, offset]))
  }
  const untilProgress = async (when: string) => {
    const nowMs = Date.now()
    await until(`records are acknowledged ${when}`, () => writer.hasAcksSince(nowMs), { timeoutMs, running: [writer] })
    const ends = await endOffsets()
    await Promise.all(groups.map(group => group.untilConsumed(ends)))
  }
  const restart = async (id: number, end: 'kill' | 'stop') => {
    await nodes[end](id)
    await untilProgress(`after the ${end} of node ${id}`)
    await nodes.start(id)
    await pair.until(`node ${id} is in sync`, async () => {
      const topics = await admin.describeTopics([topic, '__consumer_offsets'])
      return topics.flatMap(each => each.partitions).every(({ isr, replicas }) => isr.length === replicas.length)
    })
  }

  await untilProgress('before any fault')
  await pair.untilBalanced()
  await restart((await admin.describeTopics([topic]))[0]!.partitions[0]!.leaderId, 'kill')
  await untilProgress('after the leader is back')
  for (const id of nodes.ids) await restart(id, 'stop')
  await untilProgress('after the rolling restart')

  await writer.finish(timeoutMs)
  assertNoAnomalies(checkTopic({ writers: [writer], logs: await readLogs(kafka, partitionsOf(topic, partitions)) }))
  const repeated = await Promise.all(groups.map(async group => group.verify(await endOffsets())))
  return `${writer.acks.length} records, longest gap ${writer.longestGapMs()} ms, ${repeated.join(' and ')} consumed again`
}

function connect({ bootstrap, security }: Nodes): Kafka {
  const login = security && {
    tls: { ca: readFileSync(security.caFile, 'utf8') },
    sasl: { mechanism: 'scram-sha-256', username: security.user, password: security.password } as const,
  }
  return new Kafka({ bootstrapServers: bootstrap, clientId: 'compat-failover', logger: silentLogger, ...login })
}
