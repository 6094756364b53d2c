// `ottla cluster …`

import { askStatus, isStall } from '../../../src/products/operations/state/status.ts'
import { formatAddress } from '../../../src/util/address.ts'
import { counted, some } from '../../../src/util/words.ts'
import { type ClientOptions, withAdmin } from '../connection/connection.ts'
import { FAILED } from '../terminal/failure.ts'
import { print, printJson } from '../terminal/output.ts'
import { table } from '../terminal/table.ts'
import { statusText } from './text.ts'

export async function describe(options: ClientOptions): Promise<void> {
  await withAdmin(options, async admin => {
    const { clusterId, controllerId, brokers } = await admin.describeCluster()
    const topics = await admin.describeTopics(null)
    const partitions = topics.flatMap(({ name, partitions: all }) => all.map(partition => ({ topic: name, ...partition })))
    const shown = brokers.map(({ nodeId, host, port, rack }) => ({
      id: nodeId,
      host,
      port,
      rack,
      leads: partitions.filter(({ leaderId }) => leaderId === nodeId).length,
      replicas: partitions.filter(({ replicas }) => replicas.includes(nodeId)).length,
    }))
    const nameOf = ({ topic, partition }: { topic: string; partition: number }) => `${topic}-${partition}`
    const leaderless = partitions.filter(({ leaderId }) => leaderId < 0).map(nameOf)
    const underReplicated = partitions.filter(({ isr, replicas }) => isr.length < replicas.length).map(nameOf)
    if (options.json) {
      const counts = { topics: topics.length, partitions: partitions.length }
      await printJson({ clusterId, controller: controllerId, brokers: shown, ...counts, leaderless, underReplicated })
      return
    }
    const facts = [counted(brokers.length, 'broker'), counted(topics.length, 'topic'), counted(partitions.length, 'partition')]
    await print(`${clusterId ?? 'a cluster without an id'}  ${facts.join(', ')}\n`)
    const rows = shown.map(({ id, host, port, rack, leads, replicas }) => [
      String(id),
      formatAddress({ host, port }),
      rack ?? '',
      String(leads),
      String(replicas),
      id === controllerId ? 'yes' : '',
    ])
    await print(`\n${table(['BROKER', 'ADDRESS', 'RACK', 'LEADS', 'REPLICAS', 'CONTROLLER'], rows)}`)
    if (leaderless.length > 0) await print(`\nWithout a leader: ${some(leaderless)}\n`)
    if (underReplicated.length > 0) await print(`\nNot all replicas in sync: ${some(underReplicated)}\n`)
  })
}

const ANSWER_TIMEOUT_MS = 3000
const TOPICS_SHOWN = 50

/** Prints the status. Nodes that do not answer in time do not delay it. */
export async function status(options: ClientOptions): Promise<void> {
  const known = await withAdmin(options, askStatus, { answerTimeoutMs: ANSWER_TIMEOUT_MS })
  await (options.json ? printJson(known) : print(statusText(known, { topicCount: TOPICS_SHOWN })))
  // Other concerns leave the exit code at 0, on which scripts rely.
  if (known.concerns.some(isStall)) process.exitCode = FAILED
}
