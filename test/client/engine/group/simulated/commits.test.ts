// When a consumer of a group commits which offsets, with a real broker in the simulated world.
import { expect, test } from 'vitest'
import type { Consumer } from '../../../../../src/client/consumer/consumer.ts'
import { type ConsumerSettings, Kafka } from '../../../../../src/client/kafka.ts'
import { sleep } from '../../../../../src/env/env.ts'
import type { RequestObserver } from '../../../../../src/net/kafka/connection.ts'
import type { Scene } from '../../../../node/test-node.ts'
import { withNode } from '../../../../node/test-node.ts'
import { BOOTSTRAP, fill, withTopic } from '../members.ts'

const target = { topic: 't', partition: 0 }

/** Creates a topic with one partition and ten records, and consumers of one group. */
async function withGroup(
  body: (o: { scene: Scene; consumer(settings?: ConsumerSettings): Consumer; committed(): Promise<number | undefined> }) => Promise<void>,
) {
  await withNode(async scene => {
    const producing = await withTopic(scene, 't', 1)
    await fill(producing, 't', 1, 0, 10)
    const kafka = new Kafka(scene.world.env('client'), { bootstrapServers: BOOTSTRAP })
    const settings = { groupId: 'group', autoOffsetReset: 'earliest' } as const
    await body({
      scene,
      consumer: own => kafka.consumer({ ...settings, ...own }),
      committed: async () => (await kafka.admin().listGroupOffsets('group'))[0]?.offset,
    })
    await Promise.all([kafka.close(), producing.close()])
  })
}

async function poll(consumer: Consumer, maxRecords: number): Promise<number> {
  for (;;) {
    const records = await consumer.poll({ maxWaitMs: 1000, maxRecords })
    if (records.length > 0) return records.length
  }
}

const refusalOf = async (promise: Promise<unknown>) => ((await promise.catch((error: unknown) => error)) as { codeName?: string }).codeName

test('automatic commits cover records of earlier polls, and on close all returned records', async () => {
  await withGroup(async ({ scene, consumer, committed }) => {
    const { clock } = scene.world.env('client')
    const first = consumer({ autoCommitIntervalMs: 1 })
    first.subscribe(['t'])
    await poll(first, 4)
    await sleep(clock, 50)
    await first.poll({ maxWaitMs: 100, maxRecords: 2 })
    await sleep(clock, 50)
    expect(await committed()).toBe(4)
    await first.close()
    expect(await committed()).toBe(6)
  })
})

test('manual commits store offsets, epochs and metadata, which can be read again', async () => {
  await withGroup(async ({ consumer, committed }) => {
    const first = consumer({ autoCommit: false })
    expect(await first.committed([target])).toEqual([undefined])
    first.subscribe(['t'])
    await poll(first, 5)
    await first.commit()
    const [position] = await first.committed([target])
    expect(position).toMatchObject({ ...target, offset: 5, metadata: '' })
    expect(position!.leaderEpoch).toBeGreaterThanOrEqual(0)
    await first.commitAsync([{ ...target, offset: 3, metadata: 'why' }])
    expect(await first.committed([target])).toMatchObject([{ offset: 3, metadata: 'why' }])
    expect(await refusalOf(first.commit([{ ...target, offset: 3, metadata: 'x'.repeat(5000) }]))).toBe('OFFSET_METADATA_TOO_LARGE')
    await first.close()
    expect(await committed()).toBe(3)
  })
})

test('in a loop a record is consumed when the next one is requested; others are read again', async () => {
  await withGroup(async ({ consumer, committed }) => {
    const first = consumer()
    first.subscribe(['t'])
    let count = 0
    for await (const { offset } of first) {
      expect(offset).toBe(count)
      if (++count === 4) break
    }
    expect(await first.position(target)).toBe(3)
    for await (const { offset } of first) {
      expect(offset).toBe(3)
      await first.commit()
      expect(await committed()).toBe(4)
      await first.close()
    }
    expect(await committed()).toBe(4)
  })
})

test('a listener may set positions, and commit before partitions are given up', async () => {
  await withGroup(async ({ consumer, committed }) => {
    const first = consumer({ autoCommit: false })
    first.subscribe(['t'], {
      onPartitionsAssigned: ([added]) => first.seek({ ...added!, position: { offset: 7 } }),
      onPartitionsRevoked: () => first.commit(),
    })
    expect(await poll(first, 100)).toBe(3)
    await first.unsubscribe()
    expect(first.assignment).toEqual([])
    expect(await committed()).toBe(10)
    expect(first.groupMetadata).toMatchObject({ memberId: '', generationId: -1 })
  })
})

