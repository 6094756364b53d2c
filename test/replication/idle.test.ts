// Idle partitions beside busy ones, whose records are read from disk, while leaders change and brokers restart. Every replica must join the
// ISR again without a new record.
import { expect, test } from 'vitest'
import { sleep } from '../../src/env/env.ts'
import { NONE } from '../../src/protocol/errors.ts'
import type { Follower } from '../../src/replication/leader/leader.ts'
import { seriesLength } from '../series.ts'
import { ReplicationLab } from './lab.ts'

const SEEDS = Number(process.env['SEEDS'] ?? seriesLength(12))
const FIRST_SEED = Number(process.env['SEED'] ?? 1)
const PARTITIONS = 6
const ROUNDS = 25
const IDS = [1, 2, 3]

async function tell(lab: ReplicationLab): Promise<void> {
  const random = lab.world.stream('story')
  await lab.start()
  for (const id of IDS) lab.world.host(`b${id}`).diskSlowness = random.pick([1, 10, 50])
  await lab.createTopic(Array.from({ length: PARTITIONS }, (_, partition) => IDS.map((_, i) => IDS[(i + partition) % IDS.length]!)))
  /** Appends to half of the partitions, so that followers always have something to catch up with. */
  const write = () => {
    for (const partition of [0, 1, 2]) {
      const replica = [...(lab.brokers.get(lab.state(partition).leader)?.replicas.all() ?? [])].find(each => each.partition === partition)
      if (replica?.leader !== undefined && replica.acksAllRefusal === NONE) lab.append(replica, 'x'.repeat(400))
    }
  }
  for (let round = 0; round < ROUNDS; round++) {
    for (let i = random.integer(20); i > 0; i--) write()
    const partition = random.integer(PARTITIONS)
    const { isr, leader } = lab.state(partition)
    const follower = isr.find(id => id !== leader)
    if (random.chance(0.3) && follower !== undefined) {
      // The replica is removed and added again. The brokers learn of it at different times.
      const late = IDS.filter(() => random.chance(0.5))
      for (const id of late) lab.deaf.add(id)
      lab.change({ replicas: IDS.filter(id => id !== follower), isr: isr.filter(id => id !== follower) }, partition)
      await sleep(lab.clock, random.fraction() * 5)
      lab.change({ replicas: IDS }, partition)
      for (const id of late) {
        await sleep(lab.clock, random.fraction() * 20)
        lab.deaf.delete(id)
        lab.broker(id).catchUp()
      }
    } else if (random.chance(0.8)) {
      // The new leader may be the old one: a new epoch is enough.
      lab.change({ leader: random.chance(0.5) ? leader : isr[random.integer(isr.length)]! }, partition)
    } else {
      const id = IDS[random.integer(IDS.length)]!
      lab.crash(id, { power: random.chance(0.5) })
      for (let p = 0; p < PARTITIONS; p++) {
        const left = lab.state(p).isr.filter(member => member !== id)
        if (left.length === 0) lab.change({ leader: -1 }, p)
        else lab.change({ isr: left, leader: left[random.integer(left.length)]! }, p)
      }
      await sleep(lab.clock, random.fraction() * 100)
      await lab.restart(id)
      for (let p = 0; p < PARTITIONS; p++) if (lab.state(p).leader === -1) lab.change({ leader: lab.state(p).isr[0]! }, p)
    }
    await sleep(lab.clock, random.fraction() * 30)
    lab.check()
  }
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition)
  await lab.until(() => partitions.every(partition => lab.state(partition).isr.length === IDS.length))
  // A replica may be in the ISR from before, and have acknowledged nothing in the present leader epoch.
  const silent = () =>
    partitions.filter(partition => {
      const { leader } = lab.replica(lab.state(partition).leader, partition)
      const hasAll = ({ acknowledgedOffset, fetchOffset }: Follower) => Math.min(acknowledgedOffset, fetchOffset) >= leader!.logEndOffset
      return leader === undefined || ![...leader.followers.values()].every(hasAll)
    })
  await lab.until(() => silent().length === 0).catch(() => {})
  expect(silent()).toEqual([])
}

/**
 * With these seeds a partition was followed again before its leader had forgotten it. The leader sent no change, so the follower never
 * acknowledged.
 */
const FOUND = [164]

test.each([...Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i), ...FOUND])(
  'an idle partition comes in sync by itself (seed %i)',
  async seed => {
    const lab = new ReplicationLab(seed, {
      minInsyncReplicas: 2,
      config: { segmentBytes: 3000 },
      // Smaller than the records to catch up with, so that some partitions must wait for the next response.
      follower: { fetchResponseMaxBytes: 1500 },
    })
    await lab.run(() => tell(lab))
  },
)
