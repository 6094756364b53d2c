// Each round kills one broker of three, and at the same time replaces a member in a group of each of Ottla's clients.
// No partition may go unconsumed for longer than the session timeout.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../../harness/cluster.ts'
import { inject, kill } from '../../harness/faults.ts'
import { Group } from '../../harness/group.ts'
import { Load } from '../../harness/load.ts'
import { scenario } from '../../harness/scenario.ts'
import { SESSION_MS } from '../compat/group/client.ts'
import { groupClient } from '../compat/group/suites.ts'

const [topic, partitions] = ['orders', 6]

export const endurance = scenario({ rounds: 100, clients: ['ottla', 'ottla-kafkajs'] }, async ({ rounds, clients, folder }) => {
  await using cluster = await Cluster.start({ folder, brokers: 3 })
  await using load = await Load.start(cluster, [{ topic, partitions, clients: ['ottla'], everyMs: 20 }])
  const launch = async (name: string) => (await groupClient(name, cluster.bootstrap)).launch({ topic, group: name, autoCommitMs: 200 })
  const commands = await Promise.all(clients.map(launch))
  const groups = clients.map(() => new Group({ topic, partitions, timeoutMs: 60_000, keepsPosition: true }))
  let memberCount = 0
  const joinAll = () => groups.map((group, i) => group.join(`member ${++memberCount} (${clients[i]})`, commands[i]!))
  for (let i = 0; i < 3; i++) joinAll()
  for (const group of groups) await Promise.all([group.untilBalanced(), group.untilConsumed(load.endOffsets(topic))])

  const sinceMs = Date.now()
  for (let round = 0; round < rounds; round++) {
    for (const member of groups.flatMap(group => group.members)) member.assertRunning()
    joinAll()
    const failover = inject(cluster, kill, { node: 1 + (round % 3), forMs: Math.random() * 1000 })
    await Promise.all([failover, ...groups.map(group => group.members[0]!.leave())])
    await cluster.untilInSync()
    await sleep(300)
  }

  const records = await load.verify()
  for (const [i, group] of groups.entries()) {
    const [repeated, gapMs] = [await group.verify(load.endOffsets(topic)), group.longestGapMs(sinceMs)]
    console.log(`${clients[i]}: ${repeated} records were consumed again; longest gap: ${gapMs} ms`)
    assert(gapMs <= SESSION_MS, `a partition was not consumed for ${gapMs} ms; the writer's ${load.describeGaps(sinceMs)}`)
    await Promise.all(group.members.map(member => member.leave()))
  }
  return { records, rounds }
})
