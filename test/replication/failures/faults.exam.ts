// Common faults at the same time: the topic is deleted and created again, replicas are removed and added again, leaders change (also
// uncleanly), records expire and are deleted, the disk is full or slow, bits flip. None of these may stop a broker.
import { expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import type { PartitionState } from '../../../src/metadata/image/records.ts'
import { uuidFromBytes } from '../../../src/util/uuid.ts'
import { batchOf } from '../../log/lab.ts'
import { type LabBroker, ReplicationLab, TOPIC } from '../lab.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 60)
const FIRST_SEED = Number(process.env['SEED'] ?? 1)
const STEPS = 300
const ASSIGNMENTS = [[1, 2, 3], [1, 2], [2, 3], [3, 1], [2], [3]]

async function live(seed: number): Promise<ReplicationLab> {
  const lab = new ReplicationLab(seed, {
    config: { segmentBytes: 1500, retentionMs: seed % 3 === 0 ? 1 : -1, retentionBytes: seed % 2 === 0 ? -1 : 4000, fileDeleteDelayMs: 50 },
  })
  const random = lab.world.stream('troubles')
  let topicId = ''
  const state = () => lab.image.topicsById.get(topicId)!.partitions[0]!
  const elect = (replicas: readonly number[]) => {
    const leader = random.pick(replicas)
    const { leaderEpoch, partitionEpoch } = state()
    const isr = random.chance(0.5) ? [leader] : replicas
    const change = { replicas, isr, leader, leaderEpoch: leaderEpoch + 1, partitionEpoch: partitionEpoch + 1 }
    lab.commit({ type: 'partitionChanged', topicId, state: { ...state(), ...change } })
  }
  const create = () => {
    topicId = uuidFromBytes(random.bytes(16))
    const nobody = { elr: [], lastKnownElr: [], addingReplicas: [], removingReplicas: [] }
    const first: PartitionState = {
      partition: 0,
      replicas: [1, 2, 3],
      isr: [1, 2, 3],
      leader: 1,
      leaderEpoch: 0,
      partitionEpoch: 0,
      ...nobody,
    }
    lab.commit({ type: 'topicCreated', name: TOPIC, topicId }, { type: 'partitionCreated', topicId, state: first })
  }
  const append = (broker: LabBroker) => {
    const record = { key: null, value: Buffer.alloc(random.integer(600)), timestamp: broker.env.clock.wallTime() - random.integer(50) }
    for (const replica of broker.replicas.all()) if (replica.leader !== undefined) replica.append(batchOf([record]))
  }
  const something = async (broker: LabBroker) => {
    const host = lab.world.host(`b${broker.id}`)
    const logs = [...broker.replicas.all()]
    const dice = random.integer(100)
    if (dice < 45) for (const each of lab.brokers.values()) for (let i = random.integer(5); i >= 0; i--) append(each)
    else if (dice < 58) elect(state().replicas)
    else if (dice < 66) elect(random.pick(ASSIGNMENTS))
    else if (dice < 70) {
      lab.commit({ type: 'topicDeleted', topicId })
      create()
    } else if (dice < 76) host.storage.failNext({ operation: 'write', path: '.log', code: 'ENOSPC' })
    else if (dice < 79) host.storage.full = 'files'
    else if (dice < 86) {
      host.storage.heal()
      broker.replicas.resume()
    } else if (dice < 92) {
      for (const { highWatermark, log } of logs) log.deleteExpiredSegments(highWatermark, broker.env.clock.wallTime()).catch(() => {})
    } else if (dice < 95) for (const { leader, log } of logs) log.setLogStartOffset(leader?.highWatermark ?? 0).catch(() => {})
    else if (dice < 98) host.diskSlowness = random.pick([1, 1, 20])
    else await flipBit(broker, random.fraction()).catch(() => {})
  }
  await lab.run(async () => {
    await lab.start()
    create()
    for (let step = 0; step < STEPS; step++) {
      await something(lab.broker(1 + random.integer(3)))
      if (random.chance(0.6)) await sleep(lab.clock, random.fraction() * 10)
      lab.check()
    }
  })
  return lab
}

/** @returns the path of the first segment, if there is one */
async function flipBit({ env }: LabBroker, where: number): Promise<void> {
  const file = await env.disk.open(`data/logs/${TOPIC}-0/00000000000000000000.log`, 'readWrite')
  const position = Math.floor(where * file.size)
  const byte = Buffer.from(await file.read(position, 1))
  if (byte.length > 0) await new Promise<void>(resolve => file.write([Buffer.from([byte[0]! ^ 1])], position, () => resolve()))
  await file.close()
}

test.each(Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i))('no broker stops because of common faults (seed %i)', async seed => {
  const lab = await live(seed)
  expect(lab.world.failures).toEqual([])
})
