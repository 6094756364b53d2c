// A single broker is killed again and again, while five groups of three client libraries consume and commit.
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../../harness/cluster.ts'
import { inject, kill } from '../../harness/faults.ts'
import { Group } from '../../harness/group.ts'
import { Load } from '../../harness/load.ts'
import { scenario } from '../../harness/scenario.ts'
import { groupClient } from '../compat/group/suites.ts'

const [topic, partitions] = ['orders', 4]
const GROUPS: readonly { client: string; assignor?: string }[] = [
  { client: 'kafkajs' },
  { client: 'kafkajs' },
  { client: 'librdkafka' },
  { client: 'librdkafka', assignor: 'cooperative-sticky' },
  { client: 'ottla' },
]

export const crashGroups = scenario({ rounds: 20 }, async ({ rounds, folder }) => {
  await using cluster = await Cluster.start({ folder, brokers: 1 })
  await using load = await Load.start(cluster, [{ topic, partitions, clients: ['ottla'], everyMs: 25 }])
  const groups = GROUPS.map(() => new Group({ topic, partitions, timeoutMs: 90_000 }))
  for (const [i, { client, ...settings }] of GROUPS.entries()) {
    const command = (await groupClient(client, cluster.bootstrap)).launch({ topic, group: `group-${i}`, sessionMs: 10_000, ...settings })
    for (const member of [1, 2]) groups[i]!.join(`member ${member} of group-${i} (${client})`, command)
  }
  const untilCommitted = (sinceMs = 0) => Promise.all(groups.map(group => group.untilCommitted(load.endOffsets(topic), sinceMs)))
  await Promise.all([untilCommitted(), ...groups.map(group => group.untilBalanced())])

  for (let round = 1; round <= rounds; round++) {
    await sleep(Math.random() * 1500)
    await inject(cluster, kill, { node: 1, forMs: 0 })
    const killedMs = Date.now()
    await Promise.all([cluster.untilServing(30_000), untilCommitted(killedMs)])
    console.log(`round ${round}: all groups commit again after ${Date.now() - killedMs} ms`)
  }

  const records = await load.verify()
  await untilCommitted()
  for (const group of groups) {
    for (const member of group.members) await member.leave()
    await group.verify(load.endOffsets(topic))
  }
  return { rounds, records }
})
