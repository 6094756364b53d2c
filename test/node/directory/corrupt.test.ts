// A damaged log is not served. It is reported, and its bytes are set aside. Everything else works on.

import { expect, test } from 'vitest'
import { type DiskFile, sleep } from '../../../src/env/env.ts'
import { flushFile, writeFile } from '../../../src/env/files.ts'
import { Metadata } from '../../../src/protocol/api/03-metadata.ts'
import { DeleteTopics } from '../../../src/protocol/api/20-delete-topics.ts'
import { ElectLeaders } from '../../../src/protocol/api/43-elect-leaders.ts'
import { DescribeTopicPartitions } from '../../../src/protocol/api/75-describe-topic-partitions.ts'
import {
  ELECTION_NOT_NEEDED,
  KAFKA_STORAGE_ERROR,
  LEADER_NOT_AVAILABLE,
  NOT_LEADER_OR_FOLLOWER,
  OFFSET_OUT_OF_RANGE,
} from '../../../src/protocol/errors.ts'
import { ZERO_UUID } from '../../../src/util/uuid.ts'
import { batchOf, createTopic, fetchFrom, produce, type RawClient, type Scene, withNode } from '../test-node.ts'

const SEGMENT = '/data/logs/t-0/00000000000000000000.log'
const BATCHES = 6

async function filled(scene: Scene): Promise<RawClient> {
  const client = await scene.connect()
  await createTopic(client, 't', { partitions: 2 })
  for (let i = 0; i < BATCHES; i++) await produce(client, 't', batchOf(`record ${i}`))
  await produce(client, 't', batchOf('elsewhere'), { partition: 1 })
  return client
}

/** Flips a bit in the record of the batch at this offset. */
async function flip(scene: Scene, offset: number): Promise<void> {
  const file = await scene.env.disk.open(SEGMENT, 'readWrite')
  const size = file.size / BATCHES
  const bytes = await file.read(Math.floor(size * offset) + 65, 1)
  bytes[0]! ^= 4
  await new Promise<void>(resolve => file.write([bytes], Math.floor(size * offset) + 65, () => resolve()))
  await new Promise<void>(resolve => void file.flush(() => resolve()))
  await file.close()
}

async function leaderOf(client: RawClient, partition: number) {
  const { topics } = await client.ask(Metadata, 9, { topics: [{ name: 't' }], allowAutoTopicCreation: false })
  const { errorCode, leaderId } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!
  return { errorCode, leaderId }
}

async function electUnclean(client: RawClient) {
  const request = { electionType: 1, topicPartitions: [{ topic: 't', partitions: [0] }], timeoutMs: 10_000 }
  return (await client.ask(ElectLeaders, 2, request)).replicaElectionResults[0]!.partitionResult[0]!.errorCode
}

async function servesNothing(client: RawClient): Promise<void> {
  // Requests are refused both before and after the controller knows of the damage.
  while ((await fetchFrom(client, 't', 0)).errorCode === KAFKA_STORAGE_ERROR) {}
  expect(await leaderOf(client, 0)).toEqual({ errorCode: LEADER_NOT_AVAILABLE, leaderId: -1 })
  const described = await client.ask(DescribeTopicPartitions, 0, { topics: [{ name: 't' }], responsePartitionLimit: 1, cursor: null })
  expect(described.topics[0]!.partitions).toMatchObject([{ errorCode: 0, leaderId: -1 }])
  for (let offset = 0; offset <= BATCHES; offset++)
    expect(await fetchFrom(client, 't', offset)).toMatchObject({ errorCode: NOT_LEADER_OR_FOLLOWER, records: Buffer.alloc(0) })
  expect(await produce(client, 't', batchOf('new'))).toMatchObject({ errorCode: NOT_LEADER_OR_FOLLOWER })
}

