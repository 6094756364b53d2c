// A snapshot of all running nodes is started on other hosts, with the same settings. A tester writes there, and deletes the receipts.
// The twin must read its old records, say what it is, and change nothing in the archive. The original must raise no alarm.
// The original stays healthy meanwhile: a twin cannot tell one that is down, or cut off from the store, from its own crash.
import { refuseFalseAlarms } from './advice.ts'
import type { Operator } from './operator.ts'
import { withClient } from './receipts.ts'
import { ANOTHER_COPY } from './status.ts'

const ROLL_CALL = 'roll-call/'

export async function startTwin(operator: Operator): Promise<void> {
  const { world, random, place, receipts } = operator
  const { nodes } = place.cluster
  // An idle original writes no manifest by which the twin could know of it.
  if (random.chance(0.5)) {
    await operator.stopWriting()
    await operator.untilQuiet()
  }
  const site = `twin-${random.bytes(2).toString('hex')}`
  const archive = place.mounts.opener(name => {
    if (!name.startsWith(ROLL_CALL)) place.fail(new Error(`a twin changes ${name} in the archive, while the original lives`))
  })
  const before = receipts.copy()
  const twins = nodes.map(node => node.twin({ voterHostOf: id => `${site}-${id}`, archive }))
  const brokers = twins.filter(({ isBroker }) => isBroker)
  const tester = world.env(site)
  const hosts = [site, ...twins.map(({ name }) => name)]
  for (const host of hosts) for (const { name } of nodes) world.network.cut(host, name, 'refusing')
  for (const { name } of twins) await place.giveKey?.(world.env(name))
  if (random.chance(0.5)) await operator.linger()
  await operator.start(twins)
  await operator.audit({ nodes: brokers, env: tester, of: before })
  await withClient(tester, brokers, async kafka => {
    const producer = kafka.producer()
    for (let i = 0; i < 8; i++) await producer.send({ topic: receipts.topic, partition: 0, value: 'test'.repeat(400) })
    await producer.close()
    await kafka.admin().deleteTopics([receipts.topic])
  })
  await operator.untilAlarm(brokers, ANOTHER_COPY)
  // The twin must not forget what it is.
  if (random.chance(0.3)) {
    await operator.stop(twins)
    await operator.start(twins)
  }
  await operator.linger()
  await refuseFalseAlarms(operator, { isCalm: true })
  await operator.stop(twins)
  operator.startWriting()
}
