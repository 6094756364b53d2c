// A member of a share group leaves while its request is under way.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { ShareFetch } from '../../../src/protocol/api/78-share-fetch.ts'
import { type Member, RELEASE, sharing } from '../../coordinators/group/share-group/sharing.ts'
import { batchOf, produce, type Scene } from '../../node/test-node.ts'

const READ_MS = 100

function slowReads({ node }: Scene): void {
  const { log } = node.broker.replicas.all().find(({ topic }) => topic === 'orders')!
  const read = log.read.bind(log)
  log.read = bounds => sleep(node.broker.env.clock, READ_MS).then(() => read(bounds))
}

async function leaveDuringRead({ env }: Scene, member: Member, o: { readonly minBytes: number }): Promise<void> {
  const asking = member.fetch({ ...o, maxWaitMs: 60_000 }).catch(() => 'closed')
  await sleep(env.clock, READ_MS / 2)
  member.client.close()
  expect(await asking).toBe('closed')
}

const isOpen = ({ node }: Scene, topicId: string) => node.broker.shares!.find('g', { topicId, partition: 0 }) !== undefined

test.each([1, 1_000_000])('the partition of the last reader closes, and its records were never delivered (minBytes %d)', minBytes =>
  sharing([], async ({ scene, client, topicId, member }) => {
    const a = await member('a')
    await a.beat(0)
    await a.fetch()
    await produce(client, 'orders', batchOf('1', '2'))
    slowReads(scene)
    await leaveDuringRead(scene, a, { minBytes })
    await sleep(scene.env.clock, READ_MS)
    expect(isOpen(scene, topicId)).toBe(false)
    expect(await (await member('b')).fetch()).toBe('0-1×1')
  }),
)

test('a member that waited behind the one that left gets the records', () =>
  sharing([], async ({ scene, client, member }) => {
    const [a, b] = [await member('a'), await member('b')]
    await a.beat(0)
    await Promise.all([a.fetch(), b.fetch()])
    await produce(client, 'orders', batchOf('1', '2'))
    slowReads(scene)
    const startedAt = scene.world.now
    const behind = sleep(scene.env.clock, READ_MS / 4).then(() => b.fetch({ maxWaitMs: 60_000 }))
    await leaveDuringRead(scene, a, { minBytes: 1 })
    expect(await behind).toBe('0-1×1')
    expect(scene.world.now - startedAt).toBeLessThan(3 * READ_MS)
  }))

test('a request whose client leaves while its acknowledgements are stored does not open the partition again', () =>
  sharing(['1'], async ({ scene, topicId, member }) => {
    const a = await member('a')
    await a.beat(0)
    expect(await a.fetch()).toBe('0-0×1')
    scene.world.host('broker').diskSlowness = 200
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [RELEASE] }] }]
    const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] }
    a.client.send(ShareFetch, 2, { ...limits, groupId: 'g', memberId: 'a', shareSessionEpoch: 1, topics: [{ topicId, partitions }] })
    await sleep(scene.env.clock, 5)
    a.client.close()
    await sleep(scene.env.clock, 5000)
    expect(isOpen(scene, topicId)).toBe(false)
    scene.world.host('broker').diskSlowness = 1
    expect(await (await member('b')).fetch()).toBe('0-0×2')
  }))

test('records that arrive just after a waiting member has closed its connection are not delivered to it', () =>
  sharing([], async ({ scene, client, member }) => {
    const a = await member('a')
    await a.beat(0)
    await a.fetch()
    await leaveDuringRead(scene, a, { minBytes: 1 })
    await produce(client, 'orders', batchOf('1'))
    expect(await (await member('b')).fetch()).toBe('0-0×1')
  }))
