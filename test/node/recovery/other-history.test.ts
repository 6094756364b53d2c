// Node 1 is down while node 2 is copied. Later both start without node 3, node 2 on the copy, and nothing can tell them that it is old.
// old-copy.exam.ts plays every order.
import { expect, test } from 'vitest'
import { Kafka } from '../../../src/client/kafka.ts'
import { listSetAside, readIntact } from '../../../src/log/directory/set-aside-reader.ts'
import { readSplit } from '../../../src/node/recovery/other-history.ts'
import { RestartNeeded, withRestarts } from '../../../src/node/recovery/restarts.ts'
import { readOrphans } from '../../../src/node/recovery/split-transactions.ts'
import { whyWaits } from '../../../src/products/operations/state/ask/waiting.ts'
import { COMPARISON_MS } from '../../../src/replication/leader/comparison.ts'
import { slowTest, testSeries } from '../../series.ts'
import { CLIENT_PORT, hostOf, INTERNAL_PORT } from '../cluster/test-cluster.ts'
import { play, type Shop, TOPIC, withShop } from './old-copy.ts'

const YIELDS = { 'controller.quorum.accept.old.copy': 'true' }
const MET = 'met another history of the metadata'
const ENDED = 'ended a transaction of another history'
const GAVE_UP = 'gave up its history of the metadata'

/** Leaves node 3 running, with a history that nodes 1 and 2 lack. `meanwhile` runs in that history. */
async function loseHistory(shop: Shop, meanwhile?: () => Promise<unknown>): Promise<void> {
  await shop.end(1, 'kill')
  await shop.write()
  const copy = shop.copy(2)
  await meanwhile?.()
  await shop.end(2, 'kill')
  shop.start(2)
  await shop.started()
  await shop.write()
  await shop.end(2, 'kill')
  shop.restore(2, copy)
}

async function start(shop: Shop, ...ids: number[]): Promise<void> {
  for (const id of ids) shop.start(id)
  await shop.started()
}

/** Nodes 1 and 2 run with a history of their own, and node 3 is down. */
async function split(shop: Shop, meanwhile?: () => Promise<unknown>): Promise<void> {
  await loseHistory(shop, meanwhile)
  await shop.end(3, 'kill')
  await start(shop, 1, 2)
}

/** As `topic-partition@offset value`. */
async function setAsideOn({ cluster }: Shop, id: number): Promise<string[]> {
  const { disk } = cluster.world.host(hostOf(id)).env
  const found: string[] = []
  for (const entry of await listSetAside(disk, '/data'))
    for await (const { records } of readIntact(disk, entry))
      found.push(...records.map(({ offset, value }) => `${entry.log!.topic}-${entry.log!.partition}@${offset} ${value}`))
  return found
}

test.each(['stop', 'kill'] as const)('every record is readable if the copy was made while all nodes ran: %s', async end => {
  await play({ stops: [1, 2, 3], starts: [1, 2, 3], victim: 2, end, copy: 'running' })
})

test('records that were acknowledged just before all nodes crashed are not cut for a copy that lacks only them', () =>
  withShop({ nodes: 3 }, async shop => {
    await shop.end(1, 'kill')
    await shop.write()
    await shop.pause(1000)
    // This write is the last one whose high watermark reaches the disks.
    await shop.write()
    await shop.pause(100)
    const copy = shop.copy(2)
    await shop.write()
    for (const id of [2, 3]) await shop.end(id, 'kill')
    shop.restore(2, copy)
    await start(shop, 1, 2)
    await start(shop, 3)
    expect(await shop.missing()).toEqual([])
    await shop.expectOneHistory()
  }))

slowTest.each([{}, { 'internal.snapshot.entries': '10' }])(
  'the node with the lost history gives its records to the leaders: %o',
  properties =>
    withShop({ nodes: 3, properties }, async shop => {
      await split(shop)
      await start(shop, 3)
      expect(shop.logged(GAVE_UP)).toEqual([3])
      expect(await shop.missing()).toEqual([])
      expect(await setAsideOn(shop, 3)).toEqual([])
      await shop.write()
      await shop.expectOneHistory()
    }),
)