test('poll throws the error of a listener, and the group continues', async () => {
  await withGroup(async ({ consumer }) => {
    const first = consumer()
    first.subscribe(['t'], {
      onPartitionsAssigned: () => {
        throw new Error('not today')
      },
    })
    await expect(poll(first, 1)).rejects.toThrow('not today')
    expect(await poll(first, 1)).toBe(1)
  })
})

test('manually assigned partitions start at the committed offsets, and can be committed from outside the group', async () => {
  await withGroup(async ({ consumer, committed }) => {
    const first = consumer({ autoCommit: false })
    first.assign([{ ...target, position: 'earliest' }])
    await poll(first, 6)
    await first.commit()
    await first.close()
    expect(await committed()).toBe(6)
    const second = consumer()
    second.assign([{ ...target, position: 'committed' }])
    expect(await second.position(target)).toBe(6)
    expect(() => second.subscribe(['t'])).toThrow(/assigned manually/)
  })
})

test('a member that has not joined cannot commit, and the error says what to do', async () => {
  await withGroup(async ({ consumer }) => {
    const first = consumer()
    first.subscribe(['t'])
    const commit = first.commit([{ ...target, offset: 1 }])
    await expect(commit).rejects.toThrow(/poll to join/)
    expect(() => first.assign([])).toThrow(/unsubscribe/)
  })
})

test('poll reports a missing committed offset if there is no autoOffsetReset', async () => {
  await withGroup(async ({ consumer }) => {
    const first = consumer({ autoOffsetReset: 'none' })
    first.subscribe(['t'])
    await expect(poll(first, 1)).rejects.toThrow(/has committed no offset for t-0/)
  })
})

test('a consumer without a group reports that it needs one', async () => {
  await withGroup(async ({ consumer }) => {
    const none = consumer({ groupId: 'x', partitionAssignors: ['sticky'] })
    expect(() => none.subscribe([])).toThrow(/at least one topic/)
    expect(() => consumer({ groupId: '' })).toThrow(/is not empty/)
    expect(() => consumer({ partitionAssignors: [] })).toThrow(/partitionAssignors/)
  })
})

test.each([
  ['a member', {}, (consumer: Consumer) => consumer.subscribe(['t'])],
  ['a static member', { groupInstanceId: 'first' }, (consumer: Consumer) => consumer.subscribe(['t'])],
  ['a consumer with its own partitions', {}, (consumer: Consumer) => consumer.assign([{ ...target, position: 'earliest' }])],
])('closing waits for the commits of %s', async (_, settings, begin) => {
  await withGroup(async ({ consumer, committed }) => {
    const closed = consumer({ autoCommit: false, ...settings })
    begin(closed)
    await poll(closed, 5)
    const committing = closed.commit()
    await closed.close()
    await committing
    expect(await committed()).toBe(5)
  })
})

test('a new group looks up where its partitions begin while it asks for their commits', async () => {
  await withNode(async scene => {
    const producing = await withTopic(scene, 't', 3)
    const values = await fill(producing, 't', 3, 0, 9)
    const requests: string[] = []
    const observe: RequestObserver = ({ api: { name } }) => {
      requests.push(`${name} begins`)
      return () => void requests.push(`${name} ends`)
    }
    const settings = { bootstrapServers: BOOTSTRAP }
    const kafka = new Kafka(scene.world.env('client'), settings, undefined, undefined, { observe })
    const read = async (groupId: string) => {
      requests.length = 0
      const consumer = kafka.consumer({ groupId, autoOffsetReset: 'earliest' })
      consumer.subscribe(['t'])
      const seen: string[] = []
      while (seen.length < 9) for (const { value } of await consumer.poll({ maxWaitMs: 100 })) seen.push(String(value))
      await consumer.close()
      return { seen: seen.sort(), order: requests.filter(line => /^(OffsetFetch|ListOffsets)/.test(line)) }
    }
    const { seen, order } = await read('new')
    expect(seen).toEqual(values)
    expect(order.slice(0, 2).sort()).toEqual(['ListOffsets begins', 'OffsetFetch begins'])
    expect(order).toHaveLength(4)
    await Promise.all([kafka.close(), producing.close()])
  })
})
