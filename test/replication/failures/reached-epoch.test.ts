import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { NONE } from '../../../src/protocol/errors.ts'
import { inLab, type ReplicationLab } from '../lab.ts'

/** Brokers 1 to 3 have the record `a` of epoch 0. Broker 2 then leads epoch 1, which has no records. */
function afterFailover(body: (lab: ReplicationLab) => Promise<void>) {
  return inLab({ minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([[1, 2, 3]])
    expect(await lab.acked(lab.replica(1), lab.append(lab.replica(1), 'a'))).toBe(NONE)
    await lab.elect(2)
    await body(lab)
  })
}

test('each replica has stored a new epoch when the records of earlier epochs are committed in it', () =>
  afterFailover(async lab => {
    expect(lab.replica(2).highWatermark).toBe(0)
    await lab.until(() => lab.replica(2).highWatermark === 1)
    lab.change({ leader: -1, isr: [], elr: [1, 2, 3] })
    for (const id of [1, 2, 3]) lab.crash(id)
    for (const id of [1, 2, 3]) await lab.restart(id)
    expect([1, 2, 3].map(id => lab.replica(id).log.reachedEpoch)).toEqual([1, 1, 1])
  }))

test('a stored epoch does not count while the log lacks its start', () =>
  afterFailover(async lab => {
    const { log } = lab.replica(3)
    await lab.until(() => log.reachedEpoch === 1)
    lab.isolate(3)
    await log.truncateTo(0)
    expect(log.reachedEpoch).toBe(-1)
  }))

test('a follower keeps its epoch when it truncates the only record of that epoch', () =>
  inLab({ minInsyncReplicas: 2 }, async lab => {
    await lab.createTopic([[1, 2, 3]])
    expect(await lab.acked(lab.replica(1), lab.append(lab.replica(1), 'a'))).toBe(NONE)
    for (const id of [1, 3]) lab.isolate(id)
    lab.append(await lab.elect(2), 'never committed')
    await sleep(lab.clock, 100)
    lab.isolate(3, false)
    const { log } = lab.replica(3)
    await lab.until(() => log.ackableOffset === 2)
    lab.isolate(2)
    await lab.elect(1)
    lab.isolate(1, false)
    await lab.until(() => log.logEndOffset === 1)
    expect(log.reachedEpoch).toBeGreaterThanOrEqual(1)
  }))

describe('records that were committed in an epoch without records outlive a diverged replica', () => {
  /** Broker 2 is down, and has `a` and the uncommitted `x` of epoch 1. The others have `a`, `b` and `c` of epoch 0, and 1 leads epoch 2. */
  async function diverge(lab: ReplicationLab, isr: number[]) {
    await lab.createTopic([[...isr, 2].sort()])
    expect(await lab.acked(lab.replica(1), lab.append(lab.replica(1), 'a'))).toBe(NONE)
    lab.isolate(2)
    await sleep(lab.clock, 10)
    for (const value of ['b', 'c']) lab.append(lab.replica(1), value)
    await lab.until(() => isr.every(id => lab.replica(id).log.ackableOffset === 3))
    lab.deaf.delete(2)
    const diverged = await lab.elect(2)
    lab.append(diverged, 'x')
    await diverged.log.flush()
    lab.crash(2)
    lab.cut.clear()
    expect(await lab.acked(await lab.elect(1, { isr }), 3)).toBe(NONE)
  }

  /** Broker 1 is elected beside the diverged replica. @returns the records of the one that leads in the end */
  async function compare(lab: ReplicationLab, elr: number[]) {
    await lab.restart(1)
    await lab.restart(2)
    await lab.elect(1, { isr: [1], elr, lastKnownElr: [] })
    await sleep(lab.clock, 12_000)
    return lab.values(lab.replica(lab.state().leader))
  }

  test.each([1, 2])('although the last of them is damaged, and its broker restarts %i times', restarts =>
    inLab({ brokers: 2, minInsyncReplicas: 1 }, async lab => {
      await diverge(lab, [1])
      await sleep(lab.clock, 60_000)
      const file = await lab.broker(1).env.disk.open('data/logs/t-0/00000000000000000000.log', 'readWrite')
      await new Promise<void>(resolve => file.write([Buffer.from('?')], file.size - 2, () => resolve()))
      await file.close()
      lab.crash(1, { power: false })
      lab.change({ leader: -1, isr: [], elr: [], lastKnownElr: [1] })
      for (let i = 1; i < restarts; i++) {
        await lab.restart(1)
        lab.crash(1)
      }
      expect(await compare(lab, [])).toEqual(['a', 'b'])
    }),
  )

  test.each([1, 2, 3, 4, 5, 6])('although a power cut takes the start of the next epoch (seed %i)', seed =>
    inLab(
      { minInsyncReplicas: 2 },
      async lab => {
        await diverge(lab, [1, 3])
        const { hangs } = lab.world.host('b1')
        hangs.start({ type: 'flush', path: '.log' })
        lab.append(lab.replica(1), 'never flushed')
        await sleep(lab.clock, 20)
        await lab.elect(1)
        await sleep(lab.clock, 50)
        for (const id of [1, 3]) lab.crash(id)
        hangs.end()
        lab.change({ leader: -1, isr: [], elr: [1, 3] })
        expect((await compare(lab, [3])).slice(0, 3)).toEqual(['a', 'b', 'c'])
      },
      seed,
    ),
  )
})