slowTest('records whose offsets were used again, or whose topic is lost, are set aside, and no others', () =>
  withShop({ nodes: 3 }, async shop => {
    await split(shop, () => shop.create('late', 2).then(() => shop.write('late')))
    // The same leader epochs, and more records than node 3 has.
    for (let round = 0; round < 2; round++) await shop.write(TOPIC, [0])
    await start(shop, 3)
    const missing = await shop.missing()
    expect(missing.map(each => each.split('@')[0]).sort()).toEqual(['late-0', 'late-1', 'late-2', 'orders-0'].flatMap(name => [name, name]))
    expect((await setAsideOn(shop, 3)).sort()).toEqual(missing.sort())
    expect(shop.cluster.world.host(hostOf(3)).lines.find(line => line.includes(GAVE_UP))).toMatch(/lostTopics\W+late/)
    await shop.expectOneHistory()
  }),
)

test('the committed offsets of the lost history come back', () =>
  withShop({ nodes: 3 }, async shop => {
    const commit = (offset: number) =>
      shop.withClient(kafka => kafka.admin().alterGroupOffsets('readers', [{ topic: TOPIC, partition: 0, offset }]))
    await commit(1)
    await split(shop, () => commit(3))
    await start(shop, 3)
    expect(await shop.withClient(kafka => kafka.admin().listGroupOffsets('readers'))).toMatchObject([{ offset: 3 }])
  }))

test('the only replica of a partition keeps its records, and leads above the epochs of the lost history', () =>
  withShop({ nodes: 3 }, async shop => {
    await shop.create('single', 1)
    await shop.cluster.until('node 1 knows the topic', () => shop.cluster.partition('single') !== undefined)
    const partition = [0, 1, 2].find(index => shop.cluster.partition('single', index)!.leader === 3)!
    await split(shop, async () => {
      for (let round = 0; round < 3; round++) {
        await shop.end(3, 'kill')
        await start(shop, 3)
        await shop.write('single', [partition])
      }
    })
    await start(shop, 3)
    await shop.write('single', [partition])
    expect(await shop.missing()).toEqual([])
  }))

/** Node 2 leads the topic `pair` below min.insync.replicas, in epoch 2 or 3. Node 3 is down, eligible, and has other records of `epochs`. */
async function splitPair(shop: Shop, epochs = [2, 3]): Promise<void> {
  const { cluster } = shop
  await shop.withClient(kafka => kafka.admin().createTopics([{ name: 'pair', assignments: [[2, 3]] }]))
  await shop.write('pair', [0])
  await shop.end(1, 'kill')
  await shop.write()
  const copy = shop.copy(2)
  for (let epoch = 1; epoch <= epochs.at(-1)!; epoch++) {
    const { leader } = cluster.partition('pair')!
    await shop.end(leader, 'kill')
    await start(shop, leader)
    await cluster.until('both are in sync', () => [2, 3].every(id => cluster.partition('pair', 0, id)?.isr.length === 2))
    if (epochs.includes(cluster.partition('pair')!.leaderEpoch)) await shop.write('pair', [0])
  }
  for (const id of [2, 3]) await shop.end(id, 'kill')
  shop.restore(2, copy)
  await start(shop, 1, 2)
  await cluster.until('node 2 leads alone', () => cluster.partition('pair')?.isr.join() === '2')
  expect(cluster.partition('pair')).toMatchObject({ elr: [3], leaderEpoch: expect.toBeOneOf([2, 3]) })
}

function writeWithAcksOne(shop: Shop, values: readonly string[]): Promise<void> {
  return shop.withClient(async kafka => {
    const producer = kafka.producer({ acks: 1 })
    for (const value of values) await producer.send({ topic: 'pair', value })
    await producer.close()
  })
}

/** Settles when node 2 has applied the next registration of node 3. */
function nextRegistration({ cluster }: Shop): Promise<void> {
  const epochNow = () => cluster.node(2).image.brokers.get(3)!.brokerEpoch
  const before = epochNow()
  return cluster.until('node 3 registers', () => epochNow() > before)
}

slowTest('a log that was cut is not eligible, although the start that cut it failed', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    await splitPair(shop)
    await writeWithAcksOne(shop, ['other'])
    await expect(cluster.start(3, { listeners: `PLAINTEXT://${hostOf(3)}:${INTERNAL_PORT}` })).rejects.toThrow(/in use/)
    expect(await setAsideOn(shop, 3)).toHaveLength(4)
    cluster.kill(3)
    shop.start(3)
    await nextRegistration(shop)
    expect(cluster.partition('pair', 0, 2)).toMatchObject({ isr: [2], elr: [] })
    await shop.started()
    expect(await readSplit(cluster.node(3).quorum.meta)).toBeUndefined()
    await shop.expectOneHistory()
  }),
)

