// Each test repeats a case in which a follower once waited for ever.
import { describe, expect, test } from 'vitest'
import { sleep } from '../../../src/env/env.ts'
import { NONE } from '../../../src/protocol/errors.ts'
import { batchOf } from '../../log/lab.ts'
import { inLab } from '../lab.ts'

describe('a follower', () => {
  test('that fetches before its leader has opened the log gets a response when the leader leads', () =>
    inLab({ brokers: 2, minInsyncReplicas: 2 }, async lab => {
      lab.deaf.add(1)
      await lab.createTopic([[1, 2]])
      await sleep(lab.clock, 100)
      lab.deaf.delete(1)
      lab.broker(1).catchUp()
      await lab.settled()
      const leader = lab.replica(1)
      const from = lab.clock.now()
      expect(await lab.acked(leader, lab.append(leader, 'a'))).toBe(NONE)
      expect(lab.clock.now() - from).toBeLessThan(100)
    }))

  test('that learns before its leader that it is a replica joins, even if nothing is written', () =>
    inLab({ brokers: 2 }, async lab => {
      await lab.createTopic([[1]])
      lab.deaf.add(1)
      lab.change({ replicas: [1, 2], addingReplicas: [2] })
      await sleep(lab.clock, 100)
      lab.deaf.delete(1)
      lab.broker(1).catchUp()
      await lab.until(() => lab.state().isr.length === 2)
    }))

  test('that was removed and added again before its leader heard of either joins, even if nothing is written', () =>
    inLab({ brokers: 2 }, async lab => {
      await lab.createTopic([[1, 2]])
      await sleep(lab.clock, 100)
      lab.deaf.add(1)
      lab.change({ replicas: [1], isr: [1] })
      await lab.broker(2).replicas.allSettled()
      lab.change({ replicas: [1, 2], addingReplicas: [2] })
      await sleep(lab.clock, 100)
      lab.deaf.delete(1)
      lab.broker(1).catchUp()
      await lab.until(() => lab.state().isr.length === 2)
    }))

  test('whose ack was lost while it was in sync joins again, even if nothing is written', () =>
    inLab({ brokers: 2 }, async lab => {
      lab.mute.add(2)
      await lab.createTopic([[1, 2]])
      await lab.until(() => lab.state().isr.length === 1)
      lab.mute.delete(2)
      await lab.until(() => lab.state().isr.length === 2)
    }))

  test('whose disk was full goes on from the end of its log when there is space', () =>
    inLab({ brokers: 2, minInsyncReplicas: 1 }, async lab => {
      await lab.createTopic([[1, 2]])
      const leader = lab.replica(1)
      await lab.acked(leader, lab.append(leader, 'a'))
      const storage = lab.world.host('b2').storage
      storage.full = 'files'
      const late = lab.acked(leader, lab.append(leader, 'b'))
      await lab.until(() => lab.replica(2).log.refusal !== undefined)
      await sleep(lab.clock, 3000)
      lab.append(leader, 'c')
      await sleep(lab.clock, 500)
      storage.full = false
      lab.broker(2).replicas.resume()
      expect(await late).toBe(NONE)
      await lab.until(() => lab.state().isr.length === 2)
      expect(await lab.values(lab.replica(2))).toEqual(['a', 'b', 'c'])
    }))

  test('goes on after its log was opened again without a loss', () =>
    inLab({ brokers: 2, minInsyncReplicas: 2 }, async lab => {
      await lab.createTopic([[1, 2]])
      const leader = lab.replica(1)
      await lab.acked(leader, lab.append(leader, 'a'))
      // After this no part of its log is in memory.
      lab.crash(2, { power: false })
      await lab.restart(2)
      await lab.until(() => lab.state().isr.length === 2)
      const follower = lab.replica(2)
      const path = `data/logs/t-0/${'0'.repeat(20)}.log`
      const flip = async () => {
        const file = await lab.broker(2).env.disk.open(path, 'readWrite')
        const bytes = await file.read(0, file.size)
        bytes[65]! ^= 1
        await new Promise(resolve => file.write([bytes], 0, resolve))
        await file.close()
      }
      // One read returns other bytes than the disk holds. The log is opened again, and nothing is lost.
      await flip()
      await expect(Promise.resolve(follower.log.read({ offset: 0, maxBytes: 1000, endOffset: 1, minOneBatch: true }))).rejects.toThrow()
      await flip()
      await lab.until(() => lab.replica(2) !== follower && lab.replica(2)?.following !== undefined)
      expect(lab.replica(2).log.logEndOffset).toBe(1)
      expect(await lab.acked(leader, lab.append(leader, 'b'))).toBe(NONE)
    }))

  test("whose log begins behind the end of an unclean leader's log starts a new log there", () =>
    inLab({ brokers: 2, minInsyncReplicas: 1 }, async lab => {
      await lab.createTopic([[1, 2]])
      const leader = lab.replica(1)
      await lab.acked(leader, lab.append(leader, 'a'))
      lab.isolate(2)
      lab.append(leader, 'b')
      await lab.until(() => lab.state().isr.length === 1)
      for (let i = 0; i < 10; i++) await lab.acked(leader, lab.append(leader, `b${i}`))
      await leader.log.setLogStartOffset(8)
      lab.isolate(1)
      lab.isolate(2, false)
      const unclean = await lab.elect(2, { isr: [2] })
      await lab.acked(unclean, lab.append(unclean, 'c'))
      lab.isolate(1, false)
      await lab.until(() => lab.state().isr.length === 2)
      expect(await lab.values(lab.replica(1))).toEqual(['a', 'c'])
    }))

  test('that meets damage while it truncates its log does not stop its node, and gets the lost records from the leader', () =>
    inLab({ brokers: 2, minInsyncReplicas: 1 }, async lab => {
      await lab.createTopic([[1, 2]])
      for (let i = 0; i < 6; i++) await lab.acked(lab.replica(1), lab.append(lab.replica(1), `${i}`))
      lab.isolate(1)
      const other = await lab.elect(2, { isr: [2] })
      lab.append(other, 'lost')
      await lab.until(() => other.log.flushedOffset === 7)
      lab.isolate(2)
      lab.isolate(1, false)
      const leader = await lab.elect(1, { isr: [1] })
      await lab.acked(leader, lab.append(leader, '6'))
      const file = await lab.broker(2).env.disk.open('data/logs/t-0/00000000000000000000.log', 'readWrite')
      const at = 3 * batchOf(['3']).length
      await new Promise<void>(resolve => file.write([Buffer.from([1])], at, () => resolve()))
      await file.close()
      lab.isolate(2, false)
      await lab.until(() => lab.state().isr.length === 2)
      expect(await lab.values(lab.replica(2))).toEqual(['0', '1', '2', '3', '4', '5', '6'])
    }))

  test('drops its last batch if a flipped bit, which no checksum covers, gave it a later epoch', () =>
    inLab({ brokers: 2, minInsyncReplicas: 1 }, async lab => {
      await lab.createTopic([[1, 2]])
      const leader = lab.replica(1)
      await lab.acked(leader, lab.append(leader, 'a'))
      const file = await lab.broker(2).env.disk.open('data/logs/t-0/00000000000000000000.log', 'readWrite')
      await new Promise<void>(resolve => file.write([Buffer.from([1])], 15, () => resolve()))
      await file.close()
      lab.crash(2, { power: false })
      lab.change({ isr: [1] })
      await lab.acked(leader, lab.append(leader, 'b'))
      await lab.elect(1)
      await lab.acked(leader, lab.append(leader, 'c'))
      await lab.restart(2)
      await lab.until(() => lab.state().isr.length === 2)
      expect(await lab.values(lab.replica(2))).toEqual(['a', 'b', 'c'])
    }))

  test('whose new log starts in the middle of a batch appends that batch', () =>
    inLab({ brokers: 2, minInsyncReplicas: 1 }, async lab => {
      await lab.createTopic([[1, 2]])
      lab.isolate(2)
      const leader = lab.replica(1)
      lab.append(leader, 'a', 'b', 'c')
      lab.append(leader, 'd', 'e', 'f')
      await lab.until(() => lab.state().isr.length === 1)
      await leader.log.setLogStartOffset(4)
      lab.isolate(2, false)
      await lab.until(() => lab.state().isr.length === 2)
      expect(lab.replica(2).log.logStartOffset).toBe(4)
      expect(lab.replica(2).log.logEndOffset).toBe(6)
    }))

  test('whose leader restarted and lost the session begins a new session at once', () =>
    inLab({ brokers: 2, minInsyncReplicas: 2 }, async lab => {
      await lab.createTopic([[1, 2]])
      await lab.acked(lab.replica(1), lab.append(lab.replica(1), 'a'))
      await lab.elect(2)
      await sleep(lab.clock, 700)
      lab.crash(1)
      await lab.restart(1)
      const other = lab.replica(2)
      await lab.acked(other, lab.append(other, 'b'))
      const leader = await lab.elect(1)
      const from = lab.clock.now()
      expect(await lab.acked(leader, lab.append(leader, 'c'))).toBe(NONE)
      expect(lab.clock.now() - from).toBeLessThan(60)
    }))
})