/** The records before the damage are kept. The next record gets the offset of the damaged one, under a later leader epoch. */
async function goesOnFrom(client: RawClient, offset: number): Promise<void> {
  // The partition has a leader until the controller knows of the damage.
  let answer = await electUnclean(client)
  while (answer === ELECTION_NOT_NEEDED) answer = await electUnclean(client)
  expect(answer).toBe(0)
  expect(await leaderOf(client, 0)).toMatchObject({ errorCode: 0 })
  expect(await fetchFrom(client, 't', 0)).toMatchObject({ errorCode: 0, highWatermark: offset })
  expect(await fetchFrom(client, 't', offset + 1)).toMatchObject({ errorCode: OFFSET_OUT_OF_RANGE })
  expect(await produce(client, 't', batchOf('new'))).toMatchObject({ errorCode: 0, baseOffset: offset })
}

const others = async (client: RawClient) => {
  expect(await produce(client, 't', batchOf('x'), { partition: 1 })).toMatchObject({ errorCode: 0 })
  expect(await fetchFrom(client, 't', 0, { partition: 1 })).toMatchObject({ errorCode: 0 })
}

test.each(['cleanly', 'after a crash'] as const)('damage that is found after the node stopped %s', async how => {
  await withNode(async scene => {
    await filled(scene)
    if (how === 'cleanly') {
      await scene.node.close()
      await flip(scene, 3)
    }
    await scene.restart(how)
    let client = await scene.connect()
    if (how === 'after a crash') {
      // There is no damage yet. It is made while the node is stopped again, before or after a checkpoint.
      await scene.node.close()
      await flip(scene, 3)
      await scene.restart(how)
      client = await scene.connect()
    }
    await others(client)
    // After a clean shutdown, the start does not read the log, so a fetch request finds the damage.
    const answers = []
    for (let i = 0; i < 4; i++) answers.push((await fetchFrom(client, 't', 3)).errorCode)
    expect(answers).not.toContain(0)
    await servesNothing(client)
    // This does not change with another restart.
    await scene.restart('after a crash')
    client = await scene.connect()
    await servesNothing(client)
    await others(client)
    await goesOnFrom(client, 3)
    await scene.restart('after a crash')
    client = await scene.connect()
    expect(await fetchFrom(client, 't', 0)).toMatchObject({ errorCode: 0, highWatermark: 4 })
    const kept = await scene.env.disk.list('/data/logs/set-aside/1/t-0')
    expect(kept.map(({ name }) => name)[0]).toMatch(/^0{20}\.log\.from-/)
  }, {})
})

test('damage that a read finds while the node runs', async () => {
  await withNode(async scene => {
    const client = await filled(scene)
    await scene.restart('cleanly')
    const again = await scene.connect()
    client.close()
    expect(await fetchFrom(again, 't', 0)).toMatchObject({ errorCode: 0, highWatermark: BATCHES })
    await flip(scene, 2)
    expect([KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER]).toContain((await fetchFrom(again, 't', 2)).errorCode)
    await others(again)
    await servesNothing(again)
    await goesOnFrom(again, 2)
  })
})

test('damage found while the disk is full: the log is not served, the node works on, and sets it aside when there is space', async () => {
  await withNode(async scene => {
    const client = await filled(scene)
    await scene.restart('cleanly')
    const again = await scene.connect()
    client.close()
    await flip(scene, 2)
    const { storage } = scene.world.host('broker')
    storage.full = 'files'
    expect([KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER]).toContain((await fetchFrom(again, 't', 2)).errorCode)
    await servesNothing(again)
    await sleep(scene.env.clock, 10_000)
    expect(await fetchFrom(again, 't', 0, { partition: 1 })).toMatchObject({ errorCode: 0, highWatermark: 1 })
    storage.heal()
    await sleep(scene.env.clock, 10_000)
    await others(again)
    await goesOnFrom(again, 2)
  })
})