slowTest('a replica keeps no records of the epoch in which its leader may write other ones', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    await splitPair(shop)
    shop.start(3)
    await nextRegistration(shop)
    cluster.isolate(3)
    await writeWithAcksOne(shop, ['other 1', 'other 2', 'other 3'])
    cluster.heal()
    await shop.started()
    await shop.expectOneHistory()
    expect((await setAsideOn(shop, 3)).sort()).toEqual((await shop.missing()).sort())
  }),
)

slowTest('a replica keeps no records of an epoch that another leader begins just before the replica registers', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    await splitPair(shop, [4, 5])
    const { net } = cluster.world.restart(hostOf(3))
    const listen = net.listen.bind(net)
    // A broker listens for clients after it has compared its logs, and before it registers.
    net.listen = async (options, ...rest) => {
      if (options.port !== CLIENT_PORT || cluster.partition('pair')!.leaderEpoch >= 4) return listen(options, ...rest)
      await shop.end(2, 'kill')
      await cluster.start(2)
      expect(cluster.partition('pair', 0, 2)).toMatchObject({ leader: 2, leaderEpoch: expect.toBeOneOf([4, 5]) })
      await writeWithAcksOne(shop, ['other 1', 'other 2', 'other 3'])
      return listen(options, ...rest)
    }
    await start(shop, 3)
    await shop.expectOneHistory()
    expect(shop.logged('began to start again')).toEqual([3])
    expect((await setAsideOn(shop, 3)).sort()).toEqual((await shop.missing()).sort())
  }),
)

test.each([
  ['another replica can join', split],
  ['no other replica can join', splitPair],
])('a restarted leader and a replica of the lost history do not wait for each other: %s', (_, prepare) =>
  withShop({ nodes: 3 }, async shop => {
    const { world } = shop.cluster
    await prepare(shop)
    const startMs = world.now
    await start(shop, 3)
    await shop.whole()
    expect(world.now - startMs).toBeLessThan(COMPARISON_MS / 2)
  }),
)

const ONE_COORDINATOR = { nodes: 3, properties: { 'transaction.state.log.num.partitions': '1' } }

function transact(shop: Shop, transactionalId: string, partition: number): Promise<unknown> {
  return shop.withClient(kafka =>
    kafka.producer({ transactionalId }).transaction(t => t.send({ topic: TOPIC, partition, value: transactionalId })),
  )
}

/** Writes to partition 2 in a transaction, from the host `biller`. @returns the function that commits it */
async function beginBill({ cluster }: Shop): Promise<() => Promise<void>> {
  const kafka = new Kafka(cluster.world.env('biller'), { bootstrapServers: `${hostOf(3)}:${CLIENT_PORT}` }, () => () => {})
  let commit: (() => void) | undefined
  const ended = kafka.producer({ transactionalId: 'billing' }).transaction(async transaction => {
    await transaction.send({ topic: TOPIC, partition: 2, value: 'bill' })
    await new Promise<void>(resolve => (commit = resolve))
  })
  await cluster.until('the transaction is open', () => commit !== undefined)
  return async () => {
    commit!()
    await ended
    await kafka.close()
  }
}

/** Settles when a consumer with read_committed gets a new record of partition 2. */
async function isBillCommitted(shop: Shop): Promise<boolean> {
  await shop.write(TOPIC, [2])
  return shop.withClient(async kafka => {
    const consumer = kafka.consumer({ isolationLevel: 'read_committed' })
    consumer.assign([{ topic: TOPIC, partition: 2, position: { offset: 0 } }])
    const values: string[] = []
    while (!values.includes(shop.acknowledged.at(-1)![1]))
      for (const { value } of await consumer.poll({ maxWaitMs: 500 })) values.push(String(value))
    await consumer.close()
    return values.includes('bill')
  })
}

test('a transaction that its coordinator has lost is aborted, although the node that brought it restarts', () =>
  withShop(ONE_COORDINATOR, async shop => {
    const { cluster } = shop
    await transact(shop, 'billing', 0)
    await split(shop, () => beginBill(shop).then(() => cluster.world.crash('biller', { power: false })))
    // The log of the coordinator goes on, so it cannot take the records of the lost history.
    await transact(shop, 'shipping', 0)
    void cluster.start(3)
    await nextRegistration(shop)
    cluster.kill(3, { power: true })
    await start(shop, 3)
    expect(await isBillCommitted(shop)).toBe(false)
    expect(shop.logged(ENDED)).toHaveLength(1)
    await shop.pause(4000)
    expect(await readOrphans(cluster.node(3).quorum.meta)).toEqual([])
    await transact(shop, 'billing', 2)
  }))

slowTest('a transactional id works again although its coordinator has lost epochs that a partition knows', () =>
  withShop(ONE_COORDINATOR, async shop => {
    await transact(shop, 'billing', 0)
    await split(shop, () => transact(shop, 'billing', 2).then(() => transact(shop, 'billing', 2)))
    await transact(shop, 'shipping', 0)
    await start(shop, 3)
    await shop.pause(3000)
    await expect(transact(shop, 'billing', 2)).resolves.toMatchObject({ partition: 2 })
  }),
)

slowTest('a transaction whose commit marker is set aside is committed', () =>
  withShop(ONE_COORDINATOR, async shop => {
    const commit = await beginBill(shop)
    // The coordinator notes that the markers are written. Otherwise its successor would write them again.
    await split(shop, () => commit().then(() => shop.pause(100)))
    await shop.write(TOPIC, [2])
    await start(shop, 3)
    expect(await isBillCommitted(shop)).toBe(true)
    expect(shop.logged(ENDED)).toHaveLength(1)
  }),
)

test('a transaction of the lost history that its coordinator knows is left to its producer', () =>
  withShop(ONE_COORDINATOR, async shop => {
    await transact(shop, 'billing', 0)
    let commit = async () => {}
    await split(shop, async () => (commit = await beginBill(shop)))
    await start(shop, 3)
    await shop.pause(3000)
    await commit()
    expect(await isBillCommitted(shop)).toBe(true)
    expect(shop.logged(ENDED)).toEqual([])
  }))

test('a running broker with the lost history starts again, and loses no record', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    await loseHistory(shop)
    cluster.isolate(3)
    await start(shop, 1, 2)
    // Both histories have a leader in the same epoch. Whichever node meets the other one first restarts.
    for (const id of cluster.voters) {
      cluster.expectFailure(id)
      withRestarts(cluster.node(id), () => cluster.start(id))
    }
    cluster.heal()
    await cluster.until('node 3 serves again', () => shop.logged(GAVE_UP).includes(3))
    expect(await shop.missing()).toEqual([])
    await shop.expectOneHistory()
  }))

test('a paused follower does not append the history with which its leader wins the same epoch again', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    const handOver = async () => {
      const before = cluster.node(2).quorum.epoch
      cluster.node(cluster.controllerId!).quorum.resign()
      await cluster.until('a controller is elected', () => cluster.controllerId !== undefined && cluster.node(2).quorum.epoch > before)
    }
    await shop.end(1, 'kill')
    await shop.write()
    while (cluster.controllerId !== 3) await handOver()
    await shop.pause(100)
    const copy = shop.copy(2)
    await handOver()
    await shop.write()
    const { epoch, leaderId } = cluster.node(3).quorum
    cluster.world.host(hostOf(3)).pausedUntil = cluster.world.now + 60_000
    await shop.end(2, 'kill')
    shop.restore(2, copy)
    await start(shop, 1, 2)
    expect(cluster.node(2).quorum).toMatchObject({ epoch, leaderId })
    cluster.expectFailure(3)
    const { failed } = cluster.node(3)
    cluster.world.resume(hostOf(3))
    expect(await failed).toBeInstanceOf(RestartNeeded)
  }))

test('two voters with different histories elect nobody and say why, until one is told to yield', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    await split(shop)
    await cluster.stopAll()
    void cluster.start(1)
    shop.start(3)
    await shop.pause(10_000)
    expect(cluster.nodes).toEqual([])
    expect([1, 3].filter(id => cluster.world.host(hostOf(id)).lines.some(line => line.includes(MET)))).toEqual([1, 3])
    cluster.kill(1)
    shop.start(1, YIELDS)
    await shop.started()
    expect(shop.logged(GAVE_UP)).toEqual([1])
    expect(await shop.missing()).toEqual([])
  }))