test('a node that starts on a full disk with a damaged log serves the others, and sets it aside when there is space', async () => {
  await withNode(async scene => {
    const client = await filled(scene)
    await scene.restart('cleanly')
    client.close()
    let again = await scene.connect()
    await flip(scene, 2)
    const { storage } = scene.world.host('broker')
    storage.full = 'files'
    expect([KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER]).toContain((await fetchFrom(again, 't', 2)).errorCode)
    await servesNothing(again)
    await scene.restart('after a crash')
    again = await scene.connect()
    await servesNothing(again)
    expect(await fetchFrom(again, 't', 0, { partition: 1 })).toMatchObject({ errorCode: 0, highWatermark: 1 })
    storage.heal()
    await sleep(scene.env.clock, 10_000)
    await others(again)
    await goesOnFrom(again, 2)
  })
})

test('a damaged log that was not set aside for lack of space can be deleted, and its topic created again', async () => {
  await withNode(async scene => {
    const client = await filled(scene)
    await scene.restart('cleanly')
    client.close()
    let again = await scene.connect()
    await flip(scene, 2)
    scene.world.host('broker').storage.full = 'files'
    await fetchFrom(again, 't', 2)
    await servesNothing(again)
    await scene.restart('after a crash')
    again = await scene.connect()
    // Before the broker checks the free space again.
    scene.world.host('broker').storage.heal()
    const request = { topics: [{ name: 't', topicId: ZERO_UUID }], topicNames: [], timeoutMs: 1000 }
    expect((await again.ask(DeleteTopics, 6, request)).responses[0]!.errorCode).toBe(0)
    await sleep(scene.env.clock, 70_000)
    expect(await scene.env.disk.list('/data/logs/deleted')).toEqual([])
    await createTopic(again, 't', { partitions: 1 })
    expect(await produce(again, 't', batchOf('new'))).toMatchObject({ errorCode: 0, baseOffset: 0 })
    expect((await scene.env.disk.list('/data/logs')).map(({ name }) => name)).not.toContain('t-1')
  })
})

/** Changes the end of the file, and syncs it. */
async function changeEnd(scene: Scene, change: (file: DiskFile) => Promise<void>): Promise<void> {
  const file = await scene.env.disk.open(SEGMENT, 'readWrite')
  await change(file)
  await flushFile(file)
  await file.close()
}

test('an undamaged log that could not be opened on a full disk gets a leader as soon as there is space', async () => {
  await withNode(async scene => {
    await filled(scene)
    // Half a batch, as after a power cut.
    await changeEnd(scene, file => writeFile(file, Buffer.alloc(30, 1)))
    await scene.restart('after a crash', storage => storage.failNext({ operation: 'truncate', path: 't-0', code: 'ENOSPC', count: 3 }))
    const client = await scene.connect()
    expect([KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER]).toContain((await fetchFrom(client, 't', 0)).errorCode)
    await others(client)
    await sleep(scene.env.clock, 10_000)
    expect(await leaderOf(client, 0)).toMatchObject({ errorCode: 0 })
    expect(await fetchFrom(client, 't', 0)).toMatchObject({ errorCode: 0, highWatermark: BATCHES })
    expect(await produce(client, 't', batchOf('new'))).toMatchObject({ errorCode: 0, baseOffset: BATCHES })
  })
})

test('damage that is found only when there is space again is reported to the controller, and the log waits for the operator', async () => {
  await withNode(async scene => {
    await filled(scene)
    await scene.restart('cleanly')
    await changeEnd(scene, file => file.truncate(file.size - 1))
    // A subfolder is moved away before the files are read.
    await scene.env.disk.makeDirectory('/data/logs/t-0/strange')
    await scene.env.disk.syncDirectory('/data/logs/t-0')
    await scene.restart('after a crash', storage =>
      storage.failNext({ operation: 'makeDirectory', path: 'set-aside', code: 'ENOSPC', count: 3 }),
    )
    const client = await scene.connect()
    expect([KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER]).toContain((await fetchFrom(client, 't', 0)).errorCode)
    await sleep(scene.env.clock, 10_000)
    await servesNothing(client)
    await others(client)
    await goesOnFrom(client, BATCHES - 1)
  })
})