test('a node that has yielded no longer names its rival while it waits for a controller', () =>
  withShop({ nodes: 3 }, async shop => {
    const { cluster } = shop
    const reason = () => whyWaits(cluster.clientEnv, { host: hostOf(3), port: CLIENT_PORT })
    await split(shop)
    await cluster.stopAll()
    for (const id of [1, 3]) shop.start(id)
    await shop.pause(10_000)
    expect(await reason()).toContain('the metadata log of node 1 has diverged')
    shop.start(2)
    await cluster.until('node 3 yields', () => cluster.world.host(hostOf(3)).lines.some(line => line.includes(GAVE_UP)))
    cluster.isolate(3)
    await shop.pause(10_000)
    expect(await reason()).toBe('node 3 waits for a controller; the voters are 1, 2, 3; no response from 1, 2')
    cluster.heal()
    await shop.started()
  }))

test('a founder that has emptied its metadata log does not elect itself, neither without its leader nor after a restart', () =>
  withShop({ nodes: 3, founder: 3 }, async shop => {
    const { cluster } = shop
    await split(shop)
    const linesWith = (text: string) => cluster.world.host(hostOf(3)).lines.filter(line => line.includes(text))
    const elections = linesWith('became metadata leader')
    void cluster.start(3)
    await cluster.until('node 3 yields', () => linesWith(GAVE_UP).length > 0)
    cluster.isolate(3, [1, 2])
    await shop.pause(5000)
    expect(linesWith('changed metadata voters').at(-1)).toMatch(/voters\W+3\W*$/)
    cluster.kill(3, { power: true })
    shop.start(3)
    await shop.pause(5000)
    expect(linesWith('became metadata leader')).toEqual(elections)
    cluster.heal()
    await shop.started()
    expect(await shop.missing()).toEqual([])
    await shop.expectOneHistory()
    // Only node 3 has the newest entries, so only it can be elected.
    await shop.end(1, 'kill')
    await shop.create('newest', 2)
    await shop.end(2, 'kill')
    await start(shop, 1)
    expect(cluster.controllerId).toBe(3)
  }))

/** The brokers 4, 5 and 6 run on, and the controllers 1 and 2 have a history without the topic `late`. */
async function splitControllers(shop: Shop): Promise<void> {
  await split(shop, () => shop.create('late', 3).then(() => shop.write('late')))
  await shop.pause(5000)
  expect(shop.logged(MET)).toEqual([4, 5, 6])
}

test('separate controllers give up a history that no broker has used, and the brokers run on', () =>
  withShop({ nodes: 6, layout: 'separate' }, async shop => {
    await splitControllers(shop)
    await start(shop, 3)
    await shop.write('late')
    expect(await shop.missing()).toEqual([])
    await shop.expectOneHistory()
    expect(shop.logged(GAVE_UP)).toEqual([1, 2])
  }))

slowTest('brokers that are told to yield to the remaining controllers keep every record', () =>
  withShop({ nodes: 6, layout: 'separate' }, async shop => {
    await splitControllers(shop)
    for (const id of [4, 5, 6]) await shop.end(id, 'kill')
    for (const id of [4, 5, 6]) shop.start(id, YIELDS)
    await shop.started()
    await shop.write()
    const missing = await shop.missing()
    expect(missing.filter(each => !each.startsWith('late'))).toEqual([])
    expect((await setAsideOn(shop, 4)).sort()).toEqual(missing.sort())
    await shop.expectOneHistory()
  }),
)

testSeries(['stop', 'kill', 'power cut'] as const)('nodes without an old copy raise no alarm in any order of starts: %s', end =>
  withShop({ nodes: 3 }, async shop => {
    for (const order of [
      [1, 2, 3],
      [3, 1, 2],
      [2, 3, 1],
    ]) {
      await shop.end(order[0]!, end)
      await shop.write()
      for (const id of order.slice(1)) await shop.end(id, end)
      await start(shop, order[0]!, order[1]!)
      await start(shop, order[2]!)
      await shop.whole()
    }
    expect(await shop.missing()).toEqual([])
    expect([...shop.logged('history'), ...shop.logged('old copy')]).toEqual([])
  }),
)

test('the only replica of a partition that never had records leads again after it has given up its history', () =>
  withShop({ nodes: 3 }, async shop => {
    await shop.withClient(kafka => kafka.admin().createTopics([{ name: 'empty', assignments: [[3]] }]))
    await shop.pause(1000)
    await split(shop)
    await start(shop, 3)
    await shop.cluster.until('it leads', () => shop.logged(GAVE_UP).length > 0 && shop.cluster.partition('empty')!.leader === 3, 60_000)
  }))
